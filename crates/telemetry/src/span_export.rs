//! Export of spans without back pressure: when the collector is slow or unreachable, spans are dropped and counted, and
//! one log line reports it.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use opentelemetry::Context;
use opentelemetry_sdk::{
    Resource,
    error::{OTelSdkError, OTelSdkResult},
    trace::{BatchSpanProcessor, Span, SpanData, SpanExporter, SpanProcessor},
};
use tokio::runtime::Handle;

/// How many spans were exported and how many were lost.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SpanExportCounts {
    /// Accepted by the collector.
    pub sent: u64,
    /// Lost because the collector was slow or unreachable.
    pub dropped: u64,
}

/// Counts queued, exported and dropped spans.
#[derive(Debug, Default)]
pub(crate) struct ExportState {
    capacity: usize,
    waiting: AtomicUsize,
    sent: AtomicU64,
    dropped: AtomicU64,
    /// The loss of spans was logged. Reset when the collector works again.
    is_warned: AtomicBool,
}

impl ExportState {
    pub(crate) fn new(capacity: usize) -> Self {
        Self { capacity, ..Self::default() }
    }

    pub(crate) fn counts(&self) -> SpanExportCounts {
        SpanExportCounts { sent: self.sent.load(Relaxed), dropped: self.dropped.load(Relaxed) }
    }

    /// Reserves a place in the queue; `false` if it is full.
    fn reserve(&self) -> bool {
        let has_room = self.waiting.fetch_add(1, Relaxed) < self.capacity;
        if !has_room {
            self.waiting.fetch_sub(1, Relaxed);
            self.record_dropped(1, "the queue is full");
        }
        has_room
    }

    fn record_dropped(&self, spans: usize, reason: &str) {
        self.dropped.fetch_add(spans as u64, Relaxed);
        if !self.is_warned.swap(true, Relaxed) {
            tracing::warn!(reason, "traces are being lost; logged once until the collector keeps up again");
        }
    }

    fn record_export(&self, spans: usize, result: &Result<(), String>) {
        self.waiting.fetch_sub(spans, Relaxed);
        match result {
            Ok(()) => {
                self.sent.fetch_add(spans as u64, Relaxed);
                if self.waiting.load(Relaxed) < self.capacity / 2 && self.is_warned.swap(false, Relaxed) {
                    tracing::info!(dropped = self.dropped.load(Relaxed), "the collector takes traces again");
                }
            }
            Err(reason) => self.record_dropped(spans, reason),
        }
    }
}

/// Drops and counts spans that do not fit into the queue.
#[derive(Debug)]
pub(crate) struct BoundedProcessor {
    queue: BatchSpanProcessor,
    state: Arc<ExportState>,
}

impl BoundedProcessor {
    pub(crate) fn new(queue: BatchSpanProcessor, state: Arc<ExportState>) -> Self {
        Self { queue, state }
    }
}

impl SpanProcessor for BoundedProcessor {
    fn on_start(&self, span: &mut Span, context: &Context) {
        self.queue.on_start(span, context);
    }

    fn on_end(&self, span: SpanData) {
        if self.state.reserve() {
            self.queue.on_end(span);
        }
    }

    fn force_flush(&self) -> OTelSdkResult {
        self.queue.force_flush()
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.queue.shutdown_with_timeout(timeout)
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.queue.set_resource(resource);
    }
}

/// Counts export results. The batch processor's own thread has no tokio runtime, so the export runs as a task of
/// `runtime`.
#[derive(Debug)]
pub(crate) struct CountingExporter<E> {
    exporter: Arc<E>,
    timeout: Duration,
    runtime: Handle,
    state: Arc<ExportState>,
}

impl<E> CountingExporter<E> {
    pub(crate) fn new(exporter: E, timeout: Duration, runtime: Handle, state: Arc<ExportState>) -> Self {
        Self { exporter: Arc::new(exporter), timeout, runtime, state }
    }
}

impl<E: SpanExporter + 'static> SpanExporter for CountingExporter<E> {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let (spans, timeout, exporter) = (batch.len(), self.timeout, Arc::clone(&self.exporter));
        let sending =
            self.runtime.spawn(async move { tokio::time::timeout(timeout, exporter.export(batch)).await });
        let result = match sending.await {
            Ok(Ok(Ok(()))) => Ok(()),
            Ok(Ok(Err(error))) => Err(error.to_string()),
            Ok(Err(_)) => Err("no response in time".to_owned()),
            Err(_) => Err("the server is stopping".to_owned()),
        };
        self.state.record_export(spans, &result);
        result.map_err(OTelSdkError::InternalFailure)
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.exporter.shutdown_with_timeout(timeout)
    }

    /// Called before the first export, while nothing else holds the exporter.
    fn set_resource(&mut self, resource: &Resource) {
        if let Some(exporter) = Arc::get_mut(&mut self.exporter) {
            exporter.set_resource(resource);
        }
    }
}
