//! Public keys and MLS commits of encrypted rooms.

mod own_keys;
mod room_keys;
mod schema;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    own_keys::routes().merge(room_keys::routes())
}
