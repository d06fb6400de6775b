//! One room with its audience and clients. All queues are emptied in random order.

use std::{collections::VecDeque, sync::Arc};

use protocol::{
    Body, ErrorCode, Kind, Seq, ServerFrame, UserId,
    client::HistoryFrom,
    entry::Durability,
    server::{Closed, Entries},
};
use rookery_test_support::Random;
use store::{
    RoomLog, Store,
    drivers::memory::MemoryStore,
    rules::{
        owner::{self, AppendBatch, AppendResult, Ownership},
        reading::{
            deleted, history,
            reader::{self, ReadAs},
        },
    },
    traits::marks::Marks,
};
use telemetry::TraceContext;
use tokio::{runtime::Runtime, sync::oneshot};

use super::client::{Client, Said};
use crate::{
    audience::{batch, state::AudienceState},
    messages::{
        AdmittedSession, CommandResponder, Delivery, NewEntry, OpenAttempt, OpenRequest, ReplyTo,
        RoomCommand, RoomSnapshot, SendRequest,
    },
    room::state::{
        Recovery, RoomState,
        io::{RoomInput, RoomOutput, TargetEntry, Unconfirmed},
    },
    session::{FrameClass, FrameEncoder, Notice, Outbox, PushOutcome, Refusal, Session},
    test_support::{PlainFrames, ROOM, public_room},
};

const CLIENTS: u128 = 4;

enum ToAudience {
    Admit(u64, Box<AdmittedSession>),
    Rejoin(Session, Seq),
    Deliver(u64, Delivery),
    Hello(RoomSnapshot),
}

/// What has happened: a simulation in which something never happens tests too little.
#[derive(Debug, Default)]
pub(crate) struct Seen {
    behind: usize,
    live_again: usize,
    shut: usize,
    room_restarts: usize,
    lost_appends: usize,
    audience_restarts: usize,
    repeats_acked: usize,
    deletions: usize,
}

impl Seen {
    pub(crate) fn add(&mut self, other: &Self) {
        self.behind += other.behind;
        self.live_again += other.live_again;
        self.shut += other.shut;
        self.room_restarts += other.room_restarts;
        self.lost_appends += other.lost_appends;
        self.audience_restarts += other.audience_restarts;
        self.repeats_acked += other.repeats_acked;
        self.deletions += other.deletions;
    }

    pub(crate) fn all_happened(&self) -> bool {
        [
            self.behind,
            self.live_again,
            self.shut,
            self.room_restarts,
            self.lost_appends,
            self.audience_restarts,
            self.repeats_acked,
            self.deletions,
        ]
        .iter()
        .all(|count| *count > 0)
    }
}

pub(crate) struct Node {
    random: Random,
    runtime: Runtime,
    store: Arc<MemoryStore>,
    room: RoomState,
    ownership: Option<Box<Ownership>>,
    append: Option<AppendBatch>,
    to_room: VecDeque<RoomInput>,
    unconfirmed: VecDeque<(Unconfirmed, Seq)>,
    to_audience: VecDeque<ToAudience>,
    audience: Option<AudienceState>,
    clients: Vec<Client>,
    commands: Vec<oneshot::Receiver<Result<store::traits::members::RoomRecord, Refusal>>>,
    now: u64,
    generation: u128,
    pub(crate) seen: Seen,
}

