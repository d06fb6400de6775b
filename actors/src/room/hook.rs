//! Asks the message hook of the room's backend. That runs in a task, so only the later sends of the same writer wait for it.

use std::sync::Arc;

use protocol::{ErrorCode, RoomId};
use ractor::ActorRef;
use store::rules::programs::backends::BackendId;

use super::{RoomActor, RoomActorState, RoomContext, RoomMessage, ownership::room_moves};
use crate::{
    message_hooks::{Verdict, is_checked},
    messages::{HookState, NewEntry, SendRequest},
    session::{Refusal, store_is_away},
};

impl RoomActor {
    /// A send passes at once only if this node knows that there is no hook for it.
    pub(super) fn hook_state(&self, send: &SendRequest) -> HookState {
        let may_have_hook =
            |id| self.context.backends.peek(id).is_none_or(|backend| backend.message_hook.is_some());
        match BackendId::of_room(self.id).is_some_and(may_have_hook) && is_checked(send) {
            true => HookState::Due,
            false => HookState::Passed,
        }
    }

    pub(super) fn call_hook(&self, myself: &ActorRef<RoomMessage>, actor: &RoomActorState, entry: NewEntry) {
        let (context, room, writer, myself) =
            (Arc::clone(&self.context), self.id, entry.writer, myself.clone());
        // A handover holds everybody's requests until no send waits.
        let is_moving = actor.handover.is_some();
        tokio::spawn(async move {
            let verdict = if is_moving { Err(room_moves()) } else { context.verdict(room, entry).await };
            myself.cast(RoomMessage::HookAnswered {
                writer,
                verdict: Box::new(verdict.unwrap_or_else(Verdict::Refuse)),
            })
        });
    }
}

impl RoomContext {
    async fn verdict(&self, room: RoomId, entry: NewEntry) -> Result<Verdict, Refusal> {
        let Some(id) = BackendId::of_room(room) else { return Ok(Verdict::Accept) };
        let backend = self.backends.get(id).await.map_err(|error| store_is_away(&error))?;
        let Some(backend) = backend.filter(|backend| backend.message_hook.is_some()) else {
            return Ok(Verdict::Accept);
        };
        let starting = || Refusal::new(ErrorCode::Unavailable, "the server is starting").retry_after(200);
        Ok(self.hook_caller.get().ok_or_else(starting)?.call(backend, room, entry).await)
    }
}
