//! How long a connection waits for a request.
//!
//! hyper has one deadline for the pause before a request and for its headers. The pause has to be long, because a proxy loses the
//! request that it sends while the server closes the connection. The time for headers has to be short, because slow clients hold
//! connections. So hyper gets a timer that starts the short deadline with the first byte of a request.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use hyper::rt::{Sleep, Timer};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Instant, sleep},
};

use super::{Connection, Listener};

/// A stream that notes when bytes arrive.
pub(super) struct WatchedStream<S> {
    pub(super) stream: S,
    has_read: Arc<AtomicBool>,
}

impl<S> WatchedStream<S> {
    pub(super) fn new(stream: S) -> Self {
        Self { stream, has_read: Arc::default() }
    }
}

/// The timer of one connection. hyper asks it for a deadline whenever it begins to wait for a request.
pub(super) struct RequestTimer {
    listener: Arc<Listener>,
    connection: Arc<Connection>,
    has_read: Arc<AtomicBool>,
    is_first: AtomicBool,
}

impl RequestTimer {
    pub(super) fn new<S>(
        stream: &WatchedStream<S>,
        listener: Arc<Listener>,
        connection: Arc<Connection>,
    ) -> Self {
        Self { listener, connection, has_read: stream.has_read.clone(), is_first: AtomicBool::new(true) }
    }
}

impl Timer for RequestTimer {
    fn sleep(&self, _: Duration) -> Pin<Box<dyn Sleep>> {
        let settings = &self.listener.context.settings;
        self.has_read.store(false, Relaxed);
        // A new connection gets no pause.
        let is_first = self.is_first.swap(false, Relaxed);
        let first_check =
            if is_first { settings.header_timeout } else { settings.header_timeout.min(settings.keep_alive) };
        Box::pin(RequestDeadline {
            listener: self.listener.clone(),
            connection: self.connection.clone(),
            has_read: self.has_read.clone(),
            idle_until: (!is_first).then(|| Instant::now() + settings.keep_alive),
            timer: Box::pin(sleep(first_check)),
        })
    }

    fn sleep_until(&self, _: std::time::Instant) -> Pin<Box<dyn Sleep>> {
        self.sleep(Duration::ZERO)
    }
}

/// Ends when a request has taken too long to begin, or its headers to arrive. hyper polls it after each read.
struct RequestDeadline {
    listener: Arc<Listener>,
    connection: Arc<Connection>,
    has_read: Arc<AtomicBool>,
    /// `None` once the request has begun.
    idle_until: Option<Instant>,
    timer: Pin<Box<tokio::time::Sleep>>,
}

impl RequestDeadline {
    /// Whether others may soon need the place of this idle connection: half of a limit is used. Trusted proxies keep theirs.
    fn is_crowded(&self) -> bool {
        let (listener, connection) = (&self.listener, &self.connection);
        let is_server_half_full =
            connection.counters.connections.get() > listener.context.settings.max_connections as u64 / 2;
        connection.permit.is_some()
            && (is_server_half_full || listener.connections.is_half_used(connection.address))
    }
}

impl Future for RequestDeadline {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let timeout = self.listener.context.settings.header_timeout;
        if self.has_read.load(Relaxed) && self.idle_until.take().is_some() {
            self.timer.as_mut().reset(Instant::now() + timeout);
        }
        loop {
            ready!(self.timer.as_mut().poll(context));
            let now = Instant::now();
            let Some(end) = self.idle_until.filter(|end| now < *end && !self.is_crowded()) else {
                return Poll::Ready(());
            };
            self.timer.as_mut().reset(end.min(now + timeout));
        }
    }
}

impl Sleep for RequestDeadline {}

impl<S: AsyncRead + Unpin> AsyncRead for WatchedStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = ready!(Pin::new(&mut self.stream).poll_read(context, buffer));
        self.has_read.store(true, Relaxed);
        Poll::Ready(read)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WatchedStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
