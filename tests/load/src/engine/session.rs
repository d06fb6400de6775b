//! The client of one simulated user, without socket or clock: received frames and actions go in, frames to send come out.

mod joined_room;
mod peer;
mod web_client;

use std::collections::BTreeMap;
use std::time::Duration;

use client::send_queue::{SendQueue, Verdict};
use protocol::{
    ClientFrame, Encoding, RoomId, ServerFrame, WriterId,
    client::{History, HistoryFrom, Identify, Open, Ping, Refresh, RequestId, Resume},
    limits::{PAGE_DEFAULT, PAGE_ENTRIES, WINDOW_SENDS},
    server,
};
use rand::{RngExt, rngs::SmallRng, seq::IndexedRandom};

use super::{
    frame_socket::{ROOKERY_PATH, encode},
    order_checker::OrderChecker,
    run_stats::{LatencyKind, RunStats},
    scan::{self, MessageFormat, MessageStamp},
    stream::StreamPhase,
};
use joined_room::JoinedRoom;
pub(crate) use peer::PeerAdapter;
use web_client::WebClient;

/// Name and version in `identify`, for operators.
const NAME: &str = concat!("rookery-load/", env!("CARGO_PKG_VERSION"));

/// What all users record into.
#[derive(Debug)]
pub(crate) struct RunRecorder {
    pub(crate) checker: OrderChecker,
    pub(crate) stats: RunStats,
}

/// What a user does with each delivery.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Checks {
    /// Checks its order, and records its latency.
    All,
    /// Checks its order: for users who have stopped reading for a while.
    WithoutLatency,
    /// Checks only that sequence numbers are consecutive, unless an own message is on its way. With all checks on all users, the
    /// clients of a saturated server would use more CPU than the server.
    SequenceOnly,
}

/// Why a connection ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ConnectionEnd {
    /// The user disconnects, and reconnects after this time.
    Away(Duration),
    /// The connection was lost, or has an error that only a new one can solve.
    Lost,
}

/// The client of one user, over all its connections. Times are microseconds since the start of the run.
#[derive(Debug)]
pub(crate) struct UserSession {
    /// The number of the user.
    pub(crate) user: u32,
    format: MessageFormat,
    pub(crate) checks: Checks,
    /// For a server other than Rookery.
    pub(crate) peer: Option<PeerAdapter>,
    /// For a user who behaves like the web client.
    pub(crate) web: Option<WebClient>,
    /// The open rooms.
    rooms: Vec<JoinedRoom>,
    /// Requests without an answer.
    pending_requests: Vec<PendingRequest>,
    /// Frames that are sent next.
    requests: Vec<ClientFrame>,
    last_id: RequestId,
    /// When the current connection was started, until all rooms are open.
    connecting_since: Option<u64>,
    /// Set when the current connection has to end.
    pub(crate) end: Option<ConnectionEnd>,
}

/// A request, and when it was sent.
#[derive(Debug)]
struct PendingRequest {
    id: RequestId,
    at: u64,
    purpose: RequestPurpose,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RequestPurpose {
    Ping,
    Page,
    /// A page that fills a gap.
    Gap(RoomId),
}

impl UserSession {
    /// For a user in these rooms.
    pub(crate) fn new(user: u32, format: MessageFormat, rooms: &[(usize, RoomId)]) -> Self {
        Self {
            user,
            format,
            checks: Checks::All,
            peer: None,
            web: None,
            rooms: rooms.iter().map(|(index, room)| JoinedRoom::new(*index, *room)).collect(),
            pending_requests: Vec::new(),
            requests: Vec::new(),
            last_id: 0,
            connecting_since: None,
            end: None,
        }
    }

    /// The path of the WebSocket.
    pub(crate) fn path(&self) -> String {
        self.peer.as_ref().map_or_else(|| ROOKERY_PATH.to_owned(), PeerAdapter::path)
    }

    /// A new connection: identifies the user and resumes all rooms.
    pub(crate) fn connect(&mut self, token: String, now: u64) {
        self.pending_requests.clear();
        self.requests.clear();
        (self.connecting_since, self.end) = (Some(now), None);
        let mut resume = BTreeMap::new();
        for joined in &mut self.rooms {
            if let Some((after, incarnation)) = joined.stream.position() {
                joined.stream.phase = StreamPhase::Opening;
                let incarnation = Some(incarnation);
                resume.insert(joined.stream.room, Resume { after, open: true, incarnation, check: None });
            }
        }
        let (id, client) = (Some(self.next_id()), Some(NAME.to_owned()));
        let identify = Identify { id, token: Some(token), client, resume, ..Identify::default() };
        self.requests.push(ClientFrame::Identify(Box::new(identify)));
        let fresh = self.rooms.iter().filter(|joined| joined.stream.position().is_none());
        for room in fresh.map(|joined| joined.stream.room).collect::<Vec<_>>() {
            self.open(room);
        }
        self.web.iter_mut().for_each(WebClient::connecting);
        if self.peer.as_ref().is_some_and(PeerAdapter::has_no_handshake) {
            self.subscribed();
        }
    }

