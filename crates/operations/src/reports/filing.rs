//! Users report messages.

use actors::rooms::is_group;
use encryption::api::MessageKey;
use protocol::{ErrorCode, RoomId, Seq, encryption::is_sealed, entry::Visibility};
use store::{
    StoreError,
    traits::people::{Report, SERVER_REPORTS},
};

use super::{
    evidence::MAX_VERSIONS,
    text::{text_of, text_of_versions},
};
use crate::{
    audit::Action, error::Error, principal::SignedIn, reports::Reports, room_access::RoomAccess,
    validate::Validator,
};

/// The maximum number of reports by one user in one list. Further ones don't go there until some are closed.
const PER_REPORTER: usize = 50;

/// What has become of a report in one list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Added {
    New,
    Replaced,
    TooMany,
}

impl Reports {
    /// Reports a message to the administrators of its room and of the server. `keys` open the versions of an encrypted one.
    pub async fn report(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        seq: Seq,
        reason: Option<&str>,
        keys: Vec<(Seq, MessageKey)>,
    ) -> Result<(), Error> {
        let room = access.id();
        let reason = Validator::check(|rules| rules.reason(reason.unwrap_or_default()))?;
        let place = access.room;
        let message = self.messages.undeleted_message(caller.user, room, seq).await?.entry;
        let at = self.clock.now();
        let evidence = match keys.len() {
            0 => None,
            count if count > MAX_VERSIONS => {
                return Err(Error::field("keys", format!("must have at most {MAX_VERSIONS} items")));
            }
            _ => Some(self.verify_report(caller.user, (room, seq), keys.into_iter().collect()).await?),
        };
        let text = match &evidence {
            Some(evidence) => text_of_versions(&evidence.versions),
            None if message.body.as_ref().is_some_and(is_sealed) => String::new(),
            None => text_of(&message),
        };
        let told = Report { room, seq, reporter: caller.user, author: message.from, at, reason, text };
        let has_administrators = place.visibility != Visibility::Direct && !is_group(room);
        let (to_server, is_taken_by_room) = {
            let _one = self.reporting.lock().await;
            let to_server = self.add_report(SERVER_REPORTS, &told).await?;
            (to_server, has_administrators && self.add_report(room, &told).await? != Added::TooMany)
        };
        if to_server == Added::TooMany && !is_taken_by_room {
            return Err(Error::new(ErrorCode::TooMany, format!("you have {PER_REPORTER} open reports")));
        }
        match evidence {
            _ if to_server == Added::TooMany => {}
            Some(evidence) => self.keep_evidence((room, seq), &evidence).await?,
            None => self.keep_plain_files(&told, message).await?,
        }
        self.audit
            .record(
                caller.action(Action::MessageReported, told.author).with_detail(format!("{seq} in {room}")),
            )
            .await;
        if to_server == Added::New {
            self.announce_report(told.author).await;
        }
        self.backend_events.tell_backend_of_report(&told).await?;
        Ok(())
    }

    /// Adds a report to a list, unless its reporter has too many there.
    async fn add_report(&self, to: RoomId, report: &Report) -> Result<Added, StoreError> {
        let open = self.store.reported_by(to, report.reporter).await?;
        let is_repeat = open.contains(&(report.room, report.seq));
        if !is_repeat && open.len() >= PER_REPORTER {
            return Ok(Added::TooMany);
        }
        self.store.put_report(to, report).await?;
        Ok(if is_repeat { Added::Replaced } else { Added::New })
    }
}
