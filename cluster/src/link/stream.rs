//! The byte stream under a session, with buffering, byte counters and stall detection. ractor_cluster itself waits
//! forever for a peer that sends or reads nothing, and needs two reads per frame.

use std::{
    io,
    pin::Pin,
    sync::Arc,
    sync::atomic::{AtomicU64, Ordering},
    task::{Context, Poll},
    time::Duration,
};

use ractor_cluster::{BoxRead, BoxWrite, ClusterBidiStream};
use tokio::{
    io::{AsyncRead, AsyncWrite, BufReader, ReadBuf, ReadHalf, WriteHalf},
    net::TcpStream,
    sync::OwnedSemaphorePermit,
    time::{Instant, Sleep, sleep},
};
use tokio_rustls::TlsStream;
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

use super::{state::ConnectionId, tls::PeerIdentity};

/// Read buffer size in bytes. Holds four batches, so that a busy link needs at most one read per batch.
const READ_BUFFER: usize = 128 * 1024;

/// Label prefix of the connections opened by this module. Sessions without it came through the library's own listener.
const LABEL: &str = "link ";

/// What TLS runs over: a TCP socket, or a relayed connection.
pub(crate) type ByteStream = Box<dyn ReadWrite>;

/// A stream that can be read and written.
pub(crate) trait ReadWrite: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> ReadWrite for T {}

/// Information about an open connection, shared by its stream and the link actor. If the link actor has the only
/// reference, the stream was dropped.
pub(crate) struct ConnectionInfo {
    pub(crate) connection: ConnectionId,
    pub(crate) inbound: bool,
    /// The peer's certificate.
    pub(crate) identity: PeerIdentity,
    /// The connection passes through a third node.
    pub(crate) relayed: bool,
    pub(crate) bytes_in: AtomicU64,
    pub(crate) bytes_out: AtomicU64,
    /// Ends the stream in both directions.
    pub(crate) closed: CancellationToken,
    _permit: Option<OwnedSemaphorePermit>,
}

impl ConnectionInfo {
    /// `permit` limits the number of accepted connections. It is released with the connection.
    pub(crate) fn new(
        connection: ConnectionId,
        identity: PeerIdentity,
        relayed: bool,
        permit: Option<OwnedSemaphorePermit>,
    ) -> Arc<Self> {
        Arc::new(Self {
            connection,
            inbound: permit.is_some(),
            identity,
            relayed,
            bytes_in: AtomicU64::new(0),
            bytes_out: AtomicU64::new(0),
            closed: CancellationToken::new(),
            _permit: permit,
        })
    }
}

/// The connection id in a label; `None` if the connection was not opened by this module.
pub(crate) fn parse_label(label: &str) -> Option<ConnectionId> {
    label.strip_prefix(LABEL)?.parse().ok()
}

/// Sets the socket options of a link connection.
///
/// # Errors
/// When the system refuses an option.
pub(crate) fn prepare(socket: &TcpStream, stall: Duration) -> io::Result<()> {
    socket.set_nodelay(true)?;
    // The kernel, too, gives up when the peer does not acknowledge data for that long. This frees streams that are
    // blocked in the kernel.
    #[cfg(target_os = "linux")]
    socket2::SockRef::from(socket).set_tcp_user_timeout(Some(stall))?;
    #[cfg(not(target_os = "linux"))]
    let _ = stall;
    Ok(())
}

/// A TLS connection, to be passed to a session.
pub(crate) struct MonitoredStream {
    pub(crate) stream: TlsStream<ByteStream>,
    pub(crate) info: Arc<ConnectionInfo>,
    /// The connection fails after this time without progress of a pending read or write.
    pub(crate) stall: Duration,
}

impl ClusterBidiStream for MonitoredStream {
    fn split(self: Box<Self>) -> (BoxRead, BoxWrite) {
        let (read, write) = tokio::io::split(self.stream);
        let reader = Monitored { half: read, monitor: StallMonitor::new(&self.info, self.stall) };
        let writer = Monitored { half: write, monitor: StallMonitor::new(&self.info, self.stall) };
        (Box::new(BufReader::with_capacity(READ_BUFFER, reader)), Box::new(writer))
    }

    fn peer_label(&self) -> Option<String> {
        Some(format!("{LABEL}{}", self.info.connection))
    }
}

/// Detects a read or write that makes no progress.
struct StallMonitor {
    info: Arc<ConnectionInfo>,
    stall: Duration,
    timer: Pin<Box<Sleep>>,
    waiting: bool,
    closed: Pin<Box<WaitForCancellationFutureOwned>>,
}

impl StallMonitor {
    fn new(info: &Arc<ConnectionInfo>, stall: Duration) -> Self {
        let closed = Box::pin(info.closed.clone().cancelled_owned());
        Self { info: Arc::clone(info), stall, timer: Box::pin(sleep(stall)), waiting: false, closed }
    }

    /// Returns the result of an operation, or an error if it has stalled or the connection is being closed.
    fn check<T>(&mut self, cx: &mut Context<'_>, result: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if result.is_ready() {
            self.waiting = false;
            let closed = self.info.closed.is_cancelled();
            return if closed { Poll::Ready(Err(aborted())) } else { result };
        }
        if !std::mem::replace(&mut self.waiting, true) {
            self.timer.as_mut().reset(Instant::now() + self.stall);
        }
        if self.closed.as_mut().poll(cx).is_ready() {
            return Poll::Ready(Err(aborted()));
        }
        let stalled = || io::Error::new(io::ErrorKind::TimedOut, "the peer sends or accepts no data");
        self.timer.as_mut().poll(cx).map(|()| Err(stalled()))
    }
}

fn aborted() -> io::Error {
    io::Error::new(io::ErrorKind::ConnectionAborted, "the connection was closed by this node")
}

/// The reading or the writing half of a connection.
struct Monitored<H> {
    half: H,
    monitor: StallMonitor,
}

impl AsyncRead for Monitored<ReadHalf<TlsStream<ByteStream>>> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let result = Pin::new(&mut self.half).poll_read(cx, buffer);
        let read = (buffer.filled().len() - before) as u64;
        self.monitor.info.bytes_in.fetch_add(read, Ordering::Relaxed);
        self.monitor.check(cx, result)
    }
}

impl AsyncWrite for Monitored<WriteHalf<TlsStream<ByteStream>>> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.half).poll_write(cx, bytes);
        if let Poll::Ready(Ok(written)) = result {
            self.monitor.info.bytes_out.fetch_add(written as u64, Ordering::Relaxed);
        }
        self.monitor.check(cx, result)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.half).poll_flush(cx);
        self.monitor.check(cx, result)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.half).poll_shutdown(cx);
        self.monitor.check(cx, result)
    }
}
