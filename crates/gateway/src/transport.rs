//! Accepts HTTP and HTTPS connections.

pub(crate) mod connections;
pub(crate) mod tls;
