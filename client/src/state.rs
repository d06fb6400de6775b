//! The client's state machine, without socket or clock: received frames and the time go in, frames to send come out.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use protocol::{
    Body, ClientFrame, Entry, ErrorCode, Incarnation, Kind, Millis, RoomId, Seq, UserId, WriterId,
    client::{Close, History, HistoryFrom, Identify, Open, Refresh, RequestId, Resume, Send},
    entry::BodyError,
    limits::{self, Limits},
    view::ViewRequest,
};

use crate::{
    error::{ConnectError, WaitError},
    events::{Ending, Event, EventSender},
    inbox::Inbox,
    observe::{Observed, Observer},
    pacer::{Pacer, RateKind},
    pending::Unsettled,
    queue_file::Content,
    record::{Outcome, Record, Seen},
    send_queue::{SendQueue, Settled, Verdict},
};

/// Longest trace context that is sent; one of the present version has 55 bytes.
const TRACEPARENT_BYTES: usize = 256;

/// Requests of the application that wait for the connection. Further ones are refused.
const REQUESTS: usize = 64;

/// Everything that one client knows.
#[derive(Default)]
pub(crate) struct ClientState {
    pub(crate) record: Record,
    user: UserId,
    /// The first writer; each retired one is replaced by the id after it.
    writer: WriterId,
    retired: u128,
    rooms: BTreeMap<RoomId, RoomState>,
    limits: Limits,
    pacer: Pacer,
    is_connected: bool,
    /// Why the last attempt to connect has failed.
    connect_error: Option<ConnectError>,
    /// Why there will be no more connection.
    ending: Option<Ending>,
    last_request: RequestId,
    /// The room that sent last: rooms take turns.
    last_served: Option<RoomId>,
    /// Frames that the application sends itself.
    requests: VecDeque<ClientFrame>,
    pub(crate) observer: Option<Observer>,
    pub(crate) events: EventSender,
    pub(crate) has_paged_room_list: bool,
    pub(crate) wants_streamed: bool,
    pub(crate) view: Option<ViewRequest>,
    /// Set for clients that list their unanswered messages. Those don't record what they receive.
    unsettled: Option<Unsettled>,
    encryption: Option<encrypted::EncryptionState>,
}

struct RoomState {
    sends: SendQueue,
    sealing: sealing::RoomSealing,
    /// What the queue file has of it: the numbering, and the highest number in it.
    saved: (u64, u64),
    sends_not_before: Duration,
    /// The application wants the room open.
    wanted: bool,
    /// Why it is not wanted any more.
    closed: Option<WaitError>,
    stream: StreamState,
    opens_not_before: Duration,
    /// The last received entry, from which the room is resumed.
    position: Option<(Seq, Incarnation)>,
    /// The sequence number and time of the newest entry that was received of this log: the check value of a position there.
    newest: Option<(Seq, Millis)>,
    /// Such a room needs no check value: its incarnation changes with every restart.
    is_ephemeral: bool,
    /// Gaps that the server named and that pages have not filled yet: the last entry before, and the last one inside.
    gaps: Vec<(Seq, Seq)>,
    /// The request for a page that is under way.
    page: Option<RequestId>,
    /// Set when the application reads the entries itself; otherwise they go into the record.
    inbox: Option<Inbox>,
    /// The number of the reader that the inbox is for.
    reader: u64,
    /// For a reader beyond the limit of open rooms: `position` is from this connection, and `heads` frames move it.
    follows_heads: bool,
    /// The request for the head, which that begins with, and the highest head that was announced meanwhile.
    head_request: Option<(RequestId, Seq)>,
}

/// State of a room on the current connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StreamState {
    Closed,
    Opening { id: Option<RequestId>, after: Option<Seq> },
    Open,
    Closing,
}

impl RoomState {
    fn new(writer: WriterId) -> Self {
        Self {
            sends: SendQueue::new(writer),
            sealing: sealing::RoomSealing::default(),
            saved: (0, 0),
            sends_not_before: Duration::ZERO,
            wanted: false,
            closed: None,
            stream: StreamState::Closed,
            opens_not_before: Duration::ZERO,
            position: None,
            newest: None,
            is_ephemeral: false,
            gaps: Vec::new(),
            page: None,
            inbox: None,
            reader: 0,
            follows_heads: false,
            head_request: None,
        }
    }
}

