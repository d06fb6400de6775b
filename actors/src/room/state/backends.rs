//! What only a backend may do in its rooms.

use std::collections::BTreeMap;

use protocol::{Body, ErrorCode, Kind, current::TRUSTED};
use serde::de::IgnoredAny;
use store::backends::BackendId;

use super::{RoomState, io::TargetEntry};
use crate::{messages::SendRequest, session::Refusal};

type FieldNames = BTreeMap<String, IgnoredAny>;

impl RoomState {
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

    /// Refuses an edit that would put other words beside the backend's `trusted`. Released clients keep that field through edits, so
    /// removing it would not protect their users.
    pub(super) fn check_trusted_target(
        &self,
        send: &SendRequest,
        target: TargetEntry,
    ) -> Result<(), Refusal> {
        if send.entry.kind == Kind::Edit && target.has_trusted && !self.may_write_trusted(send) {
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
