//! The network between the servers: links that carry messages in order, and gossip that gets lost. Both can be slow, cut in one
//! direction or in both.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, Weak},
    time::Duration,
};

use actors::{PeerId, peers::LinkUnavailable};
use bytes::Bytes;
use cluster::silence::Signal;
use rookery_test_support::Random;
use telemetry::TraceContext;
use tokio::{
    sync::mpsc,
    time::{Instant, interval, sleep, sleep_until},
};

use super::{
    peer::{LinkEvent, Peer},
    process::Activity,
};

/// Between two rounds of gossip.
const ROUND: Duration = Duration::from_millis(250);
/// Messages on one link. More are refused.
const LINK: usize = 4_096;
/// Of a hundred datagrams of gossip, so many get lost.
const LOST_GOSSIP: u64 = 20;
/// How long a link stays up while nothing passes, in milliseconds.
const PATIENCE_MS: (u64, u64) = (800, 3_000);

/// What a link carries.
pub(super) enum Payload {
    /// A message of the actors.
    Actors(Bytes, TraceContext),
    /// A request for the users of a server.
    PresenceRequest(Vec<u8>),
    /// A part of the answer.
    PresencePage(Vec<u8>),
    /// A signal of the detector of silent servers.
    Silence(Signal),
}

/// A message that was sent while the link had lived through so many breaks.
struct Message {
    life: u64,
    due: Instant,
    payload: Payload,
}

/// A link between two servers.
struct Link {
    is_up: bool,
    life: u64,
    /// Since when nothing passes.
    blocked_since: Option<Instant>,
    patience: Duration,
    /// From the server with the lower number, and to it.
    ways: [mpsc::Sender<Message>; 2],
}

/// The network.
pub(super) struct Network(Mutex<NetworkState>);

struct NetworkState {
    random: Random,
    /// Servers that have not ended.
    peers: Vec<Arc<Peer>>,
    links: BTreeMap<(usize, usize), Link>,
    /// Until when nothing passes from one place to another.
    blocked: BTreeMap<(usize, usize), Instant>,
    /// Longest way of a message, in milliseconds.
    latency: u64,
    broken_links: usize,
}

fn key(one: &Peer, other: &Peer) -> (usize, usize) {
    let (one, other) = (one.process.number(), other.process.number());
    (one.min(other), one.max(other))
}

impl Network {
    pub(super) fn new(seed: u64) -> Arc<Self> {
        let network = Arc::new(Self(Mutex::new(NetworkState {
            random: Random(seed),
            peers: Vec::new(),
            links: BTreeMap::new(),
            blocked: BTreeMap::new(),
            latency: 1,
            broken_links: 0,
        })));
        let rounds = Arc::downgrade(&network);
        tokio::spawn(async move {
            let mut rounds_due = interval(ROUND);
            loop {
                rounds_due.tick().await;
                let Some(network) = rounds.upgrade() else { return };
                network.round();
            }
        });
        network
    }

    fn state(&self) -> MutexGuard<'_, NetworkState> {
        self.0.lock().expect("no holder panics")
    }

    pub(super) fn add(&self, peer: Arc<Peer>) {
        self.state().peers.push(peer);
    }

    /// A server has ended. If its machine still runs, the others learn at once that nobody listens there.
    pub(super) fn remove(self: &Arc<Self>, gone: &Peer, is_refused: bool) {
        let others = {
            let mut state = self.state();
            state.peers.retain(|peer| peer.id != gone.id);
            state.links.retain(|(one, other), _| ![*one, *other].contains(&gone.process.number()));
            state.peers.clone()
        };
        for peer in others {
            let gone = gone.id;
            if is_refused {
                peer.refused(gone);
            } else {
                tokio::spawn(async move {
                    sleep(Duration::from_millis(PATIENCE_MS.0)).await;
                    peer.link_event(LinkEvent::Lost, gone);
                });
            }
        }
    }

    /// Forgets all servers.
    pub(super) fn clear(&self) {
        let mut state = self.state();
        state.peers.clear();
        state.links.clear();
    }

    /// Nothing passes from one place to another for so long.
    pub(super) fn block(&self, from: usize, to: usize, time: Duration) {
        self.state().blocked.insert((from, to), Instant::now() + time);
    }

    /// Longest way of a message from now on, in milliseconds.
    pub(super) fn set_latency(&self, millis: u64) {
        self.state().latency = millis;
    }

    pub(super) fn heal(&self) {
        let mut state = self.state();
        state.blocked.clear();
        state.latency = 1;
    }

    pub(super) fn broken_links(&self) -> usize {
        self.state().broken_links
    }

    pub(super) fn send(
        self: &Arc<Self>,
        from: &Peer,
        to: PeerId,
        payload: Payload,
    ) -> Result<(), LinkUnavailable> {
        let mut state = self.state();
        let to = state.peers.iter().find(|peer| peer.id == to).cloned().ok_or(LinkUnavailable)?;
        let latency = state.latency;
        let delay = Duration::from_millis(state.random.below(latency + 1));
        let link = state.links.get(&key(from, &to)).filter(|link| link.is_up).ok_or(LinkUnavailable)?;
        let message = Message { life: link.life, due: Instant::now() + delay, payload };
        let way = &link.ways[usize::from(from.process.number() > to.process.number())];
        way.try_send(message).map_err(|_| LinkUnavailable)
    }
}

