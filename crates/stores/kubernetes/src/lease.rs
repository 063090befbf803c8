//! Maps a key's state to and from a Lease object.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use leasehold_core::Key;
use leasehold_register::{Foreign, Leading, ServerTime, Stored, Value};
use serde_json::{Value as Json, json};

use crate::names;

const STATE_ANNOTATION: &str = "leasehold/state";
/// Stores the key, which cannot be recovered from a hashed Lease name.
const KEY_ANNOTATION: &str = "leasehold/key";
/// The Unix time at which the last claim and the record have expired. Only Leases that leasehold
/// created have this label, so cleanup never finds others.
pub(crate) const NEEDED_UNTIL_LABEL: &str = "leasehold/needed-until";
/// Kubernetes' own components use the same default.
const DEFAULT_DURATION_SECS: u64 = 15;
pub(crate) const MICROS_PER_SEC: u64 = 1_000_000;

/// A Lease object as returned by the API server.
///
/// An update sends the whole object back, which preserves fields from other programs and newer
/// Kubernetes versions. Its `uid` keeps the update from recreating a deleted Lease, which a stale
/// `resourceVersion` alone would do.
#[derive(Debug, Clone)]
pub struct Lease(Arc<Json>);

impl Lease {
    /// Returns `None` if the object lacks the fields that a conditional update needs.
    pub(crate) fn new(mut object: Json) -> Option<Self> {
        let metadata = object.get_mut("metadata")?.as_object_mut()?;
        // There is no need to send this long list back, because the server keeps it if an update
        // omits it.
        metadata.remove("managedFields");
        let has = |field: &str| metadata.get(field).is_some_and(Json::is_string);
        let is_whole = ["name", "uid", "resourceVersion"].into_iter().all(has);
        is_whole.then(|| Self(Arc::new(object)))
    }

    /// The Lease's `resourceVersion` as a number, which increases with each write. It is only used
    /// to wake waiters.
    pub(crate) fn revision(&self) -> Option<u64> {
        self.0["metadata"]["resourceVersion"].as_str()?.parse().ok()
    }

    pub(crate) fn key(&self) -> Option<Key> {
        let metadata = &self.0["metadata"];
        let name = metadata["name"].as_str()?;
        let texts = metadata["annotations"][KEY_ANNOTATION].as_str().into_iter().chain([name]);
        texts.filter_map(|text| Key::new(text).ok()).find(|key| names::of(key) == name)
    }

    pub(crate) fn into_stored(self) -> Stored<Self> {
        let text = self.0["metadata"]["annotations"][STATE_ANNOTATION].as_str().unwrap_or_default();
        Stored { text: text.to_owned(), shown: read_holder(&self.0["spec"]), version: self }
    }

    /// The request body that deletes only this version.
    pub(crate) fn delete_body(&self) -> Json {
        let metadata = &self.0["metadata"];
        let (uid, version) = (&metadata["uid"], &metadata["resourceVersion"]);
        json!({ "preconditions": { "uid": uid, "resourceVersion": version } })
    }
}

/// The request body that writes `value` to the Lease `before`, or to a new Lease.
pub(crate) fn write_body(key: &Key, before: Option<&Lease>, value: &Value<'_>) -> Json {
    let new = || json!({ "metadata": { "name": names::of(key) } });
    let mut lease = before.map_or_else(new, |lease| Json::clone(&lease.0));
    // List items lack these two fields.
    lease["apiVersion"] = "coordination.k8s.io/v1".into();
    lease["kind"] = "Lease".into();
    let metadata = &mut lease["metadata"];
    metadata["annotations"][KEY_ANNOTATION] = key.as_str().into();
    metadata["annotations"][STATE_ANNOTATION] = value.text.into();
    if before.is_none() || metadata["labels"].get(NEEDED_UNTIL_LABEL).is_some() {
        metadata["labels"][NEEDED_UNTIL_LABEL] =
            value.needed_until.0.div_ceil(MICROS_PER_SEC).to_string().into();
        // Turn off field ownership tracking, which slows down every update.
        metadata["managedFields"] = json!([{}]);
    }
    write_holder(&mut lease["spec"], value.leading, value.time);
    lease
}

fn read_holder(spec: &Json) -> Option<Foreign> {
    let identity = spec["holderIdentity"].as_str().filter(|identity| !identity.is_empty())?;
    Some(Foreign {
        identity: identity.to_owned(),
        beat: format!("{} {}", spec["leaseTransitions"], spec["renewTime"]).replace('"', ""),
        ttl: Duration::from_secs(
            spec["leaseDurationSeconds"].as_u64().unwrap_or(DEFAULT_DURATION_SECS),
        ),
    })
}

