//! What all handlers of the REST API share.

use std::{
    ops::Deref,
    sync::{Arc, LazyLock},
};

use actors::{Clock, Rooms, SecureRandom, Users, users::SignOutScope};
use axum::body::Bytes;
use integrations::Integrations;
use protocol::{CloseCode, UserId};
use search::{Finder, IndexerHandle};
use store::{Store, strangers::StrangerLimits};
use telemetry::Tracer;
use tokio_util::task::TaskTracker;

use crate::{
    auth::Auth,
    file_service::FileAccess,
    key_service::KeyService,
    mail::Mailer,
    rest::{
        advice::{ConnectAdvice, Sockets},
        health::Health,
        rates::RateLimiters,
        settings::RestSettings,
    },
};

/// What the REST API needs.
#[derive(Clone)]
pub struct RestParts {
    /// The database.
    pub store: Arc<dyn Store>,
    /// Handle to all rooms.
    pub rooms: Rooms,
    /// Handle to all connected users.
    pub users: Users,
    /// Authenticates users.
    pub auth: Arc<Auth>,
    /// Queues mails to users; `None` if this server has no mail server.
    pub mailer: Option<Mailer>,
    /// Files of users.
    pub files: FileAccess,
    /// Search in messages; `None` if this server has none.
    pub search: Option<MessageSearch>,
    /// Webhooks, commands and previews of links.
    pub integrations: Integrations,
    /// The wall clock.
    pub clock: Arc<dyn Clock>,
    /// Source of ids and secrets.
    pub random: Arc<dyn SecureRandom>,
    /// Whether the server has started and is ready; the node sets it.
    pub health: Health,
    /// Chooses the server that a client should connect to.
    pub advise: ConnectAdvice,
    /// The sockets of all servers that may be chosen.
    pub sockets: Sockets,
    /// Traces requests.
    pub tracer: Tracer,
    /// Runs requests that change something. The node waits for them before it stops.
    pub tasks: TaskTracker,
    /// Settings from the configuration.
    pub settings: RestSettings,
}

/// Search in messages.
#[derive(Clone)]
pub struct MessageSearch {
    /// Answers queries.
    pub finder: Finder,
    /// Fills the index.
    pub indexer: IndexerHandle,
}

pub(crate) struct RestContext {
    pub(crate) parts: RestParts,
    pub(crate) rates: RateLimiters,
    pub(crate) stranger_limits: StrangerLimits,
    pub(crate) keys: KeyService,
    /// Held while a commit waits for `commit_checks`, or has it.
    pub(crate) waiting_commits: tokio::sync::Semaphore,
    /// Held while a commit is checked.
    pub(crate) commit_checks: Arc<tokio::sync::Semaphore>,
    /// Held while an account is created with an invitation to the server, so that its uses are counted exactly.
    pub(crate) server_invites: tokio::sync::Mutex<()>,
    /// Held while the pinned messages of a room change.
    pub(crate) pins: tokio::sync::RwLock<()>,
    /// Held while a report is made, so that those of its reporter are counted exactly.
    pub(crate) reporting: tokio::sync::Mutex<()>,
    /// Held while a large payload of a sender is converted.
    pub(crate) conversions: Arc<tokio::sync::Mutex<()>>,
    /// A permit for each of GitHub's huge payloads that is in memory.
    pub(crate) huge_payloads: tokio::sync::Semaphore,
    /// The OpenAPI document, encoded once.
    /// Made at the first request, because few servers ever get one.
    pub(crate) openapi: LazyLock<Bytes, Box<dyn FnOnce() -> Bytes + Send>>,
}

/// The state of all handlers.
pub(crate) type Rest = Arc<RestContext>;

impl RestContext {
    /// After sign-ins have ended: closes their sockets, and tells the user's encrypted rooms.
    pub(crate) async fn finish_sign_out(&self, user: UserId, which: SignOutScope) {
        self.users.sign_out(user, which, CloseCode::SignedOut);
        self.keys.announce_changes(user).await;
    }
}

impl Deref for RestContext {
    type Target = RestParts;

    fn deref(&self) -> &RestParts {
        &self.parts
    }
}
