//! Runs Rust's test programs.

use std::{
    process::Command,
    sync::{Mutex, MutexGuard, PoisonError},
};

use anyhow::{Result, ensure};

use crate::{
    Options,
    cargo::{self, Program, Target},
    lanes::{Lane, Lanes},
    libtest::Report,
    parts::{self, Parts, Selection},
    summary::Outcome,
};

pub(crate) const SUITE: &str = "Rust";

/// The programs that wait for real processes or timers.
const REAL_TIME: &[&str] = &[
    "black_box",
    "cassandra",
    "cluster",
    "files",
    "installation",
    "load",
    "message_index",
    "presence",
    "rookery_cluster",
    "store",
];

/// The tests that may be repeated, by their program and a part of their name. They wait for real processes. Simulations, property
/// tests and those that check a log by themselves are not among them.
const REPEATABLE: &[(&str, &str)] = &[
    ("black_box", ""),
    ("cluster", ""),
    ("cassandra", ""),
    ("files", "s3"),
    ("files", "scanner::"),
    ("installation", ""),
    ("message_index", "opensearch"),
    ("store", "formats::cql::"),
    ("store", "scylla_answers::"),
    ("store", "scylla_faults::access::"),
    ("store", "scylla_faults::risks::"),
    ("store", "scylla_faults::schema::"),
];
/// What the delivery checker and the installation test print when a rule is broken.
const VIOLATIONS: &str = " violations";

/// One run of Rust's tests.
pub(crate) struct RustTests<'a> {
    options: &'a Options,
    /// What all programs with unit tests have printed.
    unit_output: Mutex<String>,
}

impl<'a> RustTests<'a> {
    pub(crate) fn new(options: &'a Options) -> Self {
        Self { options, unit_output: Mutex::default() }
    }

    /// Builds the tests of the crate in this folder, or of all, and adds each program to its lane when it is built.
    pub(crate) fn build(&'a self, folder: Option<&str>, lanes: &Lanes<'a>) -> Result<()> {
        let (packages, Options { part, name, target, .. }) = (cargo::packages(folder)?, self.options);
        let selection = |target: &Target| parts_of(target).of(*part);
        cargo::build(
            &packages,
            |target| selection(target).is_some(),
            |program| {
                let tests = selection(&program.target).expect("only selected programs are built");
                lanes.add(lane_of(&program), SUITE, move || self.run(&program, &tests));
            },
        )?;
        // The examples in the documentation have to be compiled for each run.
        let wants_examples = parts::ALL_SLOW.of(*part).is_some() && name.is_none() && target.is_none();
        if let Some(command) = cargo::doc_tests(&packages).filter(|_| wants_examples) {
            lanes.add(Lane::Computing, SUITE, || {
                let (has_passed, output) = Lane::Computing.run("documentation", command)?;
                let passed = output.split("Doc-tests ").map(|library| Report(library).count("passed")).sum();
                let failed =
                    Vec::from_iter((!has_passed).then(|| "examples in the documentation".to_owned()));
                Ok(Outcome { passed, failed, ..Outcome::default() })
            });
        }
        Ok(())
    }

    /// The failures for the names of unit tests that no program has. Call it after all programs have run.
    pub(crate) fn unmatched_unit_tests(&self) -> Vec<String> {
        let (selection, output) = (parts::UNIT.of(self.options.part), self.unit_output());
        selection.map(|tests| tests.unmatched(|name| output.contains(name))).unwrap_or_default()
    }

