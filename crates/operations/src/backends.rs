//! What the backend of another product does with its API key. Each operation can be repeated, also at the same time on several servers.
//!
//! Users and rooms are named by the product's own ids, from which [`Backend`] derives ours. So no request can name anything that was not
//! made through its backend.
//!
//! * `keys`: what administrators do; `settings`, `hooks` and `cursors`; `users`, with `sessions`; `rooms`, with `members` and `staff`;
//! * `messages`, with `attachments`; `lists`: users, rooms, members and messages;
//! * `push`: devices, and credentials for notifying them.

mod attachments;
mod cursors;
mod hooks;
mod keys;
mod lists;
mod members;
mod messages;
mod push;
mod rooms;
mod sessions;
mod settings;
mod staff;
mod users;

use std::{net::IpAddr, ops::Deref, sync::Arc};

use actors::{Clock, Rooms, SecureRandom, Users};
use protocol::ErrorCode;
use store::{
    Store,
    rules::programs::backends::{Backend, DataObject, KeyId},
};

pub use self::{
    attachments::Attachments,
    keys::{KeyWish, NewKey},
    lists::RoomMember,
    messages::{MessageChange, NewMessage},
    rooms::{BackendRoom, RoomChange, UnreadRoom},
    users::{BackendUser, UserChange},
};
use crate::{
    account_states::AccountStates, audit::Audit, backend_events::BackendEvents,
    credentials::CredentialService, deletion::Deletion, directory::Directory, error::Error, jobs::JobQueue,
    principal::Principal, quotas::Quotas, room_access::AccessChecks, room_management::RoomManagement,
    server_rights::ServerRights, usage::Usage, validate::Validator,
};

/// Most bytes of `data` and of `trusted` of a user or room, as JSON.
const DATA_BYTES: usize = 4 * 1024;

/// A backend whose key has been checked for the route.
#[derive(Debug, Clone)]
pub struct BackendCaller {
    /// The backend.
    pub backend: Arc<Backend>,
    /// The key that it has used.
    pub key: KeyId,
    /// Its IP address.
    pub address: IpAddr,
}

impl BackendCaller {
    /// The activity log shows a backend as its system user.
    fn principal(&self) -> Principal {
        Principal::User(self.id.system_user(), self.address)
    }
}

impl Deref for BackendCaller {
    type Target = Backend;

    fn deref(&self) -> &Backend {
        &self.backend
    }
}

/// Others would read what a user writes into `data`, although the message hook has not seen it.
fn refuse_unchecked_data(backend: &Backend) -> Result<(), Error> {
    let reason = "only the backend can write `data` while it has a message hook";
    backend.message_hook.as_ref().map_or(Ok(()), |_| Err(Error::new(ErrorCode::Forbidden, reason)))
}

impl Validator {
    pub(crate) fn own_data(&mut self, field: &'static str, data: Option<&DataObject>) {
        let bytes = serde_json::to_vec(&data).map_or(usize::MAX, |json| json.len());
        self.require(bytes <= DATA_BYTES, field, "must have at most 4 KiB");
    }
}

/// What backends do with their API keys.
pub struct Backends {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) room_access: Arc<AccessChecks>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) usage: Arc<Usage>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) deletion: Arc<Deletion>,
    pub(crate) room_management: Arc<RoomManagement>,
}
