//! The unfinished messages of a client's open rooms.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use protocol::{
    Entry, Kind, RoomId, Seq, ServerFrame, StreamedId, UserId,
    streamed::{StreamedMark, StreamedMessage},
};

use crate::{
    events::Event,
    messages::{ShownMessage, shown},
};

/// A message that the server has not repeated this long after `opened` has ended.
const REPEAT_WITHIN: Duration = Duration::from_secs(15);
/// Stored messages of a room whose late frames are ignored: more than can end at once. Beyond that, the oldest are forgotten.
const STORED: usize = 1_024;

/// A message that is still being written.
#[derive(Debug, Clone)]
pub struct UnfinishedMessage {
    /// For [`Rest::stop_stream`](crate::Rest::stop_stream).
    pub id: StreamedId,
    /// Rises when another writer starts again. Within one version, the text only grows.
    pub version: u32,
    /// The user who may stop it, besides the room's administrators.
    pub asked_by: Option<UserId>,
    /// What its writer is doing.
    pub status: Option<String>,
    /// The message without a `seq`. Its `text` grows, while its `body` stays as it arrived.
    pub message: ShownMessage,
    /// The text that additions continue. After a server has failed, it can be shorter than the shown text.
    received: String,
    /// Set from `opened` until the server repeats the message.
    expires_at: Option<Duration>,
    /// Whether the server has an older version, whose additions don't continue this text.
    is_ahead: bool,
    /// Its entry, which has not arrived yet.
    stored_as: Option<Seq>,
}

/// Follows the events of a client with [`ClientBuilder::streamed`](crate::ClientBuilder::streamed). A message is removed by the
/// event that adds its entry to a [`Timeline`](crate::timeline::Timeline), so it is never shown twice.
#[derive(Debug, Clone, Default)]
pub struct UnfinishedMessages {
    rooms: BTreeMap<RoomId, RoomMessages>,
}

#[derive(Debug, Clone, Default)]
struct RoomMessages {
    position: Seq,
    messages: Vec<UnfinishedMessage>,
    stored: VecDeque<(UserId, StreamedId)>,
}

impl UnfinishedMessages {
    /// The messages to show after a room's entries, in the order of their arrival.
    pub fn of(&self, room: RoomId) -> &[UnfinishedMessage] {
        self.rooms.get(&room).map_or(&[], |room| &room.messages)
    }

    /// Applies any event. `now` is the time of a monotonic clock. After [`Event::Missed`], the current messages are hidden until
    /// they are stored or the client reconnects, because their text may have a hole.
    pub fn apply(&mut self, event: &Event, now: Duration) {
        match event {
            Event::Received(frame) => self.received(frame, now),
            Event::Encrypted(room) => _ = self.rooms.remove(room),
            Event::Missed(_) | Event::Ended(_) => {
                self.rooms.values_mut().for_each(|room| room.messages.clear())
            }
            _ => {}
        }
    }

    /// Removes messages that have ended while the client was disconnected, and returns whether there were any. Call it once a second.
    pub fn expire(&mut self, now: Duration) -> bool {
        let is_over = |one: &mut UnfinishedMessage| one.expires_at.is_some_and(|at| at <= now);
        self.rooms.values_mut().flat_map(|room| room.messages.extract_if(.., is_over)).count() > 0
    }

