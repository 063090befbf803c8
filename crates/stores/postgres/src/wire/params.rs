//! Typed statement parameters whose values stay out of the driver's log.

use std::error::Error;
use std::fmt;
use std::time::Duration;

use leasehold_core::ClaimId;
use tokio_postgres::types::private::BytesMut;
use tokio_postgres::types::{FromSql, IsNull, ToSql, Type, to_sql_checked};

use super::failure::{Failure, FailureExt as _};

/// A parameter with an explicit type. Without one, the driver would spend a round trip looking it
/// up, and would log the values.
pub(super) trait Param: Sync {
    fn typed(&self) -> (&(dyn ToSql + Sync), Type);
}

macro_rules! types {
    ($($value:ty => $name:ident,)*) => {
        $(impl Param for $value {
            fn typed(&self) -> (&(dyn ToSql + Sync), Type) {
                (self, Type::$name)
            }
        })*
    };
}

types! {
    bool => BOOL,
    Vec<bool> => BOOL_ARRAY,
    i64 => INT8,
    Option<i64> => INT8,
    Vec<i64> => INT8_ARRAY,
    &str => TEXT,
    Option<&str> => TEXT,
    Vec<&str> => TEXT_ARRAY,
    &[u8] => BYTEA,
    Vec<&[u8]> => BYTEA_ARRAY,
    Id => UUID,
    Option<Id> => UUID,
    Vec<Id> => UUID_ARRAY,
}

/// A parameter in wire format, which can outlive its value. `Debug` hides the contents, because the
/// driver logs the parameters of prepared statements.
pub(super) struct Encoded(Option<BytesMut>);

impl fmt::Debug for Encoded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Encoded")
    }
}

impl Encoded {
    pub(super) fn of(param: &&dyn Param) -> Result<(Self, Type), Failure> {
        let (value, ty) = param.typed();
        let mut bytes = BytesMut::new();
        let is_null =
            value.to_sql_checked(&ty, &mut bytes).map_err(|_| Failure::invalid_response())?;
        let bytes = matches!(is_null, IsNull::No).then_some(bytes);
        Ok((Self(bytes), ty))
    }
}

impl ToSql for Encoded {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        let Some(bytes) = &self.0 else { return Ok(IsNull::Yes) };
        out.extend_from_slice(bytes);
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    to_sql_checked!();
}

/// An id encoded as a PostgreSQL `uuid`. `Debug` hides its value.
#[derive(Debug, Clone, Copy)]
pub(super) struct Id(pub(super) ClaimId);

impl ToSql for Id {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull, Box<dyn Error + Sync + Send>> {
        out.extend_from_slice(self.0.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(ty: &Type) -> bool {
        *ty == Type::UUID
    }

    to_sql_checked!();
}

impl<'a> FromSql<'a> for Id {
    fn from_sql(_: &Type, raw: &'a [u8]) -> Result<Self, Box<dyn Error + Sync + Send>> {
        Ok(Self(ClaimId::from_random(raw.try_into()?)))
    }

    fn accepts(ty: &Type) -> bool {
        *ty == Type::UUID
    }
}

pub(super) fn in_micros(time: Duration) -> i64 {
    i64::try_from(time.as_micros()).unwrap_or(i64::MAX)
}
