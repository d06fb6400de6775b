//! What all operations share.

use std::{
    ops::Deref,
    sync::{Arc, OnceLock, Weak, atomic::AtomicBool},
    time::Duration,
};

use actors::{Clock, Rooms, SecureRandom, Users};
use identity::{oidc::Provider, passkeys::RelyingParty};
use protocol::{Millis, UserId, limits::Rate};
use search::IndexerHandle;
use store::{
    Store,
    rules::removal::retention::RetentionPolicy,
    traits::documents::{Record, Records},
};
use tokio::sync::{Mutex, Semaphore};
use tokio_util::task::TaskTracker;

use crate::{
    auth::Auth,
    error::Error,
    jobs::JobQueue,
    key_service::{KeyService, limits::KeyLimits},
    mail::Mailer,
    rate_limits::KeyedRateLimiter,
    server::{
        health::HealthSource,
        provider_observations::ProviderObservations,
        settings::{AdministrationCache, Allowed, Registration},
        usage_counter::UsageCounter,
    },
};

/// Users who download their data from one server at the same time. Each download reads all their rooms. Further ones are refused.
const DOWNLOADS: usize = 4;

/// What the operator has configured.
#[derive(Debug, Clone)]
pub struct Policy {
    /// The URL under which users reach the server, for links. It has no slash at the end.
    pub public_url: String,
    /// Who may create an account; `None` leaves that to the administrators.
    pub registration: Option<Registration>,
    /// Whether other machines can reach the server. Then it admits only invited people until somebody chooses otherwise.
    pub is_reachable_by_others: bool,
    /// Whether users can sign in without an identity provider: with a password or a passkey.
    pub passwords: bool,
    /// How long a user whom no identity provider confirms stays active.
    pub provider_grace: Millis,
    /// The users with the role [`Limited`](crate::AdminRole::Limited).
    pub administrators: Vec<UserId>,
    /// Who may create bots; `None` leaves that to the administrators.
    pub bot_creators: Option<Allowed>,
    /// The retention of rooms that have none of their own.
    pub retention: RetentionPolicy,
    /// Days after which a deleted room is purged, unless it belongs to a backend.
    pub deleted_room_days: u32,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            public_url: "http://127.0.0.1:8080".into(),
            registration: None,
            is_reachable_by_others: false,
            passwords: true,
            provider_grace: 7 * 24 * 60 * 60_000,
            administrators: Vec::new(),
            bot_creators: None,
            retention: RetentionPolicy::default(),
            deleted_room_days: 30,
        }
    }
}

/// What operations work with.
pub struct OperationParts {
    /// The database.
    pub store: Arc<dyn Store>,
    /// Handle to all rooms.
    pub rooms: Rooms,
    /// Handle to all connected users.
    pub users: Users,
    /// Checks passwords, and issues tokens.
    pub auth: Arc<Auth>,
    /// Queues mails to users; `None` if this server has no mail server.
    pub mailer: Option<Mailer>,
    /// The identity providers.
    pub providers: Vec<Provider>,
    /// Fills the search index; `None` if this server has none.
    pub indexer: Option<IndexerHandle>,
    /// The wall clock.
    pub clock: Arc<dyn Clock>,
    /// Source of ids and secrets.
    pub random: Arc<dyn SecureRandom>,
    /// Runs work that outlasts its request. The node waits for it before it stops.
    pub tasks: TaskTracker,
    /// What the operator has configured.
    pub policy: Policy,
}

/// All operations. A server has one. Every method fails when the store does; its documentation names the other errors.
pub struct Operations {
    parts: OperationParts,
    /// For work that outlasts its request.
    pub(crate) this: Weak<Self>,
    pub(crate) keys: KeyService,
    pub(crate) key_limits: KeyLimits,
    /// Background work.
    pub jobs: JobQueue,
    pub(crate) rates: RateLimiters,
    /// `None` if browsers offer no passkeys at the public URL.
    pub(crate) relying_party: Option<RelyingParty>,
    pub(crate) administration_cache: AdministrationCache,
    /// [`Policy::is_reachable_by_others`], or a request has come through a proxy that the configuration does not name.
    pub(crate) is_reachable_by_others: AtomicBool,
    pub(crate) provider_observations: ProviderObservations,
    /// The uptime at the last search for the users of removed providers, and those whom it could not rule out.
    pub(crate) possibly_without_provider: Mutex<Option<(Duration, Arc<[UserId]>)>>,
    pub(crate) usage: UsageCounter,
    pub(crate) health_source: OnceLock<Weak<dyn HealthSource>>,
    /// Held while an account is created with an invitation to the server, so that its uses are counted exactly.
    pub(crate) server_invites: Mutex<()>,
    /// Held while a new record is stored and counted, so that simultaneous requests don't refuse each other.
    pub(crate) counting: Mutex<()>,
    /// A permit for each of the [`DOWNLOADS`].
    pub(crate) downloads: Arc<Semaphore>,
}

