//! The rooms in sections, and the list in which people look for one.

use protocol::{Millis, RoomId, entry::Visibility};

use super::{
    composer::Composer,
    state::{ChatState, Output, Request},
};
use crate::{chat::Next, rooms::Room};

/// The list that Ctrl K opens.
#[derive(Debug, Default)]
pub(crate) struct Switcher {
    pub(crate) filter: Composer,
    pub(crate) at: usize,
}

/// Where a line of that list leads.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Destination {
    Room(RoomId),
    /// The direct room with a user of this name.
    Person(String),
    Account(String),
}

impl ChatState {
    /// The sections with their rooms, without empty ones.
    pub(crate) fn sections(&self) -> Vec<(&'static str, Vec<&Room>)> {
        let rooms = |is_in: fn(&Room) -> bool| {
            let mut rooms: Vec<&Room> = self.rooms.values().filter(|room| is_in(room)).collect();
            rooms.sort_by_cached_key(|room| room.title().to_lowercase());
            rooms
        };
        let mut conversations = rooms(|room| room.role.is_some() && room.is_conversation());
        // As in every messenger, the newest conversation comes first.
        conversations.sort_by_key(|room| std::cmp::Reverse(room.last.as_ref().map_or(0, |last| last.at)));
        let all = [
            ("Invitations", rooms(|room| room.role.is_none())),
            ("Rooms", rooms(|room| room.role.is_some() && !room.is_conversation())),
            ("Direct messages", conversations),
        ];
        all.into_iter().filter(|(_, rooms)| !rooms.is_empty()).collect()
    }

    fn listed(&self) -> Vec<RoomId> {
        self.sections().into_iter().flat_map(|(_, rooms)| rooms).map(|room| room.id).collect()
    }

    pub(crate) fn first_room(&self) -> Option<RoomId> {
        let listed = self.listed();
        let is_joined = |id: &&RoomId| self.rooms.get(id).is_some_and(|room| room.role.is_some());
        listed.iter().find(is_joined).or(listed.first()).copied()
    }

    /// Loads the rest of the list when the user begins to look for a room.
    pub(crate) fn load_all_rooms(&mut self) {
        if std::mem::take(&mut self.has_more_rooms) {
            self.out(Output::Request(Request::AllRooms));
        }
    }

    /// Opens the room that is so many lines further in the list.
    pub(crate) fn open_neighbour(&mut self, by: isize) {
        let rooms = self.listed();
        let at = rooms.iter().position(|room| Some(*room) == self.current).unwrap_or_default();
        if let Some(room) = at.checked_add_signed(by).and_then(|at| rooms.get(at)) {
            self.open(*room);
        }
    }

    /// Opens the next room with unread messages; first those that mention the user.
    pub(crate) fn open_unread(&mut self) {
        self.load_all_rooms();
        let rooms = self.listed();
        let at = rooms.iter().position(|room| Some(*room) == self.current).unwrap_or_default();
        let after = rooms.iter().cycle().skip(at + 1).take(rooms.len().saturating_sub(1));
        let after: Vec<&Room> = after.filter_map(|room| self.rooms.get(room)).collect();
        let next = after.iter().find(|room| room.mentions > 0).or(after.iter().find(|room| room.unread > 0));
        if let Some(room) = next.map(|room| room.id) {
            self.open(room);
        }
    }

    /// The lines of the switcher that match what was written there.
    pub(crate) fn destinations(&self, filter: &str) -> Vec<(String, Destination)> {
        let filter = filter.trim_start_matches(['@', '#']).to_lowercase();
        let matches = |text: &str| text.to_lowercase().contains(&filter);
        let rooms = self.listed().into_iter().filter_map(|id| self.rooms.get(&id));
        let rooms = rooms.map(|room| (marked(room), Destination::Room(room.id)));
        let has_room = |name: &str| {
            self.rooms.values().any(|room| room.peer.as_ref().is_some_and(|peer| peer.name == name))
        };
        let people = self.known_people().into_iter().filter(|one| !has_room(&one.name));
        let people = people.map(|one| {
            (format!("@{} {}", one.name, one.display_name), Destination::Person(one.name.clone()))
        });
        let others = self.accounts.iter().filter(|label| **label != self.label);
        let accounts = others.map(|label| (format!("as {label}"), Destination::Account(label.clone())));
        rooms.chain(people).chain(accounts).filter(|(text, _)| matches(text)).collect()
    }

    pub(crate) fn go_to(&mut self, destination: Destination, now: Millis) {
        self.switcher = None;
        match destination {
            Destination::Room(room) => self.open(room),
            Destination::Person(name) => self.out(Output::Request(Request::Direct(name))),
            Destination::Account(label) => self.end(Next::Account(label), now),
        }
    }
}

/// The title with a sign for the kind of room.
pub(crate) fn marked(room: &Room) -> String {
    let sign = match room.visibility {
        _ if room.is_conversation() => "@",
        Visibility::Public => "#",
        Visibility::Private | Visibility::Direct => "*",
    };
    format!("{sign}{}", room.title())
}
