//! Tells the administrators of reports, and carries out what they decide.
//!
//! `filing` takes a report, with its `text` and its `evidence`, and `lists` shows the open ones.

pub(crate) mod evidence;
mod filing;
mod lists;
mod text;

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom};
use protocol::{ErrorCode, RoomId, Seq, UserId};
use store::{
    Store,
    rules::{programs::integrations::RecordId, reading::deleted::row_at},
    traits::people::{Report, SERVER_REPORTS, first_report_of, first_report_to},
};
use tokio::sync::Mutex;

pub use self::lists::OpenReport;
use crate::{
    audit::{Action, Audit},
    backend_events::BackendEvents,
    error::Error,
    jobs::{JobQueue, job::Job},
    messages::Messages,
    notices::{Notice, Notices},
    policy::Policy,
    principal::{Principal, SignedIn},
    server_rights::{AdminRole, ServerRights},
};

/// Reports of messages.
pub struct Reports {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) policy: Policy,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) notices: Arc<Notices>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) messages: Arc<Messages>,
    /// Held while a report is made, so that those of its reporter are counted exactly.
    pub(crate) reporting: Mutex<()>,
}

impl Reports {
    /// Sends each appointed administrator a notice of a new report about `author`'s message. After a failure, a job goes on.
    async fn announce_report(&self, author: UserId) {
        if self.server_rights.administration().await.is_ok_and(|document| document.administrators.is_empty())
        {
            return;
        }
        let (id, author) = (RecordId::from_u128(self.random.bits()), Some(author));
        if let Err(error) = self
            .jobs
            .run_now(Job::AnnounceReport { id, author }, Box::pin(self.send_report_notices(id, author)))
            .await
        {
            tracing::warn!(%error, "the administrators could not be told of a report yet");
        }
    }

    pub(crate) async fn send_report_notices(
        &self,
        id: RecordId,
        author: Option<UserId>,
    ) -> Result<(), Error> {
        for administrator in &self.server_rights.administration().await?.administrators {
            if author != Some(*administrator) || self.sees_own_reports(*administrator).await? {
                self.notices.send_notice(*administrator, id.as_u128(), &Notice::Report).await?;
            }
        }
        Ok(())
    }

    /// Whether an administrator of the server gets the reports about their own messages: only if there is no other one to get them.
    pub(crate) async fn sees_own_reports(&self, user: UserId) -> Result<bool, Error> {
        Ok(self
            .server_rights
            .administration()
            .await?
            .administrators
            .iter()
            .chain(&self.policy.administrators)
            .all(|one| *one == user))
    }

    /// One of the reports of a message in the server's list, unless they are hidden from the caller.
    async fn report_for(&self, by: Principal, room: RoomId, seq: Seq) -> Result<Option<Report>, Error> {
        let sees_own = self.sees_own_reports(by.author()).await?;
        Ok(first_report_of(&*self.store, room, seq)
            .await?
            .filter(|report| sees_own || report.author != by.author()))
    }

    /// Closes the reports of a message for the administrators of the server. Also for [`AdminRole::Limited`].
    pub async fn dismiss_reports(&self, by: Principal, room: RoomId, seq: Seq) -> Result<(), Error> {
        self.server_rights.require_role(by, AdminRole::Limited).await?;
        let Some(Report { author, .. }) = self.report_for(by, room, seq).await? else {
            return Ok(());
        };
        self.close_reports(by, Action::ReportDismissed, author, (room, seq)).await
    }

    /// Deletes a reported message, in any room, and closes its reports.
    ///
    /// # Errors
    /// `not_found` if the message has no open report.
    pub async fn delete_reported_message(&self, by: Principal, room: RoomId, seq: Seq) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let report = self.report_for(by, room, seq).await?;
        let Report { author, at, .. } =
            report.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such report"))?;
        let was_deleted = row_at(&*self.store, room, seq).await?.is_some_and(|(_, is_masked)| is_masked);
        let action = match self.rooms.delete_reported(room, seq, by.author(), at).await {
            Err(refusal) if refusal.code != ErrorCode::NotFound => return Err(refusal.into()),
            Ok(()) if !was_deleted => Action::ReportMessageDeleted,
            // Somebody else has removed the message.
            Ok(()) | Err(_) => Action::ReportDismissed,
        };
        self.store.delete_reports(room, room, seq).await?;
        self.close_reports(by, action, author, (room, seq)).await
    }

    async fn close_reports(
        &self,
        by: Principal,
        action: Action,
        author: UserId,
        (room, seq): (RoomId, Seq),
    ) -> Result<(), Error> {
        self.forget_evidence(room, seq).await?;
        self.store.delete_reports(SERVER_REPORTS, room, seq).await?;
        self.audit.try_record(by.action(action, author).with_detail(format!("{seq} in {room}"))).await
    }

    /// Closes the reports of a message for the administrators of its room, unless the caller has written it.
    pub async fn close_in_room(&self, caller: SignedIn, room: RoomId, seq: Seq) -> Result<(), Error> {
        let report = first_report_to(&*self.store, room, room, seq).await?;
        if let Some(author) = report.map(|report| report.author).filter(|author| *author != caller.user) {
            self.store.delete_reports(room, room, seq).await?;
            self.audit
                .record(caller.action(Action::ReportClosed, author).with_detail(format!("{seq} in {room}")))
                .await;
        }
        Ok(())
    }
}
