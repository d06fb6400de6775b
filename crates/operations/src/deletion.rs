//! Removes data: the [`erasure`] of users (with `erased_names` and `traces`), the [`retention`] of messages,
//! and deleted `rooms` with their `purge`.

mod erased_names;
pub mod erasure;
pub(crate) mod purge;
pub mod retention;
mod rooms;
mod traces;

use std::sync::Arc;

use actors::{Clock, Rooms, Users};
use search::IndexerHandle;
use store::Store;

use crate::{
    account_states::AccountStates, administrators::Administrators, audit::Audit,
    backend_events::BackendEvents, directory::Directory, jobs::JobQueue, policy::Policy, reports::Reports,
    server_rights::ServerRights,
};

/// Removes users, rooms and old messages.
pub struct Deletion {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) indexer: Option<IndexerHandle>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) policy: Policy,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) administrators: Arc<Administrators>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) reports: Arc<Reports>,
}
