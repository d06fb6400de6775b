//! Accounts, login sessions, and what each user has chosen for themselves.

mod claims;
pub(super) mod cookies;
mod digests;
mod emails;
mod exports;
pub(super) mod new_session;
pub(super) mod notifications;
mod origin;
mod password_reset;
mod preferences;
mod profile;
mod registration;
mod sessions;
mod users;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    profile::routes()
        .merge(registration::routes())
        .merge(sessions::routes())
        .merge(emails::routes())
        .merge(password_reset::routes())
        .merge(claims::routes())
        .merge(exports::routes())
        .merge(digests::routes())
        .merge(preferences::routes())
        .merge(notifications::routes())
        .merge(users::routes())
}
