//! An S3 object store for tests: the real Versity S3 Gateway on a port of its own, which ends with its test process.
//!
//! In reading order:
//!
//! * [`server`]: the process, its folder, its bucket, and the relay that refuses, holds or cuts its connections;
//! * [`faults`]: lets single requests fail.
//!
//! ```text
//!   test ─▶ 127.0.0.1:PORT ─ relay ─ faults ─▶ Unix socket ─ versitygw ─▶ folder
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

mod faults;
mod server;

pub use faults::RequestFault;
pub use server::{ACCESS_KEY, BUCKET, HarnessError, S3Server, SECRET_KEY, shared};
