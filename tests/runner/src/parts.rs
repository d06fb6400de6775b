//! Which tests are quick, slow or extended. Each test is in exactly one of the three parts.
//!
//! The extended part has the costly tests that `.ci/run` runs only on request. It is not for the tests of lost messages, fencing,
//! permissions and stored formats.

use clap::ValueEnum;

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    Quick,
    Slow,
    Extended,
}

/// Tests of a Rust program, by parts of their names, or of a TypeScript suite, by the names of their files.
type Names = &'static [&'static str];

/// How the tests of a program or suite are divided.
#[derive(Clone, Copy)]
pub(crate) struct Parts {
    listed: Names,
    /// Whether the listed tests are the quick or the slow ones. The rest is in the other part.
    listed_part: Part,
    /// Taken out of both.
    extended: Names,
}

const fn quick(listed: Names) -> Parts {
    Parts { listed, listed_part: Part::Quick, extended: &[] }
}

const fn slow(listed: Names) -> Parts {
    Parts { listed, listed_part: Part::Slow, extended: &[] }
}

pub(crate) const ALL_QUICK: Parts = slow(&[]);
pub(crate) const ALL_SLOW: Parts = quick(&[]);

/// Rust's unit tests.
pub(crate) const UNIT: Parts = slow(&[
    "simulation::",
    "cluster::answers::",
    "cluster::storm::",
    "all_links_recover_after_random_failures",
]);

/// Rust's other programs. A program that is not listed is quick.
pub(crate) const PROGRAMS: &[(&str, Parts)] = &[
    (
        "api",
        slow(&["rest_authorisation::every_route", "two_worlds::", "_across_buckets"]).extended(&["_on_cql"]),
    ),
    (
        "black_box",
        quick(&["crash::nothing_acknowledged_is_lost"]).extended(&["start::a_server_waits_for_a_database"]),
    ),
    ("cassandra", ALL_SLOW.extended(&["nodes::"])),
    (
        "cluster",
        quick(&["failover::rooms_of_a_killed_node", "traces::one_message_is_one_trace"]).extended(&[
            "connect_advice::",
            "mass_return::",
            "secrets::",
            "upgrade::outdated::a_server_refuses",
        ]),
    ),
    ("installation", ALL_SLOW),
    ("load", ALL_SLOW),
    (
        "store",
        slow(&["scylla", "cql", "contract::rivals::"]).extended(&[
            "contract::counts::",
            "a_database_that_was_away_for_long",
            "a_name_that_was_taken_for_nobody",
        ]),
    ),
];

pub(crate) const INTEGRATION: Parts =
    quick(&["sdk", "first-client", "openapi", "files", "released"]).extended(&["examples", "install"]);
pub(crate) const BROWSER: Parts = quick(&["app"]).extended(&[
    "attention",
    "encryption-terminal",
    "finding",
    "integrations",
    "paths",
    "people",
    "phone",
    "pictures",
    "polls",
    "team",
    "together",
]);

/// The beginning of the summary of the quick part.
pub(crate) const LEFT_OUT: &str = "\
Left to `make ci`: simulations, every route with every role, the store on Cassandra, the whole installation, load tests, the
examples in Rust's documentation, and most tests with real servers, clusters, the SDKs and a browser.";

impl Parts {
    const fn extended(self, extended: Names) -> Self {
        Self { extended, ..self }
    }

    /// What to run for this part, or for all. `None` if that is nothing.
    pub(crate) fn of(self, part: Option<Part>) -> Option<Selection> {
        let only = |only: Names, except| (!only.is_empty()).then_some(Selection { only, except });
        match part {
            None => Some(Selection { only: &[], except: Vec::new() }),
            Some(Part::Extended) => only(self.extended, Vec::new()),
            Some(part) if part == self.listed_part => only(self.listed, self.extended.to_vec()),
            Some(_) => Some(Selection { only: &[], except: [self.listed, self.extended].concat() }),
        }
    }
}

/// The tests to run.
pub(crate) struct Selection {
    /// All tests if this is empty.
    only: Names,
    except: Vec<&'static str>,
}

impl Selection {
    pub(crate) fn is_all(&self) -> bool {
        self.only.is_empty() && self.except.is_empty()
    }

    /// Whether a test is selected, given which names it matches.
    pub(crate) fn includes(&self, matches: impl Fn(&str) -> bool) -> bool {
        let is_among = |names: &[&str]| names.iter().any(|name| matches(name));
        (self.only.is_empty() || is_among(self.only)) && !is_among(&self.except)
    }

    /// The arguments for a Rust test program.
    pub(crate) fn arguments(&self) -> Vec<String> {
        let skipped = self.except.iter().flat_map(|name| ["--skip", name]);
        self.only.iter().copied().chain(skipped).map(str::to_owned).collect()
    }

    /// A failure for each name that has selected nothing, so that a renamed test does not change its part unnoticed.
    pub(crate) fn unmatched(&self, has_run: impl Fn(&str) -> bool) -> Vec<String> {
        let unmatched = self.only.iter().filter(|name| !has_run(name));
        unmatched.map(|name| format!("no test matches {name:?} in {}", file!())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTS: [Option<Part>; 4] = [Some(Part::Quick), Some(Part::Slow), Some(Part::Extended), None];

    #[test]
    fn each_part_skips_the_rust_tests_of_the_others() {
        let filters = |parts: Parts| PARTS.map(|part| Some(parts.of(part)?.arguments().join(" ")));
        let run = |filters: &str| Some(filters.to_owned());
        assert_eq!(filters(quick(&["a", "b"])), [run("a b"), run("--skip a --skip b"), None, run("")]);
        assert_eq!(
            filters(slow(&["a"]).extended(&["x"])),
            [run("--skip a --skip x"), run("a --skip x"), run("x"), run("")]
        );
        assert_eq!(filters(ALL_QUICK), [run(""), None, None, run("")]);
        assert_eq!(filters(ALL_SLOW), [None, run(""), None, run("")]);
    }

    #[test]
    fn each_file_is_in_one_part() {
        let files = PARTS.map(|part| {
            let selection = quick(&["a"]).extended(&["c"]).of(part).unwrap();
            String::from_iter(
                ["a", "b", "c"].into_iter().filter(|file| selection.includes(|name| name == *file)),
            )
        });
        assert_eq!(files, ["a", "b", "c", "abc"]);
    }

    #[test]
    fn a_name_without_a_test_is_a_failure() {
        let selection = quick(&["kept", "renamed"]).of(Some(Part::Quick)).unwrap();
        let failures = selection.unmatched(|name| name == "kept");
        assert_eq!(failures, ["no test matches \"renamed\" in tests/runner/src/parts.rs"]);
    }
}
