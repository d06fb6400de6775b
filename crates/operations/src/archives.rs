//! Moves history in and out.
//!
//! * [`import`]: adds the users, rooms and messages of an archive, as far as they are new;
//! * [`export`]: writes the server, a room, a backend or a user's own data as an archive; `downloads`: the links for the latter.

pub(crate) mod downloads;
pub mod export;
pub mod import;

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom, Users};
use archive::ArchiveError;
use protocol::ErrorCode;
use store::{Store, rules::programs::backends::Backend};
use tokio::{runtime::Handle, sync::Semaphore};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    account_states::AccountStates,
    audit::Audit,
    backends::Backends,
    credentials::CredentialService,
    deletion::Deletion,
    directory::Directory,
    error::Error,
    file_service::{FileAccess, FileService},
    policy::Policy,
    profiles::Profiles,
    rate_limits::KeyedRateLimiter,
    room_management::RoomManagement,
    server_rights::ServerRights,
    sessions::Sessions,
    team::Team,
};

/// Fields of a body that are no content: the format has its own for them, or they mean something only on the server that wrote them.
const RESERVED_FIELDS: [&str; 10] = [
    "text",
    "files",
    "thread",
    "also_in_room",
    "mentions",
    "imported",
    "replaced",
    "mark_read",
    "command",
    "answer_id",
];

/// Imports and exports.
pub struct Archives {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) tasks: TaskTracker,
    pub(crate) policy: Policy,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) profiles: Arc<Profiles>,
    pub(crate) team: Arc<Team>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) deletion: Arc<Deletion>,
    pub(crate) room_management: Arc<RoomManagement>,
    pub(crate) backends: Arc<Backends>,
    /// A permit for each download that may run.
    pub(crate) downloads: Arc<Semaphore>,
    /// Downloads of a user's own data.
    pub(crate) downloads_by_user: KeyedRateLimiter,
}

impl Archives {
    /// Runs work on a thread of its own, where it may block and compute without delaying messages. Dropping the future cancels the work
    /// at its next `await`, and the token that it gets.
    async fn on_own_thread<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl AsyncFnOnce(&Self, &CancellationToken) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let (operations, stop) = (Arc::clone(self), CancellationToken::new());
        let _cancels = stop.clone().drop_guard();
        let run =
            move || Handle::current().block_on(stop.run_until_cancelled(Box::pin(work(&operations, &stop))));
        self.tasks.spawn_blocking(run).await?.ok_or(ArchiveError::Interrupted)?
    }

    async fn existing_backend(&self, name: &str) -> Result<Backend, Error> {
        let missing =
            || invalid(format!("there is no backend {name:?}: `rookery admin create-key` creates one"));
        self.credentials.backend_named(name).await?.ok_or_else(missing)
    }
}

/// `None` if the server keeps no files. An outage of their storage is an error, so that it does not make files look lost.
fn reachable(files: &FileAccess) -> Result<Option<Arc<FileService>>, Error> {
    if files.get().is_none() && !files.is_off() {
        return Err(unavailable("the storage for files can't be reached at the moment"));
    }
    Ok(files.get().cloned())
}

fn invalid(reason: impl ToString) -> Error {
    Error::new(ErrorCode::Invalid, reason.to_string())
}

fn unavailable(reason: impl ToString) -> Error {
    Error::new(ErrorCode::Unavailable, reason.to_string())
}

impl From<ArchiveError> for Error {
    fn from(error: ArchiveError) -> Self {
        invalid(error)
    }
}
