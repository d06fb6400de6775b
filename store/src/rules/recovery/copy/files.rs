//! Copies the records of files. Their bytes are not in the store.

use protocol::Millis;

use super::CopyReport;
use crate::{
    Store, StoreError,
    traits::{
        files::{FileState, UNUSED},
        paging::Pager,
    },
};

/// Further files are removed a little later, by the check that each file gets for its age.
const MAX_CHECKS: usize = 5_000;

/// Copies all finished files, and returns the number of the others. Clients begin unfinished uploads again.
pub(super) async fn copy(
    from: &dyn Store,
    to: &dyn Store,
    now: Millis,
    copied: &mut CopyReport,
) -> Result<u64, StoreError> {
    let (mut left_out, mut pager) = (0, Pager::default());
    while pager.has_more() {
        let ids = pager.advance(from.all_files(pager.cursor()).await?);
        for file in from.files(&ids).await?.into_iter().flatten() {
            let FileState::Ready(content) = &file.state else {
                left_out += 1;
                continue;
            };
            to.share_content(content.hash, file.file, content.key).await?;
            to.create_file(&file, file.created_at.saturating_add(UNUSED)).await?;
            copied.files += 1;
        }
    }
    // Removals that the source has not carried out yet.
    for check in from.due_file_checks(now, MAX_CHECKS).await? {
        to.put_file_checks(&[check.subject], check.at).await?;
    }
    Ok(left_out)
}
