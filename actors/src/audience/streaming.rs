//! When an audience pushes unfinished messages: at once after a pause, and otherwise in rounds that merge additions.

use std::{sync::atomic::Ordering, time::Duration};

use protocol::Seq;
use ractor::ActorRef;
use tokio::time::Instant;

use super::{AudienceActorState, AudienceHandle, AudienceMessage};
use crate::streamed::StreamedUpdate;

/// The least time between the starts of two rounds. It limits the frames that a reader receives.
const ROUND_INTERVAL: Duration = Duration::from_millis(50);
/// Updates that may wait in an audience's mailbox. Further text is dropped, and arrives with the room's next refresh.
const MAX_WAITING_UPDATES: usize = 1_024;

impl AudienceHandle {
    /// Passes on an update that follows the entry `head`.
    pub(crate) fn streamed(&self, epoch: u64, head: Seq, update: StreamedUpdate) {
        let waiting = &self.0.extra.waiting_updates;
        if waiting.load(Ordering::Relaxed) < MAX_WAITING_UPDATES
            || matches!(update, StreamedUpdate::End { .. })
        {
            waiting.fetch_add(1, Ordering::Relaxed);
            // If it has ended, it has no members.
            let _ = self.0.actor.cast(AudienceMessage::Streamed { epoch, head, update: Box::new(update) });
        }
    }
}

impl AudienceActorState {
    pub(super) async fn update_streamed(&mut self, epoch: u64, head: Seq, update: StreamedUpdate) {
        self.status.waiting_updates.fetch_sub(1, Ordering::Relaxed);
        self.flush().await;
        self.state.update_streamed(epoch, head, update, Instant::now());
    }

    /// Makes sure that a round follows, if there are unfinished messages.
    pub(super) fn schedule_streamed(&mut self, myself: &ActorRef<AudienceMessage>) {
        if self.state.has_streamed()
            && let Some(due) = self.next_round.take()
        {
            myself
                .send_after(due.saturating_duration_since(Instant::now()), || AudienceMessage::PushStreamed);
        }
    }

    /// Rounds take at most half of the audience's time, so that entries get their turn in a large room.
    pub(super) async fn push_streamed(&mut self) {
        let (began, mut first) = (Instant::now(), 0);
        self.state.expire_streamed(began);
        while let Some(next) = self.state.push_streamed(first, &self.status.leaving) {
            first = next;
            tokio::task::yield_now().await;
        }
        self.next_round = Some(began + ROUND_INTERVAL.max(2 * began.elapsed()));
    }
}
