//! Limits repeated log lines: of the same warning or error, the first lines are logged, and the rest are counted and
//! reported in one line at intervals. The metrics count all of them.

use std::{
    collections::HashMap,
    fmt::{self, Write},
    hash::{DefaultHasher, Hasher},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use tracing::{
    Event, Level, Metadata,
    callsite::Identifier,
    field::{Field, Visit},
    level_filters::LevelFilter,
    subscriber::Interest,
};
use tracing_subscriber::layer::{Context, Filter};

/// How long a repeated line is suppressed after it was logged.
const WINDOW: Duration = Duration::from_secs(10);
/// Most different lines from one place in the code within [`WINDOW`]. The same statement can report different problems,
/// such as a broken and a full disk.
const MAX_LINES: usize = 5;

/// A log filter that suppresses warnings and errors which were logged a moment ago, and counts all of them. Cheap to
/// clone.
///
/// Call [`Self::log_suppressed`] about every 10 s to report what was suppressed.
#[derive(Debug, Clone, Default)]
pub struct LogThrottle(Arc<Mutex<HashMap<Identifier, CallSite>>>);

/// A log statement in the code. Their number is bounded by the code.
#[derive(Debug)]
struct CallSite {
    is_error: bool,
    target: &'static str,
    at: String,
    /// The message text, without the fields.
    message: String,
    count: u64,
    /// Suppressed lines that were not reported yet.
    suppressed: u64,
    since: Instant,
    /// Hashes of the lines that were logged in this window.
    logged: Vec<u64>,
}

/// How many warnings or errors a module has logged.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProblemCounter {
    /// The module path.
    pub target: &'static str,
    /// Whether these are errors; otherwise warnings.
    pub is_error: bool,
    /// All of them, including suppressed ones.
    pub count: u64,
}

/// What a log statement has reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoggedProblem {
    /// Whether it is an error; otherwise a warning.
    pub is_error: bool,
    /// The place in the code.
    pub at: String,
    /// The message, without values that were logged with it.
    pub message: String,
    /// How often, including suppressed lines.
    pub times: u64,
    /// Since when nothing new was logged.
    pub ago: Duration,
}

impl LogThrottle {
    /// The warnings and errors since the start, the latest first.
    pub fn problems(&self) -> Vec<LoggedProblem> {
        let mut problems: Vec<_> = self.lock().values().map(|site| site.problem(site.count)).collect();
        problems.sort_unstable_by_key(|problem| problem.ago);
        problems
    }

    /// The number of warnings and errors per module, including suppressed ones.
    pub fn counts(&self) -> Vec<ProblemCounter> {
        let mut sums: HashMap<(&'static str, bool), u64> = HashMap::new();
        for site in self.lock().values() {
            *sums.entry((site.target, site.is_error)).or_default() += site.count;
        }
        let sums =
            sums.into_iter().map(|((target, is_error), count)| ProblemCounter { target, is_error, count });
        let mut sums: Vec<ProblemCounter> = sums.collect();
        sums.sort_unstable();
        sums
    }

    /// Logs for each statement how many lines were suppressed since the last call.
    pub fn log_suppressed(&self) {
        let suppressed = self.lock().values_mut().filter_map(CallSite::take_suppressed).collect::<Vec<_>>();
        for LoggedProblem { is_error, times, at, message, .. } in suppressed {
            if is_error {
                tracing::error!(times, at, suppressed = message, "more of the same");
            } else {
                tracing::warn!(times, at, suppressed = message, "more of the same");
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<Identifier, CallSite>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn admit(&self, event: &Event<'_>, now: Instant) -> bool {
        let metadata = event.metadata();
        // Reports of suppressed lines are never suppressed themselves.
        if *metadata.level() > Level::WARN || metadata.target() == module_path!() {
            return true;
        }
        let mut content = EventContent::default();
        event.record(&mut content);
        let mut sites = self.lock();
        let site = sites.entry(metadata.callsite()).or_insert_with(|| CallSite::new(metadata, &content, now));
        site.admit(content.hasher.finish(), now)
    }
}

impl<S> Filter<S> for LogThrottle {
    fn enabled(&self, _: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        true
    }

    /// Only warnings and errors have to be checked at each event.
    fn callsite_enabled(&self, metadata: &'static Metadata<'static>) -> Interest {
        if *metadata.level() > Level::WARN { Interest::always() } else { Interest::sometimes() }
    }

    fn event_enabled(&self, event: &Event<'_>, _: &Context<'_, S>) -> bool {
        self.admit(event, Instant::now())
    }

    /// `None` would mean that the level is unknown, and disable the optimisation for the whole subscriber.
    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::TRACE)
    }
}

impl CallSite {
    fn new(metadata: &'static Metadata<'static>, content: &EventContent, now: Instant) -> Self {
        Self {
            is_error: *metadata.level() == Level::ERROR,
            target: metadata.target(),
            at: format!("{}:{}", metadata.file().unwrap_or("?"), metadata.line().unwrap_or_default()),
            message: content.message.clone(),
            count: 0,
            suppressed: 0,
            since: now,
            logged: Vec::new(),
        }
    }

    /// Whether to log a line with this hash.
    fn admit(&mut self, content: u64, now: Instant) -> bool {
        self.count += 1;
        if now.duration_since(self.since) >= WINDOW {
            self.since = now;
            self.logged.clear();
        }
        let is_new = self.logged.len() < MAX_LINES && !self.logged.contains(&content);
        if is_new {
            self.logged.push(content);
        } else {
            self.suppressed += 1;
        }
        is_new
    }

    fn take_suppressed(&mut self) -> Option<LoggedProblem> {
        let times = std::mem::take(&mut self.suppressed);
        (times > 0).then(|| self.problem(times))
    }

    fn problem(&self, times: u64) -> LoggedProblem {
        let (at, message) = (self.at.clone(), self.message.clone());
        LoggedProblem { is_error: self.is_error, at, message, times, ago: self.since.elapsed() }
    }
}

/// The message of an event, and a hash over it and all fields.
#[derive(Default)]
struct EventContent {
    hasher: DefaultHasher,
    message: String,
}

impl Visit for EventContent {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing into a hasher or a `String` can't fail.
        let _ = write!(HashWriter(&mut self.hasher), "{field}={value:?};");
        if field.name() == "message" {
            let _ = write!(self.message, "{value:?}");
        }
    }
}

struct HashWriter<'a>(&'a mut DefaultHasher);

