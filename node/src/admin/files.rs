//! Commands about files: who uses how much, and what is left over.

use std::{
    collections::HashSet,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::{Context, Result, ensure};
use files::{ContentKey, FileStorage, StoredContent};
use operations::{
    Principal::Operator,
    audit::Action,
    usage::{StorageUsage, UserStorage},
};
use serde_json::json;
use store::traits::files::FileRecord;

use super::service::{AdminService, OutputSender, PAGE, send_item};

/// Bytes that are younger than this may belong to an upload that is being processed. In milliseconds.
const SETTLED: u64 = 2 * 24 * 60 * 60_000;

impl AdminService {
    /// Sends the users whose files take most, and at last the totals. Equal files are counted for each user.
    pub(super) async fn files(&self, limit: usize, output: &OutputSender) -> Result<()> {
        let StorageUsage { users, files, bytes, largest, .. } =
            self.usage.count_files(Operator, limit).await?;
        let names = self.inspection.names(largest.iter().map(|one| one.user).collect(), [].into()).await?;
        for UserStorage { user, files, bytes } in largest {
            send_item(
                output,
                json!({ "user": user, "name": names.user(user), "files": files, "bytes": bytes }),
            )
            .await?;
        }
        send_item(output, json!({ "users": users, "files": files, "bytes": bytes })).await
    }

    /// Deletes bytes that belong to no file, and names files whose bytes are missing. Both can be after a restore.
    pub(super) async fn clean_files(&self, output: &OutputSender) -> Result<()> {
        let files = self.files.get().context("this server has no files, or can't reach them now")?;
        let storage = &files.storage;
        let trusted_now = self.clock.trusted_now();
        let now = trusted_now.unwrap_or_else(|| self.clock.now());
        let before = UNIX_EPOCH + Duration::from_millis(now.saturating_sub(SETTLED));
        let mut contents = all_contents(storage).await?;
        let stored: HashSet<ContentKey> = contents.iter().map(|content| content.key).collect();
        contents.retain(|content| content.modified < before);
        // After the listing: what is in neither was unused all the time.
        let (used, missing) = self.inspection.used_contents(&stored).await?;
        contents.retain(|content| !used.contains(&content.key));
        ensure!(
            contents.is_empty() || !used.is_disjoint(&stored),
            "the database uses none of the {} stored files, so they may belong to another database. Nothing was deleted: check the \
             configuration, or delete them yourself",
            stored.len()
        );
        report_missing(storage, missing, output).await?;
        if !contents.is_empty() {
            // A file that is forwarded and then deleted during a scan can pass its bytes to a record that the scan has already passed.
            let (used, _) = self.inspection.used_contents(&stored).await?;
            contents.retain(|content| !used.contains(&content.key));
        }
        let (mut removed, mut bytes) = (0_u64, 0);
        for content in contents {
            ensure!(
                trusted_now.is_some(),
                "the clock is not trusted, so unused bytes may belong to new uploads: run `rookery admin confirm-time` first"
            );
            storage.delete(content.key).await?;
            (removed, bytes) = (removed + 1, bytes + content.size);
        }
        self.audit.try_record(Operator.action(Action::FilesCleaned, removed)).await?;
        send_item(output, json!({ "stored": stored.len(), "removed": removed, "removed_bytes": bytes })).await
    }
}

/// Lists the storage again first, because an upload may have finished since the last listing.
async fn report_missing(
    storage: &FileStorage,
    candidates: Vec<(ContentKey, FileRecord)>,
    output: &OutputSender,
) -> Result<()> {
    if candidates.is_empty() {
        return Ok(());
    }
    let stored: HashSet<_> = all_contents(storage).await?.iter().map(|content| content.key).collect();
    for (key, file) in candidates {
        if !stored.contains(&key) {
            send_item(output, json!({ "missing": file.file, "room": file.room, "user": file.user })).await?;
        }
    }
    Ok(())
}

/// Everything in a storage.
async fn all_contents(storage: &FileStorage) -> Result<Vec<StoredContent>> {
    let mut all: Vec<StoredContent> = Vec::new();
    loop {
        let page = storage.contents(all.last().map(|last| last.key), PAGE).await?;
        if page.is_empty() {
            return Ok(all);
        }
        all.extend(page);
    }
}

/// Copies the contents that another storage lacks. Returns how many it has now, of those that were to be copied.
pub(super) async fn copy_contents(from: &FileStorage, to: &FileStorage) -> Result<u64> {
    let (mut after, mut count) = (None, 0);
    let known: HashSet<_> =
        all_contents(to).await?.iter().map(|content| (content.key, content.size)).collect();
    loop {
        let page = from.contents(after, PAGE).await?;
        let Some(last) = page.last() else { return Ok(count) };
        after = Some(last.key);
        for content in page {
            if !known.contains(&(content.key, content.size)) {
                match from.copy_to(content.key, to).await {
                    // It was deleted meanwhile.
                    Err(files::FileError::NotFound) => continue,
                    copied => copied?,
                }
            }
            count += 1;
        }
    }
}
