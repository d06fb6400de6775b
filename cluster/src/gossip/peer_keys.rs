//! Chooses the key for each node if the cluster secret has two forms: see [`ClusterSecret::with_decoded`].
//!
//! A node with the same file prefers the literal form, and an outdated one knows no other. A node with a plain file knows only
//! the decoded form.
//! So a node gets the form that it used last, and both while it does not answer: it may have restarted with the other.
//!
//! [`ClusterSecret::with_decoded`]: super::ClusterSecret::with_decoded

use std::{collections::HashMap, net::SocketAddr};

use protocol::Millis;

use super::{
    seal::{self, Opener, RejectReason},
    secrets::GossipKeys,
};

/// Messages in a row that a working node may leave unanswered: the last of one exchange and the first of the next.
const MAX_UNANSWERED: u8 = 2;
/// Addresses that are remembered. Beyond that, all are learned again.
const MAX_PEERS: usize = 1_024;

/// The form of the secret that other nodes use. Stays empty if the secret has one form.
#[derive(Debug, Default)]
pub(crate) struct PeerKeys(HashMap<SocketAddr, PeerKey>);

#[derive(Debug, Default)]
struct PeerKey {
    uses_decoded: bool,
    unanswered: u8,
}

impl PeerKeys {
    /// The keys to encrypt the next message with: one copy is sent for each.
    pub(crate) fn sealing<'a>(&mut self, keys: &'a GossipKeys, to: SocketAddr) -> Vec<&'a GossipKeys> {
        let Some(decoded) = keys.decoded().filter(|_| keys.seals_in_two_forms()) else { return vec![keys] };
        let peer = self.peer(to);
        peer.unanswered = peer.unanswered.saturating_add(1);
        if peer.unanswered > MAX_UNANSWERED {
            // The literal form is last, so that nodes which know both go on with it.
            return vec![decoded, keys];
        }
        vec![if peer.uses_decoded { decoded } else { keys }]
    }

    /// Like [`Opener::open`], with both forms.
    pub(crate) fn open(
        &mut self,
        opener: &mut Opener,
        keys: &GossipKeys,
        (now, from): (Millis, SocketAddr),
        datagram: &[u8],
    ) -> Result<Option<Vec<u8>>, RejectReason> {
        let opened = opener.open(keys, now, datagram);
        let Some(decoded) = keys.decoded() else { return opened };
        let (message, used, uses_decoded) = match opened {
            Err(RejectReason::UnknownKey) => (opener.open(decoded, now, datagram)?, decoded, true),
            // Both forms may have the same id.
            Err(reason @ RejectReason::Forged) => {
                (opener.open(decoded, now, datagram).map_err(|_| reason)?, decoded, true)
            }
            opened => (opened?, keys, false),
        };
        // A datagram with the previous or next secret says nothing about the form of the current one.
        let current = used.sealing().id;
        if seal::key_id(datagram) == Some(current) && used.opening(current).count() == 1 {
            *self.peer(from) = PeerKey { uses_decoded, unanswered: 0 };
        }
        Ok(message)
    }

    fn peer(&mut self, address: SocketAddr) -> &mut PeerKey {
        let address = SocketAddr::new(address.ip().to_canonical(), address.port());
        if self.0.len() >= MAX_PEERS && !self.0.contains_key(&address) {
            self.0.clear();
        }
        self.0.entry(address).or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gossip::{ClusterSecret, ClusterSecrets, seal::Sealer};

    struct Node {
        address: SocketAddr,
        keys: GossipKeys,
        peers: PeerKeys,
        sealer: Sealer,
        opener: Opener,
    }

    fn secret(id: u8, byte: u8) -> ClusterSecret {
        ClusterSecret::new(id, &[byte; 32]).unwrap()
    }

    /// `start` tells apart the nodes that have used this port.
    fn node(port: u16, start: u64, current: ClusterSecret, also: Option<ClusterSecret>) -> Node {
        let address = SocketAddr::from(([127, 0, 0, 1], port));
        let keys = GossipKeys::new("c", &ClusterSecrets { current, also });
        let sealer = Sealer::new(start << 16 | u64::from(port));
        Node { address, keys, peers: PeerKeys::default(), sealer, opener: Opener::new(address) }
    }

    /// Sends a message; tells for each copy whether it was understood.
    fn send(from: &mut Node, to: &mut Node) -> Vec<bool> {
        let copies = from.peers.sealing(&from.keys, to.address).into_iter();
        let datagrams = copies.flat_map(|keys| from.sealer.seal(keys, to.address, 1, b"message").unwrap());
        let open = |datagram: Vec<u8>| to.peers.open(&mut to.opener, &to.keys, (1, from.address), &datagram);
        datagrams.map(open).map(|opened| opened.is_ok()).collect()
    }

    #[test]
    fn each_node_gets_the_form_that_it_knows_also_after_a_restart_with_the_other() {
        for decoded_id in [1, 2] {
            let (literal, decoded) = (secret(1, b'l'), secret(decoded_id, b'd'));
            let mut both = node(1, 0, literal.clone().with_decoded(decoded.clone()), None);
            let mut released = node(2, 0, literal.clone(), None);
            for _ in 0..5 {
                assert_eq!([send(&mut both, &mut released), send(&mut released, &mut both)], [[true]; 2]);
            }
            for (start, form, copies) in [(1, decoded, [true, false]), (2, literal, [false, true])] {
                let mut restarted = node(2, start, form, None);
                assert_eq!([send(&mut both, &mut restarted), send(&mut both, &mut restarted)], [[false]; 2]);
                assert_eq!(send(&mut both, &mut restarted), copies);
                assert_eq!(send(&mut restarted, &mut both), [true]);
                assert_eq!(send(&mut both, &mut restarted), [true]);
                assert_eq!(send(&mut restarted, &mut both), [true]);
            }
            assert_eq!(send(&mut node(3, 0, secret(decoded_id, b'x'), None), &mut both), [false]);
        }
    }

    #[test]
    fn a_secret_with_two_forms_can_be_replaced() {
        let (literal, decoded, new) = (secret(1, b'l'), secret(2, b'd'), secret(3, b'n'));
        let old = literal.clone().with_decoded(decoded.clone());
        for form in [literal, decoded] {
            let mut behind = node(1, 0, old.clone(), Some(new.clone()));
            let mut ahead = node(2, 0, new.clone(), Some(form.clone()));
            let exchange =
                |_| send(&mut ahead, &mut behind) == [true] && send(&mut behind, &mut ahead).contains(&true);
            assert_eq!((0..5).map(exchange).collect::<Vec<_>>()[2..], [true; 3]);

            let mut ahead = node(1, 1, new.clone(), Some(old.clone()));
            let mut behind = node(2, 1, form, Some(new.clone()));
            assert_eq!([send(&mut ahead, &mut behind), send(&mut behind, &mut ahead)], [[true]; 2]);
        }
    }
}