    /// The connection is gone.
    pub(crate) fn lost(&mut self, now: u64, recorder: &mut RunRecorder) {
        self.rooms.iter_mut().for_each(|joined| joined.apply(SendQueue::lost, now, recorder));
    }

    /// The payloads to send now.
    pub(crate) fn outgoing(&mut self, now: u64) -> Vec<String> {
        self.queue_web_frames(now);
        let frames: Vec<ClientFrame> = std::iter::from_fn(|| self.next_frame(now)).collect();
        match &mut self.peer {
            Some(peer) => peer.translate(&frames),
            None if self.web.is_some() => frames.iter().map(WebClient::encode).collect(),
            None => frames.iter().map(encode).collect(),
        }
    }

    fn next_frame(&mut self, now: u64) -> Option<ClientFrame> {
        if !self.requests.is_empty() {
            return Some(self.requests.remove(0));
        }
        let in_flight: usize = self.rooms.iter().map(|joined| joined.sends.in_flight()).sum();
        if in_flight >= WINDOW_SENDS {
            return None;
        }
        self.rooms.iter_mut().filter(|joined| joined.sends_not_before <= now).find_map(JoinedRoom::next_send)
    }

    /// When a refused message may be sent again, or the web client has a frame to send.
    pub(crate) fn next_send_at(&self, now: u64) -> Option<u64> {
        let waiting = self.rooms.iter().filter(|joined| joined.sends.len() > joined.sends.in_flight());
        let again = waiting.map(|joined| joined.sends_not_before).filter(|at| *at > now);
        again.chain(self.web.as_ref().and_then(WebClient::next_due)).min()
    }

    /// Whether another message may be sent. Otherwise messages that are due wait, and their latency grows.
    pub(crate) fn can_send(&self) -> bool {
        self.end.is_none() && self.rooms.iter().map(|joined| joined.sends.len()).sum::<usize>() < WINDOW_SENDS
    }

    /// Own messages that have not come back yet.
    pub(crate) fn on_their_way(&self) -> usize {
        self.rooms.iter().map(|joined| joined.on_their_way.len()).sum()
    }

    /// Sends a message, which was due at `at`, to one of the user's open rooms.
    pub(crate) fn send(&mut self, at: u64, random: &mut SmallRng, recorder: &mut RunRecorder) {
        let live: Vec<usize> = self.live().collect();
        let Some(joined) = live.choose(random).map(|index| &mut self.rooms[*index]) else { return };
        self.requests.extend(self.web.as_mut().and_then(|web| web.typing(joined.stream.room, at)));
        joined.push(MessageStamp { at, message: recorder.checker.sent(self.user) }, &self.format);
        recorder.stats.count(joined.stream.room_index, |counts| counts.sent += 1);
    }

    /// Reads a random page in one of the user's rooms.
    pub(crate) fn read_history(&mut self, at: u64, random: &mut SmallRng) {
        let live: Vec<usize> = self.live().collect();
        let Some(stream) = live.choose(random).map(|index| &self.rooms[*index].stream) else { return };
        let (room, newest) = (stream.room, stream.position().map_or(1, |(at, _)| at + 1));
        let from = HistoryFrom::Before(random.random_range(1..=newest));
        self.request_page(RequestPurpose::Page, at, room, from, PAGE_DEFAULT);
    }

    fn request_page(
        &mut self,
        purpose: RequestPurpose,
        at: u64,
        room: RoomId,
        from: HistoryFrom,
        limit: usize,
    ) {
        let (id, from, limit) = (self.request(purpose, at), Some(from), Some(limit as u32));
        self.requests.push(ClientFrame::History(History { id, room, from, limit }));
    }

    /// Sends a new access token.
    pub(crate) fn refresh(&mut self, token: String) {
        let id = self.next_id();
        self.requests.push(ClientFrame::Refresh(Refresh { id, token }));
    }

    /// Sends a ping.
    pub(crate) fn ping(&mut self, at: u64) {
        let id = Some(self.request(RequestPurpose::Ping, at));
        self.requests.push(ClientFrame::Ping(Ping { id }));
    }

    fn live(&self) -> impl Iterator<Item = usize> {
        let rooms = self.rooms.iter().enumerate();
        rooms.filter(|(_, joined)| joined.stream.phase == StreamPhase::Open).map(|(index, _)| index)
    }

