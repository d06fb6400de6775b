//! What both implementations of the storage can do. The names of files are the same in both, so any tool can copy a folder into a
//! bucket.

use std::{
    hash::{BuildHasher, Hasher, RandomState},
    ops::Range,
    time::SystemTime,
};

use bytes::Bytes;
use futures_util::{TryStreamExt, stream::BoxStream};

use crate::{
    FileError, StorageOptions,
    folder::{Folder, FolderDraft},
    s3::{Bucket, S3Draft, S3Part},
};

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

#[derive(Debug, Clone)]
pub(crate) enum Backend {
    Folder(Folder),
    S3(Bucket),
}

/// A piece of an upload that is being written. It gets its name at the end, when its length is known.
pub(crate) enum PartDraft {
    Folder { draft: FolderDraft, length: usize },
    S3(S3Part),
}

/// A file that is being written. It appears under its name when it is complete, or not at all.
pub(crate) enum Draft {
    Folder { draft: FolderDraft, name: String },
    S3(S3Draft),
}

impl Backend {
    pub(crate) async fn open(options: StorageOptions) -> Result<Self, FileError> {
        match options {
            StorageOptions::Folder(folder) => Folder::open(folder).await.map(Self::Folder),
            StorageOptions::S3(options) => Bucket::open(&options).map(Self::S3),
        }
    }

    /// Checks that the storage can write, read and delete.
    pub(crate) async fn check(&self) -> Result<(), FileError> {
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
    pub(crate) fn keeps_deleted_files(&self) -> bool {
        match self {
            Self::Folder(_) => false,
            Self::S3(storage) => storage.keeps_deleted_files(),
        }
    }

    /// Begins a piece of an upload.
    pub(crate) async fn part(&self) -> Result<PartDraft, FileError> {
        match self {
            Self::Folder(storage) => Ok(PartDraft::Folder { draft: storage.draft().await?, length: 0 }),
            Self::S3(storage) => storage.part().await.map(PartDraft::S3),
        }
    }

    /// Begins a file of `length` bytes.
    pub(crate) async fn draft(&self, name: &str, length: u64) -> Result<Draft, FileError> {
        match self {
            Self::Folder(storage) => {
                Ok(Draft::Folder { draft: storage.draft().await?, name: name.to_owned() })
            }
            Self::S3(storage) => storage.draft(name, length).await.map(Draft::S3),
        }
    }

    /// Writes a file that is in memory, and replaces one with the same name.
    pub(crate) async fn put(&self, name: &str, bytes: Bytes) -> Result<(), FileError> {
        match self {
            Self::Folder(storage) => {
                let draft = storage.draft().await?;
                draft.write(bytes).await?;
                draft.save(name).await
            }
            Self::S3(storage) => storage.put(name, bytes.into()).await,
        }
    }

    /// Removes what processes have left that were killed, if they began it before `before`.
    pub(crate) async fn discard_drafts(&self, before: SystemTime) -> Result<(), FileError> {
        match self {
            Self::Folder(storage) => storage.discard_drafts(before).await,
            Self::S3(storage) => storage.discard_drafts(before).await,
        }
    }

    /// The files directly in a folder, in any order. None if it does not exist.
    pub(crate) async fn list(&self, folder: &str) -> Result<Vec<Object>, FileError> {
        match self {
            Self::Folder(storage) => storage.list(folder).await,
            Self::S3(storage) => storage.list(folder).await,
        }
    }

    /// The names of the folders in a folder, sorted.
    pub(crate) async fn folders(&self, folder: &str) -> Result<Vec<String>, FileError> {
        match self {
            Self::Folder(storage) => storage.folders(folder).await,
            Self::S3(storage) => storage.folders(folder).await,
        }
    }

    pub(crate) async fn read(&self, name: &str, range: Option<Range<u64>>) -> Result<Opened, FileError> {
        match self {
            Self::Folder(storage) => storage.read(name, range).await,
            Self::S3(storage) => storage.read(name, range).await,
        }
    }

    /// Removes a file, and does nothing if there is none.
    pub(crate) async fn delete(&self, name: &str) -> Result<(), FileError> {
        match self {
            Self::Folder(storage) => storage.delete(name).await,
            Self::S3(storage) => storage.delete(name).await,
        }
    }

    /// Removes a folder with its files, and does nothing if there is none.
    pub(crate) async fn delete_folder(&self, folder: &str) -> Result<(), FileError> {
        match self {
            Self::Folder(storage) => storage.delete_folder(folder).await,
            Self::S3(storage) => storage.delete_folder(folder).await,
        }
    }
}

impl PartDraft {
    /// Makes room for at most [`PIECE_BYTES`] more. False if the part must be saved first.
    pub(crate) fn reserve(&mut self, bytes: usize) -> bool {
        match self {
            Self::Folder { length, .. } => *length + bytes <= PART_BYTES,
            Self::S3(part) => part.reserve(bytes),
        }
    }

    /// Writes what there is room for.
    pub(crate) async fn write(&mut self, bytes: Bytes) -> Result<(), FileError> {
        match self {
            Self::Folder { draft, length } => {
                *length += bytes.len();
                draft.write(bytes).await
            }
            Self::S3(part) => {
                part.write(&bytes);
                Ok(())
            }
        }
    }

    /// Makes the part durable, and replaces one with the same name.
    pub(crate) async fn save(self, name: &str) -> Result<(), FileError> {
        match self {
            Self::Folder { draft, .. } => draft.save(name).await,
            Self::S3(part) => part.save(name).await,
        }
    }
}

impl Draft {
    pub(crate) async fn write(&mut self, bytes: Bytes) -> Result<(), FileError> {
        match self {
            Self::Folder { draft, .. } => draft.write(bytes).await,
            Self::S3(draft) => draft.write(bytes).await,
        }
    }

    /// Makes the file durable, and replaces one with the same name.
    pub(crate) async fn save(self) -> Result<(), FileError> {
        match self {
            Self::Folder { draft, name } => draft.save(&name).await,
            Self::S3(draft) => draft.save().await,
        }
    }
}

/// The part of `range` that a file of `size` bytes has.
pub(crate) fn clip(range: Option<Range<u64>>, size: u64) -> Result<Range<u64>, FileError> {
    match range {
        None => Ok(0..size),
        Some(range) if range.start < size && range.start < range.end => Ok(range.start..range.end.min(size)),
        Some(_) => Err(FileError::OutOfRange { size }),
    }
}
