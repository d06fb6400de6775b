//! What each [`Job`] does.

use std::sync::Arc;

use crate::{Operations, error::Error, jobs::job::Job};

impl Operations {
    /// Carries out jobs, and sends the mails that other servers have left, until the future is dropped. In a cluster, call it after the server has joined.
    pub async fn run_jobs(self: Arc<Self>) {
        if let Err(error) =
            tokio::try_join!(self.deletion.notice_new_age_limit(), self.sign_in.bind_sso_requirement())
        {
            tracing::warn!(%error, "can't compare the configuration with that of the last start");
        }
        tokio::join!(
            self.jobs.run(&self.rooms, |job| Box::pin(self.perform(job))),
            Box::pin(self.accounts.resume_stored_mails())
        );
    }

    async fn perform(&self, job: Job) -> Result<(), Error> {
        match job {
            Job::CheckKeys { user } => Ok(self.keys.check(user).await?),
            Job::CheckAllKeys => Ok(self.keys.check_everybody().await?),
            Job::ApplyAccountState { user, id } => self.account_states.apply_stored_state(user, id).await,
            Job::EraseUser { user } => self.deletion.finish_erasure(user).await,
            Job::EraseLastVisit { user } => self.deletion.erase_last_visit(user).await,
            Job::EraseLeftoverNames => self.deletion.erase_leftover_names().await,
            Job::CleanUpRoom { room } => self.deletion.clean_up_room(room).await,
            Job::CleanUpAllRooms => self.deletion.clean_up_all_rooms().await,
            Job::PurgeRoom { room } => self.deletion.schedule_purge(room).await,
            Job::PurgeDueRooms => self.deletion.purge_due_rooms().await,
            Job::ApplyRetention | Job::ExpireAllMessages { .. } => {
                self.deletion.apply_scheduled_retention().await
            }
            Job::ExpireMessages { room, until, .. } => self.deletion.retain_room(room, until).await.map(drop),
            Job::AnnounceExpiry { room } => self.deletion.announce_expiry(room).await,
            Job::ScheduleExpiry => self.deletion.schedule_expiry().await,
            Job::JoinFirstRooms { user, invite, wants_defaults } => {
                self.accounts.admit_to_first_rooms(user, invite, wants_defaults).await
            }
            Job::AnnounceReport { id, author } => self.reports.send_report_notices(id, author).await,
            Job::DismissStaff { backend, user } => self.backends.dismiss_former_staff(backend, user).await,
            Job::SendScheduled { user, id, at } => self.scheduled.send_scheduled(user, id, at).await,
            Job::ExpireStream { room, id } => self.streamed.expire_stream(room, id).await,
            Job::CleanUpLinks => {
                self.accounts.delete_old_invite_details().await?;
                self.links.delete_reset_links(|link| link.expires_at <= self.clock.now()).await
            }
            Job::ListAllBots => self.administration.list_all_bots().await,
            Job::ConvertKeyChecks => Ok(self.jobs.convert_key_checks().await?),
            Job::EraseAllTraces => self.deletion.erase_all_traces().await,
            Job::KeepReportedFiles | Job::KeepReportedPlainFiles => {
                self.reports.keep_files_of_all_reports().await
            }
            Job::EraseAllNotices => self.deletion.erase_all_notices().await,
            Job::ListImportedAddresses => self.archives.list_imported_addresses().await,
            Job::ConvertAccountStates => self.account_states.convert_account_states().await,
            Job::Unknown => Ok(()),
        }
    }
}
