//! A server as the others see it, and what it knows of them: who is alive, where rooms are placed, and who is online. Placement,
//! presence and the detector of silent servers are those of the product; gossip and membership are a small model.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, Weak},
    time::Duration,
};

use actors::{
    Clock, ClusterHandler, Inbound, PeerId, Peers,
    peers::{KNOWN_MESSAGES, LinkUnavailable, Priority},
};
use bytes::Bytes;
use cluster::{
    NodeName,
    placement::{Candidate, Placement, PlacementHistory},
    presence::{Directory, DirectoryOutput, PresencePublisher},
    silence::{self, SilenceDetector},
};
use protocol::{Millis, UserId, client::PresenceStatus};
use telemetry::TraceContext;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use super::{
    network::{Network, Payload},
    process::{Activity, Process},
    random::WallClock,
};

/// A server that was silent for this long counts as dead.
const SILENCE: Duration = Duration::from_secs(3);
/// A server that has not looked around for this long was paused.
const OWN_PAUSE: Duration = Duration::from_secs(2);
/// For how long a server that misses most others waits for them, before it takes them for dead.
const ISOLATION: Duration = Duration::from_secs(12);
/// For how long a server counts as dead whose machine has refused a connection.
const SUSPICION: Duration = Duration::from_secs(6);
/// A server that can't get to know all users is ready after this time.
const READY: Duration = Duration::from_secs(5);
/// Events of links that wait until a server runs.
const EVENTS: usize = 1_024;

/// What a server announces of itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Joining,
    Ready,
    /// Nothing is placed on it any more.
    Leaving,
}

/// What happens to a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LinkEvent {
    Up,
    Lost,
    Refused,
}

type Values = BTreeMap<String, String>;

/// What gossip says of a server.
#[derive(Clone)]
pub(super) struct News {
    stage: Stage,
    values: Arc<Values>,
}

struct Heard {
    at: Instant,
    id: PeerId,
    news: News,
}

/// A server in the cluster.
pub(super) struct Peer {
    pub(super) id: PeerId,
    pub(super) name: NodeName,
    /// The machine that it runs on.
    pub(super) place: usize,
    pub(super) process: Arc<Process>,
    clock: Arc<WallClock>,
    network: Weak<Network>,
    events: mpsc::Sender<(LinkEvent, PeerId)>,
    state: Mutex<PeerState>,
}

struct PeerState {
    /// `None` before the server has started and after the simulation.
    inbound: Option<Inbound>,
    stage: Stage,
    values: Arc<Values>,
    publisher: PresencePublisher,
    directory: Directory,
    heard: BTreeMap<NodeName, Heard>,
    alive: BTreeSet<NodeName>,
    suspects: BTreeMap<PeerId, Instant>,
    silence: SilenceDetector,
    placement: PlacementHistory,
    others: Arc<[PeerId]>,
    /// Since when it misses most others.
    isolated_since: Option<Instant>,
    /// How many others were alive before.
    usual: usize,
    started_at: Instant,
    reviewed_at: Instant,
}

/// What the actors are told after a review.
#[derive(Default)]
struct Changes {
    gone: Vec<PeerId>,
    has_rejoined: bool,
    has_new_placement: bool,
    presence: Vec<DirectoryOutput>,
}

impl Peer {
    pub(super) fn new(
        name: NodeName,
        place: usize,
        process: Arc<Process>,
        clock: Arc<WallClock>,
        network: &Arc<Network>,
    ) -> Arc<Self> {
        let (events, mut due) = mpsc::channel(EVENTS);
        let now = Instant::now();
        let state = PeerState {
            inbound: None,
            stage: Stage::Joining,
            values: Arc::default(),
            publisher: PresencePublisher::new(&name),
            directory: Directory::new(&name, name.generation()),
            heard: BTreeMap::new(),
            alive: BTreeSet::new(),
            suspects: BTreeMap::new(),
            silence: SilenceDetector::default(),
            placement: PlacementHistory::default(),
            others: Arc::new([]),
            isolated_since: None,
            usual: 0,
            started_at: now,
            reviewed_at: now,
        };
        let peer = Arc::new(Self {
            id: name.peer(),
            name,
            place,
            process,
            clock,
            network: Arc::downgrade(network),
            events,
            state: Mutex::new(state),
        });
        let told = Arc::downgrade(&peer);
        tokio::spawn(async move {
            while let Some((event, other)) = due.recv().await {
                let Some(peer) = told.upgrade() else { return };
                peer.process.runs().await;
                let Some(inbound) = peer.inbound() else { continue };
                match event {
                    LinkEvent::Up => inbound.link_up(other),
                    LinkEvent::Lost => inbound.link_lost(other),
                    LinkEvent::Refused => inbound.peer_refused(other),
                }
            }
        });
        tokio::spawn(Self::detect_silence(Arc::downgrade(&peer)));
        peer
    }

