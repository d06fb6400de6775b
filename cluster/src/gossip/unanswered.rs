//! Sends new heartbeats only to nodes that answer. Pure: no socket and no clock.
//!
//! A node that can send but receives nothing would stay alive for the others, and keep rooms that nobody can use. It
//! can't announce another state either, because gossip sends keys only in replies. So while the SYN that opens an
//! exchange has no answer, that SYN is repeated, with its old heartbeats. The others, of any version, then see a silent
//! node. They still answer, so the exchange resumes as soon as the network works in both directions.

use std::{collections::HashMap, net::SocketAddr, sync::Arc};

/// How often a SYN is sent. After that it is replaced by one with an empty digest: a node that starts later would take
/// old heartbeats for signs of life. An empty digest asks for the whole state, which is too much for every lost datagram.
const SENDS: u8 = 4;
/// Addresses whose SYN is remembered. Those of nodes that are gone stay, so all are forgotten when there are more.
const MAX_ADDRESSES: usize = 1_024;

/// The SYNs, encoded, that nobody has answered.
#[derive(Debug, Default)]
pub(super) struct UnansweredSyns {
    /// The first SYN since anything was received. In a large cluster, most SYNs go to nodes that have answered their last one.
    since_last_receipt: Option<Arc<[u8]>>,
    /// The first SYN to each address since something came from there, and how often it was sent.
    by_address: HashMap<SocketAddr, (Arc<[u8]>, u8)>,
}

impl UnansweredSyns {
    /// Whether the next SYN to this address has to have an empty digest. It is sent as it is.
    pub(super) fn is_exhausted(&self, to: SocketAddr) -> bool {
        self.by_address.get(&to).is_some_and(|(_, sends)| *sends >= SENDS)
    }

    /// The SYN to send: `current`, or an earlier one that has no answer.
    pub(super) fn choose(&mut self, to: SocketAddr, current: Arc<[u8]>) -> Arc<[u8]> {
        if self.is_exhausted(to) {
            return current;
        }
        if self.by_address.len() >= MAX_ADDRESSES {
            self.by_address.clear();
        }
        let newest = self.since_last_receipt.get_or_insert(current);
        let (syn, sends) = self.by_address.entry(to).or_insert_with(|| (Arc::clone(newest), 0));
        *sends += 1;
        Arc::clone(syn)
    }

    /// A message of another node has arrived.
    pub(super) fn received(&mut self, from: SocketAddr) {
        self.since_last_receipt = None;
        self.by_address.remove(&from);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(number: u16) -> SocketAddr {
        SocketAddr::from(([127, 0, 0, 1], number))
    }

    /// The heartbeat that leaves when the current one is `heartbeat`.
    fn send(syns: &mut UnansweredSyns, to: u16, heartbeat: u8) -> Option<u8> {
        let current: &[u8] = if syns.is_exhausted(node(to)) { &[] } else { &[heartbeat] };
        syns.choose(node(to), current.into()).first().copied()
    }

    #[test]
    fn a_node_that_receives_nothing_sends_no_new_heartbeat_to_anybody() {
        let mut syns = UnansweredSyns::default();
        let sent: Vec<_> = (1..=6).map(|heartbeat| send(&mut syns, 1, heartbeat)).collect();
        assert_eq!(sent, [Some(1), Some(1), Some(1), Some(1), None, None]);
        assert_eq!(send(&mut syns, 2, 7), Some(1));
        syns.received(node(1));
        assert_eq!(send(&mut syns, 1, 8), Some(8));
    }

    #[test]
    fn nodes_that_only_hear_each_other_send_no_new_heartbeat_to_the_rest() {
        let mut syns = UnansweredSyns::default();
        for heartbeat in 1..=3 {
            assert_eq!([1, 2].map(|to| send(&mut syns, to, heartbeat)), [Some(heartbeat), Some(1)]);
            syns.received(node(1));
        }
    }

    #[test]
    fn addresses_that_never_answer_do_not_pile_up() {
        let mut syns = UnansweredSyns::default();
        (1..5_000).for_each(|to| _ = send(&mut syns, to, 1));
        assert!(syns.by_address.len() <= MAX_ADDRESSES);
    }
}
