//! The WebSocket protocol over a [`SocketStream`].
//!
//! Between two messages the protocol has no state. So tungstenite's codec exists only while there is something to
//! decode: an idle connection has no read buffer, not even after a large message.

use std::{
    io::{self, Read, Write},
    task::{Context, Poll, Waker},
};

use protocol::limits;
use tokio::io::ReadBuf;
use tokio_tungstenite::tungstenite::{
    Error, Message,
    protocol::{Role, WebSocketConfig, WebSocketContext},
};

use crate::stream::SocketStream;

/// tungstenite's buffer for reading, in bytes: some ten usual frames. It grows for a larger frame.
const READ_BUFFER: usize = 2 * 1024;

/// tungstenite's buffer for writing, in bytes. It never fills, because everything is written at once.
const WRITE_BUFFER: usize = 4 * 1024;

/// The server's end of a WebSocket after the handshake.
pub(crate) struct WebSocket {
    pub(crate) stream: SocketStream,
    codec: Option<Box<WebSocketContext>>,
    /// Bytes that the codec has read, less those of the messages that it has returned. Never too few. After a message
    /// in fragments they are too many, and the codec stays.
    undecoded: u64,
}

impl WebSocket {
    pub(crate) fn new(stream: SocketStream) -> Self {
        Self { stream, codec: None, undecoded: 0 }
    }

    /// The next message. A ping or a close is answered at the next poll.
    pub(crate) fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Result<Message, Error>> {
        match self.with_codec(context, |codec, io| codec.read(io)) {
            Err(Error::Io(error)) if error.kind() == io::ErrorKind::WouldBlock => {
                if self.undecoded == 0 && self.codec.as_ref().is_some_and(|codec| codec.can_write()) {
                    self.codec = None;
                }
                Poll::Pending
            }
            read => Poll::Ready(read.inspect(|message| self.undecoded -= least_bytes(message))),
        }
    }

    /// Hands a ping or a close to the outbox, which takes it at once or ends the session.
    pub(crate) fn send(&mut self, message: Message) {
        let context = &mut Context::from_waker(Waker::noop());
        let _ = self.with_codec(context, |codec, io| codec.write(io, message));
    }

    fn with_codec<T>(
        &mut self,
        context: &mut Context<'_>,
        act: impl FnOnce(&mut WebSocketContext, &mut CodecIo<'_, '_>) -> T,
    ) -> T {
        let Self { stream, codec, undecoded } = self;
        act(codec.get_or_insert_with(new_codec), &mut CodecIo { stream, context, undecoded })
    }
}

fn new_codec() -> Box<WebSocketContext> {
    let config = WebSocketConfig::default()
        .read_buffer_size(READ_BUFFER)
        .write_buffer_size(0)
        .max_write_buffer_size(WRITE_BUFFER)
        .max_message_size(Some(limits::FRAME_BYTES))
        .max_frame_size(Some(limits::FRAME_BYTES));
    Box::new(WebSocketContext::new(Role::Server, Some(config)))
}

/// The fewest bytes in which a client can send a message: header and mask (RFC 6455, section 5.2), and payload.
fn least_bytes(message: &Message) -> u64 {
    let payload = match message {
        Message::Text(_) | Message::Binary(_) | Message::Ping(_) | Message::Pong(_) => message.len() as u64,
        Message::Close(_) | Message::Frame(_) => return 0,
    };
    // Fragments never need less: they have at least two headers.
    payload
        + if payload < 126 {
            6
        } else if payload < 1 << 16 {
            8
        } else {
            14
        }
}

/// The stream as the codec wants it.
struct CodecIo<'a, 'b> {
    stream: &'a mut SocketStream,
    context: &'a mut Context<'b>,
    undecoded: &'a mut u64,
}

