//! A client with its connection, which can be slow, cut or offline.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, atomic::Ordering},
    time::Duration,
};

use anyhow::Result;
use client::{
    Client,
    record::{Fingerprint, Message, Outcome},
};
use protocol::{
    Body, ClientFrame, Kind, RoomId, Seq, UserId,
    client::{History, HistoryFrom, Read, RequestId, Typing, Watch},
};
use rookery_test_support::Random;
use rookery_test_support::relay::Gate;
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{
    Access,
    account::Account,
    recording::{Connections, Rooms, observer},
};
use crate::{
    history::{ClientEvent, Recorder, SentMessage, SentOutcome},
    relay::RoutedRelay,
};

/// Request ids from here on are ours; the client library uses those below.
pub(super) const OWN_REQUESTS: RequestId = 1 << 40;
/// Between two things that a user does beside sending messages.
const PACE: Duration = Duration::from_millis(700);
/// Longest time for which a client reads nothing.
const SLOW_MS: u64 = 4_000;
/// Longest time for which a client is offline.
const OFFLINE_MS: u64 = 6_000;

/// A client of a user.
pub(super) struct Participant {
    /// The number of the user.
    pub(super) user: usize,
    pub(super) account: Arc<Account>,
    pub(super) recorder: Recorder,
    rooms: Arc<Rooms>,
    /// The rooms that the user is a member of, as far as the client knows.
    wanted: Mutex<BTreeSet<usize>>,
    /// `None` after the user has left for good.
    client: Mutex<Option<Arc<Client>>>,
    relay: Option<RoutedRelay>,
    connections: Connections,
    /// When each message of the client's record was due.
    dues: Mutex<Vec<u64>>,
}

impl Participant {
    #[expect(clippy::too_many_arguments, reason = "called once, where a run is put together")]
    pub(super) async fn start(
        user: usize,
        account: Arc<Account>,
        wanted: Vec<usize>,
        rooms: &Arc<Rooms>,
        recorder: &Recorder,
        access: &Access,
        random: &mut Random,
        began: Instant,
    ) -> Result<Self> {
        let (settings, relay, connected) = account.device(access, random).await?;
        let connections = Connections::default();
        let observer = observer(Arc::clone(rooms), recorder.clone(), connected, Arc::clone(&connections));
        let client = Client::start_observed(settings, began, observer);
        wanted.iter().for_each(|room| client.open(rooms.id(*room)));
        Ok(Self {
            user,
            account,
            recorder: recorder.clone(),
            rooms: Arc::clone(rooms),
            wanted: Mutex::new(wanted.into_iter().collect()),
            client: Mutex::new(Some(Arc::new(client))),
            relay,
            connections,
            dues: Mutex::new(Vec::new()),
        })
    }

    pub(super) fn client(&self) -> Option<Arc<Client>> {
        self.client.lock().expect("no holder panics").clone()
    }

    pub(super) fn wanted(&self) -> Vec<usize> {
        self.wanted.lock().expect("no holder panics").iter().copied().collect()
    }

    /// The user is about to be removed from a room, or has joined it.
    pub(super) fn set_member(&self, room: usize, is_member: bool) {
        let mut wanted = self.wanted.lock().expect("no holder panics");
        if is_member {
            wanted.insert(room)
        } else {
            wanted.remove(&room)
        };
    }

    /// Waits until all rooms are open.
    pub(super) async fn ready(&self) -> Result<()> {
        let Some(client) = self.client() else { return Ok(()) };
        for room in self.wanted() {
            client.wait_live(self.rooms.id(room)).await?;
        }
        Ok(())
    }

    pub(super) fn unsettled(&self) -> usize {
        self.client().map_or(0, |client| client.unsettled())
    }

    /// Sends a message that was due at this time. `None` if the client has too many waiting.
    pub(super) fn send(
        &self,
        room: RoomId,
        kind: Kind,
        target: Option<Seq>,
        body: Body,
        due: u64,
    ) -> Option<usize> {
        let client = self.client()?;
        let mut dues = self.dues.lock().expect("no holder panics");
        let message = client.try_send(room, kind, target, body).ok()?;
        dues.push(due);
        Some(message)
    }

    /// Reads a message as soon as its deletion is acknowledged. The server erases the content a few milliseconds later, so only
    /// an early page shows whether it is withheld until then.
    pub(super) async fn read_deleted(&self, room: RoomId, deletion: usize, target: Seq) {
        let Some(client) = self.client() else { return };
        if let Ok(Outcome::Acked(_)) = client.wait_answered(deletion).await {
            let from = Some(HistoryFrom::Before(target + 1));
            client.request(ClientFrame::History(History { id: OWN_REQUESTS, room, from, limit: Some(1) }));
        }
    }

