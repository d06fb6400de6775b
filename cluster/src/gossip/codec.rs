//! Encodes and decodes chitchat's messages with chitchat's own UDP socket, because its codec is private.
//!
//! chitchat exchanges Rust values with its transport; only its UDP socket converts them to bytes. So this module opens
//! such a socket on the loopback interface, together with a plain UDP socket, the peer. What chitchat's socket sends to
//! the peer is the encoded message, and what the peer sends to it is decoded. Each step takes microseconds, since the
//! kernel delivers loopback datagrams at once.
//!
//! The peer is a connected socket, so it only receives datagrams from chitchat's socket. chitchat's socket can't be
//! restricted in this way, so messages from other addresses are decoded and then dropped. Only processes on this host
//! can send them.

use std::{net::Ipv4Addr, net::SocketAddr, time::Duration};

use anyhow::Context;
use chitchat::{
    ChitchatEnvelope,
    transport::{RecvOutcome, Socket, UdpSocket as Chitchat},
};
use tokio::{net::UdpSocket, time::timeout};

/// Time limit for one step over the loopback interface.
const STEP_TIMEOUT: Duration = Duration::from_millis(50);

/// Longest message of chitchat, in bytes.
const MAX_MESSAGE_BYTES: usize = 65_507;

/// A pair of connected loopback sockets.
pub(crate) struct Codec {
    chitchat: Chitchat,
    chitchat_address: SocketAddr,
    peer: UdpSocket,
    peer_address: SocketAddr,
    buffer: Box<[u8]>,
}

impl Codec {
    /// Opens the sockets.
    ///
    /// # Errors
    /// When no more sockets can be opened.
    pub(crate) async fn open() -> anyhow::Result<Self> {
        let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let chitchat = Chitchat::open(any).await?;
        let chitchat_address = chitchat.local_addr()?;
        let peer = UdpSocket::bind(any).await?;
        peer.connect(chitchat_address).await?;
        let peer_address = peer.local_addr()?;
        Ok(Self { chitchat, chitchat_address, peer, peer_address, buffer: vec![0; MAX_MESSAGE_BYTES].into() })
    }

    /// Encodes a message.
    ///
    /// # Errors
    /// When the loopback interface failed. The sockets are replaced, so the next call can't return this message.
    pub(crate) async fn encode(&mut self, envelope: ChitchatEnvelope) -> anyhow::Result<Vec<u8>> {
        let bytes = timeout(STEP_TIMEOUT, self.try_encode(envelope)).await;
        self.reopen_on_error(bytes.context("timeout while encoding a gossip message").flatten()).await
    }

    /// Decodes a message. The bytes must have been authenticated, because chitchat trusts them.
    ///
    /// # Errors
    /// When the bytes are no valid message, or the loopback interface failed. The sockets are replaced, so the next
    /// call can't return this message.
    pub(crate) async fn decode(&mut self, bytes: &[u8]) -> anyhow::Result<ChitchatEnvelope> {
        let envelope = timeout(STEP_TIMEOUT, self.try_decode(bytes)).await.context("invalid gossip message");
        self.reopen_on_error(envelope.flatten()).await
    }

    async fn try_encode(&mut self, envelope: ChitchatEnvelope) -> anyhow::Result<Vec<u8>> {
        self.chitchat.send(self.peer_address, envelope).await?;
        let length = self.peer.recv(&mut self.buffer).await?;
        Ok(self.buffer[..length].to_vec())
    }

    async fn try_decode(&mut self, bytes: &[u8]) -> anyhow::Result<ChitchatEnvelope> {
        self.peer.send_to(bytes, self.chitchat_address).await?;
        loop {
            let RecvOutcome { from_addr, envelope, .. } = self.chitchat.recv().await?;
            if from_addr == self.peer_address {
                return Ok(envelope);
            }
        }
    }

    /// Replaces the sockets after a failure, because a datagram may still be queued in the old ones.
    async fn reopen_on_error<T>(&mut self, result: anyhow::Result<T>) -> anyhow::Result<T> {
        if result.is_err() {
            *self = Self::open().await?;
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use chitchat::{ChitchatMessage, ProtocolVersion};

    use super::*;

    fn envelope() -> ChitchatEnvelope {
        ChitchatEnvelope { version: ProtocolVersion::V1, message: ChitchatMessage::BadCluster }
    }

    #[tokio::test]
    async fn a_message_is_encoded_and_decoded_even_after_an_invalid_one() {
        let mut codec = Codec::open().await.unwrap();
        let bytes = codec.encode(envelope()).await.unwrap();
        assert_eq!(codec.decode(&bytes).await.unwrap(), envelope());
        assert!(codec.decode(b"invalid").await.is_err());
        assert_eq!(codec.decode(&bytes).await.unwrap(), envelope());
        assert_eq!(codec.encode(envelope()).await.unwrap(), bytes);
    }

    #[tokio::test]
    async fn messages_from_other_sockets_on_this_host_are_dropped() {
        let mut codec = Codec::open().await.unwrap();
        let bytes = codec.encode(envelope()).await.unwrap();
        let other = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        other.send_to(&bytes, codec.chitchat_address).await.unwrap();
        other.send_to(&bytes, codec.peer_address).await.unwrap();
        assert!(codec.decode(b"invalid").await.is_err(), "the other socket's message is not returned");
    }
}
