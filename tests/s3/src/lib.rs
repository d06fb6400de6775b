//! An S3 object store for tests: the real Versity S3 Gateway on a port of its own, which ends with its test process.
//!
//! In reading order:
//!
//! * [`server`]: the process, its folder and its bucket;
//! * [`relay`]: the port, which refuses, delays or breaks connections, or lets single requests fail, when it is told to.
//!
//! ```text
//!   test ─▶ 127.0.0.1:PORT ─ relay ─▶ Unix socket ─ versitygw ─▶ folder
//! ```
//!
//! A test that needs no more than a bucket takes [`shared`] and a prefix of its own. A test that stops the server starts its own:
//!
//! ```no_run
//! let server = rookery_test_s3::S3Server::start()?;
//! // … a client of server.endpoint(), with BUCKET, ACCESS_KEY and SECRET_KEY …
//! server.stop()?;
//! // … it can't connect …
//! server.restart()?;
//! # Ok::<(), rookery_test_s3::HarnessError>(())
//! ```
//!
//! A server takes 40 MB of memory and starts in 0.3 s; the first start on a machine builds it, which takes some minutes.

mod relay;
mod server;

pub use relay::RequestFault;
pub use server::{ACCESS_KEY, BUCKET, HarnessError, S3Server, SECRET_KEY, shared};