    pub(super) fn outcome(&self, message: usize) -> Option<Outcome> {
        Some(self.client()?.outcome(message))
    }

    /// Ends the client for good, after everything was answered: others have to see the user offline.
    pub(super) fn leave(&self) {
        self.write_messages();
        if self.client.lock().expect("no holder panics").take().is_some() {
            self.disturbs_itself();
            self.recorder.record(ClientEvent::Lost { code: None });
        }
    }

    /// Writes all messages with their outcomes.
    pub(super) fn write_messages(&self) {
        let Some(client) = self.client() else { return };
        let dues = self.dues.lock().expect("no holder panics");
        for (message, due) in client.record().messages.iter().zip(&*dues) {
            self.recorder.record(ClientEvent::Message(self.sent(message, *due)));
        }
    }

    fn sent(&self, message: &Message, due: u64) -> SentMessage {
        let Message { room, writer, n, print: Fingerprint(print), asked_at, settled_at, outcome } = *message;
        let micros = |time: Option<Duration>| time.map(|time| time.as_micros() as u64);
        let outcome = match outcome {
            Outcome::Open => SentOutcome::Open,
            Outcome::Acked(seq) => SentOutcome::Acked(seq),
            Outcome::Stored(seq) => SentOutcome::Stored(seq),
            Outcome::Refused(code) => SentOutcome::Refused(code),
            Outcome::Unknown => SentOutcome::Unknown,
        };
        let (sent, settled) = (micros(asked_at), micros(settled_at));
        SentMessage { room: self.rooms.index(room), writer, n, print, due, sent, settled, outcome }
    }

    /// The client ends its connection now.
    fn disturbs_itself(&self) {
        self.recorder.record(ClientEvent::Disturbed { until: self.recorder.now() });
    }

    /// Changes what the client's own connection does for a while.
    async fn disturb(&self, gate: Gate, ms: u64) {
        let Some(relay) = &self.relay else { return };
        self.recorder.record(ClientEvent::Disturbed { until: self.recorder.now() + ms * 1_000 });
        relay.set(gate);
        sleep(Duration::from_millis(ms)).await;
        relay.set(Gate::OPEN);
    }
}

/// Everything that a user does beside sending messages, until the run is over.
pub(super) async fn live(
    all: Arc<Vec<Participant>>,
    number: usize,
    mut random: Random,
    mut over: watch::Receiver<bool>,
) {
    let this = &all[number];
    let mut connections = 0;
    let mut requests = OWN_REQUESTS;
    loop {
        let pause = PACE.mul_f64(0.5 + random.fraction());
        let ended = timeout(pause, over.wait_for(|over| *over)).await.is_ok();
        let Some(client) = this.client() else { return };
        watch_again(this, &all, &mut connections);
        if ended {
            return;
        }
        let wanted = this.wanted();
        if wanted.is_empty() {
            continue;
        }
        let room = this.rooms.id(*random.pick(&wanted));
        let position = client.position(room).unwrap_or(0);
        requests += 1;
        match random.below(40) {
            0..12 => _ = client.request(ClientFrame::Read(Read { room, seq: position, thread: None })),
            12..18 => _ = client.request(ClientFrame::Typing(Typing { room })),
            18..26 => {
                // Half of the pages have a message that was just deleted, while the tables may still lack its deletion.
                let before = if random.once_in(2) {
                    this.rooms.last_deleted(room) + 1
                } else {
                    random.between(1, position + 2)
                };
                let from = Some(HistoryFrom::Before(before));
                let limit = Some(random.between(1, 50) as u32);
                client.request(ClientFrame::History(History { id: requests, room, from, limit }));
            }
            26 => {
                this.disturbs_itself();
                client.cut();
            }
            27 => this.disturb(Gate::HOLD, random.below(SLOW_MS)).await,
            28 => this.disturb(Gate::REFUSE, random.below(OFFLINE_MS)).await,
            _ => {}
        }
    }
}

/// Watches everybody again if the client has reconnected since: a server forgets on disconnect whom a client watches.
pub(super) fn watch_again(this: &Participant, all: &[Participant], connections: &mut u64) {
    let now = this.connections.load(Ordering::Relaxed);
    let users: BTreeSet<UserId> = all.iter().map(|other| other.account.user()).collect();
    let frame = ClientFrame::Watch(Watch { users: users.into_iter().collect() });
    if now != *connections && this.client().is_some_and(|client| client.request(frame)) {
        *connections = now;
    }
}
