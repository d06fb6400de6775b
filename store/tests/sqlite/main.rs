//! The embedded store beyond what all stores have in common: its write buffer, backups, failing disks, and earlier schemas.
#![allow(clippy::unwrap_used, reason = "an unwrap in a test is an assertion")]

#[path = "../support/mod.rs"]
mod support;

mod arrivals;
mod backup;
mod expiry;
mod faults;
mod migration;
