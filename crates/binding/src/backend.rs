//! `Backend` is what a language client has opened: a store, or the gateways in front of one.

use std::sync::Arc;

use leasehold::metrics::DetachedMetrics;

use crate::credentials::Callback;
use crate::engine::{Engine, EngineOptions};
#[cfg(feature = "gateway")]
use crate::gateway::Gateway;
use crate::problem::Result;

#[derive(Debug)]
pub(crate) enum Backend {
    Store(Arc<Engine>),
    #[cfg(feature = "gateway")]
    Gateway(Arc<Gateway>),
}

impl Backend {
    /// Opens the store or the gateways at `url`, without performing any I/O.
    pub(crate) fn open(url: &str, options: &EngineOptions) -> Result<Self> {
        #[cfg(feature = "gateway")]
        if leasehold_remote::is_gateway_address(url.trim()) {
            return Ok(Self::Gateway(Arc::new(Gateway::open(url.trim(), options)?)));
        }
        Ok(Self::Store(Arc::new(Engine::open(url, options)?)))
    }

    /// Returns the URL without secrets.
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Store(engine) => engine.name(),
            #[cfg(feature = "gateway")]
            Self::Gateway(gateway) => gateway.remote.to_string(),
        }
    }

    pub(crate) fn callback(&self) -> &Arc<Callback> {
        match self {
            Self::Store(engine) => &engine.callback,
            #[cfg(feature = "gateway")]
            Self::Gateway(gateway) => &gateway.callback,
        }
    }

    pub(crate) fn metrics(&self) -> &DetachedMetrics {
        match self {
            Self::Store(engine) => &engine.metrics,
            #[cfg(feature = "gateway")]
            Self::Gateway(gateway) => &gateway.metrics,
        }
    }

    pub(crate) async fn close(&self) -> Result<()> {
        match self {
            Self::Store(engine) => engine.try_close().await,
            #[cfg(feature = "gateway")]
            Self::Gateway(gateway) => gateway.close().await,
        }
    }
}
