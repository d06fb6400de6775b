//! Logs, distributed traces and metrics for the other crates. It imports none of them, and no other crate uses
//! OpenTelemetry.
//!
//! In reading order:
//!
//! * [`context`]: the trace context, 25 bytes that every message between actors and nodes carries;
//! * [`tracer`]: spans of messages, which no call stack holds together, and [`sampler`]: which messages are traced;
//! * [`requests`]: spans of HTTP requests, which are also spans of `tracing`;
//! * [`collector`]: where spans are sent, and [`span_export`]: what happens when the collector is slow or unreachable;
//! * [`logs`]: the process's log, and [`log_throttle`]: repeated warnings and errors are counted instead of logged;
//! * [`log_filter`]: which lines are logged, and [`output`]: writes them without waiting for a reader;
//! * [`metrics`]: counters, gauges and histograms, and their export.
//!
//! ```text
//!   client's frame ─▶ sample it? ─no─▶ context without the sampled flag: no spans are created
//!                         │ yes
//!                         ▼
//!       span ─context─▶ span ─context─▶ … ─▶ queue ─▶ OTLP ─▶ collector
//! ```

mod collector;
mod context;
mod log_filter;
mod log_throttle;
mod logs;
pub mod metrics;
pub mod output;
mod requests;
mod sampler;
mod span_export;
#[cfg(test)]
mod test_support;
mod tracer;

pub use collector::{Collector, CollectorError, Protocol};
pub use context::{TraceContext, TraceScope};
pub use log_filter::{LogFilter, LogFilterError};
pub use log_throttle::{LogThrottle, LoggedProblem, ProblemCounter};
pub use logs::{LogFormat, start as start_logs};
pub use opentelemetry::{Value, trace::SpanKind};
pub use opentelemetry_semantic_conventions::attribute as names;
pub use requests::{Request, RequestSpan};
pub use span_export::SpanExportCounts;
pub use tracer::{SamplingConfig, Span, Tracer};
