//! Rules for the repository: [`boundaries`] of crates, imports of [`modules`], [`features`] of dependencies, the
//! [`checks`] of a release, and the [`documentation`].

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod boundaries;
mod checks;
mod documentation;
mod features;
mod modules;