    fn received(&mut self, frame: &ServerFrame, now: Duration) {
        match frame {
            ServerFrame::Opened(opened) => {
                let room = self.room(opened.room);
                room.messages.iter_mut().for_each(|one| one.expires_at = Some(now + REPEAT_WITHIN));
                room.advance(opened.after);
            }
            ServerFrame::Entries(new) => {
                new.entries.iter().for_each(|entry| self.room(new.room).entry(entry))
            }
            ServerFrame::Page(page) => {
                if let Some(room) = self.rooms.get_mut(&page.room) {
                    page.entries.iter().for_each(|entry| _ = room.replace_by(entry));
                }
            }
            ServerFrame::Gap(gap) => self.room(gap.room).advance(gap.upto),
            ServerFrame::Reset(reset) => {
                *self.room(reset.room) = RoomMessages { position: reset.head, ..RoomMessages::default() };
            }
            ServerFrame::Closed(closed) => _ = self.rooms.remove(&closed.room),
            ServerFrame::Streamed(whole) => self.room(whole.room).whole(whole),
            ServerFrame::StreamedText(added) => {
                let found = self.room(added.room).find(added.id);
                let Some(one) = found.filter(|one| one.expires_at.is_none() && !one.is_ahead) else { return };
                one.received.push_str(&added.text);
                one.status.clone_from(&added.status);
                if !one.message.text.starts_with(&one.received) {
                    one.message.text.clone_from(&one.received);
                }
            }
            ServerFrame::StreamedEnd(end) => {
                let room = self.room(end.room);
                let Some(one) = room.find(end.id) else { return };
                one.stored_as = Some(end.seq.unwrap_or(0));
                room.advance(room.position);
            }
            _ => {}
        }
    }

    fn room(&mut self, room: RoomId) -> &mut RoomMessages {
        self.rooms.entry(room).or_default()
    }
}

impl RoomMessages {
    fn whole(&mut self, whole: &StreamedMessage) {
        let StreamedMessage { id, version, from, at, target, asked_by, .. } = *whole;
        if self.stored.contains(&(from, id)) {
            return;
        }
        let kind = if target.is_some() { Kind::Reply } else { Kind::Message };
        let message = ShownMessage { at: Some(at), ..shown(from, &kind, target, Some(&whole.body)) };
        let (received, status) = (message.text.clone(), whole.status.clone());
        let mut new = UnfinishedMessage {
            id,
            version,
            asked_by,
            status,
            message,
            received,
            expires_at: None,
            is_ahead: false,
            stored_as: None,
        };
        let Some(old) = self.find(id) else { return self.messages.push(new) };
        if old.version > version {
            old.is_ahead = true;
            return;
        }
        if old.version == version && old.message.text.starts_with(&new.received) {
            new.message.text = std::mem::take(&mut old.message.text);
        }
        *old = UnfinishedMessage { stored_as: old.stored_as, ..new };
    }

    fn entry(&mut self, entry: &Entry) {
        if let Some(id) = self.replace_by(entry) {
            self.stored.truncate(STORED - 1);
            self.stored.push_front((entry.from, id));
        }
        self.advance(entry.seq);
    }

    /// Removes the message that has become this entry. Returns its id if the entry was streamed.
    fn replace_by(&mut self, entry: &Entry) -> Option<StreamedId> {
        let id = StreamedMark::of(entry.body.as_ref()?)?.id;
        self.messages.retain(|one| (one.message.from, one.id) != (entry.from, id));
        Some(id)
    }

    fn advance(&mut self, position: Seq) {
        self.position = position;
        self.messages.retain(|one| one.stored_as.is_none_or(|seq| seq > position));
    }

    fn find(&mut self, id: StreamedId) -> Option<&mut UnfinishedMessage> {
        self.messages.iter_mut().find(|one| one.id == id)
    }
}

