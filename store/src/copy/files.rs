//! Copies the records of files. Their bytes are not in the store.

use protocol::UserId;

use super::{CopyReport, PAGE_ITEMS};
use crate::{
    Store, StoreError,
    files::{FileOwner, FileState, UNUSED},
    paging::Pager,
};

/// Copies the files of a user. Unfinished uploads are left out: their clients begin again.
pub(super) async fn copy(
    from: &dyn Store,
    to: &dyn Store,
    user: UserId,
    copied: &mut CopyReport,
) -> Result<(), StoreError> {
    let mut pager = Pager::default();
    while pager.has_more() {
        let items = pager.advance(from.files_of(FileOwner::User(user), pager.cursor(), PAGE_ITEMS).await?);
        for file in from.files(&items).await?.into_iter().flatten() {
            let FileState::Ready(content) = &file.state else { continue };
            to.share_content(content.hash, file.file, content.key).await?;
            to.create_file(&file, file.created_at.saturating_add(UNUSED)).await?;
            copied.files += 1;
        }
    }
    Ok(())
}
