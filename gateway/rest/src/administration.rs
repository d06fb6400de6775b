//! What the administrators of the server do, and the reports of messages that they review. `views` has what these files share.

mod activity;
mod backends;
mod health;
mod integrations;
mod invites;
mod reports;
mod reset_links;
mod rooms;
mod settings;
mod sign_in;
mod unclaimed;
mod usage;
mod user_actions;
mod users;
mod views;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    users::routes()
        .merge(user_actions::routes())
        .merge(reset_links::routes())
        .merge(invites::routes())
        .merge(unclaimed::routes())
        .merge(reports::routes())
        .merge(rooms::routes())
        .merge(settings::routes())
        .merge(sign_in::routes())
        .merge(health::routes())
        .merge(usage::routes())
        .merge(activity::routes())
        .merge(integrations::routes())
        .merge(backends::routes())
}
