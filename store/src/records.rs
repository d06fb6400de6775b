//! The values that the log and the tables derived from it consist of. They are here, below the modules that read and write them, so
//! that these modules don't import each other. Each is exported by the module of its subject.

pub(crate) mod counts;
pub(crate) mod derived;
pub(crate) mod inbox;
pub(crate) mod rooms;
pub(crate) mod rows;
