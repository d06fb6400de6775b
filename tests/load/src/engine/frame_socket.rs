//! A WebSocket that needs little CPU: all connections share a read buffer, and frames are handled in place.

use std::{
    cell::RefCell,
    io::{Error, ErrorKind, Result},
    ops::Range,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use client::net::{Server, Stream};
use futures_util::future::poll_fn;
use memchr::memmem;
use protocol::{ClientFrame, Encoding};
use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf},
    time::timeout,
};

/// The path of Rookery's WebSocket.
pub(crate) const ROOKERY_PATH: &str = "/v1/socket";

const TEXT: u8 = 1;
const BINARY: u8 = 2;
const CLOSE: u8 = 8;
const PING: u8 = 9;
const PONG: [u8; 6] = [0x8a, 0x80, 0, 0, 0, 0];
/// Largest read.
const READ: usize = 256 * 1024;
/// Longest frame; a longer one is an error of the server.
const LONGEST: usize = 64 * 1024 * 1024;
/// Longest wait for the answer to the upgrade.
const UPGRADE: Duration = Duration::from_secs(5);

thread_local! {
    static READ_BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; READ]);
}

/// One connection.
pub(crate) struct FrameSocket {
    stream: Box<dyn Stream>,
    /// The beginning of a frame of which the rest was not read yet.
    partial_frame: Vec<u8>,
    /// Bytes that the socket has not accepted yet: a few frames, since the send window is limited.
    unsent: Vec<u8>,
}

impl FrameSocket {
    /// Connects, and upgrades at this path behind the server's URL.
    pub(crate) async fn connect(server: &Server, path: &str) -> anyhow::Result<Self> {
        let mut socket =
            Self { stream: server.connect().await?, partial_frame: Vec::new(), unsent: Vec::new() };
        timeout(UPGRADE, socket.upgrade(&(server.url() + path))).await.context("no upgrade in time")??;
        Ok(socket)
    }

    async fn upgrade(&mut self, url: &str) -> anyhow::Result<()> {
        let (host, path) =
            url.split_once("://").and_then(|(_, rest)| rest.split_once('/')).context("no path")?;
        let request = format!(
            "GET /{path} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
             Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
        );
        self.stream.write_all(request.as_bytes()).await?;
        self.stream.flush().await?;
        let mut answer = Vec::with_capacity(1_024);
        let end = loop {
            ensure!(self.stream.read_buf(&mut answer).await? > 0, "the server closed the connection");
            if let Some(end) = memmem::find(&answer, b"\r\n\r\n") {
                break end + 4;
            }
        };
        ensure!(
            answer.starts_with(b"HTTP/1.1 101"),
            "the upgrade failed: {}",
            String::from_utf8_lossy(&answer)
        );
        // Frames that came with the answer are handled with the next ones.
        self.partial_frame = answer.split_off(end);
        Ok(())
    }

    /// Queues a text frame, which the next [`Self::receive`] sends.
    pub(crate) fn send(&mut self, text: &str) {
        self.unsent.extend(frame(text));
    }

    /// Receives until `pick` finds an answer in a payload.
    pub(crate) async fn find<T>(&mut self, mut pick: impl FnMut(&[u8]) -> Option<T>) -> Result<T> {
        let mut answer = None;
        self.receive(|payload| {
            answer = answer.take().or_else(|| pick(payload));
            answer.is_some()
        })
        .await?;
        Ok(answer.expect("`receive` ends with an answer"))
    }

    /// Passes payloads to `take` until it returns true. Cancel-safe.
    ///
    /// # Errors
    /// When the connection has ended.
    pub(crate) async fn receive(&mut self, mut take: impl FnMut(&[u8]) -> bool) -> Result<()> {
        poll_fn(|context| {
            loop {
                self.flush(context)?;
                if ready!(READ_BUFFER.with_borrow_mut(|buffer| self.read(context, buffer, &mut take)))? {
                    return Poll::Ready(Ok(()));
                }
            }
        })
        .await
    }

