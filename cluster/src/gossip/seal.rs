//! Authenticates and encrypts gossip: only members of the same cluster can create or read datagrams, and nobody can
//! replay them.
//!
//! chitchat trusts all input, and a single forged datagram ends its task. So every datagram is authenticated before any
//! of its content is used or stored:
//!
//! ```text
//!  0        1       2            10        18          26     27      28
//!  version  key id  incarnation  counter   timestamp   index  count   encrypted part, 16-byte tag
//!           of the  of the       of        in ms       of this
//!           secret  sender       datagrams since 1970  fragment
//! ```
//!
//! Numbers are little-endian. The nonce consists of incarnation, counter and timestamp. An incarnation is 64 random
//! bits, chosen when a sender starts, and its counter never repeats. The whole header, the cluster id and the
//! destination address are authenticated together with the part, so a datagram can't be redirected to another node or
//! cluster.
//!
//! In reading order: [`Sealer`] creates datagrams; [`Opener`] verifies and decrypts them, with [`replay`] to reject
//! repeated ones and [`reassembly`] to join fragments. Both are plain state: time and random numbers are arguments.

mod reason;
pub(crate) mod reassembly;
pub(crate) mod replay;

#[cfg(test)]
mod tests;

use std::net::SocketAddr;

use chacha20poly1305::{
    XNonce,
    aead::{Aead, Payload},
};
use protocol::Millis;

pub use self::reason::RejectReason;
use super::secrets::GossipKeys;
use reassembly::{Fragment, Reassembly};
use replay::{MAX_CLOCK_SKEW_MS, ReplayFilter};

const VERSION: u8 = 1;

const HEADER_BYTES: usize = 28;

const TAG_BYTES: usize = 16;

/// Longest datagram, in bytes: fits into the minimum MTU of IPv6, so networks don't fragment it.
pub(crate) const MAX_DATAGRAM_BYTES: usize = 1_200;

const MAX_PART_BYTES: usize = MAX_DATAGRAM_BYTES - HEADER_BYTES - TAG_BYTES;

/// Maximum number of fragments of a message: enough for chitchat's longest, 65,507 bytes.
pub(crate) const MAX_FRAGMENTS: usize = 64;

/// The message needs more than 64 fragments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a gossip message of {0} bytes is too long")]
pub(crate) struct MessageTooLong(usize);

/// The unencrypted part of a datagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct DatagramHeader {
    key: u8,
    incarnation: u64,
    counter: u64,
    at: Millis,
    index: u8,
    count: u8,
}

impl DatagramHeader {
    fn bytes(&self) -> [u8; HEADER_BYTES] {
        let mut bytes = [0; HEADER_BYTES];
        bytes[0] = VERSION;
        bytes[1] = self.key;
        bytes[2..10].copy_from_slice(&self.incarnation.to_le_bytes());
        bytes[10..18].copy_from_slice(&self.counter.to_le_bytes());
        bytes[18..26].copy_from_slice(&self.at.to_le_bytes());
        bytes[26] = self.index;
        bytes[27] = self.count;
        bytes
    }

    fn read(datagram: &[u8]) -> Result<(Self, &[u8]), RejectReason> {
        let (bytes, sealed) = datagram.split_first_chunk::<HEADER_BYTES>().ok_or(RejectReason::Malformed)?;
        if bytes[0] != VERSION {
            return Err(RejectReason::Version);
        }
        let number = |from: usize| {
            let mut number = [0; 8];
            number.copy_from_slice(&bytes[from..from + 8]);
            u64::from_le_bytes(number)
        };
        let (index, count) = (bytes[26], bytes[27]);
        let header =
            Self { key: bytes[1], incarnation: number(2), counter: number(10), at: number(18), index, count };
        let is_plausible =
            index < count && usize::from(count) <= MAX_FRAGMENTS && header.counter >= u64::from(index);
        let has_valid_length = sealed.len() > TAG_BYTES && datagram.len() <= MAX_DATAGRAM_BYTES;
        if is_plausible && has_valid_length { Ok((header, sealed)) } else { Err(RejectReason::Malformed) }
    }

    fn nonce(&self) -> XNonce {
        let mut nonce = XNonce::default();
        nonce.copy_from_slice(&self.bytes()[2..26]);
        nonce
    }

