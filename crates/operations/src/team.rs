//! What administrators set up for everybody's messages: the meeting service for `calls`, user `groups`, and custom `emoji`.
//!
//! The server only stores these. Clients build links, expand groups into mentions and replace names by pictures, so that all of it
//! also works in encrypted rooms.

mod calls;
pub(crate) mod emoji;
pub(crate) mod groups;

use std::sync::Arc;

use actors::SecureRandom;
use store::Store;

pub use self::{
    emoji::{CustomEmoji, EmojiPicture},
    groups::UserGroup,
};
use crate::{audit::Audit, quotas::Quotas, server_rights::ServerRights};

/// The key of a server's document that is unique by its name. It is a stored format.
fn key_of(name: &str) -> (u128, u128) {
    let hash = blake3::hash(name.as_bytes());
    (0, u128::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes")))
}

/// User groups and custom emoji.
pub struct Team {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) server_rights: Arc<ServerRights>,
}
