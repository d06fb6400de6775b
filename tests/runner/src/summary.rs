//! The results of all suites, and how they are shown.

use std::{fmt, time::Duration};

/// The result of a suite.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Outcome {
    /// The number of tests that passed at once.
    pub(crate) passed: usize,
    /// The number of tests that are left to other targets.
    pub(crate) skipped: usize,
    /// Tests that failed, and programs or files that failed as a whole.
    pub(crate) failed: Vec<String>,
    /// Tests that failed, and passed when they were repeated.
    pub(crate) flaky: Vec<String>,
}

impl Outcome {
    pub(crate) fn failure(what: String) -> Self {
        Self { failed: vec![what], ..Self::default() }
    }
}

pub(crate) struct Summary {
    suites: Vec<(&'static str, Outcome, Duration)>,
    /// The time of the whole run, in which suites and the compiler overlap.
    total: Duration,
}

impl Summary {
    pub(crate) fn new(total: Duration) -> Self {
        Self { suites: Vec::new(), total }
    }

    /// Adds the results of one program to those of its suite.
    pub(crate) fn add(&mut self, suite: &'static str, outcome: Outcome, took: Duration) {
        let Some((_, sum, time)) = self.suites.iter_mut().find(|(name, ..)| *name == suite) else {
            return self.suites.push((suite, outcome, took));
        };
        sum.passed += outcome.passed;
        sum.skipped += outcome.skipped;
        sum.failed.extend(outcome.failed);
        sum.flaky.extend(outcome.flaky);
        *time += took;
    }

    /// A run without any test has not passed: its filter is probably mistyped.
    pub(crate) fn has_passed(&self) -> bool {
        self.sum(|outcome| outcome.failed.len()) == 0 && self.passed() > 0
    }

    fn passed(&self) -> usize {
        self.sum(|outcome| outcome.passed + outcome.flaky.len())
    }

    fn sum(&self, count: impl Fn(&Outcome) -> usize) -> usize {
        self.suites.iter().map(|(_, outcome, _)| count(outcome)).sum()
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |took: Duration| format!("{} min {:02} s", took.as_secs() / 60, took.as_secs() % 60);
        writeln!(f, "{:24}  passed  failed   flaky  skipped         time", "")?;
        for (suite, Outcome { passed, skipped, failed, flaky }, took) in &self.suites {
            let (failed, flaky, took) = (failed.len(), flaky.len(), time(*took));
            writeln!(f, "{suite:24}{passed:8}{failed:8}{flaky:8}{skipped:9}{took:>13}")?;
        }
        writeln!(f, "{:57}{:>13}", "total", time(self.total))?;
        for (_, outcome, _) in &self.suites {
            outcome.flaky.iter().try_for_each(|test| writeln!(f, "flaky, to be fixed: {test}"))?;
            outcome.failed.iter().try_for_each(|test| writeln!(f, "FAILED: {test}"))?;
        }
        match (self.passed(), self.sum(|outcome| outcome.failed.len())) {
            (0, 0) => writeln!(f, "FAILED: no test matches"),
            (passed, failed) => writeln!(
                f,
                "{passed} passed, {failed} failed, {} skipped",
                self.sum(|outcome| outcome.skipped)
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flaky_tests_are_named_and_only_failed_ones_fail_the_run() {
        let mut summary = Summary::new(Duration::from_secs(63));
        assert!(!summary.has_passed(), "nothing has run");
        let flaky = Outcome { passed: 7, skipped: 2, flaky: vec!["slow".into()], ..Outcome::default() };
        summary.add("Rust", flaky, Duration::from_secs(61));
        assert!(summary.has_passed());
        summary.add("Rust", Outcome::failure("wrong".into()), Duration::from_secs(2));
        assert!(!summary.has_passed());
        let shown = summary.to_string();
        let end = "1 min 03 s\nflaky, to be fixed: slow\nFAILED: wrong\n8 passed, 1 failed, 2 skipped\n";
        assert!(shown.ends_with(end), "{shown}");
    }
}