    /// Writes as much as the socket accepts.
    fn flush(&mut self, context: &mut Context<'_>) -> Result<()> {
        while !self.unsent.is_empty() {
            match Pin::new(&mut self.stream).poll_write(context, &self.unsent) {
                Poll::Ready(Ok(0)) => return Err(ErrorKind::WriteZero.into()),
                Poll::Ready(taken) => drop(self.unsent.drain(..taken?)),
                Poll::Pending => return Ok(()),
            }
        }
        // With TLS, written bytes may still be buffered. Reading reports any error.
        let _ = Pin::new(&mut self.stream).poll_flush(context);
        Ok(())
    }

    /// Reads once. Returns whether `take` has returned true.
    fn read(
        &mut self,
        context: &mut Context<'_>,
        buffer: &mut [u8],
        take: &mut impl FnMut(&[u8]) -> bool,
    ) -> Poll<Result<bool>> {
        let mut buffer = ReadBuf::new(buffer);
        ready!(Pin::new(&mut self.stream).poll_read(context, &mut buffer))?;
        let bytes = buffer.filled();
        if bytes.is_empty() {
            return Poll::Ready(Err(ErrorKind::UnexpectedEof.into()));
        }
        if self.partial_frame.is_empty() {
            let (enough, taken) = self.handle_frames(bytes, take)?;
            self.partial_frame.extend(&bytes[taken..]);
            return Poll::Ready(Ok(enough));
        }
        let mut whole = std::mem::take(&mut self.partial_frame);
        whole.extend(bytes);
        let (enough, taken) = self.handle_frames(&whole, take)?;
        // Without a partial frame, the memory is released.
        if taken < whole.len() {
            whole.drain(..taken);
            self.partial_frame = whole;
        }
        Poll::Ready(Ok(enough))
    }

    /// Passes on all complete frames. Returns whether `take` has returned true, and how many bytes were handled.
    fn handle_frames(&mut self, bytes: &[u8], take: &mut impl FnMut(&[u8]) -> bool) -> Result<(bool, usize)> {
        let (mut enough, mut taken) = (false, 0);
        while let Some((kind, payload)) = first_frame(&bytes[taken..]) {
            let (payload, end) = (&bytes[taken..][payload.clone()], payload.end);
            match kind {
                TEXT | BINARY => enough |= take(payload),
                // Pings of the server are empty, so the pong is, too.
                PING => self.unsent.extend(PONG),
                CLOSE => return Err(closed(payload)),
                _ => return Err(Error::new(ErrorKind::InvalidData, "a frame of an unexpected kind")),
            }
            taken += end;
        }
        if bytes.len() - taken > LONGEST {
            return Err(Error::new(ErrorKind::InvalidData, "a frame without an end"));
        }
        Ok((enough, taken))
    }
}

/// The text of a frame of Rookery's protocol.
pub(crate) fn encode(frame: &ClientFrame) -> String {
    String::from_utf8(Encoding::Json.encode_client(frame)).expect("JSON is UTF-8")
}

/// A text frame of a client, masked with zeros.
fn frame(text: &str) -> Vec<u8> {
    let length = text.len();
    let mut bytes = vec![0x81];
    match u16::try_from(length) {
        Ok(short @ 0..=125) => bytes.push(0x80 | short as u8),
        Ok(length) => {
            bytes.push(0x80 | 126);
            bytes.extend(length.to_be_bytes());
        }
        Err(_) => {
            bytes.push(0x80 | 127);
            bytes.extend((length as u64).to_be_bytes());
        }
    }
    bytes.extend([0; 4]);
    bytes.extend(text.as_bytes());
    bytes
}

