//! Spans of messages. A message passes tasks, actors and nodes, so no call stack connects its steps. Instead, each
//! message carries its [`TraceContext`], and each step starts a [`Span`] with that as its parent.

use std::{borrow::Cow, fmt, sync::Arc, time::Duration};

use opentelemetry::{
    KeyValue, Value,
    trace::{Span as _, SpanBuilder, SpanKind, Status, Tracer as _, TracerProvider as _},
};
use opentelemetry_sdk::trace::{
    IdGenerator as _, RandomIdGenerator, SdkTracer, SdkTracerProvider, Span as SdkSpan,
};

use crate::{
    TraceContext,
    collector::{Collector, CollectorError},
    sampler::Sampler,
    span_export::{ExportState, SpanExportCounts},
};

/// Name of the instrumentation scope in exported data.
const SCOPE: &str = "rookery";

/// Which messages and requests are traced.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct SamplingConfig {
    /// Share of all messages and requests that is sampled, from 0 to 1.
    pub ratio: f64,
    /// Further traces per second: for clients that ask for one, for refusals, and for slow messages and requests.
    pub extra_per_second: u32,
    /// Messages and requests that take longer count as slow.
    pub slow: Duration,
    /// As OpenTelemetry's parent-based samplers: a client's trace that is not sampled stays so, and refusals and slow messages get
    /// no further traces.
    pub parent_based: bool,
}

/// Creates spans. Without a collector it creates none, and costs one branch per call. Cheap to clone.
#[derive(Clone, Default)]
pub struct Tracer(Option<Arc<Inner>>);

struct Inner {
    provider: SdkTracerProvider,
    tracer: SdkTracer,
    sampler: Sampler,
    slow: Duration,
    parent_based: bool,
    export_state: Arc<ExportState>,
}

impl Tracer {
    /// Creates no spans.
    pub fn off() -> Self {
        Self(None)
    }

    /// Exports spans to a collector. Needs a tokio runtime. Call [`Self::stop`] to send the last spans.
    ///
    /// # Errors
    /// When the address or the headers are invalid. Whether the collector can be reached shows only during export.
    pub fn start(collector: &Collector, following: SamplingConfig) -> Result<Self, CollectorError> {
        let (provider, export_state) = collector.provider()?;
        let tracer = provider.tracer(SCOPE);
        let sampler = Sampler::new(following.ratio, following.extra_per_second);
        let SamplingConfig { slow, parent_based, .. } = following;
        Ok(Self(Some(Arc::new(Inner { provider, tracer, sampler, slow, parent_based, export_state }))))
    }

    /// Makes the sampling decision for a message or request from outside. `traceparent` is the header that the client
    /// sent. Returns the parent of the first span. If it is not sampled, it still holds the client's trace id.
    pub fn sample(&self, traceparent: Option<&str>) -> TraceContext {
        let Some(inner) = &self.0 else { return TraceContext::NONE };
        let client = match traceparent.and_then(TraceContext::parse) {
            Some(client) if inner.parent_based && !client.is_sampled() => return client,
            client => client.unwrap_or_default(),
        };
        let random = || u64::from_be_bytes(RandomIdGenerator::default().new_span_id().to_bytes());
        client.with_sampled(inner.sampler.should_sample(client.is_sampled(), random))
    }

    /// Starts a span if its parent is sampled.
    pub fn start_span(&self, name: &'static str, kind: SpanKind, parent: TraceContext) -> Span {
        match &self.0 {
            Some(inner) if parent.is_sampled() => inner.span(name.into(), kind, parent, Duration::ZERO),
            Some(_) | None => Span::NONE,
        }
    }

    /// Whether an operation took long enough to be traced although it was not sampled.
    pub fn is_slow(&self, took: Duration) -> bool {
        self.0.as_ref().is_some_and(|inner| took >= inner.slow)
    }

