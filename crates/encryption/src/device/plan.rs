//! Decides who is in the next epoch. The server's word can remove people; only the user's adds them.

use protocol::UserId;

use super::room::has_new_keys;
use crate::{
    api::{Directory, Identity, PublicKey},
    contacts::{Contacts, Trust},
    room_key::Epoch,
    roster::{Person, PersonKey, Roster},
};

/// What the caller wants of a room, beyond being up to date.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Intent<'a> {
    Read,
    /// Those who are gone must be removed first.
    Write,
    Renew,
    Encrypt(&'a [UserId]),
    Restart(&'a [UserId]),
    Confirm,
    Add(&'a [UserId]),
    LetIn(UserId, PublicKey),
    ShareHistory(UserId, PublicKey),
    OpenHistory,
}

/// What the next roster depends on.
pub(super) struct Plan<'a> {
    /// The one that the commit begins.
    pub(super) epoch: Epoch,
    pub(super) me: &'a Identity,
    pub(super) contacts: &'a Contacts,
    pub(super) directory: &'a Directory,
    pub(super) shares_history: bool,
}

/// Whether these are the first keys of somebody whom `me` has added before they had any.
pub(super) fn is_awaited(identity: &Identity, me: UserId, roster: &Roster, contacts: &Contacts) -> bool {
    roster.person(identity.user).is_some_and(|person| person.key == PersonKey::AwaitedBy(me))
        && !has_new_keys(identity.user, identity.root, roster, contacts)
        && identity.is_valid()
}

impl Plan<'_> {
    pub(super) fn roster(&self, last: &Roster, intent: Intent<'_>) -> Roster {
        let mut roster = last.clone();
        roster.remove(self.epoch, |person| self.is_gone(person, intent));
        if intent == Intent::OpenHistory {
            roster.history_from = Some(self.epoch);
        }
        roster.history_from.take_if(|_| !self.shares_history);
        match roster.person_mut(self.me.user) {
            Some(me) => me.generation = self.me.generation,
            None => self.add(&mut roster, self.me.user, Some(self.me)),
        }
        for identity in self.directory.members.iter().filter_map(|member| member.identity.as_ref()) {
            if is_awaited(identity, self.me.user, &roster, self.contacts) {
                self.fill_in(&mut roster, identity);
            }
        }
        match intent {
            Intent::Encrypt(users) | Intent::Restart(users) | Intent::Add(users) => {
                users.iter().for_each(|user| self.invite(&mut roster, *user));
            }
            Intent::LetIn(user, root) => self.let_in(&mut roster, user, root),
            Intent::ShareHistory(user, root) => {
                let oldest = self.oldest(&roster);
                if let Some(person) = roster.person_mut(user).filter(|person| person.root() == Some(root)) {
                    person.reads_from = person.entitled_from.max(oldest).min(person.reads_from);
                }
            }
            Intent::Read | Intent::Write | Intent::Renew | Intent::Confirm | Intent::OpenHistory => {}
        }
        roster
    }

    fn is_gone(&self, person: &Person, intent: Intent<'_>) -> bool {
        if person.user == self.me.user {
            return person.root() != Some(self.me.root);
        }
        person.is_gone(self.directory)
            || matches!(intent, Intent::Restart(users) if !users.contains(&person.user))
    }

    /// Adds somebody whom the user has named, unless that needs a decision about their keys.
    fn invite(&self, roster: &mut Roster, user: UserId) {
        let Some(member) = self.directory.member(user) else { return };
        let Some(identity) = &member.identity else {
            if roster.person(user).is_none() {
                self.add(roster, user, None);
            }
            return;
        };
        let is_accepted = self.contacts.trust(user, identity.root) == Some(Trust::Accepted);
        if is_accepted || !has_new_keys(user, identity.root, roster, self.contacts) {
            self.let_in(roster, user, identity.root);
        }
    }

    fn let_in(&self, roster: &mut Roster, user: UserId, root: PublicKey) {
        let is_meant =
            |identity: &&Identity| identity.user == user && identity.root == root && identity.is_valid();
        let Some(identity) = self.directory.identity(user).filter(is_meant) else { return };
        match roster.person(user).map(Person::root) {
            Some(Some(_)) => {}
            Some(None) if !has_new_keys(user, root, roster, self.contacts) => self.fill_in(roster, identity),
            Some(None) | None => {
                roster.remove(self.epoch, |person| person.user == user);
                self.add(roster, user, Some(identity));
            }
        }
    }

    fn add(&self, roster: &mut Roster, user: UserId, identity: Option<&Identity>) {
        let before = identity.and_then(|identity| roster.with_other_key(user, identity.root));
        let shared_from = roster.history_from.unwrap_or(self.epoch);
        let entitled_from = before.map_or(shared_from, |before| before.entitled_from.min(shared_from));
        let is_doubted =
            identity.is_some_and(|identity| has_new_keys(user, identity.root, roster, self.contacts));
        roster.people.push(Person {
            user,
            key: identity
                .map_or(PersonKey::AwaitedBy(self.me.user), |identity| PersonKey::Root(identity.root)),
            generation: identity.map_or(0, |identity| self.contacts.generation(identity)),
            added: self.epoch,
            reads_from: if is_doubted { self.epoch } else { shared_from.max(self.oldest(roster)) },
            entitled_from,
        });
    }

    fn fill_in(&self, roster: &mut Roster, identity: &Identity) {
        if let Some(person) = roster.person_mut(identity.user) {
            (person.key, person.generation) =
                (PersonKey::Root(identity.root), self.contacts.generation(identity));
        }
    }

    /// The oldest key that this user may pass on.
    fn oldest(&self, roster: &Roster) -> Epoch {
        roster.person(self.me.user).map_or(self.epoch, |me| me.reads_from)
    }
}