/// Writes the holder to the Lease's `spec`, following the conventions of client-go (the Kubernetes
/// Go client).
fn write_holder(spec: &mut Json, leading: Leading<'_>, now: ServerTime) {
    match leading {
        Leading::Untouched => {}
        Leading::Nobody => {
            spec["holderIdentity"] = "".into();
            spec["leaseDurationSeconds"] = 1.into();
        }
        Leading::Held { identity, ttl, .. } => {
            let mut renewed = now.0;
            let mut seconds = ttl.as_secs() + u64::from(ttl.subsec_nanos() > 0);
            if spec["holderIdentity"] == identity {
                let last = micros(&spec["renewTime"]).unwrap_or(0);
                renewed = renewed.max(last);
                // client-go ignores fractional seconds, and takes over a Lease that looks
                // unchanged. Make each renewal within the same second visible by increasing the
                // duration.
                if renewed / MICROS_PER_SEC == last / MICROS_PER_SEC {
                    seconds = seconds.max(spec["leaseDurationSeconds"].as_u64().unwrap_or(0) + 1);
                }
            } else {
                let transitions = spec["leaseTransitions"].as_i64().map_or(0, |count| count + 1);
                spec["leaseTransitions"] = i32::try_from(transitions).unwrap_or(0).into();
                spec["holderIdentity"] = identity.into();
                spec["acquireTime"] = micro_time(now.0);
            }
            spec["renewTime"] = micro_time(renewed);
            spec["leaseDurationSeconds"] = seconds.into();
        }
    }
}

fn micros(time: &Json) -> Option<u64> {
    time.as_str()?.parse::<Timestamp>().ok()?.as_microsecond().try_into().ok()
}

/// The server requires exactly six decimal places.
fn micro_time(micros: u64) -> Json {
    let time = i64::try_from(micros).ok().and_then(|at| Timestamp::from_microsecond(at).ok());
    format!("{:.6}", time.unwrap_or(Timestamp::MAX)).into()
}

#[cfg(test)]
mod tests {
    use leasehold_core::Fence;

    use super::*;

    const NOW: ServerTime = ServerTime(1_000_000_000 * MICROS_PER_SEC);

    fn hold(spec: &mut Json, identity: &str, millis: u64) {
        let (fence, ttl) = (Fence::new(1), Duration::from_millis(2_001));
        write_holder(
            spec,
            Leading::Held { identity, fence, ttl },
            ServerTime(NOW.0 + millis * 1000),
        );
    }

    /// Writers' clocks differ, so a timestamp may be earlier than the previous one.
    #[test]
    fn each_renewal_looks_new_and_none_is_ahead_of_the_clock() {
        let mut spec = Json::Null;
        for (millis, time, duration) in [
            (0, "40.000", 3),
            (0, "40.000", 4),
            (900, "40.900", 5),
            (1100, "41.100", 3),
            (950, "41.100", 4),
            (2000, "42.000", 3),
        ] {
            hold(&mut spec, "a", millis);
            assert_eq!(spec["renewTime"], format!("2001-09-09T01:46:{time}000Z"));
            assert_eq!(spec["leaseDurationSeconds"], duration, "{millis}");
        }
        assert_eq!(spec["leaseTransitions"], 0);
        hold(&mut spec, "b", 2000);
        assert_eq!(
            (&spec["renewTime"], &spec["leaseTransitions"]),
            (&spec["acquireTime"], &1.into())
        );
    }

    #[test]
    fn a_write_keeps_all_that_belongs_to_others() {
        let theirs = json!({
            "metadata": {
                "name": "k", "uid": "u", "resourceVersion": "7",
                "labels": { "a": "b" }, "annotations": { "c": "d" },
            },
            "spec": { "holderIdentity": "go", "strategy": "Later" },
        });
        let before = Lease::new(theirs.clone()).unwrap();
        let after = write_body(&Key::new("k").unwrap(), Some(&before), &Value::new("{}", NOW));
        assert_eq!(after["spec"], theirs["spec"]);
        assert_eq!(after["metadata"]["annotations"]["c"], "d");
        for field in ["uid", "resourceVersion", "labels"] {
            assert_eq!(after["metadata"][field], theirs["metadata"][field], "{field}");
        }
    }
}
