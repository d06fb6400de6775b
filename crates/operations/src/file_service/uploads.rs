//! Uploads, from their beginning to a file that can be sent or a reason why not.
//!
//! After the last byte, one server claims the upload and renews that claim while it works. If the server fails, the claim ends, and
//! the next question for the upload's state begins again.

use std::{sync::Arc, time::Duration};

use backon::{ExponentialBuilder, Retryable};
use bytes::Bytes;
use data_encoding::BASE64;
use files::{FileError, FinishedFile};
use futures_util::{Stream, StreamExt, stream};
use protocol::{FileId, Millis, RoomId, UserId};
use store::traits::files::{Dimensions, FileContent, FilePurpose, FileRecord, FileState, PictureInfo};
use tokio::{
    io::AsyncReadExt,
    time::{Instant, MissedTickBehavior, interval, sleep},
};

use super::{FileService, error::FileServiceError, key_of, transfers, upload_of};

/// How long a claim lasts, in milliseconds.
pub(super) const CLAIM: Millis = 60_000;
/// How often it is renewed.
const RENEWAL: Duration = Duration::from_secs(20);
/// Attempts to process an upload while the storage fails. Later ones begin when the client asks.
const ATTEMPTS: usize = 4;
/// The pause before the second attempt. Each further one is twice as long.
const PAUSE: Duration = Duration::from_millis(500);
/// The shortest and the longest pause between two looks at an upload that is being processed.
const LOOKS: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(500));
/// Bytes of an imported file that are read at once.
const CHUNK_BYTES: usize = 256 * 1024;

impl FileService {
    /// Begins an upload. Its length counts for its user from now on. An empty name marks it as encrypted.
    pub async fn begin(
        &self,
        room: RoomId,
        user: UserId,
        name: String,
        length: u64,
    ) -> Result<FileRecord, FileServiceError> {
        let upload = FileRecord { name, ..self.new_record(FilePurpose::Message, room, user, length) };
        self.create(&upload).await?;
        Ok(upload)
    }

    /// Stores and processes a file of an import. Only the rate of new files is not limited.
    pub(crate) async fn import(
        &self,
        room: RoomId,
        user: UserId,
        name: String,
        size: u64,
        content: tokio::fs::File,
    ) -> Result<Option<FileRecord>, FileServiceError> {
        let upload = FileRecord { name, ..self.new_record(FilePurpose::Message, room, user, size) };
        self.create_imported(&upload).await?;
        let chunks = stream::try_unfold(content, async |mut content| {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            content.read_buf(&mut chunk).await.map(|read| (read > 0).then(|| (Bytes::from(chunk), content)))
        });
        let file = upload.file;
        self.storage.receive(upload_of(file), 0, size, chunks).await?;
        self.claim_and_finish(upload).await?;
        Ok(self.file(file).await?)
    }

    /// The record of a file whose bytes are still to come.
    pub(super) fn new_record(
        &self,
        purpose: FilePurpose,
        room: RoomId,
        user: UserId,
        size: u64,
    ) -> FileRecord {
        let (file, created_at) = (FileId::from_u128(self.random.bits()), self.clock.now());
        let (name, state) = (String::new(), FileState::Receiving);
        FileRecord { file, purpose, room, user, name, size, created_at, state, busy_until: 0, version: 1 }
    }

