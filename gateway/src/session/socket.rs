//! A WebSocket and its outbox: events in, frames out, and the close.

use std::{
    future::poll_fn,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use actors::{FrameEncoder, Notice, Outbox, session::FrameClass};
use bytes::Bytes;
use protocol::{ClientFrame, CloseCode, DecodeError, Encoding, ServerFrame};
use tokio_tungstenite::tungstenite::{
    Error as WebSocketError, Message, error::CapacityError, protocol::CloseFrame,
};

use super::{
    gateway_context::GatewayContext,
    messages::{SocketEnd, WriteProgress},
};
use crate::{
    Counters, Frames, SocketSettings,
    outbox::{Signal, SocketOutbox},
    stream::{SocketStream, Transport},
    web_socket::WebSocket,
};

/// What happens on a socket.
#[derive(Debug)]
pub(super) enum SocketEvent {
    /// The client sent a frame, or something that is none.
    Frame(Result<ClientFrame, DecodeError>),
    /// A ping, or a pong without payload.
    Control,
    /// A pong with this payload.
    Pong(Bytes),
    /// An operator asks for the session's state.
    Report,
    /// An actor tells the session something.
    Notice(Notice),
    /// The session's timer has fired.
    Tick,
    /// The gateway stops; the client should reconnect after this time.
    Stop(Duration),
    /// The connection ended, or has to.
    Ended(SocketEnd),
}

pub(super) struct SessionSocket {
    web: WebSocket,
    outbox: Arc<SocketOutbox>,
    settings: Arc<SocketSettings>,
    counters: Arc<Counters>,
    progress: WriteProgress,
}

impl SessionSocket {
    pub(super) fn open(
        transport: Transport,
        early: Bytes,
        encoding: Encoding,
        gateway: &GatewayContext,
    ) -> Box<Self> {
        let GatewayContext { settings, counters, send_tracer, scheduler, .. } = gateway;
        let (settings, counters) = (settings.clone(), counters.clone());
        let (writer, capacity) = (transport.writer(), settings.outbox_bytes);
        let outbox = SocketOutbox::new(writer, encoding, capacity, send_tracer.clone(), scheduler.clone());
        let web = WebSocket::new(SocketStream::new(transport, early, outbox.clone()));
        counters.sockets.add(1);
        Box::new(Self { web, outbox, settings, counters, progress: WriteProgress::default() })
    }

    pub(super) fn outbox(&self) -> &Arc<SocketOutbox> {
        &self.outbox
    }

    pub(super) fn settings(&self) -> &SocketSettings {
        &self.settings
    }

    pub(super) fn progress(&self) -> WriteProgress {
        self.progress
    }

    /// Sends an answer. Unlike entries it can't be read again later, so it may use a reserve of the outbox.
    pub(super) fn send(&self, frame: &ServerFrame) {
        let code = match frame {
            ServerFrame::Error(error) => Some(error.code),
            ServerFrame::Refused(refused) => Some(refused.code),
            _ => None,
        };
        if let Some(code) = code {
            self.counters.refusals(code).add(1);
        }
        let bytes = Frames.encode(frame, self.outbox.encoding());
        // Full or dead: the outbox ends the session.
        let _ = self.outbox.push(&[bytes], FrameClass::Answer);
    }

    pub(super) fn ping(&mut self, payload: Bytes) {
        self.web.send(Message::Ping(payload));
    }

    /// The next event.
    pub(super) async fn next(&mut self) -> SocketEvent {
        poll_fn(|context| self.poll(context)).await
    }

    /// Writes what is pending, and looks for the next event.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<SocketEvent> {
        match self.poll_without_reading(context) {
            Poll::Pending => self.poll_read(context),
            event @ Poll::Ready(_) => event,
        }
    }

    /// As [`Self::poll`], but what the client sends stays in the kernel's buffer.
    pub(super) fn poll_without_reading(&mut self, context: &mut Context<'_>) -> Poll<SocketEvent> {
        // What an earlier poll has written says nothing about this one.
        self.progress.written = 0;
        if let Poll::Ready(event) = self.poll_signal(context) {
            return Poll::Ready(event);
        }
        // TLS may still hold bytes that the outbox has handed over.
        let was_blocked = std::mem::take(&mut self.progress).is_blocked;
        if was_blocked || self.outbox.has_pending() {
            let (written, done) = self.web.stream.poll_flush_outbox(context);
            self.progress = WriteProgress { written, is_blocked: done.is_pending() };
        }
        Poll::Pending
    }

    /// Looks for the next event that does not come from the client.
    pub(super) fn poll_signal(&self, context: &Context<'_>) -> Poll<SocketEvent> {
        self.outbox.poll_signal(context).map(|signal| match signal {
            Signal::Dead => SocketEvent::Ended(SocketEnd::Disconnected),
            Signal::Stop(after) => SocketEvent::Stop(after),
            Signal::End(code) => SocketEvent::Ended(SocketEnd::Close(code)),
            Signal::Tick => SocketEvent::Tick,
            Signal::Report => SocketEvent::Report,
            Signal::Notice(notice) => SocketEvent::Notice(notice),
        })
    }

    fn poll_read(&mut self, context: &mut Context<'_>) -> Poll<SocketEvent> {
        loop {
            let Poll::Ready(read) = self.web.poll_next(context) else { return Poll::Pending };
            return Poll::Ready(match read {
                Ok(Message::Text(text)) => self.frame(Encoding::Json, text.as_bytes()),
                Ok(Message::Binary(bytes)) => self.frame(Encoding::MessagePack, &bytes),
                Ok(Message::Pong(payload)) if !payload.is_empty() => SocketEvent::Pong(payload),
                Ok(Message::Ping(_) | Message::Pong(_)) => SocketEvent::Control,
                // tungstenite answers it at the next poll, which finds the end.
                Ok(Message::Close(_) | Message::Frame(_)) => continue,
                Err(error) => SocketEvent::Ended(end_of(&error)),
            });
        }
    }

    fn frame(&self, encoding: Encoding, bytes: &[u8]) -> SocketEvent {
        self.counters.frames_in.add(1);
        self.counters.bytes_in.add(bytes.len() as u64);
        if encoding != self.outbox.encoding() {
            return SocketEvent::Ended(SocketEnd::Close(CloseCode::ProtocolError));
        }
        SocketEvent::Frame(encoding.decode_client(bytes))
    }

    /// Adds what the outbox has counted to the metrics, and frees memory that an idle connection does not need.
    pub(super) fn update_counters(&self) {
        let tally = self.outbox.take_totals();
        self.counters.frames_out.add(tally.frames);
        self.counters.bytes_out.add(tally.bytes);
        self.counters.slow_drops.add(tally.dropped);
    }

    /// Closes the socket: sends the reason if there is one, writes what is pending, and waits for the client's half of
    /// the close, all within the deadline.
    pub(super) async fn close(mut self: Box<Self>, end: SocketEnd) {
        let deadline = self.settings.close_timeout;
        let closing = async {
            match end {
                SocketEnd::Close(code) => self.send_close(code).await,
                SocketEnd::Disconnected => self.flush_and_shut_down().await,
                SocketEnd::Reset => self.reset(),
            }
        };
        // After the deadline the connection is dropped without a close frame.
        let _ = tokio::time::timeout(deadline, closing).await;
    }

    fn reset(&self) {
        self.counters.closes(CloseCode::Slow).add(1);
        self.web.stream.reset_on_drop();
    }

    async fn send_close(&mut self, code: CloseCode) {
        self.counters.closes(code).add(1);
        let frame = CloseFrame { code: code.code().into(), reason: code.reason().into() };
        self.web.send(Message::Close(Some(frame)));
        self.flush_and_shut_down().await;
        poll_fn(|context| self.web.stream.poll_discard(context)).await;
    }

    async fn flush_and_shut_down(&mut self) {
        poll_fn(|context| self.web.stream.poll_flush_outbox(context).1).await;
        poll_fn(|context| self.web.stream.poll_shut_down(context)).await;
    }
}

impl Drop for SessionSocket {
    /// The actors may hold the outbox a little longer: it lets go of the socket, which closes it.
    fn drop(&mut self) {
        self.update_counters();
        self.outbox.kill();
    }
}

/// How the session ends after an error of tungstenite.
fn end_of(error: &WebSocketError) -> SocketEnd {
    match error {
        WebSocketError::Capacity(CapacityError::MessageTooLong { .. }) => {
            SocketEnd::Close(CloseCode::TooLarge)
        }
        WebSocketError::Protocol(
            tokio_tungstenite::tungstenite::error::ProtocolError::ResetWithoutClosingHandshake,
        )
        | WebSocketError::Io(_)
        | WebSocketError::ConnectionClosed
        | WebSocketError::AlreadyClosed => SocketEnd::Disconnected,
        _ => SocketEnd::Close(CloseCode::ProtocolError),
    }
}
