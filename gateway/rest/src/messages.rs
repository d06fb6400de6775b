//! Reading, sending and finding messages.

pub(super) mod current;
pub(super) mod drafts;
pub(super) mod entries;
pub(super) mod followed_threads;
pub(super) mod inbox;
mod pins;
mod receipts;
pub(super) mod scheduled;
mod search;
mod threads;
pub(super) mod timeline;
mod unread;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    entries::routes()
        .merge(current::routes())
        .merge(timeline::routes())
        .merge(unread::routes())
        .merge(receipts::routes())
        .merge(pins::routes())
        .merge(threads::routes())
        .merge(followed_threads::routes())
        .merge(inbox::routes())
        .merge(drafts::routes())
        .merge(scheduled::routes())
        .merge(search::routes())
}
