//! Exports OpenTelemetry traces if the environment configures a collector. See the `traces` page of
//! the library's guide.

mod variables;

#[cfg(not(feature = "otel"))]
pub(crate) use absent::{command_environment, in_trace, layer, link, shutdown, span_note};
#[cfg(feature = "otel")]
pub(crate) use present::{command_environment, in_trace, layer, link, shutdown, span_note};

#[cfg(feature = "otel")]
mod present {
    use std::collections::HashMap;
    use std::env;
    use std::pin::Pin;
    use std::sync::OnceLock;
    use std::time::Duration;

    use leasehold::Key;
    use leasehold_operations::json::NAMES_SPAN;
    use opentelemetry::Context;
    use opentelemetry::propagation::TextMapPropagator as _;
    use opentelemetry::trace::{Status, TraceContextExt as _, TracerProvider as _};
    use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
    use opentelemetry_otlp::{SpanExporter, WithHttpConfig as _};
    use opentelemetry_sdk::Resource;
    use opentelemetry_sdk::propagation::TraceContextPropagator;
    use opentelemetry_sdk::resource::{EnvResourceDetector, ResourceDetector as _};
    use opentelemetry_sdk::trace::SdkTracerProvider;
    use tracing::{Instrument as _, Level, Metadata, Span, Subscriber, info_span};
    use tracing_opentelemetry::OpenTelemetrySpanExt as _;
    use tracing_subscriber::filter::filter_fn;
    use tracing_subscriber::layer::Layer;
    use tracing_subscriber::registry::LookupSpan;

    use super::variables::{self, process};
    use crate::{exit, web};

    const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

    /// The W3C trace context variables, with the corresponding header names.
    const CONTEXT_VARIABLES: [(&str, &str); 2] =
        [("TRACEPARENT", "traceparent"), ("TRACESTATE", "tracestate")];

    /// Exports spans from its own thread.
    static PROVIDER: OnceLock<SdkTracerProvider> = OnceLock::new();

