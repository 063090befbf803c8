//! The parts of a `DescribeTable` response that determine whether a table is safe for locks.

use serde::Deserialize;

pub(crate) const KEY: &str = "key";

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Description {
    key_schema: Vec<KeyElement>,
    attribute_definitions: Vec<Attribute>,
    global_table_version: Option<String>,
    replicas: Option<Vec<Replica>>,
    multi_region_consistency: Option<String>,
    stream_specification: Option<Stream>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Replica {
    region_name: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Stream {
    stream_view_type: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct KeyElement {
    attribute_name: String,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Attribute {
    attribute_name: String,
    attribute_type: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Replication {
    SingleRegion,
    /// Every region checks a condition against the latest version of the item.
    Strong,
    /// Every region checks a condition against its own copy, and the last writer wins.
    Eventual,
}

impl Description {
    pub(crate) fn has_expected_key(&self) -> bool {
        let is_string = |it: &Attribute| it.attribute_name == KEY && it.attribute_type == "S";
        matches!(&self.key_schema[..], [only] if only.attribute_name == KEY)
            && self.attribute_definitions.iter().any(is_string)
    }

    /// Whether the table has the stream that a legacy global table needs. `DescribeTable` may not
    /// reveal such a table in any other way.
    pub(crate) fn may_be_legacy_replica(&self) -> bool {
        let view = self.stream_specification.as_ref().and_then(|it| it.stream_view_type.as_deref());
        self.global_table_version.is_none() && view == Some("NEW_AND_OLD_IMAGES")
    }

    /// A missing or unknown consistency mode is treated as eventual, which is DynamoDB's default.
    pub(crate) fn replication(&self, region: &str) -> Replication {
        let mode = self.multi_region_consistency.as_deref();
        // The list may include the table itself.
        let is_elsewhere = |replica: &Replica| replica.region_name.as_deref() != Some(region);
        let has_replicas = self.replicas.as_ref().map(|replicas| replicas.iter().any(is_elsewhere));
        // A legacy global table (version 2017.11.29) does not list its replicas here.
        let is_global = match self.global_table_version.as_deref() {
            Some("2017.11.29") => true,
            version => has_replicas.unwrap_or(version.is_some() || mode.is_some()),
        };
        match mode {
            _ if !is_global => Replication::SingleRegion,
            Some("STRONG") => Replication::Strong,
            _ => Replication::Eventual,
        }
    }
}