impl Read for CodecIo<'_, '_> {
    fn read(&mut self, space: &mut [u8]) -> io::Result<usize> {
        let mut buffer = ReadBuf::new(space);
        if self.stream.poll_read(self.context, &mut buffer)?.is_pending() {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        *self.undecoded += buffer.filled().len() as u64;
        Ok(buffer.filled().len())
    }
}

impl Write for CodecIo<'_, '_> {
    /// Gets whole frames, because the codec has no write buffer, and must take all of them.
    fn write(&mut self, frames: &[u8]) -> io::Result<usize> {
        self.stream.push_control(frames).map(|()| frames.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::IoSlice,
        sync::{Arc, Mutex},
    };

    use actors::FlushScheduler;
    use bytes::Bytes;
    use protocol::Encoding;
    use tokio_tungstenite::tungstenite::protocol::frame::{
        Frame,
        coding::{Data, OpCode},
    };

    use super::*;
    use crate::{
        outbox::{SocketOutbox, SocketWriter},
        send_tracer::SendTracer,
        stream::{PlainSocket, Transport},
    };

    /// Holds the bytes that have arrived.
    #[derive(Default)]
    struct FakeSocket(Mutex<Bytes>);

    impl SocketWriter for FakeSocket {
        fn try_write_vectored(&self, _: &[IoSlice<'_>]) -> io::Result<usize> {
            Err(io::ErrorKind::WouldBlock.into())
        }
    }

    impl PlainSocket for FakeSocket {
        fn poll_read(&self, _: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
            let mut arrived = self.0.lock().unwrap();
            let count = arrived.len().min(buffer.remaining());
            buffer.put_slice(&arrived.split_to(count));
            if count == 0 { Poll::Pending } else { Poll::Ready(Ok(())) }
        }

        fn poll_write_ready(&self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
            Poll::Pending
        }

        fn shut_down(&self) {}

        fn reset_on_drop(&self) {}
    }

    /// Lets the frames arrive in pieces of this size. Returns the sizes of the messages, and whether the codec is kept.
    fn receive(frames: &[Frame], piece: usize) -> (Vec<usize>, bool) {
        let mut bytes = Vec::new();
        for mut frame in frames.iter().cloned() {
            frame.header_mut().mask = Some([1, 2, 3, 4]);
            frame.format(&mut bytes).unwrap();
        }
        let socket = Arc::new(FakeSocket::default());
        let send_tracer = Arc::new(SendTracer::new(telemetry::Tracer::off(), Arc::default()));
        let outbox =
            SocketOutbox::new(None, Encoding::Json, 1024, send_tracer, Arc::new(FlushScheduler::new(0)));
        let mut web =
            WebSocket::new(SocketStream::new(Transport::Plain(socket.clone()), Bytes::new(), outbox));
        let mut sizes = Vec::new();
        for piece in bytes.chunks(piece) {
            *socket.0.lock().unwrap() = Bytes::copy_from_slice(piece);
            while let Poll::Ready(message) = web.poll_next(&mut Context::from_waker(Waker::noop())) {
                sizes.push(message.unwrap().len());
            }
        }
        (sizes, web.codec.is_some())
    }

    fn frame(size: usize, kind: Data, is_last: bool) -> Frame {
        Frame::message(vec![7; size], OpCode::Data(kind), is_last)
    }

    #[tokio::test]
    async fn no_buffer_is_left_after_whole_messages_however_they_arrive() {
        let sizes = [0, 1, 125, 126, 5_000, limits::FRAME_BYTES - 1, limits::FRAME_BYTES, 3];
        let frames = sizes.map(|size| frame(size, Data::Binary, true));
        for piece in [3, 7, 130, READ_BUFFER, usize::MAX] {
            assert_eq!(receive(&frames, piece), (sizes.to_vec(), false), "pieces of {piece}");
        }
    }

    #[tokio::test]
    async fn a_message_in_fragments_is_not_lost_between_them() {
        let frames = [
            frame(0, Data::Binary, false),
            Frame::ping(vec![1, 2]),
            frame(100, Data::Continue, false),
            frame(100, Data::Continue, true),
            frame(5, Data::Binary, true),
        ];
        for piece in 1..250 {
            assert_eq!(receive(&frames, piece).0, [2, 200, 5], "pieces of {piece}");
        }
    }
}
