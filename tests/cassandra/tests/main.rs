//! The tests of the harness: its [`nodes`] and its [`proxy`].

#![allow(clippy::unwrap_used, reason = "an unwrap in a test is an assertion")]

mod nodes;
mod proxy;
