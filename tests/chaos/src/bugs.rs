//! Proves that a run finds what it should: servers with a deliberate bug have to break the promise that the bug is about. The
//! bugs are those of `tests/chaos/bugs.patch`.

use std::{
    fs::File,
    path::{Path, PathBuf},
    process::Command,
    time::Instant,
};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::progress::say;

/// Runs with different seeds until a bug counts as not found: some need luck.
const TRIES: u64 = 3;

/// How a bug is found.
struct Case {
    /// Its name.
    bug: &'static str,
    /// The promise that it breaks.
    promise: &'static str,
    /// The fault that brings it to light.
    fault: &'static str,
    /// One server starts fast, because it has no database beside it.
    servers: u8,
    /// Messages a second.
    rate: &'static str,
    /// For how long the fault happens again and again. It happens once in any case.
    minutes: &'static str,
}

const fn alone(bug: &'static str, promise: &'static str) -> Case {
    Case { bug, promise, fault: "kill", servers: 1, rate: "60", minutes: "0" }
}

const fn together(bug: &'static str, promise: &'static str, fault: &'static str) -> Case {
    Case { servers: 3, fault, ..alone(bug, promise) }
}

/// What the simulation of `gateway/src/simulation.rs` does not find, and some that it does.
const CASES: [Case; 16] = [
    alone("skipped-entry", "gaps-named"),
    alone("stored-refusal", "nothing-invented"),
    alone("kept-member", "removed-members"),
    alone("shown-deletion", "deleted-bodies"),
    alone("short-page", "same-log"),
    alone("unseen-user", "presence"),
    alone("counted-deletion", "unread-counts"),
    alone("dropped-mention", "stays-new"),
    alone("late-counts", "first-counts"),
    Case { minutes: "0.3", fault: "pause", ..alone("untold-mark", "marks-announced") },
    alone("unseen-read", "reads-only-shown"),
    Case { minutes: "0.3", ..alone("revived-tick", "ticks-final") },
    Case { minutes: "0.3", fault: "pause", ..alone("untold-change", "changes-announced") },
    together("ignored-fence", "one-order", "pause"),
    // An owner notices at its next append that it was replaced, so this needs quiet rooms.
    Case { rate: "6", minutes: "0.7", ..together("stale-answer", "read-your-writes", "isolate") },
    together("unanswered-repeat", "progress", "one-way"),
];

/// What `rookery-chaos bugs` takes.
#[derive(Debug, clap::Args)]
pub struct BugOptions {
    /// The program `rookery`, built by `scripts/with-bugs`.
    #[arg(long)]
    program: PathBuf,
    /// The bugs, separated by commas. Default: all.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// Repeats the schedule and the workload of an earlier run.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Where the histories and reports go. Default: a folder in the temporary folder.
    #[arg(long)]
    folder: Option<PathBuf>,
}

impl BugOptions {
    /// Runs the servers once for each bug; whether all were found.
    ///
    /// # Errors
    /// When a run could not be carried out, or a bug is unknown.
    pub fn run(self) -> Result<bool> {
        let Self { program, only, seed, folder } = self;
        let unknown = only.iter().find(|name| CASES.iter().all(|case| case.bug != name.as_str()));
        ensure!(unknown.is_none(), "there is no bug {unknown:?}");
        let folder = folder.unwrap_or_else(|| std::env::temp_dir().join(format!("rookery-bugs-{seed}")));
        let mut all = true;
        for case in CASES.iter().filter(|case| only.is_empty() || only.iter().any(|name| name == case.bug)) {
            let mut is_found = false;
            for seed in seed..seed + TRIES {
                is_found =
                    is_found || case.run(&program, seed, &folder.join(format!("{}-{seed}", case.bug)))?;
            }
            all &= is_found;
        }
        Ok(all)
    }
}

impl Case {
    /// Each run is a process of its own, with a network of its own.
    fn run(&self, program: &Path, seed: u64, folder: &Path) -> Result<bool> {
        let Self { bug, promise, fault, servers, rate, minutes } = self;
        std::fs::create_dir_all(folder)?;
        let (output, began) = (File::create(folder.join("output.txt"))?, Instant::now());
        let status = Command::new(std::env::current_exe()?)
            .args(["run", "--minutes", minutes, "--rate", rate, "--faults", fault, "--bug", bug])
            .args(["--servers", &servers.to_string(), "--seed", &seed.to_string()])
            .arg("--program")
            .arg(program)
            .arg("--folder")
            .arg(folder)
            .stdout(output.try_clone()?)
            .stderr(output)
            .status()?;
        let shown = folder.display();
        ensure!(status.code().is_some_and(|code| code < 2), "{bug}: no result; see {shown}/output.txt");
        let report = File::open(folder.join("report.json")).context("the run has no report")?;
        let broken = broken(&serde_json::from_reader(report)?);
        let is_found = broken.iter().any(|name| name == promise);
        let verdict = if is_found { "found" } else { "not found" };
        let seconds = began.elapsed().as_secs();
        say(&format!(
            "{bug}, seed {seed}: {verdict} in {seconds} s; broken: {}; see {shown}",
            broken.join(", ")
        ));
        Ok(is_found)
    }
}

/// The promises that a report names as broken.
fn broken(report: &Value) -> Vec<String> {
    let promises = report["promises"].as_array().into_iter().flatten();
    let broken = promises.filter(|promise| promise["violations"].as_u64() > Some(0));
    broken.filter_map(|promise| Some(promise["name"].as_str()?.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::invariant::Invariant;

    #[test]
    fn every_bug_breaks_a_promise_that_is_checked() {
        for Case { bug, promise, .. } in &CASES {
            assert!(Invariant::ALL.iter().any(|known| known.name() == *promise), "{bug}: {promise}");
        }
    }

    #[test]
    fn broken_promises_are_those_with_violations() {
        let report = serde_json::json!({ "promises": [
            { "name": "no-holes", "violations": 0 },
            { "name": "presence", "violations": 2 },
        ]});
        assert_eq!(broken(&report), ["presence"]);
    }
}
