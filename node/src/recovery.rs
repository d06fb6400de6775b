//! What has to happen before a server or a command uses a database that may have been restored or copied.

use anyhow::{Result, ensure};
use operations::Operations;
use store::rules::recovery::copy::marks;

use crate::stores::OpenStore;

/// Call this before a database is changed.
pub(crate) async fn begin_use(opened: &OpenStore) -> Result<()> {
    ensure_ready(opened).await?;
    Ok(marks::note_use(&*opened.store()).await?)
}

/// Refuses an incomplete copy, and a keyspace that was restored without `expire-sessions`.
pub(crate) async fn ensure_ready(opened: &OpenStore) -> Result<()> {
    if let OpenStore::Scylla(store) = opened {
        ensure!(
            !store.has_moved_tables().await?,
            "this keyspace was restored from a backup: run `rookery admin --offline expire-sessions` first. Otherwise clients \
             would skip messages, and revoked login sessions would be valid again"
        );
    }
    let is_incomplete = marks::is_incomplete(&*opened.store()).await?;
    ensure!(!is_incomplete, "this database is an incomplete copy: run `rookery admin copy-store` again");
    Ok(())
}

/// Does the part of a restore that needs an open database, unless it is done.
pub(crate) async fn finish_restore(operations: &Operations) -> Result<()> {
    if operations.restore.is_unfinished().await? {
        let ended = Box::pin(operations.restore.end_what_may_have_been_used()).await?;
        operations.restore.finish().await?;
        tracing::info!(
            ?ended,
            "first use after a restore: links for one use have ended, and overdue scheduled messages wait"
        );
    }
    Ok(())
}
