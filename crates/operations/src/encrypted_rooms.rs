//! The operations on keys for encrypted rooms: a user's `own_keys`, and the `room_keys` of an MLS group.

mod own_keys;
mod room_keys;
