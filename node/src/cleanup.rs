//! Deletes old entries of the activity log, old reports, expired tickets, writer marks and links in mails, and the copies of the database
//! that updates have made.

use std::time::Duration;

use protocol::Millis;
use store::{Store, StoreError, drivers::sqlite::update_copies};
use tokio::{task::spawn_blocking, time::sleep};

use crate::context::NodeContext;

const DAY: Millis = 24 * 60 * 60_000;
/// Between two runs.
const INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Runs every hour while the clock is trusted. With `retention.activity_days` 0, the activity log is kept.
pub(crate) async fn run(node: NodeContext) {
    let NodeContext { config, store, clock, .. } = node;
    loop {
        let now = clock.when_trusted().await;
        let folder = config.store.folder.clone();
        if let Ok(Err(error)) = spawn_blocking(move || update_copies::delete_expired(&folder, now)).await {
            tracing::warn!(%error, "can't delete expired copies of the database: trying again in an hour");
        }
        if let Err(error) = delete_old(&*store, now, config.retention.activity_days.into()).await {
            tracing::warn!(%error, "can't delete old records now: trying again in an hour");
        }
        sleep(INTERVAL).await;
    }
}

async fn delete_old(store: &dyn Store, now: Millis, activity_days: u64) -> Result<(), StoreError> {
    let before = now.saturating_sub(activity_days.saturating_mul(DAY));
    while activity_days > 0 && store.delete_audit_before(before).await? {}
    while store.delete_expired(now).await? {}
    while store.expire_writer_marks(now).await? {}
    Ok(())
}
