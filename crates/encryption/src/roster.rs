//! Who may have a room's keys, and from when on. It is part of the MLS group's context, so members sign it and the server can't
//! change it.

use std::collections::BTreeSet;

use protocol::UserId;
use serde::{Deserialize, Serialize};

use crate::{
    api::{Directory, MAX_PEOPLE},
    bytes::PublicKey,
    error::{Error, require},
    identity::Identity,
    room_key::Epoch,
};

/// Former members that a roster lists. People who join later can't check the messages of those who have dropped out.
const MAX_FORMER: usize = 1_000;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Roster {
    /// Newcomers get the keys from here on; without it, only from when they are added.
    pub(crate) history_from: Option<Epoch>,
    pub(crate) people: Vec<Person>,
    /// The longest gone first.
    pub(crate) former: Vec<Former>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Person {
    pub(crate) user: UserId,
    pub(crate) key: PersonKey,
    /// Devices that an earlier generation has signed can't join or commit.
    pub(crate) generation: u32,
    pub(crate) added: Epoch,
    /// The oldest key that they may have.
    pub(crate) reads_from: Epoch,
    /// What `reads_from` becomes when a member has compared safety numbers with them.
    pub(crate) entitled_from: Epoch,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PersonKey {
    /// Their [`Identity::root`].
    Root(PublicKey),
    /// They had no keys when this member added them, whose devices fill in their first ones.
    AwaitedBy(UserId),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Former {
    pub(crate) user: UserId,
    pub(crate) root: PublicKey,
    pub(crate) added: Epoch,
    pub(crate) removed: Epoch,
    pub(crate) entitled_from: Epoch,
}

impl Person {
    pub(crate) fn root(&self) -> Option<PublicKey> {
        match self.key {
            PersonKey::Root(root) => Some(root),
            PersonKey::AwaitedBy(_) => None,
        }
    }

    /// Whether the server says that they have left the room, or given up these keys.
    pub(crate) fn is_gone(&self, directory: &Directory) -> bool {
        let roots = self.root().zip(directory.identity(self.user));
        directory.member(self.user).is_none() || roots.is_some_and(|(root, identity)| root != identity.root)
    }
}

impl Roster {
    pub(crate) fn person(&self, user: UserId) -> Option<&Person> {
        self.people.iter().find(|person| person.user == user)
    }

    pub(crate) fn person_mut(&mut self, user: UserId) -> Option<&mut Person> {
        self.people.iter_mut().find(|person| person.user == user)
    }

    /// The person with this identity, of whichever generation.
    pub(crate) fn holder(&self, identity: &Identity) -> Option<&Person> {
        self.person(identity.user).filter(|person| person.root() == Some(identity.root))
    }

    /// The person, if devices that this identity has signed may join and commit.
    pub(crate) fn admitted(&self, identity: &Identity) -> Option<&Person> {
        self.holder(identity).filter(|person| person.generation <= identity.generation)
    }

    /// This roster's version of a person of another one, if both have the same key.
    pub(crate) fn same(&self, other: &Person) -> Option<&Person> {
        self.person(other.user).filter(|person| person.key == other.key)
    }

    /// The membership that a user had here with another key.
    pub(crate) fn with_other_key(&self, user: UserId, root: PublicKey) -> Option<&Former> {
        self.former.iter().rfind(|former| former.user == user && former.root != root)
    }

    /// Whether everybody who is here, or is added later, may get this epoch's key with a later one.
    pub(crate) fn all_may_read(&self, epoch: Epoch) -> bool {
        self.people.iter().map(|person| person.reads_from).chain(self.history_from).all(|from| from <= epoch)
    }

    pub(crate) fn remove(&mut self, removed: Epoch, is_gone: impl Fn(&Person) -> bool) {
        let gone: Vec<_> = self.people.extract_if(.., |person| is_gone(person)).collect();
        self.add_former(gone.iter().filter_map(|person| {
            let Person { user, added, entitled_from, .. } = *person;
            Some(Former { user, root: person.root()?, added, removed, entitled_from })
        }));
    }

    pub(crate) fn add_former(&mut self, former: impl Iterator<Item = Former>) {
        self.former.extend(former);
        self.former.drain(..self.former.len().saturating_sub(MAX_FORMER));
    }

    pub(crate) fn check(&self, epoch: Epoch) -> Result<(), Error> {
        require(self.people.len() <= MAX_PEOPLE, "an encrypted room has at most 100 people")?;
        require(self.former.len() <= MAX_FORMER, "too many former members")?;
        let users: BTreeSet<_> = self.people.iter().map(|person| person.user).collect();
        require(users.len() == self.people.len(), "somebody is listed twice")?;
        let is_past = self.all_may_read(epoch)
            && self
                .people
                .iter()
                .all(|person| person.added <= epoch && person.entitled_from <= person.reads_from)
            && self.former.iter().all(|former| former.removed.max(former.entitled_from) <= epoch);
        require(is_past, "the roster names a future epoch")
    }

    /// The rules for a commit that begins `epoch`. Nobody gives more history than they have themselves.
    pub(crate) fn check_change(&self, next: &Self, epoch: Epoch, committer: &Identity) -> Result<(), Error> {
        let by =
            self.admitted(committer).ok_or_else(|| Error::invalid("the committer's keys were not let in"))?;
        let history = [self.history_from, None, Some(epoch)];
        require(history.contains(&next.history_from), "history opens only from now on")?;
        let mut kept = self.clone();
        kept.remove(epoch, |old| next.person(old.user).is_none_or(|new| new.added == epoch));
        require(kept.former == next.former, "the list of former members is wrong")?;
        for new in &next.people {
            let old = kept.person(new.user);
            let oldest = old.map_or(by.reads_from, |old| old.reads_from.min(by.reads_from));
            require(new.reads_from >= oldest, "the committer shares history that they don't have")?;
            let Some(old) = old else {
                require(new.added == epoch, "somebody is added in the past")?;
                continue;
            };
            let generation = if new.user == by.user { committer.generation } else { old.generation };
            let has_same_key = new.key == old.key && [old.generation, generation].contains(&new.generation);
            require(has_same_key || old.root().is_none(), "somebody's keys are replaced")?;
            let keeps_history = (new.added, new.entitled_from) == (old.added, old.entitled_from);
            require(keeps_history && new.reads_from <= old.reads_from, "somebody loses history")?;
        }
        Ok(())
    }
}
