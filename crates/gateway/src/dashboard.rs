//! Serves the dashboard's static files. It uses the same HTTP API as any other client.

use axum::Router;
use axum::http::{HeaderName, header};
use axum::routing::get;

/// The files use relative links, so the dashboard also works under a proxy's path prefix.
const FILES: [(&str, &str, &str); 18] = [
    ("/", "text/html; charset=utf-8", include_str!("dashboard/index.html")),
    ("/dashboard/style.css", "text/css; charset=utf-8", include_str!("dashboard/style.css")),
    ("/dashboard/icon.svg", "image/svg+xml", include_str!("dashboard/icon.svg")),
    ("/dashboard/main.js", SCRIPT_TYPE, include_str!("dashboard/main.js")),
    ("/dashboard/ask.js", SCRIPT_TYPE, include_str!("dashboard/ask.js")),
    ("/dashboard/draw.js", SCRIPT_TYPE, include_str!("dashboard/draw.js")),
    ("/dashboard/locks.js", SCRIPT_TYPE, include_str!("dashboard/locks.js")),
    ("/dashboard/key.js", SCRIPT_TYPE, include_str!("dashboard/key.js")),
    ("/dashboard/job.js", SCRIPT_TYPE, include_str!("dashboard/job.js")),
    ("/dashboard/controls.js", SCRIPT_TYPE, include_str!("dashboard/controls.js")),
    ("/dashboard/overview.js", SCRIPT_TYPE, include_str!("dashboard/overview.js")),
    ("/dashboard/jobs.js", SCRIPT_TYPE, include_str!("dashboard/jobs.js")),
    ("/dashboard/timeline.js", SCRIPT_TYPE, include_str!("dashboard/timeline.js")),
    ("/dashboard/incidents.js", SCRIPT_TYPE, include_str!("dashboard/incidents.js")),
    ("/dashboard/waits.js", SCRIPT_TYPE, include_str!("dashboard/waits.js")),
    ("/dashboard/actions.js", SCRIPT_TYPE, include_str!("dashboard/actions.js")),
    ("/dashboard/advice.js", SCRIPT_TYPE, include_str!("dashboard/advice.js")),
    ("/dashboard/lists.js", SCRIPT_TYPE, include_str!("dashboard/lists.js")),
];

const SCRIPT_TYPE: &str = "text/javascript; charset=utf-8";

/// Keys, owners and notes are untrusted input. The browser may therefore only run the files above
/// and contact the gateway, and other sites may not frame the dashboard.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; \
                      connect-src 'self'; base-uri 'none'; form-action 'none'; \
                      frame-ancestors 'none'";

const HEADERS: [(HeaderName, &str); 4] = [
    (header::CONTENT_SECURITY_POLICY, POLICY),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    // The files change with each release.
    (header::CACHE_CONTROL, "no-cache"),
];

pub(crate) fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    FILES.into_iter().fold(Router::new(), |router, (path, kind, text)| {
        router.route(path, get(async move || (HEADERS, [(header::CONTENT_TYPE, kind)], text)))
    })
}
