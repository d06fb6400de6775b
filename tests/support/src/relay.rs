//! A TCP relay that can hold, delay and cut what passes through it.
//!
//! ```text
//!   client ─▶ listener ─▶ queue ─▶ gate ─▶ server     (and the same in the other direction)
//! ```

use std::{
    io,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    net::{TcpListener, TcpSocket, TcpStream},
    sync::{mpsc, watch},
    task::JoinHandle,
    time::{Instant, sleep_until},
};

/// Bytes that are read at once.
const CHUNK_BYTES: usize = 16 * 1024;
/// Chunks of one direction that are held or delayed. When the queue is full, the relay stops reading, like a congested network.
const QUEUED_CHUNKS: usize = 256;
/// Connections that wait to be accepted.
const BACKLOG: u32 = 1024;

/// What happens to data. The default is [`Gate::OPEN`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Gate {
    /// Data waits, and connections stay open. The end of a stream waits only if data precedes it.
    pub holds: bool,
    /// Open connections are cut, and new ones are closed at once.
    pub refuses: bool,
    /// Data is forwarded this much later.
    pub delay: Duration,
}

impl Gate {
    /// Forwards everything.
    pub const OPEN: Self = Self { holds: false, refuses: false, delay: Duration::ZERO };
    /// Holds all data.
    pub const HOLD: Self = Self { holds: true, ..Self::OPEN };
    /// Refuses all connections.
    pub const REFUSE: Self = Self { refuses: true, ..Self::OPEN };
}

/// How a relay differs from a direct connection while its gate is open. By default, it does not.
#[derive(Debug, Clone, Copy, Default)]
pub struct RelayOptions {
    /// The end of one direction closes the other one, too: there are no half-closed connections.
    pub closes_both_directions: bool,
    /// Each chunk waits for the next tick of tokio's timer, which adds a latency of about 1 ms.
    pub waits_for_tick: bool,
}

/// A running relay. Dropping it closes its port and cuts its connections.
#[derive(Debug)]
pub struct Relay {
    address: SocketAddr,
    control: Arc<Control>,
    task: JoinHandle<()>,
}

/// What the test and the connections of a relay share.
#[derive(Debug, Default)]
pub(crate) struct Control {
    options: RelayOptions,
    pub(crate) gate: watch::Sender<Gate>,
    /// Each change cuts the open connections. They could miss a gate that refuses only briefly.
    cuts: watch::Sender<()>,
    affected: AtomicU64,
}

impl Relay {
    /// Relays from `listen` to `target`, on the current runtime.
    ///
    /// # Errors
    /// When the address is in use.
    pub fn to(listen: SocketAddr, target: SocketAddr) -> io::Result<Self> {
        Self::start(listen, RelayOptions::default(), move || async move {
            let server = TcpStream::connect(target).await?;
            server.set_nodelay(true)?;
            Ok(server)
        })
    }

    /// Listens on the current runtime, and calls `connect` for each client. If that fails, the client's connection is closed.
    ///
    /// # Errors
    /// When the address is in use.
    pub fn start<Connecting, Server>(
        listen: SocketAddr,
        options: RelayOptions,
        connect: impl FnMut() -> Connecting + Send + 'static,
    ) -> io::Result<Self>
    where
        Connecting: Future<Output = io::Result<Server>> + Send + 'static,
        Server: AsyncRead + AsyncWrite + Send + 'static,
    {
        let listener = bind(listen)?;
        let address = listener.local_addr()?;
        let control = Arc::new(Control { options, ..Control::default() });
        let task = tokio::spawn(accept(listener, Arc::clone(&control), connect));
        Ok(Self { address, control, task })
    }

    /// The address on which it listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Changes what happens to data from now on.
    pub fn set(&self, gate: Gate) {
        self.control.gate.send_replace(gate);
        if gate.refuses {
            self.cut();
        }
    }

    /// Closes the connections that are open now, and discards their queued data.
    pub fn cut(&self) {
        self.control.cuts.send_replace(());
    }

    /// How many chunks were held or delayed, and how many connections were refused.
    pub fn affected(&self) -> u64 {
        self.control.affected.load(Ordering::Relaxed)
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.set(Gate::REFUSE);
        self.task.abort();
    }
}

/// Like [`TcpListener::bind`], but callable from synchronous code that has entered a runtime.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

async fn accept<Connecting, Server>(
    listener: TcpListener,
    control: Arc<Control>,
    mut connect: impl FnMut() -> Connecting,
) where
    Connecting: Future<Output = io::Result<Server>> + Send + 'static,
    Server: AsyncRead + AsyncWrite + Send + 'static,
{
    while let Ok((client, _)) = listener.accept().await {
        // Before the gate is read, so that a concurrent refusal is seen in one of the two.
        let mut cuts = control.cuts.subscribe();
        if control.gate.borrow().refuses {
            control.affected.fetch_add(1, Ordering::Relaxed);
            continue;
        }
        let (connecting, control) = (connect(), Arc::clone(&control));
        tokio::spawn(async move {
            let Ok(server) = connecting.await else { return };
            // Fails only if the client has already left.
            let _ = client.set_nodelay(true);
            tokio::select! {
                biased;
                _ = cuts.changed() => {}
                () = forward_both(client, server, &control, &control) => {}
            }
        });
    }
}

