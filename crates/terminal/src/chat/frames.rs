//! What the server says.

use protocol::{
    Body, ClientFrame, Entry, ErrorCode, Kind, Millis, RoomId, ServerFrame,
    client::Read,
    entry::RoomChange,
    markup,
    mentions::Mentions,
    server::{Entries, Head},
    threads::ThreadReply,
};
use serde_json::Value;

use super::{
    completion::with_emoji,
    state::{ChatState, Output, Request},
};
use crate::{log::text_of, rooms};

/// Somebody who is typing is shown for so long.
const TYPING: Millis = 5_000;

impl ChatState {
    pub(crate) fn received(&mut self, frame: &ServerFrame, now: Millis) {
        match frame {
            ServerFrame::Welcome(welcome) => {
                self.server_offset = welcome.server_time.wrapping_sub(now);
                (self.is_online, self.pages_log) = (true, false);
                // With more than a page of rooms, the server does not name their heads.
                if !self.has_rooms || self.rooms.len() >= rooms::PAGE {
                    self.out(Output::Request(Request::Rooms));
                }
                if self.status != protocol::client::PresenceStatus::Online {
                    self.set_status(self.status);
                }
                self.watch_people();
                self.meet_again();
                self.resend_read_marks();
            }
            ServerFrame::Entries(entries) => self.entries(entries, now),
            ServerFrame::Opened(opened) => {
                if let Some(room) = self.rooms.get_mut(&opened.room).filter(|room| room.is_ephemeral()) {
                    room.rewind(opened.head);
                }
                self.timeline(opened.room).apply(frame);
            }
            ServerFrame::Gap(gap) => _ = self.timeline(gap.room).apply(frame),
            ServerFrame::Reset(reset) => {
                if let Some(room) = self.rooms.get_mut(&reset.room) {
                    room.rewind(reset.head);
                }
                self.timeline(reset.room).apply(frame);
            }
            ServerFrame::Page(page) => {
                self.page_ended(page.id);
                if let Some(timeline) = self.timelines.get_mut(&page.room) {
                    timeline.apply(frame);
                }
                self.meet(page.entries.iter().map(|entry| entry.from));
            }
            ServerFrame::Closed(closed) => {
                if let Some(code) = closed.code
                    && let Some(room) = self.rooms.get(&closed.room)
                {
                    self.notice(format!("{}: {}", room.title(), super::state::reason(code)), now);
                    self.lose(closed.room);
                }
            }
            ServerFrame::Heads(heads) => heads.rooms.iter().for_each(|head| self.head(head)),
            ServerFrame::ReadMark(mark) => {
                if let Some(room) = self.rooms.get_mut(&mark.room)
                    && mark.seq >= room.read_seq
                {
                    (room.read_seq, room.unread, room.mentions) = (mark.seq, mark.unread, mark.mentions);
                    room.is_mark_unconfirmed = false;
                }
            }
            ServerFrame::Typing(typing) => {
                if typing.user != self.me {
                    self.typing.retain(|(_, user, _)| *user != typing.user);
                    self.typing.push((typing.room, typing.user, now + TYPING));
                    self.meet([typing.user]);
                }
            }
            ServerFrame::Presence(presence) => {
                self.presence.extend(presence.users.iter().map(|one| (one.user, one.status)));
            }
            ServerFrame::Status(status) => self.status = status.status,
            ServerFrame::Error(error) => {
                if error.code == ErrorCode::NotAMember
                    && let Some(room) = error.room.and_then(|room| self.rooms.get_mut(&room))
                {
                    room.is_mark_unconfirmed = false;
                }
                self.page_ended(error.id);
                self.notice(error.message.clone(), now);
            }
            ServerFrame::Streamed(message) => self.meet([message.from]),
            _ => {}
        }
        self.refresh();
    }

    fn resend_read_marks(&mut self) {
        let rooms = self.rooms.values().filter(|room| room.is_mark_unconfirmed);
        let marks: Vec<_> =
            rooms.map(|room| Read { room: room.id, seq: room.read_seq, thread: None }).collect();
        for mark in marks {
            self.out(Output::Frame(ClientFrame::Read(mark)));
        }
    }

