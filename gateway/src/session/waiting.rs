//! An identified socket while it waits in the [admission queue](crate::admission). Nothing is written before
//! `welcome`, but the socket is read: a client that has gone must not cost the database anything.

use std::{future::poll_fn, pin::pin, task::Poll, time::Duration};

use actors::session::Refusal;
use protocol::{CloseCode, ErrorCode};

use super::{
    gateway_context::GatewayContext,
    identify::IdentifiedSocket,
    messages::{SocketEnd, error_frame, goodbye_frame},
    socket::SocketEvent,
};
use crate::admission::Place;

/// Frames and pings that are kept until `welcome`. Further ones stay in the kernel's buffer, and so does a close.
const EARLY_FRAMES: usize = 8;

impl IdentifiedSocket {
    /// Waits until the session may start. Also returns what the client has sent meanwhile.
    ///
    /// # Errors
    /// The reason to close the socket. A client that is still there has been told when to come again.
    pub(super) async fn wait_for_start(
        &mut self,
        gateway: &GatewayContext,
    ) -> Result<(Place, Vec<SocketEvent>), SocketEnd> {
        let (mut entering, mut early) = (pin!(gateway.start_queue.enter(self.identity.user)), Vec::new());
        let entered = poll_fn(|context| {
            if let Poll::Ready(place) = entering.as_mut().poll(context) {
                return Poll::Ready(Ok(place));
            }
            loop {
                let reads = early.len() < EARLY_FRAMES;
                let event = if reads { self.socket.poll(context) } else { self.socket.poll_signal(context) };
                match std::task::ready!(event) {
                    SocketEvent::Ended(end) => return Poll::Ready(Err(end)),
                    SocketEvent::Stop(after) => {
                        return Poll::Ready(Err(self.send_away(CloseCode::GoingAway, after)));
                    }
                    event => early.push(event),
                }
            }
        });
        if let Some(place) = entered.await? {
            return Ok((place, early));
        }
        let pause = gateway.start_queue.pause(gateway.random.bits());
        let refusal = Refusal::new(ErrorCode::Overloaded, "too many clients are connecting");
        self.socket.send(&error_frame(self.request.id, None, refusal.retry_after(pause.as_millis() as u64)));
        Err(self.send_away(CloseCode::Overloaded, pause))
    }

    fn send_away(&self, code: CloseCode, after: Duration) -> SocketEnd {
        self.socket.send(&goodbye_frame(code, after));
        SocketEnd::Close(code)
    }
}
