//! Rooms that are encrypted end to end. The crate `rookery-encryption` has the cryptography and decides about keys; this module gives
//! it a folder and a server, and calls it for a [`Client`](crate::Client).
//!
//! * `host`: the folder with its lock, and requests;
//! * `sealing`: seals queued messages;
//! * `opening`: decrypts entries; `frames`: those in events;
//! * `syncing`: follows changes of keys.

mod frames;
mod host;
mod opening;
mod sealing;
mod syncing;

use std::{
    collections::HashSet,
    fmt,
    ops::{Deref, DerefMut},
    path::Path,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use anyhow::{Context, Result};
pub use encryption::{
    Access, AccountStatus, Device, Draft, Error as EncryptionError, Evidence, PersonStatus, RoomStatus,
    SignOutProgress, Standing,
};
use futures_util::FutureExt;
use protocol::{Body, DeviceId, RoomId, Seq};
use serde_json::{Value, json};
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};

pub use self::{
    host::FolderHost,
    opening::{EntryState, OpenedEntry},
};
pub(crate) use self::{host::KeyFolder, sealing::lasting_refusal};
use crate::{
    backoff::ReconnectBackoff,
    builder::random_writer,
    rest::{HttpMethod, Rest},
    shared::ClientShared,
};

/// Upper bounds of the wait after a first attempt without keys or server, and after any.
const WAITS: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(30));

/// The keys of one sign-in, for [`ClientBuilder::encryption`](crate::ClientBuilder::encryption). Cheap to clone.
#[derive(Clone)]
pub struct Encryption(Arc<EncryptionShared>);

struct EncryptionShared {
    rest: Rest,
    device: DeviceId,
    folder: KeyFolder,
    /// Rooms of which the folder has said that they are encrypted.
    encrypted: Mutex<HashSet<RoomId>>,
    /// The application has released the device.
    released: Notify,
    /// A client has looked for new keys.
    synced: watch::Sender<()>,
}

impl fmt::Debug for Encryption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Encryption").field("device", &self.0.device).finish_non_exhaustive()
    }
}

impl Encryption {
    /// Keeps the keys of this sign-in in a subfolder of `folder`, which only its owner can read. Several processes may use it at once.
    /// It is deleted when the server says that the session was revoked, and stays after an expiry or a restore: see
    /// [`Self::stored_devices`]. One file without secrets always stays, so that the next sign-in knows who was removed from rooms.
    ///
    /// # Errors
    /// When the folder can't be created.
    ///
    /// # Panics
    /// When `rest` is not signed in.
    pub fn new(rest: &Rest, folder: impl AsRef<Path>) -> Result<Self> {
        let device = rest.credentials().device()?;
        let path = folder.as_ref();
        let folder = KeyFolder::create(path, rest.session().user.id, device)
            .with_context(|| format!("can't create a folder in {}", path.display()))?;
        rest.credentials().set_key_folder(folder.clone());
        Ok(Self(Arc::new(EncryptionShared {
            rest: rest.clone(),
            device,
            folder,
            encrypted: Mutex::default(),
            released: Notify::new(),
            synced: watch::Sender::new(()),
        })))
    }

    /// The devices that have keys in `folder`, the one that was used last first, for [`Rest::sign_in_resuming`].
    pub fn stored_devices(folder: impl AsRef<Path>) -> Vec<DeviceId> {
        KeyFolder::devices(folder.as_ref())
    }

    /// Locks the keys for an operation, as in `encryption.device().await?.create_keys().await?`. Don't keep the guard: until it is
    /// dropped, no client of this sign-in can read or write in encrypted rooms.
    ///
    /// # Errors
    /// When the folder is gone, or stays locked.
    pub async fn device(&self) -> Result<DeviceGuard, EncryptionError> {
        let host = self.host().locked().await?.announcing_changes();
        Ok(DeviceGuard { device: self.device_on(host), encryption: self.clone() })
    }

    /// Whether a room is encrypted. Asks the server, unless this device has ever known it as encrypted.
    ///
    /// # Errors
    /// As [`Rest::fetch`].
    pub async fn is_encrypted(&self, room: RoomId) -> Result<bool> {
        if !self.is_known_encrypted(room) {
            let found: Value = self.rest().fetch(HttpMethod::GET, &format!("/v1/rooms/{room}"), None).await?;
            if found["encrypted"] == true {
                self.remember_encrypted(room);
            }
        }
        Ok(self.is_known_encrypted(room))
    }

    /// Whether this device has ever known a room as encrypted.
    pub fn is_known_encrypted(&self, room: RoomId) -> bool {
        if self.encrypted().contains(&room) {
            return true;
        }
        // Reading one record needs no lock, and never waits. One that is unreadable must not lead to a message in the clear.
        let recorded = self.device_on(self.host()).is_encrypted(room).now_or_never();
        if recorded == Some(Ok(true)) || self.0.folder.is_marked(room) {
            self.encrypted().insert(room);
            return true;
        }
        recorded != Some(Ok(false))
    }