impl ClientState {
    pub(crate) fn new(user: UserId, writer: WriterId) -> Self {
        let record = Record { user, ..Record::default() };
        Self { record, user, writer, ..Self::default() }
    }

    pub(crate) fn set_observer(&mut self, observer: Observer) {
        self.observer = Some(observer);
    }

    /// Queues a frame of the application. `false`: there is no connection, or too many wait.
    pub(crate) fn request(&mut self, frame: ClientFrame) -> bool {
        let is_taken = self.is_connected && self.requests.len() < REQUESTS;
        if is_taken {
            self.requests.push_back(frame);
        }
        is_taken
    }

    /// Tells the server of a new access token, before all else.
    pub(crate) fn refresh(&mut self, token: String) {
        self.requests.push_front(ClientFrame::Refresh(Refresh { id: 0, token }));
    }

    fn observe(&self, observed: Observed<'_>) {
        if let Some(observer) = &self.observer {
            observer.tell(observed);
        }
    }

    pub(crate) fn open(&mut self, room: RoomId) {
        let room = self.room(room);
        (room.wanted, room.closed) = (true, None);
    }

    /// Whether the room is open, or an `open` may be on its way.
    pub(crate) fn may_be_open(&self, room: RoomId) -> bool {
        self.rooms.get(&room).is_some_and(|room| room.wanted || room.stream != StreamState::Closed)
    }

    pub(crate) fn close(&mut self, room: RoomId) {
        self.room(room).give_up(None);
    }

    /// There will be no more connection.
    pub(crate) fn stop(&mut self, ending: Ending) {
        self.ending.get_or_insert(ending);
        self.events.end(ending);
    }

    pub(crate) fn ending(&self) -> Option<Ending> {
        self.ending
    }

    /// An attempt to connect has failed.
    pub(crate) fn connect_failed(&mut self, error: ConnectError) {
        self.events.send(|| Event::ConnectFailed(error.clone()));
        self.connect_error = Some(error);
    }

    pub(crate) fn connect_error(&self) -> Option<&ConnectError> {
        self.connect_error.as_ref()
    }

    /// Queues a message; returns its index in the record. One that every server would refuse is refused here: it gets no
    /// number, and nothing waits for it.
    pub(crate) fn send(&mut self, room: RoomId, kind: Kind, target: Option<Seq>, body: Body) -> usize {
        let outcome = refusal_of(&kind, target, &body).map_or(Outcome::Open, Outcome::Refused);
        let (writer, content) = (self.room(room).sends.writer(), Content { kind, target, body });
        // It gets its number when it is sent.
        let message = self.remember(room, writer, 0, &content, outcome);
        if let Some(unsettled) = &mut self.unsettled {
            unsettled.is_unsaved = true;
        }
        if outcome == Outcome::Open {
            let seen = self.position(room);
            let sends = &mut self.room(room).sends;
            sends.push(message, content.kind, target, content.body);
            sends.set_seen(seen);
        }
        message
    }

    /// Attaches a trace context to the message that was queued last in a room.
    pub(crate) fn trace(&mut self, room: RoomId, traceparent: &str) {
        let is_queued = self.record.messages.last().is_some_and(|message| message.outcome == Outcome::Open);
        if is_queued && traceparent.len() <= TRACEPARENT_BYTES {
            self.room(room).sends.follow(traceparent);
        }
    }

    /// Messages without an answer.
    pub(crate) fn unsettled(&self) -> usize {
        self.rooms.values().map(|room| room.sends.len()).sum()
    }

    /// Whether the server has accepted the current connection.
    pub(crate) fn is_connected(&self) -> bool {
        self.is_connected
    }

    /// The last received entry of a room.
    pub(crate) fn position(&self, room: RoomId) -> Option<Seq> {
        self.rooms.get(&room)?.position.map(|(seq, _)| seq)
    }

    /// Whether the room is open.
    pub(crate) fn is_live(&self, room: RoomId) -> bool {
        self.rooms.get(&room).is_some_and(|room| room.stream == StreamState::Open)
    }

    /// Whether entries are missing that the server has named in a `gap` and that were not fetched yet.
    pub(crate) fn has_gap(&self, room: RoomId) -> bool {
        self.rooms.get(&room).is_some_and(|room| !room.gaps.is_empty())
    }

