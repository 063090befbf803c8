//! The engine of the clients for other languages. Python and Node load it as a native module, and
//! others reach it through the [`pipe`] of the program.
//!
//! A client has one API for gateways and for stores. So an [`Engine`] takes the options of the
//! gateway, and its answers and [`Problem`]s have the shapes of the gateway's. The rules of leases,
//! jobs and rates stay in the library.
//!
//! All futures are polled inside a runtime of tokio, such as [`Runtime`].
//! A future that is dropped leaves no claim behind.

mod adopted;
mod call;
mod credentials;
mod dispatcher;
mod engine;
mod events;
pub mod fence;
mod gathering;
mod handles;
mod hold;
mod jobs;
mod locks;
pub mod log;
pub mod metrics;
mod operator;
pub mod pipe;
mod problem;
mod rates;
mod recipes;
mod runtime;

pub use call::{Call, Work, read};
pub use credentials::CredentialsOptions;
pub use dispatcher::Dispatcher;
pub use engine::{
    Engine, EngineOptions, HoldOptions, check_built, configured_credentials, default_store,
};
pub use events::Events;
pub use gathering::Gathering;
pub use handles::Handles;
pub use hold::{Hold, Reply};
pub use leasehold::OuterHold;
pub use leasehold_operations::{IdempotentRequest, LockRequest, OnDeadlock, RateRequest};
pub use problem::{Problem, Result};
pub use runtime::Runtime;
