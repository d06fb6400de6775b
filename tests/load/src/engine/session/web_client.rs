//! A session that behaves like the web client: one room is open, and the others are only in the room list.
//!
//! It asks for a view, and sends `typing` before its messages and read marks in the open room. The intervals are those of `client-web/sdk`.

use protocol::{
    ClientFrame, RoomId, Seq,
    client::{Read, Typing, Watch},
    view::ViewChanges,
};
use rand::{RngExt, rngs::SmallRng};
use serde_json::json;
use web_page::{PROFILE, WebPage, view_request};

use super::{UserSession, joined_room::JoinedRoom};
use crate::engine::{
    frame_socket::encode,
    scan::{self, MessageFormat},
};

/// Microseconds from an unread entry to the `read` frame, which covers all entries until then.
const READ_AFTER: u64 = 300_000;
/// The least time between two `read` frames. The server stores read marks once a second.
const READ_EVERY: u64 = 1_000_000;
/// Least microseconds between two `typing` frames.
const TYPING_EVERY: u64 = 3_000_000;
/// Frames that the web client only displays.
const DISPLAYED: [&str; 5] = ["typing", "presence", "read_mark", "changed", "latest"];

/// What such a session needs in addition.
#[derive(Debug)]
pub(crate) struct WebClient {
    pub(crate) page: WebPage,
    /// The indices of the rooms that are not open.
    closed: Vec<usize>,
    /// Whether the view of the present connection is complete.
    has_snapshot: bool,
    /// The read mark in the open room.
    read_seq: Seq,
    read_due: Option<u64>,
    read_not_before: u64,
    typing_not_before: u64,
}

impl WebClient {
    /// The text of a frame. `identify` asks for the frames that the web client asks for.
    pub(super) fn encode(frame: &ClientFrame) -> String {
        if !matches!(frame, ClientFrame::Identify(_)) {
            return encode(frame);
        }
        let mut identify = json!(frame);
        for feature in PROFILE["connect"]
            .iter()
            .filter_map(|line| line.strip_prefix("identify "))
            .flat_map(str::split_whitespace)
        {
            identify[feature] = true.into();
        }
        identify["view"] = json!(view_request());
        identify.to_string()
    }

    pub(super) fn add_room(&mut self, index: usize) {
        self.closed.push(index);
    }

    pub(super) fn remove_any_room(&mut self, random: &mut SmallRng) -> Option<usize> {
        let count = self.closed.len();
        (count > 0).then(|| self.closed.swap_remove(random.random_range(0..count)))
    }

    pub(super) fn closed_rooms(&self) -> impl Iterator<Item = usize> {
        self.closed.iter().copied()
    }

    pub(super) fn connecting(&mut self) {
        self.has_snapshot = false;
    }

    /// Takes a part of the snapshot. After the last one, the client watches the users that it shows.
    pub(super) fn snapshot(&mut self, changes: &ViewChanges) -> Option<ClientFrame> {
        self.read_seq = self.read_seq.max(self.page.show(changes).unwrap_or(0));
        self.has_snapshot = changes.complete;
        changes.complete.then(|| ClientFrame::Watch(Watch { users: self.page.users() }))
    }

    /// The frame that precedes a message, unless one was sent a moment ago.
    pub(super) fn typing(&mut self, room: RoomId, now: u64) -> Option<ClientFrame> {
        (now >= self.typing_not_before).then(|| {
            self.typing_not_before = now + TYPING_EVERY;
            ClientFrame::Typing(Typing { room })
        })
    }

    /// When the next read mark is due.
    pub(super) fn next_due(&self) -> Option<u64> {
        self.read_due
    }

    /// Whether a new entry in the open room has to start the timer for a read mark.
    pub(super) fn has_no_read_due(&self) -> bool {
        self.read_due.is_none()
    }

    /// Whether a frame needs no reaction. It is not parsed then.
    pub(super) fn consumes(&self, payload: &[u8]) -> bool {
        let is_displayed = |kind: &[u8]| DISPLAYED.iter().any(|known| known.as_bytes() == kind);
        scan::kind(payload).is_some_and(|kind| is_displayed(kind) || (kind == b"view" && self.has_snapshot))
    }

    /// The read mark, if it is due. The user's own message marks everything up to it as read.
    fn read(&mut self, open: &JoinedRoom, now: u64) -> Option<ClientFrame> {
        self.read_seq = self.read_seq.max(open.newest_own);
        let Some((seq, _)) = open.stream.position().filter(|(seq, _)| *seq > self.read_seq) else {
            self.read_due = None;
            return None;
        };
        if *self.read_due.get_or_insert(self.read_not_before.max(now + READ_AFTER)) > now {
            return None;
        }
        (self.read_seq, self.read_due, self.read_not_before) = (seq, None, now + READ_EVERY);
        Some(ClientFrame::Read(Read { room: open.stream.room, seq, thread: None }))
    }
}

impl UserSession {
    /// For a user of the web client in these rooms, who has the one at `open` open.
    pub(crate) fn web_client(
        user: u32,
        format: MessageFormat,
        rooms: &[(usize, RoomId)],
        open: usize,
    ) -> Self {
        let mut closed = rooms.to_vec();
        let open = closed.swap_remove(open);
        let web = WebClient {
            page: WebPage::new(open.1),
            closed: closed.into_iter().map(|(index, _)| index).collect(),
            has_snapshot: false,
            read_seq: 0,
            read_due: None,
            read_not_before: 0,
            typing_not_before: 0,
        };
        Self { web: Some(web), ..Self::new(user, format, &[open]) }
    }

    /// The requests before a connection are answered.
    pub(crate) fn page_loaded(&mut self, page: WebPage) {
        if let Some(web) = &mut self.web {
            web.page = page;
        }
    }

    /// Queues the read mark, if it is due.
    pub(super) fn queue_web_frames(&mut self, now: u64) {
        let Some(web) = &mut self.web else { return };
        self.requests.extend(self.rooms.first().and_then(|open| web.read(open, now)));
    }
}

#[cfg(test)]
mod tests;
