use std::collections::{BTreeSet, HashMap};

use rookery_test_support::Random;

use super::*;

mod silence;

fn name(id: &str) -> NodeName {
    NodeName::new(id, 1).unwrap()
}

fn address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 1))
}

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// The state of `me` with an established link to `peer`, on connection 2 if dialled, or 1 if accepted.
fn up(me: &str, peer: &str) -> LinkTable {
    let mut state = LinkTable::new(name(me), LinkTimeouts::default());
    state.handle(seconds(0), 1, LinkInput::Live(vec![(name(peer), address())]));
    let inbound = me > peer;
    let connection = if inbound { 1 } else { 2 };
    state.handle(seconds(0), 1, LinkInput::Opened { connection, inbound });
    state.handle(
        seconds(0),
        7,
        LinkInput::Authenticated { connection, name: name(peer), certificate_matches: true, relayed: false },
    );
    state.handle(seconds(0), 1, LinkInput::Ready { connection });
    let peer = name(peer).peer();
    let out =
        state.handle(seconds(0), 1, LinkInput::HelloReceived { peer, remote_session: 9, local_session: 7 });
    assert_eq!(out[1], LinkAction::Up { peer, connection, local_session: 7, remote_session: 9 });
    state
}

/// The connection on which a node is being dialled.
fn dialled_connection(outputs: &[LinkAction], id: &str) -> ConnectionId {
    let to = |output: &LinkAction| match output {
        LinkAction::Dial { connection, name, .. } if name.id() == id => Some(*connection),
        _ => None,
    };
    outputs.iter().find_map(to).unwrap()
}

/// Establishes a link on a dialled connection.
fn open(state: &mut LinkTable, now: Duration, connection: ConnectionId, peer: &str, relayed: bool) {
    state.handle(now, 1, LinkInput::Opened { connection, inbound: false });
    state.handle(
        now,
        7,
        LinkInput::Authenticated { connection, name: name(peer), certificate_matches: true, relayed },
    );
    state.handle(now, 1, LinkInput::Ready { connection });
    let out = state.handle(
        now,
        1,
        LinkInput::HelloReceived { peer: name(peer).peer(), remote_session: connection, local_session: 7 },
    );
    assert!(matches!(out[1], LinkAction::Up { .. }), "{out:?}");
}

#[test]
fn the_node_with_the_smaller_id_dials() {
    let all: Vec<_> = ["a", "b", "c"].map(|id| (name(id), address())).to_vec();
    for (me, dials) in [("a", 2), ("b", 1), ("c", 0)] {
        let mut state = LinkTable::new(name(me), LinkTimeouts::default());
        assert_eq!(state.handle(seconds(0), 1, LinkInput::Live(all.clone())).len(), dials, "{me}");
    }
}

#[test]
fn a_silent_link_is_suspended_resumed_by_a_reply_and_finally_closed() {
    let mut state = up("a", "b");
    let peer = name("b").peer();
    assert_eq!(state.handle(Duration::from_millis(1999), 1, LinkInput::Tick), []);
    assert_eq!(state.handle(seconds(2), 1, LinkInput::Tick), [LinkAction::Suspended { peer }]);
    assert_eq!(state.status(seconds(2), peer).phase, LinkPhase::Suspended);
    let heartbeat = |echo| LinkInput::HeartbeatReceived { peer, peer_receives: true, echo: seconds(echo) };
    state.handle(seconds(3), 1, LinkInput::BytesReceived { connection: 2 });
    assert_eq!(state.handle(seconds(3), 1, heartbeat(1)), [], "the heartbeat was sent before the suspension");
    assert_eq!(state.handle(seconds(3), 1, heartbeat(2)), [LinkAction::Resumed { peer }]);
    assert_eq!(state.handle(seconds(5), 1, LinkInput::Tick), [LinkAction::Suspended { peer }]);
    assert_eq!(state.handle(seconds(7), 1, LinkInput::Tick), []);
    let closed = [LinkAction::Close { connection: 2, why: CloseReason::Silent }, LinkAction::Down { peer }];
    assert_eq!(state.handle(seconds(8), 1, LinkInput::Tick), closed);
    assert_eq!(state.status(seconds(8), peer).phase, LinkPhase::Closing);
    state.handle(seconds(8), 1, LinkInput::Disconnected { connection: 2 });
    let again = state.handle(seconds(9), 1, LinkInput::Tick);
    assert!(
        matches!(again[..], [LinkAction::Dial { connection: 4, via: None, .. }]),
        "no relay is available"
    );
}

