//! How data is removed.
//!
//! * [`retention`]: old buckets of a log; [`expiry`]: old messages in the other buckets;
//! * [`erasure`]: the content of a user's messages; [`purge`]: that of a deleted room;
//! * [`ownership`]: documents, together with their owner.

pub mod erasure;
pub mod expiry;
pub mod ownership;
pub mod purge;
pub mod retention;
