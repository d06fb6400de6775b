//! Rooms, their members, and invitations.

mod groups;
pub(super) mod invites;
pub(super) mod listed;
pub(super) mod management;
mod members;
mod people;
mod permissions;
mod recent;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    management::routes()
        .merge(recent::routes())
        .merge(people::routes())
        .merge(permissions::routes())
        .merge(groups::routes())
        .merge(members::routes())
        .merge(invites::routes())
}