impl Node {
    pub(crate) fn new(random: Random) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let store = Arc::new(MemoryStore::new());
        let (room, ownership) = claim(&runtime, &store);
        let mut node = Self {
            random,
            runtime,
            store,
            room,
            ownership: Some(ownership),
            append: None,
            to_room: VecDeque::new(),
            unconfirmed: VecDeque::new(),
            to_audience: VecDeque::new(),
            audience: None,
            clients: (1..=CLIENTS).map(|number| Client::new(number, 0)).collect(),
            commands: Vec::new(),
            now: 1_000,
            generation: 0,
            seen: Seen::default(),
        };
        node.create();
        node
    }

    fn create(&mut self) {
        let new = public_room(Durability::Durable);
        let (reply, _) = oneshot::channel();
        self.to_room.push_back(RoomInput::Create {
            bots: Default::default(),
            new: Box::new(new),
            reply: CommandResponder::new(reply, None),
        });
        for number in 1..self.clients.len() {
            self.command(self.clients[number].user, RoomCommand::Join { invite: None });
        }
    }

    fn command(&mut self, by: UserId, command: RoomCommand) {
        let (reply, answer) = oneshot::channel();
        self.commands.push(answer);
        self.to_room.push_back(RoomInput::Command {
            bots: Default::default(),
            by,
            command,
            reply: CommandResponder::new(reply, None),
            trace: TraceContext::NONE,
        });
    }

    /// Does something at random.
    pub(crate) fn step(&mut self) {
        self.now += self.random.below(5);
        let who = self.random.index(self.clients.len());
        match self.random.index(24) {
            0..=3 => self.room_turn(),
            4 => self.confirm(),
            5..=8 => self.audience_turn(),
            9..=10 => self.append_turn(),
            11..=13 => _ = self.clients[who].read(),
            14..=16 => self.session_turn(who),
            17..=19 => self.say(who),
            20 => self.open(who),
            21 => self.moderate(who),
            22 => self.repeat(who),
            _ => self.calamity(who),
        }
    }

    /// Finishes everything that is under way. Clients only do what sessions do by themselves.
    pub(crate) fn settle(&mut self) {
        for user in 1..self.clients.len() {
            self.command(self.clients[0].user, RoomCommand::Unban(self.clients[user].user));
            self.drain();
            self.command(self.clients[user].user, RoomCommand::Join { invite: None });
            self.drain();
        }
        for _ in 0..6 {
            for who in 0..self.clients.len() {
                if self.clients[who].is_dead() {
                    self.cut(who);
                }
                // Requests without an answer are repeated.
                self.clients[who].is_opening = false;
                self.open(who);
                self.repeat(who);
            }
            self.drain();
        }
    }

    fn drain(&mut self) {
        for _ in 0..200_000 {
            let busy = !self.to_room.is_empty()
                || !self.to_audience.is_empty()
                || !self.unconfirmed.is_empty()
                || self.append.is_some();
            self.room_turn();
            self.confirm();
            self.append_turn();
            self.audience_turn();
            let mut moved = false;
            for who in 0..self.clients.len() {
                moved |= self.clients[who].read();
                self.session_turn(who);
            }
            let at_rest = |client: &Client| client.behind.is_none() && !client.has_notices();
            if !busy && !moved && self.clients.iter().all(at_rest) {
                return;
            }
        }
        panic!("it never comes to rest");
    }

    /// Everybody has everything, and every answer is true.
    pub(crate) fn check(&mut self) {
        let rows = self.runtime.block_on(self.store.rows_after(ROOM, 0, Seq::MAX, usize::MAX)).unwrap();
        assert!(rows.iter().zip(1..).all(|(row, seq)| row.seq == seq), "the log has no holes");
        for client in &self.clients {
            let unanswered = client.unanswered();
            assert!(unanswered.is_empty(), "{:?}: {unanswered:?}: {:?}", client.user, client.last_refusal);
            assert_eq!(client.at, Some(rows.len() as Seq), "{:?} has heard everything", client.user);
            for (n, seq) in &client.acked {
                let row = &rows[usize::try_from(*seq).unwrap() - 1];
                assert_eq!((row.writer, row.n), (client.writer, *n), "an ack is true");
                let text = if row.kind == Kind::Deletion { "{}" } else { client.texts[n].as_str() };
                assert!(row.body.as_ref().unwrap().as_json().contains(text), "an ack is for what was said");
            }
            let own: Vec<u64> =
                rows.iter().filter(|row| row.writer == client.writer).map(|row| row.n).collect();
            assert!(own.iter().copied().eq(1..=own.len() as u64), "each send once and in order: {own:?}");
            for (seq, entry) in &client.received {
                let row = &rows[usize::try_from(*seq).unwrap() - 1];
                assert!(
                    entry.body.is_none() || entry.body == row.body,
                    "what was heard is what is in the log"
                );
            }
        }
    }
}

