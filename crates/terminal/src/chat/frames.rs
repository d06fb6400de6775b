//! What the server says.

use protocol::{Entry, ErrorCode, Millis, RoomId, ServerFrame, markup, mentions::Mentions, server::Entries};
use serde_json::Value;

use super::{
    completion::with_emoji,
    state::{ChatState, Output},
};
use crate::log::text_of;

/// Somebody who is typing is shown for so long.
const TYPING: Millis = 5_000;

impl ChatState {
    pub(crate) fn received(&mut self, frame: &ServerFrame, now: Millis) {
        match frame {
            ServerFrame::Welcome(welcome) => {
                self.server_offset = welcome.server_time.wrapping_sub(now);
                (self.is_online, self.pages_log) = (true, false);
                if self.status != protocol::client::PresenceStatus::Online {
                    self.set_status(self.status);
                }
                self.watch_people();
                self.meet_again();
                self.resend_read_marks();
            }
            ServerFrame::Entries(entries) => self.entries(entries, now),
            ServerFrame::Opened(opened) => _ = self.timeline(opened.room).apply(frame),
            ServerFrame::Gap(gap) => _ = self.timeline(gap.room).apply(frame),
            ServerFrame::Reset(reset) => {
                self.unconfirmed_marks.remove(&reset.room);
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
            ServerFrame::View(changes) => self.view_changed(changes),
            ServerFrame::Typing(typing) => {
                if typing.user != self.me && !self.blocked.contains(&typing.user) {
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
                if let Some(room) = error.room.filter(|_| error.code == ErrorCode::NotAMember) {
                    self.unconfirmed_marks.remove(&room);
                }
                self.page_ended(error.id);
                self.notice(error.message.clone(), now);
            }
            ServerFrame::Streamed(message) => self.meet([message.from]),
            _ => {}
        }
        self.refresh();
    }

    fn entries(&mut self, new: &Entries, now: Millis) {
        self.meet(new.entries.iter().map(|entry| entry.from));
        let known = self.timeline(new.room).last();
        self.timeline(new.room).apply(&ServerFrame::Entries(new.clone()));
        for entry in &new.entries {
            self.typing.retain(|(_, user, _)| *user != entry.from);
            if entry.seq > known && !self.has_focus {
                self.notify_of(new.room, entry, now);
            }
        }
    }

    fn notify_of(&mut self, room: RoomId, entry: &Entry, now: Millis) {
        let is_news = entry.kind.is_message()
            && entry.from != self.me
            && !entry.is_imported()
            && !self.blocked.contains(&entry.from);
        let Some((room, body)) = self.rooms.get(&room).zip(entry.body.as_ref()).filter(|_| is_news) else {
            return;
        };
        let mentions = Mentions::of(&entry.kind, body).unwrap_or_default();
        let is_mentioned = mentions.room || mentions.users.contains(&self.me);
        // Old messages that a reconnect brings are no news.
        let is_recent = now.wrapping_add(self.server_offset).saturating_sub(entry.at) < 60_000;
        if (is_mentioned || room.is_conversation()) && is_recent && entry.seq > room.read_seq {
            let text = markup::plain(&with_emoji(&text_of(&body.parse::<Value>().unwrap_or_default())));
            let (title, name) = (room.title(), self.name_of(entry.from).to_owned());
            self.tell(if title == name {
                format!("{name}: {text}")
            } else {
                format!("{name} in {title}: {text}")
            });
        }
    }

    pub(crate) fn tell(&mut self, text: String) {
        if self.status != protocol::client::PresenceStatus::Dnd {
            self.out(Output::Notify(text));
        }
    }
}
