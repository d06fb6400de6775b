//! The stream under tungstenite. It reads from the socket. What tungstenite writes are whole control frames, which go
//! through the outbox like everything else, so that frames keep their order.

use std::{
    io::{self, Read},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use actors::session::PushOutcome;
use bytes::{Buf, Bytes};
use socket2::SockRef;
use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf},
    net::TcpStream,
};
use tokio_rustls::server::TlsStream;

use crate::outbox::{FlushResult, Remaining, SocketOutbox, SocketWriter};

/// A connection without TLS, which session and outbox share.
pub(crate) trait PlainSocket: SocketWriter {
    /// Reads nothing at the end of the stream.
    fn poll_read(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>>;

    /// Ready when a write may take bytes.
    fn poll_write_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>>;

    /// Closes the writing half.
    fn shut_down(&self);

    /// Discards unsent bytes, at the latest when the socket is dropped.
    fn reset_on_drop(&self);
}

impl PlainSocket for TcpStream {
    fn poll_read(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        loop {
            ready!(self.poll_read_ready(context))?;
            let (space, mut read) = (buffer.initialize_unfilled(), None);
            let attempt = self.try_io(Interest::READABLE, || {
                let count = *read.insert((&*SockRef::from(self)).read(space)?);
                // A short read has emptied the socket. To say so here saves the system call that would find it out.
                if (1..space.len()).contains(&count) { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(()) }
            });
            match (read, attempt) {
                (Some(count), _) => {
                    buffer.advance(count);
                    return Poll::Ready(Ok(()));
                }
                (None, Err(error)) if error.kind() != io::ErrorKind::WouldBlock => {
                    return Poll::Ready(Err(error));
                }
                (None, _) => {}
            }
        }
    }

    fn poll_write_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Self::poll_write_ready(self, context)
    }

    fn shut_down(&self) {
        // It fails if the client has gone already.
        let _ = SockRef::from(self).shutdown(std::net::Shutdown::Write);
    }

    fn reset_on_drop(&self) {
        // If it fails, the kernel frees the bytes after a timeout.
        let _ = SockRef::from(self).set_linger(Some(Duration::ZERO));
    }
}

/// A connection with or without TLS.
pub(crate) enum Transport {
    /// The outbox writes to it as well.
    Plain(Arc<dyn PlainSocket>),
    /// Only the session can write through TLS.
    Tls(Box<TlsStream<TcpStream>>),
}

impl Transport {
    /// The socket for the outbox to write to.
    pub(crate) fn writer(&self) -> Option<Arc<dyn SocketWriter>> {
        match self {
            Self::Plain(socket) => Some(socket.clone()),
            Self::Tls(_) => None,
        }
    }

    fn poll_read(&mut self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self {
            Self::Plain(socket) => socket.poll_read(context, buffer),
            Self::Tls(stream) => Pin::new(stream.as_mut()).poll_read(context, buffer),
        }
    }
}

pub(crate) struct SocketStream {
    transport: Transport,
    /// Bytes that were read behind the upgrade's request.
    early: Bytes,
    outbox: Arc<SocketOutbox>,
}

impl SocketStream {
    pub(crate) fn new(transport: Transport, early: Bytes, outbox: Arc<SocketOutbox>) -> Self {
        // An empty slice would still keep hyper's whole buffer in memory.
        let early = if early.is_empty() { Bytes::new() } else { early };
        Self { transport, early, outbox }
    }

    /// Reads nothing at the end of the stream.
    pub(crate) fn poll_read(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.early.is_empty() {
            return self.transport.poll_read(context, buffer);
        }
        let count = self.early.len().min(buffer.remaining());
        buffer.put_slice(&self.early[..count]);
        self.early.advance(count);
        if self.early.is_empty() {
            self.early = Bytes::new();
        }
        Poll::Ready(Ok(()))
    }

    /// Hands whole control frames to the outbox.
    pub(crate) fn push_control(&self, frames: &[u8]) -> io::Result<()> {
        match self.outbox.push_control(frames) {
            PushOutcome::Taken => Ok(()),
            PushOutcome::Full | PushOutcome::Dead => Err(io::ErrorKind::BrokenPipe.into()),
        }
    }

    /// Writes what the outbox holds, and returns the bytes written. Ready when nothing is left or the connection is
    /// lost.
    pub(crate) fn poll_flush_outbox(&mut self, context: &mut Context<'_>) -> (usize, Poll<()>) {
        match &mut self.transport {
            Transport::Plain(socket) => flush_plain(&**socket, &self.outbox, context),
            Transport::Tls(stream) => flush_tls(stream, &self.outbox, context),
        }
    }

