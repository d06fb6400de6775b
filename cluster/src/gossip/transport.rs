//! chitchat's transport: encrypted datagrams over one UDP socket.
//!
//! ```text
//! chitchat ── send ─▶ encode ─▶ encrypt ─▶ socket
//! chitchat ◀─ inbox ◀─ decode ◀─ decrypt ◀─ socket     in a task of its own
//! ```
//!
//! Invalid datagrams only increase a counter. Sending never waits, because gossip repeats what was lost.

use std::{
    io,
    net::{SocketAddr, UdpSocket},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::{Clock, SecureRandom};
use anyhow::{Context, anyhow};
use async_trait::async_trait;
use chitchat::{
    ChitchatEnvelope, ChitchatMessage,
    transport::{RecvOutcome, SendOutcome, Socket, Transport},
};
use tokio::sync::{mpsc, watch};
use tokio_util::task::AbortOnDropHandle;

use super::{
    GossipSettings,
    codec::Codec,
    metrics::{GossipMetrics, add, count},
    peer_keys::PeerKeys,
    seal::{MAX_DATAGRAM_BYTES, Opener, RejectReason, Sealer},
    secrets::GossipKeys,
    unanswered::UnansweredSyns,
};
use crate::mix::halves;

/// Size of the socket's receive buffer, in bytes: several rounds of the longest messages from all nodes. The kernel may
/// grant less.
const RECEIVE_BUFFER: usize = 4 * 1024 * 1024;

/// Decrypted messages that wait for chitchat. It handles one in less than a millisecond, so the queue is only full if
/// the machine is overloaded. Then further messages are dropped, and gossip repeats them.
const INBOX_MESSAGES: usize = 256;

/// Pause after an error of the socket, so that a persistent error doesn't keep the thread busy.
const ERROR_PAUSE: Duration = Duration::from_millis(20);

/// The UDP socket with its keys and replay filter. Kept across restarts of gossip, so that datagrams from before a
/// restart are still recognised as replayed.
pub(crate) struct GossipSocket {
    socket: UdpSocket,
    advertise: SocketAddr,
    opener: Mutex<Opener>,
    peer_keys: Mutex<PeerKeys>,
    keys: watch::Receiver<Arc<GossipKeys>>,
    pub(super) metrics: Arc<GossipMetrics>,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
}

/// Binds the UDP socket of gossip.
///
/// # Errors
/// When the address is in use or doesn't belong to this host.
pub(crate) fn bind(listen: SocketAddr) -> io::Result<UdpSocket> {
    let kind = socket2::Type::DGRAM;
    let socket =
        socket2::Socket::new(socket2::Domain::for_address(listen), kind, Some(socket2::Protocol::UDP))?;
    socket.set_recv_buffer_size(RECEIVE_BUFFER)?;
    socket.set_nonblocking(true)?;
    socket.bind(&listen.into())?;
    Ok(socket.into())
}

impl GossipSocket {
    /// `advertise` is the address under which other nodes reach the socket.
    pub(crate) fn new(
        socket: UdpSocket,
        settings: &GossipSettings,
        keys: watch::Receiver<Arc<GossipKeys>>,
    ) -> Self {
        let (advertise, clock, random) =
            (settings.advertise, settings.clock.clone(), settings.random.clone());
        let (opener, peer_keys) = (Mutex::new(Opener::new(advertise)), Mutex::default());
        Self { socket, advertise, opener, peer_keys, keys, metrics: Arc::default(), clock, random }
    }

    fn keys(&self) -> Arc<GossipKeys> {
        self.keys.borrow().clone()
    }

    fn peer_keys(&self) -> MutexGuard<'_, PeerKeys> {
        self.peer_keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn open(&self, datagram: &[u8], from: SocketAddr) -> Result<Option<Vec<u8>>, RejectReason> {
        let mut opener = self.opener.lock().unwrap_or_else(PoisonError::into_inner);
        self.peer_keys().open(&mut opener, &self.keys(), (self.clock.now(), from), datagram)
    }

    /// Sends datagrams without waiting. Returns false if not all of them could be sent.
    fn send(&self, datagrams: &[Vec<u8>], to: SocketAddr) -> bool {
        datagrams.iter().all(|datagram| {
            let sent = self.socket.send_to(datagram, to).is_ok();
            if sent {
                count(&self.metrics.datagrams_out);
                add(&self.metrics.bytes_out, datagram.len());
            }
            sent
        })
    }
}

/// The transport that is passed to chitchat. Each call of `open` starts a new sender on the same socket.
pub(crate) struct SealedTransport(pub(crate) Arc<GossipSocket>);

#[async_trait]
impl Transport for SealedTransport {
    async fn open(&self, _: SocketAddr) -> anyhow::Result<Box<dyn Socket>> {
        let (inbox, received) = mpsc::channel(INBOX_MESSAGES);
        let receiving = tokio::net::UdpSocket::from_std(self.0.socket.try_clone()?)?;
        let receiver = DatagramReceiver {
            gossip_socket: self.0.clone(),
            socket: receiving,
            codec: Codec::open().await?,
            inbox,
        };
        let [_, incarnation] = halves(self.0.random.bits());
        Ok(Box::new(SealedSocket {
            gossip_socket: self.0.clone(),
            codec: Codec::open().await?,
            sealer: Sealer::new(incarnation),
            unanswered: UnansweredSyns::default(),
            received,
            _receiver: AbortOnDropHandle::new(tokio::spawn(receiver.run())),
        }))
    }
}

struct SealedSocket {
    gossip_socket: Arc<GossipSocket>,
    codec: Codec,
    sealer: Sealer,
    unanswered: UnansweredSyns,
    received: mpsc::Receiver<RecvOutcome>,
    _receiver: AbortOnDropHandle<()>,
}

#[async_trait]
impl Socket for SealedSocket {
    fn local_addr(&self) -> anyhow::Result<SocketAddr> {
        self.gossip_socket.socket.local_addr().context("can't read the address of the gossip socket")
    }

    async fn send(&mut self, to: SocketAddr, envelope: ChitchatEnvelope) -> anyhow::Result<SendOutcome> {
        let num_bytes_sent = self.try_send(to, envelope).await;
        if num_bytes_sent.is_none() {
            count(&self.gossip_socket.metrics.unsent);
        }
        Ok(SendOutcome { num_bytes_sent: num_bytes_sent.unwrap_or(0) })
    }

    /// Cancel-safe: an undelivered message stays in the inbox.
    async fn recv(&mut self) -> anyhow::Result<RecvOutcome> {
        let received = self.received.recv().await.ok_or_else(|| anyhow!("the gossip receiver has ended"))?;
        // A node sends to itself while it remembers an earlier generation at its address.
        if received.from_addr != self.gossip_socket.advertise {
            self.unanswered.received(received.from_addr);
        }
        Ok(received)
    }
}

impl SealedSocket {
    async fn try_send(&mut self, to: SocketAddr, envelope: ChitchatEnvelope) -> Option<usize> {
        let bytes = self.encode(to, envelope).await?;
        let (keys, now) = (self.gossip_socket.keys(), self.gossip_socket.clock.now());
        let mut datagrams = Vec::new();
        for keys in self.gossip_socket.peer_keys().sealing(&keys, to) {
            datagrams.extend(self.sealer.seal(keys, to, now, &bytes).ok()?);
        }
        self.gossip_socket.send(&datagrams, to).then_some(bytes.len())
    }

    /// The bytes to send for a message: those of an earlier one if it is a SYN to a node that does not answer.
    async fn encode(&mut self, to: SocketAddr, mut envelope: ChitchatEnvelope) -> Option<Arc<[u8]>> {
        let ChitchatMessage::Syn { digest, .. } = &mut envelope.message else {
            return Some(self.codec.encode(envelope).await.ok()?.into());
        };
        if self.unanswered.is_exhausted(to) {
            *digest = Default::default();
        }
        let current = self.codec.encode(envelope).await.ok()?;
        Some(self.unanswered.choose(to, current.into()))
    }
}

/// The task that receives datagrams and decodes messages.
struct DatagramReceiver {
    gossip_socket: Arc<GossipSocket>,
    socket: tokio::net::UdpSocket,
    codec: Codec,
    inbox: mpsc::Sender<RecvOutcome>,
}

impl DatagramReceiver {
    async fn run(mut self) {
        // One byte longer than the longest datagram, so that longer ones are detected.
        let mut buffer = [0; MAX_DATAGRAM_BYTES + 1];
        loop {
            match self.socket.recv_from(&mut buffer).await {
                Ok((length, from)) => self.handle(&buffer[..length], from).await,
                Err(_) => {
                    count(&self.gossip_socket.metrics.receive_errors);
                    tokio::time::sleep(ERROR_PAUSE).await;
                }
            }
        }
    }

    async fn handle(&mut self, datagram: &[u8], from: SocketAddr) {
        count(&self.gossip_socket.metrics.datagrams_in);
        add(&self.gossip_socket.metrics.bytes_in, datagram.len());
        if let Err(reason) = self.deliver(datagram, from).await {
            self.gossip_socket.metrics.reject(reason);
        }
    }

    async fn deliver(&mut self, datagram: &[u8], from_addr: SocketAddr) -> Result<(), RejectReason> {
        let Some(message) = self.gossip_socket.open(datagram, from_addr)? else { return Ok(()) };
        let envelope = self.codec.decode(&message).await.map_err(|_| RejectReason::Unreadable)?;
        let outcome = RecvOutcome { from_addr, envelope, num_bytes_received: message.len() };
        self.inbox.try_send(outcome).map_err(|_| RejectReason::Overrun)
    }
}