    /// Never writes in the clear in this room again, whatever the server says later. Call it before you show a lock.
    pub fn remember_encrypted(&self, room: RoomId) {
        if self.encrypted().insert(room)
            && let Err(error) = self.0.folder.mark(room)
        {
            tracing::warn!(%room, %error, "can't store that the room is encrypted");
        }
    }

    /// Seals a body to send it by REST. After `stale_keys`, seal it again with `refresh`; without an answer, repeat the same bytes.
    ///
    /// # Errors
    /// As [`Device::seal`].
    pub async fn seal(&self, room: RoomId, draft: &Draft, refresh: bool) -> Result<Body, EncryptionError> {
        Box::pin(self.lock().await?.seal(room, draft, refresh)).await
    }

    /// The versions of a message that this device can read, for [`Self::report`].
    ///
    /// # Errors
    /// As [`Device::evidence`].
    pub async fn evidence(&self, room: RoomId, seq: Seq) -> Result<Vec<Evidence>, EncryptionError> {
        Box::pin(self.lock().await?.evidence(room, seq)).await
    }

    /// Reports a message. The server and the administrators can then read these versions of it, and open their files.
    ///
    /// # Errors
    /// As [`Rest::fetch`].
    pub async fn report(&self, room: RoomId, seq: Seq, reason: &str, versions: &[Evidence]) -> Result<()> {
        let keys = versions.iter().filter_map(|one| Some(json!({ "seq": one.seq, "key": one.key? })));
        let request = json!({ "reason": reason, "keys": keys.collect::<Vec<_>>() });
        let path = format!("/v1/rooms/{room}/entries/{seq}/report");
        self.rest().fetch::<Value>(HttpMethod::POST, &path, Some(request)).await.map(drop)
    }

    /// Ends the sign-in, and deletes its keys and the user's file of removals.
    ///
    /// # Errors
    /// As [`Rest::fetch`], and when the keys can't be deleted.
    pub async fn end_sign_in(&self) -> Result<()> {
        self.rest().fetch::<Value>(HttpMethod::DELETE, "/v1/sessions/current", None).await?;
        self.0.folder.remove_with_removals().context("can't delete the keys")
    }

    pub(crate) fn rest(&self) -> &Rest {
        &self.0.rest
    }

    /// Waits between attempts that lack keys or the server. Make it before the first attempt, so that no change is missed.
    pub(crate) fn retries(&self) -> KeyRetries {
        KeyRetries { backoff: random_backoff(WAITS), synced: self.0.synced.subscribe() }
    }

    /// The device for this crate's own calls, which other clients need not learn of.
    async fn lock(&self) -> Result<Device<FolderHost>, EncryptionError> {
        Ok(self.device_on(self.host().locked().await?))
    }

    fn host(&self) -> FolderHost {
        FolderHost::new(self.rest().clone(), self.0.folder.clone())
    }

    fn device_on(&self, host: FolderHost) -> Device<FolderHost> {
        Device::new(host, self.rest().session().user.id, self.0.device)
    }

    fn encrypted(&self) -> MutexGuard<'_, HashSet<RoomId>> {
        self.0.encrypted.lock().expect("no holder panics")
    }
}

/// Exclusive access to the [`Device`], from [`Encryption::device`]. Afterwards, running clients follow what has changed.
pub struct DeviceGuard {
    device: Device<FolderHost>,
    encryption: Encryption,
}

impl Deref for DeviceGuard {
    type Target = Device<FolderHost>;

    fn deref(&self) -> &Self::Target {
        &self.device
    }
}

impl DerefMut for DeviceGuard {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.device
    }
}

impl Drop for DeviceGuard {
    fn drop(&mut self) {
        self.encryption.0.released.notify_one();
    }
}

/// See [`Encryption::retries`].
pub(crate) struct KeyRetries {
    backoff: ReconnectBackoff,
    synced: watch::Receiver<()>,
}

impl KeyRetries {
    /// Waits for a growing time, or until keys may have arrived.
    pub(crate) async fn wait(&mut self) {
        _ = timeout(self.backoff.wait(), self.synced.changed()).await;
    }
}

fn random_backoff(bounds: (Duration, Duration)) -> ReconnectBackoff {
    ReconnectBackoff::new(bounds, random_writer().as_u128() as u64)
}

/// Does a client's work in encrypted rooms, beside its connection: other rooms never wait for it.
pub(crate) async fn run(shared: Arc<ClientShared>, encryption: Encryption) {
    tokio::select! {
        never = sealing::run(&shared, &encryption) => match never {},
        never = frames::run(&shared, &encryption) => match never {},
        never = syncing::run(&shared, &encryption) => match never {},
        never = syncing::watch_folder(&shared, &encryption) => match never {},
        _ = shared.until(|state| state.ending()) => {}
    }
}
