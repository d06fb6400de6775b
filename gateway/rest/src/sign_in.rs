//! The ways to sign in other than a password, and how users manage them.

mod device_codes;
pub(super) mod methods;
mod passkeys;
pub(super) mod providers;
mod setup;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    methods::routes()
        .merge(setup::routes())
        .merge(passkeys::routes())
        .merge(providers::routes())
        .merge(device_codes::routes())
}