    /// Builds the layer that exports leasehold's spans, or returns `None` without a collector. Adds
    /// a warning for each variable that has no effect.
    pub(crate) fn layer<S>(warnings: &mut Vec<String>) -> Option<impl Layer<S> + use<S>>
    where
        S: Subscriber + for<'span> LookupSpan<'span>,
    {
        let endpoint = variables::endpoint(&process, true, warnings)?;
        let client = Client(web::agent(&endpoint, variables::timeout(&process)));
        let Ok(exporter) = SpanExporter::builder().with_http().with_http_client(client).build()
        else {
            // Omit the error, because it contains the URL, which may include a password.
            warnings.push(format!("tracing is disabled: {endpoint} is not a URL"));
            return None;
        };
        // Contrary to the specification, the SDK lets resource attributes override
        // `OTEL_SERVICE_NAME`.
        let name = process("OTEL_SERVICE_NAME").or_else(|| {
            let name = EnvResourceDetector::new().detect().get(&"service.name".into())?;
            Some(name.to_string()).filter(|name| !name.is_empty())
        });
        let resource = Resource::builder().with_service_name(name.unwrap_or("leasehold".into()));
        let provider = SdkTracerProvider::builder()
            .with_batch_exporter(exporter)
            .with_resource(resource.build())
            .build();
        let tracer = PROVIDER.get_or_init(|| provider).tracer("leasehold");
        // Skip the spans of dependencies, which say nothing about locks.
        let is_ours = |of: &Metadata<'_>| {
            of.target().starts_with("leasehold") && (of.is_span() || *of.level() <= Level::WARN)
        };
        let layer = tracing_opentelemetry::layer().with_tracer(tracer).with_location(false);
        Some(layer.with_threads(false).with_filter(filter_fn(is_ours)))
    }

    /// Runs `work` in a span that joins the caller's trace, if there is one.
    pub(crate) async fn in_trace(
        key: &Key,
        work: impl Future<Output = exit::Result>,
    ) -> exit::Result {
        if PROVIDER.get().is_none() {
            return work.await;
        }
        let span = info_span!("run", key = key.as_str());
        if variables::propagates(&process) {
            let context = CONTEXT_VARIABLES.into_iter().filter_map(|(variable, header)| {
                Some((header.to_owned(), env::var(variable).ok()?))
            });
            let context: HashMap<String, String> = context.collect();
            // This only fails if the span has already started.
            let _ = span.set_parent(TraceContextPropagator::new().extract(&context));
        }
        let ended = work.instrument(span.clone()).await;
        let code = exit::monitor_code(&ended);
        // A lock that is busy under `--try` is a result, not an error.
        if code != 0 && !ended.as_ref().is_err_and(|failure| failure.is_expected) {
            span.set_attribute("error.type", code.to_string());
            span.set_status(Status::error(""));
        }
        ended
    }

    /// The variables that propagate the current trace to the command.
    pub(crate) fn command_environment() -> Vec<(&'static str, String)> {
        if PROVIDER.get().is_none() || !variables::propagates(&process) {
            return Vec::new();
        }
        let mut context = HashMap::new();
        TraceContextPropagator::new().inject_context(&Span::current().context(), &mut context);
        let named = |(variable, header): (_, &str)| Some((variable, context.remove(header)?));
        CONTEXT_VARIABLES.into_iter().filter_map(named).collect()
    }

    /// A default note that identifies the current span, so that waiters can link to it. Empty if
    /// the span is not sampled.
    pub(crate) fn span_note() -> String {
        let span = Span::current().context().span().span_context().clone();
        if !span.is_sampled() {
            return String::new();
        }
        format!("{NAMES_SPAN}00-{}-{}-01", span.trace_id(), span.span_id())
    }

    /// Links the current span to the span in a holder's note, if there is one.
    pub(crate) fn link(note: &str) {
        let Some(holder) = note.strip_prefix(NAMES_SPAN) else { return };
        let holder = HashMap::from([("traceparent".to_owned(), holder.to_owned())]);
        // An invalid `traceparent` yields an empty context, which adds no link.
        let holder = TraceContextPropagator::new().extract_with_context(&Context::new(), &holder);
        Span::current().add_link(holder.span().span_context().clone());
    }

    pub(crate) fn shutdown() {
        if let Some(provider) = PROVIDER.get() {
            // The timeout keeps an unreachable collector from delaying the exit.
            let _ = provider.shutdown_with_timeout(FLUSH_TIMEOUT);
        }
    }

    /// The exporter's HTTP client. It runs on the exporter's own thread, so it may block.
    #[derive(Debug)]
    struct Client(ureq::Agent);

    impl HttpClient for Client {
        fn send_bytes<'a, 'sent>(
            &'a self,
            request: Request<Bytes>,
        ) -> Pin<Box<dyn Future<Output = Result<Response<Bytes>, HttpError>> + Send + 'sent>>
        where
            'a: 'sent,
            Self: 'sent,
        {
            Box::pin(async move {
                let uri = request.uri().clone();
                // Only log the host and port, because the rest of the URL may contain a password.
                let (host, port) = (uri.host(), uri.port_u16());
                let request = request.map(|body| body.to_vec());
                let request = self.0.configure_request(request).http_status_as_error(false).build();
                // These events are below WARN, so they are not exported.
                let response = self.0.run(request).inspect_err(|error| {
                    tracing::debug!(host, port, %error, "tracing is disabled");
                })?;
                if !response.status().is_success() {
                    let error = response.status();
                    tracing::debug!(host, port, %error, "tracing is disabled");
                }
                let (parts, mut body) = response.into_parts();
                Ok(Response::from_parts(parts, body.read_to_vec()?.into()))
            })
        }
    }
}

#[cfg(not(feature = "otel"))]
mod absent {
    use leasehold::Key;
    use tracing_subscriber::layer::Identity;

    use super::variables::{self, process};

    pub(crate) fn layer(warnings: &mut Vec<String>) -> Option<Identity> {
        variables::endpoint(&process, false, warnings).map(|_| Identity::new())
    }

    pub(crate) fn in_trace<T>(_: &Key, work: impl Future<Output = T>) -> impl Future<Output = T> {
        work
    }

    pub(crate) const fn command_environment() -> [(&'static str, String); 0] {
        []
    }

    pub(crate) const fn span_note() -> String {
        String::new()
    }

    pub(crate) const fn link(_: &str) {}

    pub(crate) const fn shutdown() {}
}
