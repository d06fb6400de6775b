//! Compares the public surface with that of the latest release: additions pass, and other changes fail unless the changelog names them.
//!
//! Each file in `released/` lists one part of that release's surface, one fact per line, such as `rookery_sends_total{} counter`.
//! `make surface` writes them after a release.
//!
//! In reading order:
//!
//! * [`assert_kept`]: the comparison;
//! * [`documents`]: OpenAPI and AsyncAPI documents, without their descriptions;
//! * [`rest`]: what an OpenAPI document promises, whatever its schemas are called;
//! * [`commands`]: commands and their options;
//! * `build.rs`: the names of spans, read from the sources.
//!
//! The tests are named `public_surface` and stand where they can reach their subject: in this crate, `tests/api/`, `tests/load/` and
//! `node/`. `client-web/app/test/element-surface.test.ts` does the same for the HTML elements.

pub mod commands;
pub mod documents;
pub mod rest;

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// A part of the public surface: one fact per line.
pub type Lines = BTreeSet<String>;

/// Marks something that callers must provide, such as `NewRoom needs visibility`. Such a line may disappear, but a new one
/// breaks callers.
const NEEDS: &str = " needs ";

/// The root of the repository.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("two folders below the root").to_owned()
}

/// Compares `surface` with the lines in `released/NAME.txt`. With `ROOKERY_SURFACE=write` in the environment, it replaces them instead.
///
/// # Panics
/// When a released line is missing, or callers must provide more than before, and the changelog does not name that.
pub fn assert_kept(name: &str, surface: &Lines) {
    assert_kept_as(name, surface, Lines::clone);
}

/// As [`assert_kept`], but compares what `promises` makes of the lines of both sides.
///
/// # Panics
/// As [`assert_kept`].
pub fn assert_kept_as(name: &str, surface: &Lines, promises: fn(&Lines) -> Lines) {
    let file = root().join("tests/surface/released").join(name).with_extension("txt");
    #[expect(clippy::disallowed_methods, reason = "a test has no configuration that could say so")]
    if std::env::var_os("ROOKERY_SURFACE").is_some_and(|word| word == "write") {
        let text = String::from_iter(surface.iter().map(|line| format!("{line}\n")));
        fs::write(&file, text).expect("the repository can be written");
    }
    let read = |file: &Path| fs::read_to_string(file).expect("the repository has this file");
    let released = read(&file).lines().map(str::to_owned).collect();
    let broken = broken(&promises(&released), &promises(surface), &read(&root().join("CHANGELOG.md")));
    assert!(
        broken.is_empty(),
        "this breaks users of {name}. If they gain from it, name it in backticks in CHANGELOG.md, with the upgrade step:\n{}",
        broken.join("\n")
    );
}

/// Released lines that are missing, and new requirements of something that was released without them, unless the first section of the
/// changelog names them.
fn broken(released: &Lines, surface: &Lines, changelog: &str) -> Vec<String> {
    let section = changelog.split("\n## ").nth(1).unwrap_or_default();
    let named = Vec::from_iter(section.split('`').skip(1).step_by(2));
    // The name of something that still exists may stand in the changelog for another reason.
    let is_gone = |name: &str| !surface.iter().any(|line| is_about(line, name));
    let is_named =
        |line: &str| named.iter().any(|name| line == *name || is_about(line, name) && is_gone(name));
    let missing =
        released.difference(surface).filter(|line| !line.contains(NEEDS)).map(|line| ("missing", line));
    let demands = surface
        .difference(released)
        .filter(|line| line.split_once(NEEDS).is_some_and(|(subject, _)| released.contains(subject)));
    let changes = missing.chain(demands.map(|line| ("new", line)));
    changes.filter(|(_, line)| !is_named(line)).map(|(change, line)| format!("{change}: {line}")).collect()
}

/// Whether the line is about this name or about a part of it, or about a field with this name.
fn is_about(line: &str, name: &str) -> bool {
    const ENDS: [char; 5] = [' ', '.', ':', '[', '{'];
    line.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(ENDS))
        || line.split(ENDS).any(|word| word == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(lines: &[&str]) -> Lines {
        lines.iter().map(|&line| line.to_owned()).collect()
    }

    #[test]
    fn additions_pass() {
        let released = lines(&["serve", "serve --config"]);
        assert_eq!(broken(&released, &lines(&["serve", "serve --config", "serve --quiet"]), ""), [""; 0]);
        let with_demands = ["serve", "serve --config", "stop", "stop needs --now"];
        assert_eq!(broken(&released, &lines(&with_demands), ""), [""; 0], "`stop` is new itself");
    }

    #[test]
    fn a_removal_is_named() {
        let released = lines(&["serve", "serve --config"]);
        assert_eq!(broken(&released, &lines(&["serve", "serve --file"]), ""), ["missing: serve --config"]);
    }

    #[test]
    fn a_removal_passes_if_the_newest_section_of_the_changelog_names_it() {
        let released = lines(&["serve", "serve --config", "serve --config takes -", "serve --configure"]);
        let left = |section: &str| {
            broken(
                &released,
                &lines(&["serve"]),
                &format!("# Changelog\n## New\n{section}\n## Old\n`serve --configure`"),
            )
        };
        assert_eq!(left("`serve --config` is gone."), ["missing: serve --configure"]);
        assert_eq!(left("`serve` is faster, and serve --config is gone.").len(), 3);
    }

    #[test]
    fn requirements_may_be_dropped_but_not_added() {
        let (free, strict) = (lines(&["serve"]), lines(&["serve", "serve needs --config"]));
        assert_eq!(broken(&strict, &free, ""), [""; 0]);
        assert_eq!(broken(&free, &strict, ""), ["new: serve needs --config"]);
    }
}
