//! Datagrams that were changed, repeated, redirected or invented on the network.

use proptest::prelude::*;

use super::{super::secrets::ClusterSecret, super::secrets::ClusterSecrets, *};

const NOW: Millis = 1_800_000_000_000;

fn keys(cluster: &str, ids: &[u8]) -> GossipKeys {
    let secret = |&id: &u8| ClusterSecret::new(id, &[id; 32]).unwrap();
    GossipKeys::new(cluster, &ClusterSecrets { current: secret(&ids[0]), also: ids.get(1).map(secret) })
}

fn address() -> SocketAddr {
    "10.0.0.1:7280".parse().unwrap()
}

fn sealed(message: &[u8]) -> Vec<Vec<u8>> {
    Sealer::new(77).seal(&keys("c", &[1]), address(), NOW, message).unwrap()
}

fn open_all(opener: &mut Opener, datagrams: &[Vec<u8>]) -> Option<Vec<u8>> {
    let mut whole = None;
    for datagram in datagrams {
        assert!(whole.is_none());
        whole = opener.open(&keys("c", &[1]), NOW, datagram).unwrap();
    }
    whole
}

fn rejection(keys: &GossipKeys, me: SocketAddr, now: Millis, datagram: &[u8]) -> Option<RejectReason> {
    Opener::new(me).open(keys, now, datagram).err()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_message_is_decrypted_as_it_was_encrypted(message in prop::collection::vec(any::<u8>(), 1..70_000), offset in any::<usize>()) {
        let mut datagrams = sealed(&message);
        prop_assert!(datagrams.iter().all(|datagram| datagram.len() <= MAX_DATAGRAM_BYTES));
        let offset = offset % datagrams.len();
        datagrams.rotate_left(offset);
        prop_assert_eq!(open_all(&mut Opener::new(address()), &datagrams), Some(message));
    }

    #[test]
    fn a_datagram_with_a_flipped_bit_is_rejected(message in prop::collection::vec(any::<u8>(), 1..400), bit in any::<usize>()) {
        let mut datagram = sealed(&message).remove(0);
        let bit = bit % (datagram.len() * 8);
        datagram[bit / 8] ^= 1 << (bit % 8);
        prop_assert!(rejection(&keys("c", &[1]), address(), NOW, &datagram).is_some());
    }

    #[test]
    fn a_truncated_or_extended_datagram_is_rejected(message in prop::collection::vec(any::<u8>(), 1..400), cut in any::<usize>()) {
        let mut datagram = sealed(&message).remove(0);
        let cut = cut % datagram.len();
        prop_assert!(rejection(&keys("c", &[1]), address(), NOW, &datagram[..cut]).is_some());
        datagram.push(0);
        prop_assert_eq!(rejection(&keys("c", &[1]), address(), NOW, &datagram), Some(RejectReason::Forged));
    }

    #[test]
    fn random_bytes_are_rejected(bytes in prop::collection::vec(any::<u8>(), 0..2_000)) {
        prop_assert!(rejection(&keys("c", &[1]), address(), NOW, &bytes).is_some());
    }

    #[test]
    fn a_repeated_datagram_is_rejected(message in prop::collection::vec(any::<u8>(), 1..5_000)) {
        let datagrams = sealed(&message);
        let mut opener = Opener::new(address());
        open_all(&mut opener, &datagrams);
        for datagram in &datagrams {
            prop_assert_eq!(opener.open(&keys("c", &[1]), NOW, datagram), Err(RejectReason::Replayed));
        }
    }
}

#[test]
fn each_kind_of_invalid_datagram_has_its_reason() {
    let datagram = sealed(b"hello").remove(0);
    let good = keys("c", &[1]);
    let other: SocketAddr = "10.0.0.2:7280".parse().unwrap();
    assert_eq!(rejection(&good, address(), NOW, &datagram), None);
    assert_eq!(rejection(&good, other, NOW, &datagram), Some(RejectReason::Forged));
    assert_eq!(rejection(&keys("d", &[1]), address(), NOW, &datagram), Some(RejectReason::Forged));
    assert_eq!(rejection(&keys("c", &[2]), address(), NOW, &datagram), Some(RejectReason::UnknownKey));
    assert_eq!(rejection(&good, address(), NOW + MAX_CLOCK_SKEW_MS, &datagram), None);
    assert_eq!(
        rejection(&good, address(), NOW + MAX_CLOCK_SKEW_MS + 1, &datagram),
        Some(RejectReason::Stale)
    );
    assert_eq!(
        rejection(&good, address(), NOW - MAX_CLOCK_SKEW_MS - 1, &datagram),
        Some(RejectReason::Stale)
    );
    assert_eq!(
        rejection(&good, address(), NOW, &datagram[..HEADER_BYTES + TAG_BYTES]),
        Some(RejectReason::Malformed)
    );
    let another = [&[9], &datagram[1..]].concat();
    assert_eq!(rejection(&good, address(), NOW, &another), Some(RejectReason::Version));
}

#[test]
fn both_secrets_decrypt_and_the_current_one_encrypts() {
    let datagram = Sealer::new(1).seal(&keys("c", &[2, 1]), address(), NOW, b"x").unwrap().remove(0);
    assert_eq!(datagram[1], 2);
    assert_eq!(rejection(&keys("c", &[1, 2]), address(), NOW, &datagram), None);
    assert_eq!(rejection(&keys("c", &[1]), address(), NOW, &datagram), Some(RejectReason::UnknownKey));
}

#[test]
fn an_ipv4_address_mapped_to_ipv6_is_the_same_address() {
    let mapped: SocketAddr = "[::ffff:10.0.0.1]:7280".parse().unwrap();
    assert_eq!(rejection(&keys("c", &[1]), mapped, NOW, &sealed(b"x")[0]), None);
}

#[test]
fn a_message_of_more_than_64_fragments_is_an_error() {
    let seal =
        |length| Sealer::new(1).seal(&keys("c", &[1]), address(), NOW, &vec![0; length]).map(|all| all.len());
    assert_eq!(seal(MAX_FRAGMENTS * MAX_PART_BYTES), Ok(MAX_FRAGMENTS));
    assert_eq!(
        seal(MAX_FRAGMENTS * MAX_PART_BYTES + 1),
        Err(MessageTooLong(MAX_FRAGMENTS * MAX_PART_BYTES + 1))
    );
}

#[test]
fn a_rotation_works_between_two_secrets_with_the_same_id() {
    let secret = |byte| ClusterSecret::new(1, &[byte; 32]).unwrap();
    let both = |current, also| {
        GossipKeys::new("c", &ClusterSecrets { current: secret(current), also: Some(secret(also)) })
    };
    let outcomes = [both(1, 2), both(2, 1), both(2, 3)]
        .map(|keys| rejection(&keys, address(), NOW, &sealed(b"hello")[0]));
    assert_eq!(outcomes, [None, None, Some(RejectReason::Forged)]);
}