#[test]
fn a_link_that_works_in_one_direction_only_is_suspended_and_closed() {
    let mut state = up("a", "b");
    let peer = name("b").peer();
    let heartbeat = |peer_receives| LinkInput::HeartbeatReceived { peer, peer_receives, echo: seconds(4) };
    assert_eq!(state.handle(seconds(3), 1, heartbeat(false)), []);
    assert_eq!(state.handle(seconds(3), 1, LinkInput::Tick), [LinkAction::Suspended { peer }]);
    assert!(!state.status(seconds(3), peer).receives_nothing, "this node receives data from the peer");
    assert_eq!(state.handle(seconds(4), 1, heartbeat(true)), [LinkAction::Resumed { peer }]);
    for second in 5..=7 {
        state.handle(seconds(second), 1, heartbeat(false));
        state.handle(seconds(second), 1, LinkInput::Tick);
    }
    assert_eq!(state.status(seconds(7), peer).phase, LinkPhase::Suspended);
    state.handle(seconds(9), 1, heartbeat(false));
    let closed = [LinkAction::Close { connection: 2, why: CloseReason::Silent }, LinkAction::Down { peer }];
    assert_eq!(state.handle(seconds(9), 1, LinkInput::Tick), closed);
}

#[test]
fn after_a_timeout_the_link_is_relayed_until_a_direct_connection_works() {
    let mut state = LinkTable::new(name("a"), LinkTimeouts::default());
    let live = ["b", "c"].map(|id| (name(id), address())).to_vec();
    let dials = state.handle(seconds(0), 1, LinkInput::Live(live));
    let [b, c] = ["b", "c"].map(|id| dialled_connection(&dials, id));
    open(&mut state, seconds(0), b, "b", false);
    open(&mut state, seconds(0), c, "c", false);
    let keep_alive =
        |state: &mut LinkTable, now| state.handle(now, 1, LinkInput::BytesReceived { connection: c });
    (1..=5).for_each(|second| _ = keep_alive(&mut state, seconds(second)));
    assert_eq!(state.direct_address("b"), Some(address()));
    state.handle(seconds(5), 1, LinkInput::Tick);
    state.handle(seconds(5), 1, LinkInput::Disconnected { connection: b });
    let via = Some((name("c"), address()));
    let dial = |connection, via| LinkAction::Dial { connection, name: name("b"), address: address(), via };
    assert_eq!(state.handle(seconds(6), 1, LinkInput::Tick), [dial(6, via)]);
    open(&mut state, seconds(6), 6, "b", true);
    let peer = name("b").peer();
    assert!(
        state.status(seconds(6), peer).relayed && state.direct_address("b").is_none(),
        "a relayed link can't be used as a relay"
    );
    keep_alive(&mut state, seconds(16));
    state.handle(seconds(16), 1, LinkInput::BytesReceived { connection: 6 });
    let probe = [LinkAction::Probe { name: name("b"), address: address() }];
    assert_eq!(state.handle(seconds(16), 1, LinkInput::Tick), probe);
    let closed =
        [LinkAction::Close { connection: 6, why: CloseReason::DirectRouteFound }, LinkAction::Down { peer }];
    assert_eq!(state.handle(seconds(16), 1, LinkInput::Reachable { peer }), closed);
    state.handle(seconds(16), 1, LinkInput::Disconnected { connection: 6 });
    assert_eq!(state.handle(seconds(17), 1, LinkInput::Tick), [dial(8, None)]);
}

