//! The contract between rooms and the caller of the backends' message hooks.
//!
//! The owner of a room asks the hook, because every way of sending leads there, and because only the owner recognises a repeat.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use protocol::{Body, Kind, RoomId};
use serde::Deserialize;
use store::rules::programs::{
    backends::{Backend, BackendId},
    integrations::RecordId,
};

use crate::{
    messages::{NewEntry, SendRequest},
    session::Refusal,
};

/// The length of the longest emoji: two people with skin tones, who kiss.
const EMOJI_BYTES: usize = 35;

/// What becomes of a message.
#[derive(Debug, Clone, PartialEq)]
pub enum Verdict {
    /// It is stored as it was sent.
    Accept,
    /// This body is stored instead. It has the [`fingerprint`] of the original.
    Replace(Body),
    /// Nothing is stored.
    Refuse(Refusal),
}

/// Makes the requests.
pub trait HookCaller: Send + Sync {
    /// Asks the backend's hook, within its deadline.
    fn call(&self, backend: Arc<Backend>, room: RoomId, entry: NewEntry) -> BoxFuture<'_, Verdict>;
}

/// A hash of a send with the backend's salt as its key, so that readers can't try all phone numbers to find the hidden one.
pub fn fingerprint(backend: &Backend, entry: &NewEntry) -> RecordId {
    let NewEntry { user, writer, n, kind, target, body, .. } = entry;
    let parts: [&[u8]; 6] = [
        &user.to_bytes(),
        &writer.to_bytes(),
        &n.to_be_bytes(),
        kind.as_str().as_bytes(),
        &target.unwrap_or(0).to_be_bytes(),
        body.as_json().as_bytes(),
    ];
    RecordId::from_u128(backend.derive("original", &parts))
}

/// Whether a hook has to see a send: everything with which a backend's user can say something.
pub(crate) fn is_checked(SendRequest { entry, is_from_backend, .. }: &SendRequest) -> bool {
    let has_words = match entry.kind {
        Kind::Deletion => false,
        Kind::Reaction => !is_plain_reaction(&entry.body),
        _ => entry.kind.is_sendable(),
    };
    has_words && !is_from_backend && BackendId::of_user(entry.user).is_some()
}

fn is_plain_reaction(body: &Body) -> bool {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Reaction {
        emoji: String,
        #[serde(rename = "remove")]
        _remove: Option<bool>,
    }
    body.parse().is_ok_and(|Reaction { emoji, .. }| {
        emoji.len() <= EMOJI_BYTES && !emoji.contains(char::is_alphanumeric)
    })
}
