//! Chooses and runs Rust's tests, always with the features of the whole workspace, so that no dependency is compiled again.

use std::{
    io::{self, BufRead, BufReader},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::{
    Options, libtest,
    parts::{self, Part},
    summary::Outcome,
};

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

#[derive(Deserialize)]
struct Workspace {
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    name: String,
    manifest_path: PathBuf,
    targets: Vec<Target>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
    kind: Vec<String>,
    test: bool,
    doctest: bool,
}

/// Runs the tests of the crate in this folder, or of all.
pub(crate) fn run(folder: Option<&str>, options: &Options) -> Result<Outcome> {
    if let Some(part) = options.part {
        return run_part(part, options);
    }
    let (programs, examples) = match folder {
        Some(folder) => select(&package_in(Path::new(folder))?),
        None => (words("--workspace --tests"), Some(words("--workspace --doc"))),
    };
    let mut outcome = Outcome::default();
    let name = Vec::from_iter(options.name.clone());
    if let Some(target) = &options.target {
        let tests = left_to(target, &programs, &name)?;
        if !tests.is_empty() {
            run_selected(&programs, &[words("--ignored --exact"), tests].concat(), options, &mut outcome)?;
        }
        return Ok(outcome);
    }
    run_selected(&programs, &name, options, &mut outcome)?;
    // The examples in the documentation have to be compiled for each run.
    if let Some(examples) = examples.filter(|_| name.is_empty()) {
        run_selected(&examples, &[], options, &mut outcome)?;
    }
    Ok(outcome)
}

fn run_part(part: Part, options: &Options) -> Result<Outcome> {
    let is_listed = |target: &Target| parts::PROGRAMS.iter().any(|(name, _)| *name == target.name);
    let targets = packages()?.into_iter().flat_map(|package| package.targets);
    let unlisted = targets.filter(|target| target.test && target.kind[0] == "test" && !is_listed(target));
    let unlisted: Vec<String> = unlisted.map(|target| format!("--test {}", target.name)).collect();

    let mut groups = vec![("--lib --bins".to_owned(), parts::UNIT), (unlisted.join(" "), parts::ALL_QUICK)];
    groups.extend(parts::PROGRAMS.iter().map(|(name, parts)| (format!("--test {name}"), *parts)));
    groups.push(("--doc".to_owned(), parts::ALL_SLOW));
    let groups = groups.into_iter().filter_map(|(programs, parts)| Some((programs, parts.of(Some(part))?)));

    let mut outcome = Outcome::default();
    for (programs, tests) in groups {
        let (programs, filters) = (words(&format!("--workspace {programs}")), tests.arguments());
        let output = run_selected(&programs, &filters, options, &mut outcome)?;
        outcome.failed.extend(tests.unmatched(|name| output.contains(name)));
    }
    Ok(outcome)
}

fn words(text: &str) -> Vec<String> {
    text.split(' ').map(str::to_owned).collect()
}

fn packages() -> Result<Vec<Package>> {
    let output = Command::new("cargo").args(words("metadata --no-deps --format-version 1")).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(serde_json::from_slice::<Workspace>(&output.stdout)?.packages)
}

fn package_in(folder: &Path) -> Result<Package> {
    let manifest = folder.join("Cargo.toml").canonicalize().ok();
    let found = packages()?.into_iter().find(|package| package.manifest_path.canonicalize().ok() == manifest);
    let found = found.filter(|package| package.targets.iter().any(|target| target.test));
    found.with_context(|| {
        format!("{} is neither the folder of a crate with tests nor client-web", folder.display())
    })
}

/// Cargo's arguments for the test programs of a package, and for the examples in its documentation. `rookery` is named for its
/// features; none of its targets is selected.
fn select(package: &Package) -> (Vec<String>, Option<Vec<String>>) {
    let packages = words(&format!("--package rookery --package {}", package.name));
    let mut programs = packages.clone();
    for target in package.targets.iter().filter(|target| target.test) {
        programs.extend(match target.kind[0].as_str() {
            kind @ ("bin" | "test") => words(&format!("--{kind} {}", target.name)),
            _ => words("--lib"),
        });
    }
    let has_examples = package.targets.iter().any(|target| target.doctest);
    (programs, has_examples.then(|| [packages, words("--doc")].concat()))
}

/// The ignored tests whose reason names this target of `make`. Only a run that skips them prints their reasons.
fn left_to(target: &str, programs: &[String], name: &[String]) -> Result<Vec<String>> {
    let quietly = |arguments: &[String]| {
        let output = cargo_test(programs, arguments).stderr(Stdio::inherit()).output()?;
        ensure!(output.status.success(), "the tests can't be listed");
        Ok(String::from_utf8(output.stdout)?)
    };
    let list = quietly(&[&words("--list --ignored"), name].concat())?;
    let names: Vec<String> = libtest::listed(&list).map(str::to_owned).collect();
    if names.is_empty() {
        return Ok(names);
    }
    let skipped = quietly(&[words("--exact"), names].concat())?;
    let tests = libtest::ignored(&skipped).filter(|(_, reason)| reason.ends_with(&format!("make {target}")));
    Ok(tests.map(|(test, _)| test.to_owned()).collect())
}

fn cargo_test(selection: &[String], arguments: &[String]) -> Command {
    let mut command = Command::new("cargo");
    command
        .args(words("test --locked --no-fail-fast --color never"))
        .args(selection)
        .arg("--")
        .args(arguments);
    command
}

/// Adds the results to `outcome`, and returns the output.
fn run_selected(
    selection: &[String],
    arguments: &[String],
    options: &Options,
    outcome: &mut Outcome,
) -> Result<String> {
    let (has_passed, output) = show_and_keep(cargo_test(selection, arguments))?;
    let programs = libtest::programs(&output);
    ensure!(has_passed || programs.iter().any(libtest::Program::has_failed), "the Rust tests can't be built");
    for program in programs {
        outcome.passed += program.count("passed");
        outcome.skipped += program.count("ignored");
        let failures = program.failures();
        if program.has_failed() && failures.is_empty() {
            outcome.failed.push(program.name.to_owned());
        }
        for test in failures {
            let may_repeat = options.repeat && is_repeatable(program.name, test, program.output_of(test));
            let list = if may_repeat && passes_alone(program.name, test)? {
                &mut outcome.flaky
            } else {
                &mut outcome.failed
            };
            list.push(format!("{} {test}", program.name));
        }
    }
    Ok(output)
}

fn is_repeatable(program: &str, test: &str, output: &str) -> bool {
    REPEATABLE.iter().any(|(name, part)| *name == program && test.contains(part))
        && !output.contains(VIOLATIONS)
}

fn passes_alone(program: &str, test: &str) -> Result<bool> {
    let selection = words(&format!("--workspace --test {program}"));
    let (has_passed, output) =
        show_and_keep(cargo_test(&selection, &words(&format!("--include-ignored --exact {test}"))))?;
    Ok(has_passed && libtest::programs(&output).iter().any(|program| program.count("passed") == 1))
}

/// Runs a command and shows its output. Returns whether it has succeeded, and both of its streams in their order.
fn show_and_keep(mut command: Command) -> Result<(bool, String)> {
    let (reader, writer) = io::pipe()?;
    let mut child =
        command.stdout(writer.try_clone()?).stderr(writer).spawn().context("can't start cargo")?;
    // It has the other ends of the pipe.
    drop(command);
    let mut output = String::new();
    for line in BufReader::new(reader).split(b'\n') {
        let line = String::from_utf8_lossy(&line?).into_owned() + "\n";
        print!("{line}");
        output += &line;
    }
    Ok((child.wait()?.success(), output))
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
