//! Stores the files and pictures of an archive. They pass the same checks as uploads.

use std::{
    fs::File,
    io,
    io::{Read, Seek},
};

use archive::{
    ArchiveError, Format,
    format::{Attachment, User},
};
use protocol::{RoomId, UserId};
use serde_json::{Value, json};
use store::traits::files::{FileContent, FileRecord, FileState};

use super::{Import, parts::file_name};
use crate::{archives::unavailable, error::Error, file_service::error::FileServiceError};

/// Most bytes of the picture of a user or of an emoji.
pub(super) const PICTURE_BYTES: u64 = 10 << 20;
pub(super) const FILES_ARE_OFF: &str = "this server stores no files";
const TOO_LARGE: &str = "it is larger than this server allows";

/// A file as a body names it, or why it is not available.
pub(super) type StoredFile = Result<Value, String>;

impl Import<'_> {
    /// A dry run only looks whether the archive has the file.
    pub(super) async fn store_file(
        &self,
        file: &Attachment,
        room: RoomId,
        user: UserId,
    ) -> Result<StoredFile, Error> {
        let Some(service) = &self.files else { return Ok(Err(FILES_ARE_OFF.to_owned())) };
        let mut copy = tempfile::tempfile_in(&self.options.scratch).map_err(ArchiveError::Write)?;
        let obtained = self.obtain(file, service.settings.file_bytes, &mut copy).await;
        if obtained.is_err() || self.options.is_dry_run {
            return Ok(obtained.map(|()| Value::Null));
        }
        let size = copy
            .stream_position()
            .and_then(|size| copy.rewind().map(|()| size))
            .map_err(ArchiveError::Write)?;
        match service.import(room, user, file_name(file), size, copy.into()).await {
            Ok(Some(ref record @ FileRecord { state: FileState::Ready(ref content), .. })) => {
                Ok(Ok(descriptor(record, content)))
            }
            Ok(Some(FileRecord { state: FileState::Refused { message, .. }, .. })) => Ok(Err(message)),
            Ok(_) => Err(unavailable("a file was not stored completely")),
            Err(error) => lasting(&error).map(Err),
        }
    }

    pub(super) async fn add_picture(&self, user: &User, account: UserId) -> Result<(), Error> {
        let Some(path) = &user.picture else { return Ok(()) };
        let mut bytes = Vec::new();
        let reason = match (self.copy(path, PICTURE_BYTES, &mut bytes), &self.files) {
            (Err(error), _) => error.to_string(),
            (Ok(()), None) => FILES_ARE_OFF.to_owned(),
            (Ok(()), Some(_)) if self.options.is_dry_run => return Ok(()),
            (Ok(()), Some(service)) => match service.store_avatar(account, None, bytes.into()).await {
                Ok(file) => {
                    return Ok(self.operations.store.set_avatar(account, Some(file)).await.map(drop)?);
                }
                Err(error) => lasting(&error)?,
            },
        };
        self.archive.notes.left_out(&format!("the picture of a user: {reason}"), &user.name);
        Ok(())
    }

    async fn obtain(&self, file: &Attachment, most: u64, into: &mut File) -> Result<(), String> {
        match (&file.path, &file.url, &self.options.fetcher) {
            (Some(path), ..) => self.copy(path, most, into).map_err(|error| error.to_string()),
            (None, Some(_), Some(_)) if self.options.is_dry_run => Ok(()),
            // One byte more, so that a larger file is refused instead of cut.
            (None, Some(url), Some(fetcher)) => fetcher.fetch(url, most + 1, into).await,
            (None, Some(_), None) => {
                Err("the archive has only its URL: --fetch-files downloads it".to_owned())
            }
            (None, None, _) => Err("the source has deleted or withheld it".to_owned()),
        }
    }

    pub(super) fn copy(&self, path: &str, most: u64, into: &mut dyn io::Write) -> io::Result<()> {
        let mut container = self.container.borrow_mut();
        // Mattermost's paths are relative to this folder, or to the archive.
        let in_data = Some(format!("data/{path}"))
            .filter(|path| self.archive.format == Format::Mattermost && container.file(path).is_ok());
        let (size, file) = container.file(in_data.as_deref().unwrap_or(path))?;
        if size > most {
            return Err(io::Error::other(TOO_LARGE));
        }
        io::copy(&mut file.take(if self.options.is_dry_run { 0 } else { size }), into).map(drop)
    }
}

/// The reason why a file is refused. An outage is an error instead, so that the step is repeated.
pub(super) fn lasting(error: &FileServiceError) -> Result<String, Error> {
    match error {
        FileServiceError::TooLarge(_) | FileServiceError::TooMany(_) => Ok(error.to_string()),
        FileServiceError::Storage(cause) if !cause.is_temporary() => Ok(error.to_string()),
        _ => Err(unavailable(error)),
    }
}

/// What clients put into a message after an upload.
fn descriptor(file: &FileRecord, content: &FileContent) -> Value {
    let mut fields = json!({
        "id": file.file, "name": file.name, "type": content.media_type, "size": file.size, "duration_ms": content.duration_ms,
        "width": content.dimensions.map(|size| size.width), "height": content.dimensions.map(|size| size.height),
        "preview": content.picture.as_ref().map(|picture| &picture.preview),
    });
    fields.as_object_mut().into_iter().for_each(|fields| fields.retain(|_, value| !value.is_null()));
    fields
}
