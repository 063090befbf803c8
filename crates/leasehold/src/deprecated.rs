//! Deprecated names, kept for compatibility (docs/upgrading.md).
//!
//! rustc does not warn about a deprecated `use`. A type alias would warn, but would conflict with
//! the type in code that imports both `leasehold::*` and `leasehold::store::*`.

use std::convert::Infallible;
use std::fmt;

#[doc(hidden)]
#[deprecated(note = "depend on the crate `leasehold-core`")]
pub use leasehold_core as core;
#[doc(hidden)]
#[deprecated(note = "import it from `leasehold::store`")]
pub use leasehold_core::{
    Claim, ClaimError, ClaimId, Enter, Left, Place, Provided, Reading, Record, RecordError,
    Renewed, SessionId, Terms, Together, Version, Written,
};

#[doc(hidden)]
#[deprecated(note = "import it from `leasehold::store`")]
pub use leasehold_store::store::{Guarantees, LeaseScope, Store};

#[doc(hidden)]
#[deprecated(note = "use the bound `std::fmt::Display`")]
pub trait IntoKeyError: fmt::Display + Sized {
    fn into_key_error(self) -> String {
        self.to_string()
    }
}

#[expect(deprecated, reason = "the trait is deprecated for others")]
impl IntoKeyError for leasehold_core::KeyError {}

#[expect(deprecated, reason = "the trait is deprecated for others")]
impl IntoKeyError for Infallible {}
