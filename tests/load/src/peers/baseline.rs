//! The baseline server: it does nothing but fan-out, and shows what one write for each delivery costs on this machine.
//!
//! tokio-tungstenite reads. The task that reads a message encodes it once and writes it to every socket of the room. There is no
//! history, no order between senders and no limit for slow readers. What a socket does not accept at once waits in its buffer
//! for its own task.

use std::{
    collections::HashMap,
    io,
    pin::Pin,
    process::Command,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, ready},
};

use anyhow::{Context as _, Result};
use futures_util::StreamExt;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpSocket, TcpStream},
    sync::Notify,
};
use tokio_tungstenite::{
    accept_async_with_config,
    tungstenite::{Message, protocol::WebSocketConfig},
};

use crate::{
    engine::{
        dialect::{Dialect, FrameKind, RoomLogin, Transport},
        frame_socket::ROOKERY_PATH,
    },
    print,
    server::ServerProcess,
    target::{RoomLayouts, Target},
};

/// The server takes Rookery's frames, and passes each `send` on as it is.
pub(crate) const DIALECT: Dialect = Dialect {
    transport: Transport::WebSocket,
    path: |_| ROOKERY_PATH.to_owned(),
    handshake: |RoomLogin { token, room }| {
        vec![
            format!(r#"{{"type":"identify","token":"{token}"}}"#),
            format!(r#"{{"type":"open","id":1,"room":"{room}"}}"#),
        ]
    },
    // The room's id stands in for a writer's, which is as long.
    message: |room, n, body| {
        format!(
            r#"{{"type":"send","room":"{room}","writer":"{room}","n":{n},"kind":"message","body":{body}}}"#
        )
    },
    classify: |payload| {
        if payload == OPENED.as_bytes() { FrameKind::Subscribed } else { FrameKind::Unexpected }
    },
    pong: |_| None,
};
const OPENED: &str = r#"{"type":"opened"}"#;

/// Read buffer of tungstenite, as small as Rookery's.
const READ_BUFFER: usize = 4 * 1024;
/// Send buffer of the kernel, as large as Rookery's.
const SEND_BUFFER: u32 = 64 * 1024;
const BACKLOG: u32 = 4_096;

type BaselineRoom = Arc<Mutex<Vec<Arc<BaselineMember>>>>;
type BaselineRooms = Arc<Mutex<HashMap<String, BaselineRoom>>>;

struct BaselineMember {
    socket: Arc<TcpStream>,
    /// Bytes that the socket has not accepted yet.
    pending: Mutex<Vec<u8>>,
    blocked: Notify,
}

/// The baseline for so many users: this program in another process.
pub(crate) fn target(people: usize) -> Target {
    let start = || {
        let mut command = Command::new(std::env::current_exe()?);
        command.arg("bare");
        ServerProcess::start(command)
    };
    let target = Target::new("baseline", Some(&DIALECT), RoomLayouts::without_accounts(people), start);
    Target { version: "the baseline only fans out".to_owned(), ..target }
}

/// Runs until the process ends.
pub(crate) async fn serve() -> Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.set_send_buffer_size(SEND_BUFFER)?;
    socket.bind("127.0.0.1:0".parse()?)?;
    let listener = socket.listen(BACKLOG)?;
    print(&format!("http://{}", listener.local_addr()?));
    let rooms = BaselineRooms::default();
    loop {
        let (stream, _) = listener.accept().await?;
        let rooms = rooms.clone();
        // A failed connection concerns only its client.
        tokio::spawn(async move { drop(serve_one(stream, rooms).await) });
    }
}

async fn serve_one(stream: TcpStream, rooms: BaselineRooms) -> Result<()> {
    stream.set_nodelay(true)?;
    let socket = Arc::new(stream);
    let config = WebSocketConfig::default().read_buffer_size(READ_BUFFER);
    let mut web = accept_async_with_config(SharedStream(socket.clone()), Some(config)).await?;
    let member = Arc::new(BaselineMember { socket, pending: Mutex::default(), blocked: Notify::new() });
    let mut room = BaselineRoom::default();
    loop {
        let message = tokio::select! {
            message = web.next() => message,
            () = member.flush() => None,
        };
        let Some(Ok(Message::Text(text))) = message else { break };
        if text.starts_with(r#"{"type":"open""#) {
            room = room_of(&rooms, &text).context("no room")?;
            lock(&room).push(member.clone());
            member.push(&frame(OPENED));
        } else if text.starts_with(r#"{"type":"send""#) {
            let frame = frame(&text);
            lock(&room).iter().for_each(|member| member.push(&frame));
        }
    }
    lock(&room).retain(|other| !Arc::ptr_eq(other, &member));
    Ok(())
}

fn room_of(rooms: &BaselineRooms, text: &str) -> Option<BaselineRoom> {
    let (_, rest) = text.split_once(r#""room":""#)?;
    let (name, _) = rest.split_once('"')?;
    Some(lock(rooms).entry(name.to_owned()).or_default().clone())
}

/// A text frame of the server.
fn frame(text: &str) -> Vec<u8> {
    let mut bytes = vec![0x81];
    match text.len() {
        length @ 0..=125 => bytes.push(length as u8),
        length => {
            bytes.push(126);
            // No message of a measurement is longer.
            bytes.extend(u16::try_from(length).unwrap_or(u16::MAX).to_be_bytes());
        }
    }
    bytes.extend(text.as_bytes());
    bytes
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl BaselineMember {
    /// Writes at once, or queues what the socket does not accept. The reading task notices a socket that has failed.
    fn push(&self, frame: &[u8]) {
        let mut pending = lock(&self.pending);
        let taken = if pending.is_empty() { self.socket.try_write(frame).unwrap_or(0) } else { 0 };
        if taken < frame.len() {
            pending.extend(&frame[taken..]);
            self.blocked.notify_one();
        }
    }

    /// Writes queued bytes as long as the connection lives.
    async fn flush(&self) {
        loop {
            // `select!` may have dropped this future while it waited for the socket, so it looks for queued bytes first.
            while !lock(&self.pending).is_empty() {
                if self.socket.writable().await.is_err() {
                    return;
                }
                let mut pending = lock(&self.pending);
                match self.socket.try_write(&pending) {
                    Ok(taken) => _ = pending.drain(..taken),
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                    Err(_) => return,
                }
            }
            self.blocked.notified().await;
        }
    }
}

/// A socket that its own task reads, and that all tasks write to.
struct SharedStream(Arc<TcpStream>);

impl AsyncRead for SharedStream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            ready!(self.0.poll_read_ready(context))?;
            match self.0.try_read(buffer.initialize_unfilled()) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                read => return Poll::Ready(read.map(|count| buffer.advance(count))),
            }
        }
    }
}

impl AsyncWrite for SharedStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        loop {
            ready!(self.0.poll_write_ready(context))?;
            match self.0.try_write(bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                written => return Poll::Ready(written),
            }
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
