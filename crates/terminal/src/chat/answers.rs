//! The answers to requests, and what else changes the list of rooms.

use client::{events::Ending, timeline::Timeline};
use protocol::{ClientFrame, Millis, RoomId, ServerFrame, limits::WATCHED_USERS, server::Gap};

use super::{
    listed,
    state::{Answer, ChatState, Output},
};
use crate::rooms::Room;

impl ChatState {
    pub(crate) fn answered(&mut self, answer: Answer, now: Millis) {
        self.refresh();
        match answer {
            Answer::AllRooms(mut rooms) => {
                rooms.retain(|room| !self.rooms.contains_key(&room.id));
                self.list(rooms);
                if self.rooms.values().filter(|room| room.peer.is_some()).count() > WATCHED_USERS {
                    self.notice(
                        format!("Presence is shown for your {WATCHED_USERS} newest conversations."),
                        now,
                    );
                }
            }
            Answer::Encrypted(rooms) => self.keys.encrypted.extend(rooms),
            Answer::Messages { id, query, page } => self.messages_arrived(id, query, page),
            Answer::KnownRooms(rooms) if !self.has_rooms => self.list(rooms),
            Answer::KnownRooms(_) => {}
            Answer::Room(room) => {
                let id = room.id;
                if self.rooms.get(&id).is_none_or(|known| known.role.is_none()) {
                    self.add_room(*room);
                }
                // An invitation that was accepted is opened anew.
                if self.current == Some(id) {
                    self.change_place(None, None);
                }
                self.open(id);
                self.watch_people();
            }
            Answer::Left(room) => self.lose(room),
            Answer::People(people) => {
                self.people.extend(people.into_iter().map(|person| (person.id, person)));
            }
            Answer::Named(people) => self.names_arrived(people, now),
            Answer::Told(text) => self.notice(text, now),
            Answer::Transfer(news) => self.transferred(news, now),
            Answer::Path { before, path, names } => self.completed(&before, &path, &names, now),
        }
    }

    fn list(&mut self, rooms: Vec<Room>) {
        rooms.into_iter().for_each(|room| self.add_room(room));
        self.listed_rooms_changed();
    }

    pub(super) fn listed_rooms_changed(&mut self) {
        self.watch_people();
        let last = self.last_room.filter(|room| self.rooms.contains_key(room));
        if self.current.is_none()
            && let Some(first) = last.or_else(|| self.first_room())
        {
            self.open(first);
        }
    }

    pub(super) fn add_room(&mut self, room: Room) {
        self.keys.encrypted.extend(room.encrypted.then_some(room.id));
        let people = room.peer.iter().chain(room.people.iter().flatten()).cloned();
        self.people.extend(people.map(|person| (person.id, person)));
        self.rooms.insert(room.id, room);
    }

    /// The user has no access to a room any more.
    pub(crate) fn lose(&mut self, room: RoomId) {
        self.rooms.remove(&room);
        self.timelines.remove(&room);
        self.unconfirmed_marks.remove(&room);
        if self.current == Some(room) {
            self.current = None;
            (self.thread, self.selected) = (None, None);
            if let Some(first) = self.first_room() {
                self.open(first);
            }
        }
        self.refresh();
    }

    /// Too much has happened at once: shows what the server says now.
    pub(crate) fn missed(&mut self) {
        let loaded = self.current_timeline().map_or(0, Timeline::last);
        self.timelines.clear();
        if let Some(room) = self.current {
            // The stream goes on where it was, so pages have to bring what was shown.
            let upto = self.rooms.get(&room).map_or(0, |room| room.head).max(loaded);
            self.timeline(room).apply(&ServerFrame::Gap(Gap { room, after: 0, upto }));
            self.out(Output::Close(room));
            self.out(Output::Open(room));
        }
        self.out(Output::Frame(ClientFrame::View(Box::new(listed::request()))));
        self.refresh();
    }

    pub(crate) fn ended(&mut self, ending: Ending, now: Millis) {
        (self.is_online, self.has_ended) = (false, true);
        self.refresh();
        match ending {
            Ending::SignedOut => self.notice("You are signed out. Run `rookery login`.", now + 3_600_000),
            Ending::Refused(code) => {
                let code = code.map_or_else(String::new, |code| format!(" (code {})", code.code()));
                self.notice(
                    format!("The server does not accept this client any more{code}."),
                    now + 3_600_000,
                );
            }
            _ => {}
        }
    }
}
