//! Fakes of a server's environment and of its users' devices, for the tests of several crates.
//!
//! * [`FakeClock`] and [`FakeRandom`]: time and randomness that a test controls;
//! * [`devices`]: devices with keys for encrypted rooms; [`leaks`]: searches for their secrets;
//! * [`web_push`]: decrypts notifications, as a browser does; [`fcm`]: Firebase Cloud Messaging and its token service.
//!
//! The unit tests of `actors` and `encryption` can't use this crate: it implements the traits of another copy of their crate.
//! Support that needs neither of the two belongs in `rookery-test-support`.

pub mod devices;
mod environment;
pub mod fcm;
pub mod leaks;
pub mod web_push;

pub use environment::{FakeClock, FakeRandom, START};
