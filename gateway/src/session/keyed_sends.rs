//! Sends that have a key in place of a writer and a counter. No counter orders them, so each room gets them one at a time, and each
//! is repeated here until it is stored or refused for good. The client only repeats what a lost connection has left unanswered.

use std::{
    collections::VecDeque,
    sync::Arc,
    task::{Context, Poll},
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

/// The answer to a send, or `None` after its deadline.
type Answer = Option<ServerFrame>;

/// The first unfinished send of each room is being worked on. The answers come in the order of the sends.
#[derive(Default)]
pub(super) struct KeyedSends(VecDeque<(RoomId, Progress)>);

enum Progress {
    Unfinished(BoxFuture<'static, Answer>),
    Answered(ServerFrame),
}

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
        self.0.push_back((room, Progress::Unfinished(answer.boxed())));
    }

    /// After `None`, the connection has to close.
    pub(super) fn poll(&mut self, context: &mut Context<'_>) -> Poll<Answer> {
        let mut busy_rooms = Vec::new();
        for (room, progress) in &mut self.0 {
            if let Progress::Unfinished(answer) = progress
                && !busy_rooms.contains(room)
            {
                match answer.poll_unpin(context) {
                    Poll::Pending => busy_rooms.push(*room),
                    Poll::Ready(Some(frame)) => *progress = Progress::Answered(frame),
                    Poll::Ready(None) => {
                        self.0.clear();
                        return Poll::Ready(None);
                    }
                }
            }
        }
        match self.0.pop_front_if(|(_, progress)| matches!(progress, Progress::Answered(_))) {
            Some((_, Progress::Answered(frame))) => Poll::Ready(Some(frame)),
            _ => Poll::Pending,
        }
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

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use protocol::WriterId;
    use tokio::time::Instant;

    use super::*;

    /// Sends to these rooms, each of which takes so many seconds. Zero stands for a send that reaches its deadline.
    fn sends(all: &[(u128, u64)]) -> KeyedSends {
        let send = |(seq, &(room, seconds)): (Seq, _)| {
            let room = RoomId::from_u128(room);
            let ack = ServerFrame::Ack(Ack { room, writer: WriterId::from_u128(1), n: 1, seq, at: 0 });
            let answer = async move {
                sleep(Duration::from_secs(seconds)).await;
                (seconds > 0).then_some(ack)
            };
            (room, Progress::Unfinished(answer.boxed()))
        };
        KeyedSends((1..).zip(all).map(send).collect())
    }

    #[tokio::test(start_paused = true)]
    async fn rooms_are_served_at_the_same_time_and_the_answers_keep_their_order() {
        let (mut sends, began) = (sends(&[(1, 3), (2, 1), (1, 2), (2, 1)]), Instant::now());
        for expected in [(1, 3), (2, 3), (3, 5), (4, 5)] {
            let Some(ServerFrame::Ack(ack)) = poll_fn(|context| sends.poll(context)).await else { panic!() };
            assert_eq!((ack.seq, began.elapsed().as_secs()), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn no_send_begins_after_one_has_reached_its_deadline() {
        let mut sends = sends(&[(1, 3), (2, 0), (2, 1)]);
        assert!(poll_fn(|context| sends.poll(context)).await.is_none());
        assert!(sends.0.is_empty());
    }
}
