//! A connection between a client and a server, in memory. The simulation can stall it, break it, or let one end go without telling
//! the other.

use std::{
    collections::VecDeque,
    io::{self, IoSlice},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, Waker},
};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::{outbox::SocketWriter, stream::PlainSocket};

/// Bytes on their way in one direction: as much as a small send buffer holds.
const CAPACITY: usize = 16 * 1024;

/// One direction.
#[derive(Default)]
struct Pipe {
    bytes: VecDeque<u8>,
    reader: Option<Waker>,
    writer: Option<Waker>,
    /// Nothing more will be written.
    is_closed: bool,
}

impl Pipe {
    fn wake(&mut self) {
        [self.reader.take(), self.writer.take()].into_iter().flatten().for_each(Waker::wake);
    }
}

#[derive(Default)]
struct Wires {
    /// What each end reads; see [`End::number`].
    pipes: [Pipe; 2],
    /// Why nothing moves: the reasons are counted.
    stalls: usize,
    /// The client's end is gone, and the server has not heard of it.
    is_lost: bool,
    /// Both ends know that it is broken.
    is_broken: bool,
}

/// The simulation's hand on a connection.
#[derive(Clone, Default)]
pub(super) struct Connection(Arc<Mutex<Wires>>);

impl Connection {
    fn wires(&self) -> MutexGuard<'_, Wires> {
        self.0.lock().expect("no holder panics")
    }

    /// The end of the client, and that of the server.
    pub(super) fn ends(&self) -> (End, End) {
        (End { connection: self.clone(), number: 0 }, End { connection: self.clone(), number: 1 })
    }

    /// Nothing moves until [`Self::release`] was called as often.
    pub(super) fn stall(&self) {
        self.change(|wires| wires.stalls += 1);
    }

    pub(super) fn release(&self) {
        self.change(|wires| wires.stalls -= 1);
    }

    /// Whether nobody can use it any more.
    pub(super) fn is_over(&self) -> bool {
        let wires = self.wires();
        wires.is_broken || wires.pipes.iter().all(|pipe| pipe.is_closed)
    }

    /// Breaks it for both ends. What is under way is lost.
    pub(super) fn cut(&self) {
        self.change(|wires| wires.is_broken = true);
    }

    /// Breaks it for the client. The server hears nothing more.
    pub(super) fn lose_client(&self) {
        self.change(|wires| wires.is_lost = true);
    }

    fn change(&self, change: impl FnOnce(&mut Wires)) {
        let mut wires = self.wires();
        change(&mut wires);
        wires.pipes.iter_mut().for_each(Pipe::wake);
    }
}

/// One end, as a client or a session holds it.
pub(crate) struct End {
    connection: Connection,
    /// 0 for the client, 1 for the server.
    number: usize,
}

impl End {
    /// Whether this end knows that the connection is broken.
    fn is_dead(&self, wires: &Wires) -> bool {
        wires.is_broken || wires.is_lost && self.number == 0
    }
}

impl PlainSocket for End {
    fn poll_read(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let mut wires = self.connection.wires();
        if self.is_dead(&wires) {
            return Poll::Ready(Err(io::ErrorKind::ConnectionReset.into()));
        }
        let waits = wires.stalls > 0 || wires.is_lost;
        let pipe = &mut wires.pipes[self.number];
        if waits || (pipe.bytes.is_empty() && !pipe.is_closed) {
            pipe.reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        let (first, _) = pipe.bytes.as_slices();
        let count = first.len().min(buffer.remaining());
        buffer.put_slice(&first[..count]);
        pipe.bytes.drain(..count);
        if let Some(writer) = pipe.writer.take().filter(|_| count > 0) {
            writer.wake();
        }
        Poll::Ready(Ok(()))
    }

    fn poll_write_ready(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut wires = self.connection.wires();
        if self.is_dead(&wires) {
            return Poll::Ready(Err(io::ErrorKind::BrokenPipe.into()));
        }
        let pipe = &mut wires.pipes[1 - self.number];
        if pipe.bytes.len() < CAPACITY {
            return Poll::Ready(Ok(()));
        }
        pipe.writer = Some(context.waker().clone());
        Poll::Pending
    }

    fn shut_down(&self) {
        self.connection.change(|wires| wires.pipes[1 - self.number].is_closed = true);
    }

    /// Breaks the connection for both ends, at once.
    fn reset_on_drop(&self) {
        self.connection.cut();
    }
}

impl SocketWriter for End {
    fn try_write_vectored(&self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        let mut wires = self.connection.wires();
        if self.is_dead(&wires) {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        let pipe = &mut wires.pipes[1 - self.number];
        if pipe.is_closed {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        let mut written = 0;
        for slice in slices {
            let count = slice.len().min(CAPACITY.saturating_sub(pipe.bytes.len()));
            pipe.bytes.extend(&slice[..count]);
            written += count;
        }
        if let Some(reader) = pipe.reader.take().filter(|_| written > 0) {
            reader.wake();
        }
        if written == 0 { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(written) }
    }
}

impl AsyncRead for End {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        PlainSocket::poll_read(&*self, context, buffer)
    }
}

impl AsyncWrite for End {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        std::task::ready!(self.poll_write_ready(context))?;
        Poll::Ready(self.try_write_vectored(&[IoSlice::new(bytes)]))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.shut_down();
        Poll::Ready(Ok(()))
    }
}

/// Both directions end. What was written before still arrives.
impl Drop for End {
    fn drop(&mut self) {
        self.connection.change(|wires| wires.pipes.iter_mut().for_each(|pipe| pipe.is_closed = true));
    }
}