impl Write for HashWriter<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use tracing_subscriber::{Layer as _, layer::SubscriberExt as _};

    use super::*;
    use crate::test_support::LogBuffer;

    /// The lines that `happens` logs.
    fn lines(happens: impl FnOnce(&LogThrottle)) -> Vec<String> {
        let (buffer, repeats) = (LogBuffer::default(), LogThrottle::default());
        let log =
            tracing_subscriber::fmt::layer().with_writer(buffer.clone()).with_ansi(false).without_time();
        let log = tracing_subscriber::registry().with(log.with_filter(repeats.clone()));
        tracing::subscriber::with_default(log, || happens(&repeats));
        buffer.lines()
    }

    #[test]
    fn a_thousand_equal_errors_are_one_line_and_a_count() {
        let lines = lines(|repeats| {
            (0..1_000).for_each(|_| tracing::error!(code = 5, "the disk is gone"));
            repeats.log_suppressed();
            repeats.log_suppressed();
            let counted = repeats.counts();
            assert_eq!(counted, [ProblemCounter { target: module_path!(), is_error: true, count: 1_000 }]);
            let problems = repeats.problems();
            assert_eq!((problems.len(), problems[0].times), (1, 1_000));
            assert_eq!(problems[0].message, "the disk is gone");
        });
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[0].contains("the disk is gone") && lines[0].contains("code=5"));
        assert!(lines[1].contains("times=999"), "{lines:?}");
        assert!(lines[1].contains(r#"suppressed="the disk is gone""#), "{lines:?}");
        assert!(lines[1].contains("log_throttle.rs:"), "{lines:?}");
    }

    #[test]
    fn different_lines_of_one_statement_are_logged_up_to_a_limit() {
        let lines = lines(|_| (0..100).for_each(|code| tracing::warn!(code, "refused")));
        assert_eq!(lines.len(), MAX_LINES);
    }

    #[test]
    fn info_lines_are_never_suppressed() {
        assert_eq!(lines(|_| (0..100).for_each(|_| tracing::info!("as usual"))).len(), 100);
    }

    #[test]
    fn a_repeated_line_is_logged_again_after_the_window() {
        let now = Instant::now();
        let mut site = CallSite {
            is_error: true,
            target: "",
            at: String::new(),
            message: String::new(),
            count: 0,
            suppressed: 0,
            since: now,
            logged: Vec::new(),
        };
        let admitted = [0, 1, 9, 10, 11, 20].map(|s| site.admit(7, now + Duration::from_secs(s)));
        assert_eq!(admitted, [true, false, false, true, false, true]);
        assert_eq!(site.take_suppressed().map(|suppressed| suppressed.times), Some(3));
        assert!(site.take_suppressed().is_none());
    }
}
