//! Reading, sending and finding messages.

pub(super) mod current;
mod drafts;
pub(super) mod entries;
mod followed_threads;
mod inbox;
mod pins;
mod receipts;
mod scheduled;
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
