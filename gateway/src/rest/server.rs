//! What a server says about itself: its health, and the documents that describe its API.

pub(super) mod documents;
pub(super) mod openapi;
mod status;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    status::routes().merge(documents::routes())
}
