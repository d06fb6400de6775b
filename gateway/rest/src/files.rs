//! Files in messages, and pictures of users and rooms.

pub(super) mod avatars;
pub(super) mod downloads;
mod links;
mod reported;
pub(super) mod uploads;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    uploads::routes()
        .merge(links::routes())
        .merge(downloads::routes())
        .merge(avatars::routes())
        .merge(reported::routes())
}
