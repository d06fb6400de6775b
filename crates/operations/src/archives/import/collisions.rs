//! Finds the existing accounts with the address of a new user, and the existing rooms with the name of a new room.

use std::collections::{HashMap, HashSet};

use archive::format::{Id, Room, RoomKind, User, UserKind};
use store::{
    fold,
    rules::programs::backends::BackendId,
    traits::{
        accounts::{Among, UserRecord},
        emails::{confirmed_email, email_key},
        members::RoomRecord,
        paging::Pager,
    },
};

use super::{Import, Mapping};
use crate::{directory::is_named, error::Error};

/// Accounts or rooms that are read at once.
const PAGE: usize = 500;

/// By the ids of the users and rooms that no earlier import had.
#[derive(Default)]
pub(super) struct Collisions {
    /// With whether the account has confirmed the address. Anybody can enter an address without confirming it.
    pub(super) accounts: HashMap<Id, (UserRecord, bool)>,
    pub(super) rooms: HashMap<Id, RoomRecord>,
    /// The named rooms of this server, by their folded names.
    pub(super) by_name: HashMap<String, Vec<RoomRecord>>,
}

impl Import<'_> {
    pub(super) async fn find_collisions(&self) -> Result<Collisions, Error> {
        let (by_name, mut rooms) = (self.rooms_by_name().await?, HashMap::new());
        for room in self.archive.rooms.values().filter(|room| self.is_channel(room)) {
            if let Some(found) = by_name.get(&folded(&room.name))
                && self.assigned_id(&["room", &room.id]).await?.is_none()
            {
                rooms.insert(room.id.clone(), found[0].clone());
            }
        }
        Ok(Collisions { accounts: self.accounts_with_new_addresses().await?, rooms, by_name })
    }

    /// Whether it becomes a room with a name, and belongs to no backend.
    pub(super) fn is_channel(&self, room: &Room) -> bool {
        matches!(room.kind, RoomKind::Public | RoomKind::Private)
            && self.backend(room.backend.as_ref()).is_none()
    }

    /// Whether somebody can claim the user's account.
    pub(super) fn is_person(&self, user: &User) -> bool {
        matches!(user.kind, UserKind::Member | UserKind::Guest)
            && self.backend(user.backend.as_ref()).is_none()
    }

    async fn rooms_by_name(&self) -> Result<HashMap<String, Vec<RoomRecord>>, Error> {
        let (mut rooms, mut pager) = (HashMap::<_, Vec<_>>::new(), Pager::default());
        while pager.has_more() {
            for room in pager.advance(self.operations.store.all_rooms(pager.cursor(), PAGE).await?) {
                if is_named(&room) && BackendId::of_room(room.room).is_none() {
                    rooms.entry(folded(&room.name)).or_default().push(room);
                }
            }
        }
        Ok(rooms)
    }

    async fn accounts_with_new_addresses(&self) -> Result<HashMap<Id, (UserRecord, bool)>, Error> {
        let (store, mut wanted) = (&*self.operations.store, HashMap::<_, Vec<_>>::new());
        for user in self.archive.users.values().filter(|user| self.is_person(user) && !user.email.is_empty())
        {
            if self.assigned_id(&["user", &user.id]).await?.is_none() {
                wanted.entry(email_key(user.email.trim())).or_default().push(&user.id);
            }
        }
        let (mut found, mut pager) = (HashMap::new(), Pager::default());
        while pager.has_more() && !wanted.is_empty() {
            for account in pager.advance(store.search_users(Among::All, "", pager.cursor(), PAGE).await?) {
                for &id in account
                    .email
                    .as_deref()
                    .and_then(|email| wanted.get(&email_key(email)))
                    .into_iter()
                    .flatten()
                {
                    let is_confirmed = confirmed_email(store, &account).await?.is_some();
                    if is_confirmed || !found.contains_key(id) {
                        found.insert(id.clone(), (account.clone(), is_confirmed));
                    }
                }
            }
        }
        Ok(found)
    }

    /// Names the collisions that the operator has not resolved, and those within the archive.
    pub(super) async fn note_collisions(
        &self,
        collisions: &Collisions,
        mapping: &Mapping,
    ) -> Result<(), Error> {
        let Self { archive, choices, .. } = self;
        for (id, (account, is_confirmed)) in
            collisions.accounts.iter().filter(|(id, _)| !mapping.contains_key(id))
        {
            let text = if *is_confirmed {
                "a user gets a second account, although an existing one has confirmed their address: --map or a plan gives them that one"
            } else {
                "a user gets a new account, although an existing one states their address: if it is theirs, use --map or a plan"
            };
            archive.notes.note(text, format_args!("{} (here: {})", archive.users[id].name, account.name));
        }
        let mut addresses = HashMap::new();
        for user in archive
            .users
            .values()
            .filter(|user| self.is_person(user) && !user.disabled && !user.email.is_empty())
        {
            if let Some(other) = addresses.insert(email_key(user.email.trim()), &user.name) {
                let text = "two users have the same address, so both their links go there";
                archive.notes.note(text, format_args!("{other} and {}", user.name));
            }
        }
        let mut names: HashSet<String> = collisions.by_name.keys().cloned().collect();
        for room in archive.rooms.values().filter(|room| self.is_channel(room) && !room.name.is_empty()) {
            let is_decided = choices.rooms.contains_key(&room.id) || choices.skipped.contains(&room.id);
            if !is_decided
                && self.assigned_id(&["room", &room.id]).await?.is_none()
                && !names.insert(folded(&room.name))
            {
                archive
                    .notes
                    .note("there are two rooms with this name: a plan merges or renames them", &room.name);
            }
        }
        Ok(())
    }
}

/// Names count as the same without regard to case, accents and a leading `#`.
pub(super) fn folded(name: &str) -> String {
    fold(name.trim().trim_start_matches('#'))
}
