//! What a server says about itself: its name, its health, and the documents that describe its API.

pub(super) mod documents;
mod info;
pub(super) mod openapi;
mod status;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    status::routes().merge(info::routes()).merge(documents::routes())
}
