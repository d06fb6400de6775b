//! Tells the administrators of reports, and carries out what they decide.

use protocol::{ErrorCode, RoomId, Seq, UserId};
use store::{
    rules::{programs::integrations::RecordId, reading::deleted::row_at},
    traits::people::{Report, SERVER_REPORTS, first_report_of},
};

use crate::{
    audit::Action, context::Operations, error::Error, jobs::Job, notices::Notice, principal::Principal,
    rights::AdminRole,
};

impl Operations {
    /// Sends each appointed administrator a notice of a new report about `author`'s message. After a failure, a job goes on.
    pub async fn announce_report(&self, author: UserId) {
        if self.administration().await.is_ok_and(|document| document.administrators.is_empty()) {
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
        for administrator in &self.administration().await?.administrators {
            if author != Some(*administrator) || self.sees_own_reports(*administrator).await? {
                self.send_notice(*administrator, id.as_u128(), &Notice::Report).await?;
            }
        }
        Ok(())
    }

    /// Whether an administrator of the server gets the reports about their own messages: only if there is no other one to get them.
    pub async fn sees_own_reports(&self, user: UserId) -> Result<bool, Error> {
        Ok(self
            .administration()
            .await?
            .administrators
            .iter()
            .chain(&self.policy.administrators)
            .all(|one| *one == user))
    }

    /// One of the reports of a message in the server's list, unless they are hidden from the caller.
    pub(super) async fn report_for(
        &self,
        by: Principal,
        room: RoomId,
        seq: Seq,
    ) -> Result<Option<Report>, Error> {
        let sees_own = self.sees_own_reports(by.author()).await?;
        Ok(first_report_of(&*self.store, room, seq)
            .await?
            .filter(|report| sees_own || report.author != by.author()))
    }

    /// Closes the reports of a message for the administrators of the server. Also for [`AdminRole::Limited`].
    pub async fn dismiss_reports(&self, by: Principal, room: RoomId, seq: Seq) -> Result<(), Error> {
        self.require_role(by, AdminRole::Limited).await?;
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
        self.require_administrator(by).await?;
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
        self.try_audit(by.action(action, author).with_detail(format!("{seq} in {room}"))).await
    }
}
