//! What the operator and the administrators of the server do. Everybody else is refused as `forbidden`.
//!
//! * `settings`: what they choose for the whole server; `health`, with its [`problems`];
//! * `people`: finds accounts; `accounts`: changes them; `hand_over` and `secrets`: when somebody leaves;
//! * `integrations`: the bots, webhooks and commands of everybody.

mod accounts;
mod hand_over;
mod health;
mod integrations;
mod people;
pub mod problems;
mod secrets;
mod settings;

use std::sync::{Arc, OnceLock, Weak};

use actors::{Clock, Rooms, SecureRandom, Users};
use identity::oidc::Provider;
use store::Store;

use self::problems::HealthSource;
pub use self::{
    hand_over::{HandOver, KeptSecrets},
    integrations::{Integration, IntegrationKind},
    people::{AccountDetails, AccountSummary, PeopleFilter},
    secrets::WorkingSecret,
    settings::SettingsChange,
};
use crate::{
    account_states::AccountStates, accounts::Accounts, administrators::Administrators, audit::Audit,
    bots::Bots, credentials::CredentialService, deletion::Deletion, directory::Directory, mail::Mailer,
    notices::Notices, policy::Policy, provider_sessions::ProviderSessions, room_management::RoomManagement,
    server_rights::ServerRights, sessions::Sessions, sign_in::SignIns,
};

/// What administrators do with accounts, integrations and settings.
pub struct Administration {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) mailer: Option<Mailer>,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) policy: Policy,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) notices: Arc<Notices>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) provider_sessions: Arc<ProviderSessions>,
    pub(crate) administrators: Arc<Administrators>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) deletion: Arc<Deletion>,
    pub(crate) accounts: Arc<Accounts>,
    pub(crate) room_management: Arc<RoomManagement>,
    pub(crate) sign_in: Arc<SignIns>,
    pub(crate) bots: Arc<Bots>,
    pub(crate) health_source: OnceLock<Weak<dyn HealthSource>>,
}
