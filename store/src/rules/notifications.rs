//! What a user is told of: the [`inbox`] has mentions, replies and reactions, and [`notify`] decides which messages notify.

pub mod inbox;
pub mod notify;
