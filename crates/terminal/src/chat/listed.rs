//! The rooms, counts and blocks of the server's [view](protocol::view).

use std::collections::BTreeSet;

use protocol::{
    ClientFrame, RoomId, UserId,
    client::Read,
    entry::Visibility,
    view::{ViewChanges, ViewRequest},
};
use serde::Deserialize;
use serde_json::Value;

use super::state::{ChatState, Output, Request};
use crate::{
    rooms::{self, Room},
    session::Profile,
};

pub(super) fn request() -> ViewRequest {
    ViewRequest { rooms: rooms::PAGE, settings: true, ..ViewRequest::default() }
}

/// The ids in those of the keys that begin with this text.
fn ids<'a, Id: std::str::FromStr>(prefix: &str, keys: impl IntoIterator<Item = &'a String>) -> Vec<Id> {
    keys.into_iter().filter_map(|key| key.strip_prefix(prefix)?.parse().ok()).collect()
}

impl ChatState {
    pub(super) fn view_changed(&mut self, changes: &ViewChanges) {
        self.view.apply(changes.clone());
        let profiles = changes.items.iter().filter(|(key, _)| key.starts_with("users/"));
        let profiles = Vec::from_iter(profiles.filter_map(|(_, item)| Profile::deserialize(item).ok()));
        let has_new_names = !profiles.is_empty();
        self.people.extend(profiles.into_iter().map(|person| (person.id, person)));
        self.awaits_snapshot =
            !changes.complete && (self.awaits_snapshot || changes.remove.contains(&String::new()));
        if self.awaits_snapshot {
            return;
        }
        self.blocked = ids("settings/blocks/", self.view.items.keys());
        let mut changed =
            BTreeSet::<RoomId>::from_iter(ids("rooms/", changes.items.keys().chain(changes.updates.keys())));
        if changes.complete || has_new_names {
            changed.extend(ids::<RoomId>("rooms/", self.view.items.keys()));
        }
        if changes.complete {
            self.has_more_rooms = changed.len() >= rooms::PAGE;
            // A room beyond the view stays open.
            changed.extend(
                self.rooms.keys().filter(|room| !self.has_more_rooms || Some(**room) != self.current),
            );
        }
        let before = self.outline();
        let mut lost = Vec::new();
        for id in changed {
            match self.view.items.get(&format!("rooms/{id}")).and_then(|item| self.room_of(item)) {
                Some(room) => self.replace_room(room),
                None => lost.push(id),
            }
        }
        lost.into_iter().for_each(|room| self.lose(room));
        self.has_rooms = true;
        if changes.complete || self.outline() != before {
            self.listed_rooms_changed();
            self.out(Output::Request(Request::KeepRooms(self.rooms.values().cloned().collect())));
        }
    }

    /// What a start without a connection needs of the rooms.
    fn outline(&self) -> Vec<(RoomId, bool, bool)> {
        self.rooms.values().map(|room| (room.id, room.role.is_some(), room.encrypted)).collect()
    }

    /// An item has the ids of its people in place of their profiles.
    fn room_of(&self, item: &Value) -> Option<Room> {
        let mut item = item.as_object()?.clone();
        let ids = item.remove("people").and_then(|ids| Vec::<UserId>::deserialize(ids).ok());
        let people =
            ids.map(|ids| Vec::from_iter(ids.iter().filter_map(|user| self.people.get(user).cloned())));
        let room = Room::deserialize(Value::Object(item)).ok()?;
        Some(match room.visibility {
            Visibility::Direct => Room { peer: people.and_then(|mut people| people.pop()), ..room },
            Visibility::Public | Visibility::Private => Room { people, ..room },
        })
    }

    fn replace_room(&mut self, mut room: Room) {
        match self.unconfirmed_marks.get(&room.id).copied() {
            Some(mark) if mark <= room.read_seq => _ = self.unconfirmed_marks.remove(&room.id),
            Some(mark) if mark >= room.head => (room.read_seq, room.unread, room.mentions) = (mark, 0, 0),
            Some(_) | None => {}
        }
        let (unread, mentions) = self.rooms.get(&room.id).map_or((0, 0), |old| (old.unread, old.mentions));
        let concerns = room.mentions > mentions || room.is_conversation() && room.unread > unread;
        // The open room's entries notify with their text.
        if concerns && self.has_rooms && self.current != Some(room.id) {
            self.tell(format!("New message: {}", room.title()));
        }
        self.add_room(room);
    }

    pub(super) fn resend_read_marks(&mut self) {
        for (room, seq) in self.unconfirmed_marks.clone() {
            self.out(Output::Frame(ClientFrame::Read(Read { room, seq, thread: None })));
        }
    }
}
