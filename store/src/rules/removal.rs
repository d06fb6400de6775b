//! How data is removed.
//!
//! * [`retention`]: old buckets of a log;
//! * [`erasure`]: the content of a user's messages; [`purge`]: that of a deleted room;
//! * [`ownership`]: documents, together with their owner.

pub mod erasure;
pub mod ownership;
pub mod purge;
pub mod retention;
