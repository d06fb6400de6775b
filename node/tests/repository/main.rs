//! Rules for the repository: [`boundaries`] of crates, imports of [`modules`], [`features`] of dependencies, and the
//! [`documentation`].

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod boundaries;
mod documentation;
mod features;
mod modules;
