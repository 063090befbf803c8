//! The steps in a claim's life, implemented as methods on the cluster.

pub(crate) mod enter;
mod grant;
pub(crate) mod hold;
mod leave;
mod together;
