//! What users and operators can do, apart from sending and reading messages. Each operation exists once, as a method of [`Operations`]
//! that is told who is acting, checks their rights, and writes the activity log. The REST API and `rookery admin` only translate: this
//! crate knows nothing of HTTP.
//!
//! In reading order:
//!
//! * `context`: [`Operations`], and the operator's [`Policy`]; `principal`: who is acting; `error`: why an operation fails;
//! * [`validate`]: the rules for input; [`access`]: who may see a room; [`audit`]: the activity log; [`rate_limits`];
//! * `server_settings`: what administrators have chosen; `rights`: what follows from that for each user;
//! * [`registration`], with [`invitations`] and [`server_invites`]; [`accounts`]; [`sessions`], on top of [`auth`] (passwords and tokens);
//! * [`sign_in_methods`]: [`second_factor`], [`sso`], [`device_codes`] and `sign_in_tokens`, with `pending` (their steps), `code_guesses` and
//!   `confirmation` (before grave actions);
//! * `emails` and `password_reset`, with `mail_links`; [`mail`]: the outgoing queue; [`digest`]: mails about unread messages;
//! * `bots` and `bot_tokens`; `room_integrations`: webhooks and commands;
//! * [`backends`]: the users, rooms and messages of other products; [`guests`]: what restricted users may see;
//! * [`file_service`]: uploaded files and pictures;
//! * `own_keys` and `room_keys`, on top of `key_service`: public keys and MLS commits of encrypted rooms;
//! * [`administration`], with [`health`], `usage_counter`, `notices` and [`names`];
//! * [`erasure`] (with `erased_names`), [`retention`] and `room_deletion`;
//! * [`jobs`]: the durable queue for background work; `job_runner`: what each job does.
//!
//! ```text
//!   REST ──────────┐                   ┌──▶ store
//!   rookery admin ─┼──▶ Operations ────┼──▶ rooms and users (actors)
//!   job queue ─────┘                   └──▶ mail, search index
//! ```

pub mod access;
pub mod accounts;
pub mod administration;
pub mod audit;
pub mod auth;
pub mod backends;
mod bot_tokens;
mod bots;
mod code_guesses;
mod confirmation;
mod context;
pub mod device_codes;
pub mod digest;
mod emails;
mod erased_names;
pub mod erasure;
mod error;
#[cfg(test)]
mod fakes;
pub mod file_service;
pub mod guests;
pub mod health;
pub mod invitations;
mod job_runner;
pub mod jobs;
mod key_service;
pub mod mail;
mod mail_links;
pub mod names;
mod notices;
mod own_keys;
mod password_reset;
mod pending;
mod principal;
mod progress;
pub mod rate_limits;
pub mod registration;
pub mod retention;
mod rights;
mod room_deletion;
mod room_integrations;
mod room_keys;
pub mod second_factor;
pub mod server_invites;
mod server_settings;
pub mod sessions;
pub mod sign_in_methods;
mod sign_in_tokens;
pub mod sso;
#[cfg(test)]
mod stored_documents;
mod usage_counter;
pub mod validate;

pub use context::{OperationParts, Operations, Policy};
pub use error::{Error, Factor, FieldError, SecondFactorNeeded};
pub use notices::NOTICES_BOT;
pub use principal::{Principal, SignedIn};
pub use progress::Progress;
pub use rights::{AdminRole, Permissions};
pub use room_integrations::RoomBotState;
pub use server_settings::{Allowed, Registration, SecondFactorRule, Settings};
