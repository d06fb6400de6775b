//! The tests of [`pictures`], of the virus [`scanner`], and of all [`storages`].

#![allow(clippy::unwrap_used, reason = "an unwrap in a test is an assertion")]

mod pictures;
mod scanner;
mod storages;
mod support;
