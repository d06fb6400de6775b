//! The handle by which servers use files.

use std::{fmt, ops::Range, sync::Arc, time::SystemTime};

use bytes::Bytes;
use futures_util::{Stream, TryStreamExt, stream::BoxStream};
use pictures::{
    metadata::{self, Cleaned, PictureKind},
    thumbnails::{self, PictureError},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    ContentKey, FileError, FinishedFile, Objects, ProcessingOptions, StorageOptions, StoredContent, UploadId,
    Variant,
    backend::Backend,
    contents,
    file_info::Dimensions,
    finish::Finisher,
    kind,
    s3::Bucket,
    uploads::{self, Receiver, parts},
};

/// Where the bytes are. Cheap to clone.
#[derive(Clone)]
pub struct FileStorage(Arc<Inner>);

struct Inner {
    backend: Backend,
    finisher: Finisher,
    /// Uploads that are received or finished.
    tasks: TaskTracker,
    /// Ends those that are received.
    stop: CancellationToken,
}

impl fmt::Debug for FileStorage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FileStorage").field("backend", &self.0.backend).finish_non_exhaustive()
    }
}

/// Most pixels on each side of an animation that is kept as a [`SmallPicture`].
const ANIMATION_SIDE: u32 = 512;

/// A picture without metadata that its caller keeps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SmallPicture {
    /// Its format.
    pub media_type: String,
    /// The picture.
    pub bytes: Vec<u8>,
}

/// A content that is being read.
pub struct OpenFile {
    /// What is read: the requested variant, or a larger one if the picture was too small to have it.
    pub variant: Variant,
    /// Bytes of the whole variant.
    pub size: u64,
    /// Which of them `bytes` has.
    pub range: Range<u64>,
    /// The bytes, as fast as the caller takes them.
    pub bytes: BoxStream<'static, Result<Bytes, FileError>>,
}

impl FileStorage {
    /// Opens the storage, and checks that it can write, read and delete.
    ///
    /// # Errors
    /// [`FileError::Settings`] if the settings can't work; otherwise the storage can't be used now.
    pub async fn open(storage: StorageOptions, processing: ProcessingOptions) -> Result<Self, FileError> {
        let backend: Backend = match storage {
            StorageOptions::S3(options) => Arc::new(Bucket::open(&options)?.deleting_versions()),
            folder @ StorageOptions::Folder(_) => Objects::open(folder).await?.0,
        };
        backend.check().await.map_err(FileError::missing_is_temporary)?;
        let tasks = TaskTracker::new();
        let finisher = Finisher::new(backend.clone(), processing, tasks.clone())?;
        Ok(Self(Arc::new(Inner { backend, finisher, tasks, stop: CancellationToken::new() })))
    }

    /// Checks the settings of a bucket, as far as that needs no connection.
    ///
    /// # Errors
    /// [`FileError::Settings`].
    pub fn check_s3(options: &crate::S3Options) -> Result<(), FileError> {
        Bucket::open(options).map(drop)
    }

    /// Whether the storage is a bucket with versioning, in which deleted files stay until a lifecycle rule removes them.
    pub fn keeps_deleted_files(&self) -> bool {
        self.0.backend.keeps_deleted_files()
    }

    /// How many bytes of an upload have arrived without a hole. 0 for an unknown one.
    ///
    /// # Errors
    /// Temporary ones only.
    pub async fn received(&self, upload: UploadId) -> Result<u64, FileError> {
        Ok(parts::length(&uploads::pieces(&self.0.backend, upload).await?))
    }

