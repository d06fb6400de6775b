//! What `make test` runs: the tests of Rust and TypeScript, one suite after the other, and then one summary.
//!
//! * [`parts`]: which tests are quick, slow or extended;
//! * [`cargo`]: chooses and runs Rust's tests; [`libtest`] reads their output;
//! * [`vitest`]: runs the tests of the web client;
//! * [`summary`]: the results, and how they are shown.

#![expect(clippy::print_stdout, reason = "the results are the output of this program")]

mod cargo;
mod libtest;
mod parts;
mod summary;
mod vitest;

use std::{process::ExitCode, time::Instant};

use anyhow::Result;
use clap::Parser;

use crate::{
    parts::Part,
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
    let mut summary = Summary::default();
    let mut run = |suite, tests: &dyn Fn() -> Result<Outcome>| {
        let begun = Instant::now();
        tests().map(|outcome| summary.add(suite, outcome, begun.elapsed()))
    };
    if only != Some(WEB) {
        run("Rust", &|| cargo::run(only, &options))?;
    }
    if only.is_none_or(|folder| folder == WEB) {
        for suite in vitest::SUITES.iter().filter(|suite| suite.target == options.target.as_deref()) {
            if let Some(files) = suite.parts.of(options.part) {
                run(suite.name, &|| vitest::run(suite, &files, &options))?;
            }
        }
    }
    if options.part == Some(Part::Quick) {
        println!("\n{}", parts::LEFT_OUT);
    }
    print!("\n{summary}");
    Ok(if summary.has_passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
