//! Nodes and the links between them.

use std::{
    collections::{HashMap, HashSet},
    ops::Range,
    sync::{
        Arc, Mutex, RwLock,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use protocol::{Millis, RoomId, UserId, client::PresenceStatus};
use rookery_test_support::Random;
use store::{RoomLog, drivers::memory::MemoryStore};
use telemetry::{TraceContext, Tracer};
use tokio::sync::{mpsc, watch};

use crate::{
    environment::{ActorSettings, Environment},
    inbound::Inbound,
    peers::{ClusterHandler, KNOWN_MESSAGES, LinkUnavailable, PeerId, Peers, Priority},
    remote::wire::PeerMessage,
    start::Actors,
    test_support::{PlainFrames, TestClock},
};

/// Messages on one link. More are refused.
const LINK: usize = 4_096;

/// How a link fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Cut {
    /// Both ends know that it is down.
    Down,
    /// It takes messages and loses them.
    Loses,
}

/// One direction of a link.
type Way = mpsc::Sender<(Bytes, TraceContext)>;

/// All nodes.
pub(super) struct Net {
    pub(super) store: Arc<MemoryStore>,
    pub(super) clock: Arc<TestClock>,
    inbounds: RwLock<HashMap<PeerId, Inbound>>,
    links: Mutex<HashMap<(PeerId, PeerId), Way>>,
    cuts: Mutex<HashSet<(PeerId, PeerId, bool)>>,
    /// The receiver and the bytes of each message since [`Self::record`].
    recorded: Mutex<Option<Vec<(PeerId, Bytes)>>>,
    /// How many messages such a link has lost.
    lost: AtomicUsize,
    /// The nodes on which each node places rooms and users; the first of all nodes if it has no view.
    views: RwLock<HashMap<PeerId, Vec<PeerId>>>,
    /// Where they were placed before.
    last_views: RwLock<HashMap<PeerId, Vec<PeerId>>>,
    /// The nodes that regard the home of all rooms as silent, each with the substitute.
    substitutes: RwLock<HashMap<PeerId, PeerId>>,
    pub(super) shown: Mutex<HashMap<(PeerId, UserId), PresenceStatus>>,
    /// Nodes that are paused: messages to and from them wait, and so do their requests to the store and its answers.
    paused: watch::Sender<HashSet<PeerId>>,
    /// The node whose requests to the store wait, and its answers.
    without_database: watch::Sender<Option<PeerId>>,
    /// Chooses how many milliseconds a request to the store takes, and the same for its answer.
    latency: Mutex<(Random, Range<u64>)>,
    /// How many requests and answers were delayed.
    delays: AtomicUsize,
}

/// The cluster as one node sees it.
struct NodeView {
    me: PeerId,
    net: Arc<Net>,
}

impl Net {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            store: Arc::new(MemoryStore::new()),
            clock: TestClock::new(),
            inbounds: RwLock::default(),
            links: Mutex::default(),
            cuts: Mutex::default(),
            recorded: Mutex::default(),
            lost: AtomicUsize::new(0),
            views: RwLock::default(),
            last_views: RwLock::default(),
            substitutes: RwLock::default(),
            shown: Mutex::default(),
            paused: watch::Sender::default(),
            without_database: watch::Sender::default(),
            latency: Mutex::new((Random(0), 0..1)),
            delays: AtomicUsize::new(0),
        })
    }

    /// Begins to record messages.
    pub(super) fn record(&self) {
        *self.recorded.lock().unwrap() = Some(Vec::new());
    }

    /// The receivers of the recorded messages that `which` selects.
    pub(super) fn receivers(&self, which: impl Fn(PeerMessage<'_>) -> bool) -> Vec<PeerId> {
        let recorded = self.recorded.lock().unwrap();
        recorded
            .iter()
            .flatten()
            .filter(|(_, bytes)| match PeerMessage::decode(bytes).unwrap() {
                PeerMessage::Announcement { message, .. } if which(PeerMessage::decode(message).unwrap()) => {
                    true
                }
                message => which(message),
            })
            .map(|(to, _)| *to)
            .collect()
    }

    /// Delays requests to the store, and its answers, by so many milliseconds from now on.
    pub(super) fn slow_down(&self, seed: u64, millis: Range<u64>) {
        *self.latency.lock().unwrap() = (Random(seed), millis);
    }

    /// How often nodes have asked the store to claim, confirm or extend a log.
    pub(super) fn requests(&self) -> usize {
        self.delays.load(Ordering::Relaxed) / 2
    }

    /// How many messages links have lost without notice.
    pub(super) fn lost(&self) -> usize {
        self.lost.load(Ordering::Relaxed)
    }

    pub(super) fn pause(&self, peer: PeerId) {
        self.paused.send_modify(|paused| _ = paused.insert(peer));
    }

    pub(super) fn resume(&self, peer: PeerId) {
        self.paused.send_modify(|paused| _ = paused.remove(&peer));
    }

    pub(super) fn cut_database(&self, peer: Option<PeerId>) {
        self.without_database.send_replace(peer);
    }

    async fn awake(&self, peer: PeerId) {
        let mut paused = self.paused.subscribe();
        let _ = paused.wait_for(|paused| !paused.contains(&peer)).await; // the sender lives as long as this
    }

    /// The store as `me` sees it.
    fn store_of(self: &Arc<Self>, me: PeerId) -> MemoryStore {
        let net = Arc::clone(self);
        self.store.shared(Arc::new(move || {
            let net = Arc::clone(&net);
            net.delays.fetch_add(1, Ordering::Relaxed);
            let millis = {
                let (random, millis) = &mut *net.latency.lock().unwrap();
                millis.start + random.below(millis.end - millis.start)
            };
            Box::pin(async move {
                if millis > 0 {
                    tokio::time::sleep(Duration::from_millis(millis)).await;
                }
                net.awake(me).await;
                let _ = net.without_database.subscribe().wait_for(|peer| *peer != Some(me)).await;
            })
        }))
    }

    /// Starts a node. The others place nothing on it yet.
    pub(super) async fn node(self: &Arc<Self>, me: PeerId, settings: ActorSettings) -> Actors {
        self.traced_node(me, settings, Tracer::off()).await
    }

    /// Starts a node that exports traces.
    pub(super) async fn traced_node(
        self: &Arc<Self>,
        me: PeerId,
        settings: ActorSettings,
        tracer: Tracer,
    ) -> Actors {
        let environment = Environment {
            clock: Arc::clone(&self.clock) as _,
            random: Arc::clone(&self.clock) as _,
            store: Arc::new(self.store_of(me)),
            encode: Arc::new(PlainFrames),
            peers: Some(Arc::new(NodeView { me, net: Arc::clone(self) })),
            tracer,
            settings: Arc::new(settings),
        };
        let actors = Actors::start(environment).await.unwrap();
        self.inbounds.write().unwrap().insert(me, actors.inbound.clone());
        actors
    }

    /// Has `me` place rooms and users on these nodes.
    pub(super) fn see(&self, me: PeerId, nodes: &[PeerId]) {
        if let Some(last) = self.views.write().unwrap().insert(me, nodes.to_vec()) {
            self.last_views.write().unwrap().insert(me, last);
        }
        if let Some(inbound) = self.inbound(me) {
            inbound.placement_changed();
        }
    }

    /// Has `me` use a substitute for all nodes of its view, or no longer.
    pub(super) fn substitute(&self, me: PeerId, substitute: Option<PeerId>) {
        self.substitutes.write().unwrap().remove(&me);
        self.substitutes.write().unwrap().extend(substitute.map(|substitute| (me, substitute)));
        let silent =
            self.views.read().unwrap()[&me].iter().copied().filter(|_| substitute.is_some()).collect();
        self.inbound(me).unwrap().silence_changed(&silent);
    }

    /// Stops a node without notice.
    pub(super) fn kill(&self, peer: PeerId) {
        self.inbounds.write().unwrap().remove(&peer);
        for inbound in self.inbounds.read().unwrap().values() {
            inbound.peer_gone(peer);
        }
    }

    pub(super) fn cut(&self, one: PeerId, other: PeerId, how: Cut) {
        let loses = how == Cut::Loses;
        self.cuts.lock().unwrap().extend([(one, other, loses), (other, one, loses)]);
        if !loses {
            for (me, peer) in [(one, other), (other, one)] {
                self.inbound(me).iter().for_each(|inbound| inbound.link_lost(peer));
            }
        }
    }

    /// A link refuses messages in one direction, as a full one does. Neither end is told.
    pub(super) fn refuse_silently(&self, from: PeerId, to: PeerId) {
        self.cuts.lock().unwrap().insert((from, to, false));
    }

    pub(super) fn heal(&self, one: PeerId, other: PeerId) {
        self.heal_silently(one, other);
        for (me, peer) in [(one, other), (other, one)] {
            self.inbound(me).iter().for_each(|inbound| inbound.link_up(peer));
        }
    }

    /// As [`Self::heal`], but neither end is told.
    pub(super) fn heal_silently(&self, one: PeerId, other: PeerId) {
        self.cuts
            .lock()
            .unwrap()
            .retain(|(from, to, _)| !([*from, *to] == [one, other] || [*from, *to] == [other, one]));
    }

    fn inbound(&self, peer: PeerId) -> Option<Inbound> {
        self.inbounds.read().unwrap().get(&peer).cloned()
    }

    fn fate(&self, from: PeerId, to: PeerId) -> Option<Cut> {
        let cuts = self.cuts.lock().unwrap();
        if cuts.contains(&(from, to, false)) {
            return Some(Cut::Down);
        }
        cuts.contains(&(from, to, true)).then_some(Cut::Loses)
    }

    fn link(self: &Arc<Self>, from: PeerId, to: PeerId) -> Way {
        let mut links = self.links.lock().unwrap();
        let link = links.entry((from, to)).or_insert_with(|| {
            let (sender, mut messages) = mpsc::channel::<(Bytes, TraceContext)>(LINK);
            let net = Arc::downgrade(self);
            tokio::spawn(async move {
                while let Some((bytes, trace)) = messages.recv().await {
                    tokio::time::sleep(Duration::from_micros(200)).await;
                    let Some(net) = net.upgrade() else { return };
                    net.awake(from).await;
                    net.awake(to).await;
                    if net.fate(from, to).is_none()
                        && let Some(inbound) = net.inbound(to)
                    {
                        inbound.received(from, &bytes, trace);
                    }
                }
            });
            sender
        });
        link.clone()
    }

    /// The epoch of a room: how often it was claimed.
    pub(super) async fn epoch(&self, room: RoomId) -> u64 {
        self.store.bucket_header(room, 0).await.unwrap().unwrap().epoch
    }

    /// The log of a room.
    pub(super) async fn log(&self, room: RoomId) -> Vec<store::traits::log::Row> {
        self.store.rows_after(room, 0, u64::MAX >> 1, 1_000_000).await.unwrap()
    }
}