    /// Stores bytes of an upload, whose whole length is `length`, and returns the offset after the last stored one.
    ///
    /// If `bytes` ends early or with an error, what came before is kept. So it is if the returned future is dropped, as HTTP servers do
    /// when a connection breaks. `offset` may be lower than what has arrived: the same bytes may come twice.
    ///
    /// # Errors
    /// [`FileError::Incomplete`] if `offset` would leave a hole, [`FileError::TooLong`] if more than `length` bytes come, or a temporary
    /// error.
    pub async fn receive<E: Send + 'static>(
        &self,
        upload: UploadId,
        offset: u64,
        length: u64,
        bytes: impl Stream<Item = Result<Bytes, E>> + Send + 'static,
    ) -> Result<u64, FileError> {
        let received = self.received(upload).await?;
        if offset > received {
            return Err(FileError::Incomplete { received });
        }
        if offset > length {
            return Err(FileError::TooLong { length });
        }
        let Inner { backend, tasks, stop, .. } = &*self.0;
        let receiver = Receiver { backend: backend.clone(), upload, offset, length, stop: stop.clone() };
        let received = tasks.spawn(receiver.run(bytes)).await;
        received.map_err(|error| FileError::Unavailable(format!("an upload was interrupted: {error}")))?
    }

    /// Makes a file of a complete upload. May be repeated, on other servers too, until the upload is discarded.
    ///
    /// # Errors
    /// [`FileError::Incomplete`] if bytes are missing, [`FileError::Infected`], [`FileError::TooLargeToScan`] and
    /// [`FileError::TooLargeToStore`] if it is refused, or a temporary error.
    pub async fn finish(&self, upload: UploadId, length: u64) -> Result<FinishedFile, FileError> {
        self.0.finisher.finish(upload, length).await
    }

    /// Removes what is left of an upload. The finished file stays.
    ///
    /// # Errors
    /// Temporary ones only.
    pub async fn discard(&self, upload: UploadId) -> Result<(), FileError> {
        self.0.backend.delete_folder(&uploads::folder(upload)).await
    }

    /// Removes all uploads to which nothing has come since `before`. Returns how many.
    ///
    /// # Errors
    /// Temporary ones only.
    pub async fn discard_idle(&self, before: SystemTime) -> Result<u64, FileError> {
        uploads::discard_idle(&self.0.backend, before).await
    }

    /// Opens a file, or a range of its bytes; what is beyond its end is left out.
    ///
    /// # Errors
    /// [`FileError::NotFound`], [`FileError::OutOfRange`], or a temporary error.
    pub async fn read(
        &self,
        content: ContentKey,
        variant: Variant,
        range: Option<Range<u64>>,
    ) -> Result<OpenFile, FileError> {
        let (variant, opened) = contents::read(&self.0.backend, content, variant, range).await?;
        Ok(OpenFile { variant, size: opened.size, range: opened.range, bytes: opened.bytes })
    }

    /// Whether a stored picture of this size may move, judged by its first bytes: for callers who have not kept
    /// [`Picture::is_animated`](crate::Picture::is_animated).
    ///
    /// # Errors
    /// As [`Self::read`].
    pub async fn may_move(&self, content: ContentKey, size: u64) -> Result<bool, FileError> {
        let opened = self.read(content, Variant::Original, Some(0..size.min(kind::HEAD_BYTES))).await?;
        let head: Vec<Bytes> = opened.bytes.try_collect().await?;
        Ok(metadata::may_move(&head.concat()))
    }

    /// Removes a file with all its variants, and does nothing if there is none.
    ///
    /// # Errors
    /// Temporary ones only.
    pub async fn delete(&self, content: ContentKey) -> Result<(), FileError> {
        contents::delete(&self.0.backend, content).await
    }

    /// Up to `limit` files with keys above `after`, in the order of their keys.
    ///
    /// # Errors
    /// Temporary ones only.
    pub async fn contents(
        &self,
        after: Option<ContentKey>,
        limit: usize,
    ) -> Result<Vec<StoredContent>, FileError> {
        contents::list(&self.0.backend, after, limit).await
    }

    /// Copies a file with all its variants to another storage, under the same key, and reads it back.
    ///
    /// # Errors
    /// [`FileError::NotFound`] if neither has it, [`FileError::TooLargeToStore`], or a temporary error of either storage.
    pub async fn copy_to(&self, content: ContentKey, other: &Self) -> Result<(), FileError> {
        Objects(self.0.backend.clone()).copy_content(content, None, &Objects(other.0.backend.clone())).await
    }

    /// Stores a picture as an avatar: its middle as WebP, with 256 pixels as [`Variant::Original`] and 64 as [`Variant::Small`].
    ///
    /// # Errors
    /// [`FileError::NotAPicture`], [`FileError::Infected`], or a temporary error.
    pub async fn avatar(&self, content: ContentKey, bytes: Bytes) -> Result<(), FileError> {
        self.0.finisher.avatar(content, bytes).await
    }

    /// A picture as WebP without its metadata, with at most `side` pixels on its longer side. Nothing is stored.
    ///
    /// # Errors
    /// As [`Self::avatar`].
    pub async fn thumbnail(&self, bytes: Bytes, side: u32) -> Result<(Vec<u8>, Dimensions), FileError> {
        self.0
            .finisher
            .convert(bytes, move |kind, cleaned, most| thumbnails::thumbnail(kind, cleaned, most, side))
            .await
    }

    /// Reduces a picture to about `side` pixels on its longer side. Small pictures and animations keep their pixels. Nothing is stored.
    ///
    /// # Errors
    /// As [`Self::avatar`].
    pub async fn small_picture(&self, bytes: Bytes, side: u32) -> Result<SmallPicture, FileError> {
        let reduce = move |kind: PictureKind, cleaned: &Cleaned, most| {
            let processed = thumbnails::process(kind, cleaned, most, [side, side])?;
            let Dimensions { width, height } = processed.dimensions;
            if cleaned.is_animated && width.max(height) > ANIMATION_SIDE {
                return Err(PictureError::TooLarge(width, height));
            }
            let (kind, bytes) = match processed.large.filter(|_| !cleaned.is_animated) {
                Some(reduced) => (PictureKind::WebP, reduced),
                None => (kind, cleaned.bytes.clone()),
            };
            Ok(SmallPicture { media_type: kind.media_type().to_owned(), bytes })
        };
        self.0.finisher.convert(bytes, reduce).await
    }

    /// Stops receiving, and returns when what has arrived is stored and no file is being finished any more.
    pub async fn close(&self) {
        self.0.stop.cancel();
        self.0.tasks.close();
        self.0.tasks.wait().await;
    }
}