    /// Reads and discards, after a close frame: if unread bytes were left, the kernel would reset the connection before
    /// the client has read the reason. Ready at the end of the stream.
    pub(crate) fn poll_discard(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let mut space = [0; 1024];
        loop {
            let mut buffer = ReadBuf::new(&mut space);
            match ready!(self.transport.poll_read(context, &mut buffer)) {
                Ok(()) if !buffer.filled().is_empty() => {}
                Ok(()) | Err(_) => return Poll::Ready(()),
            }
        }
    }

    /// Closes the writing half.
    pub(crate) fn poll_shut_down(&mut self, context: &mut Context<'_>) -> Poll<()> {
        match &mut self.transport {
            Transport::Plain(socket) => {
                socket.shut_down();
                Poll::Ready(())
            }
            Transport::Tls(stream) => Pin::new(stream.as_mut()).poll_shutdown(context).map(drop),
        }
    }

    /// Resets the connection when it is dropped, so that the kernel frees what a client does not read.
    pub(crate) fn reset_on_drop(&self) {
        match &self.transport {
            Transport::Plain(socket) => socket.reset_on_drop(),
            Transport::Tls(stream) => stream.get_ref().0.reset_on_drop(),
        }
    }
}

fn flush_plain(
    socket: &dyn PlainSocket,
    outbox: &SocketOutbox,
    context: &mut Context<'_>,
) -> (usize, Poll<()>) {
    let mut written = 0;
    loop {
        match socket.poll_write_ready(context) {
            Poll::Pending => return (written, Poll::Pending),
            Poll::Ready(Ok(())) => {}
            Poll::Ready(Err(_)) => {
                outbox.kill();
                return (written, Poll::Ready(()));
            }
        }
        let flushed: FlushResult = outbox.flush();
        written += flushed.written;
        if matches!(flushed.remaining, Remaining::Nothing | Remaining::Dead) {
            return (written, Poll::Ready(()));
        }
    }
}

fn flush_tls(
    stream: &mut TlsStream<TcpStream>,
    outbox: &SocketOutbox,
    context: &mut Context<'_>,
) -> (usize, Poll<()>) {
    let mut written = 0;
    let remaining = loop {
        let flushed = outbox.flush_through(|slices| {
            match Pin::new(&mut *stream).poll_write_vectored(context, slices) {
                Poll::Ready(result) => result,
                Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
            }
        });
        written += flushed.written;
        if flushed.remaining != Remaining::More {
            break flushed.remaining;
        }
    };
    match (Pin::new(stream).poll_flush(context), remaining) {
        (Poll::Ready(Err(_)), _) => {
            outbox.kill();
            (written, Poll::Ready(()))
        }
        (Poll::Ready(Ok(())), Remaining::Nothing | Remaining::Dead) => (written, Poll::Ready(())),
        (Poll::Ready(Ok(())) | Poll::Pending, _) => (written, Poll::Pending),
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use tokio::{io::AsyncWriteExt, net::TcpListener, time::timeout};

    use super::*;

    async fn pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        (client, listener.accept().await.unwrap().0)
    }

    /// One read of at most four bytes.
    async fn read(socket: &TcpStream) -> io::Result<Vec<u8>> {
        let mut space = [0; 4];
        let mut buffer = ReadBuf::new(&mut space);
        let reading = poll_fn(|context| PlainSocket::poll_read(socket, context, &mut buffer));
        timeout(Duration::from_secs(60), reading).await.expect("the socket is ready")?;
        Ok(buffer.filled().to_vec())
    }

    #[tokio::test]
    async fn bytes_behind_a_full_or_a_short_read_are_read() {
        let (mut client, server) = pair().await;
        client.write_all(b"abcde").await.unwrap();
        assert_eq!([read(&server).await.unwrap(), read(&server).await.unwrap()], [&b"abcd"[..], b"e"]);
        client.write_all(b"f").await.unwrap();
        assert_eq!(read(&server).await.unwrap(), b"f");
    }

    #[tokio::test]
    async fn an_end_that_arrives_with_the_last_bytes_is_noticed() {
        for is_reset in [false, true] {
            let (mut client, server) = pair().await;
            client.write_all(b"a").await.unwrap();
            if is_reset {
                client.reset_on_drop();
            }
            drop(client);
            while read(&server).await.is_ok_and(|bytes| !bytes.is_empty()) {}
        }
    }
}
