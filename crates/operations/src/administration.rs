//! What the operator and the administrators of the server do. Everybody else is refused as `forbidden`.
//!
//! * `setup`: the first administrator; `roles`: further ones; `settings`: what they choose for the whole server;
//! * `people`: finds accounts; `accounts`: changes them; `reset_links`: new passwords without mail; `hand_over` and `secrets`:
//!   when somebody leaves;
//! * `rooms`, with `room_invites`; `reports`, with `evidence`; `integrations`: the bots, webhooks and commands of everybody;
//! * `health`, with `storage` and `usage`; [`names`]: names for ids, in output.

mod accounts;
pub(crate) mod evidence;
mod hand_over;
mod health;
mod integrations;
pub mod names;
mod people;
mod reports;
pub(crate) mod reset_links;
mod roles;
mod room_invites;
pub(crate) mod rooms;
mod secrets;
mod settings;
mod setup;
pub(crate) mod storage;
pub(crate) mod usage;

pub use evidence::{Evidence, MAX_VERSIONS};
pub use hand_over::{HandOver, KeptSecrets};
pub use integrations::{Integration, IntegrationKind};
pub use people::{AccountDetails, AccountSummary, PeopleFilter};
pub use reset_links::ResetLink;
pub use rooms::RoomSummary;
pub use secrets::WorkingSecret;
pub use settings::SettingsChange;
pub use storage::{StorageUsage, UserStorage};
pub use usage::DayOfUsage;
