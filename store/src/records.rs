//! The values that the log and the tables derived from it consist of. They are here, below the modules that read and write them, so
//! that these modules don't import each other. Most are exported by the module of their subject.

pub(crate) mod bots;
pub(crate) mod counts;
pub(crate) mod derived;
pub mod groups;
pub(crate) mod inbox;
pub mod request_writers;
pub(crate) mod rooms;
pub(crate) mod rows;
