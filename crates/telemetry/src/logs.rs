//! The process's log on standard error, as text or JSON.

use std::io::{self, IsTerminal};

use tracing::{Event, Subscriber};
use tracing_subscriber::{
    Layer as _,
    filter::FilterExt as _,
    fmt::{
        self, FmtContext, FormatEvent, FormatFields, MakeWriter,
        format::{DefaultFields, Format, Json, JsonFields, Writer},
    },
    layer::SubscriberExt as _,
    registry::LookupSpan,
    util::SubscriberInitExt as _,
};

use crate::{LogFilter, LogFilterError, LogThrottle, TraceContext, Tracer, output};

/// The format of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LogFormat {
    /// Text on a terminal, JSON otherwise.
    Auto,
    /// Text.
    Human,
    /// One JSON object a line.
    Json,
}

/// Installs the log with this filter, such as `info` or `info,rookery_gateway=debug`, and the export of request spans.
/// Does nothing if a log is already installed. Panics are logged as errors. Repeated warnings and errors are held back
/// and reported by [`LogThrottle::log_suppressed`]. Call [`output::flush`] before the process ends.
///
/// # Errors
/// When the filter can't be parsed.
pub fn start(filter: &str, format: LogFormat, tracer: &Tracer) -> Result<LogThrottle, LogFilterError> {
    let filter = LogFilter::parse(filter)?.directives;
    let on_terminal = io::stderr().is_terminal();
    let human = format == LogFormat::Human || format == LogFormat::Auto && on_terminal;
    let lines = fmt::layer().with_writer(output::stderr).with_ansi(on_terminal);
    let lines = if human { lines.boxed() } else { json(lines).boxed() };
    let repeats = LogThrottle::default();
    let lines = lines.with_filter(filter.and(repeats.clone()));
    let subscriber = tracing_subscriber::registry().with(lines).with(tracer.layer());
    #[cfg(feature = "tokio-console")]
    let subscriber = subscriber.with(console_subscriber::spawn());
    // Fails if a log is already installed, which then stays.
    let _ = subscriber.try_init();
    std::panic::set_hook(Box::new(|panic| {
        let place = panic.location().map(ToString::to_string).unwrap_or_default();
        let reason = panic.payload_as_str().unwrap_or("no text");
        tracing::error!(place, reason, "panicked");
        // The process may be about to end.
        output::flush();
    }));
    Ok(repeats)
}

/// The default text format.
type Lines<S, W> = fmt::Layer<S, DefaultFields, Format, W>;

/// One JSON object per line, with the ids of the current trace.
fn json<S, W>(lines: Lines<S, W>) -> fmt::Layer<S, JsonFields, WithTrace<Format<Json>>, W>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
    W: for<'writer> MakeWriter<'writer> + 'static,
{
    lines.event_format(WithTrace(fmt::format().json().flatten_event(true))).fmt_fields(JsonFields::new())
}

/// Puts `trace_id` and `span_id` first in the JSON object if there is a current trace.
struct WithTrace<F>(F);

impl<S, N, F> FormatEvent<S, N> for WithTrace<F>
where
    S: Subscriber + for<'span> LookupSpan<'span>,
    N: for<'writer> FormatFields<'writer> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> std::fmt::Result {
        let trace = TraceContext::current();
        if !trace.is_some() {
            return self.0.format_event(context, writer, event);
        }
        let mut line = String::new();
        self.0.format_event(context, Writer::new(&mut line), event)?;
        let (trace, span) = trace.ids();
        write!(writer, "{{\"trace_id\":\"{trace}\",\"span_id\":\"{span}\",{}", &line[1..])
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::test_support::LogBuffer;

    #[test]
    fn log_lines_have_the_ids_of_their_trace() {
        let log = LogBuffer::default();
        let lines = json(fmt::layer().with_writer(log.clone()));
        tracing::subscriber::with_default(tracing_subscriber::registry().with(lines), || {
            let header = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
            let scope = TraceContext::parse(header).unwrap().enter();
            tracing::info!("traced");
            drop(scope);
            tracing::info!("alone");
        });
        let lines: Vec<Value> = log.lines().iter().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(lines[0]["message"], "traced");
        assert_eq!(lines[0]["trace_id"], "4bf92f3577b34da6a3ce929d0e0e4736");
        assert_eq!(lines[0]["span_id"], "00f067aa0ba902b7");
        assert_eq!((&lines[1]["message"], lines[1].get("trace_id")), (&"alone".into(), None));
    }
}
