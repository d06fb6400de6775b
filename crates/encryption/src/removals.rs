//! Memberships that were seen to end, as hashes that tell nothing to somebody who does not know them.
//!
//! A device that is signed out deletes everything else that it knows. This record outlasts that, and keeps people out whom a
//! restored backup has brought back.

use std::collections::BTreeSet;

use protocol::RoomId;
use serde::{Deserialize, Serialize};

use crate::{
    bytes::Array,
    crypto::hash,
    roster::{Person, Roster},
};

/// The oldest are forgotten first.
const MAX_REMOVALS: usize = 5_000;

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Removals(Vec<Array<16>>);

impl Removals {
    /// Returns whether any were new.
    pub(crate) fn note(&mut self, room: RoomId, roster: &Roster) -> bool {
        let gone = roster
            .former
            .iter()
            .filter(|one| roster.person(one.user).is_none_or(|now| now.added != one.added));
        let mut new: BTreeSet<_> =
            gone.map(|one| hash("removal", &(room, one.user, one.root, one.added))).collect();
        self.0.iter().for_each(|known| _ = new.remove(known));
        self.0.extend(&new);
        self.0.drain(..self.0.len().saturating_sub(MAX_REMOVALS));
        !new.is_empty()
    }

    pub(crate) fn has(&self, room: RoomId, person: &Person) -> bool {
        person
            .root()
            .is_some_and(|root| self.0.contains(&hash("removal", &(room, person.user, root, person.added))))
    }
}
