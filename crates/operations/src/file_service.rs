//! Files and pictures that users upload: what becomes of them between the REST API, the database and the storage.
//!
//! * [`uploads`]: from the first byte to a file that can be sent;
//! * [`space`]: limits of bytes and of files, for users and rooms;
//! * [`avatars`]: pictures of users and rooms;
//! * [`sharing`]: equal bytes are kept once, and a file can be forwarded without moving bytes;
//! * [`removal`]: removes what nothing shows any more;
//! * [`addresses`]: addresses that work without signing in;
//! * [`transfers`]: limits uploads and downloads;
//! * [`FileServiceError`]: what callers are told.
//!
//! ```text
//!   PATCH … ─▶ storage ─ last byte ─▶ process ─▶ ready ─▶ message ─▶ addresses ─▶ GET
//!                                                  │          │ deleted
//!                                                  └─ a day ──┴─▶ check ─▶ removed
//! ```

pub mod addresses;
pub(crate) mod avatars;
pub(crate) mod error;
mod removal;
mod sharing;
mod space;
pub mod transfers;
mod uploads;

use std::sync::{Arc, OnceLock};

use actors::{Clock, Rooms, SecureRandom};
use files::{ContentKey, FileStorage, UploadId};
use protocol::FileId;
use store::{Store, StoreError, traits::files::FileRecord};
use telemetry::metrics::{Counter, Gauge, Histogram};
use tokio_util::task::TaskTracker;

pub use self::error::FileServiceError;
use self::{addresses::Addresses, transfers::TransferLimiter};
use crate::rate_limits::KeyedRateLimiter;

/// Limits for files, from the configuration.
#[derive(Debug, Clone)]
pub struct FileSettings {
    /// Most bytes of one file. Default 100 MiB.
    pub file_bytes: u64,
    /// Most bytes of all files of one user. Default none.
    pub user_bytes: Option<u64>,
    /// Most bytes of all files of one room. Default none.
    pub room_bytes: Option<u64>,
    /// Media types that are accepted, such as `image/png` or `image/*`. Default all.
    pub types: Option<Vec<String>>,
    /// Whether encrypted rooms can have files, which the server can't check. Default `true`.
    pub in_encrypted_rooms: bool,
}

impl Default for FileSettings {
    fn default() -> Self {
        Self {
            file_bytes: 100 * 1024 * 1024,
            user_bytes: None,
            room_bytes: None,
            types: None,
            in_encrypted_rooms: true,
        }
    }
}

/// What files need.
pub struct FileParts {
    /// The database.
    pub store: Arc<dyn Store>,
    /// Where the bytes are.
    pub storage: FileStorage,
    /// Says which server does what.
    pub rooms: Rooms,
    /// The wall clock.
    pub clock: Arc<dyn Clock>,
    /// Source of ids.
    pub random: Arc<dyn SecureRandom>,
    /// Runs the processing of complete uploads. The node waits for it before it stops.
    pub tasks: TaskTracker,
    /// A key that all servers share, with which addresses are signed.
    pub key: [u8; 32],
    /// Limits.
    pub settings: FileSettings,
}

/// Files of users.
pub struct FileService {
    store: Arc<dyn Store>,
    /// Where the bytes are.
    pub storage: FileStorage,
    rooms: Rooms,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
    tasks: TaskTracker,
    /// Limits.
    pub settings: FileSettings,
    /// Signs and checks download URLs.
    pub addresses: Addresses,
    uploading: TransferLimiter,
    /// Limits the downloads that run at a time.
    pub downloading: TransferLimiter,
    /// By user.
    new_files: KeyedRateLimiter,
    counters: Arc<FileCounters>,
}

/// The way to the files of a server. Their storage may be reached only after the server has started.
#[derive(Clone, Default)]
pub struct FileAccess(Option<Arc<OnceLock<Arc<FileService>>>>);

impl FileAccess {
    /// Nobody can upload files.
    pub fn off() -> Self {
        Self(None)
    }

    /// [`Self::open`] follows when the storage can be reached.
    pub fn pending() -> Self {
        Self(Some(Arc::default()))
    }

    /// Files can be used from now on.
    pub fn open(&self, service: Arc<FileService>) {
        if let Some(opened) = &self.0 {
            let _ = opened.set(service); // the first one stays
        }
    }

    /// The files, if they can be used now.
    pub fn get(&self) -> Option<&Arc<FileService>> {
        self.0.as_ref()?.get()
    }

    /// Whether there will never be any.
    pub fn is_off(&self) -> bool {
        self.0.is_none()
    }
}

/// Counts since the server started.
#[derive(Debug, Default)]
pub struct FileCounters {
    /// Uploads that have become files.
    pub accepted: Counter,
    /// Uploads that were refused after their last byte.
    pub refused: Counter,
    /// Failures of the storage, the scanner or the database while a complete upload was processed. They are tried again.
    pub failures: Counter,
    /// Files that were removed.
    pub removed: Counter,
    /// Bytes received.
    pub bytes_in: Counter,
    /// Bytes sent.
    pub bytes_out: Counter,
    /// Uploads that are processed now.
    pub processing: Gauge,
    /// Time from the last byte of an upload until its file could be used.
    pub processing_times: Histogram,
}

impl FileService {
    /// The service. Run [`Self::remove_unused`] beside it.
    pub fn new(parts: FileParts) -> Arc<Self> {
        let FileParts { store, storage, rooms, clock, random, tasks, key, settings } = parts;
        Arc::new(Self {
            new_files: KeyedRateLimiter::one_every(space::FILE_INTERVAL, space::FILES_AT_ONCE, clock.clone()),
            addresses: Addresses::new(key),
            uploading: TransferLimiter::new(transfers::UPLOADS, transfers::UPLOADS_OF_USER),
            downloading: TransferLimiter::new(transfers::DOWNLOADS, transfers::DOWNLOADS_OF_USER),
            counters: Arc::default(),
            store,
            storage,
            rooms,
            clock,
            random,
            tasks,
            settings,
        })
    }

    /// Ends uploads that are under way. Their clients go on where they are, on another server.
    pub async fn close(&self) {
        self.storage.close().await;
    }

    /// Counters for metrics.
    pub fn counters(&self) -> &Arc<FileCounters> {
        &self.counters
    }

    /// A file that exists.
    pub async fn file(&self, file: FileId) -> Result<Option<FileRecord>, StoreError> {
        Ok(self.store.files(&[file]).await?.pop().flatten())
    }
}

/// The upload of a file has the same id.
pub(crate) fn upload_of(file: FileId) -> UploadId {
    UploadId::from_bytes(file.to_bytes())
}

/// The name of a file's bytes in the storage.
pub fn key_of(file: FileId) -> ContentKey {
    ContentKey::from_bytes(file.to_bytes())
}
