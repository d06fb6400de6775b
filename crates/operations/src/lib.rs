//! What users and operators can do outside a WebSocket session. Each operation exists once, as a method that applies the rules and writes
//! the activity log. One that is not told who is acting relies on the permission of its route. This crate knows nothing of HTTP.
//!
//! The operations are divided into *subjects*, such as [`accounts`] or [`drafts`]. A subject is a module with one type, which holds only what it
//! uses. [`Operations::new`] creates them from the lowest to the highest. Each can hold only those before it, so their calls run one way.
//!
//! The other modules are what subjects are built from:
//!
//! * `policy`: what the operator has configured; `principal`: who is acting; `error`: why an operation fails; [`validate`]; [`rate_limits`];
//! * [`receivers`]: the programs that the server calls;
//! * [`credentials`]: passwords and tokens; `key_store`: public keys and MLS commits; [`file_service`]: uploaded files;
//! * [`mail`]: the outgoing queue; [`digest`]: mails about unread messages; [`jobs`]: background work, which `job_runner` carries out.
//!
//! ```text
//!   REST ──────────┐                 ┌──▶ store
//!   rookery admin ─┼──▶ subjects ────┼──▶ rooms and users (actors)
//!   job queue ─────┘                 └──▶ mail, search index
//! ```

pub mod account_states;
pub mod accounts;
pub mod administration;
pub mod administrators;
pub mod archives;
pub mod audit;
pub mod backend_events;
pub mod backends;
pub mod bots;
pub mod credentials;
pub mod deletion;
pub mod digest;
pub mod directory;
pub mod drafts;
pub mod encrypted_rooms;
mod error;
pub mod file_grants;
pub mod file_service;
pub mod inspection;
mod job_runner;
pub mod jobs;
mod key_store;
pub mod link_previews;
pub mod links;
pub mod mail;
pub mod messages;
pub mod notices;
pub mod notifications;
pub mod people;
mod policy;
pub mod preferences;
mod principal;
pub mod profiles;
mod progress;
pub mod provider_sessions;
pub mod quotas;
pub mod rate_limits;
pub mod receivers;
pub mod reports;
pub mod restore;
pub mod room_access;
pub mod room_lists;
pub mod room_management;
pub mod scheduled;
pub mod search_names;
pub mod server_rights;
pub mod sessions;
pub mod sign_in;
#[cfg(test)]
mod stored_documents;
pub mod streamed;
pub mod team;
pub mod usage;
pub mod validate;

use std::{sync::Arc, time::Duration};

use actors::{Clock, Rooms, SecureRandom, Users};
use identity::{oidc::Provider, passkeys::RelyingParty};
use search::IndexerHandle;
use store::{Store, rules::people::strangers::StrangerLimits};
use tokio::sync::{Mutex, Semaphore};
use tokio_util::task::TaskTracker;

use self::{
    account_states::AccountStates,
    accounts::Accounts,
    administration::Administration,
    administrators::Administrators,
    archives::{Archives, downloads::DOWNLOADS},
    audit::Audit,
    backend_events::BackendEvents,
    backends::Backends,
    bots::Bots,
    credentials::CredentialService,
    deletion::Deletion,
    directory::Directory,
    drafts::Drafts,
    encrypted_rooms::Encryption,
    file_grants::FileGrants,
    inspection::Inspection,
    jobs::JobQueue,
    key_store::{KeyStore, limits::KeyLimits},
    link_previews::LinkPreviews,
    links::Links,
    mail::Mailer,
    messages::Messages,
    notices::Notices,
    notifications::Notifications,
    people::People,
    preferences::Preferences,
    profiles::Profiles,
    provider_sessions::ProviderSessions,
    quotas::Quotas,
    rate_limits::KeyedRateLimiter,
    reports::Reports,
    restore::Restorer,
    room_access::AccessChecks,
    room_lists::RoomLists,
    room_management::RoomManagement,
    scheduled::Scheduler,
    search_names::SearchNames,
    server_rights::ServerRights,
    sessions::Sessions,
    sign_in::SignIns,
    streamed::Streams,
    team::Team,
    usage::Usage,
};
pub use self::{
    bots::room_integrations::RoomBotState,
    error::{Error, Factor, FieldError, NextStep, SecondFactorNeeded},
    notices::NOTICES_BOT,
    policy::{Allowed, Policy, Registration},
    principal::{Principal, SignedIn},
    progress::Progress,
    restore::{Revocations, differences::Difference},
    server_rights::{
        AdminRole, Permissions,
        settings::{SecondFactorRule, Settings},
    },
};