/// What clients do.
impl Node {
    fn say(&mut self, who: usize) {
        let client = &mut self.clients[who];
        if client.unanswered().len() >= 8 {
            return;
        }
        let n = client.next;
        client.next += 1;
        let own = client.newest_message().filter(|_| self.random.once_in(6));
        let kind = if own.is_some() { Kind::Deletion } else { Kind::Message };
        let text = format!("{kind}-{who}-{n}-{}", self.random.draw());
        let said = Said { kind, target: own, text, attempt: 1 };
        self.seen.deletions += usize::from(own.is_some());
        client.say(n, said.clone());
        self.send(who, n, said);
    }

    fn send(&mut self, who: usize, n: u64, said: Said) {
        let client = &self.clients[who];
        let draft = NewEntry {
            user: client.user,
            writer: client.writer,
            n,
            kind: said.kind,
            target: said.target,
            body: Body::text(&said.text).unwrap(),
            trace: TraceContext::NONE,
            seen: Default::default(),
        };
        let reply = ReplyTo::Session { session: client.session.clone(), attempt: said.attempt };
        self.to_room.push_back(RoomInput::Send(SendRequest::new(draft, reply, None)));
    }

    /// Repeats everything unanswered, the lowest counter first.
    fn repeat(&mut self, who: usize) {
        for (n, said) in self.clients[who].again() {
            self.send(who, n, said);
        }
    }

    fn open(&mut self, who: usize) {
        let client = &mut self.clients[who];
        if client.is_opening || client.behind.is_some() {
            return;
        }
        // A session that receives the room does not open it again.
        let hears = self.audience.as_ref().is_some_and(|audience| audience.has(client.session.id));
        if hears || client.pending() > 0 {
            return;
        }
        client.is_opening = true;
        let open = OpenRequest {
            session: client.session.clone(),
            id: Some(1),
            room: ROOM,
            after: client.at,
            incarnation: None,
            trace: TraceContext::NONE,
        };
        self.to_room.push_back(RoomInput::Open(OpenAttempt::new(open, None)));
    }

    fn moderate(&mut self, who: usize) {
        if who == 0 {
            return;
        }
        let (owner, user) = (self.clients[0].user, self.clients[who].user);
        match self.random.index(6) {
            0 => self.command(owner, RoomCommand::Ban(user)),
            1 | 2 => self.command(owner, RoomCommand::Unban(user)),
            3 => self.command(user, RoomCommand::Leave),
            _ => self.command(user, RoomCommand::Join { invite: None }),
        }
    }

    fn cut(&mut self, who: usize) {
        if let Some(audience) = &mut self.audience {
            audience.leave(self.clients[who].session.id);
        }
        self.generation += 1;
        self.clients[who].reconnect(who as u128 + 1, self.generation);
    }

    fn calamity(&mut self, who: usize) {
        match self.random.index(8) {
            0 => self.restart_room(),
            1 => {
                if let Some(audience) = self.audience.take() {
                    self.seen.audience_restarts += 1;
                    self.to_audience.clear();
                    drop(audience);
                }
            }
            2 | 3 => self.cut(who),
            _ => {}
        }
        if self.clients[who].is_dead() {
            self.cut(who);
        }
    }
}

