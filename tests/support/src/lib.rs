//! Test support that several crates share. Only tests, benchmarks and test programs may depend on this crate.
//!
//! * [`Random`]: random numbers that a seed repeats;
//! * [`attention`]: checks counts, previews, read marks and inbox items against the logs;
//! * [`relay`]: a TCP relay that holds, delays or cuts connections;
//! * [`switch`]: a network between nodes that can be partitioned;
//! * [`mail`]: an SMTP server that collects mails;
//! * [`https`]: an HTTPS server with its own certificate authority;
//! * [`add_stray_copies`]: leaves text in the unused space of a SQLite file;
//! * [`BackgroundRuntime`]: runs servers for tests that block or have no runtime.
//!
//! Of Rookery's crates, it depends only on `protocol`, so that the unit tests of all others can use it. Support that needs more
//! belongs in `rookery-test-fakes`.

pub mod attention;
pub mod https;
pub mod mail;
mod random;
pub mod relay;
mod runtime;
mod stray_copies;
pub mod switch;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub use random::Random;
pub use runtime::BackgroundRuntime;
pub use stray_copies::add_stray_copies;

/// Listening on this address takes a free port of 127.0.0.1.
pub const ANY_LOOPBACK_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);
