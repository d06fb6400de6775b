//! Injects faults into real servers under load, and checks everything that clients were told against the promises of the
//! protocol.
//!
//! In reading order:
//!
//! * [`run`]: a run from its first process to its report;
//! * [`cluster`]: [`servers`] and their [`database`], in a [`network`] of their own, partly behind [`relay`]s, on a [`disk`] that
//!   can lose its power;
//! * [`schedule`]: which [`faults`] happen when;
//! * [`target`]: a run against servers that run already;
//! * [`workload`]: what users do meanwhile, through the public protocol;
//! * [`history`]: what is recorded of all this, and [`stored`]: the logs as the database has them;
//! * [`check`]: reads a history and says which promises it breaks;
//! * [`report`]: the same as a page and as JSON;
//! * [`sample`]: histories of any length, to measure the check;
//! * [`bugs`]: runs with servers that break a promise, to test the check itself;
//! * [`power_loss`]: cuts the power of a single server, and looks for what was acknowledged;
//! * [`bad_input`]: sends broken input beside the workload;
//! * [`soak`]: runs the workload for hours, and looks for leaks.
//!
//! ```text
//!   schedule ─▶ faults ─▶ servers ◀─▶ database
//!                  │         ▲            │
//!                  │      workload        │
//!                  ▼         ▼            ▼
//!   history:  operations  clients   stored logs ─▶ check ─▶ report
//! ```

pub mod bad_input;
pub mod bugs;
pub mod check;
pub mod cluster;
pub mod database;
pub mod disk;
pub mod faults;
pub mod history;
pub mod network;
pub mod power_loss;
pub mod progress;
pub mod relay;
pub mod report;
pub mod run;
pub mod sample;
pub mod schedule;
pub mod servers;
pub mod soak;
pub mod stored;
pub mod target;
mod usage;
pub mod workload;
