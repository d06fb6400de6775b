//! Limits of space and number. Every new file passes [`FileService::create`].
//!
//! The files of a bot count for its owner. An upload counts for its user with the length that was announced. For the others in its room only the bytes count that have
//! arrived, so that nobody fills a room with announcements. Of uploads that don't fit together, the one that ends first is kept.

use std::{collections::BTreeSet, time::Duration};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, UserId, encryption::file_format};
use store::{
    rules::programs::bots::{DeletedBot, OwnedBot, quota_holder},
    traits::{
        documents::Records,
        files::{FileOwner, FilePurpose, FileRecord, FileState, FileUsage, UNUSED},
    },
};

use super::{FileService, error::FileServiceError, upload_of};

/// New files of a user: one after each of these, and [`FILES_AT_ONCE`] after a pause. It bounds the files that are never sent.
pub(super) const FILE_INTERVAL: Duration = Duration::from_secs(5);
/// See [`FILE_INTERVAL`].
pub(super) const FILES_AT_ONCE: u32 = 1_000;
/// Uploads of a user whose last byte is missing.
const MAX_UNFINISHED: usize = 100;
/// Files of a user that have no bytes.
const MAX_EMPTY: u64 = 100;
/// A user has one file at most for so many bytes of their space: a block of a disk.
const BYTES_PER_FILE: u64 = 4 * 1024;
/// Uploads whose bytes are counted at the same time.
const CONCURRENT: usize = 8;
const MIB: u64 = 1024 * 1024;

/// With how many bytes an unfinished upload counts for its room.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Counted {
    Announced,
    Arrived,
    Nothing,
}

impl Counted {
    /// As a user sees them who begins something new.
    fn for_user(user: UserId, upload: &FileRecord) -> Self {
        if upload.user == user { Self::Announced } else { Self::Arrived }
    }
}

impl FileService {
    /// How much a user may still upload to a room; `None` if neither has a limit.
    pub async fn left_bytes(&self, user: UserId, room: RoomId) -> Result<Option<u64>, FileServiceError> {
        let mut left = Vec::new();
        if let Some(limit) = self.settings.user_bytes {
            left.push(
                limit.saturating_sub(
                    self.usage_of(quota_holder(&*self.store, user).await?).await?.space.bytes,
                ),
            );
        }
        if let Some(limit) = self.settings.room_bytes {
            left.push(
                limit.saturating_sub(self.room_bytes(room, |other| Counted::for_user(user, other)).await?),
            );
        }
        Ok(left.into_iter().min())
    }

    /// Stores the record of a new file, unless it exceeds a limit. It counts while the limits are checked, so several at once
    /// can't exceed one together.
    pub(super) async fn create(&self, new: &FileRecord) -> Result<(), FileServiceError> {
        self.check_size(new)?;
        let holder = quota_holder(&*self.store, new.user).await?;
        self.new_files.take(&holder)?;
        self.store.create_file(new, new.created_at + UNUSED).await?;
        // A user has one picture, which replaces the last.
        if new.purpose == FilePurpose::UserAvatar {
            return Ok(());
        }
        self.keep_if_it_fits(new, holder).await
    }

    /// The same without the limit on the rate. Counting reads all of a user's files, so it is skipped unless there is a quota.
    pub(super) async fn create_imported(&self, new: &FileRecord) -> Result<(), FileServiceError> {
        self.check_size(new)?;
        self.store.create_file(new, new.created_at + UNUSED).await?;
        if self.settings.user_bytes.is_some() { self.keep_if_it_fits(new, new.user).await } else { Ok(()) }
    }

    fn check_size(&self, new: &FileRecord) -> Result<(), FileServiceError> {
        let limit = self.settings.file_bytes;
        let largest = if new.is_encrypted() { file_format::max_file_bytes(limit) } else { limit };
        if new.purpose == FilePurpose::Message && new.size > largest {
            let most = limit_name(limit);
            return Err(FileServiceError::TooLarge(format!("a file may have {most} at most")));
        }
        Ok(())
    }

    async fn keep_if_it_fits(&self, new: &FileRecord, holder: UserId) -> Result<(), FileServiceError> {
        let checked = self.require_space(new, holder).await;
        if checked.is_err() {
            self.store.delete_file(new).await?;
        }
        checked
    }