#[cfg(test)]
mod tests {
    use protocol::{
        Body, Incarnation,
        entry::{Durability, Role},
        server::{Closed, Entries, Gap, Opened},
        streamed::{StreamedEnd, StreamedText},
    };
    use serde_json::json;

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);
    const ID: StreamedId = StreamedId::from_u128(2);
    const BOT: UserId = UserId::from_u128(3);
    const LIFE: Incarnation = Incarnation(1);

    fn whole(version: u32, text: &str) -> Event {
        let (body, target, asked_by, status) = (Body::text(text).unwrap(), None, None, None);
        let whole =
            StreamedMessage { room: ROOM, id: ID, version, from: BOT, at: 0, target, asked_by, body, status };
        Event::Received(ServerFrame::Streamed(whole).into())
    }

    fn add(text: &str) -> Event {
        let added = StreamedText { room: ROOM, id: ID, text: text.to_owned(), status: None };
        Event::Received(ServerFrame::StreamedText(added).into())
    }

    fn end(seq: Option<Seq>) -> Event {
        Event::Received(ServerFrame::StreamedEnd(StreamedEnd { room: ROOM, id: ID, seq }).into())
    }

    fn opened() -> Event {
        let (durability, role) = (Durability::Durable, Role::Member);
        let opened = Opened { id: None, room: ROOM, incarnation: LIFE, durability, head: 0, after: 0, role };
        Event::Received(ServerFrame::Opened(opened).into())
    }

    fn marked(seq: Seq, from: UserId) -> Event {
        let body = Body::new(&json!({ "text": "x", "streamed": { "id": ID, "end": "finished" } })).ok();
        let entry = Entry {
            seq,
            at: 0,
            from,
            kind: Kind::Message,
            target: None,
            body,
            masked: None,
            writer: None,
            n: None,
        };
        Event::Received(
            ServerFrame::Entries(Entries { room: ROOM, incarnation: LIFE, entries: vec![entry] }).into(),
        )
    }

    /// The shown text after each event.
    fn texts<const N: usize>(events: [Event; N]) -> [String; N] {
        let mut all = UnfinishedMessages::default();
        events.map(|event| {
            all.apply(&event, Duration::ZERO);
            all.of(ROOM).iter().map(|one| one.message.text.as_str()).collect()
        })
    }

    #[test]
    fn a_text_shrinks_only_with_a_new_version() {
        let events =
            [whole(1, "a"), add("bc"), opened(), add("x"), whole(1, "a"), add("b"), add("cd"), whole(2, "a")];
        assert_eq!(texts(events), ["a", "abc", "abc", "abc", "abc", "abc", "abcd", "a"]);
    }

    #[test]
    fn an_older_version_and_its_additions_are_ignored() {
        let events = [whole(2, "a"), whole(1, "old"), add("er"), whole(2, "ab"), add("c")];
        assert_eq!(texts(events), ["a", "a", "a", "ab", "abc"]);
    }

    #[test]
    fn only_an_entry_of_its_author_replaces_a_message_and_late_frames_are_ignored() {
        let other = UserId::from_u128(4);
        let events =
            [whole(1, "a"), marked(1, other), whole(1, "ab"), marked(2, BOT), whole(1, "ab"), add("c")];
        assert_eq!(texts(events), ["a", "a", "ab", "", "", ""]);
    }

    #[test]
    fn an_ended_message_stays_until_the_position_reaches_its_entry() {
        let gap = |upto| Event::Received(ServerFrame::Gap(Gap { room: ROOM, after: 0, upto }).into());
        assert_eq!(texts([whole(1, "a"), end(Some(5)), gap(4), gap(5)]), ["a", "a", "a", ""]);
        assert_eq!(texts([whole(1, "a"), gap(5), end(Some(5))]), ["a", "a", ""]);
    }

    #[test]
    fn a_message_that_cannot_be_followed_is_removed_at_once() {
        let closed = Event::Received(ServerFrame::Closed(Closed { id: None, room: ROOM, code: None }).into());
        for event in [end(None), closed, Event::Missed(1), Event::Encrypted(ROOM)] {
            assert_eq!(texts([whole(1, "a"), event, add("c")]), ["a", "", ""]);
        }
    }

    #[test]
    fn a_message_expires_unless_it_is_repeated_after_a_reconnect() {
        for (last, expires) in [(add("b"), true), (whole(1, "ab"), false)] {
            let mut all = UnfinishedMessages::default();
            [whole(1, "a"), opened(), last].iter().for_each(|event| all.apply(event, Duration::ZERO));
            assert!(!all.expire(REPEAT_WITHIN / 2));
            assert_eq!((all.expire(REPEAT_WITHIN), all.of(ROOM).is_empty()), (expires, expires));
        }
    }
}