    /// Creates a span for an operation that was not sampled but turned out to be slow or failed. The span starts `took`
    /// ago and ends when it is dropped. Limited by [`SamplingConfig::extra_per_second`].
    pub fn record_span(
        &self,
        name: impl Into<Cow<'static, str>>,
        kind: SpanKind,
        parent: TraceContext,
        took: Duration,
    ) -> Span {
        match &self.0 {
            Some(inner) if !inner.parent_based && inner.sampler.allow_extra() => {
                inner.span(name.into(), kind, parent, took)
            }
            Some(_) | None => Span::NONE,
        }
    }

    /// How many spans were exported and how many dropped.
    pub fn export_counts(&self) -> SpanExportCounts {
        self.0.as_ref().map(|inner| inner.export_state.counts()).unwrap_or_default()
    }

    /// Exports all queued spans within this time and stops. Blocks.
    pub fn stop(&self, deadline: Duration) {
        if let Some(inner) = &self.0 {
            // Spans that could not be sent were already counted and logged.
            let _ = inner.provider.shutdown_with_timeout(deadline);
        }
    }

    pub(crate) fn sdk(&self) -> Option<SdkTracer> {
        self.0.as_ref().map(|inner| inner.tracer.clone())
    }
}

impl fmt::Debug for Tracer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "Tracer" } else { "Tracer(off)" })
    }
}

impl Inner {
    fn span(
        self: &Arc<Self>,
        name: Cow<'static, str>,
        kind: SpanKind,
        parent: TraceContext,
        ago: Duration,
    ) -> Span {
        let mut builder = SpanBuilder::from_name(name).with_kind(kind);
        if !ago.is_zero() {
            builder = builder.with_start_time(opentelemetry::time::now() - ago);
        }
        let span = self.tracer.build_with_context(builder, &parent.to_opentelemetry());
        Span(Some(Box::new(RecordedSpan { span, tracer: Tracer(Some(Arc::clone(self))) })))
    }
}

/// A span, or nothing if the message is not sampled. Ends when it is dropped.
#[derive(Default)]
pub struct Span(Option<Box<RecordedSpan>>);

struct RecordedSpan {
    span: SdkSpan,
    tracer: Tracer,
}

impl Span {
    /// For unsampled messages.
    pub const NONE: Self = Self(None);

    /// Whether the message is sampled.
    pub fn is_some(&self) -> bool {
        self.0.is_some()
    }

    /// The parent context for further spans; [`TraceContext::NONE`] if the message is not sampled.
    pub fn context(&self) -> TraceContext {
        self.0.as_ref().map(|recorded| TraceContext::from(recorded.span.span_context())).unwrap_or_default()
    }

    /// Starts a child of this span.
    pub fn start_child(&self, name: &'static str, kind: SpanKind) -> Self {
        self.0
            .as_ref()
            .map(|recorded| recorded.tracer.start_span(name, kind, self.context()))
            .unwrap_or_default()
    }

    /// Adds attributes, which are only computed if the message is sampled. Use the names in [`crate::names`] where
    /// there is one. Never add message contents, user names or tokens.
    pub fn with_attributes<const N: usize>(
        mut self,
        attributes: impl FnOnce() -> [(&'static str, Value); N],
    ) -> Self {
        self.set_attributes(attributes);
        self
    }

    /// As [`Self::with_attributes`], on a borrowed span.
    pub fn set_attributes<const N: usize>(
        &mut self,
        attributes: impl FnOnce() -> [(&'static str, Value); N],
    ) {
        if let Some(recorded) = &mut self.0 {
            recorded.span.set_attributes(attributes().map(|(name, value)| KeyValue::new(name, value)));
        }
    }

    /// Links a span of another message that the same operation served.
    pub fn add_link(&mut self, other: TraceContext) {
        if let Some(recorded) = &mut self.0
            && other.is_sampled()
        {
            recorded.span.add_link(other.to_span_context(), Vec::new());
        }
    }

    /// Marks the span as failed. `reason` becomes the attribute `error.type`, so it must be one of a few fixed words.
    pub fn set_error(&mut self, reason: impl fmt::Display) {
        if let Some(recorded) = &mut self.0 {
            recorded.span.set_attribute(KeyValue::new(crate::names::ERROR_TYPE, reason.to_string()));
            recorded.span.set_status(Status::error(""));
        }
    }
}

impl fmt::Debug for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Span({})", self.context())
    }
}
