//! Spans of HTTP requests. One task serves a request from start to end, so `tracing` knows the current span. The log
//! shows it, and `tracing-opentelemetry` exports it.

use std::time::Instant;

use http::Uri;
use opentelemetry::trace::Status;
use tracing::{Level, Span, Subscriber, field};
use tracing_opentelemetry::OpenTelemetrySpanExt as _;
use tracing_subscriber::{Layer, filter::filter_fn, registry::LookupSpan};

use crate::{SpanKind, TraceContext, Tracer, names};

/// Target of the spans that are exported. Spans of other libraries are not.
const SAMPLED: &str = "rookery_followed";

/// What a span contains of a request. The path and the query are left out because they can hold secrets.
#[derive(Debug, Clone, Copy)]
pub struct Request<'a> {
    /// The method.
    pub method: &'a str,
    /// The path as a route pattern, without values.
    pub route: &'a str,
    /// The server's public URL: scheme, host and port.
    pub server: &'a str,
    /// The header `traceparent`.
    pub traceparent: Option<&'a str>,
}

/// A request that is being served.
#[derive(Debug)]
pub struct RequestSpan {
    /// To be entered by the task that serves the request.
    pub span: Span,
    tracer: Tracer,
    context: TraceContext,
    began: Instant,
}

impl Tracer {
    /// Starts the span of a request.
    pub fn request(&self, request: &Request<'_>) -> RequestSpan {
        let Request { method, route, server, traceparent } = *request;
        let context = self.sample(traceparent);
        let span = if context.is_sampled() {
            let server = server.parse::<Uri>().unwrap_or_default();
            let span = tracing::info_span!(
                target: SAMPLED,
                "rest",
                otel.name = format!("{method} {route}"),
                otel.kind = "server",
                http.request.method = method,
                http.route = route,
                http.response.status_code = field::Empty,
                url.scheme = server.scheme_str(),
                server.address = server.host(),
                server.port = server.port_u16().map(i64::from),
            );
            // Fails only if no exporter is installed.
            let _ = span.set_parent(context.to_opentelemetry());
            span
        } else {
            tracing::info_span!(
                "rest",
                http.request.method = method,
                http.route = route,
                http.response.status_code = field::Empty,
            )
        };
        RequestSpan { span, tracer: self.clone(), context, began: Instant::now() }
    }

    /// Exports the spans of sampled requests.
    pub(crate) fn layer<S>(&self) -> Option<impl Layer<S> + use<S>>
    where
        S: Subscriber + for<'span> LookupSpan<'span>,
    {
        let layer = tracing_opentelemetry::layer()
            .with_tracer(self.sdk()?)
            .with_location(false)
            .with_threads(false)
            .with_target(false)
            .with_tracked_inactivity(false);
        let is_sampled_span = filter_fn(|metadata| metadata.is_span() && metadata.target() == SAMPLED);
        // Skips the spans of other libraries early.
        Some(layer.with_filter(is_sampled_span.with_max_level_hint(Level::INFO)))
    }
}

impl RequestSpan {
    /// Records the response status. A request that failed or was slow gets a span even if it was not sampled, within
    /// the limit for further traces.
    pub fn answered(self, status: u16) {
        let Self { span, tracer, context, began } = self;
        let (failed, took) = (status >= 500, began.elapsed());
        span.record(names::HTTP_RESPONSE_STATUS_CODE, i64::from(status));
        if context.is_sampled() {
            if failed {
                span.set_status(Status::error(""));
            }
        } else if failed || tracer.is_slow(took) {
            let mut late = tracer.record_span("rest", SpanKind::Server, context, took);
            late.set_attributes(|| [(names::HTTP_RESPONSE_STATUS_CODE, i64::from(status).into())]);
            if failed {
                late.set_error(status);
            }
        }
    }
}
