//! Checks the health of a sidecar's application, like a kubelet HTTP probe.

use std::time::Duration;

use ureq::Agent;
use ureq::http::Uri;

const PROBE_INTERVAL: Duration = Duration::from_secs(1);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of consecutive failed probes that makes the application unhealthy.
const FAILURE_THRESHOLD: u32 = 3;

/// The value of `--health-url`.
#[derive(Debug, Clone)]
pub(crate) struct HealthUrl(Uri);

impl HealthUrl {
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        let url = text.parse().ok().filter(|url: &Uri| url.scheme_str() == Some("http"));
        url.map(Self).ok_or("expected a URL without TLS, such as http://127.0.0.1:8080/healthz")
    }

    /// Waits for a successful probe. If the first probe fails, `on_failure` receives the reason.
    pub(crate) async fn healthy(&self, on_failure: impl FnOnce(String)) {
        let Err(why) = self.probe().await else { return };
        on_failure(why);
        loop {
            tokio::time::sleep(PROBE_INTERVAL).await;
            if self.probe().await.is_ok() {
                return;
            }
        }
    }

    /// Waits until the application is unhealthy, and returns the reason.
    pub(crate) async fn failing(&self) -> String {
        let mut failures = 0;
        loop {
            tokio::time::sleep(PROBE_INTERVAL).await;
            match self.probe().await {
                Ok(()) => failures = 0,
                Err(why) if failures + 1 == FAILURE_THRESHOLD => return why,
                Err(_) => failures += 1,
            }
        }
    }

    /// Any status below 400 is a success. Proxies are bypassed, because the application is local.
    async fn probe(&self) -> Result<(), String> {
        let agent = Agent::config_builder().proxy(None).max_redirects(0);
        let (agent, url) =
            (agent.timeout_global(Some(PROBE_TIMEOUT)).build().new_agent(), self.0.clone());
        let response = tokio::task::spawn_blocking(move || agent.get(url).call()).await;
        response.map_err(|error| error.to_string())?.map(drop).map_err(|error| error.to_string())
    }
}