    /// The rooms of the user, including those that are being left.
    pub(crate) fn rooms(&self) -> impl Iterator<Item = usize> {
        let closed = self.web.iter().flat_map(WebClient::closed_rooms);
        self.rooms.iter().map(|joined| joined.stream.room_index).chain(closed)
    }

    /// The user has joined a room. The web client keeps it closed.
    pub(crate) fn joined(&mut self, index: usize, room: RoomId) {
        if let Some(web) = &mut self.web {
            return web.add_room(index);
        }
        self.rooms.push(JoinedRoom::new(index, room));
        self.open(room);
    }

    /// Chooses a room to leave, in which no message waits for an answer. The web client leaves only closed rooms.
    pub(crate) fn start_leaving(&mut self, random: &mut SmallRng) -> Option<usize> {
        if let Some(web) = &mut self.web {
            return web.remove_any_room(random);
        }
        let live: Vec<usize> = self.live().filter(|index| self.rooms[*index].sends.is_empty()).collect();
        let stream = &mut self.rooms[*live.choose(random)?].stream;
        stream.phase = StreamPhase::Leaving;
        Some(stream.room_index)
    }

    /// The user has left a room; the server closes it.
    pub(crate) fn left(&mut self, index: usize) {
        self.rooms.retain(|joined| joined.stream.room_index != index);
    }

    fn room(&mut self, room: RoomId) -> Option<&mut JoinedRoom> {
        self.rooms.iter_mut().find(|joined| joined.stream.room == room)
    }

    fn open(&mut self, room: RoomId) {
        let id = self.next_id();
        self.requests.push(ClientFrame::Open(Open {
            id,
            room,
            after: None,
            incarnation: None,
            check: None,
            messages: None,
            thread: None,
        }));
    }

    fn next_id(&mut self) -> RequestId {
        self.last_id += 1;
        self.last_id
    }

    fn request(&mut self, purpose: RequestPurpose, at: u64) -> RequestId {
        let id = self.next_id();
        self.pending_requests.push(PendingRequest { id, at, purpose });
        id
    }

    /// Whether the user is connected and all rooms are open.
    pub(crate) fn is_ready(&self) -> bool {
        self.last_id > 0 && self.connecting_since.is_none()
    }

    /// Whether all entries were received and all messages are answered. Only Rookery's rooms have a known end.
    pub(crate) fn is_settled(&self, checker: &OrderChecker) -> bool {
        let is_settled = |joined: &JoinedRoom| {
            let head = checker.head(joined.stream.room_index);
            match joined.stream.phase {
                StreamPhase::Opening => false,
                StreamPhase::Open => joined.sends.is_empty() && joined.stream.behind(head) == 0,
                StreamPhase::Leaving => true,
            }
        };
        self.peer.is_some() || self.rooms.iter().all(is_settled)
    }

    /// Counts entries that were not received.
    pub(crate) fn count_missing(&self, recorder: &mut RunRecorder) {
        for JoinedRoom { stream, .. } in
            self.rooms.iter().filter(|joined| joined.stream.phase != StreamPhase::Leaving)
        {
            let behind = stream.behind(recorder.checker.head(stream.room_index));
            recorder.stats.missing(stream.room_index, behind, "at the end of the run");
        }
    }

    /// Handles a payload. Returns whether there may be something to do.
    pub(crate) fn receive(&mut self, payload: &[u8], now: u64, recorder: &mut RunRecorder) -> bool {
        if self.peer.is_some() {
            return self.receive_from_peer(payload, now, recorder);
        }
        if let Some((name, rest)) = scan::entries(payload) {
            // None, if the room was left a moment ago.
            let joined = self.rooms.iter_mut().find(|joined| joined.stream.name == *name);
            let has_own = joined.is_some_and(|joined| joined.entries(rest, now, self.checks, recorder));
            return has_own || self.web.as_ref().is_some_and(WebClient::has_no_read_due);
        }
        if self.web.as_ref().is_some_and(|web| web.consumes(payload)) {
            return false;
        }
        match Encoding::Json.decode_server(payload) {
            Ok(frame) => self.handle_frame(frame, now, recorder),
            Err(error) => recorder.stats.error(|| format!("a frame can't be decoded: {error}")),
        }
        true
    }

