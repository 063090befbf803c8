//! The `min_version` field, with which a client names the oldest gateway that it can use.
//!
//! It is a body field rather than a header because every gateway rejects a field that it does not
//! know. A gateway that predates the field therefore rejects the request before it has any effect,
//! even if a load balancer hides that gateway among newer ones.

use std::fmt;
use std::marker::PhantomData;

use leasehold_operations::version::{VERSION, is_at_least};
use serde::de::value::MapAccessDeserializer;
use serde::de::{DeserializeSeed, IntoDeserializer as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::problem::{Kind, Problem};

/// A request body and its optional `min_version`. `#[serde(flatten)]` cannot express this, because
/// the body would no longer reject unknown fields.
pub(super) struct Versioned<T> {
    body: T,
    min_version: Option<String>,
}

impl<T> Versioned<T> {
    /// Returns the body if this gateway is recent enough for the client.
    pub(super) fn check(self) -> Result<T, Problem> {
        let Some(minimum) = self.min_version else { return Ok(self.body) };
        match is_at_least(VERSION, &minimum) {
            Some(true) => Ok(self.body),
            Some(false) => Err(Problem::new(
                Kind::Unsupported,
                format!(
                    "the gateway runs leasehold {VERSION}, but the client needs {minimum} or \
                     later. Upgrade the gateway first"
                ),
            )),
            None => Err(Problem::new(
                Kind::Invalid,
                format!("invalid request body: `min_version` must be a version such as {VERSION}"),
            )),
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Versioned<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(VersionedVisitor(PhantomData))
    }
}

struct VersionedVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for VersionedVisitor<T> {
    type Value = Versioned<T>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Self::Value, A::Error> {
        let mut others = OtherFields { fields, min_version: None };
        let body = T::deserialize(MapAccessDeserializer::new(&mut others))?;
        Ok(Versioned { body, min_version: others.min_version })
    }
}

/// Yields every field except `min_version`, which it keeps.
struct OtherFields<A> {
    fields: A,
    min_version: Option<String>,
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for OtherFields<A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, A::Error> {
        while let Some(name) = self.fields.next_key::<String>()? {
            if name != "min_version" {
                return seed.deserialize(name.into_deserializer()).map(Some);
            }
            self.min_version = self.fields.next_value()?;
        }
        Ok(None)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        self.fields.next_value_seed(seed)
    }
}
