//! Files over CQL. A record changes by conditional writes, and lists of files follow it, with its version as their timestamp.
//!
//! The bytes that files share are a partition with a version. Each change of it is conditional on that, so it knows exactly which
//! files use them.

use async_trait::async_trait;
use protocol::{FileId, Millis, RoomId, Seq, UserId};
use scylla::statement::prepared::PreparedStatement;

use super::{
    Core, ScyllaStore,
    accounts::TRIES,
    codec::{int, limit, position},
    connection::Values,
    read_each, write_each,
};
use crate::{
    Files, Listing, StoreError,
    traits::{
        enum_names::NamedEnum,
        files::{
            FileCheck, FileOwner, FilePurpose, FileRecord, FileSpace, FileUsage, FileUse, NAMED_USERS,
            SharedContent, unused_keys,
        },
        listing,
        log::{BUCKET_ROWS, bucket_of},
    },
};

/// Partitions of the table of checks.
const CHECK_SLOTS: i32 = 16;

/// Files of an owner per query.
const OWNED_ROWS: usize = 4_000;

/// The timestamp of a deletion, above every version of a file.
const DELETED: i64 = 1 << 40;

fn check_slot(subject: u128) -> i32 {
    i32::from(subject.to_be_bytes()[0] >> 4)
}

type FileColumns = (FileId, FilePurpose, RoomId, UserId, String, u64, Millis, String, Millis, u64);

fn file_record(columns: FileColumns) -> Result<FileRecord, StoreError> {
    let (file, purpose, room, user, name, size, created_at, state, busy_until, version) = columns;
    let state = FileRecord::parse_state(&state)?;
    Ok(FileRecord { file, purpose, room, user, name, size, created_at, state, busy_until, version })
}

/// Bytes that files share.
struct Content {
    /// `None` if no file uses them.
    key: Option<FileId>,
    /// `None` for bytes that were never shared, or not for two days.
    version: Option<i64>,
    /// Some of the files.
    users: Vec<FileId>,
}

impl Content {
    fn next_version(&self) -> i64 {
        self.version.unwrap_or(0) + 1
    }
}

impl Core {
    async fn file_checks(
        &self,
        query: &PreparedStatement,
        at: Millis,
        most: usize,
    ) -> Result<Vec<FileCheck>, StoreError> {
        let mut checks = Vec::new();
        for slot in 0..CHECK_SLOTS {
            let found = self.rows(query, (slot, position(at), limit(most - checks.len()))).await?;
            checks.extend(found.into_iter().map(|(at, subject)| FileCheck { at, subject }));
            if checks.len() >= most {
                break;
            }
        }
        Ok(checks)
    }

    async fn file(&self, file: FileId) -> Result<Option<FileRecord>, StoreError> {
        self.first(&self.statements.file, (file.to_bytes(),)).await?.map(file_record).transpose()
    }

    /// Lists a file for its user and its room.
    async fn put_owned_file(&self, file: &FileRecord) -> Result<(), StoreError> {
        for owner in [FileOwner::User(file.user), FileOwner::Room(file.room)] {
            let values = (owner.to_bytes(), file.file.to_bytes(), int(file.size), int(file.version));
            self.upsert(&self.statements.put_owned_file, values).await?;
        }
        Ok(())
    }

    async fn content(&self, hash: [u8; 32]) -> Result<Content, StoreError> {
        type Columns = (Option<FileId>, Option<FileId>, Option<i64>);
        let values = (hash, limit(NAMED_USERS + 1));
        let found: Vec<Columns> = self.rows(&self.statements.content, values).await?;
        let mut content = Content { key: None, version: None, users: Vec::new() };
        for (user, key, version) in found {
            (content.key, content.version) = (key, version);
            content.users.extend(user);
        }
        Ok(content)
    }