pub(crate) struct RateLimiters {
    /// Entries in the activity log by clients that are not signed in, all together. Further ones are only logged as a warning.
    pub(crate) anonymous_audit: KeyedRateLimiter,
    /// Requests for a password reset, by the client's network.
    pub(crate) mails_by_network: KeyedRateLimiter,
    /// Mails to confirm an e-mail address, by the user who asks.
    pub(crate) mails_by_user: KeyedRateLimiter,
    /// The same, by the recipient. Password resets don't count, because that would reveal whether an account has this address.
    pub(crate) mails_to_address: KeyedRateLimiter,
    /// Mails to reset a password, by the account.
    pub(crate) resets_of_user: KeyedRateLimiter,
    /// New bots, webhooks and commands, by user.
    pub(crate) integrations: KeyedRateLimiter,
    /// Invitations and test mails that an administrator sends, by that user.
    pub(crate) mails_by_administrator: KeyedRateLimiter,
    /// Links to the server, by the user who creates them. Administrators have no such limit.
    pub(crate) server_invites: KeyedRateLimiter,
    /// Downloads of a user's own data, by that user.
    pub(crate) downloads: KeyedRateLimiter,
}

impl Operations {
    /// Jobs are stored from now on, and carried out by [`Self::run_jobs`].
    pub fn new(parts: OperationParts) -> Arc<Self> {
        let OperationParts { store, rooms, clock, random, .. } = &parts;
        let one_every =
            |seconds, burst| KeyedRateLimiter::one_every(Duration::from_secs(seconds), burst, clock.clone());
        let rates = RateLimiters {
            anonymous_audit: KeyedRateLimiter::new(Rate { per_second: 1, burst: 600 }, clock.clone()),
            mails_by_network: one_every(60, 10),
            mails_by_user: one_every(600, 5),
            mails_to_address: one_every(600, 3),
            resets_of_user: one_every(600, 3),
            mails_by_administrator: one_every(10, 500),
            server_invites: one_every(60 * 60, 20),
            downloads: one_every(60 * 60, 3),
            integrations: one_every(24 * 60 * 60 / 200, 200),
        };
        let keys = KeyService::new(store.clone(), rooms.clone(), clock.clone());
        let jobs = JobQueue::new(store.clone(), clock.clone(), random.clone());
        let key_limits = KeyLimits::new(clock);
        let operations = Arc::new_cyclic(|this| Self {
            this: this.clone(),
            relying_party: RelyingParty::at(&parts.policy.public_url),
            is_reachable_by_others: parts.policy.is_reachable_by_others.into(),
            parts,
            keys,
            key_limits,
            jobs,
            rates,
            administration_cache: AdministrationCache::default(),
            provider_observations: ProviderObservations::default(),
            possibly_without_provider: Mutex::default(),
            usage: UsageCounter::default(),
            health_source: OnceLock::new(),
            server_invites: Mutex::default(),
            counting: Mutex::default(),
            downloads: Arc::new(Semaphore::new(DOWNLOADS)),
        });
        operations.audit_room_changes();
        operations
    }

    /// The stored records of one type.
    pub fn records<R: Record>(&self) -> Records<'_, R> {
        Records::new(&*self.store)
    }

    /// Stores a new record, unless `check` refuses the records of its parent, which include the new one. Because the record counts while
    /// it is checked, simultaneous requests can't exceed a limit together, even on several servers. `false` if its key exists.
    pub async fn create_within_limit<R: Record>(
        &self,
        record: &R,
        check: impl FnOnce(&[R]) -> Result<(), Error>,
    ) -> Result<bool, Error> {
        let (records, _turn) = (self.records::<R>(), self.counting.lock().await);
        if !records.create(record).await? {
            return Ok(false);
        }
        let checked = records.list(record.key().0).await.map_err(Error::from).and_then(|all| check(&all));
        if checked.is_err() {
            records.delete(record.key()).await?;
        }
        checked.map(|()| true)
    }

    /// The user whose quotas an account uses: the owner of a bot, or else the account itself.
    pub async fn quota_holder(&self, account: UserId) -> Result<UserId, Error> {
        Ok(store::rules::programs::bots::quota_holder(&*self.store, account).await?)
    }
}

impl Deref for Operations {
    type Target = OperationParts;

    fn deref(&self) -> &OperationParts {
        &self.parts
    }
}