impl NetworkState {
    fn is_open(&self, from: &Peer, to: &Peer, now: Instant) -> bool {
        let is_blocked = self.blocked.get(&(from.place, to.place)).is_some_and(|until| *until > now);
        !is_blocked && [from, to].iter().all(|peer| peer.process.activity() == Activity::Runs)
    }
}

/// What happens by itself.
impl Network {
    /// A round of gossip, and a look at all links.
    fn round(self: &Arc<Self>) {
        let now = Instant::now();
        let peers = self.state().peers.clone();
        for from in peers.iter().filter(|peer| peer.process.activity() == Activity::Runs) {
            let news = from.announce();
            for to in peers.iter().filter(|to| to.id != from.id) {
                let arrives = {
                    let mut state = self.state();
                    state.is_open(from, to, now) && !state.random.percent(LOST_GOSSIP)
                };
                if arrives {
                    to.heard(from, &news);
                }
            }
        }
        for peer in peers.iter().filter(|peer| peer.process.activity() == Activity::Runs) {
            peer.review();
        }
        for (place, one) in peers.iter().enumerate() {
            peers[place + 1..].iter().for_each(|other| self.check_link(one, other, now));
        }
    }

    /// Breaks a link over which nothing passes, and connects one that is missing.
    fn check_link(self: &Arc<Self>, one: &Arc<Peer>, other: &Arc<Peer>, now: Instant) {
        let is_wanted = one.sees(other) && other.sees(one);
        let mut guard = self.state();
        let state = &mut *guard;
        let is_open = state.is_open(one, other, now) && state.is_open(other, one, now);
        let patience = Duration::from_millis(PATIENCE_MS.0 + state.random.below(PATIENCE_MS.1));
        let (lower, higher) =
            if one.process.number() < other.process.number() { (one, other) } else { (other, one) };
        let link = state.links.entry(key(one, other)).or_insert_with(|| Link {
            is_up: false,
            life: 0,
            blocked_since: None,
            patience,
            ways: [self.way(lower, higher), self.way(higher, lower)],
        });
        if is_open {
            link.blocked_since = None;
        }
        let event = if link.is_up {
            let since = if is_open { now } else { *link.blocked_since.get_or_insert(now) };
            if is_wanted && now - since < link.patience {
                return;
            }
            link.is_up = false;
            link.life += 1;
            state.broken_links += 1;
            LinkEvent::Lost
        } else if is_open && is_wanted {
            (link.is_up, link.patience) = (true, patience);
            LinkEvent::Up
        } else {
            return;
        };
        drop(guard);
        one.link_event(event, other.id);
        other.link_event(event, one.id);
    }

    /// Carries messages in their order.
    fn way(self: &Arc<Self>, from: &Arc<Peer>, to: &Arc<Peer>) -> mpsc::Sender<Message> {
        let (sender, mut messages) = mpsc::channel::<Message>(LINK);
        let (network, from, to) = (Arc::downgrade(self), Arc::clone(from), Arc::clone(to));
        tokio::spawn(async move {
            while let Some(Message { life, due, payload }) = messages.recv().await {
                sleep_until(due).await;
                if let Some(until) = blocked_until(&network, &from, &to) {
                    sleep_until(until).await;
                }
                to.process.runs().await;
                let Some(network) = network.upgrade() else { return };
                let is_whole =
                    network.state().links.get(&key(&from, &to)).is_some_and(|link| link.life == life);
                if is_whole {
                    to.received(&from, payload);
                }
            }
        });
        sender
    }
}

fn blocked_until(network: &Weak<Network>, from: &Peer, to: &Peer) -> Option<Instant> {
    network.upgrade()?.state().blocked.get(&(from.place, to.place)).copied()
}
