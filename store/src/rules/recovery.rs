//! Data that comes from elsewhere: a [`copy`] of another store, and what [`restores`] mean for login sessions and clients.

pub mod copy;
pub mod restores;