    /// Takes bytes of an upload until they end or break off. Returns the new offset.
    pub async fn receive<E: Send + 'static>(
        &self,
        upload: &FileRecord,
        offset: u64,
        bytes: impl Stream<Item = Result<Bytes, E>> + Send + 'static,
    ) -> Result<u64, FileServiceError> {
        let permit = self.uploading.admit(transfers::part_of(upload.user)).await?;
        self.require_room_for(upload).await?;
        let bytes = bytes.inspect(move |_| {
            // Held until the last byte is stored, also if the request has ended.
            let _ = &permit;
        });
        let received = self.storage.receive(upload_of(upload.file), offset, upload.size, bytes).await?;
        self.counters.bytes_in.add(received - offset);
        Ok(received)
    }

    /// How many bytes of an upload have arrived.
    pub async fn offset(&self, upload: &FileRecord) -> Result<u64, FileServiceError> {
        match upload.state {
            FileState::Receiving => Ok(self.storage.received(upload_of(upload.file)).await?),
            // The bytes of a refused file are gone, and nobody has to send them again.
            FileState::Ready(_) | FileState::Refused { .. } | FileState::Removed(_) => Ok(upload.size),
        }
    }

    /// The upload once it is processed, or as it is after `patience`. Begins to process it if it is complete and no server does.
    pub async fn processed(
        self: &Arc<Self>,
        file: FileId,
        patience: Duration,
    ) -> Result<Option<FileRecord>, FileServiceError> {
        let deadline = Instant::now() + patience;
        let mut pause = LOOKS.0;
        loop {
            let Some(upload) = self.file(file).await? else { return Ok(None) };
            if upload.state != FileState::Receiving || Instant::now() >= deadline {
                return Ok(Some(upload));
            }
            if !is_claimed(&upload, self.clock.now()) {
                if self.offset(&upload).await? < upload.size {
                    return Ok(Some(upload));
                }
                self.process(upload);
            }
            sleep(pause).await;
            pause = (pause * 2).min(LOOKS.1);
        }
    }

    /// Processes a complete upload in a task of its own.
    pub fn process(self: &Arc<Self>, upload: FileRecord) {
        let service = Arc::clone(self);
        self.tasks.spawn(async move {
            let file = upload.file;
            if let Err(error) = service.claim_and_finish(upload).await {
                service.counters.failures.add(1);
                tracing::warn!(%file, %error, "an upload was not processed: it is tried again when its client asks");
            }
        });
    }

    async fn claim_and_finish(&self, upload: FileRecord) -> Result<(), FileServiceError> {
        let busy_until = self.clock.now() + CLAIM;
        let Some(mut upload) = self.changed(FileRecord { busy_until, ..upload }).await? else {
            return Ok(());
        };
        if let Some(state) = self.refusal_for_space(&upload).await? {
            return self.end(FileRecord { size: 0, state, ..upload }).await;
        }
        let began = Instant::now();
        self.counters.processing.enter();
        let finished = self.finish_while_claimed(&mut upload).await;
        self.counters.processing.leave();
        let (size, state) = match finished {
            Ok(Some(finished)) => self.judge(upload.file, finished),
            Ok(None) => return self.clean_up_after(upload.file).await,
            Err(error) if error.is_temporary() => {
                self.changed(FileRecord { busy_until: 0, ..upload }).await?;
                return Err(error.into());
            }
            Err(FileError::Incomplete { .. }) => {
                self.changed(FileRecord { busy_until: 0, ..upload }).await?;
                return Ok(());
            }
            Err(error) => refused(&error),
        };
        self.counters.processing_times.record_time(began.elapsed());
        self.end(FileRecord { size, state, ..upload }).await
    }

    /// Stores what has become of a claimed upload.
    async fn end(&self, upload: FileRecord) -> Result<(), FileServiceError> {
        let is_ready = matches!(upload.state, FileState::Ready(_));
        if is_ready { &self.counters.accepted } else { &self.counters.refused }.add(1);
        let file = upload.file;
        let Some(ended) = self.changed(FileRecord { busy_until: 0, ..upload }).await? else {
            return self.clean_up_after(file).await;
        };
        if !is_ready {
            self.storage.delete(key_of(file)).await?;
        }
        self.storage.discard(upload_of(file)).await?;
        self.share(&ended).await
    }

    /// After a lost claim: removes the bytes of an upload that was cancelled or refused meanwhile. Otherwise they stay, because another
    /// server works on them or has made a file of them.
    async fn clean_up_after(&self, file: FileId) -> Result<(), FileServiceError> {
        let state = self.file(file).await?.map(|record| record.state);
        if matches!(state, None | Some(FileState::Refused { .. } | FileState::Removed(None))) {
            self.storage.delete(key_of(file)).await?;
            self.storage.discard(upload_of(file)).await?;
        }
        Ok(())
    }

    /// Processes an upload while this server keeps its claim. `None` if it has lost that.
    async fn finish_while_claimed(&self, upload: &mut FileRecord) -> Result<Option<FinishedFile>, FileError> {
        let (file, size) = (upload_of(upload.file), upload.size);
        let pauses = ExponentialBuilder::new().with_min_delay(PAUSE).with_max_times(ATTEMPTS - 1);
        let finishing = (|| self.storage.finish(file, size)).retry(pauses).when(FileError::is_temporary);
        let mut finishing = std::pin::pin!(finishing);
        let mut renewals = interval(RENEWAL);
        renewals.set_missed_tick_behavior(MissedTickBehavior::Delay);
        renewals.tick().await;
        loop {
            tokio::select! {
                finished = &mut finishing => return finished.map(Some),
                _ = renewals.tick() => {
                    let busy_until = self.clock.now() + CLAIM;
                    match self.changed(FileRecord { busy_until, ..upload.clone() }).await {
                        Ok(Some(renewed)) => *upload = renewed,
                        Ok(None) => return Ok(None),
                        // Another attempt follows before the claim ends.
                        Err(error) => tracing::debug!(%error, "a claim was not renewed"),
                    }
                }
            }
        }
    }

    /// Stores a changed record. Returns it with its new version; `None` if somebody else has changed it.
    pub(super) async fn changed(&self, file: FileRecord) -> Result<Option<FileRecord>, FileServiceError> {
        let is_changed = self.store.change_file(&file).await?;
        Ok(is_changed.then(|| FileRecord { version: file.version + 1, ..file }))
    }

    /// The size and state of a processed file.
    fn judge(&self, file: FileId, finished: FinishedFile) -> (u64, FileState) {
        if !self.accepts(&finished.media_type) {
            let message = format!("files of the type {} are not accepted here", finished.media_type);
            return (0, FileState::Refused { code: "type".to_owned(), message });
        }
        let FinishedFile { content: _, hash, size, media_type, dimensions, picture, duration_ms } = finished;
        let dimensions = dimensions.map(|found| Dimensions { width: found.width, height: found.height });
        let picture = picture.map(|found| PictureInfo {
            preview: BASE64.encode(&found.preview),
            has_small: found.has_small,
            has_large: found.has_large,
            is_animated: Some(found.is_animated),
        });
        let content = FileContent { key: file, hash, media_type, dimensions, picture, duration_ms };
        (size, FileState::Ready(content))
    }

    /// Whether files of this type may be uploaded.
    fn accepts(&self, media_type: &str) -> bool {
        let is_accepted = |accepted: &String| match accepted.strip_suffix('*') {
            Some(group) => media_type.starts_with(group),
            None => media_type == accepted,
        };
        self.settings.types.as_ref().is_none_or(|types| types.iter().any(is_accepted))
    }
}

/// Whether a server works on the file. A claim that ends later than any can is from a clock that was set back since.
pub(super) fn is_claimed(file: &FileRecord, now: Millis) -> bool {
    (now + 1..=now + 2 * CLAIM).contains(&file.busy_until)
}

/// The size and state of a file that can't be used.
fn refused(error: &FileError) -> (u64, FileState) {
    let code = match error {
        FileError::Infected(_) => "infected",
        FileError::TooLargeToScan | FileError::TooLargeToStore { .. } | FileError::TooLong { .. } => {
            "too_large"
        }
        _ => "unreadable",
    };
    (0, FileState::Refused { code: code.to_owned(), message: error.to_string() })
}