/// The opcode of the first complete frame of a server, and the range of its payload.
fn first_frame(bytes: &[u8]) -> Option<(u8, Range<usize>)> {
    let (kind, short) = (bytes.first()? & 0xf, *bytes.get(1)?);
    let (header, length) = match short {
        126 => (4, usize::from(u16::from_be_bytes(bytes.get(2..4)?.try_into().ok()?))),
        127 => (10, usize::try_from(u64::from_be_bytes(bytes.get(2..10)?.try_into().ok()?)).ok()?),
        short => (2, usize::from(short)),
    };
    (bytes.len() >= header + length).then_some((kind, header..header + length))
}

fn closed(payload: &[u8]) -> Error {
    let (code, reason) = payload.split_first_chunk().unwrap_or((&[0; 2], b""));
    let told = format!("closed with {}: {}", u16::from_be_bytes(*code), String::from_utf8_lossy(reason));
    Error::new(ErrorKind::ConnectionAborted, told)
}

#[cfg(test)]
mod tests {
    use tokio::io::{DuplexStream, duplex};

    use super::*;

    fn socket() -> (FrameSocket, DuplexStream) {
        let (ours, theirs) = duplex(1 << 16);
        (FrameSocket { stream: Box::new(ours), partial_frame: Vec::new(), unsent: Vec::new() }, theirs)
    }

    #[test]
    fn an_incomplete_frame_is_not_returned() {
        let bytes = [0x81, 2, b'h', b'i', 0x89, 0, 0x81, 5];
        assert_eq!(first_frame(&bytes), Some((1, 2..4)));
        assert_eq!(first_frame(&bytes[4..]), Some((9, 2..2)));
        assert_eq!(first_frame(&bytes[6..]), None);
    }

    #[tokio::test]
    async fn the_upgrade_keeps_the_prefix_of_the_url_and_the_frames_behind_its_answer() {
        let (mut socket, mut theirs) = socket();
        theirs.write_all(b"HTTP/1.1 101 Switching Protocols\r\n\r\n\x81\x01a").await.unwrap();
        socket.upgrade("https://chat.example:443/chat/v1/socket").await.unwrap();
        let mut request = Vec::with_capacity(1_024);
        theirs.read_buf(&mut request).await.unwrap();
        assert!(request.starts_with(b"GET /chat/v1/socket HTTP/1.1\r\nHost: chat.example:443\r\n"));
        theirs.write_all(b"\x81\x01b").await.unwrap();
        assert_eq!(socket.find(|payload| Some(payload.to_vec())).await.unwrap(), b"a");
    }

    #[tokio::test]
    async fn frames_are_reassembled_from_any_fragments() {
        let long = "x".repeat(70_000);
        let mut bytes = vec![0x81, 2, b'h', b'i', 0x81, 127];
        bytes.extend(70_000_u64.to_be_bytes());
        bytes.extend(long.as_bytes());
        bytes.extend([0x81, 1, b'!']);
        let (mut socket, mut theirs) = socket();
        let sending = async {
            for piece in bytes.chunks(1_234) {
                theirs.write_all(piece).await.unwrap();
            }
        };
        let mut received = Vec::new();
        let receiving = socket.receive(|frame| {
            received.push(String::from_utf8(frame.to_vec()).unwrap());
            frame == b"!"
        });
        tokio::join!(sending, receiving).1.unwrap();
        assert_eq!(received, ["hi", &long, "!"]);
    }

    #[tokio::test]
    async fn pings_are_answered_and_a_close_frame_is_an_error() {
        let (mut socket, mut theirs) = socket();
        theirs.write_all(&[0x89, 0]).await.unwrap();
        let mut pong = [0; 6];
        tokio::select! {
            ended = socket.receive(|_| false) => panic!("{ended:?}"),
            read = theirs.read_exact(&mut pong) => assert_eq!(read.unwrap(), pong.len()),
        }
        assert_eq!(pong, PONG);
        theirs.write_all(&[0x88, 5, 0x0f, 0xa1, b's', b'l', b'o']).await.unwrap();
        let error = socket.receive(|_| false).await.unwrap_err();
        assert_eq!(error.to_string(), "closed with 4001: slo");
    }
}