/// Forwards data in both directions, each under its own control.
pub(crate) async fn forward_both(
    client: TcpStream,
    server: impl AsyncRead + AsyncWrite,
    to_server: &Control,
    to_client: &Control,
) {
    let (client_reader, client_writer) = client.into_split();
    let (server_reader, server_writer) = tokio::io::split(server);
    let requests = forward(client_reader, server_writer, to_server);
    let responses = forward(server_reader, client_writer, to_client);
    if to_server.options.closes_both_directions {
        tokio::select! {
            () = requests => {}
            () = responses => {}
        }
    } else {
        tokio::join!(requests, responses);
    }
}

/// Forwards data in one direction until either side closes it.
async fn forward(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, control: &Control) {
    let (sender, mut queue) = mpsc::channel::<(Instant, Vec<u8>)>(QUEUED_CHUNKS);
    let read = async move {
        let mut bytes = vec![0; CHUNK_BYTES];
        while let Ok(length @ 1..) = from.read(&mut bytes).await {
            let due = Instant::now() + control.gate.borrow().delay;
            if sender.send((due, bytes[..length].to_vec())).await.is_err() {
                return;
            }
        }
    };
    let write = async move {
        while let Some((due, bytes)) = queue.recv().await {
            control.admit(due).await;
            if to.write_all(&bytes).await.is_err() {
                return;
            }
        }
        // Fails only if the receiver has already left.
        let _ = to.shutdown().await;
    };
    tokio::join!(read, write);
}

impl Control {
    /// Waits until a chunk that is due at this time may pass.
    async fn admit(&self, due: Instant) {
        let Gate { holds, delay, .. } = *self.gate.borrow();
        if holds || !delay.is_zero() {
            self.affected.fetch_add(1, Ordering::Relaxed);
        }
        if self.options.waits_for_tick || due > Instant::now() {
            sleep_until(due).await;
        }
        let mut gate = self.gate.subscribe();
        gate.wait_for(|gate| !gate.holds && !gate.refuses).await.expect("`self` has the sender");
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;
    use crate::ANY_LOOPBACK_PORT;

    async fn start(options: RelayOptions) -> (Relay, TcpListener) {
        let listener = TcpListener::bind(ANY_LOOPBACK_PORT).await.unwrap();
        let target = listener.local_addr().unwrap();
        (Relay::start(ANY_LOOPBACK_PORT, options, move || TcpStream::connect(target)).unwrap(), listener)
    }

    /// The client's and the server's end of a new connection.
    async fn connect(relay: &Relay, listener: &TcpListener) -> (TcpStream, TcpStream) {
        (TcpStream::connect(relay.address()).await.unwrap(), listener.accept().await.unwrap().0)
    }

    async fn read_to_end(stream: &mut TcpStream) -> String {
        let mut text = String::new();
        timeout(Duration::from_secs(30), stream.read_to_string(&mut text)).await.unwrap().unwrap();
        text
    }

    #[tokio::test]
    async fn data_waits_while_the_gate_holds_it_and_connections_end_when_it_refuses() {
        let (relay, listener) = start(RelayOptions::default()).await;
        let (mut client, mut server) = connect(&relay, &listener).await;
        relay.set(Gate::HOLD);
        client.write_all(b"held").await.unwrap();
        let mut bytes = [0; 4];
        assert!(timeout(Duration::from_millis(100), server.read_exact(&mut bytes)).await.is_err());
        relay.set(Gate::OPEN);
        server.read_exact(&mut bytes).await.unwrap();
        assert_eq!((&bytes, relay.affected()), (b"held", 1));
        relay.set(Gate::REFUSE);
        assert_eq!(read_to_end(&mut server).await, "");
        assert_eq!(read_to_end(&mut TcpStream::connect(relay.address()).await.unwrap()).await, "");
        assert_eq!(relay.affected(), 2);
    }

    #[tokio::test]
    async fn delayed_data_arrives_before_the_end_of_its_stream() {
        let (relay, listener) = start(RelayOptions::default()).await;
        let (mut client, mut server) = connect(&relay, &listener).await;
        let (delay, sent) = (Duration::from_millis(50), Instant::now());
        relay.set(Gate { delay, ..Gate::OPEN });
        client.write_all(b"late").await.unwrap();
        drop(client);
        assert_eq!(read_to_end(&mut server).await, "late");
        assert!(sent.elapsed() >= delay);
    }

    #[tokio::test]
    async fn a_brief_refusal_and_a_drop_cut_only_the_open_connections() {
        let (relay, listener) = start(RelayOptions::default()).await;
        let (mut earlier, _server) = connect(&relay, &listener).await;
        relay.set(Gate::REFUSE);
        relay.set(Gate::OPEN);
        assert_eq!(read_to_end(&mut earlier).await, "");
        let (mut later, mut server) = connect(&relay, &listener).await;
        server.write_u8(7).await.unwrap();
        assert_eq!(later.read_u8().await.unwrap(), 7);
        drop(relay);
        assert_eq!(read_to_end(&mut later).await, "");
    }

    #[tokio::test]
    async fn a_half_closed_connection_still_receives_unless_both_directions_are_closed() {
        for (closes_both_directions, expected) in [(false, "response"), (true, "")] {
            let options = RelayOptions { closes_both_directions, ..RelayOptions::default() };
            let (relay, listener) = start(options).await;
            let (mut client, mut server) = connect(&relay, &listener).await;
            client.shutdown().await.unwrap();
            assert_eq!(read_to_end(&mut server).await, "");
            server.write_all(b"response").await.unwrap();
            drop(server);
            assert_eq!(read_to_end(&mut client).await, expected);
        }
    }
}