/// What sessions do by themselves.
impl Node {
    fn session_turn(&mut self, who: usize) {
        match self.clients[who].take_notice() {
            Some(Notice::Behind { at, .. }) => {
                self.seen.behind += 1;
                self.clients[who].behind = Some(at);
            }
            Some(Notice::RoomClosed { code, .. }) => self.shut(who, code),
            Some(Notice::RoomEnded { .. }) => self.repeat(who),
            Some(Notice::AudienceEnded { .. }) => {
                self.clients[who].behind = None;
                self.clients[who].is_opening = false;
                // Opens the room again where the audience stopped, once the client has everything up to there.
                while self.clients[who].read() {}
                self.open(who);
            }
            Some(Notice::Refused { n, refusal, .. }) => self.refused(who, n, refusal),
            Some(
                Notice::Opened { .. }
                | Notice::Removed { .. }
                | Notice::UserEnded
                | Notice::Changed(_)
                | Notice::End(_),
            )
            | None => {}
        }
        self.catch_up(who);
    }

    fn shut(&mut self, who: usize, code: ErrorCode) {
        self.seen.shut += 1;
        let client = &mut self.clients[who];
        client.is_opening = false;
        if code == ErrorCode::Unavailable {
            return; // it asks again
        }
        client.behind = None;
        let frame = ServerFrame::Closed(Closed { id: None, room: ROOM, code: Some(code) });
        let _ =
            client.outbox.push(&[PlainFrames.encode(&frame, protocol::Encoding::Json)], FrameClass::Answer);
    }

    /// A refused send is repeated later, unless it is in the log already.
    fn refused(&mut self, who: usize, n: u64, refusal: Refusal) {
        let client = &mut self.clients[who];
        if refusal.code == ErrorCode::Stored {
            // Too old to compare: the client looks for its entry in the log.
            let rows = self.runtime.block_on(self.store.rows_after(ROOM, 0, Seq::MAX, usize::MAX)).unwrap();
            let own = rows.iter().find(|row| row.writer == client.writer && row.n == n).expect("stored");
            client.outbox.settle(ROOM, client.writer, n);
            client.acked.insert(n, own.seq);
        }
        client.last_refusal = Some(refusal);
    }

    fn catch_up(&mut self, who: usize) {
        let client = &self.clients[who];
        let Some(at) = client.behind.filter(|_| client.pending() <= 2) else { return };
        let read =
            history::page(&*self.store, client.user, ReadAs::Member, ROOM, Some(HistoryFrom::After(at)), 3);
        let page = match self.runtime.block_on(read) {
            Ok(page) => page,
            Err(_) => return self.shut(who, ErrorCode::NotAMember),
        };
        let Some(last) = page.entries.last().map(|entry| entry.seq) else {
            self.seen.live_again += 1;
            self.clients[who].behind = None;
            let session = self.clients[who].session.clone();
            return match self.audience {
                Some(_) => self.to_audience.push_back(ToAudience::Rejoin(session, at)),
                None => session.outbox.notify(Notice::AudienceEnded { room: ROOM, at }),
            };
        };
        for entry in &page.entries {
            if let (Some(writer), Some(n)) = (entry.writer, entry.n)
                && writer == client.writer
            {
                client.outbox.settle(ROOM, writer, n);
            }
        }
        let frame = ServerFrame::Entries(Entries {
            room: ROOM,
            incarnation: page.incarnation,
            entries: page.entries,
        });
        let bytes = PlainFrames.encode(&frame, protocol::Encoding::Json);
        if client.outbox.push(&[bytes], FrameClass::Answer) == PushOutcome::Taken {
            self.clients[who].behind = Some(last);
        }
    }
}

/// What the actors do around their states.
impl Node {
    fn room_turn(&mut self) {
        let Some(input) = self.to_room.pop_front() else { return };
        let mut outputs = Vec::new();
        let now = crate::Now { wall: self.now, uptime: std::time::Duration::from_millis(self.now) };
        self.room.handle(input, now, &mut outputs);
        outputs.into_iter().for_each(|output| self.perform(output));
    }