#[test]
fn failed_dials_alternate_between_direct_and_relayed_and_between_relays() {
    let mut state = LinkTable::new(name("a"), LinkTimeouts::default());
    let live = ["b", "c", "d"].map(|id| (name(id), address())).to_vec();
    let dials = state.handle(seconds(0), 1, LinkInput::Live(live));
    let [mut connection, c, d] = ["b", "c", "d"].map(|id| dialled_connection(&dials, id));
    open(&mut state, seconds(0), c, "c", false);
    open(&mut state, seconds(0), d, "d", false);
    let mut tried = vec![];
    for second in 1..50 {
        for connection in [c, d] {
            state.handle(seconds(second), 1, LinkInput::BytesReceived { connection });
        }
        state.handle(seconds(second), 1, LinkInput::DialFailed { connection, unreachable: true });
        for output in state.handle(seconds(second), 1, LinkInput::Tick) {
            let LinkAction::Dial { connection: next, via, .. } = output else { panic!("{output:?}") };
            connection = next;
            tried.push(via.map(|(name, _)| name.id().to_owned()));
        }
    }
    assert!(
        tried.iter().step_by(2).all(Option::is_some) && tried.iter().skip(1).step_by(2).all(Option::is_none)
    );
    assert!(tried[0] != tried[2] && tried[0] == tried[4], "{tried:?}");
}

#[test]
fn dead_nodes_and_old_generations_are_refused() {
    let mut state = up("b", "a");
    let old = NodeName::new("a", 0).unwrap();
    for (connection, peer) in [(3, name("z")), (5, old)] {
        state.handle(seconds(0), 1, LinkInput::Opened { connection, inbound: true });
        let authenticated =
            LinkInput::Authenticated { connection, name: peer, certificate_matches: true, relayed: false };
        let closed = [LinkAction::Close { connection, why: CloseReason::NotLive }];
        assert_eq!(state.handle(seconds(0), 1, authenticated), closed);
    }
    let peer = name("a").peer();
    let next = NodeName::new("a", 2).unwrap();
    let out = state.handle(seconds(1), 1, LinkInput::Live(vec![(next, address())]));
    assert_eq!(
        out,
        [LinkAction::Close { connection: 1, why: CloseReason::NotLive }, LinkAction::Down { peer }]
    );
}

#[test]
fn a_certificate_for_another_name_is_refused() {
    let mut state = LinkTable::new(name("b"), LinkTimeouts::default());
    state.handle(seconds(0), 1, LinkInput::Live(vec![(name("a"), address())]));
    state.handle(seconds(0), 1, LinkInput::Opened { connection: 1, inbound: true });
    let authenticated = LinkInput::Authenticated {
        connection: 1,
        name: name("a"),
        certificate_matches: false,
        relayed: false,
    };
    assert_eq!(
        state.handle(seconds(0), 1, authenticated),
        [LinkAction::Close { connection: 1, why: CloseReason::WrongName }]
    );
}

#[test]
fn unauthenticated_connections_time_out() {
    let mut state = LinkTable::new(name("b"), LinkTimeouts::default());
    state.handle(seconds(0), 1, LinkInput::Opened { connection: 1, inbound: true });
    assert_eq!(state.handle(seconds(4), 1, LinkInput::Tick), []);
    let late = [LinkAction::Close { connection: 1, why: CloseReason::TimedOut }];
    assert_eq!(state.handle(seconds(5), 1, LinkInput::Tick), late);
}

#[test]
fn peers_of_another_version_are_dialled_again_after_30_seconds() {
    let mut state = LinkTable::new(name("a"), LinkTimeouts::default());
    let peer = name("b").peer();
    state.handle(seconds(0), 1, LinkInput::Live(vec![(name("b"), address())]));
    state.handle(seconds(0), 1, LinkInput::Opened { connection: 2, inbound: false });
    state.handle(
        seconds(0),
        1,
        LinkInput::Authenticated {
            connection: 2,
            name: name("b"),
            certificate_matches: true,
            relayed: false,
        },
    );
    state.handle(seconds(0), 1, LinkInput::OtherVersion { peer });
    let ready = state.handle(seconds(0), 1, LinkInput::Ready { connection: 2 });
    assert!(matches!(ready[..], [LinkAction::SendHello { .. }]), "the peer must detect the version, too");
    let closed = [LinkAction::Close { connection: 2, why: CloseReason::Version }];
    assert_eq!(state.handle(seconds(1), 1, LinkInput::Tick), closed);
    state.handle(seconds(1), 1, LinkInput::Disconnected { connection: 2 });
    assert_eq!(state.handle(seconds(29), 1, LinkInput::Tick), []);
    assert!(matches!(state.handle(seconds(30), 1, LinkInput::Tick)[..], [LinkAction::Dial { .. }]));
}

