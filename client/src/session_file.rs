//! A sign-in that is kept in a file, so that later processes are signed in, too.
//!
//! Several processes may use the file at once. Each refresh token is valid once, and its reuse ends the sign-in; so only the
//! holder of a lock refreshes, and the others read what it got.
//!
//! ```no_run
//! use rookery_client::{Rest, SessionFile, net::Server};
//!
//! # async fn run() -> anyhow::Result<()> {
//! let file = SessionFile::new("session.json");
//! let rest = match file.load()? {
//!     Some(rest) => rest,
//!     None => {
//!         let server = Server::new("https://chat.example.org")?;
//!         let rest = Rest::new(server).sign_in("ada", "correct horse battery").await?;
//!         file.save(&rest)?;
//!         rest
//!     }
//! };
//! # Ok(())
//! # }
//! ```

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use protocol::{DeviceId, UserId};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use crate::{
    net::Server,
    rest::{Person, Rest, SignedIn},
};

/// Longest wait for another process that holds a lock.
const LOCK: Duration = Duration::from_secs(35);
/// Between two attempts to get the lock.
const LOCK_POLL: Duration = Duration::from_millis(50);
/// A larger file is not a session.
const FILE_BYTES: u64 = 64 * 1024;

/// The file of one sign-in. Only its owner can read it. Cheap to clone.
#[derive(Debug, Clone)]
pub struct SessionFile {
    path: PathBuf,
}

/// What the file contains.
#[derive(Serialize, Deserialize)]
struct StoredSession {
    server: String,
    user: UserId,
    name: String,
    device: DeviceId,
    access_token: String,
    refresh_token: Option<String>,
}

impl SessionFile {
    /// The session in this file. Its folder has to exist, the file need not.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into() }
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Requests with the stored sign-in; `None` if there is no file. Their refreshed tokens are written into it.
    ///
    /// # Errors
    /// When the file can't be read, or is not a session.
    pub fn load(&self) -> Result<Option<Rest>> {
        let Some((server, session)) = self.read()? else { return Ok(None) };
        let rest = Rest::new(Server::new(&server)?).signed_in(session);
        rest.credentials().keep_in(self.clone());
        Ok(Some(rest))
    }

    /// The server's URL and the sign-in.
    pub(crate) fn read(&self) -> Result<Option<(String, SignedIn)>> {
        match fs::metadata(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Ok(file) => {
                ensure!(file.len() <= FILE_BYTES, "{} is not a session", self.path.display());
            }
            Err(error) => return Err(error).with_context(|| format!("can't read {}", self.path.display())),
        }
        let text = fs::read(&self.path).with_context(|| format!("can't read {}", self.path.display()))?;
        let stored: StoredSession = serde_json::from_slice(&text)
            .with_context(|| format!("{} is not a session: remove it, and sign in", self.path.display()))?;
        let StoredSession { server, user: id, name, device, access_token, refresh_token } = stored;
        let session = SignedIn { user: Person { id, name }, device, access_token, refresh_token };
        Ok(Some((server, session)))
    }

    /// Writes the sign-in of `rest` into the file, now and whenever its tokens are refreshed.
    ///
    /// # Errors
    /// When it can't be written, or has the session of another user, which would stay valid with its keys: sign that user out, and
    /// [`remove`](Self::remove) the file first. After an error, the file has its earlier content.
    ///
    /// # Panics
    /// When `rest` is not signed in.
    pub fn save(&self, rest: &Rest) -> Result<()> {
        if let Ok(Some((_, SignedIn { user, .. }))) = self.read() {
            ensure!(
                user.id == rest.session().user.id,
                "{} has the session of {}: sign that user out, and remove the file",
                self.path.display(),
                user.name
            );
        }
        self.write(rest.server(), rest.current_session())?;
        rest.credentials().keep_in(self.clone());
        Ok(())
    }

    pub(crate) fn write(&self, server: &Server, session: SignedIn) -> Result<()> {
        let stored = StoredSession {
            server: server.url(),
            user: session.user.id,
            name: session.user.name,
            device: session.device,
            access_token: session.access_token,
            refresh_token: session.refresh_token,
        };
        let text = serde_json::to_vec(&stored)?;
        write_private(&self.path, &text).with_context(|| format!("can't write {}", self.path.display()))
    }

