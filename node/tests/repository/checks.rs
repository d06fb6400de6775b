//! `make test-release` runs every check: each target of the Makefile's checks, each script and suite of tests, and each ignored test.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    process::Command,
};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// The Makefile's headings begin so, and those of the sections with checks continue with the next constant.
const HEADING: &str = "\n# === ";
const CHECKS: &str = "Checks";
/// The reason of an ignored test that is no check of its own.
const CHILD_PROCESS: &str = "process of its own";

fn read(path: &str) -> String {
    fs::read_to_string(format!("{ROOT}/{path}")).unwrap()
}

fn git(arguments: &[&str]) -> String {
    let output = Command::new("git").args(arguments).current_dir(ROOT).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"-_/.".contains(letter))
}

fn without_comments(text: &str) -> String {
    text.lines().filter(|line| !line.trim_start().starts_with('#')).map(|line| format!("{line}\n")).collect()
}

/// The targets and variables of a Makefile, each with its prerequisites and recipe, or with its value.
fn definitions(makefile: &str) -> BTreeMap<String, String> {
    let text = without_comments(makefile).replace("\\\n", " ").replace("\n\t", " ");
    let mut definitions = BTreeMap::<String, String>::new();
    for (names, text) in text.lines().filter_map(|line| line.split_once([':', '='])) {
        for name in words(names).filter(|name| !name.is_empty()) {
            *definitions.entry(name.to_owned()).or_default() += text;
        }
    }
    definitions
}

/// The definitions that `test-release` leads to.
fn released(makefile: &str) -> BTreeMap<String, String> {
    let mut left = definitions(makefile);
    // Only the commands of these scripts name targets.
    for script in [".ci/run", ".ci/background"] {
        let text = without_comments(&read(script));
        let steps = text.lines().filter(|line| line.starts_with("step ") || line.contains(".ci/"));
        left.insert(script.to_owned(), Vec::from_iter(steps).join("\n"));
    }
    let (mut reached, mut names) = (BTreeMap::new(), vec!["test-release".to_owned()]);
    while let Some(name) = names.pop() {
        if let Some(text) = left.remove(&name) {
            // A check that a script or a program is named after is not run by that alone.
            let commands = text.replace("rookery-chaos ", "rookery-chaos/");
            names.extend(words(&commands).map(str::to_owned));
            reached.insert(name, text);
        }
    }
    reached
}

/// The targets in the sections with checks that `test-release` does not lead to.
fn targets_left_out(makefile: &str) -> Vec<String> {
    let sections =
        makefile.split(HEADING).filter_map(|section| section.strip_prefix(CHECKS)?.split_once('\n'));
    let checks: BTreeSet<String> = sections.flat_map(|(_, text)| definitions(text).into_keys()).collect();
    assert!(checks.len() > 30, "{checks:?}");
    let released = released(makefile);
    checks.into_iter().filter(|check| !released.contains_key(check)).collect()
}

#[test]
fn the_release_runs_every_target_among_the_checks() {
    let makefile = read("Makefile");
    assert_eq!(targets_left_out(&makefile), [""; 0]);
    assert_eq!(
        targets_left_out(&makefile.replacen(" bad-input fuzz ", " ", 1)),
        ["BAD_INPUT", "FUZZ", "bad-input", "fuzz"]
    );
    let is_named_as_check = |name: &String| name.split('-').any(|word| ["test", "check"].contains(&word));
    let released = released(&makefile);
    let mut elsewhere = definitions(&makefile).into_keys().filter(is_named_as_check);
    assert_eq!(elsewhere.find(|name| !released.contains_key(name)), None);
}

#[test]
fn the_release_runs_every_script_and_suite_of_tests() {
    let commands = Vec::from_iter(released(&read("Makefile")).into_values()).join("\n")
        + &read("tests/runner/src/vitest.rs");
    let scripts = git(&["ls-files", "scripts/*-test", "scripts/*-check"]);
    let package: serde_json::Value = serde_json::from_str(&read("client-web/package.json")).unwrap();
    let suites = package["scripts"].as_object().unwrap().keys().filter(|name| name.starts_with("test:"));
    let checks: Vec<&str> = scripts.lines().chain(suites.map(String::as_str)).collect();
    assert!(checks.len() > 10, "{checks:?}");
    assert_eq!(Vec::from_iter(checks.into_iter().filter(|check| !commands.contains(check))), [""; 0]);
}

#[test]
fn each_ignored_test_names_a_target_of_the_release_that_runs_it() {
    let released = released(&read("Makefile"));
    let runs_ignored_tests = |target: &str| {
        released
            .get(target)
            .is_some_and(|text| text.contains("$(run_ignored_tests)") || text.contains("--include-ignored"))
    };
    let is_run = |line: &&str| {
        let target = line.rsplit_once("make ").and_then(|(_, rest)| words(rest).next());
        target.is_some_and(runs_ignored_tests) || line.contains(CHILD_PROCESS)
    };
    let ignored =
        git(&["grep", "--extended-regexp", r#"^ *#\[ignore|, ignore = ""#, "--", "*.rs", ":!*/checks.rs"]);
    assert!(ignored.lines().count() > 50, "{ignored}");
    assert_eq!(Vec::from_iter(ignored.lines().filter(|line| !is_run(line))), [""; 0]);
}
