//! What a [`Device`](super::Device) runs on: a folder with a file for each record, and the REST API.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, SystemTime},
};

use anyhow::anyhow;
use encryption::{Error, Host, Request};
use protocol::{DeviceId, Millis, RoomId, UserId};
use serde_json::Value;
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    task::spawn_blocking,
    time::timeout,
};

use crate::{
    builder::random_writer,
    rest::{Refusal, Rest},
    session_file::{lock_file, private, write_private},
};

/// Longest wait for other calls of this process. A first sync of many rooms waits for the server's rate limit.
const TURN: Duration = Duration::from_secs(300);
// Names of records have no dot.
const LOCK_FILE: &str = "device.lock";
/// Gets new content whenever an application changes the keys, so that clients in all processes notice it.
const VERSION_FILE: &str = "device.version";
/// The record with the keys of the device and its user.
const ACCOUNT: &str = "account";
/// The one record that outlasts a revoked session. Restoring a backup would otherwise bring removed people back.
const REMOVALS: &str = "removals";

/// The folder of one sign-in.
#[derive(Clone)]
pub(crate) struct KeyFolder {
    path: PathBuf,
    removals: PathBuf,
    /// Calls of one process take turns, instead of polling the file lock.
    turn: Arc<Mutex<()>>,
}

impl KeyFolder {
    pub(super) fn create(parent: &Path, user: UserId, device: DeviceId) -> io::Result<Self> {
        let path = std::path::absolute(parent.join(device.to_string()))?;
        let mut builder = fs::DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
        builder.recursive(true).create(&path)?;
        Ok(Self { removals: path.with_file_name(format!("{user}.{REMOVALS}")), path, turn: Arc::default() })
    }

    pub(super) fn devices(parent: &Path) -> Vec<DeviceId> {
        let device = |folder: fs::DirEntry| {
            let used_at = folder.metadata().ok()?.modified().ok()?;
            let device: DeviceId = folder.file_name().to_str()?.parse().ok()?;
            folder.path().join(ACCOUNT).exists().then_some((used_at, device))
        };
        let mut devices: Vec<_> =
            fs::read_dir(parent).into_iter().flatten().flatten().filter_map(device).collect();
        devices.sort();
        devices.into_iter().rev().map(|(_, device)| device).collect()
    }

    pub(crate) fn remove(&self) -> io::Result<()> {
        unless_missing(fs::remove_dir_all(&self.path))
    }

    pub(super) fn remove_with_removals(&self) -> io::Result<()> {
        self.remove().and(unless_missing(fs::remove_file(&self.removals)))
    }

    /// Notes that a room is encrypted. A device without keys has no record of it.
    pub(super) fn mark(&self, room: RoomId) -> io::Result<()> {
        private().open(self.mark_of(room)).map(drop)
    }

    pub(super) fn is_marked(&self, room: RoomId) -> bool {
        self.mark_of(room).exists()
    }

    fn mark_of(&self, room: RoomId) -> PathBuf {
        self.path.join(format!("{room}.encrypted"))
    }

    pub(super) fn version(&self) -> Vec<u8> {
        fs::read(self.path.join(VERSION_FILE)).unwrap_or_default()
    }

    fn file_of(&self, name: &str) -> PathBuf {
        if name == REMOVALS { self.removals.clone() } else { self.path.join(name) }
    }

    fn write(&self, name: &str, value: &[u8]) -> Result<(), Error> {
        let path = self.file_of(name);
        write_private(&path, value)
            .map_err(|error| failure(anyhow!("can't write {}: {error}", path.display())))
    }
}

fn unless_missing(removed: io::Result<()>) -> io::Result<()> {
    removed.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// The storage and server of the [`Device`](super::Device) in a [`DeviceGuard`](super::DeviceGuard).
pub struct FolderHost {
    rest: Rest,
    folder: KeyFolder,
    lock: Option<Arc<(File, OwnedMutexGuard<()>)>>,
    announces_changes: bool,
}

impl FolderHost {
    /// One that can only read.
    pub(super) fn new(rest: Rest, folder: KeyFolder) -> Self {
        Self { rest, folder, lock: None, announces_changes: false }
    }

    /// Waits for the lock, which lasts as long as the result.
    pub(super) async fn locked(self) -> Result<Self, Error> {
        let turn = timeout(TURN, Arc::clone(&self.folder.turn).lock_owned()).await;
        let turn = turn.map_err(|_| failure(anyhow!("this process keeps its keys locked")))?;
        let file = lock_file(&self.folder.path.join(LOCK_FILE)).await.map_err(failure)?;
        Ok(Self { lock: Some(Arc::new((file, turn))), ..self })
    }

    pub(super) fn announcing_changes(self) -> Self {
        Self { announces_changes: true, ..self }
    }
}

impl Host for FolderHost {
    async fn request(&self, Request { method, path, body }: Request) -> Result<String, Error> {
        let method = method.parse().map_err(failure)?;
        let body = body.map(|body| serde_json::from_str(&body)).transpose().map_err(failure)?;
        // Boxed, so that the futures of the device stay small.
        let answer: Value = Box::pin(self.rest.fetch(method, &path, body)).await.map_err(failure)?;
        Ok(answer.to_string())
    }

    async fn load(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        let path = self.folder.file_of(name);
        match fs::read(&path) {
            Ok(value) => Ok(Some(value)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failure(anyhow!("can't read {}: {error}", path.display()))),
        }
    }

    async fn store(&self, name: &str, value: Vec<u8>) -> Result<(), Error> {
        let lock = self.lock.clone().ok_or_else(|| failure(anyhow!("the keys are not locked")))?;
        let (folder, name, announces) = (self.folder.clone(), name.to_owned(), self.announces_changes);
        let write = move || {
            // The write goes on if the caller gives up, and so must the lock.
            let _lock = lock;
            if announces {
                folder.write(VERSION_FILE, random_writer().to_string().as_bytes())?;
            }
            folder.write(&name, &value)
        };
        spawn_blocking(write).await.map_err(failure)?
    }

    #[expect(clippy::disallowed_methods, reason = "this is the device's clock")]
    fn now(&self) -> Millis {
        SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_millis() as Millis
    }
}

/// The server's refusal, or else [`Error::Unavailable`].
pub(super) fn failure(error: impl Into<anyhow::Error>) -> Error {
    let error = error.into();
    match error.downcast_ref() {
        Some(Refusal { code: Some(code), detail, .. }) => {
            Error::Refused { code: *code, message: detail.clone() }
        }
        _ => Error::Unavailable(format!("{error:#}")),
    }
}
