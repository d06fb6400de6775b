//! Requests to rooms on other nodes that a caller waits for. They are rare, so they are JSON inside their message.

use std::sync::atomic::{AtomicU64, Ordering};

use dashmap::DashMap;
use protocol::{ErrorCode, Millis, Seq, UserId, client::HistoryFrom, server::Page};
use serde::{Deserialize, Serialize};
use store::{rules::removal::erasure::Erased, traits::members::RoomRecord};
use telemetry::TraceContext;
use tokio::sync::oneshot;

use crate::{
    imported::ImportBatch,
    messages::{NewEntry, NewRoom, RetentionOutcome, RoomCommand},
    peers::PeerId,
    session::Refusal,
    streamed::{StreamedReply, StreamedRequest},
};

/// A request to a room. Nodes exchange the names of variants and fields as JSON.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum RoomRequest {
    /// Add an entry.
    Post(NewEntry),
    /// Create the room.
    Create(NewRoom),
    /// Change the room or its members.
    Command { by: UserId, command: RoomCommand },
    /// Read the newest entries of an ephemeral room.
    Recent { user: UserId, from: Option<HistoryFrom>, limit: usize },
    /// Remove what the retention policy does not keep.
    Retain,
    /// Remove everything that a user has written.
    Erase { user: UserId },
    /// Delete a reported message, for an administrator of the server.
    DeleteReported { deletion: NewEntry, reported_at: Millis },
    /// Add an entry for the room's backend.
    PostForBackend(NewEntry),
    /// About a streamed message.
    Streamed(StreamedRequest),
    /// Add imported entries.
    Import(ImportBatch),
}

impl RoomRequest {
    /// The trace of the request. It travels beside the JSON.
    pub(crate) fn trace(&self) -> TraceContext {
        if let Self::Post(draft) | Self::PostForBackend(draft) = self {
            draft.trace
        } else {
            TraceContext::NONE
        }
    }

    /// Adds the trace that came beside the JSON.
    pub(crate) fn with_trace(mut self, trace: TraceContext) -> Self {
        if let Self::Post(draft) | Self::PostForBackend(draft) = &mut self {
            draft.trace = trace;
        }
        self
    }

    /// Whether it may take hours, depending on the length of the log.
    pub(crate) fn has_long_deadline(&self) -> bool {
        matches!(self, Self::Retain | Self::Erase { .. })
    }
}

/// The answer to a request that succeeded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum RoomResponse {
    /// The position of the new entry, and when it was ordered.
    Posted(Seq, Millis),
    /// The room after the change.
    Room(Box<RoomRecord>),
    /// A page of entries.
    Page(Page),
    /// What the retention run has removed.
    Retained(RetentionOutcome),
    /// What the erasure has removed.
    Erased(Erased),
    /// The state of a streamed message.
    Streamed(StreamedReply),
}

/// How a call to another node ended.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum CallOutcome {
    /// The room has answered.
    Answered(Result<RoomResponse, Refusal>),
    /// Nothing was done: the room is not on that node.
    Moved,
}

/// Calls that wait for an answer. Each waits in a task that has a deadline and removes its call.
pub(crate) struct PendingCalls<T = CallOutcome> {
    waiting: DashMap<u64, CallWaiter<T>>,
    next: AtomicU64,
}

impl<T> Default for PendingCalls<T> {
    fn default() -> Self {
        Self { waiting: DashMap::new(), next: AtomicU64::new(0) }
    }
}

struct CallWaiter<T> {
    peer: PeerId,
    reply: oneshot::Sender<T>,
}

/// A call that waits; removed on drop.
pub(crate) struct PendingCall<'a, T = CallOutcome> {
    calls: &'a PendingCalls<T>,
    pub(crate) id: u64,
    pub(crate) answer: oneshot::Receiver<T>,
}

impl<T> PendingCalls<T> {
    pub(crate) fn begin(&self, peer: PeerId) -> PendingCall<'_, T> {
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        let (reply, answer) = oneshot::channel();
        self.waiting.insert(id, CallWaiter { peer, reply });
        PendingCall { calls: self, id, answer }
    }

    /// Hands an answer to the task that waits for it.
    pub(crate) fn complete(&self, peer: PeerId, id: u64, called: T) {
        if let Some((_, waiting)) = self.waiting.remove_if(&id, |_, waiting| waiting.peer == peer) {
            let _ = waiting.reply.send(called); // the caller has stopped waiting
        }
    }

    /// The link to a peer is lost: its answers will not come.
    pub(crate) fn link_lost(&self, peer: PeerId) {
        self.waiting.retain(|_, waiting| waiting.peer != peer);
    }
}

impl<T> Drop for PendingCall<'_, T> {
    fn drop(&mut self) {
        self.calls.waiting.remove(&self.id);
    }
}

/// A refusal that is not definite: the request may have been carried out.
pub(crate) fn unknown_outcome() -> Refusal {
    let mut refusal =
        Refusal::new(ErrorCode::Unknown, "no answer came; the request may have been carried out");
    refusal.definite = false;
    refusal
}