    /// What the client is waiting for, as text.
    pub(crate) fn waiting(&self, now: Duration) -> String {
        let connection = match (self.ending, &self.connect_error) {
            (Some(ending), _) => format!("ended ({ending})"),
            (None, Some(error)) => format!("not connected ({error})"),
            (None, None) => if self.is_connected { "connected" } else { "not connected" }.to_owned(),
        };
        let rooms =
            self.rooms.iter().filter(|(_, room)| !room.sends.is_empty() || room.stream != StreamState::Open);
        let rooms: Vec<String> = rooms
            .map(|(key, RoomState { sends, stream, sends_not_before, gaps, .. })| {
                format!("{key}: {stream:?}, gaps {gaps:?}, sends not before {sends_not_before:?}, {sends:?}")
            })
            .collect();
        format!("{connection} at {now:?}; {}", rooms.join("; "))
    }

    /// The first frame of a connection: identifies the client, and resumes the open rooms.
    pub(crate) fn identify(&mut self, token: String, client: &str) -> ClientFrame {
        let mut resume = BTreeMap::new();
        for (id, room) in &mut self.rooms {
            let Some((after, incarnation)) = room.position.filter(|_| room.is_wanted_open()) else {
                continue;
            };
            if resume.len() < limits::OPEN_ROOMS {
                let check = room.check_value(after);
                resume.insert(*id, Resume { after, open: true, incarnation: Some(incarnation), check });
                room.stream = StreamState::Opening { id: None, after: Some(after) };
            }
        }
        let wants_previews = self.observer.as_ref().is_some_and(|observer| observer.wants_previews);
        let frame = ClientFrame::Identify(Box::new(Identify {
            token: Some(token),
            client: Some(client.to_owned()),
            resume,
            // `changed` announces new keys. During an update, the server may be of version 0.4.0.
            changes: self.encryption.is_some(),
            latest: wants_previews,
            previews: wants_previews,
            totals: self.has_paged_room_list,
            streamed: self.wants_streamed,
            view: self.view.clone().map(Box::new),
            ..Identify::default()
        }));
        self.observe(Observed::Sent(&frame));
        frame
    }

    /// The room's log has an entry with this sequence number and time.
    pub(crate) fn note_entry(&mut self, room: RoomId, seq: Seq, at: Millis) {
        let newest = &mut self.room(room).newest;
        *newest = Some(newest.filter(|(known, _)| *known > seq).unwrap_or((seq, at)));
    }

    /// The connection is gone.
    pub(crate) fn lost(&mut self, now: Duration) {
        self.is_connected = false;
        self.requests.clear();
        self.events.send(|| Event::Disconnected);
        self.observe(Observed::Lost);
        let ids: Vec<_> = self.rooms.keys().copied().collect();
        for id in ids {
            let room = self.room(id);
            (room.page, room.head_request, room.follows_heads) = (None, None, false);
            let was_used = std::mem::replace(&mut room.stream, StreamState::Closed) != StreamState::Closed;
            let verdict = room.sends.lost();
            if was_used {
                self.saw(id, Seen::Lost);
            }
            self.apply(id, verdict, now);
        }
    }

    /// The next frame to send. Call until there is none.
    pub(crate) fn next_frame(&mut self, now: Duration) -> Option<ClientFrame> {
        if !self.is_connected {
            return None;
        }
        let own = self.requests.pop_front_if(|frame| self.pacer.allows(RateKind::of(frame), now));
        let frame = own.or_else(|| self.next_request(now)).or_else(|| self.next_send(now))?;
        self.pacer.take(RateKind::of(&frame), now);
        self.observe(Observed::Sent(&frame));
        Some(frame)
    }

    /// When to call [`Self::next_frame`] again even if nothing arrives.
    pub(crate) fn due(&self, now: Duration) -> Option<Duration> {
        let rooms = self.rooms.values().flat_map(|room| [room.sends_not_before, room.opens_not_before]);
        rooms.chain(self.pacer.ready_times()).filter(|due| *due > now).min()
    }

    fn next_request(&mut self, now: Duration) -> Option<ClientFrame> {
        let id = self.last_request + 1;
        let is_full = self.rooms.values().filter(|room| room.stream != StreamState::Closed).count()
            >= self.limits.open_rooms;
        let frame = self
            .rooms
            .iter_mut()
            .find_map(|(key, room)| room.request(*key, id, is_full, &self.pacer, now))?;
        self.last_request = id;
        Some(frame)
    }

