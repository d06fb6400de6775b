//! The keys that a user has seen of other people, so that a change is noticed in every room.

use std::collections::BTreeMap;

use protocol::UserId;
use serde::{Deserialize, Serialize};

use crate::{bytes::PublicKey, identity::Identity};

/// As many as fit into a key box. Beyond that, contacts are forgotten about which the user has decided nothing.
const MAX_CONTACTS: usize = 5_000;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Contacts(BTreeMap<UserId, Contact>);

/// Of two devices' versions, the greater one counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Contact {
    /// How often the user has decided about this person.
    decisions: u32,
    root: PublicKey,
    trust: Trust,
    generation: u32,
}

/// Why the user takes a key for a person's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Trust {
    /// It is the first that they have seen.
    FirstUse,
    /// It has replaced another, and they have let it in.
    Accepted,
    /// They have compared the safety number.
    Verified,
}

impl Contacts {
    /// `None` if the person is known by another key.
    pub(crate) fn trust(&self, user: UserId, root: PublicKey) -> Option<Trust> {
        self.0.get(&user).map_or(Some(Trust::FirstUse), |known| (known.root == root).then_some(known.trust))
    }

    /// The highest generation of this identity that was seen.
    pub(crate) fn generation(&self, identity: &Identity) -> u32 {
        let known = self.0.get(&identity.user).filter(|known| known.root == identity.root);
        known.map_or(0, |known| known.generation).max(identity.generation)
    }

    /// Notes a first key, or a higher generation of the known one.
    pub(crate) fn see(&mut self, user: UserId, root: PublicKey, generation: u32) {
        let known =
            self.0.entry(user).or_insert(Contact { decisions: 0, root, trust: Trust::FirstUse, generation });
        if known.root == root {
            known.generation = known.generation.max(generation);
        }
        self.trim();
    }

    /// Notes the user's decision. [`Trust::Accepted`] changes nothing about the known key.
    pub(crate) fn decide(&mut self, user: UserId, root: PublicKey, trust: Trust) {
        self.see(user, root, 0);
        let Some(known) = self.0.get_mut(&user) else { return };
        if known.root != root || trust == Trust::Verified {
            let generation = if known.root == root { known.generation } else { 0 };
            *known = Contact { decisions: known.decisions.saturating_add(1), root, trust, generation };
        }
    }

    /// Adds those of the key box. Of two first uses, that in the key box was the earlier one.
    pub(crate) fn merge(&mut self, stored: &Self) {
        for (user, stored) in &stored.0 {
            let own = self.0.entry(*user).or_insert(*stored);
            *own = if own.root == stored.root {
                Contact { generation: own.generation.max(stored.generation), ..*stored.max(own) }
            } else if own.decisions > stored.decisions {
                *own
            } else {
                *stored
            };
        }
        self.trim();
    }

    fn trim(&mut self) {
        while self.0.len() > MAX_CONTACTS
            && let Some((&user, _)) = self.0.iter().min_by_key(|(_, contact)| contact.decisions)
        {
            self.0.remove(&user);
        }
    }
}