    fn state(&self) -> MutexGuard<'_, PeerState> {
        self.state.lock().expect("no holder panics")
    }

    fn inbound(&self) -> Option<Inbound> {
        self.state().inbound.clone()
    }

    /// The actors have started, or the simulation has ended.
    pub(super) fn set_inbound(&self, inbound: Option<Inbound>) {
        self.state().inbound = inbound;
    }

    pub(super) fn stage(&self) -> Stage {
        self.state().stage
    }

    /// Nothing is placed here any more, as soon as the others hear of it.
    pub(super) fn leave(&self) {
        self.state().stage = Stage::Leaving;
    }

    /// Whether this server takes the other one for alive.
    pub(super) fn sees(&self, other: &Self) -> bool {
        self.state().alive.contains(&other.name)
    }

    /// The machine of another server has refused a connection.
    pub(super) fn refused(&self, other: PeerId) {
        self.state().suspects.insert(other, Instant::now() + SUSPICION);
        self.link_event(LinkEvent::Lost, other);
        self.link_event(LinkEvent::Refused, other);
    }

    pub(super) fn link_event(&self, event: LinkEvent, other: PeerId) {
        self.events.try_send((event, other)).expect("links change less often");
    }

    /// Takes a message from a link.
    pub(super) fn received(&self, from: &Self, payload: Payload) {
        match payload {
            Payload::Actors(bytes, trace) => {
                if let Some(inbound) = self.inbound() {
                    inbound.received(from.id, &bytes, trace);
                }
            }
            Payload::PresenceRequest(request) => {
                let pages: Vec<_> = {
                    let state = self.state();
                    state.publisher.answer(&request).expect("a request of this version").collect()
                };
                for page in pages {
                    self.send_payload(from.id, Payload::PresencePage(page));
                }
            }
            Payload::PresencePage(page) => {
                self.state().directory.receive_page(&from.name, &page, self.clock.now());
            }
            Payload::Silence(signal) => {
                let now = self.state().started_at.elapsed();
                let response = self.state().silence.receive(now, from.id, signal);
                response.into_iter().for_each(|signal| self.send_payload(from.id, Payload::Silence(signal)));
                self.apply_silence();
            }
        }
    }

    fn send_payload(&self, to: PeerId, payload: Payload) {
        if let Some(network) = self.network.upgrade() {
            let _ = network.send(self, to, payload); // whoever needs it asks again
        }
    }
}

/// Silent servers.
impl Peer {
    async fn detect_silence(peer: Weak<Self>) {
        loop {
            sleep(silence::TICK).await;
            let Some(peer) = peer.upgrade() else { return };
            match peer.process.activity() {
                Activity::Runs => peer.check_silence(),
                Activity::StandsStill => {}
                Activity::HasEnded => return,
            }
        }
    }

    fn check_silence(&self) {
        let signals = {
            let PeerState { silence, heard, placement, others, started_at, .. } = &mut *self.state();
            let owners = heard.values().filter(|heard| placement.current().peers().any(|it| it == heard.id));
            let heartbeats = owners.map(|heard| (heard.id, (heard.at - *started_at).as_millis() as u64));
            silence.tick(started_at.elapsed(), &heartbeats.collect(), others)
        };
        signals.into_iter().for_each(|(to, signal)| self.send_payload(to, Payload::Silence(signal)));
        self.apply_silence();
    }

    fn apply_silence(&self) {
        let silent = self.state().silence.silent();
        let has_changed = self.state().placement.set_silent(&silent);
        if let Some(inbound) = self.inbound().filter(|_| has_changed) {
            inbound.silence_changed(&silent);
        }
    }

    pub(super) fn false_alarms(&self) -> usize {
        self.state().silence.stats().false_alarms as usize
    }
}

/// Gossip.
impl Peer {
    /// What the others hear in this round.
    pub(super) fn announce(&self) -> News {
        let now = self.clock.now();
        let mut state = self.state();
        if state.publisher.is_due() {
            let flush = state.publisher.flush(now);
            Arc::make_mut(&mut state.values).extend(flush.values.iter().cloned());
            state.directory.flushed(&flush);
        }
        News { stage: state.stage, values: Arc::clone(&state.values) }
    }

    pub(super) fn heard(&self, from: &Self, news: &News) {
        let now = self.clock.now();
        let mut state = self.state();
        let state = &mut *state;
        let heard = Heard { at: Instant::now(), id: from.id, news: news.clone() };
        let before = state.heard.insert(from.name.clone(), heard);
        if !state.alive.contains(&from.name) {
            return;
        }
        let Some(Heard { news: before, .. }) = before else { return };
        if !Arc::ptr_eq(&before.values, &news.values) {
            let changed = news.values.iter().filter(|(key, value)| before.values.get(*key) != Some(value));
            state.directory.update(&from.name, changed.map(|(key, value)| (&**key, &**value)), now);
        }
        if before.stage != news.stage && news.stage == Stage::Leaving {
            state.directory.left(&from.name, now);
        }
    }