    fn next_send(&mut self, now: Duration) -> Option<ClientFrame> {
        if !self.pacer.allows(RateKind::Sends, now) {
            return None;
        }
        let queues = self.rooms.values().map(|room| &room.sends);
        let (count, bytes) = queues.fold((0, 0), |(count, bytes), queue| {
            (count + queue.in_flight(), bytes + queue.bytes_in_flight())
        });
        let fits = |room: &RoomState| {
            let next =
                room.sends.peek().filter(|next| self.encryption.is_none() || room.sealing.allows(next))?;
            let fits = count < self.limits.window_sends && bytes + next.bytes() <= self.limits.window_bytes;
            let is_saved = room.saved.0 == room.sends.numbering() && next.n <= room.saved.1;
            let fits = fits && (is_saved || !self.is_stored());
            (fits && room.sends_not_before <= now).then_some(())
        };
        // Rooms take turns, so that a busy one does not use up the window for all.
        let after = self.last_served.unwrap_or(RoomId::from_u128(0));
        let mut turns = self.rooms.iter().filter(|(key, _)| **key > after).chain(self.rooms.iter());
        let key = *turns.find(|(_, room)| fits(room).is_some())?.0;
        self.last_served = Some(key);
        let RoomState { sends, wanted, .. } = self.room(key);
        // The server would assume that the author has been shown all of a room that was opened later.
        let nothing_seen = wanted.then_some(0);
        let writer = sends.writer();
        let pending = sends.take()?;
        let (message, is_repeat) = (pending.message, pending.is_repeat());
        let send = Send {
            room: key,
            writer,
            n: pending.n,
            kind: pending.kind.clone(),
            target: pending.target,
            body: pending.wire_body().clone(),
            traceparent: pending.traceparent.clone().map(Box::new),
            seen: pending.seen.or(nothing_seen),
            is_keyed: false,
        };
        self.record.resends += u64::from(is_repeat);
        let message = &mut self.record.messages[message];
        (message.writer, message.n) = (writer, send.n);
        message.asked_at.get_or_insert(now);
        Some(ClientFrame::Send(send))
    }

    fn answered(
        &mut self,
        room: RoomId,
        writer: WriterId,
        now: Duration,
        handle: impl FnOnce(&mut SendQueue) -> Verdict,
    ) {
        let Some(sends) = self.rooms.get_mut(&room).map(|room| &mut room.sends) else { return };
        if sends.writer() == writer {
            let verdict = handle(sends);
            self.apply(room, verdict, now);
        }
    }

    fn apply(&mut self, key: RoomId, mut verdict: Verdict, now: Duration) {
        if verdict.retire {
            self.retired += 1;
            let writer = WriterId::from_u128(self.writer.as_u128().wrapping_add(self.retired));
            verdict.settled.extend(self.room(key).sends.retire(writer));
        }
        if let Some(wait_ms) = verdict.wait_ms {
            self.record.postponed += 1;
            self.room(key).sends_not_before = now + Duration::from_millis(wait_ms);
        }
        let numbering = self.room(key).sends.numbering();
        let is_changed = !verdict.settled.is_empty() || self.room(key).saved.0 != numbering;
        if let Some(unsettled) = &mut self.unsettled {
            unsettled.is_unsaved |= is_changed;
        }
        for settled in verdict.settled {
            let (message, outcome) = match settled {
                Settled::Acked { message, ack } => (message, Outcome::Acked(ack.seq)),
                Settled::Stored { message, seq } => (message, Outcome::Stored(seq)),
                Settled::Refused { message, code } => (message, Outcome::Refused(code)),
                Settled::Unknown { message } => (message, Outcome::Unknown),
            };
            if let Some(unsettled) = &mut self.unsettled {
                unsettled.settle(message, outcome);
            }
            self.events.send(|| Event::Answered { message, outcome });
            let message = &mut self.record.messages[message];
            message.outcome = outcome;
            message.settled_at = Some(now);
        }
    }

    /// Hands an entry to the application if it reads this room; otherwise records it.
    fn keep(&mut self, room: RoomId, entry: &Entry, seen: Seen) {
        self.note_entry(room, entry.seq, entry.at);
        match &mut self.room(room).inbox {
            Some(inbox) => inbox.push(entry.clone()),
            None => self.saw(room, seen),
        }
    }

    fn saw(&mut self, room: RoomId, seen: Seen) {
        if self.observer.is_some() || self.unsettled.is_some() {
            return self.observe(Observed::Seen(room, seen));
        }
        self.record.rooms.entry(room).or_default().push(seen);
    }

