//! The simulated clients, on which all load tests and benchmarks run. They share one thread.
//!
//! * [`crowd`]: many users, the commands to them, and the measurement of an interval;
//! * [`virtual_user`]: one of them, who acts on a [`schedule`]; [`accounts`]: their REST requests;
//! * [`session`]: the state of their client; [`dialect`]: its frames for servers other than Rookery;
//! * [`connection`]: its [`frame_socket`], or a [`matrix_client`];
//! * [`scan`]: finds entries in frames; [`stream`]: checks one room on one connection; [`order_checker`]: compares all of them;
//! * [`run_stats`]: counts and latencies; [`resources`]: CPU and memory; [`progress`]: progress bars.
//!
//! ```text
//!   crowd ──▶ virtual_user ──▶ session ──frames──▶ frame_socket ──▶ server
//!                                 ▲                     │
//!                     stream ◀────┴───── scan ◀─────────┘
//!                        └──▶ order_checker, run_stats
//! ```

pub(crate) mod accounts;
mod connection;
pub(crate) mod crowd;
pub(crate) mod dialect;
pub(crate) mod frame_socket;
mod matrix_client;
mod order_checker;
pub(crate) mod progress;
pub(crate) mod resources;
pub(crate) mod run_stats;
pub(crate) mod scan;
pub(crate) mod schedule;
pub(crate) mod session;
mod stream;
pub(crate) mod virtual_user;
