//! Removes files that nothing shows any more: see [`store::traits::files`].
//!
//! Each server removes what is placed on it. If two take the same file while placement changes, no harm is done.
//!
//! The check that a file gets at its upload removes it for its age. It is put off a day at a time while the clock is not
//! trusted, so it is always due at the time of day of the upload. All other checks follow a deletion, and never wait.

use std::{
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use protocol::{FileId, Millis, RoomId, UserId};
use store::{
    rules::{people::evidence::is_evidence, reading::shown_files::is_shown},
    traits::{
        files::{FileCheck, FileOwner, FileRecord, FileState, UNUSED},
        paging::Pager,
    },
};
use tokio_util::sync::CancellationToken;

use super::{
    FileService,
    error::FileServiceError,
    key_of, upload_of,
    uploads::{CLAIM, is_claimed},
};

/// Between two looks for files to check.
const INTERVAL: Duration = Duration::from_secs(10);
/// How often uploads are searched whose bytes came after they were removed, and checks from the future: every hour.
const ROUNDS_BETWEEN_LEFTOVERS: u32 = 360;
/// Checks that are due later than this come from a clock that was ahead, in milliseconds.
const MAX_AHEAD: Millis = 3 * UNUSED;
/// Checks that are read from the store at once.
const BATCH: usize = 1_000;
/// Files of a room or user that are read at once.
const PAGE: usize = 500;
/// Attempts to remove an upload while a server that processes it changes its record.
const CANCEL_ATTEMPTS: u32 = 4;

impl FileService {
    /// Removes files until `stop`.
    pub async fn remove_unused(self: Arc<Self>, stop: CancellationToken) {
        let (mut has_failed, mut rounds) = (false, 0_u32);
        while stop.run_until_cancelled(tokio::time::sleep(INTERVAL)).await.is_some() {
            let work = async {
                if rounds.is_multiple_of(ROUNDS_BETWEEN_LEFTOVERS) {
                    self.reschedule_future_checks().await?;
                    if let Some(now) = self.clock.trusted_now() {
                        let before = now.saturating_sub(2 * UNUSED);
                        self.storage.discard_idle(UNIX_EPOCH + Duration::from_millis(before)).await?;
                    }
                }
                self.remove_due().await
            };
            let outcome = stop.run_until_cancelled(work).await;
            rounds = rounds.wrapping_add(1);
            if let Some(Err(error)) = &outcome
                && !has_failed
            {
                tracing::warn!(%error, "can't remove files that nobody uses: trying again");
            }
            has_failed = matches!(outcome, Some(Err(_)));
        }
    }

    /// Carries out the checks that are due.
    ///
    /// # Errors
    /// When the store or the storage fails. What was not done stays due.
    pub async fn remove_due(&self) -> Result<(), FileServiceError> {
        let due = self.store.due_file_checks(self.clock.now(), BATCH).await?;
        for check in due.into_iter().filter(|check| self.rooms.is_home(check.subject)) {
            self.check(check).await?;
        }
        Ok(())
    }

    /// Brings checks back that were asked for while the clock was ahead. An upload from then gets one more day.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn reschedule_future_checks(&self) -> Result<(), FileServiceError> {
        let now = self.clock.now();
        loop {
            let checks = self.store.file_checks_after(now + MAX_AHEAD, BATCH).await?;
            let own: Vec<_> = checks.iter().filter(|check| self.rooms.is_home(check.subject)).collect();
            for check in &own {
                let file = self.file(FileId::from_u128(check.subject)).await?;
                let is_for_age = file.is_some_and(|file| is_for_age(check, &file));
                self.reschedule(**check, if is_for_age { next_day(check, now + UNUSED) } else { now })
                    .await?;
            }
            if checks.len() < BATCH || own.is_empty() {
                return Ok(());
            }
        }
    }

    async fn reschedule(&self, check: FileCheck, at: Millis) -> Result<(), FileServiceError> {
        if at != check.at {
            self.store.put_file_checks(&[check.subject], at).await?;
            self.store.delete_file_check(check).await?;
        }
        Ok(())
    }

    /// Whether a file is certainly old enough for the check of its upload.
    fn is_old(&self, check: &FileCheck, file: &FileRecord) -> bool {
        let young = file.created_at..file.created_at + UNUSED;
        self.clock.trusted_now().is_some_and(|now| check.at <= now && !young.contains(&now))
    }

    async fn check(&self, check: FileCheck) -> Result<(), FileServiceError> {
        let FileCheck { subject, .. } = check;
        let next = match self.file(FileId::from_u128(subject)).await? {
            Some(file) if is_for_age(&check, &file) => {
                // By the date of the check: that of the file may be in the future.
                let expired = FileRecord { created_at: 0, ..file.clone() };
                if !self.is_old(&check, &file) || self.remove_unless_used(expired).await? == Next::Later {
                    return self.reschedule(check, next_day(&check, self.clock.now())).await;
                }
                Next::Done
            }
            Some(file) => self.remove_unless_used(file).await?,
            None => self.check_owner(subject).await?,
        };
        if next == Next::Later {
            let at = self.clock.now() + CLAIM;
            self.store.put_file_checks(&[subject], at).await?;
        }
        Ok(self.store.delete_file_check(check).await?)
    }

    /// Checks all files of a room that was deleted, or of a user who was erased.
    async fn check_owner(&self, subject: u128) -> Result<Next, FileServiceError> {
        let (room, user) = (RoomId::from_u128(subject), UserId::from_u128(subject));
        let owner = if self.store.room(room).await?.is_some_and(|room| room.deleted) {
            FileOwner::Room(room)
        } else if self.store.user(user).await?.is_some_and(|user| user.is_closed()) {
            FileOwner::User(user)
        } else {
            return Ok(Next::Done);
        };
        let (mut pager, mut next) = (Pager::default(), Next::Done);
        while pager.has_more() {
            let items = pager.advance(self.store.files_of(owner, pager.cursor(), PAGE).await?);
            for file in self.store.files(&items).await?.into_iter().flatten() {
                // The upload of somebody who is gone is not continued.
                let file = FileRecord { created_at: 0, ..file };
                if self.remove_unless_used(file).await? == Next::Later {
                    next = Next::Later;
                }
            }
        }
        Ok(next)
    }

    async fn remove_unless_used(&self, file: FileRecord) -> Result<Next, FileServiceError> {
        let now = self.clock.now();
        if is_claimed(&file, now) {
            return Ok(Next::Later);
        }
        let is_used = match file.state {
            FileState::Ready(_) => is_shown(&*self.store, &file).await?,
            FileState::Receiving | FileState::Refused { .. } => file.created_at + UNUSED > now,
            FileState::Removed(_) => false,
        };
        if is_used {
            return Ok(Next::Done);
        }
        if self.is_evidence(&file).await? {
            // Nothing else asks for a check when a report expires.
            self.store.put_file_checks(&[file.file.as_u128()], now + UNUSED).await?;
            return Ok(Next::Done);
        }
        self.remove(file).await
    }

    async fn is_evidence(&self, file: &FileRecord) -> Result<bool, FileServiceError> {
        Ok(matches!(file.state, FileState::Ready(_))
            && is_evidence(&*self.store, file, self.clock.trusted_now()).await?)
    }

    /// Removes an upload or file for its user, unless a message shows it.
    pub async fn cancel(&self, upload: FileRecord) -> Result<(), FileServiceError> {
        let file = upload.file;
        let mut found = Some(upload);
        for _ in 0..CANCEL_ATTEMPTS {
            let Some(upload) = found else { return Ok(()) };
            if matches!(upload.state, FileState::Ready(_)) && is_shown(&*self.store, &upload).await? {
                return Err(FileServiceError::InUse);
            }
            // An error would tell the author of the report. The file goes when the report is closed.
            if self.is_evidence(&upload).await? || self.remove(upload).await? == Next::Done {
                return Ok(());
            }
            found = self.file(file).await?;
        }
        Err(FileServiceError::Processing)
    }

    /// Removes a file with its bytes. Can be repeated after a failure at any step.
    async fn remove(&self, file: FileRecord) -> Result<Next, FileServiceError> {
        let content = match &file.state {
            FileState::Ready(content) | FileState::Removed(Some(content)) => Some(content.clone()),
            FileState::Receiving | FileState::Refused { .. } | FileState::Removed(None) => None,
        };
        let state = FileState::Removed(content.clone());
        let Some(file) = self.changed(FileRecord { state, ..file }).await? else { return Ok(Next::Later) };
        self.storage.discard(upload_of(file.file)).await?;
        if let Some(content) = &content {
            self.release(content, file.file, content.key).await?;
        }
        if content.is_none_or(|content| content.key != file.file) {
            // Left over if this or another server has failed before.
            self.storage.delete(key_of(file.file)).await?;
        }
        self.store.delete_file(&file).await?;
        self.counters.removed.add(1);
        Ok(Next::Done)
    }
}

/// Whether this is the check that the file got at its upload.
fn is_for_age(check: &FileCheck, file: &FileRecord) -> bool {
    check.at != file.created_at && check.at % UNUSED == file.created_at % UNUSED
}

/// The first time after `after` with the time of day of the check.
fn next_day(check: &FileCheck, after: Millis) -> Millis {
    after + UNUSED - (after + UNUSED - check.at % UNUSED) % UNUSED
}

/// What follows a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Next {
    /// Nothing.
    Done,
    /// Another check: somebody else works on the file.
    Later,
}