/// What operations work with.
pub struct OperationParts {
    /// The database.
    pub store: Arc<dyn Store>,
    /// Handle to all rooms.
    pub rooms: Rooms,
    /// Handle to all connected users.
    pub users: Users,
    /// Checks passwords, and issues tokens.
    pub credentials: Arc<CredentialService>,
    /// Queues mails to users; `None` if this server has no mail server.
    pub mailer: Option<Mailer>,
    /// The identity providers.
    pub providers: Arc<[Provider]>,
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

/// All subjects. A server has one. It hands out neither the store nor the actors, so its callers can only use operations.
///
/// Every operation fails when the store does; its documentation names the other errors.
#[expect(missing_docs, reason = "each subject documents itself, and `OperationParts` the other fields")]
pub struct Operations {
    rooms: Rooms,
    keys: KeyStore,
    pub credentials: Arc<CredentialService>,
    pub mailer: Option<Mailer>,
    pub providers: Arc<[Provider]>,
    pub clock: Arc<dyn Clock>,
    pub random: Arc<dyn SecureRandom>,
    pub tasks: TaskTracker,
    pub policy: Policy,
    pub jobs: Arc<JobQueue>,
    pub audit: Arc<Audit>,
    pub quotas: Arc<Quotas>,
    pub server_rights: Arc<ServerRights>,
    pub room_access: Arc<AccessChecks>,
    pub directory: Arc<Directory>,
    pub link_previews: Arc<LinkPreviews>,
    pub room_lists: Arc<RoomLists>,
    pub notices: Arc<Notices>,
    pub profiles: Arc<Profiles>,
    pub preferences: Arc<Preferences>,
    pub drafts: Arc<Drafts>,
    pub notifications: Arc<Notifications>,
    pub team: Arc<Team>,
    pub streamed: Arc<Streams>,
    pub scheduled: Arc<Scheduler>,
    pub usage: Arc<Usage>,
    pub sessions: Arc<Sessions>,
    pub encrypted_rooms: Arc<Encryption>,
    pub provider_sessions: Arc<ProviderSessions>,
    pub links: Arc<Links>,
    pub backend_events: Arc<BackendEvents>,
    pub people: Arc<People>,
    pub messages: Arc<Messages>,
    pub search_names: Arc<SearchNames>,
    pub administrators: Arc<Administrators>,
    pub account_states: Arc<AccountStates>,
    pub reports: Arc<Reports>,
    pub inspection: Arc<Inspection>,
    pub deletion: Arc<Deletion>,
    pub accounts: Arc<Accounts>,
    pub room_management: Arc<RoomManagement>,
    pub sign_in: Arc<SignIns>,
    pub bots: Arc<Bots>,
    pub backends: Arc<Backends>,
    pub file_grants: Arc<FileGrants>,
    pub administration: Arc<Administration>,
    pub archives: Arc<Archives>,
    pub restore: Arc<Restorer>,
}

/// A shared subject with clones of the variables before the semicolon, and with the state after it.
macro_rules! subject {
    (@value $subject:ident { $($shared:ident),* $(; $($own:ident: $value:expr),*)? }) => {
        $subject { $($shared: $shared.clone(),)* $($($own: $value,)*)? }
    };
    ($subject:ident $fields:tt) => {
        Arc::new(subject!(@value $subject $fields))
    };
}

impl Operations {
    /// Jobs are stored from now on, and carried out by [`Self::run_jobs`].
    #[rustfmt::skip] // A table: each subject with what it uses.
    pub fn new(parts: OperationParts) -> Arc<Self> {
        let OperationParts { store, rooms, users, credentials, mailer, providers, indexer, clock, random, tasks, policy } = parts;
        let one_every = |seconds, burst| KeyedRateLimiter::one_every(Duration::from_secs(seconds), burst, clock.clone());
        let daily = |most| KeyedRateLimiter::daily(most, clock.clone());
        let keys = KeyStore::new(store.clone(), rooms.clone(), clock.clone());
        let jobs = Arc::new(JobQueue::new(store.clone(), clock.clone(), random.clone()));

        let audit = subject!(Audit { store, rooms, clock, tasks; anonymous_records: one_every(1, 600) });
        let quotas = subject!(Quotas { store; counting: store::KeyedLock::default() });
        let server_rights = subject!(ServerRights {
            store, rooms, providers, policy;
            administration_cache: Default::default(), is_reachable_by_others: policy.is_reachable_by_others.into()
        });
        let room_access = subject!(AccessChecks { store });
        let directory = subject!(Directory { store, credentials, providers, clock, random });
        let link_previews = subject!(LinkPreviews { store, audit });
        let room_lists = subject!(RoomLists { store, rooms, clock });
        let notices = subject!(Notices { store, rooms, mailer, policy, server_rights, directory });
        let profiles = subject!(Profiles { store, users, clock });
        let preferences = subject!(Preferences { store, users });
        let drafts = subject!(Drafts { store, users, clock, random, room_access });
        let notifications = subject!(Notifications { store, users, clock, profiles, mailer, random, policy, directory, notices });
        let team = subject!(Team { store, random, audit, quotas, server_rights });
        let streamed = subject!(Streams { store, rooms, clock, jobs });
        let scheduled = subject!(Scheduler { store, rooms, users, clock, random, jobs, quotas, room_access, directory, notices });
        let usage = subject!(Usage { store, rooms, clock, audit, server_rights; counter: Default::default() });
        let sessions = subject!(Sessions { store, users, credentials, clock, random, keys, jobs, audit, directory, scheduled });
        let encrypted_rooms = subject!(Encryption {
            store, rooms, users, clock, random, keys, audit, quotas, room_access, sessions;
            key_limits: KeyLimits::new(&clock)
        });
        let provider_sessions = subject!(ProviderSessions {
            store, credentials, providers, clock, random, directory, sessions;
            provider_observations: Default::default()
        });
        let links = subject!(Links { store, mailer, clock, random, policy, server_rights, directory, sessions });
        let backend_events = subject!(BackendEvents { store, rooms, credentials, clock, random, directory });
        let people = subject!(People {
            store, rooms, users, clock, quotas, server_rights, directory, backend_events;
            stranger_limits: StrangerLimits::new(store.clone()), invitations: daily(5_000)
        });
        let messages = subject!(Messages {
            store, rooms, users, clock, random, quotas, people;
            shared_reads: Default::default(), pins: Default::default(), new_threads: daily(5_000)
        });
        let search_names = subject!(SearchNames { store, people });
        let administrators = subject!(Administrators {
            store, users, providers, clock, policy, audit, server_rights, directory, provider_sessions, links
        });
        let account_states = subject!(AccountStates {
            store, rooms, users, random, keys, jobs, audit, server_rights, directory, notices, sessions, provider_sessions,
            links, backend_events, administrators
        });
        let reports = subject!(Reports {
            store, rooms, clock, random, policy, jobs, audit, server_rights, notices, backend_events, messages;
            reporting: Mutex::default()
        });
        let inspection = subject!(Inspection { store, audit, reports });
        let deletion = subject!(Deletion {
            store, rooms, users, indexer, clock, policy, jobs, audit, server_rights, directory, backend_events, administrators,
            account_states, reports
        });
        let accounts = Arc::new_cyclic(|this| subject!(@value Accounts {
            store, rooms, users, credentials, mailer, providers, clock, random, tasks, policy, keys, jobs, audit, server_rights,
            directory, notices, profiles, usage, sessions, links, administrators, account_states;
            this: this.clone(), server_invites: Mutex::default(), mails_by_network: one_every(60, 10),
            mails_by_user: one_every(600, 5), mails_to_address: one_every(600, 3), resets_of_user: one_every(600, 3),
            mails_by_administrator: one_every(10, 500), invites_by_user: one_every(60 * 60, 20)
        }));
        let room_management = subject!(RoomManagement {
            store, rooms, clock, random, audit, server_rights, directory, links, backend_events, deletion, people, messages;
            new_rooms: daily(5_000), new_links: daily(2_000)
        });
        let sign_in = subject!(SignIns {
            store, rooms, users, credentials, providers, clock, random, policy, keys, audit, server_rights, directory, notices,
            scheduled, usage, sessions, provider_sessions, links, administrators, account_states, accounts;
            relying_party: RelyingParty::at(&policy.public_url), possibly_without_provider: Mutex::default()
        });
        let bots = subject!(Bots {
            store, rooms, users, credentials, clock, random, audit, quotas, server_rights, room_access, directory, sessions,
            account_states, messages;
            integrations_by_user: daily(200), runs_by_user: one_every(1, 20),
            feeds_by_user: KeyedRateLimiter::one_every(Duration::from_millis(500), 20, clock.clone())
        });
        let backends = subject!(Backends {
            store, rooms, users, credentials, clock, random, jobs, audit, quotas, server_rights, room_access, directory, usage,
            backend_events, account_states, deletion, room_management
        });
        let file_grants = subject!(FileGrants { store, credentials, server_rights, room_access, rooms });
        let administration = subject!(Administration {
            store, rooms, users, credentials, mailer, providers, clock, random, policy, audit, server_rights, directory,
            notices, sessions, provider_sessions, administrators, account_states, deletion, accounts, room_management, sign_in,
            bots;
            health_source: Default::default()
        });
        let archives = subject!(Archives {
            store, rooms, users, credentials, clock, random, tasks, policy, audit, server_rights, directory, profiles, team,
            sessions, account_states, deletion, room_management, backends;
            downloads: Arc::new(Semaphore::new(DOWNLOADS)), downloads_by_user: one_every(60 * 60, 3)
        });
        let restore = subject!(Restorer {
            store, rooms, clock, random, server_rights, directory, scheduled, sessions, provider_sessions, links,
            account_states, reports, deletion, administration, archives
        });

        audit.observe_rooms();
        Arc::new(Self {
            rooms, keys, credentials, mailer, providers, clock, random, tasks, policy, jobs, audit, quotas, server_rights,
            room_access, directory, link_previews, room_lists, notices, profiles, preferences, drafts, notifications, team,
            streamed, scheduled, usage, sessions, encrypted_rooms, provider_sessions, links, backend_events, people, messages,
            search_names, administrators, account_states, reports, inspection, deletion, accounts, room_management, sign_in,
            bots, backends, file_grants, administration, archives, restore,
        })
    }
}
