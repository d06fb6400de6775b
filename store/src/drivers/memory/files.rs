//! Files in memory.

use std::collections::{BTreeSet, hash_map::Entry};

use async_trait::async_trait;
use protocol::{FileId, Millis, RoomId, Seq};

use super::MemoryStore;
use crate::{
    Files, Listing, StoreError,
    traits::{
        files::{
            FileCheck, FileOwner, FileRecord, FileSpace, FileUsage, FileUse, NAMED_USERS, SharedContent,
            unused_keys,
        },
        listing,
        log::bucket_of,
    },
};

/// Bytes that files share.
pub(super) struct Content {
    key: FileId,
    users: BTreeSet<FileId>,
}

impl FileOwner {
    fn owns(self, file: &FileRecord) -> bool {
        match self {
            Self::User(user) => file.user == user,
            Self::Room(room) => file.room == room,
        }
    }
}

#[async_trait]
impl Files for MemoryStore {
    async fn create_file(&self, file: &FileRecord, check_at: Millis) -> Result<(), StoreError> {
        let mut state = self.state();
        state.file_checks.insert((check_at, file.file.as_u128()));
        state.files.entry(file.file).or_insert_with(|| file.clone());
        Ok(())
    }

    async fn files(&self, files: &[FileId]) -> Result<Vec<Option<FileRecord>>, StoreError> {
        let state = self.state();
        Ok(files.iter().map(|file| state.files.get(file).cloned()).collect())
    }

    async fn change_file(&self, file: &FileRecord) -> Result<bool, StoreError> {
        let mut state = self.state();
        let Some(kept) = state.files.get_mut(&file.file).filter(|kept| kept.version == file.version) else {
            return Ok(false);
        };
        *kept = FileRecord { version: file.version + 1, ..file.clone() };
        Ok(true)
    }

    async fn delete_file(&self, file: &FileRecord) -> Result<(), StoreError> {
        let mut state = self.state();
        state.files.remove(&file.file);
        state.file_uses.retain(|(room, used)| (*room, used.file) != (file.room, file.file));
        Ok(())
    }

    async fn files_of(
        &self,
        owner: FileOwner,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<FileId>, StoreError> {
        let after: Option<FileId> = listing::parse_cursor(cursor)?;
        let state = self.state();
        let files = state.files.values().filter(|file| owner.owns(file)).map(|file| file.file);
        Ok(listing::first_page(files.filter(|file| Some(*file) > after), limit, FileId::to_string))
    }

    async fn file_space(&self, owner: FileOwner) -> Result<FileSpace, StoreError> {
        Ok(self.file_usage(owner).await?.space)
    }

    async fn file_usage(&self, owner: FileOwner) -> Result<FileUsage, StoreError> {
        let mut usage = FileUsage::default();
        for file in self.state().files.values().filter(|file| owner.owns(file)) {
            usage.add(file.file, file.size, file.version);
        }
        Ok(usage)
    }

    async fn share_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<SharedContent, StoreError> {
        let mut state = self.state();
        let content = state.contents.entry(hash).or_insert_with(|| Content { key, users: BTreeSet::new() });
        content.users.insert(file);
        let others = content.users.iter().copied().filter(|user| *user != file).take(NAMED_USERS).collect();
        Ok(SharedContent { key: content.key, others })
    }

    async fn release_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<Vec<FileId>, StoreError> {
        let mut state = self.state();
        let Entry::Occupied(mut content) = state.contents.entry(hash) else { return Ok(vec![key]) };
        content.get_mut().users.remove(&file);
        let Content { key: kept, users } = content.get();
        let unused = unused_keys(*kept, users.is_empty(), key);
        if users.is_empty() {
            content.remove();
        }
        Ok(unused)
    }

    async fn file_uses(&self, room: RoomId, file: FileId) -> Result<Vec<Seq>, StoreError> {
        let state = self.state();
        let range = (room, FileUse { file, seq: 0 })..=(room, FileUse { file, seq: Seq::MAX });
        Ok(state.file_uses.range(range).map(|(_, used)| used.seq).collect())
    }

    async fn files_in_bucket(&self, room: RoomId, bucket: u64) -> Result<Vec<FileId>, StoreError> {
        let state = self.state();
        let used = state.file_uses.iter().filter(|(of, used)| *of == room && bucket_of(used.seq) == bucket);
        let files: BTreeSet<FileId> = used.map(|(_, used)| used.file).collect();
        Ok(files.into_iter().collect())
    }

    async fn put_file_checks(&self, subjects: &[u128], at: Millis) -> Result<(), StoreError> {
        self.state().file_checks.extend(subjects.iter().map(|subject| (at, *subject)));
        Ok(())
    }

    async fn due_file_checks(&self, now: Millis, limit: usize) -> Result<Vec<FileCheck>, StoreError> {
        let state = self.state();
        let due = state.file_checks.range(..=(now, u128::MAX)).take(limit);
        Ok(due.map(|(at, subject)| FileCheck { at: *at, subject: *subject }).collect())
    }

    async fn file_checks_after(&self, at: Millis, limit: usize) -> Result<Vec<FileCheck>, StoreError> {
        let state = self.state();
        let later = state.file_checks.range((at + 1, 0)..).take(limit);
        Ok(later.map(|(at, subject)| FileCheck { at: *at, subject: *subject }).collect())
    }

    async fn delete_file_check(&self, check: FileCheck) -> Result<(), StoreError> {
        self.state().file_checks.remove(&(check.at, check.subject));
        Ok(())
    }
}
