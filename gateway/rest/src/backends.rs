//! The API of backends, and the few routes that only their users have. `ids` reads the product's own ids.

mod feed;
mod files;
mod ids;
mod members;
mod message_hook;
mod messages;
mod own_data;
mod push;
mod rooms;
mod staff;
mod streams;
mod users;
mod webhook;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    users::routes()
        .merge(rooms::routes())
        .merge(members::routes())
        .merge(staff::routes())
        .merge(messages::routes())
        .merge(files::routes())
        .merge(streams::routes())
        .merge(feed::routes())
        .merge(webhook::routes())
        .merge(message_hook::routes())
        .merge(own_data::routes())
        .merge(push::routes())
}
