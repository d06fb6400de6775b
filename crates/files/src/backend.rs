//! What both implementations of the storage can do. The names of files are the same in both, so any tool can copy a folder into a
//! bucket.

use std::{
    fmt::Debug,
    hash::{BuildHasher, Hasher, RandomState},
    ops::Range,
    sync::Arc,
    time::SystemTime,
};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{TryStreamExt, stream::BoxStream};

use crate::FileError;

/// Bytes after which a part of an upload is stored and the next begins. If a server is killed, a client repeats at most so many.
/// S3 accepts no smaller parts of a file, except the last one.
pub(crate) const PART_BYTES: usize = 5 * 1024 * 1024;
/// Most bytes that are written to a part at once.
pub(crate) const PIECE_BYTES: usize = 64 * 1024;

/// A stored file in a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Object {
    /// Without the folder.
    pub(crate) name: String,
    pub(crate) size: u64,
    pub(crate) modified: SystemTime,
}

/// A file that is being read.
pub(crate) struct Opened {
    /// Size of the whole file.
    pub(crate) size: u64,
    /// What `bytes` has of it.
    pub(crate) range: Range<u64>,
    pub(crate) bytes: BoxStream<'static, Result<Bytes, FileError>>,
}

/// The storage that is in use.
pub(crate) type Backend = Arc<dyn ObjectStorage>;

/// A piece of an upload that is being written. It gets its name at the end, when its length is known.
#[async_trait]
pub(crate) trait PartDraft: Send {
    /// Makes room for at most [`PIECE_BYTES`] more. False if the part must be saved first.
    fn reserve(&mut self, bytes: usize) -> bool;

    /// Writes what there is room for.
    async fn write(&mut self, bytes: Bytes) -> Result<(), FileError>;

    /// Makes the part durable, and replaces one with the same name.
    async fn save(self: Box<Self>, name: &str) -> Result<(), FileError>;
}

/// A file that is being written. It appears under its name when it is complete, or not at all.
#[async_trait]
pub(crate) trait Draft: Send {
    async fn write(&mut self, bytes: Bytes) -> Result<(), FileError>;

    /// Makes the file durable, and replaces one with the same name.
    async fn save(self: Box<Self>) -> Result<(), FileError>;
}

/// Files with names, in folders.
#[async_trait]
pub(crate) trait ObjectStorage: Debug + Send + Sync {
    /// Checks that the storage can write, read and delete.
    async fn check(&self) -> Result<(), FileError> {
        const TEXT: &[u8] = b"Written when a server starts.";
        // Several servers may start at the same time, so each uses another name.
        let random = RandomState::new().build_hasher().finish();
        let name = format!("temporary/check-{random:016x}");
        self.put(&name, Bytes::from_static(TEXT)).await?;
        let read: Vec<Bytes> = self.read(&name, None).await?.bytes.try_collect().await?;
        if read.concat() != TEXT {
            return Err(FileError::Settings("the storage returns other bytes than were written".to_owned()));
        }
        self.delete(&name).await
    }

    /// Whether a deletion has left an old version behind.
    fn keeps_deleted_files(&self) -> bool;

    /// Begins a piece of an upload.
    async fn part(&self) -> Result<Box<dyn PartDraft>, FileError>;

    /// Begins a file of `length` bytes.
    async fn draft(&self, name: &str, length: u64) -> Result<Box<dyn Draft>, FileError>;

    /// Writes a file that is in memory, and replaces one with the same name.
    async fn put(&self, name: &str, bytes: Bytes) -> Result<(), FileError>;

    /// Removes what processes have left that were killed, if they began it before `before`.
    async fn discard_drafts(&self, before: SystemTime) -> Result<(), FileError>;

    /// The files directly in a folder, in any order. None if it does not exist.
    async fn list(&self, folder: &str) -> Result<Vec<Object>, FileError>;

    /// The names of the folders in a folder, sorted.
    async fn folders(&self, folder: &str) -> Result<Vec<String>, FileError>;

    async fn read(&self, name: &str, range: Option<Range<u64>>) -> Result<Opened, FileError>;

    /// Removes a file, and does nothing if there is none.
    async fn delete(&self, name: &str) -> Result<(), FileError>;

    /// Removes a folder with its files, and does nothing if there is none.
    async fn delete_folder(&self, folder: &str) -> Result<(), FileError>;
}

/// The part of `range` that a file of `size` bytes has.
pub(crate) fn clip(range: Option<Range<u64>>, size: u64) -> Result<Range<u64>, FileError> {
    match range {
        None => Ok(0..size),
        Some(range) if range.start < size && range.start < range.end => Ok(range.start..range.end.min(size)),
        Some(_) => Err(FileError::OutOfRange { size }),
    }
}
