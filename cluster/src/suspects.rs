//! Detects dead nodes before gossip does.
//!
//! When a process ends, its operating system closes its connections at once and refuses new ones, while gossip needs
//! seconds to declare the node dead. So when a link breaks, this node connects once more: if the connection is refused,
//! nothing listens there any more, and the rooms and users of that node can be placed elsewhere at once. A connection
//! that gets no answer is no refusal, and is left to [`crate::silence`].
//!
//! A suspicion is wrong if a firewall refused the connection. Then gossip still receives the node's heartbeats, which
//! ends the suspicion after 2 s. Until then rooms move needlessly, but their logs stay intact, because the store fences
//! replaced owners.

use std::{
    collections::{HashMap, HashSet},
    io::{self, ErrorKind},
    net::SocketAddr,
    time::Duration,
};

use actors::PeerId;
use protocol::Millis;
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};

/// The last heartbeats of a dead node arrive within this time, even through other nodes: ten rounds of gossip, in
/// milliseconds. A node whose heartbeat still grows later is alive.
const GOSSIP_DELAY: Millis = 2_000;
/// Gossip's failure detector has decided by then, in milliseconds.
const SUSPICION_TIMEOUT: Millis = 15_000;
/// Pauses before each attempt. There are several, because a terminating process may close its connections before its
/// listening socket.
const RETRY_PAUSES: [Duration; 5] = [
    Duration::ZERO,
    Duration::from_millis(10),
    Duration::from_millis(40),
    Duration::from_millis(100),
    Duration::from_millis(250),
];
/// An attempt that takes longer got no answer, which is no refusal.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// The nodes that are suspected to be dead.
#[derive(Debug, Default)]
pub(crate) struct SuspectedPeers(HashMap<PeerId, Suspicion>);

#[derive(Debug)]
struct Suspicion {
    since: Millis,
    /// The node's heartbeat after [`GOSSIP_DELAY`].
    heartbeat: Option<u64>,
}

impl SuspectedPeers {
    /// Suspects a node that refused a connection.
    pub(crate) fn add(&mut self, peer: PeerId, now: Millis) {
        self.0.insert(peer, Suspicion { since: now, heartbeat: None });
    }

    /// Ends the suspicion of a node that is alive. Returns whether it was suspected.
    pub(crate) fn clear(&mut self, peer: PeerId) -> bool {
        self.0.remove(&peer).is_some()
    }

    /// Ends suspicions that are too old, and those of nodes whose `heartbeat` still grows. Returns whether any ended.
    pub(crate) fn expire(&mut self, now: Millis, heartbeat: impl Fn(PeerId) -> u64) -> bool {
        let before = self.0.len();
        self.0.retain(|peer, suspicion| {
            let age = now.saturating_sub(suspicion.since);
            let is_alive = age >= GOSSIP_DELAY && {
                let heartbeat = heartbeat(*peer);
                heartbeat > *suspicion.heartbeat.get_or_insert(heartbeat)
            };
            age < SUSPICION_TIMEOUT && !is_alive
        });
        self.0.len() < before
    }

    /// The suspected members. Empty if they were more than half of all members: then it is more likely that this node
    /// has lost the others.
    pub(crate) fn among(&self, members: impl IntoIterator<Item = PeerId>) -> HashSet<PeerId> {
        let mut count = 0;
        let counted = members.into_iter().inspect(|_| count += 1);
        let suspected: HashSet<PeerId> = counted.filter(|peer| self.0.contains_key(peer)).collect();
        if suspected.len() * 2 > count { HashSet::new() } else { suspected }
    }
}

/// Whether connections to the address are refused. Takes up to 0.4 s, plus 0.5 s for an attempt that gets no answer.
pub(crate) async fn is_refused(address: SocketAddr) -> bool {
    ends_in_refusal(|| async move { TcpStream::connect(address).await.map(drop) }).await
}

async fn ends_in_refusal<F: Future<Output = io::Result<()>>>(mut connect: impl FnMut() -> F) -> bool {
    for pause in RETRY_PAUSES {
        sleep(pause).await;
        match timeout(CONNECT_TIMEOUT, connect()).await {
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => return true,
            // The process has ended right after its operating system had taken the connection.
            Ok(Err(error)) if error.kind() == ErrorKind::ConnectionReset => {}
            Ok(Ok(())) => {}
            Ok(Err(_)) | Err(_) => return false,
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn peers(count: u8) -> Vec<PeerId> {
        (0..count).map(|id| crate::NodeName::new(&format!("node-{id}"), 1).unwrap().peer()).collect()
    }

    #[test]
    fn at_most_half_of_the_members_are_suspected() {
        let members = peers(3);
        let mut suspects = SuspectedPeers::default();
        suspects.add(members[1], 0);
        assert_eq!(suspects.among(members.clone()), HashSet::from([members[1]]));
        suspects.add(members[2], 0);
        assert!(
            suspects.among(members.clone()).is_empty(),
            "more than half: this node has probably lost the others"
        );
        assert_eq!(suspects.among(peers(4)).len(), 2);
        assert_eq!(
            suspects.among(peers(2)),
            HashSet::from([members[1]]),
            "suspected nodes that are no members don't count"
        );
    }

    #[test]
    fn a_suspicion_ends_when_the_link_is_up_again_or_after_a_timeout() {
        let members = peers(3);
        let mut suspects = SuspectedPeers::default();
        suspects.add(members[1], 0);
        assert!(suspects.clear(members[1]) && !suspects.clear(members[1]));
        suspects.add(members[1], 10);
        assert!(!suspects.expire(SUSPICION_TIMEOUT + 9, |_| 0), "not yet");
        assert!(suspects.expire(SUSPICION_TIMEOUT + 10, |_| 0) && suspects.among(members).is_empty());
    }

    #[test]
    fn a_node_that_refuses_links_but_sends_heartbeats_is_suspected_for_two_seconds() {
        let peer = peers(1)[0];
        let end_of_suspicion = |heartbeat: fn(Millis) -> u64| {
            let mut suspects = SuspectedPeers::default();
            suspects.add(peer, 0);
            (0..).step_by(100).find(|now| suspects.expire(*now, |_| heartbeat(*now)))
        };
        assert_eq!(
            end_of_suspicion(|now| now / 200),
            Some(GOSSIP_DELAY + 200),
            "it is alive behind a firewall"
        );
        assert_eq!(
            end_of_suspicion(|now| (now / 200).min(5)),
            Some(SUSPICION_TIMEOUT),
            "it is dead, and its last heartbeats arrived late"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_that_is_reset_is_tried_again() {
        for (answers, is_refused) in [
            (vec![Err(ErrorKind::ConnectionReset), Ok(()), Err(ErrorKind::ConnectionRefused)], true),
            (vec![Err(ErrorKind::HostUnreachable), Err(ErrorKind::ConnectionRefused)], false),
            (vec![Err(ErrorKind::ConnectionReset); RETRY_PAUSES.len()], false),
        ] {
            let mut next = answers.into_iter();
            let connect = || std::future::ready(next.next().unwrap().map_err(io::Error::from));
            assert_eq!(ends_in_refusal(connect).await, is_refused);
        }
    }

    #[tokio::test]
    async fn a_connection_is_refused_only_if_no_process_listens() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        assert!(!is_refused(address).await, "a process listens, even if it accepts no connection");
        drop(listener);
        assert!(is_refused(address).await);
    }
}