    /// Goes on with what waits for a confirmation, which always comes: there is one owner only.
    fn confirm(&mut self) {
        let head = self.room.log_head();
        let Some(place) = self.unconfirmed.iter().position(|(_, upto)| *upto <= head) else { return };
        match self.unconfirmed.remove(place) {
            Some((Unconfirmed::Request(mut input), _)) => {
                input.set_confirmed();
                self.to_room.push_back(*input);
            }
            Some((Unconfirmed::Answer(answer), _)) => self.perform(*answer),
            None => {}
        }
    }

    fn perform(&mut self, output: RoomOutput) {
        match output {
            RoomOutput::LoadBlock { .. } => unreachable!("the simulation has no bots"),
            RoomOutput::LoadReadMark { writer, user, .. } => {
                let mark = self.runtime.block_on(self.store.read_marks(user, &[ROOM])).map(|marks| marks[0]);
                self.to_room.push_back(RoomInput::ReadMarkLoaded { writer, mark });
            }
            RoomOutput::RequestAppendPermit => self.to_room.push_back(RoomInput::AppendPermitted),
            RoomOutput::Append { rows, derived, .. } => {
                let write_id = u128::from(self.random.draw());
                self.append = Some(AppendBatch { rows, write_id, derived: *derived });
            }
            RoomOutput::LoadWriter(writer) => {
                let mark = self.runtime.block_on(self.store.writer_mark(ROOM, writer));
                self.to_room.push_back(RoomInput::WriterLoaded { writer, mark });
            }
            RoomOutput::LoadTarget { writer, target } => {
                let found = self
                    .runtime
                    .block_on(self.store.rows_after(ROOM, target - 1, target, 1))
                    .map(|rows| rows.first().map(|row| TargetEntry::new(row.from, &row.kind, None, false)));
                self.to_room.push_back(RoomInput::TargetLoaded { writer, target, found });
            }
            RoomOutput::Deliver(delivery) => match &self.audience {
                Some(_) => self.to_audience.push_back(ToAudience::Deliver(self.room.epoch(), delivery)),
                None => {
                    for (reply, ack) in delivery.acks {
                        let ReplyTo::Session { session, .. } = reply else { continue };
                        batch::ack_session(&PlainFrames, &session, ack);
                    }
                }
            },
            RoomOutput::Ack { to, ack } => {
                self.seen.repeats_acked += 1;
                if let ReplyTo::Session { session, .. } = to {
                    batch::ack_session(&PlainFrames, &session, ack);
                }
            }
            RoomOutput::Refuse { to, writer, n, refusal, .. } => {
                if let ReplyTo::Session { session, attempt } = to {
                    session.outbox.notify(Notice::Refused { room: ROOM, writer, n, attempt, refusal });
                }
            }
            RoomOutput::AnswerCommand { to, result } => to.send(result),
            RoomOutput::AnswerReader { to, page } => to.send(page),
            RoomOutput::RefuseOpen { session, id, code } => {
                session.outbox.notify(Notice::RoomClosed { room: ROOM, id, code });
            }
            RoomOutput::Confirm { what, upto } => self.unconfirmed.push_back((what, upto)),
            RoomOutput::Admit(admit) => {
                if self.audience.is_none() {
                    self.audience =
                        Some(AudienceState::new(ROOM, Arc::new(PlainFrames), snapshot(&self.room)));
                }
                self.to_audience.push_back(ToAudience::Admit(self.room.epoch(), Box::new(admit)));
            }
            RoomOutput::MembershipChanged { .. } => {}
            RoomOutput::CallHook(_) => panic!("the room belongs to no backend"),
            // The log has one bucket, and nobody asks for an erasure.
            RoomOutput::Retain | RoomOutput::DropBelow { .. } | RoomOutput::AnswerRetention { .. } => {}
            RoomOutput::Erase { .. }
            | RoomOutput::EraseDeleted { .. }
            | RoomOutput::EraseFromMemory { .. }
            | RoomOutput::AnswerErasure { .. } => {}
            RoomOutput::AnswerStreamed { .. } | RoomOutput::Streamed(_) | RoomOutput::CheckEpoch => {}
            RoomOutput::Retire => self.restart_room(),
        }
    }

