//! Equal bytes are kept once: see [`store::traits::files`] for the protocol.
//!
//! It happens after the user was told that the file is ready. So nobody learns from answers, or from how long they take, whether
//! others have the same file.

use protocol::{FileId, RoomId, UserId};
use store::traits::files::{FileContent, FileRecord, FileState};

use super::{FileService, error::FileServiceError, key_of};

impl FileService {
    /// Gives a file the bytes of an equal one, if there is one, and deletes its own.
    pub(super) async fn share(&self, file: &FileRecord) -> Result<(), FileServiceError> {
        let FileState::Ready(content) = &file.state else { return Ok(()) };
        let Some(key) = self.use_content(content, file.file, file.file).await? else { return Ok(()) };
        if key == content.key {
            return Ok(());
        }
        let state = FileState::Ready(FileContent { key, ..content.clone() });
        if self.store.change_file(&FileRecord { state, ..file.clone() }).await? {
            self.storage.delete(key_of(content.key)).await?;
        } else {
            // It is being removed, with its own bytes.
            self.release(content, file.file, key).await?;
        }
        Ok(())
    }

    /// Makes `file` a user of bytes that `source` has. Returns where they are kept; `None` if they may be gone.
    async fn use_content(
        &self,
        content: &FileContent,
        file: FileId,
        source: FileId,
    ) -> Result<Option<FileId>, FileServiceError> {
        let mut shared = self.store.share_content(content.hash, file, content.key).await?;
        shared.others.push(source);
        let has_bytes = |other: FileRecord| match other.state {
            FileState::Ready(content) => content.key == shared.key,
            FileState::Receiving | FileState::Refused { .. } | FileState::Removed(_) => false,
        };
        if self.store.files(&shared.others).await?.into_iter().flatten().any(has_bytes) {
            return Ok(Some(shared.key));
        }
        self.release(content, file, shared.key).await?;
        Ok(None)
    }

    /// Ends the use of bytes, and deletes them if nobody else uses them.
    pub(super) async fn release(
        &self,
        content: &FileContent,
        file: FileId,
        key: FileId,
    ) -> Result<(), FileServiceError> {
        for unused in self.store.release_content(content.hash, file, key).await? {
            self.storage.delete(key_of(unused)).await?;
        }
        Ok(())
    }

    /// A new file in another room with the same bytes, which count in full. `None` if the file is being removed.
    pub async fn forward(
        &self,
        source: &FileRecord,
        room: RoomId,
        user: UserId,
    ) -> Result<Option<FileRecord>, FileServiceError> {
        let FileState::Ready(content) = &source.state else { return Ok(None) };
        let now = self.clock.now();
        let forwarded = FileRecord {
            file: FileId::from_u128(self.random.bits()),
            room,
            user,
            created_at: now,
            // If this server fails before the end, the check removes it.
            state: FileState::Removed(Some(content.clone())),
            busy_until: 0,
            version: 1,
            ..source.clone()
        };
        self.create(&forwarded).await?;
        let Some(key) = self.use_content(content, forwarded.file, source.file).await? else {
            self.store.delete_file(&forwarded).await?;
            return Ok(None);
        };
        let state = FileState::Ready(FileContent { key, ..content.clone() });
        let forwarded = FileRecord { state, ..forwarded };
        Ok(self.store.change_file(&forwarded).await?.then_some(forwarded))
    }
}
