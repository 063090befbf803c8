//! The steps in the life of a claim (a request for a lock): joining the queue, being granted,
//! holding and leaving. Each is implemented as methods on `EtcdCluster`.

pub(crate) mod enter;
mod grant;
pub(crate) mod hold;
mod leave;
mod together;