    /// Removes the file. Does not end the sign-in.
    ///
    /// # Errors
    /// When it can't be removed.
    pub fn remove(&self) -> Result<()> {
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                Err(error).with_context(|| format!("can't remove {}", self.path.display()))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    /// Requests with a newer access token than that of `used`: the one in the file, if another process has refreshed
    /// meanwhile, or else a new one, which the file has before this returns.
    ///
    /// # Errors
    /// When the server refuses or is unreachable, the file can't be written, or another process keeps it locked.
    pub async fn refresh(&self, used: &Rest) -> Result<Rest> {
        used.credentials().keep_in(self.clone());
        used.refreshed(&used.session().access_token).await
    }

    /// Waits for the lock, which ends when the file is closed.
    pub(crate) async fn lock(&self) -> Result<File> {
        lock_file(&beside(&self.path, "lock")).await
    }
}

/// Waits for the lock of a file, which ends when the result is dropped.
pub(crate) async fn lock_file(path: &Path) -> Result<File> {
    let file = private().open(path).with_context(|| format!("can't open {}", path.display()))?;
    let deadline = Instant::now() + LOCK;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) if Instant::now() < deadline => sleep(LOCK_POLL).await,
            Err(TryLockError::WouldBlock) => {
                anyhow::bail!("another process keeps {} locked", path.display())
            }
            Err(TryLockError::Error(error)) => return Err(error.into()),
        }
    }
}

/// The path with another ending after its own one: files that differ only in that have no lock in common.
pub(crate) fn beside(path: &Path, ending: &str) -> PathBuf {
    let mut path = path.as_os_str().to_owned();
    path.push(".");
    path.push(ending);
    path.into()
}

/// Opens files that only their owner can read.
pub(crate) fn private() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Replaces a file as a whole: after a crash it has either its old content or the new one.
pub(crate) fn write_private(path: &Path, content: &[u8]) -> io::Result<()> {
    let new = beside(path, "new");
    // An old file could have other rights.
    match fs::remove_file(&new) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    let mut file = private().create_new(true).open(&new)?;
    file.write_all(content)?;
    file.sync_all()?;
    fs::rename(&new, path)?;
    // The new name is durable when its folder is.
    #[cfg(unix)]
    if let Some(folder) = path.parent() {
        let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
        File::open(folder)?.sync_all()?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signed_in(access_token: &str) -> Rest {
        let user = Person { id: UserId::from_u128(1), name: "ada".to_owned() };
        let (access_token, refresh_token) = (access_token.to_owned(), Some("r".to_owned()));
        let session = SignedIn { user, device: DeviceId::from_u128(2), access_token, refresh_token };
        Rest::new(Server::at("http://127.0.0.1:9/chat").unwrap()).signed_in(session)
    }

    #[test]
    fn only_the_same_user_replaces_a_stored_session() {
        let folder = tempfile::tempdir().unwrap();
        let file = SessionFile::new(folder.path().join("session.json"));
        for token in ["first", "second"] {
            file.save(&signed_in(token)).unwrap();
        }
        let (ada, user) = (signed_in("third"), Person { id: UserId::from_u128(3), name: "bob".to_owned() });
        let bob = ada.clone().signed_in(SignedIn { user, ..ada.current_session() });
        assert!(file.save(&bob).unwrap_err().to_string().contains("the session of ada"));
        assert_eq!(file.load().unwrap().unwrap().session().access_token, "second");
    }

    #[test]
    fn a_sign_in_is_read_as_it_was_written_and_only_by_its_owner() {
        let folder = tempfile::tempdir().unwrap();
        let file = SessionFile::new(folder.path().join("session.json"));
        assert!(file.load().unwrap().is_none());
        file.save(&signed_in("first")).unwrap();
        file.save(&signed_in("second")).unwrap();
        let read = file.load().unwrap().unwrap();
        assert_eq!(read.session().access_token, "second");
        assert_eq!(read.server().url(), "http://127.0.0.1:9/chat");
        #[cfg(unix)]
        {
            use std::os::unix::fs::PermissionsExt;
            let mode = fs::metadata(file.path()).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
        }
        file.remove().unwrap();
        assert!(file.load().unwrap().is_none());
    }

    #[test]
    fn a_damaged_file_is_an_error_that_says_what_to_do() {
        let folder = tempfile::tempdir().unwrap();
        let file = SessionFile::new(folder.path().join("session.json"));
        fs::write(file.path(), "{").unwrap();
        assert!(file.load().unwrap_err().to_string().contains("remove it, and sign in"));
    }

    #[tokio::test]
    async fn a_process_takes_the_token_that_another_one_has_got() {
        let folder = tempfile::tempdir().unwrap();
        let file = SessionFile::new(folder.path().join("session.json"));
        file.save(&signed_in("newer")).unwrap();
        // No server answers at this address: a request would fail.
        let refreshed = file.refresh(&signed_in("older")).await.unwrap();
        assert_eq!(refreshed.session().access_token, "newer");
    }
}
