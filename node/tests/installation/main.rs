//! The life of a whole installation: every kind of account uses every feature that stores something, while an operator restarts,
//! restores, moves and cleans it, on SQLite and on CQL. After each round of steps:
//!
//! * everybody sees what they saw before, apart from what the step is meant to change, and can go on working;
//! * what was deleted or erased is in no table, index, file or response;
//! * a command that has succeeded has done what it said.
//!
//! The test also fails if a table or a kind of document was never filled. **A new feature** adds its use and its views to [`features`].
//! If it can delete data or take access away, it also adds a subject to [`subjects`].
//!
//! * [`steps`]: the steps and their order; [`model`]: what the installation should contain;
//! * [`installation`]: the server and requests to it; [`accounts`]: its users; [`receivers`]: the services that it calls;
//! * [`features`], [`encrypted`]: what is stored to stay; [`subjects`]: what is stored to be removed;
//! * [`operator`]: backups, restores and moves; [`storage`], [`cql`]: direct access to databases and files;
//! * [`archives`]: export and import;
//! * the checks: [`views`], [`probes`], [`work`], [`feed`], [`streamed`], [`leftovers`] and [`coverage`]; [`violations`]: their results.
//!
//! [`lost_access`] and [`rights`] are tests of their own, which share the installation's parts.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

// Links the kinds of documents that these crates declare.
extern crate operations as _;
extern crate push as _;

mod accounts;
mod archives;
mod coverage;
mod cql;
mod encrypted;
mod features;
mod feed;
mod installation;
mod leftovers;
mod lost_access;
mod model;
mod operator;
mod probes;
mod receivers;
mod rights;
mod steps;
mod storage;
mod streamed;
mod subjects;
#[path = "../support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the other test programs use the rest")]
mod support;
mod views;
mod violations;
mod work;

use std::{ops::Range, time::UNIX_EPOCH};

use rookery_test_support::Random;

use crate::storage::Engine;

/// The number of seeds in the long test.
const SEEDS: u64 = 8;

#[expect(clippy::disallowed_methods, reason = "the parameters of the test")]
fn parameter(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_step_loses_data_or_keeps_what_was_deleted() {
    let installation = steps::run(1, Engine::Sqlite, steps::SHORT_PLAN).await;
    installation.violations.extend(installation.coverage.gaps());
    installation.violations.assert_none();
}

/// `INSTALLATION_SEED` repeats one seed.
fn seeds() -> Range<u64> {
    let (first, count) = match parameter("INSTALLATION_SEED") {
        Some(seed) => (seed.parse().unwrap(), 1),
        None => (UNIX_EPOCH.elapsed().unwrap().as_secs(), SEEDS),
    };
    first..first + count
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes ten minutes: make test-installation"]
async fn many_seeds_of_rights() {
    Box::pin(rights::run_all_steps(seeds())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes half an hour: make test-installation"]
async fn many_seeds() {
    for seed in seeds() {
        println!("INSTALLATION_SEED={seed}");
        let engine = if seed.is_multiple_of(2) { Engine::Sqlite } else { Engine::Cql };
        let plan = steps::random_plan(&mut Random(seed));
        steps::run(seed, engine, &plan).await.violations.assert_none();
    }
}