    fn room(&mut self, room: RoomId) -> &mut RoomState {
        self.rooms.entry(room).or_insert_with(|| RoomState::new(self.writer))
    }
}

impl RoomState {
    /// Whether the room should be open: the application wants it, and reads what arrives.
    fn is_wanted_open(&self) -> bool {
        self.wanted && !self.inbox.as_ref().is_some_and(Inbox::is_paused)
    }

    /// The check value of a position, if its entry is known.
    fn check_value(&self, after: Seq) -> Option<Millis> {
        self.newest.filter(|(seq, _)| *seq == after && !self.is_ephemeral).map(|(_, at)| at)
    }

    /// The room is not opened again until the application asks for it. `code`: why the server refuses it.
    fn give_up(&mut self, code: Option<ErrorCode>) {
        (self.wanted, self.closed) = (false, Some(WaitError::Closed(code)));
    }

    /// The next request that is due: `open`, `close`, or `history` to fill a gap. `is_full`: no further room can be opened.
    fn request(
        &mut self,
        room: RoomId,
        id: RequestId,
        is_full: bool,
        pacer: &Pacer,
        now: Duration,
    ) -> Option<ClientFrame> {
        if !pacer.allows(RateKind::Frames, now) {
            return None;
        }
        if !self.is_wanted_open() && self.stream == StreamState::Open {
            self.stream = StreamState::Closing;
            return Some(ClientFrame::Close(Close { id, room }));
        }
        if !self.wanted || self.opens_not_before > now {
            return None;
        }
        let needs_stream = self.is_wanted_open() && self.stream == StreamState::Closed;
        if needs_stream && is_full && self.inbox.is_some() {
            if !self.follows_heads {
                let is_due = self.head_request.is_none() && pacer.allows(RateKind::History, now);
                return is_due.then(|| self.request_head(room, id));
            }
        } else if needs_stream && pacer.allows(RateKind::Opens, now) {
            (self.head_request, self.follows_heads) = (None, false);
            let (after, incarnation) = self.position.unzip();
            let after = after.or_else(|| self.inbox.as_ref()?.after());
            self.stream = StreamState::Opening { id: Some(id), after };
            let check = after.and_then(|after| self.check_value(after));
            return Some(ClientFrame::Open(Open {
                id,
                room,
                after,
                incarnation,
                check,
                messages: None,
                thread: None,
            }));
        }
        let after = self.gap_to_fill().filter(|_| pacer.allows(RateKind::History, now))?;
        self.page = Some(id);
        let from = Some(HistoryFrom::After(after));
        Some(ClientFrame::History(History { id, room, from, limit: Some(limits::PAGE_ENTRIES as u32) }))
    }

    /// After which entry the next page begins, if a gap should be filled now.
    fn gap_to_fill(&self) -> Option<Seq> {
        let (after, _) = *self.gaps.first().filter(|_| self.page.is_none())?;
        let is_due = match &self.inbox {
            // One page at a time, as the application reads. Not only while the room is open: a full inbox closes it, and
            // can only be read once the gap before its entries is filled.
            Some(inbox) => !inbox.has_next(Some(after)),
            None => self.stream == StreamState::Open,
        };
        is_due.then_some(after)
    }
}

/// The code with which every server refuses such a message. A very large message would also close the connection.
fn refusal_of(kind: &Kind, target: Option<Seq>, body: &Body) -> Option<ErrorCode> {
    let is_kind_valid = (1..=limits::KIND_BYTES).contains(&kind.as_str().len());
    if !is_kind_valid || target.is_some_and(|target| target > limits::MAX_COUNTER) {
        return Some(ErrorCode::Invalid);
    }
    // A body from storage was not checked when it was made.
    match body.parse().map(|value| Body::new(&value)) {
        Ok(Ok(_)) => None,
        Ok(Err(BodyError::TooLarge)) => Some(ErrorCode::TooLarge),
        Ok(Err(_)) | Err(_) => Some(ErrorCode::Invalid),
    }
}

/// Readers of more rooms than a connection may have open.
mod closed_readers;
/// Which frames wait to be decrypted, and when keys are synced.
pub(crate) mod encrypted;
/// The entries that the application reads one by one.
mod reading;
/// What each frame of the server changes.
mod received;
/// Which messages have to be sealed, and when.
pub(crate) mod sealing;
/// Listing unanswered messages, and keeping them in a file.
mod stored;

#[cfg(test)]
mod scenarios;
#[cfg(test)]
mod tests;
