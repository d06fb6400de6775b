//! The operations on keys for encrypted rooms: a user's `own_keys`, and the `room_keys` of an MLS group.

mod own_keys;
mod room_keys;

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom, Users};
use store::Store;

use crate::{
    audit::Audit,
    key_store::{KeyStore, limits::KeyLimits},
    quotas::Quotas,
    room_access::AccessChecks,
    sessions::Sessions,
};

/// What users do with their keys, and with those of rooms.
pub struct Encryption {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) keys: KeyStore,
    pub(crate) audit: Arc<Audit>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) room_access: Arc<AccessChecks>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) key_limits: KeyLimits,
}