    fn entries(&mut self, new: &Entries, now: Millis) {
        self.meet(new.entries.iter().map(|entry| entry.from));
        for entry in &new.entries {
            // Before the timeline withholds what is deleted.
            self.discount_deleted(new.room, entry);
            let entries = vec![entry.clone()];
            self.timeline(new.room).apply(&ServerFrame::Entries(Entries { entries, ..*new }));
            self.typing.retain(|(_, user, _)| *user != entry.from);
            self.entry(new.room, entry, now);
        }
    }

    /// A deleted message is not unread any more.
    fn discount_deleted(&mut self, id: RoomId, deletion: &Entry) {
        let (Kind::Deletion, Some(target), Some(room)) =
            (&deletion.kind, deletion.target, self.rooms.get_mut(&id))
        else {
            return;
        };
        if deletion.seq <= room.head || target <= room.read_seq || room.unread == 0 {
            return;
        }
        let known = self.timelines.get(&id).and_then(|timeline| timeline.get(target));
        match known.and_then(|entry| Some((entry, entry.body.as_ref()?))) {
            Some((entry, body))
                if entry.from != self.me && is_shown_in_room(entry) && !entry.is_imported() =>
            {
                let mentions = Mentions::of(&entry.kind, body).unwrap_or_default();
                let is_mentioned = mentions.room || mentions.users.contains(&self.me);
                room.unread -= 1;
                room.mentions = room.mentions.saturating_sub(u64::from(is_mentioned));
            }
            Some(_) => {}
            // Only the server knows what it has counted for.
            None => self.out(Output::Request(Request::Rooms)),
        }
    }

    fn entry(&mut self, id: RoomId, entry: &Entry, now: Millis) {
        let (me, has_focus) = (self.me, self.has_focus);
        let Some(room) = self.rooms.get_mut(&id) else { return };
        let is_new = entry.seq > room.head;
        room.head = room.head.max(entry.seq);
        let change = entry.body.as_ref().filter(|_| entry.kind == Kind::Room);
        if let Some(Ok(RoomChange { name, topic, .. })) = change.map(Body::parse) {
            room.name = name.unwrap_or_else(|| std::mem::take(&mut room.name));
            room.topic = topic.unwrap_or_else(|| std::mem::take(&mut room.topic));
        }
        if !is_new || entry.from == me || !entry.kind.is_message() {
            return;
        }
        room.last = Some(entry.clone());
        let Some(body) = entry.body.as_ref().filter(|_| !entry.is_imported()) else { return };
        let mentions = Mentions::of(&entry.kind, body).unwrap_or_default();
        let is_mentioned = mentions.room || mentions.users.contains(&me);
        if is_shown_in_room(entry) {
            room.unread += 1;
            room.mentions += u64::from(is_mentioned);
        }
        // Old messages that a reconnect brings are no news.
        let is_recent = now.wrapping_add(self.server_offset).saturating_sub(entry.at) < 60_000;
        if (is_mentioned || room.is_conversation()) && !has_focus && is_recent {
            let text = markup::plain(&with_emoji(&text_of(&body.parse::<Value>().unwrap_or_default())));
            let (title, name) = (room.title(), self.name_of(entry.from).to_owned());
            self.tell(if title == name {
                format!("{name}: {text}")
            } else {
                format!("{name} in {title}: {text}")
            });
        }
    }

    /// News of a room that is not open.
    fn head(&mut self, head: &Head) {
        let Some(room) = self.rooms.get_mut(&head.room) else {
            if self.has_more_rooms {
                self.announced_rooms.insert(head.room);
            }
            // The user has joined it on another device, or was invited. One request is enough for all such rooms.
            if std::mem::take(&mut self.has_rooms) {
                self.out(Output::Request(Request::Rooms));
            }
            return;
        };
        let is_known = room.head > 0;
        let concerns = head.mentions > room.mentions || room.is_conversation() && head.unread > room.unread;
        if room.is_ephemeral() {
            // It may have restarted. All its entries count, so the count says where the read mark is.
            room.rewind(head.head);
            room.read_seq = head.head.saturating_sub(head.unread);
        }
        (room.head, room.unread, room.mentions) = (head.head.max(room.head), head.unread, head.mentions);
        if concerns && is_known {
            let title = room.title();
            self.tell(format!("New message: {title}"));
        }
    }

    pub(crate) fn tell(&mut self, text: String) {
        if self.status != protocol::client::PresenceStatus::Dnd {
            self.out(Output::Notify(text));
        }
    }
}

/// Whether it is a message that counts as unread in its room.
fn is_shown_in_room(entry: &Entry) -> bool {
    ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref())
}
