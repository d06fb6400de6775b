//! Compares the public surface with that of all releases: additions pass, removals and changes fail.
//!
//! Each file in `released/` lists one part of the surface, one fact per line, such as
//! `rookery_sends_total{} counter`. `make surface` adds new lines. Remove a line only by hand, in a commit that says
//! why no user depends on it.
//!
//! Empty lines divide a file into sections, which are compared separately; new lines go into the last one. `openapi.txt` has two,
//! because release `8844b0a6` has given the name of an earlier schema to another one.
//!
//! In reading order:
//!
//! * [`assert_kept`]: the comparison;
//! * [`documents`]: OpenAPI and AsyncAPI documents, without their descriptions;
//! * [`rest`]: what an OpenAPI document promises, whatever its schemas are called;
//! * [`commands`]: commands and their options;
//! * `build/`: the public items of the Rust crates and the names of spans, read from the sources.
//!
//! The tests are named `public_surface` and stand where they can reach their subject: in this crate, in `gateway/` and
//! in `node/`. `client-web/sdk/test/surface.test.ts` does the same for the TypeScript SDK.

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

/// Compares `surface` with the lines in `released/NAME.txt`. With `ROOKERY_SURFACE=add` in the environment it then adds the
/// new lines to that file.
///
/// # Panics
/// When a released line is missing, or callers must provide more than before. The message names the lines.
pub fn assert_kept(name: &str, surface: &Lines) {
    assert_kept_as(name, surface, Lines::clone);
}

/// As [`assert_kept`], but compares what `promises` makes of the lines of both sides.
///
/// # Panics
/// As [`assert_kept`].
pub fn assert_kept_as(name: &str, surface: &Lines, promises: fn(&Lines) -> Lines) {
    let file = root().join("tests/surface/released").join(name).with_extension("txt");
    let text = fs::read_to_string(&file).unwrap_or_default();
    let sections: Vec<Lines> =
        text.split("\n\n").map(|section| section.lines().map(str::to_owned).collect()).collect();
    let today = promises(surface);
    let broken: Vec<String> =
        sections.iter().flat_map(|released| broken(&promises(released), &today)).collect();
    let released = sections.last().expect("a split has at least one part");
    assert!(
        broken.is_empty(),
        "this breaks users of {name} (see {}):\n{}",
        file.display(),
        broken.join("\n")
    );
    #[expect(clippy::disallowed_methods, reason = "a test has no configuration that could say so")]
    let adds = std::env::var_os("ROOKERY_SURFACE").is_some_and(|word| word == "add");
    if adds {
        let earlier = &text[..text.rfind("\n\n").map_or(0, |end| end + 2)];
        let lines: Vec<&str> = released.union(surface).map(String::as_str).collect();
        fs::write(&file, format!("{earlier}{}\n", lines.join("\n"))).expect("the repository can be written");
    }
    assert!(adds || !released.is_empty(), "{} is empty: `make surface` fills it", file.display());
}

/// Released lines that are missing, and new requirements of something that was released without them.
fn broken(released: &Lines, surface: &Lines) -> Vec<String> {
    let missing = released.difference(surface).filter(|line| !line.contains(NEEDS));
    let demands = surface
        .difference(released)
        .filter(|line| line.split_once(NEEDS).is_some_and(|(subject, _)| released.contains(subject)));
    missing.map(|line| format!("missing: {line}")).chain(demands.map(|line| format!("new: {line}"))).collect()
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
        assert_eq!(broken(&released, &lines(&["serve", "serve --config", "serve --quiet"])), [""; 0]);
        let with_demands = ["serve", "serve --config", "stop", "stop needs --now"];
        assert_eq!(broken(&released, &lines(&with_demands)), [""; 0], "`stop` is new itself");
    }

    #[test]
    fn a_removal_is_named() {
        let released = lines(&["serve", "serve --config"]);
        assert_eq!(broken(&released, &lines(&["serve", "serve --file"])), ["missing: serve --config"]);
    }

    #[test]
    fn requirements_may_be_dropped_but_not_added() {
        let (free, strict) = (lines(&["serve"]), lines(&["serve", "serve needs --config"]));
        assert_eq!(broken(&strict, &free), [""; 0]);
        assert_eq!(broken(&free, &strict), ["new: serve needs --config"]);
    }
}
