//! What a backend decides in its rooms: the verdicts of its message hook, and `trusted`.

use std::{collections::BTreeMap, mem};

use protocol::{Body, ErrorCode, Kind, Millis, UserId, WriterId, current::TRUSTED};
use serde::de::IgnoredAny;
use store::rules::programs::backends::BackendId;

use super::{
    RoomState,
    io::{RoomOutput, TargetEntry},
};
use crate::{
    committed::CONVERSATION_MEMBERS,
    message_hooks::Verdict,
    messages::{HookState, SendRequest},
    session::Refusal,
};

type FieldNames = BTreeMap<String, IgnoredAny>;

impl RoomState {
    /// Applies a verdict to the writer's first waiting send, and continues with the others.
    pub(super) fn hook_answered(
        &mut self,
        writer: WriterId,
        verdict: Verdict,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        let Some(first) = self.parked.get_mut(&writer).and_then(|parked| parked.sends.front_mut()) else {
            return;
        };
        match verdict {
            Verdict::Accept => first.hook = HookState::Passed,
            Verdict::Replace(body) => {
                let body = protocol::imported::without_mark(&body).unwrap_or(body);
                first.hook = HookState::Replaced(Box::new(mem::replace(&mut first.entry.body, body)))
            }
            Verdict::Refuse(refusal) => {
                let n = first.entry.n;
                self.refuse_attempts(writer, n, &refusal, out);
            }
        }
        self.unpark(writer, now, out);
    }

    /// Refuses all waiting attempts of a send, because the hook might accept the next one. If there are several, yet another one may be on
    /// its way, so the refusal is not definite.
    fn refuse_attempts(&mut self, writer: WriterId, n: u64, refusal: &Refusal, out: &mut Vec<RoomOutput>) {
        let Some(parked) = self.parked.get_mut(&writer) else { return };
        let (attempts, others) = mem::take(&mut parked.sends).into_iter().partition(|send| send.entry.n == n);
        parked.sends = others;
        let definite = attempts.len() == 1;
        for send in attempts {
            self.refuse(send, Refusal { definite, ..refusal.clone() }, out);
        }
    }

    /// The users and staff in a backend's room. Empty for other rooms, and for large ones.
    pub(super) fn people_of_backend_room(&self) -> Vec<UserId> {
        if BackendId::of_room(self.id).is_none() || self.members.len() > CONVERSATION_MEMBERS {
            return Vec::new();
        }
        self.members.scan_people().map(|member| member.user).collect()
    }

    /// Refuses the field `trusted` from anybody else.
    pub(super) fn check_trusted(&self, send: &SendRequest) -> Result<(), Refusal> {
        if self.may_write_trusted(send) {
            return Ok(());
        }
        // Parsed, because JSON has many spellings of a name.
        match send.entry.body.parse::<FieldNames>() {
            Ok(fields) if !fields.contains_key(TRUSTED) => Ok(()),
            Ok(_) | Err(_) => Err(Refusal::new(ErrorCode::Forbidden, "only the backend can write `trusted`")),
        }
    }

    /// Refuses an edit that would put other words beside the backend's `trusted`. A client may keep that field through edits, so
    /// removing it would not protect their users. Deleting the backend's edit would bring back an earlier value.
    pub(super) fn check_trusted_target(
        &self,
        send: &SendRequest,
        target: TargetEntry,
    ) -> Result<(), Refusal> {
        let changes_message =
            send.entry.kind == Kind::Edit || (send.entry.kind == Kind::Deletion && !target.is_message);
        if changes_message && target.has_trusted && !self.may_write_trusted(send) {
            return Err(Refusal::new(
                ErrorCode::Forbidden,
                "only the backend can edit a message with `trusted`",
            ));
        }
        Ok(())
    }

    fn may_write_trusted(&self, send: &SendRequest) -> bool {
        send.is_from_backend || BackendId::of_room(self.id).is_none()
    }
}

/// The server writes the name without escapes, so most bodies need not be parsed.
pub(super) fn has_trusted(body: &Body) -> bool {
    body.as_json().contains(TRUSTED)
        && body.parse::<FieldNames>().is_ok_and(|fields| fields.contains_key(TRUSTED))
}