    fn handle_frame(&mut self, frame: ServerFrame, now: u64, recorder: &mut RunRecorder) {
        match frame {
            ServerFrame::Welcome(_) => self.check_ready(now, recorder),
            ServerFrame::Opened(opened) => self.opened(&opened, now, recorder),
            ServerFrame::Closed(closed) => self.closed(&closed, recorder),
            ServerFrame::Gap(gap) => self.gap(&gap, now, recorder),
            ServerFrame::Page(page) => self.paged(&page, now, recorder),
            ServerFrame::View(changes) => {
                self.requests.extend(self.web.as_mut().and_then(|web| web.snapshot(&changes)))
            }
            ServerFrame::Ack(ack) => {
                self.answered(ack.room, ack.writer, now, recorder, |sends| sends.acked(ack));
            }
            ServerFrame::Refused(refused) => {
                recorder.stats.counts.refused += 1;
                self.answered(refused.room, refused.writer, now, recorder, |sends| sends.refused(&refused));
            }
            ServerFrame::Pong(pong) => {
                if let Some(PendingRequest { at, .. }) = self.take_request(pong.id) {
                    recorder.stats.record(LatencyKind::Ping, now.saturating_sub(at));
                }
            }
            ServerFrame::Reset(reset) => {
                recorder.stats.error(|| format!("a position was reset: {reset:?}"));
            }
            ServerFrame::Error(error) => {
                self.failed(recorder, || format!("the server says {:?}: {}", error.code, error.message));
                self.take_request(error.id);
            }
            _ => {}
        }
    }

    /// Counts an error from the server. If it concerns the opening of rooms, the next connection repeats that.
    fn failed(&mut self, recorder: &mut RunRecorder, what: impl FnOnce() -> String) {
        recorder.stats.error(what);
        if self.connecting_since.is_some() {
            self.end = Some(ConnectionEnd::Lost);
        }
    }

    fn take_request(&mut self, id: Option<RequestId>) -> Option<PendingRequest> {
        let index = self.pending_requests.iter().position(|pending| Some(pending.id) == id)?;
        Some(self.pending_requests.swap_remove(index))
    }

    fn opened(&mut self, opened: &server::Opened, now: u64, recorder: &mut RunRecorder) {
        let Some(joined) = self.room(opened.room) else {
            return;
        };
        let missing = joined.stream.opened(opened.after, opened.head, opened.incarnation);
        recorder.stats.missing(joined.stream.room_index, missing, "after a resume");
        self.request_gap(opened.room, now);
        self.check_ready(now, recorder);
    }

    /// Records the latency of connecting once all rooms are open.
    fn check_ready(&mut self, now: u64, recorder: &mut RunRecorder) {
        let is_whole = self.rooms.iter().all(|joined| joined.stream.phase != StreamPhase::Opening);
        if let Some(since) = self.connecting_since.take_if(|_| is_whole) {
            recorder.stats.record(LatencyKind::Entry, now.saturating_sub(since));
        }
    }

    fn closed(&mut self, closed: &server::Closed, recorder: &mut RunRecorder) {
        let Some(index) = self.rooms.iter().position(|joined| joined.stream.room == closed.room) else {
            return;
        };
        let joined = self.rooms.swap_remove(index);
        if let Some(code) = closed.code.filter(|_| joined.stream.phase != StreamPhase::Leaving) {
            recorder.stats.error(|| format!("room {} was closed: {code:?}", joined.stream.room_index));
        }
    }

    fn gap(&mut self, gap: &server::Gap, now: u64, recorder: &mut RunRecorder) {
        let Some(joined) = self.room(gap.room) else {
            return;
        };
        let missing = joined.stream.gap(gap.after, gap.upto);
        recorder.stats.missing(joined.stream.room_index, missing, "before a gap");
        self.request_gap(gap.room, now);
    }

    /// Requests the next page of a gap, if there is one and no request is pending.
    fn request_gap(&mut self, room: RoomId, now: u64) {
        let Some(after) = self.room(room).and_then(|joined| joined.stream.next_gap()) else { return };
        if self.pending_requests.iter().any(|pending| pending.purpose == RequestPurpose::Gap(room)) {
            return;
        }
        self.request_page(RequestPurpose::Gap(room), now, room, HistoryFrom::After(after), PAGE_ENTRIES);
    }

    fn paged(&mut self, page: &server::Page, now: u64, recorder: &mut RunRecorder) {
        let Some(pending) = self.take_request(page.id) else { return };
        if matches!(pending.purpose, RequestPurpose::Page) {
            return recorder.stats.record(LatencyKind::Page, now.saturating_sub(pending.at));
        }
        let Some(joined) = self.room(page.room) else {
            return;
        };
        for entry in &page.entries {
            joined.filled(entry, now, recorder);
        }
        if page.entries.is_empty() {
            return recorder.stats.error(|| "the page for a gap is empty".to_owned());
        }
        self.request_gap(page.room, now);
    }

    fn answered(
        &mut self,
        room: RoomId,
        writer: WriterId,
        now: u64,
        recorder: &mut RunRecorder,
        handle: impl FnOnce(&mut SendQueue) -> Verdict,
    ) {
        if let Some(joined) = self.room(room).filter(|joined| joined.sends.writer() == writer) {
            joined.apply(handle, now, recorder);
        }
    }
}

#[cfg(test)]
mod tests;
