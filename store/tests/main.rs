//! The tests of the stores, in one program, so that they share their Cassandra nodes.
//!
//! * [`contract`]: one suite for all stores; [`model`]: a model check of the append protocol;
//! * [`formats`]: what the releases have stored;
//! * [`sqlite`]: backups, migrations and faults of the embedded store;
//! * [`scylla_faults`], [`scylla_answers`], [`scylla_cluster`], [`scylla_data_centres`]: the CQL store with a database that fails.

#![allow(clippy::unwrap_used, reason = "an unwrap in a test is an assertion")]

mod contract;
mod formats;
mod model;
mod scylla_answers;
mod scylla_cluster;
mod scylla_data_centres;
mod scylla_faults;
mod sqlite;
mod support;
