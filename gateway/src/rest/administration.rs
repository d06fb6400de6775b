//! The activity log, and reports of messages.

mod activity;
mod reports;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    activity::routes().merge(reports::routes())
}