#[test]
fn a_hello_of_an_earlier_session_does_not_establish_the_link() {
    let mut state = up("a", "b");
    let peer = name("b").peer();
    state.handle(seconds(1), 1, LinkInput::Disconnected { connection: 2 });
    state.handle(seconds(2), 1, LinkInput::Tick);
    state.handle(seconds(2), 1, LinkInput::Opened { connection: 4, inbound: false });
    state.handle(
        seconds(2),
        8,
        LinkInput::Authenticated {
            connection: 4,
            name: name("b"),
            certificate_matches: true,
            relayed: false,
        },
    );
    state.handle(seconds(2), 1, LinkInput::Ready { connection: 4 });
    let stale =
        state.handle(seconds(2), 1, LinkInput::HelloReceived { peer, remote_session: 9, local_session: 7 });
    assert_eq!(stale, [LinkAction::SendHello { connection: 4, session: 8, to: 9 }]);
    assert_eq!(state.status(seconds(2), peer).phase, LinkPhase::Authenticated);
}

#[test]
fn retry_delays_double_up_to_the_maximum() {
    let timeouts = LinkTimeouts::default();
    assert_eq!(retry_delay(&timeouts, 0, 0), timeouts.initial_backoff);
    assert_eq!(retry_delay(&timeouts, 3, 0), timeouts.initial_backoff * 8);
    assert_eq!(retry_delay(&timeouts, 60, 0), timeouts.max_backoff);
    assert!(retry_delay(&timeouts, 60, 1023) >= timeouts.max_backoff / 2);
}

#[test]
fn relays_are_tried_only_after_several_refusals() {
    let mut state = LinkTable::new(name("a"), LinkTimeouts::default());
    let live = ["b", "c"].map(|id| (name(id), address())).to_vec();
    let dials = state.handle(seconds(0), 1, LinkInput::Live(live));
    let [mut connection, c] = ["b", "c"].map(|id| dialled_connection(&dials, id));
    open(&mut state, seconds(0), c, "c", false);
    let mut relayed = vec![];
    for second in (6..60).step_by(6) {
        state.handle(seconds(second), 1, LinkInput::BytesReceived { connection: c });
        state.handle(seconds(second), 1, LinkInput::DialFailed { connection, unreachable: false });
        state.handle(seconds(second + 5), 1, LinkInput::BytesReceived { connection: c });
        let dials = state.handle(seconds(second + 5), 1, LinkInput::Tick);
        connection = dialled_connection(&dials, "b");
        relayed.push(matches!(dials[..], [LinkAction::Dial { via: Some(_), .. }]));
    }
    assert_eq!(relayed[..6], [false, false, false, true, false, true]);
}

/// Simulates three nodes on a network that breaks connections, delays events, and goes silent in one or both
/// directions. Two of the nodes are also partitioned from each other, permanently in one of three runs.
#[test]
fn all_links_recover_after_random_failures() {
    for seed in 0..3000 {
        Simulation::new(seed).run();
    }
}

struct Connection {
    /// Node index and connection id of the dialler, then of the accepting node.
    ends: [(usize, ConnectionId); 2],
    relayed: bool,
    closed: bool,
}

struct Simulation {
    seed: u64,
    random: Random,
    now: u64,
    nodes: Vec<LinkTable>,
    connections: Vec<Connection>,
    /// Keyed by time and order.
    events: BTreeMap<(u64, u64), (usize, LinkInput)>,
    count: u64,
    up: HashMap<(usize, PeerId), (u64, u64, bool)>,
    healthy: bool,
    /// The first two nodes can't reach each other.
    partitioned: bool,
}

const NAMES: [&str; 3] = ["a", "b", "c"];

