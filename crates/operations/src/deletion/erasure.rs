//! Erases a user: their profile, their messages in every room, their files, keys and bots.
//!
//! An erasure is a [job](crate::jobs) from its first step, so a server finishes it after a crash or a failure. Every step can be repeated.

use std::time::Duration;

use protocol::{ErrorCode, RoomId, UserId};
use search::index::Forget;
use serde::Serialize;
use store::{
    rules::{
        people::strangers::rooms_ever_of,
        programs::{backends::ExternalIdentity, bots::DeletedBot},
        removal::erasure::Erased,
    },
    traits::{
        accounts::AccountState::{Active, Deleted, Disabled, Erasing, Suspended},
        documents::Record,
        notifications::{RoomNotifications, UserNotifications},
    },
};

use super::Deletion;
use crate::{audit::Action, error::Error, jobs::job::Job, principal::Principal, progress::Progress};

/// After this time, the connections of a disabled account have closed on all servers.
const LAST_VISIT_DELAY: Duration = Duration::from_secs(2 * 60);

/// What an erasure has done. `rookery admin` prints it as JSON, so the fields are public names.
#[derive(Debug, Serialize)]
#[serde(untagged)]
#[expect(missing_docs, reason = "the variant says what the fields are")]
pub enum ErasureReport {
    /// So many entries of the user in this room were erased now, or had been before.
    Room { room: RoomId, erased: u64, already_erased: u64 },
    /// This room is not done yet.
    Failure { room: RoomId, error: String },
    /// The last report.
    Totals(ErasureTotals),
}

/// The sums over all rooms of a user and of their bots.
#[derive(Debug, Serialize)]
pub struct ErasureTotals {
    user: UserId,
    rooms: u64,
    erased: u64,
    already_erased: u64,
    failures: u64,
}

impl Deletion {
    /// Erases a user now. It can't be undone.
    ///
    /// # Errors
    /// `forbidden`, `not_found`, or `conflict` for the last administrator, before anything has happened. Once the account is disabled, the job queue goes on after any error.
    pub async fn erase_user(
        &self,
        by: Principal,
        user: UserId,
        progress: &dyn Progress<ErasureReport>,
    ) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.managed_account(by, user).await?;
        self.administrators.remove_role_before_disabling(by, user).await?;
        self.start_erasure(by, user, progress).await
    }

    /// The same, for a caller who has checked that `by` may do this.
    pub(crate) async fn start_erasure(
        &self,
        by: Principal,
        user: UserId,
        progress: &dyn Progress<ErasureReport>,
    ) -> Result<(), Error> {
        let erasure = async {
            let recorded = self.audit.try_record(by.action(Action::AccountErased, user)).await;
            self.erase_with_bots(user, progress).await.and(recorded)
        };
        self.jobs.run_now(Job::EraseUser { user }, Box::pin(erasure)).await
    }

    /// Repeats an erasure, unless the account is enabled: then the erasure has never begun, or enabling the account has finished it.
    pub(crate) async fn finish_erasure(&self, user: UserId) -> Result<(), Error> {
        match self.store.settled_user(user).await? {
            Some(account) if account.is_closed() => self.erase_with_bots(user, &()).await,
            Some(_) | None => Ok(()),
        }
    }

    async fn erase_with_bots(
        &self,
        user: UserId,
        progress: &dyn Progress<ErasureReport>,
    ) -> Result<(), Error> {
        let mut totals = ErasureTotals { user, rooms: 0, erased: 0, already_erased: 0, failures: 0 };
        let mut accounts = self.directory.bots_of(user).await?;
        let deleted = self.store.records::<DeletedBot>().list_all(user.as_u128()).await?;
        accounts.extend(deleted.iter().map(|deleted| deleted.bot));
        accounts.insert(0, user);
        for &account in &accounts {
            self.erase_profile(account).await?;
            self.erase_content(account, &mut totals, progress).await?;
        }
        let ErasureTotals { rooms, failures, .. } = totals;
        // Last, and the user after their bots: a repeat finds the bots through the user's documents.
        for &account in accounts.iter().rev().filter(|_| failures == 0) {
            self.account_states.delete_documents_of(account).await?;
            // Views may have read the rest of the profile, and the messages, since the first announcement.
            self.users.profile_changed(account);
        }
        progress.report(ErasureReport::Totals(totals)).await;
        if failures > 0 {
            let reason =
                format!("{failures} of {rooms} rooms failed: a running server tries again by itself");
            return Err(Error::new(ErrorCode::Unavailable, reason));
        }
        Ok(())
    }

    async fn erase_profile(&self, user: UserId) -> Result<(), Error> {
        // First, so that no new messages arrive during the erasure. Push subscriptions are deleted with the sessions.
        self.account_states.store_state(user, &[Active, Suspended, Disabled, Deleted], Erasing).await?;
        self.account_states.revoke_everything(user).await?;
        self.backend_events.tell_backends_of_absence(user, 0).await?;
        // Before the profile: see `backends/users.rs`.
        for identity in self.store.records::<ExternalIdentity>().list(user.as_u128()).await? {
            self.backend_events.tell_backend_of_erasure(user).await?;
            self.directory.release_identity(&identity).await?;
            self.store.records::<ExternalIdentity>().delete(identity.key()).await?;
        }
        self.erase_name_in_groups(user).await?;
        // While the account still has its e-mail address.
        self.erase_traces(&self.store.users(&[user]).await?).await?;
        self.jobs.enqueue(Job::EraseLastVisit { user }, LAST_VISIT_DELAY).await?;
        self.store.erase_profile(user).await?;
        self.users.profile_changed(user);
        let settings = self.store.notification_settings(user).await?;
        self.store.set_user_notifications(user, UserNotifications::default()).await?;
        for (room, _) in settings.rooms {
            self.store.set_room_notifications(user, room, RoomNotifications::default()).await?;
        }
        Ok(())
    }

    async fn erase_content(
        &self,
        user: UserId,
        totals: &mut ErasureTotals,
        progress: &dyn Progress<ErasureReport>,
    ) -> Result<(), Error> {
        let rooms = rooms_ever_of(&*self.store, user).await?;
        for &room in &rooms {
            totals.rooms += 1;
            match self.erase_in_room(room, user).await {
                Ok(Erased { erased: 0, already: 0 }) => {}
                Ok(Erased { erased, already }) => {
                    totals.erased += erased;
                    totals.already_erased += already;
                    progress.report(ErasureReport::Room { room, erased, already_erased: already }).await;
                }
                Err(error) => {
                    totals.failures += 1;
                    progress.report(ErasureReport::Failure { room, error: error.to_string() }).await;
                }
            }
        }
        self.store.erase_reports(user).await?;
        for room in rooms {
            self.reports.forget_unreported_evidence(room).await?;
        }
        // The files go with the messages that show them.
        Ok(self.store.put_file_checks(&[user.as_u128()], self.clock.now()).await?)
    }

    pub(crate) async fn erase_in_room(&self, room: RoomId, user: UserId) -> Result<Erased, Error> {
        let erased = self.rooms.erase(room, user).await?;
        // Also for entries that were erased before, because the index may not have been told.
        self.remove_from_index(Forget::Author(room, user)).await.map(|()| erased)
    }

    pub(crate) async fn remove_from_index(&self, what: Forget) -> Result<(), Error> {
        let Some(indexer) = &self.indexer else { return Ok(()) };
        indexer
            .forget(what)
            .await
            .map_err(|error| Error::new(ErrorCode::Unavailable, format!("search: {error}")))
    }
}
