//! What a device remembers of a room's people, and how it judges a group that it has not followed commit by commit.
//!
//! The server can make up a whole group, or bring an old one back. So a group counts only as much as the member who has signed it,
//! and never undoes a removal that the device has seen.

use std::collections::BTreeMap;

use protocol::UserId;
use serde::{Deserialize, Serialize};

use crate::{
    bytes::PublicKey,
    identity::Identity,
    public_group::Members,
    room_key::Epoch,
    roster::{Person, Roster},
};

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct KnownGroup {
    /// The newest epoch that one of the user's devices was in.
    pub(crate) epoch: Epoch,
    pub(crate) roster: Roster,
    /// Everybody who was ever seen in a roster, with their root key.
    authors: BTreeMap<(UserId, PublicKey), Span>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Span {
    added: Epoch,
    removed: Option<Epoch>,
}

/// What to do about a group.
pub(crate) enum Verdict {
    Join,
    /// It undoes something: start a new one with these people.
    Replace(Roster),
    /// Only the user can say whether these people belong here.
    Ask(Vec<Person>),
}

impl KnownGroup {
    /// Moves on to an epoch that the device is in.
    pub(crate) fn advance(&mut self, epoch: Epoch, roster: &Roster) {
        self.epoch = epoch;
        if self.roster == *roster {
            return;
        }
        self.roster = roster.clone();
        self.authors.values_mut().for_each(|span| _ = span.removed.get_or_insert(epoch));
        let former = roster.former.iter().map(|one| (one.user, one.root, one.added, Some(one.removed)));
        let present = roster.people.iter().filter_map(|one| Some((one.user, one.root()?, one.added, None)));
        for (user, root, added, removed) in former.chain(present) {
            let span = self.authors.entry((user, root)).or_insert(Span { added, removed });
            *span = Span { added: span.added.min(added), removed: removed.and(removed.max(span.removed)) };
        }
    }

    /// Whether a message of this epoch may be signed with this identity.
    pub(crate) fn is_author(&self, identity: &Identity, epoch: Epoch) -> bool {
        let span = self.authors.get(&(identity.user, identity.root));
        span.is_some_and(|span| span.added <= epoch && span.removed.is_none_or(|removed| epoch < removed))
    }

    /// The epoch of a group that replaces both this one and the offered one.
    pub(crate) fn next_group(&self, offered: &Members) -> Epoch {
        self.epoch.max(offered.epoch).next_group()
    }

    pub(crate) fn judge(&self, offered: &Members, signer: &Identity, me: &Identity) -> Verdict {
        let voucher = if signer == me { self.roster.person(me.user) } else { self.roster.admitted(signer) };
        let vouched = voucher.map(|voucher| self.restricted(offered, voucher.reads_from));
        match vouched {
            _ if offered.epoch < self.epoch => Verdict::Replace(self.merged(offered, vouched.as_ref())),
            Some(roster) if roster == offered.roster => Verdict::Join,
            Some(roster) => Verdict::Replace(roster),
            None => {
                let is_stranger = |person: &&Person| {
                    person.user == signer.user
                        || (person.user != me.user && self.roster.same(person).is_none())
                };
                Verdict::Ask(offered.roster.people.iter().filter(is_stranger).cloned().collect())
            }
        }
    }

    /// The known people, and strangers whom the user has confirmed. As with new keys, that opens only what follows.
    pub(crate) fn confirmed(&self, offered: &Members, strangers: &[Person]) -> Roster {
        let epoch = self.next_group(offered);
        let mut roster = self.roster.clone();
        roster.remove(epoch, |known| offered.roster.same(known).is_none());
        for known in &mut roster.people {
            let Some(offered) = offered.roster.same(known) else { continue };
            known.generation = known.generation.max(offered.generation);
            known.reads_from = known.reads_from.max(offered.reads_from);
            known.added = known.added.max(offered.added);
        }
        for stranger in strangers.iter().filter(|stranger| self.roster.same(stranger).is_none()) {
            let added = if self.saw_removed(stranger) { epoch } else { stranger.added };
            roster.people.push(Person { added, reads_from: epoch, ..stranger.clone() });
        }
        let unseen = offered.roster.former.iter().filter(|former| former.added > self.epoch);
        roster.add_former(unseen.cloned());
        roster
    }

    /// The offered roster without what it undoes, and without history from before `oldest`, which its signer had.
    fn restricted(&self, offered: &Members, oldest: Epoch) -> Roster {
        let mut roster = offered.roster.clone();
        roster.remove(self.next_group(offered), |person| self.saw_removed(person));
        for person in &mut roster.people {
            let known = self.roster.same(person);
            person.generation = person.generation.max(known.map_or(0, |known| known.generation));
            person.reads_from =
                person.reads_from.max(known.map_or(oldest, |known| known.reads_from.min(oldest)));
        }
        let oldest = self.roster.history_from.map_or(oldest, |from| from.min(oldest));
        roster.history_from = roster.history_from.map(|from| from.max(oldest));
        roster
    }

    /// The known roster, with what members have done in an older group since the server went back to it.
    fn merged(&self, offered: &Members, vouched: Option<&Roster>) -> Roster {
        let mut roster = self.roster.clone();
        let Some(vouched) = vouched else { return roster };
        let unknown = |user, root| !self.authors.contains_key(&(user, root));
        roster.add_former(vouched.former.iter().filter(|former| unknown(former.user, former.root)).cloned());
        for person in &vouched.people {
            if let Some(known) = roster.person_mut(person.user).filter(|known| known.key == person.key) {
                known.generation = person.generation;
            } else if person.root().is_some_and(|root| unknown(person.user, root)) {
                roster.remove(self.next_group(offered), |known| known.user == person.user);
                roster.people.push(person.clone());
            }
        }
        roster
    }

    fn saw_removed(&self, person: &Person) -> bool {
        let span = person.root().and_then(|root| self.authors.get(&(person.user, root)));
        span.is_some_and(|span| span.removed > Some(person.added))
    }
}