impl Simulation {
    fn new(seed: u64) -> Self {
        let nodes = NAMES.map(|id| LinkTable::new(name(id), LinkTimeouts::default())).into_iter().collect();
        Self {
            seed,
            random: Random(seed),
            now: 0,
            nodes,
            connections: Vec::new(),
            events: BTreeMap::new(),
            count: 0,
            up: HashMap::new(),
            healthy: false,
            partitioned: false,
        }
    }

    fn run(mut self) {
        for node in 0..NAMES.len() {
            let live = NAMES.map(|id| (name(id), address())).to_vec();
            let late = self.random.below(500);
            self.schedule(late, node, LinkInput::Live(live));
        }
        self.run_for(4_000);
        self.partitioned = !self.seed.is_multiple_of(3);
        self.run_for(8_000);
        self.healthy = true;
        self.partitioned = self.seed % 3 == 1;
        self.run_for(40_000);
        self.check();
    }

    fn run_for(&mut self, millis: u64) {
        let until = self.now + millis;
        while self.now < until {
            while let Some((&(at, order), _)) = self.events.first_key_value()
                && at <= self.now
            {
                if let Some((node, input)) = self.events.remove(&(at, order)) {
                    self.input(node, input);
                }
            }
            self.step();
            self.now += 100;
        }
    }

    /// Advances time: delivers heartbeats and breaks connections at random.
    fn step(&mut self) {
        for index in 0..self.connections.len() {
            if self.connections[index].closed {
                continue;
            }
            if !self.healthy && self.random.once_in(60) {
                self.disconnect(index);
                continue;
            }
            // Every other connection has periods of silence, half of them in one direction only.
            let silent = !self.healthy && index % 2 == 0 && (self.now / 4_000).is_multiple_of(2);
            let is_partitioned = self.is_partitioned(self.connections[index].ends.map(|(node, _)| node))
                && !self.connections[index].relayed;
            let now = Duration::from_millis(self.now);
            for (end, (node, connection)) in self.connections[index].ends.into_iter().enumerate() {
                let one_way = index % 4 == 0 && end == 0;
                if !is_partitioned && (!silent || one_way) {
                    let other = self.connections[index].ends[1 - end].0;
                    self.input(node, LinkInput::BytesReceived { connection });
                    if self.now.is_multiple_of(500) {
                        let peer = name(NAMES[other]).peer();
                        let peer_receives =
                            !self.nodes[other].status(now, name(NAMES[node]).peer()).receives_nothing;
                        self.input(node, LinkInput::HeartbeatReceived { peer, peer_receives, echo: now });
                    }
                }
            }
        }
        for node in 0..self.nodes.len() {
            self.input(node, LinkInput::Tick);
        }
    }

    fn is_partitioned(&self, pair: [usize; 2]) -> bool {
        self.partitioned && pair == [0, 1]
    }

    fn schedule(&mut self, millis: u64, node: usize, input: LinkInput) {
        self.count += 1;
        self.events.insert((self.now + millis, self.count), (node, input));
    }

    fn disconnect(&mut self, index: usize) {
        if !std::mem::replace(&mut self.connections[index].closed, true) {
            for (node, connection) in self.connections[index].ends {
                let late = self.random.below(300);
                self.schedule(late, node, LinkInput::Disconnected { connection });
            }
        }
    }

    fn input(&mut self, node: usize, input: LinkInput) {
        let random = self.random.draw();
        for output in self.nodes[node].handle(Duration::from_millis(self.now), random, input) {
            self.act(node, output);
        }
    }

