//! What administrators set up for everybody's messages: the meeting service for `calls`, user `groups`, and custom `emoji`.

mod calls;
mod emoji;
mod groups;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    calls::routes().merge(groups::routes()).merge(emoji::routes())
}
