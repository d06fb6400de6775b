//! The load of this node, and the cluster as it sees it.

use std::sync::atomic::{AtomicU64, Ordering};

use cluster::{
    gossip::{GossipMetrics as Gossip, NodeState, RejectReason},
    link::LinkStats,
};
use telemetry::metrics::{Family, Number};

use crate::cluster_view::{self, ClusterSnapshot, ClusterStatus};

pub(super) fn read(snapshot: &ClusterSnapshot) -> Vec<Family> {
    let mut families = vec![
        Family::gauge("rookery_rooms_active", "Rooms active on this server", snapshot.own.rooms),
        Family::gauge(
            "rookery_users_homed",
            "Users whose connections, on all servers, are managed here",
            snapshot.own.users,
        ),
    ];
    if let Some(others) = &snapshot.others {
        families.extend(members(others));
        families.extend(presence(others));
        families.extend(gossip(&others.gossip));
        families.extend(links(others));
    }
    families
}

fn members(others: &ClusterStatus) -> [Family; 5] {
    let view = &others.view;
    let states =
        [NodeState::Joining, NodeState::Ready, NodeState::Draining, NodeState::Leaving].map(|state| {
            let count = view.members.iter().filter(|member| member.state == state).count();
            (state.as_str().to_owned(), count as u64)
        });
    [
        Family::gauge(
            "rookery_cluster_isolated",
            "1 while this server can't tell which others are alive, and claims no rooms",
            u64::from(view.isolated),
        ),
        Family::gauge(
            "rookery_cluster_database_lost",
            "1 while this server has given up its rooms because the database responded only to others",
            u64::from(others.has_lost_database),
        ),
        Family::total(
            "rookery_cluster_silence_alarms",
            "Times that another server was silent, and its durable rooms moved before gossip reported it",
            others.silence.alarms,
        ),
        Family::total(
            "rookery_cluster_false_alarms",
            "Times that a silent server responded again before gossip reported it",
            others.silence.false_alarms,
        ),
        Family::gauges(
            "rookery_cluster_members",
            "Servers in the cluster as this one sees them, by state",
            "state",
            states,
        ),
    ]
}

fn presence(others: &ClusterStatus) -> [Family; 4] {
    let known = &others.presence;
    [
        Family::gauge("rookery_presence_users", "Users online in the whole cluster", known.online_users),
        Family::gauge(
            "rookery_presence_unknown_nodes",
            "Servers whose online users are not completely known here",
            known.incomplete_nodes,
        ),
        Family::total(
            "rookery_presence_gaps",
            "Presence updates that were lost and requested again",
            known.sync.gaps,
        ),
        Family::total(
            "rookery_presence_mismatches",
            "Times that the online users of a server differed from its own list and were corrected",
            known.sync.mismatches,
        ),
    ]
}

fn gossip(counts: &Gossip) -> Vec<Family> {
    let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    let rejected =
        RejectReason::ALL.into_iter().map(|reason| (reason.as_str().to_owned(), counts.rejected(reason)));
    vec![
        Family::gauge(
            "rookery_gossip_detection_seconds",
            "Silence after which a server is declared dead",
            read(&counts.detection_ms) as f64 / 1e3,
        ),
        Family::gauge(
            "rookery_gossip_late_seconds",
            "Delay of the last gossip round behind its schedule",
            read(&counts.late_us) as f64 / 1e6,
        ),
        Family::total(
            "rookery_gossip_datagrams_in",
            "Gossip datagrams received, including rejected ones",
            read(&counts.datagrams_in),
        ),
        Family::total("rookery_gossip_datagrams_out", "Gossip datagrams sent", read(&counts.datagrams_out)),
        Family::total(
            "rookery_gossip_bytes_in",
            "Bytes of gossip datagrams received",
            read(&counts.bytes_in),
        ),
        Family::total("rookery_gossip_bytes_out", "Bytes of gossip datagrams sent", read(&counts.bytes_out)),
        Family::total(
            "rookery_gossip_unsent",
            "Gossip messages that were not sent completely",
            read(&counts.unsent),
        ),
        Family::total(
            "rookery_gossip_restarts",
            "Restarts of gossip after a failure",
            read(&counts.restarts),
        ),
        Family::totals("rookery_gossip_rejected", "Gossip datagrams rejected, by reason", "reason", rejected),
    ]
}

/// Labelled by node names without generation, so that restarts don't add series.
fn links(others: &ClusterStatus) -> Vec<Family> {
    type Read = fn(&LinkStats) -> u64;
    let peers = others.peers();
    let of = |read: Read| peers.iter().map(move |(id, link)| (id.clone(), read(link)));
    let gauge = |name, help, read| Family::gauges(name, help, "peer", of(read));
    let total = |name, help, read| Family::totals(name, help, "peer", of(read));
    let rtt = peers.iter().filter_map(|(id, link)| Some((id.clone(), Number::Real(link.rtt?.as_secs_f64()))));
    vec![
        gauge("rookery_link_up", "1 while the link to this server is up", |link| {
            cluster_view::is_up(link).into()
        }),
        gauge(
            "rookery_link_round",
            "1 while messages to this server are relayed through a third one because there is no direct connection",
            |link| link.relayed.into(),
        ),
        gauge("rookery_link_queued_bytes", "Bytes queued for this server", |link| link.queued as u64),
        total("rookery_link_messages_in", "Messages received from this server", |link| link.messages_in),
        total("rookery_link_messages_out", "Messages sent to this server", |link| link.messages_out),
        total(
            "rookery_link_bytes_in",
            "Bytes received from this server over the current connection",
            |link| link.bytes_in,
        ),
        total("rookery_link_bytes_out", "Bytes sent to this server over the current connection", |link| {
            link.bytes_out
        }),
        total("rookery_link_dropped", "Best-effort messages dropped because the queue was full", |link| {
            link.dropped
        }),
        total(
            "rookery_link_refused",
            "Required messages refused because the queue was full; they are retried",
            |link| link.refused,
        ),
        total("rookery_link_sessions", "Times that the link was established", |link| link.sessions),
        Family::gauges("rookery_link_rtt_seconds", "Round-trip time of heartbeats", "peer", rtt),
    ]
}

#[cfg(test)]
mod tests {
    use crate::{
        cluster_view::tests::{alone, two},
        metrics::text,
    };

    #[test]
    fn the_others_are_told_by_their_names() {
        let text = text::encode(super::read(&two()));
        for line in [
            "rookery_rooms_active 4",
            "rookery_cluster_isolated 0",
            "rookery_cluster_members{state=\"draining\"} 1",
            "rookery_presence_users 6",
            "rookery_presence_gaps_total 1",
            "rookery_gossip_rejected_total{reason=\"forged\"} 0",
            "rookery_link_up{peer=\"b\"} 1",
            "rookery_link_messages_in_total{peer=\"b\"} 9",
            "rookery_link_rtt_seconds{peer=\"b\"} 0.0015",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
    }

    #[test]
    fn a_server_alone_tells_nothing_of_others() {
        assert_eq!(super::read(&alone()).len(), 2);
    }
}
