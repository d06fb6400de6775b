//! Pictures of users and rooms.

use bytes::Bytes;
use protocol::{FileId, Millis, RoomId, UserId};
use store::{
    Store, StoreError,
    traits::files::{FileContent, FilePurpose, FileRecord, FileState},
};

use super::{FileService, error::FileServiceError, key_of, uploads::CLAIM};

impl FileService {
    /// Keeps a picture of a user, or of a room if there is one. It is removed after a day unless it was set by then.
    pub async fn store_avatar(
        &self,
        user: UserId,
        room: Option<RoomId>,
        bytes: Bytes,
    ) -> Result<FileId, FileServiceError> {
        let purpose = if room.is_some() { FilePurpose::RoomAvatar } else { FilePurpose::UserAvatar };
        let mut avatar =
            self.new_record(purpose, room.unwrap_or(RoomId::from_u128(0)), user, bytes.len() as u64);
        avatar.busy_until = avatar.created_at + CLAIM;
        self.create(&avatar).await?;
        if let Err(error) = self.storage.avatar(key_of(avatar.file), bytes).await {
            self.store.delete_file(&avatar).await?;
            return Err(error.into());
        }
        let file = avatar.file;
        let state = FileState::Ready(content(file));
        self.changed(FileRecord { state, busy_until: 0, ..avatar }).await?;
        Ok(file)
    }
}

fn content(avatar: FileId) -> FileContent {
    FileContent {
        key: avatar,
        hash: FileContent::hash_of_avatar(avatar),
        media_type: "image/webp".to_owned(),
        dimensions: None,
        picture: None,
        duration_ms: None,
    }
}

/// Has a picture removed that nothing shows any more.
pub(crate) async fn release_avatar(
    store: &dyn Store,
    avatar: Option<FileId>,
    now: Millis,
) -> Result<(), StoreError> {
    match avatar {
        Some(avatar) => store.put_file_checks(&[avatar.as_u128()], now).await,
        None => Ok(()),
    }
}
