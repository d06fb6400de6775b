//! Chooses and builds Rust's test programs, always with the features of the whole workspace, so that no dependency is compiled again.

use std::{
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::{Context, Result, ensure};
use serde::Deserialize;

use crate::lanes::with_niceness;

#[derive(Deserialize)]
struct Workspace {
    packages: Vec<Package>,
}

#[derive(Deserialize)]
pub(crate) struct Package {
    name: String,
    manifest_path: PathBuf,
    targets: Vec<Target>,
}

#[derive(Deserialize)]
pub(crate) struct Target {
    pub(crate) name: String,
    kind: Vec<String>,
    test: bool,
    doctest: bool,
}

impl Target {
    /// Whether it is a program in the folder `tests`, and not the unit tests of a library or a binary.
    pub(crate) fn is_integration_test(&self) -> bool {
        self.kind[0] == "test"
    }
}

/// A program that Cargo has built.
#[derive(Deserialize)]
pub(crate) struct Program {
    pub(crate) target: Target,
    pub(crate) executable: PathBuf,
    pub(crate) manifest_path: PathBuf,
    profile: Profile,
}

#[derive(Deserialize)]
struct Profile {
    test: bool,
}

/// The packages with tests: the one in this folder, or all.
pub(crate) fn packages(folder: Option<&str>) -> Result<Vec<Package>> {
    let output = Command::new("cargo").args(["metadata", "--no-deps", "--format-version", "1"]).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let mut packages = serde_json::from_slice::<Workspace>(&output.stdout)?.packages;
    packages.retain(|package| package.targets.iter().any(|target| target.test || target.doctest));
    if let Some(folder) = folder {
        let manifest = Path::new(folder).join("Cargo.toml").canonicalize().ok();
        packages.retain(|package| package.manifest_path.canonicalize().ok() == manifest);
        ensure!(!packages.is_empty(), "{folder} is neither the folder of a crate with tests nor client-web");
    }
    Ok(packages)
}

/// `cargo test` for these packages, with the lowest priority. `rookery` is named for its features.
fn cargo_test<'a>(packages: impl Iterator<Item = &'a Package>) -> Command {
    let mut command = with_niceness(19, "cargo");
    command.args(["test", "--locked", "--package", "rookery"]);
    command.args(packages.flat_map(|package| ["--package", &package.name]));
    command
}

/// The command that runs the examples in the documentation, if any package may have some.
pub(crate) fn doc_tests(packages: &[Package]) -> Option<Command> {
    let mut documented =
        packages.iter().filter(|package| package.targets.iter().any(|target| target.doctest)).peekable();
    documented.peek()?;
    let mut command = cargo_test(documented);
    command.args(["--doc", "--no-fail-fast", "--color", "never"]);
    Some(command)
}

/// Builds the wanted test programs, and passes each to `on_ready` as soon as it can run.
pub(crate) fn build(
    packages: &[Package],
    is_wanted: impl Fn(&Target) -> bool,
    mut on_ready: impl FnMut(Program),
) -> Result<()> {
    let is_tested = |target: &Target| target.test && is_wanted(target);
    let tested = || packages.iter().filter(|package| package.targets.iter().any(is_tested));
    let mut command = cargo_test(tested());
    for target in tested().flat_map(|package| &package.targets).filter(|target| is_tested(target)) {
        if let kind @ ("bin" | "test") = target.kind[0].as_str() {
            command.args([&format!("--{kind}"), &target.name]);
        }
    }
    if tested()
        .flat_map(|package| &package.targets)
        .any(|target| target.kind[0] == "lib" && is_tested(target))
    {
        command.arg("--lib");
    }
    command.args(["--no-run", "--message-format", "json-render-diagnostics"]).stdout(Stdio::piped());
    let mut cargo = command.spawn().context("can't start cargo")?;

    // An integration test may start the binaries of its package, and Cargo does not always build them first.
    let mut missing_binaries: Vec<(&Path, &str)> = Vec::new();
    for package in packages {
        let binaries = package.targets.iter().filter(|target| target.kind[0] == "bin");
        missing_binaries
            .extend(binaries.map(|target| (package.manifest_path.as_path(), target.name.as_str())));
    }
    let mut built = Vec::new();
    for message in BufReader::new(cargo.stdout.take().context("piped")?).lines() {
        // Other messages are about libraries and build scripts.
        let Ok(program) = serde_json::from_str::<Program>(&message?) else { continue };
        if !program.profile.test {
            missing_binaries.retain(|binary| *binary != (&program.manifest_path, &program.target.name));
        } else if is_tested(&program.target) {
            built.push(program);
        }
        let can_run = |program: &mut Program| {
            !program.target.is_integration_test()
                || missing_binaries.iter().all(|(package, _)| *package != program.manifest_path)
        };
        built.extract_if(.., can_run).for_each(&mut on_ready);
    }
    ensure!(cargo.wait()?.success() && built.is_empty(), "the Rust tests can't be built");
    Ok(())
}
