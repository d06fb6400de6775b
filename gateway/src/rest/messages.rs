//! Reading, sending and finding messages.

mod current;
pub(super) mod entries;
mod followed_threads;
mod inbox;
mod pins;
mod search;
mod threads;
mod unread;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    entries::routes()
        .merge(current::routes())
        .merge(unread::routes())
        .merge(pins::routes())
        .merge(threads::routes())
        .merge(followed_threads::routes())
        .merge(inbox::routes())
        .merge(search::routes())
}