    pub(super) async fn put_file_uses(&self, room: RoomId, uses: &[FileUse]) -> Result<(), StoreError> {
        for FileUse { file, seq } in uses {
            let (room, file, bucket) = (room.to_bytes(), file.to_bytes(), int(bucket_of((*seq).max(1))));
            self.upsert(&self.statements.put_file_use, (room, file, int(*seq))).await?;
            self.upsert(&self.statements.put_file_in_bucket, (room, bucket, file)).await?;
        }
        Ok(())
    }

    async fn files_in_bucket(&self, room: RoomId, bucket: u64) -> Result<Vec<FileId>, StoreError> {
        let found = self.rows(&self.statements.files_in_bucket, (room.to_bytes(), int(bucket))).await?;
        Ok(found.into_iter().map(|(file,)| file).collect())
    }

    /// Forgets which files entries up to the end of a bucket show.
    pub(super) async fn drop_file_uses(&self, room: RoomId, bucket: u64) -> Result<(), StoreError> {
        let last = int((bucket + 1) * BUCKET_ROWS);
        let drop_uses = |file: FileId| {
            self.upsert(&self.statements.drop_file_uses, (room.to_bytes(), file.to_bytes(), last))
        };
        write_each(self.files_in_bucket(room, bucket).await?, drop_uses).await?;
        self.upsert(&self.statements.drop_files_in_bucket, (room.to_bytes(), int(bucket))).await
    }
}

fn contended() -> StoreError {
    StoreError::Unavailable("too many concurrent changes of equal files".to_owned())
}

#[async_trait]
impl Files for ScyllaStore {
    async fn create_file(&self, file: &FileRecord, check_at: Millis) -> Result<(), StoreError> {
        // First: if the rest fails, the check finds nothing.
        self.put_file_checks(&[file.file.as_u128()], check_at).await?;
        let values = (
            file.file.to_bytes(),
            file.purpose.name(),
            file.room.to_bytes(),
            file.user.to_bytes(),
            &file.name,
            int(file.size),
            int(file.created_at),
            file.state_text(),
            int(file.busy_until),
            int(file.version),
        );
        self.core.cas(&self.core.statements.create_file, values).await?;
        self.core.put_owned_file(file).await
    }

    async fn files(&self, files: &[FileId]) -> Result<Vec<Option<FileRecord>>, StoreError> {
        read_each(files.to_vec(), |file| self.core.file(file)).await
    }

    async fn change_file(&self, file: &FileRecord) -> Result<bool, StoreError> {
        let changed = FileRecord { version: file.version + 1, ..file.clone() };
        let values = (
            &changed.name,
            int(changed.size),
            changed.state_text(),
            int(changed.busy_until),
            int(changed.version),
            changed.file.to_bytes(),
            int(file.version),
        );
        if !self.core.cas(&self.core.statements.change_file, values).await? {
            return Ok(false);
        }
        self.core.put_owned_file(&changed).await?;
        Ok(true)
    }

    async fn delete_file(&self, file: &FileRecord) -> Result<(), StoreError> {
        let (core, id) = (&self.core, file.file.to_bytes());
        for owner in [FileOwner::User(file.user), FileOwner::Room(file.room)] {
            core.upsert(&core.statements.drop_owned_file, (DELETED, owner.to_bytes(), id)).await?;
        }
        core.upsert(&core.statements.drop_file_uses, (file.room.to_bytes(), id, i64::MAX)).await?;
        core.cas(&core.statements.drop_file, (id,)).await.map(|_| ())
    }

    async fn files_of(
        &self,
        owner: FileOwner,
        cursor: Option<&str>,
        most: usize,
    ) -> Result<Listing<FileId>, StoreError> {
        let (after, most) = listing::page_by_id(cursor, most)?;
        let values = (owner.to_bytes(), after, limit(most + 1));
        let found = self.core.rows(&self.core.statements.owned_files, values).await?;
        Ok(listing::paginate(found.into_iter().map(|(file,)| file).collect(), most, FileId::to_string))
    }

