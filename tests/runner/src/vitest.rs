//! Runs the tests of the web client and the TypeScript SDK.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result};
use serde::Deserialize;

use crate::{
    Options, WEB,
    lanes::Lane,
    parts::{self, Parts, Selection},
    summary::Outcome,
};

/// A script in `client-web/package.json`.
pub(crate) struct Suite {
    pub(crate) name: &'static str,
    script: &'static str,
    /// The target of `make` that runs it, unless that is `test`.
    pub(crate) target: Option<&'static str>,
    pub(crate) parts: Parts,
    /// A failed file of the real-time lane may be repeated.
    pub(crate) lane: Lane,
}

pub(crate) const SUITES: [Suite; 4] = [
    Suite {
        name: "TypeScript, unit",
        script: "test",
        target: None,
        parts: parts::ALL_QUICK,
        lane: Lane::Computing,
    },
    Suite {
        name: "TypeScript, integration",
        script: "test:integration",
        target: None,
        parts: parts::INTEGRATION,
        lane: Lane::RealTime,
    },
    Suite {
        name: "browser",
        script: "test:browser",
        target: None,
        parts: parts::BROWSER,
        lane: Lane::RealTime,
    },
    Suite {
        name: "TypeScript, services",
        script: "test:services",
        target: Some("test-services"),
        parts: parts::ALL_SLOW,
        lane: Lane::RealTime,
    },
];

impl Suite {
    /// The filters for these files. Vitest's `--exclude` has no effect on projects, so the files that remain are listed.
    fn filters(&self, files: &Selection) -> Result<Vec<String>> {
        if files.is_all() {
            return Ok(Vec::new());
        }
        // The script `test:browser` runs the folder `test/browser`.
        let folder = Path::new(WEB).join(self.script.replace(':', "/")).canonicalize()?;
        let mut paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
        paths.retain(|path| files.includes(|name| is_named(path, name)));
        Ok(paths.iter().map(|path| path.display().to_string()).collect())
    }
}

fn is_named(path: &Path, name: &str) -> bool {
    path.ends_with(format!("{name}.test.ts"))
}

/// The output of Vitest's JSON reporter.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    num_passed_tests: usize,
    num_pending_tests: usize,
    test_results: Vec<TestFile>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct TestFile {
    name: PathBuf,
    status: String,
    assertion_results: Vec<Test>,
}

#[derive(Deserialize)]
struct Test {
    title: String,
    status: String,
}

impl TestFile {
    /// The tests that have failed, or the file if it has failed outside of its tests.
    fn failures(&self) -> Vec<String> {
        let file = self.name.file_name().unwrap_or_default().display();
        let failed = self.assertion_results.iter().filter(|test| test.status == "failed");
        let names: Vec<String> = failed.map(|test| format!("{file}: {}", test.title)).collect();
        if names.is_empty() { vec![file.to_string()] } else { names }
    }
}

/// A failed file is repeated as a whole, because its tests may continue where the previous one has ended.
pub(crate) fn run(suite: &Suite, files: &Selection, options: &Options) -> Result<Outcome> {
    let filters = match options.part {
        Some(_) => suite.filters(files)?,
        None => Vec::from_iter(options.name.clone()),
    };
    let (has_passed, report) = vitest(suite, &filters, Lane::run)?;
    let mut outcome =
        Outcome { passed: report.num_passed_tests, skipped: report.num_pending_tests, ..Outcome::default() };
    outcome.failed =
        files.unmatched(|name| report.test_results.iter().any(|file| is_named(&file.name, name)));
    let failed: Vec<&TestFile> = report.test_results.iter().filter(|file| file.status == "failed").collect();
    if !has_passed && failed.is_empty() {
        outcome.failed.push(format!("{}: an error outside of the tests", suite.name));
    }
    for file in failed {
        let is_flaky = options.repeat
            && suite.lane == Lane::RealTime
            && vitest(suite, &[file.name.display().to_string()], Lane::run_alone)?.0;
        if is_flaky { &mut outcome.flaky } else { &mut outcome.failed }.extend(file.failures());
    }
    Ok(outcome)
}

/// Runs the files with one of these texts in their paths. Returns whether all has passed, and the results.
fn vitest(
    suite: &Suite,
    filters: &[String],
    run: impl Fn(Lane, &str, Command) -> Result<(bool, String)>,
) -> Result<(bool, Report)> {
    let file = tempfile::NamedTempFile::new()?;
    let mut npm = suite.lane.command("npm");
    npm.current_dir(WEB).args(["run", suite.script, "--"]).args(filters);
    npm.args([
        "--passWithNoTests",
        "--no-color",
        "--reporter=default",
        "--reporter=json",
        "--outputFile.json",
    ])
    .arg(file.path());
    let (has_passed, _) = run(suite.lane, suite.name, npm)?;
    let report = serde_json::from_slice(&fs::read(file.path())?);
    Ok((has_passed, report.with_context(|| format!("`npm run {}` has ended without results", suite.script))?))
}
