//! Reads the output of a Rust test program.

/// What one test program has printed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Report<'a>(pub(crate) &'a str);

impl<'a> Report<'a> {
    /// The number before this word in the closing line, such as `passed`.
    pub(crate) fn count(self, word: &str) -> usize {
        // A test may print the closing line of a program that it has started.
        let closing = self.0.lines().rfind(|line| line.starts_with("test result: "));
        let number = closing.and_then(|line| line.split_once(&format!(" {word};"))?.0.rsplit(' ').next());
        number.and_then(|number| number.parse().ok()).unwrap_or(0)
    }

    /// The names of the tests that have failed. Empty if the program has crashed.
    pub(crate) fn failures(self) -> Vec<&'a str> {
        let list = self.0.rsplit_once("\nfailures:\n").map_or("", |(_, list)| list);
        let names: Vec<&str> = list.lines().map_while(|line| line.strip_prefix("    ")).collect();
        if names.len() == self.count("failed") { names } else { Vec::new() }
    }

    /// What a failed test has printed, with its panic.
    pub(crate) fn output_of(self, test: &str) -> &'a str {
        let rest = self.0.split_once(&format!("---- {test} stdout ----")).map_or("", |(_, rest)| rest);
        let next = self
            .failures()
            .into_iter()
            .filter_map(|other| rest.find(&format!("---- {other} stdout ----")))
            .min();
        &rest[..next.or_else(|| rest.rfind("\nfailures:\n")).unwrap_or(rest.len())]
    }

    /// The names in the output of `--list`.
    pub(crate) fn listed(self) -> impl Iterator<Item = &'a str> {
        self.0.lines().filter_map(|line| line.strip_suffix(": test"))
    }

    /// The tests that were ignored, with the reasons.
    pub(crate) fn ignored(self) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.0.lines().filter_map(|line| line.strip_prefix("test ")?.split_once(" ... ignored, "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUTPUT: &str = "test long ... ignored, takes minutes: make test-clusters
failures:

---- a::slow stdout ----
no start
---- b::lossy stdout ----
1 violations

failures:
    a::slow
    b::lossy

test result: FAILED. 3 passed; 2 failed; 1 ignored; 0 measured; 0 filtered out; finished in 9s
";

    #[test]
    fn a_report_has_its_counts_and_failures() {
        let report = Report(OUTPUT);
        assert_eq!((report.count("passed"), report.failures()), (3, vec!["a::slow", "b::lossy"]));
        assert_eq!(
            ["a::slow", "b::lossy"].map(|test| report.output_of(test).trim()),
            ["no start", "1 violations"]
        );
        assert_eq!(report.ignored().collect::<Vec<_>>(), [("long", "takes minutes: make test-clusters")]);
        let crashed = Report("running 2 tests\n");
        assert_eq!((crashed.count("passed"), crashed.failures()), (0, vec![]));
    }
}
