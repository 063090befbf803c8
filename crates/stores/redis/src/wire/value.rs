//! Helpers for decoding server responses.

use ::redis::{FromRedisValue, Value};

use super::failure::{Failure, FailureExt as _};

/// Converts a response to `T`.
pub fn decode<T: FromRedisValue>(value: Value) -> Result<T, Failure> {
    ::redis::from_redis_value(value).map_err(|_| Failure::strange_answer())
}

/// Looks up a `name:value` line in `INFO` or `CLUSTER INFO`.
pub(crate) fn fact<'a>(info: &'a str, name: &str) -> Option<&'a str> {
    info.lines().find_map(|line| line.trim_end().strip_prefix(name)?.strip_prefix(':'))
}

pub(super) fn field(map: &Value, name: &str) -> Option<String> {
    map.as_map_iter()?.find_map(|(field, value)| {
        let field: String = ::redis::from_redis_value_ref(field).ok()?;
        (field == name).then(|| ::redis::from_redis_value_ref::<String>(value).ok())?
    })
}