    /// The files of a user and of their bots, including deleted bots.
    async fn usage_of(&self, user: UserId) -> Result<FileUsage, FileServiceError> {
        let (bots, deleted) =
            (Records::<OwnedBot>::new(&*self.store), Records::<DeletedBot>::new(&*self.store));
        let (bots, deleted) = tokio::try_join!(bots.list(user.as_u128()), deleted.list_all(user.as_u128()))?;
        let deleted = deleted.into_iter().filter(|deleted| deleted.has_files).map(|deleted| deleted.bot);
        let accounts: BTreeSet<UserId> =
            bots.into_iter().map(|owned| owned.bot).chain(deleted).chain([user]).collect();
        let mut usages = stream::iter(accounts)
            .map(|account| self.store.file_usage(FileOwner::User(account)))
            .buffer_unordered(CONCURRENT);
        let mut sum = FileUsage::default();
        while let Some(usage) = usages.try_next().await? {
            sum.space.files += usage.space.files;
            sum.space.bytes += usage.space.bytes;
            sum.empty += usage.empty;
            sum.unchanged.extend(usage.unchanged);
        }
        Ok(sum)
    }

    async fn require_space(&self, new: &FileRecord, holder: UserId) -> Result<(), FileServiceError> {
        let too_many = |message: String| Err(FileServiceError::TooMany(message));
        let usage = self.usage_of(holder).await?;
        if let Some(limit) = self.settings.user_bytes {
            if usage.space.bytes > limit {
                return Err(FileServiceError::TooLarge(no_space("your files", limit)));
            }
            let most = limit.div_ceil(BYTES_PER_FILE);
            if usage.space.files > most {
                return too_many(format!("you may have {most} files at most: delete some first"));
            }
        }
        if usage.unchanged.len() > MAX_UNFINISHED && new.state == FileState::Receiving {
            return too_many(format!(
                "you have {MAX_UNFINISHED} unfinished uploads: finish or end some first"
            ));
        }
        if usage.empty > MAX_EMPTY && new.size == 0 {
            return too_many(format!("you have {MAX_EMPTY} empty files: delete some first"));
        }
        self.require_room(new.room, |other| Counted::for_user(new.user, other)).await
    }

    /// Fails if others have filled the room since an upload began.
    pub(super) async fn require_room_for(&self, upload: &FileRecord) -> Result<(), FileServiceError> {
        let counted = |other: &FileRecord| {
            if other.file == upload.file { Counted::Announced } else { Counted::Arrived }
        };
        self.require_room(upload.room, counted).await
    }

    async fn require_room(
        &self,
        room: RoomId,
        counted: impl Fn(&FileRecord) -> Counted,
    ) -> Result<(), FileServiceError> {
        match self.overflow(room, counted).await? {
            Some(message) => Err(FileServiceError::TooLarge(message)),
            None => Ok(()),
        }
    }

    /// The refusal of a complete and claimed upload, if those that have ended before it leave no space in the room.
    pub(super) async fn refusal_for_space(
        &self,
        upload: &FileRecord,
    ) -> Result<Option<FileState>, FileServiceError> {
        let message = self.overflow(upload.room, |_| Counted::Nothing).await?;
        Ok(message.map(|message| FileState::Refused { code: "no_space".to_owned(), message }))
    }

    /// What people are told if a room has more than its limit.
    async fn overflow(
        &self,
        room: RoomId,
        counted: impl Fn(&FileRecord) -> Counted,
    ) -> Result<Option<String>, FileServiceError> {
        let Some(limit) = self.settings.room_bytes else { return Ok(None) };
        let fits = self.store.file_space(FileOwner::Room(room)).await?.bytes <= limit
            || self.room_bytes(room, counted).await? <= limit;
        Ok((!fits).then(|| no_space("the files of this room", limit)))
    }

    async fn room_bytes(
        &self,
        room: RoomId,
        counted: impl Fn(&FileRecord) -> Counted,
    ) -> Result<u64, FileServiceError> {
        let usage = self.store.file_usage(FileOwner::Room(room)).await?;
        let mut unfinished: Vec<(Counted, FileRecord)> = Vec::new();
        for file in self.store.files(&usage.unchanged).await?.into_iter().flatten() {
            if file.state == FileState::Receiving {
                unfinished.push((counted(&file), file));
            }
        }
        let missing = stream::iter(unfinished).map(|(counted, upload)| self.uncounted_bytes(counted, upload));
        let missing: Vec<u64> = missing.buffer_unordered(CONCURRENT).try_collect().await?;
        Ok(usage.space.bytes.saturating_sub(missing.into_iter().sum()))
    }

    async fn uncounted_bytes(&self, counted: Counted, upload: FileRecord) -> Result<u64, FileServiceError> {
        Ok(match counted {
            Counted::Announced => 0,
            Counted::Arrived => {
                upload.size.saturating_sub(self.storage.received(upload_of(upload.file)).await?)
            }
            Counted::Nothing => upload.size,
        })
    }
}

fn no_space(whose: &str, limit: u64) -> String {
    format!("{whose} may have {} at most: delete some first", limit_name(limit))
}

/// A limit in the unit of the configuration.
fn limit_name(bytes: u64) -> String {
    if bytes.is_multiple_of(MIB) { format!("{} MiB", bytes / MIB) } else { format!("{bytes} bytes") }
}