    fn act(&mut self, node: usize, output: LinkAction) {
        let seed = self.seed;
        match output {
            LinkAction::Dial { connection, name, via, .. } => {
                self.dial(node, connection, &name, via.is_some());
            }
            LinkAction::Probe { name, .. } => {
                let peer = NAMES.iter().position(|id| *id == name.id()).expect("a node");
                if !self.is_partitioned([node, peer]) {
                    self.schedule(100, node, LinkInput::Reachable { peer: name.peer() });
                }
            }
            LinkAction::Close { connection, .. } => {
                let end = (node, connection);
                if let Some(index) =
                    self.connections.iter().position(|connection| connection.ends.contains(&end))
                {
                    self.disconnect(index);
                }
            }
            LinkAction::SendHello { connection, session, to } => {
                self.send_hello((node, connection), session, to)
            }
            LinkAction::Up { peer, local_session, remote_session, .. } => {
                let before = self.up.insert((node, peer), (local_session, remote_session, false));
                assert_eq!(before, None, "seed {seed}: up twice");
            }
            LinkAction::Down { peer } => {
                assert!(self.up.remove(&(node, peer)).is_some(), "seed {seed}: down without up");
            }
            LinkAction::Suspended { peer } => {
                let up = self.up.get_mut(&(node, peer)).expect("only links that are up are suspended");
                assert!(!std::mem::replace(&mut up.2, true), "seed {seed}: suspended twice");
            }
            LinkAction::Resumed { peer } => {
                let up = self.up.get_mut(&(node, peer)).expect("only links that are up are resumed");
                assert!(std::mem::replace(&mut up.2, false), "seed {seed}: resumed twice");
            }
        }
    }

    fn dial(&mut self, node: usize, connection: ConnectionId, to: &NodeName, relayed: bool) {
        let peer = NAMES.iter().position(|id| *id == to.id()).expect("a node");
        assert!(node < peer, "seed {}: the node with the greater id dialled", self.seed);
        let free = |connection: &Connection| {
            connection.closed || connection.ends.map(|(node, _)| node) != [node, peer]
        };
        // A closed connection may still be open from the other end's view, and often is.
        assert!(self.connections.iter().all(free), "seed {}: there is a second connection", self.seed);
        let reachable = relayed || !self.is_partitioned([node, peer]);
        if !reachable || (!self.healthy && self.random.once_in(3)) {
            let unreachable = !reachable || self.random.once_in(2);
            return self.schedule(50, node, LinkInput::DialFailed { connection, unreachable });
        }
        let accepted = self.connections.len() as ConnectionId * 2 + 1;
        let ends = [(node, connection), (peer, accepted)];
        self.connections.push(Connection { ends, relayed, closed: false });
        for (index, (node, connection)) in ends.into_iter().enumerate() {
            let other = name(NAMES[ends[1 - index].0]);
            let mut at = 0;
            for input in [
                LinkInput::Opened { connection, inbound: index == 1 },
                LinkInput::Authenticated { connection, name: other, certificate_matches: true, relayed },
                LinkInput::Ready { connection },
            ] {
                at += self.random.below(300);
                self.schedule(at, node, input);
            }
        }
    }

    /// Hellos on one connection arrive in order, but may arrive after the connection has ended.
    fn send_hello(&mut self, from: (usize, ConnectionId), session: u64, to: u64) {
        let Some(connection) = self.connections.iter().find(|connection| connection.ends.contains(&from))
        else {
            return;
        };
        let other = if connection.ends[0] == from { connection.ends[1].0 } else { connection.ends[0].0 };
        if connection.closed && self.random.once_in(2) {
            return;
        }
        let hello = LinkInput::HelloReceived {
            peer: name(NAMES[from.0]).peer(),
            remote_session: session,
            local_session: to,
        };
        let slow = !self.healthy && self.random.once_in(4);
        self.schedule(if slow { 900 } else { 100 }, other, hello);
    }

    fn check(&self) {
        let pairs: BTreeSet<_> = self.up.keys().collect();
        assert_eq!(pairs.len(), 6, "seed {}: {:?}", self.seed, self.up);
        for (&(node, peer), &(local_session, remote_session, suspended)) in &self.up {
            let other = NAMES.iter().position(|id| name(id).peer() == peer).expect("a node");
            let back = self.up[&(other, name(NAMES[node]).peer())];
            assert_eq!(
                (back.0, back.1, suspended),
                (remote_session, local_session, false),
                "seed {}",
                self.seed
            );
            let relayed = self.nodes[node].status(Duration::from_millis(self.now), peer).relayed;
            assert_eq!(
                relayed,
                self.partitioned && node + other == 1,
                "seed {}: relayed only without a direct connection",
                self.seed
            );
        }
    }
}
