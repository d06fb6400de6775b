//! Which tests are quick, and which are left to `make test-all`. Each test is in exactly one of the two parts.

use clap::ValueEnum;

use self::Selection::{Except, Only};

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Part {
    Quick,
    Slow,
}

/// Tests of a Rust program, by parts of their names, or of a TypeScript suite, by the names of their files.
#[derive(Clone, Copy)]
pub(crate) enum Selection {
    Only(&'static [&'static str]),
    Except(&'static [&'static str]),
}

pub(crate) const ALL: Selection = Except(&[]);
pub(crate) const NONE: Selection = Only(&[]);

/// The quick ones of Rust's unit tests.
pub(crate) const UNIT: Selection = Except(&[
    "simulation::",
    "cluster::answers::",
    "cluster::storm::",
    "all_links_recover_after_random_failures",
]);

/// The quick tests of Rust's other programs. A program that is not listed is quick.
pub(crate) const PROGRAMS: &[(&str, Selection)] = &[
    ("api", Except(&["rest_authorisation::every_route", "two_worlds::", "_on_cql", "_across_buckets"])),
    ("black_box", Only(&["crash::nothing_acknowledged_is_lost"])),
    ("cassandra", NONE),
    ("cluster", Only(&["failover::rooms_of_a_killed_node", "traces::one_message_is_one_trace"])),
    ("installation", NONE),
    ("load", NONE),
    ("price", NONE),
    ("store", Except(&["scylla", "cql", "contract::rivals::", "contract::counts::"])),
];

pub(crate) const INTEGRATION: Selection = Only(&["sdk", "first-client", "openapi", "files", "released"]);
pub(crate) const BROWSER: Selection = Only(&["app"]);

/// The beginning of the summary of the quick part.
pub(crate) const LEFT_OUT: &str = "\
Left to `make test-all`: simulations, every route with every role, the store on Cassandra, the whole installation, load tests, the
examples in Rust's documentation, and most tests with real servers, clusters, the SDKs and a browser.";

impl Selection {
    /// What to run for this part, or for both, if `self` is what is quick. `None` if that is nothing.
    pub(crate) fn of(self, part: Option<Part>) -> Option<Self> {
        let selection = match (part, self) {
            (None, _) => ALL,
            (Some(Part::Quick), quick) => quick,
            (Some(Part::Slow), Only(names)) => Except(names),
            (Some(Part::Slow), Except(names)) => Only(names),
        };
        (!matches!(selection, Only([]))).then_some(selection)
    }

    /// The arguments for a Rust test program.
    pub(crate) fn arguments(self) -> Vec<String> {
        match self {
            Only(names) => names.iter().copied().map(str::to_owned).collect(),
            Except(names) => names.iter().flat_map(|name| ["--skip", name]).map(str::to_owned).collect(),
        }
    }

    /// A failure for each name that has selected nothing, so that a renamed test does not change its part unnoticed.
    pub(crate) fn unmatched(self, has_run: impl Fn(&str) -> bool) -> Vec<String> {
        let Only(names) = self else { return Vec::new() };
        let unmatched = names.iter().filter(|name| !has_run(name));
        unmatched.map(|name| format!("no test matches {name:?} in {}", file!())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slow_part_is_what_the_quick_part_leaves_out() {
        let filters = |quick: Selection, part| Some(quick.of(part)?.arguments().join(" "));
        let parts = |quick| [Some(Part::Quick), Some(Part::Slow), None].map(|part| filters(quick, part));
        let run = |filters: &str| Some(filters.to_owned());
        assert_eq!(parts(Only(&["a", "b"])), [run("a b"), run("--skip a --skip b"), run("")]);
        assert_eq!(parts(Except(&["a"])), [run("--skip a"), run("a"), run("")]);
        assert_eq!(parts(ALL), [run(""), None, run("")]);
        assert_eq!(parts(NONE), [None, run(""), run("")]);
    }

    #[test]
    fn a_name_without_a_test_is_a_failure() {
        let failures = Only(&["kept", "renamed"]).unmatched(|name| name == "kept");
        assert_eq!(failures, ["no test matches \"renamed\" in tests/runner/src/parts.rs"]);
    }
}
