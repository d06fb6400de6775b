//! A session that behaves like the web client: one room is open, and the others are only in the room list.
//!
//! It sends `typing` before its messages, read marks in the open room, and requests for the previews of closed rooms. The intervals and
//! limits are those of `client-web/sdk`.

use std::collections::BTreeMap;

use protocol::{
    ClientFrame, RoomId, Seq,
    client::{History, Read, Resume, Typing, Watch},
    server::Head,
};
use rand::{RngExt, rngs::SmallRng};
use serde_json::json;
use web_page::{PROFILE, WebPage};

use super::{RequestPurpose, UserSession, joined_room::JoinedRoom};
use crate::engine::{
    frame_socket::encode,
    scan::{self, MessageFormat},
};

/// Microseconds from an unread entry to the `read` frame, which covers all entries until then.
const READ_AFTER: u64 = 300_000;
/// The least time between two `read` frames. The server stores read marks once a second.
const READ_EVERY: u64 = 1_000_000;
/// Microseconds before each request for a preview.
const PREVIEW_AFTER: u64 = 200_000;
/// Least microseconds between two `typing` frames.
const TYPING_EVERY: u64 = 3_000_000;
/// Least and most entries of a preview. In between, it has twice as many as are new.
const PREVIEW_ENTRIES: (u64, u64) = (10, 100);
/// Frames that the web client only displays.
const DISPLAYED: [&str; 5] = ["typing", "presence", "read_mark", "changed", "totals"];

/// What such a session needs in addition.
#[derive(Debug)]
pub(crate) struct WebClient {
    pub(crate) page: WebPage,
    closed: Vec<ClosedRoom>,
    /// The read mark in the open room.
    read_seq: Seq,
    read_due: Option<u64>,
    read_not_before: u64,
    preview_due: Option<u64>,
    typing_not_before: u64,
}

#[derive(Debug)]
struct ClosedRoom {
    index: usize,
    room: RoomId,
    /// Unknown until the room list or `heads` names it.
    head: Option<Seq>,
    /// The newest entry that was received or requested.
    previewed: Seq,
    /// When the preview became outdated.
    outdated_at: Option<u64>,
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
        identify.to_string()
    }

    pub(super) fn add_room(&mut self, index: usize, room: RoomId) {
        self.closed.push(ClosedRoom { index, room, head: None, previewed: 0, outdated_at: None });
    }

    pub(super) fn remove_any_room(&mut self, random: &mut SmallRng) -> Option<usize> {
        let count = self.closed.len();
        (count > 0).then(|| self.closed.swap_remove(random.random_range(0..count)).index)
    }

    pub(super) fn closed_rooms(&self) -> impl Iterator<Item = usize> {
        self.closed.iter().map(|closed| closed.index)
    }

    fn closed_room(&mut self, room: RoomId) -> Option<&mut ClosedRoom> {
        self.closed.iter_mut().find(|closed| closed.room == room)
    }

    /// The positions of the closed rooms, for `identify`.
    pub(super) fn resume(&self) -> BTreeMap<RoomId, Resume> {
        let position = |after| Resume { after, open: false, incarnation: None, check: None };
        self.closed.iter().filter_map(|closed| Some((closed.room, position(closed.head?)))).collect()
    }

    pub(super) fn watch(&self) -> ClientFrame {
        ClientFrame::Watch(Watch { users: self.page.users() })
    }

    /// The frame that precedes a message, unless one was sent a moment ago.
    pub(super) fn typing(&mut self, room: RoomId, now: u64) -> Option<ClientFrame> {
        (now >= self.typing_not_before).then(|| {
            self.typing_not_before = now + TYPING_EVERY;
            ClientFrame::Typing(Typing { room })
        })
    }

    /// When the next read mark or preview is due.
    pub(super) fn next_due(&self) -> Option<u64> {
        self.read_due.into_iter().chain(self.preview_due).min()
    }

    /// Whether a new entry in the open room has to start the timer for a read mark.
    pub(super) fn has_no_read_due(&self) -> bool {
        self.read_due.is_none()
    }

    /// Handles `latest` and the frames that need no reaction, without parsing them. Returns whether the payload is one of these.
    pub(super) fn consumes(&mut self, payload: &[u8]) -> bool {
        if let Some((room, newest)) = scan::latest(payload) {
            self.previewed(room, newest);
            return true;
        }
        scan::kind(payload).is_some_and(|kind| DISPLAYED.iter().any(|known| known.as_bytes() == kind))
    }

    /// The entries of a closed room up to `seq` have arrived.
    pub(super) fn previewed(&mut self, room: RoomId, seq: Seq) {
        let Some(closed) = self.closed_room(room) else { return };
        closed.previewed = closed.previewed.max(seq);
        if closed.head <= Some(closed.previewed) {
            closed.outdated_at = None;
        }
    }

    pub(super) fn heads(&mut self, heads: &[Head], now: u64) {
        for Head { room, head, .. } in heads {
            let Some(closed) = self.closed_room(*room) else { continue };
            // The response to a join has the preview.
            if closed.head.replace(*head).is_none() {
                closed.previewed = closed.previewed.max(*head);
            }
            if *head > closed.previewed {
                closed.outdated_at.get_or_insert(now);
                self.preview_due.get_or_insert(now + PREVIEW_AFTER);
            }
        }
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

    /// The room whose preview is due, and the number of entries to request.
    fn preview(&mut self, now: u64) -> Option<(RoomId, u32)> {
        self.preview_due.take_if(|due| *due <= now)?;
        let outdated = || self.closed.iter().filter(|closed| closed.outdated_at.is_some());
        self.preview_due = (outdated().count() > 1).then_some(now + PREVIEW_AFTER);
        let oldest = outdated().min_by_key(|closed| closed.outdated_at)?;
        let (room, head) = (oldest.room, oldest.head?);
        let limit = (2 * head.saturating_sub(oldest.previewed)).clamp(PREVIEW_ENTRIES.0, PREVIEW_ENTRIES.1);
        self.previewed(room, head);
        Some((room, limit as u32))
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
        let mut web = WebClient {
            page: WebPage::new(open.1),
            closed: Vec::new(),
            read_seq: 0,
            read_due: None,
            read_not_before: 0,
            preview_due: None,
            typing_not_before: 0,
        };
        closed.into_iter().for_each(|(index, room)| web.add_room(index, room));
        Self { web: Some(web), ..Self::new(user, format, &[open]) }
    }

    /// The requests before a connection are answered. Known heads stay, because the web client resumes before it reloads the list.
    pub(crate) fn page_loaded(&mut self, page: WebPage) {
        let Some(web) = &mut self.web else { return };
        for listed in &page.rooms {
            if let Some(closed) = web.closed_room(listed.id).filter(|closed| closed.head.is_none()) {
                (closed.head, closed.previewed) = (Some(listed.head), listed.head);
            } else if self.rooms.iter().any(|open| open.stream.room == listed.id) {
                web.read_seq = web.read_seq.max(listed.read_seq);
            }
        }
        web.page = page;
    }

    /// Queues the read mark and the request for a preview, if they are due.
    pub(super) fn queue_web_frames(&mut self, now: u64) {
        let Some(web) = &mut self.web else { return };
        self.requests.extend(self.rooms.first().and_then(|open| web.read(open, now)));
        if let Some((room, limit)) = web.preview(now) {
            let id = self.request(RequestPurpose::Preview, now);
            self.requests.push(ClientFrame::History(History { id, room, from: None, limit: Some(limit) }));
        }
    }
}

#[cfg(test)]
mod tests;