    /// The data that is authenticated but not encrypted.
    fn associated(&self, cluster: &str, to: SocketAddr) -> Vec<u8> {
        let mut bytes = self.bytes().to_vec();
        match to.ip().to_canonical() {
            std::net::IpAddr::V4(ip) => bytes.extend(ip.octets()),
            std::net::IpAddr::V6(ip) => bytes.extend(ip.octets()),
        }
        bytes.extend(to.port().to_le_bytes());
        bytes.extend(cluster.as_bytes());
        bytes
    }
}

/// The id of the secret that a datagram names.
pub(crate) fn key_id(datagram: &[u8]) -> Option<u8> {
    DatagramHeader::read(datagram).ok().map(|(header, _)| header.key)
}

/// Encrypts the messages that this node sends.
#[derive(Debug)]
pub(crate) struct Sealer {
    incarnation: u64,
    counter: u64,
}

impl Sealer {
    /// Starts a sender. `incarnation` must be 64 fresh random bits: a repeated one would repeat nonces, which breaks
    /// the encryption.
    pub(crate) fn new(incarnation: u64) -> Self {
        Self { incarnation, counter: 0 }
    }

    /// Splits and encrypts a message for the node at `to`.
    ///
    /// # Errors
    /// When the message doesn't fit into 64 fragments.
    pub(crate) fn seal(
        &mut self,
        keys: &GossipKeys,
        to: SocketAddr,
        now: Millis,
        message: &[u8],
    ) -> Result<Vec<Vec<u8>>, MessageTooLong> {
        let parts = message.chunks(MAX_PART_BYTES);
        let count = u8::try_from(parts.len()).ok().filter(|&count| usize::from(count) <= MAX_FRAGMENTS);
        let count = count.ok_or(MessageTooLong(message.len()))?;
        Ok(parts
            .zip(0..)
            .filter_map(|(part, index)| self.datagram(keys, to, now, (index, count), part))
            .collect())
    }

    fn datagram(
        &mut self,
        keys: &GossipKeys,
        to: SocketAddr,
        now: Millis,
        (index, count): (u8, u8),
        part: &[u8],
    ) -> Option<Vec<u8>> {
        let key = keys.sealing();
        let header = DatagramHeader {
            key: key.id,
            incarnation: self.incarnation,
            counter: self.counter,
            at: now,
            index,
            count,
        };
        self.counter += 1;
        let aad = header.associated(&keys.cluster, to);
        let sealed = key.cipher.encrypt(&header.nonce(), Payload { msg: part, aad: &aad }).ok()?;
        Some([&header.bytes()[..], &sealed].concat())
    }
}

/// Verifies and decrypts the datagrams that other nodes send to this one.
#[derive(Debug)]
pub(crate) struct Opener {
    me: SocketAddr,
    replay: ReplayFilter,
    reassembly: Reassembly,
}

impl Opener {
    /// `me` is the address that other nodes send to.
    pub(crate) fn new(me: SocketAddr) -> Self {
        Self { me, replay: ReplayFilter::default(), reassembly: Reassembly::default() }
    }

    /// Verifies a datagram, and returns the message if this was its last missing fragment.
    ///
    /// # Errors
    /// The reason why the datagram was rejected. A rejected datagram changes no state, except with
    /// [`RejectReason::Mismatched`] or [`RejectReason::NoCapacity`]: these come from a member, and may be rejected as
    /// replayed if they arrive again.
    pub(crate) fn open(
        &mut self,
        keys: &GossipKeys,
        now: Millis,
        datagram: &[u8],
    ) -> Result<Option<Vec<u8>>, RejectReason> {
        let (header, sealed) = DatagramHeader::read(datagram)?;
        keys.opening(header.key).next().ok_or(RejectReason::UnknownKey)?;
        if header.at.abs_diff(now) > MAX_CLOCK_SKEW_MS {
            return Err(RejectReason::Stale);
        }
        let aad = header.associated(&keys.cluster, self.me);
        let opened = keys
            .opening(header.key)
            .find_map(|key| key.cipher.decrypt(&header.nonce(), Payload { msg: sealed, aad: &aad }).ok());
        let part = opened.ok_or(RejectReason::Forged)?;
        self.replay.record(header.incarnation, header.counter, header.at, now)?;
        let message = (header.incarnation, header.counter - u64::from(header.index));
        self.reassembly.add(Fragment { message, index: header.index, count: header.count, part }, now)
    }
}