    fn run(&self, program: &Program, tests: &Selection) -> Result<Outcome> {
        let mut arguments = [tests.arguments(), Vec::from_iter(self.options.name.clone())].concat();
        if let Some(target) = &self.options.target {
            let tests = left_to(target, program, &arguments)?;
            if tests.is_empty() {
                return Ok(Outcome::default());
            }
            arguments = [vec!["--ignored".to_owned(), "--exact".to_owned()], tests].concat();
        }
        let name = &program.target.name;
        let (has_passed, output) = lane_of(program).run(name, command(program, &arguments))?;
        let report = Report(&output);
        let mut outcome = Outcome {
            passed: report.count("passed"),
            skipped: report.count("ignored"),
            ..Outcome::default()
        };
        let failures = report.failures();
        if !has_passed && failures.is_empty() {
            outcome.failed.push(name.clone());
        }
        for test in failures {
            let may_repeat = self.options.repeat && is_repeatable(name, test, report.output_of(test));
            let is_flaky = may_repeat && passes_alone(program, test)?;
            if is_flaky { &mut outcome.flaky } else { &mut outcome.failed }.push(format!("{name} {test}"));
        }
        if program.target.is_integration_test() {
            outcome.failed.extend(tests.unmatched(|name| output.contains(name)));
        } else {
            self.unit_output().push_str(&output);
        }
        Ok(outcome)
    }

    fn unit_output(&self) -> MutexGuard<'_, String> {
        self.unit_output.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn parts_of(target: &Target) -> Parts {
    if !target.is_integration_test() {
        return parts::UNIT;
    }
    parts::PROGRAMS
        .iter()
        .find(|(name, _)| *name == target.name)
        .map_or(parts::ALL_QUICK, |(_, parts)| *parts)
}

fn lane_of(program: &Program) -> Lane {
    if REAL_TIME.contains(&program.target.name.as_str()) { Lane::RealTime } else { Lane::Computing }
}

/// Starts a program as `cargo test` does: in its package's folder, and with the seed from `.cargo/config.toml` unless another one is set.
fn command(program: &Program, arguments: &[impl AsRef<str>]) -> Command {
    let mut command = lane_of(program).command(&program.executable);
    command.args(arguments.iter().map(AsRef::as_ref));
    command.current_dir(program.manifest_path.parent().expect("a manifest is in a folder"));
    #[expect(clippy::disallowed_methods, reason = "the variable is an option of the tests")]
    if std::env::var_os("PROPTEST_RNG_SEED").is_none() {
        command.env("PROPTEST_RNG_SEED", env!("PROPTEST_RNG_SEED"));
    }
    command
}

/// The ignored tests whose reason names this target of `make`. Only a run that skips them prints their reasons.
fn left_to(target: &str, program: &Program, filters: &[String]) -> Result<Vec<String>> {
    let quietly = |options: &[&str], tests: &[String]| {
        let output = command(program, options).args(tests).output()?;
        ensure!(output.status.success(), "the tests of {} can't be listed", program.target.name);
        Ok(String::from_utf8(output.stdout)?)
    };
    let list = quietly(&["--list", "--ignored"], filters)?;
    let names: Vec<String> = Report(&list).listed().map(str::to_owned).collect();
    if names.is_empty() {
        return Ok(names);
    }
    let skipped = quietly(&["--exact"], &names)?;
    let tests = Report(&skipped).ignored().filter(|(_, reason)| reason.ends_with(&format!("make {target}")));
    Ok(tests.map(|(test, _)| test.to_owned()).collect())
}

fn is_repeatable(program: &str, test: &str, output: &str) -> bool {
    REPEATABLE.iter().any(|(name, part)| *name == program && test.contains(part))
        && !output.contains(VIOLATIONS)
}

fn passes_alone(program: &Program, test: &str) -> Result<bool> {
    let repetition = command(program, &["--include-ignored", "--exact", test]);
    let (has_passed, output) = lane_of(program).run_alone(test, repetition)?;
    Ok(has_passed && Report(&output).count("passed") == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_violation_nor_a_simulation_is_repeated() {
        assert!(is_repeatable("cluster", "failover::killed", "0 gaps: every rule holds\npanicked: no start"));
        assert!(!is_repeatable("cluster", "failover::killed", "0 gaps: 1 violations"));
        assert!(!is_repeatable("rookery_gateway", "simulation::promises_hold", ""));
        assert!(!is_repeatable("store", "scylla_faults::rivals::two_owners_write_one_log", ""));
    }
}