    fn audience_turn(&mut self) {
        let Some(message) = self.to_audience.pop_front() else {
            return self.audience.iter_mut().for_each(AudienceState::flush);
        };
        let Some(audience) = &mut self.audience else { return };
        match message {
            ToAudience::Deliver(epoch, delivery) => {
                audience.collect(epoch, delivery);
                if self.random.once_in(2) {
                    return; // another group may come before the flush
                }
            }
            ToAudience::Admit(epoch, admit) => {
                audience.flush();
                audience.admit(epoch, *admit);
            }
            ToAudience::Rejoin(session, at) => {
                audience.flush();
                audience.rejoin(&session, at);
            }
            ToAudience::Hello(snapshot) => {
                audience.flush();
                audience.snapshot(snapshot);
            }
        }
        if self.to_audience.is_empty() || self.random.once_in(2) {
            self.audience.iter_mut().for_each(AudienceState::flush);
        }
    }

    fn append_turn(&mut self) {
        let Some(batch) = self.append.take() else { return };
        let ownership = self.ownership.take().expect("owned between two appends");
        match self.runtime.block_on(ownership.append(&*self.store, batch)) {
            AppendResult::Committed(ownership) => {
                let marked_upto = ownership.marks_upto();
                self.ownership = Some(ownership);
                self.to_room.push_front(RoomInput::Appended { marked_upto });
            }
            other => panic!("{other:?}"),
        }
    }

    /// The room's actor fails: its mailbox is lost, and the append under way may or may not succeed.
    fn restart_room(&mut self) {
        self.seen.room_restarts += 1;
        if let Some(batch) = self.append.take() {
            let ownership = self.ownership.take().expect("owned between two appends");
            if self.random.once_in(2) {
                self.runtime.block_on(ownership.append(&*self.store, batch));
            } else {
                self.seen.lost_appends += 1;
            }
        }
        self.to_room.clear();
        self.unconfirmed.clear();
        let (room, ownership) = claim(&self.runtime, &self.store);
        let exists = room.head() > 0;
        (self.room, self.ownership) = (room, Some(ownership));
        if self.audience.is_some() {
            self.to_audience.push_back(ToAudience::Hello(snapshot(&self.room)));
        }
        for client in &mut self.clients {
            client.outbox.notify(Notice::RoomEnded { room: ROOM });
            client.is_opening = false;
        }
        if !exists {
            self.create();
        }
    }
}

fn snapshot(room: &RoomState) -> RoomSnapshot {
    RoomSnapshot {
        epoch: room.epoch(),
        incarnation: room.incarnation(),
        head: room.head(),
        recent: room.recent().cloned().collect(),
    }
}

fn claim(runtime: &Runtime, store: &MemoryStore) -> (RoomState, Box<Ownership>) {
    let mut nonce = 0;
    let mut nonces = || {
        nonce += 1;
        nonce
    };
    let recovered = runtime.block_on(owner::claim(store, ROOM, &mut nonces)).unwrap();
    let ownership = recovered.ownership;
    let store: &dyn Store = store;
    let roster = runtime.block_on(reader::room_members(store, ROOM, ownership.member_seq())).unwrap();
    let deleted =
        runtime.block_on(deleted::deleted_entries(store, ROOM, &recovered.rows, ownership.head())).unwrap();
    let recovery = Recovery {
        originals: None,
        bot_owners: Default::default(),
        incarnation_offset: 0,
        epoch: ownership.epoch(),
        log_head: ownership.head(),
        counts: ownership.counts(),
        rows: recovered.rows,
        marks: recovered.marks,
        roster,
        deleted,
        first_kept: 1,
    };
    (RoomState::new(ROOM, recovery), ownership)
}
