//! What `make test` runs: the tests of Rust and TypeScript, and then one summary.
//!
//! * [`parts`]: which tests are quick, slow or extended;
//! * [`lanes`]: runs two test programs at a time, while others are still being compiled;
//! * [`cargo`]: builds Rust's tests; [`rust`] runs them, and [`libtest`] reads their output;
//! * [`vitest`]: runs the tests of the web client;
//! * [`summary`]: the results, and how they are shown.

mod cargo;
mod lanes;
mod libtest;
mod parts;
mod rust;
mod summary;
mod vitest;

use std::{
    process::ExitCode,
    time::{Duration, Instant},
};

use anyhow::Result;
use clap::Parser;

use crate::{
    lanes::Lanes,
    parts::Part,
    rust::RustTests,
    summary::{Outcome, Summary},
};

/// The folder of the TypeScript tests.
const WEB: &str = "client-web";

/// Runs tests from the root of the repository.
#[derive(Parser)]
struct Options {
    /// Only this part of the tests.
    #[arg(long, conflicts_with_all = ["only", "name", "target"])]
    part: Option<Part>,
    /// Only the tests in this folder: that of a crate, or `client-web`.
    #[arg(long)]
    only: Option<String>,
    /// Only Rust tests with this text in their names, and TypeScript tests with it in their file names.
    #[arg(long)]
    name: Option<String>,
    /// Only the tests of this `make` target, such as `test-services`. A Rust test names its target in the reason for being ignored.
    #[arg(long)]
    target: Option<String>,
    /// Repeats a failed test once, alone, if it uses real processes or a browser and no checker has found a violation.
    #[arg(long)]
    repeat: bool,
}

fn main() -> Result<ExitCode> {
    let options = Options::parse();
    let only = options.only.as_deref().map(|folder| folder.trim_end_matches('/'));
    let (begun, rust) = (Instant::now(), RustTests::new(&options));
    let finished = Lanes::run(|lanes| {
        let suites = vitest::SUITES.iter().filter(|suite| suite.target == options.target.as_deref());
        for suite in suites.filter(|_| only.is_none_or(|folder| folder == WEB)) {
            if let Some(files) = suite.parts.of(options.part) {
                let options = &options;
                lanes.add(suite.lane, suite.name, move || vitest::run(suite, &files, options));
            }
        }
        if only == Some(WEB) { Ok(()) } else { rust.build(only, lanes) }
    })?;
    let mut summary = Summary::new(begun.elapsed());
    for (suite, outcome, took) in finished {
        summary.add(suite, outcome, took);
    }
    for failure in rust.unmatched_unit_tests() {
        summary.add(rust::SUITE, Outcome::failure(failure), Duration::ZERO);
    }
    if options.part == Some(Part::Quick) {
        println!("\n{}", parts::LEFT_OUT);
    }
    print!("\n{summary}");
    Ok(if summary.has_passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
