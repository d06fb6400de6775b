//! Reads the output of `cargo test`.

/// What one test program has printed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Program<'a> {
    /// The name of its target, such as `black_box`.
    pub(crate) name: &'a str,
    output: &'a str,
}

/// Splits the output at the lines with which Cargo announces a program.
pub(crate) fn programs(output: &str) -> Vec<Program<'_>> {
    let (mut starts, mut offset) = (Vec::new(), 0);
    for line in output.split_inclusive('\n') {
        starts.extend(announced(line).map(|name| (name, offset)));
        offset += line.len();
    }
    let ends = starts.iter().skip(1).map(|(_, start)| *start).chain([output.len()]);
    starts
        .iter()
        .zip(ends)
        .map(|((name, start), end)| Program { name, output: &output[*start..end] })
        .collect()
}

fn announced(line: &str) -> Option<&str> {
    if line.starts_with("   Doc-tests ") {
        return Some(line.trim());
    }
    let (_, file) = line.strip_prefix("     Running ")?.rsplit_once("/deps/")?;
    Some(file.rsplit_once('-')?.0)
}

impl<'a> Program<'a> {
    /// The number before this word in the closing line, such as `passed`.
    pub(crate) fn count(&self, word: &str) -> usize {
        // A test may print the closing line of a program that it has started.
        let closing = self.output.lines().rfind(|line| line.starts_with("test result: "));
        let number = closing.and_then(|line| line.split_once(&format!(" {word};"))?.0.rsplit(' ').next());
        number.and_then(|number| number.parse().ok()).unwrap_or(0)
    }

    /// Whether Cargo reports a failure. [`Self::failures`] is empty then if the program has crashed.
    pub(crate) fn has_failed(&self) -> bool {
        self.output
            .lines()
            .any(|line| line.starts_with("error: ") && line.contains("test failed, to rerun pass"))
    }

    /// The names of the tests that have failed.
    pub(crate) fn failures(&self) -> Vec<&'a str> {
        let list = self.output.rsplit_once("\nfailures:\n").map_or("", |(_, list)| list);
        let names: Vec<&str> = list.lines().map_while(|line| line.strip_prefix("    ")).collect();
        if names.len() == self.count("failed") { names } else { Vec::new() }
    }

    /// What a failed test has printed, with its panic.
    pub(crate) fn output_of(&self, test: &str) -> &'a str {
        let rest = self.output.split_once(&format!("---- {test} stdout ----")).map_or("", |(_, rest)| rest);
        let next = self
            .failures()
            .into_iter()
            .filter_map(|other| rest.find(&format!("---- {other} stdout ----")))
            .min();
        &rest[..next.or_else(|| rest.rfind("\nfailures:\n")).unwrap_or(rest.len())]
    }
}

/// The names in the output of `--list`.
pub(crate) fn listed(output: &str) -> impl Iterator<Item = &str> {
    output.lines().filter_map(|line| line.strip_suffix(": test"))
}

/// The tests that were ignored, with the reasons.
pub(crate) fn ignored(output: &str) -> impl Iterator<Item = (&str, &str)> {
    output.lines().filter_map(|line| line.strip_prefix("test ")?.split_once(" ... ignored, "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUTPUT: &str = "    Finished `test` profile
     Running unittests src/lib.rs (target/debug/deps/rookery_store-0123)
test long ... ignored, takes minutes: make test-long
test result: ok. 12 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.1s
     Running tests/cluster/main.rs (target/debug/deps/cluster-4567)
failures:

---- a::slow stdout ----
no start
---- b::lossy stdout ----
1 violations

failures:
    a::slow
    b::lossy

test result: FAILED. 3 passed; 2 failed; 0 ignored; 0 measured; 0 filtered out; finished in 9s
error: test failed, to rerun pass `-p rookery --test cluster`
     Running tests/price.rs (target/debug/deps/price-89ab)
error: test failed, to rerun pass `-p rookery --test price`
   Doc-tests rookery_store
test result: ok. 1 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.1s
";

    #[test]
    fn each_program_has_its_counts_and_failures() {
        let programs = programs(OUTPUT);
        let read: Vec<_> = programs
            .iter()
            .map(|one| (one.name, one.count("passed"), one.has_failed(), one.failures()))
            .collect();
        let expected = [
            ("rookery_store", 12, false, vec![]),
            ("cluster", 3, true, vec!["a::slow", "b::lossy"]),
            ("price", 0, true, vec![]),
            ("Doc-tests rookery_store", 1, false, vec![]),
        ];
        assert_eq!(read, expected);
        assert_eq!(
            ["a::slow", "b::lossy"].map(|test| programs[1].output_of(test).trim()),
            ["no start", "1 violations"]
        );
        assert_eq!(ignored(OUTPUT).collect::<Vec<_>>(), [("long", "takes minutes: make test-long")]);
    }
}