    async fn file_space(&self, owner: FileOwner) -> Result<FileSpace, StoreError> {
        let found = self.core.first(&self.core.statements.file_space, (owner.to_bytes(),)).await?;
        let (files, bytes): (u64, Option<u64>) = found.unwrap_or_default();
        Ok(FileSpace { files, bytes: bytes.unwrap_or(0) })
    }

    async fn file_usage(&self, owner: FileOwner) -> Result<FileUsage, StoreError> {
        let (core, mut usage, mut after) = (&self.core, FileUsage::default(), Vec::<u8>::new());
        loop {
            let values = (owner.to_bytes(), after, limit(OWNED_ROWS));
            let found: Vec<(FileId, u64, u64)> = core.rows(&core.statements.file_usage, values).await?;
            for (file, size, version) in &found {
                usage.add(*file, *size, *version);
            }
            match found.last() {
                Some((last, _, _)) if found.len() == OWNED_ROWS => after = last.to_bytes().to_vec(),
                Some(_) | None => return Ok(usage),
            }
        }
    }

    async fn share_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<SharedContent, StoreError> {
        let core = &self.core;
        for _ in 0..TRIES {
            let content = core.content(hash).await?;
            let key = content.key.unwrap_or(key);
            let change = (key.to_bytes(), content.next_version(), hash, content.version);
            let values: &[Values<'_>] = &[&change, &(hash, file.to_bytes())];
            let (condition, user) = (&core.statements.change_content, &core.statements.put_content_user);
            if core.cas_batch(&[condition, user], values).await? {
                let mut others = content.users;
                others.retain(|other| *other != file);
                others.truncate(NAMED_USERS);
                return Ok(SharedContent { key, others });
            }
        }
        Err(contended())
    }

    async fn release_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<Vec<FileId>, StoreError> {
        let core = &self.core;
        for _ in 0..TRIES {
            let content = core.content(hash).await?;
            let Some(kept) = content.key else { return Ok(vec![key]) };
            let user = (hash, file.to_bytes());
            let was_last = content.users.iter().all(|other| *other == file);
            let drop_user = &core.statements.drop_content_user;
            let done = if was_last {
                let change = (content.next_version(), hash, content.version);
                core.cas_batch(&[&core.statements.drop_content, drop_user], &[&change, &user]).await?
            } else {
                let change = (kept.to_bytes(), content.next_version(), hash, content.version);
                core.cas_batch(&[&core.statements.change_content, drop_user], &[&change, &user]).await?
            };
            if done {
                return Ok(unused_keys(kept, was_last, key));
            }
        }
        Err(contended())
    }

    async fn file_uses(&self, room: RoomId, file: FileId) -> Result<Vec<Seq>, StoreError> {
        let found =
            self.core.rows(&self.core.statements.file_uses, (room.to_bytes(), file.to_bytes())).await?;
        Ok(found.into_iter().map(|(seq,)| seq).collect())
    }

    async fn files_in_bucket(&self, room: RoomId, bucket: u64) -> Result<Vec<FileId>, StoreError> {
        self.core.files_in_bucket(room, bucket).await
    }

    async fn put_file_checks(&self, subjects: &[u128], at: Millis) -> Result<(), StoreError> {
        let put = |subject: u128| {
            let values = (check_slot(subject), position(at), subject.to_be_bytes());
            self.core.upsert(&self.core.statements.put_file_check, values)
        };
        write_each(subjects.to_vec(), put).await
    }

    async fn due_file_checks(&self, now: Millis, most: usize) -> Result<Vec<FileCheck>, StoreError> {
        self.core.file_checks(&self.core.statements.file_checks, now, most).await
    }

    async fn file_checks_after(&self, at: Millis, most: usize) -> Result<Vec<FileCheck>, StoreError> {
        self.core.file_checks(&self.core.statements.file_checks_after, at, most).await
    }

    async fn delete_file_check(&self, check: FileCheck) -> Result<(), StoreError> {
        let values = (check_slot(check.subject), position(check.at), check.subject.to_be_bytes());
        self.core.upsert(&self.core.statements.drop_file_check, values).await
    }
}