    /// Finds out who is alive, and tells the actors what follows from that.
    pub(super) fn review(&self) {
        let Some(inbound) = self.inbound() else { return };
        let Changes { gone, has_rejoined, has_new_placement, presence } = self.changes();
        gone.into_iter().for_each(|peer| inbound.peer_gone(peer));
        if has_rejoined {
            inbound.rejoined();
        }
        if has_new_placement {
            inbound.placement_changed();
        }
        for output in presence {
            match output {
                DirectoryOutput::StatusChanged { user, status, at } => {
                    inbound.status_changed(user, status, at)
                }
                DirectoryOutput::WentOffline { users, at } => inbound.users_dropped(users, at),
                DirectoryOutput::SendRequest { node, request } => {
                    self.send_payload(node.peer(), Payload::PresenceRequest(request));
                }
            }
        }
    }

    fn changes(&self) -> Changes {
        let (now, wall) = (Instant::now(), self.clock.now());
        let mut changes = Changes::default();
        let mut state = self.state();
        let state = &mut *state;
        state.update_members(now, wall, &mut changes);
        state.update_isolation(now, wall, &mut changes);
        if state.stage == Stage::Joining
            && (state.directory.unknown() == 0 && !state.alive.is_empty() || now - state.started_at > READY)
        {
            state.stage = Stage::Ready;
        }
        state.suspects.retain(|_, until| *until > now);
        let usable = state.alive.iter().filter(|name| {
            let heard = &state.heard[*name];
            heard.news.stage == Stage::Ready && !state.suspects.contains_key(&heard.id)
        });
        let own = (state.stage == Stage::Ready).then_some(&self.name);
        let placement = Placement::new(usable.chain(own).cloned().map(Candidate::new));
        changes.has_new_placement |= state.placement.update(placement);
        state.others = state.alive.iter().map(NodeName::peer).collect();
        changes.presence = state.directory.poll(wall).outputs;
        changes
    }
}

impl PeerState {
    fn update_members(&mut self, now: Instant, wall: Millis, changes: &mut Changes) {
        let newest = |name: &NodeName| {
            let is_later =
                |other: &NodeName| other.id() == name.id() && other.generation() > name.generation();
            !self.heard.keys().any(is_later)
        };
        let alive: BTreeSet<NodeName> = self
            .heard
            .iter()
            .filter(|(name, heard)| now - heard.at < SILENCE && newest(name))
            .map(|(name, _)| name.clone())
            .collect();
        for name in alive.difference(&self.alive) {
            let values = &self.heard[name].news.values;
            self.directory.alive(name, values.iter().map(|(key, value)| (&**key, &**value)), wall);
        }
        for name in self.alive.difference(&alive) {
            let was_replaced = self.heard.keys().any(|other| other.id() == name.id() && other > name);
            if was_replaced {
                self.directory.left(name, wall);
            } else {
                self.directory.lost(name, wall);
            }
            changes.gone.push(name.peer());
        }
        self.alive = alive;
    }

    /// Who misses most others may be the one who is cut off, and can't tell where anything is placed.
    fn update_isolation(&mut self, now: Instant, wall: Millis, changes: &mut Changes) {
        let was_paused = now - self.reviewed_at > OWN_PAUSE;
        self.reviewed_at = now;
        let misses_most = self.alive.len() * 2 < self.usual;
        match self.isolated_since {
            None if misses_most || was_paused => {
                self.isolated_since = Some(now);
                self.directory.isolate(true, wall);
                changes.has_new_placement = true;
            }
            None => self.usual = self.usual.max(self.alive.len()),
            Some(since) if now - since > ISOLATION || !misses_most && now - since > SILENCE / 2 => {
                self.isolated_since = None;
                self.usual = self.alive.len();
                self.directory.isolate(false, wall);
                changes.has_rejoined = true;
            }
            Some(_) => {}
        }
    }
}

impl Peers for Peer {
    fn me(&self) -> PeerId {
        self.id
    }

    fn home(&self, key: u128) -> Option<PeerId> {
        let state = self.state();
        if state.isolated_since.is_some() { None } else { state.placement.current().home(key) }
    }

    fn substitute(&self, key: u128) -> Option<PeerId> {
        self.state().placement.substitute(key)
    }

    fn last_home(&self, key: u128) -> Option<PeerId> {
        self.state().placement.last_home(key)
    }

    fn others(&self) -> Arc<[PeerId]> {
        Arc::clone(&self.state().others)
    }

    fn known_messages(&self, _: PeerId) -> u32 {
        KNOWN_MESSAGES
    }

    fn send(
        &self,
        to: PeerId,
        _: Priority,
        message: Bytes,
        trace: TraceContext,
    ) -> Result<(), LinkUnavailable> {
        let network = self.network.upgrade().ok_or(LinkUnavailable)?;
        network.send(self, to, Payload::Actors(message, trace))
    }

    fn show(&self, user: UserId, status: PresenceStatus, at: Millis) {
        self.state().publisher.change(user, status, at);
    }
}
