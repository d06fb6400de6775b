//! Chooses the node that a new client should connect to: of two random nodes, the one with fewer sockets.
//!
//! Reported loads are some seconds old, and many clients may ask at once. Choosing the less loaded of two random nodes
//! spreads clients nearly as evenly as choosing the least loaded of all, without directing everybody to the same node.
//! A client counts for its node at once, until the node's own report includes it.

use std::collections::HashMap;

use actors::PeerId;
use protocol::Millis;

use crate::{
    NodeName,
    gossip::{MembershipView, NodeRole},
    mix::halves,
};

/// Clients directed to a node count for it, in addition to its reported sockets, for one to two of these periods, in
/// milliseconds. Nodes report their sockets once per period: clients that no report includes by then have not
/// connected, or others have disconnected.
const COUNTING_PERIOD: Millis = 5_000;

/// A node that accepts clients.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GatewayEndpoint {
    /// Its name.
    pub node: NodeName,
    /// The URL of its WebSocket endpoint.
    pub url: String,
    /// Number of its open sockets, as it last reported.
    pub sockets: u64,
}

/// The endpoints of all ready gateways that announce a URL and are linked to this node, and of this node itself.
/// `is_linked` tells whether the link to a peer works.
pub(crate) fn gateway_endpoints(
    view: &MembershipView,
    is_linked: impl Fn(PeerId) -> bool,
) -> Vec<GatewayEndpoint> {
    let ready = view.placeable(NodeRole::Gateway).filter_map(|member| {
        let (node, url) = (member.name.clone(), member.meta.socket.clone()?);
        Some(GatewayEndpoint { node, url, sockets: member.load.sessions })
    });
    ready.filter(|endpoint| endpoint.node == view.me || is_linked(endpoint.node.peer())).collect()
}

/// Directs clients to nodes, and remembers how many.
#[derive(Debug, Default)]
pub struct Advisor {
    assigned: HashMap<NodeName, AssignedClients>,
    /// Start of the current period, the same for all nodes. If each node's clients were forgotten at a time of its own,
    /// the first node would suddenly look empty compared with the others, and get all new clients.
    period_start: Millis,
}

/// The clients that were directed to a node and are not yet included in its report.
#[derive(Debug)]
struct AssignedClients {
    /// Number of its open sockets, as it last reported.
    sockets: u64,
    /// Clients directed there in the current period.
    current_period: u64,
    /// Clients directed there in the previous period.
    previous_period: u64,
}

impl Advisor {
    /// Chooses the endpoint for one more client; `None` if there are none. `now` is by a monotonic clock.
    /// `random` must be fresh random bits for each call.
    pub fn choose<'a>(
        &mut self,
        endpoints: &'a [GatewayEndpoint],
        now: Millis,
        random: u128,
    ) -> Option<&'a GatewayEndpoint> {
        if self.assigned.len() > endpoints.len() {
            self.assigned.retain(|node, _| endpoints.iter().any(|endpoint| endpoint.node == *node));
        }
        self.expire(now);
        let [one, other] = pick_two(endpoints, random)?;
        let is_fuller = self.assigned_to(one).expected() > self.assigned_to(other).expected();
        let chosen = if is_fuller { other } else { one };
        self.assigned_to(chosen).current_period += 1;
        Some(chosen)
    }

    fn expire(&mut self, now: Millis) {
        let periods = now.saturating_sub(self.period_start) / COUNTING_PERIOD;
        if periods == 0 {
            return;
        }
        self.period_start = now;
        for clients in self.assigned.values_mut() {
            clients.previous_period = if periods == 1 { clients.current_period } else { 0 };
            clients.current_period = 0;
        }
    }

    fn assigned_to(&mut self, endpoint: &GatewayEndpoint) -> &mut AssignedClients {
        let new = AssignedClients { sockets: endpoint.sockets, current_period: 0, previous_period: 0 };
        let clients = self.assigned.entry(endpoint.node.clone()).or_insert(new);
        clients.apply_report(endpoint.sockets);
        clients
    }
}

impl AssignedClients {
    /// Number of sockets that the node will have once all clients directed there have connected.
    fn expected(&self) -> u64 {
        self.sockets.saturating_add(self.current_period).saturating_add(self.previous_period)
    }