fn home_among(nodes: &[PeerId], key: u128) -> Option<PeerId> {
    let weight = |peer: &PeerId| {
        let mut hasher = blake3::Hasher::new();
        hasher.update(format!("{peer}{key}").as_bytes());
        *hasher.finalize().as_bytes()
    };
    nodes.iter().copied().max_by_key(weight)
}

impl Peers for NodeView {
    fn me(&self) -> PeerId {
        self.me
    }

    fn home(&self, key: u128) -> Option<PeerId> {
        home_among(self.net.views.read().unwrap().get(&self.me)?, key)
    }

    fn substitute(&self, _: u128) -> Option<PeerId> {
        self.net.substitutes.read().unwrap().get(&self.me).copied()
    }

    fn last_home(&self, key: u128) -> Option<PeerId> {
        home_among(self.net.last_views.read().unwrap().get(&self.me)?, key)
    }

    fn others(&self) -> Arc<[PeerId]> {
        let inbounds = self.net.inbounds.read().unwrap();
        inbounds.keys().copied().filter(|peer| *peer != self.me).collect()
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
        self.net.recorded.lock().unwrap().iter_mut().for_each(|all| all.push((to, message.clone())));
        let is_gone = self.net.inbound(to).is_none() || self.net.inbound(self.me).is_none();
        match self.net.fate(self.me, to) {
            Some(Cut::Down) => Err(LinkUnavailable),
            Some(Cut::Loses) => {
                self.net.lost.fetch_add(1, Ordering::Relaxed);
                Ok(())
            }
            None if is_gone => Err(LinkUnavailable),
            None => self.net.link(self.me, to).try_send((message, trace)).map_err(|_| LinkUnavailable),
        }
    }

    fn show(&self, user: UserId, status: PresenceStatus, at: Millis) {
        let inbounds: Vec<Inbound> = {
            let mut shown = self.net.shown.lock().unwrap();
            shown.insert((self.me, user), status);
            let anywhere =
                shown.iter().any(|((_, other), status)| *other == user && *status != PresenceStatus::Offline);
            // Another home still has a record of the user.
            if anywhere && status == PresenceStatus::Offline {
                return;
            }
            self.net.inbounds.read().unwrap().values().cloned().collect()
        };
        inbounds.iter().for_each(|inbound| inbound.status_changed(user, status, at));
    }
}
