//! Sends that have a key in place of a writer and a counter. No counter orders them, so they go to their rooms one at a time, and each
//! is repeated here until it is stored or refused for good. The client only repeats what a lost connection has left unanswered.

use std::{
    collections::VecDeque,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use actors::{rooms::NewEntry, session::Refusal, users::Allowance};
use futures_util::{FutureExt, future::BoxFuture};
use protocol::{ErrorCode, Millis, RoomId, Seq, ServerFrame, client::Send, limits, server::Ack};
use tokio::time::{sleep, timeout};

use super::{
    gateway_context::GatewayContext, messages::refused_frame, sends::check_writer,
    session_context::SessionContext,
};

/// Sends that wait. While there are so many, the socket is not read.
const MAX_WAITING: usize = limits::WINDOW_SENDS;
/// How long one send is repeated. Then the connection closes, so that the client repeats all its sends in order.
const DEADLINE: Duration = Duration::from_secs(20);
/// The pause before a repeat if the refusal names none.
const RETRY_PAUSE: Millis = 250;

/// The answer to each send, or `None` after its deadline. Only the first one is being worked on.
#[derive(Default)]
pub(super) struct KeyedSends(VecDeque<BoxFuture<'static, Option<ServerFrame>>>);

impl KeyedSends {
    pub(super) fn is_full(&self) -> bool {
        self.0.len() >= MAX_WAITING
    }

    pub(super) fn add(&mut self, context: &SessionContext, send: Send) {
        let (gateway, allowance) = (Arc::clone(&context.gateway), Arc::clone(&context.allowance));
        let (room, writer) = (send.room, send.writer);
        let (entry, mut span) = context.entry_of(send);
        let answer = async move {
            Some(match timeout(DEADLINE, store(&gateway, &allowance, room, entry)).await.ok()? {
                Ok((seq, at)) => ServerFrame::Ack(Ack { room, writer, n: 1, seq, at }),
                Err(refusal) => {
                    span.set_error(refusal.code);
                    refused_frame(room, writer, 1, refusal)
                }
            })
        };
        self.0.push_back(answer.boxed());
    }

    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<ServerFrame>> {
        let Some(first) = self.0.front_mut() else { return Poll::Pending };
        let answer = ready!(first.poll_unpin(context));
        self.0.pop_front();
        Poll::Ready(answer)
    }
}

async fn store(
    gateway: &GatewayContext,
    allowance: &Allowance,
    room: RoomId,
    entry: NewEntry,
) -> Result<(Seq, Millis), Refusal> {
    while let Err(wait) = allowance.take(gateway.uptime.now().as_millis() as Millis) {
        sleep(Duration::from_millis(wait)).await;
    }
    check_writer(entry.writer)?;
    let unsupported = || Refusal::new(ErrorCode::Unsupported, "this server takes no `key`");
    let messages = &gateway.operations.as_ref().ok_or_else(unsupported)?.messages;
    gateway.counters.sends.add(1);
    let mut may_be_stored = false;
    loop {
        let refusal = match Box::pin(messages.post_keyed(room, entry.clone())).await {
            Ok(stored) => return Ok(stored),
            Err(error) => error.into_refusal(),
        };
        may_be_stored |= !refusal.definite;
        let is_passing = match refusal.code {
            // An ephemeral room would deliver it twice.
            ErrorCode::Unknown => {
                gateway.rooms.durability(room).await != Ok(protocol::entry::Durability::Ephemeral)
            }
            // Slow mode may last for hours.
            ErrorCode::RateLimited => false,
            code => code.is_transient(),
        };
        if !is_passing {
            return Err(Refusal { definite: !may_be_stored, ..refusal });
        }
        sleep(Duration::from_millis(refusal.retry_after_ms.unwrap_or(RETRY_PAUSE))).await;
    }
}