    /// Applies the node's latest report. An increase means that as many of the directed clients have connected, the
    /// earliest first.
    fn apply_report(&mut self, sockets: u64) {
        let connected = sockets.saturating_sub(self.sockets);
        let from_current_period = connected.saturating_sub(self.previous_period);
        self.current_period = self.current_period.saturating_sub(from_current_period);
        self.previous_period = self.previous_period.saturating_sub(connected);
        self.sockets = sockets;
    }
}

/// Picks two different endpoints at random; the same one twice if there is only one.
fn pick_two(endpoints: &[GatewayEndpoint], random: u128) -> Option<[&GatewayEndpoint; 2]> {
    let count = endpoints.len();
    let [high, low] = halves(random);
    let below = |bits: u64, bound: usize| (bits % bound as u64) as usize;
    let one = below(high, (count > 0).then_some(count)?);
    let other = if count == 1 { one } else { (one + 1 + below(low, count - 1)) % count };
    Some([&endpoints[one], &endpoints[other]])
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{
        gossip::{ClusterMember, NodeLoad, NodeMetadata, NodeState},
        mix::SeededRandom,
        test_support::metadata,
    };

    const CLIENTS: u64 = 10_000;

    /// Endpoints of nodes with these numbers of sockets.
    fn nodes(sockets: &[u64]) -> Vec<GatewayEndpoint> {
        let endpoint = |(index, sockets): (usize, &u64)| GatewayEndpoint {
            node: NodeName::new(&format!("node-{index}"), 1).unwrap(),
            url: format!("wss://{index}.example/v1/socket"),
            sockets: *sockets,
        };
        sockets.iter().enumerate().map(endpoint).collect()
    }

    /// An advisor with simulated time and reproducible random numbers.
    struct SimulatedAdvisor {
        inner: Advisor,
        random: SeededRandom,
        now: Millis,
    }

    impl SimulatedAdvisor {
        fn new() -> Self {
            Self { inner: Advisor::default(), random: SeededRandom::new(11), now: 1_000_000 }
        }

        /// The index of the chosen endpoint.
        fn choose(&mut self, endpoints: &[GatewayEndpoint]) -> usize {
            let bits = u128::from(self.random.next()) << 64 | u128::from(self.random.next());
            let chosen = self.inner.choose(endpoints, self.now, bits).unwrap();
            endpoints.iter().position(|endpoint| endpoint == chosen).unwrap()
        }

        /// Chooses a node for each client, and returns the number of clients per node.
        fn send(&mut self, clients: u64, endpoints: &[GatewayEndpoint]) -> Vec<u64> {
            let mut counts = vec![0; endpoints.len()];
            (0..clients).for_each(|_| counts[self.choose(endpoints)] += 1);
            counts
        }
    }

    fn name(id: &str) -> NodeName {
        NodeName::new(id, 1).unwrap()
    }

    /// The view of the node `me`, with itself and some others.
    fn view(others: &[(&str, NodeState, &[NodeRole], Option<&str>)]) -> MembershipView {
        let member = |&(id, state, roles, url): &(&str, NodeState, &[NodeRole], Option<&str>)| {
            let meta = NodeMetadata { roles: roles.to_vec(), socket: url.map(str::to_owned), ..metadata() };
            ClusterMember {
                name: name(id),
                state,
                meta: Arc::new(meta),
                load: NodeLoad { sessions: 3, ..NodeLoad::default() },
            }
        };
        let me = ("me", NodeState::Ready, [NodeRole::Gateway].as_slice(), Some("wss://me.example/v1/socket"));
        let members = [me].iter().chain(others).map(member).collect();
        MembershipView { me: name("me"), state: NodeState::Ready, isolated: false, members, lost: Vec::new() }
    }

    #[test]
    fn clients_are_directed_to_ready_and_linked_gateways_with_a_url() {
        let (both, url) =
            ([NodeRole::Rooms, NodeRole::Gateway].as_slice(), Some("wss://x.example/v1/socket"));
        let mut view = view(&[
            ("joining", NodeState::Joining, both, url),
            ("ready", NodeState::Ready, both, url),
            ("draining", NodeState::Draining, both, url),
            ("leaving", NodeState::Leaving, both, url),
            ("rooms", NodeState::Ready, &[NodeRole::Rooms], url),
            ("without-url", NodeState::Ready, both, None),
            ("unlinked", NodeState::Ready, both, url),
        ]);
        let ids = |view: &MembershipView| {
            let listed = gateway_endpoints(view, |peer| peer != name("unlinked").peer()).into_iter();
            listed.map(|endpoint| endpoint.node.id().to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(ids(&view), ["me", "ready"]);
        view.members[0].state = NodeState::Draining;
        assert_eq!(ids(&view), ["ready"]);
        view.isolated = true;
        assert!(ids(&view).is_empty());
    }

    #[test]
    fn ten_thousand_clients_at_once_are_spread_evenly_before_any_node_reports_them() {
        let counts = SimulatedAdvisor::new().send(CLIENTS, &nodes(&[0, 0, 0]));
        let share = CLIENTS / 3;
        assert!(counts.iter().all(|count| count.abs_diff(share) <= 20), "{counts:?}");
    }

    #[test]
    fn several_independent_advisors_spread_clients_evenly() {
        let nodes = nodes(&[40, 40, 40, 40]);
        let counts: Vec<_> = (1..=4)
            .map(|seed| {
                SimulatedAdvisor { random: SeededRandom::new(seed), ..SimulatedAdvisor::new() }
                    .send(CLIENTS / 4, &nodes)
            })
            .collect();
        let share = CLIENTS / 4;
        for index in 0..4 {
            let count: u64 = counts.iter().map(|counts| counts[index]).sum();
            assert!(count.abs_diff(share) <= 50, "{counts:?}");
        }
    }

    #[test]
    fn clients_that_connect_as_directed_are_spread_evenly_over_many_reports() {
        let (mut advisor, mut nodes) = (SimulatedAdvisor::new(), nodes(&[0, 0, 0]));
        for _ in 0..100 {
            let counts = advisor.send(CLIENTS / 100, &nodes);
            nodes.iter_mut().zip(counts).for_each(|(node, count)| node.sockets += count);
            advisor.now += 5_000;
        }
        let share = CLIENTS / 3;
        assert!(nodes.iter().all(|node| node.sockets.abs_diff(share) <= 20), "{nodes:?}");
    }

    #[test]
    fn a_new_node_gets_more_clients_until_it_has_as_many_as_the_others() {
        let (mut advisor, nodes) = (SimulatedAdvisor::new(), nodes(&[3_000, 3_000, 0]));
        let counts = advisor.send(3_000, &nodes);
        assert!((1_800..2_200).contains(&counts[2]), "two of three random pairs contain it: {counts:?}");
        let counts = advisor.send(3_000, &nodes);
        let sockets = [3_000 + counts[0], 3_000 + counts[1], counts[2]];
        assert!(sockets.iter().all(|sockets| *sockets < 4_500), "{sockets:?}");
    }

    #[test]
    fn a_removed_node_is_forgotten_and_never_chosen() {
        let (mut advisor, mut nodes) = (SimulatedAdvisor::new(), nodes(&[0, 90, 90]));
        advisor.send(10, &nodes);
        let drained = nodes.remove(0);
        let counts = advisor.send(1_000, &nodes);
        assert_eq!(counts.iter().sum::<u64>(), 1_000);
        assert!(!advisor.inner.assigned.contains_key(&drained.node));
    }

    #[test]
    fn clients_that_never_connected_are_forgotten() {
        let (mut advisor, nodes) = (SimulatedAdvisor::new(), nodes(&[5, 10]));
        assert_eq!(advisor.send(5, &nodes), [5, 0]);
        let even = advisor.send(100, &nodes);
        assert!(even.iter().all(|count| (40..=60).contains(count)), "{even:?}");
        advisor.now += 2 * COUNTING_PERIOD;
        assert_eq!(advisor.send(5, &nodes), [5, 0]);
    }

    #[test]
    fn a_node_that_reports_before_the_others_does_not_get_all_clients() {
        let (mut advisor, mut nodes) = (SimulatedAdvisor::new(), nodes(&[0, 0, 0]));
        advisor.send(300, &nodes);
        nodes[1].sockets = 1;
        advisor.now += COUNTING_PERIOD - 1;
        let counts = advisor.send(60, &nodes);
        assert!(counts.iter().all(|count| (10..=30).contains(count)), "{counts:?}");
        advisor.now += 1;
        let counts = advisor.send(60, &nodes);
        assert!(counts.iter().all(|count| (10..=30).contains(count)), "{counts:?}");
    }

    #[test]
    fn a_single_node_is_always_chosen_and_none_without_nodes() {
        assert_eq!(SimulatedAdvisor::new().send(7, &nodes(&[1_000])), [7]);
        assert_eq!(Advisor::default().choose(&[], 0, 0), None);
    }
}
