//! Copies all documents. Those that expire keep their remaining time.

use protocol::Millis;

use super::differs;
use crate::{
    Store, StoreError,
    traits::{documents::Lifetime, inventory::StoredDocument, paging::Pager},
};

pub(super) async fn copy(from: &dyn Store, to: &dyn Store, now: Millis) -> Result<(), StoreError> {
    let mut pager = Pager::default();
    while pager.has_more() {
        for document in pager.advance(from.all_documents(pager.cursor(), now).await?) {
            if document.expires_at.is_none_or(|at| at > now) {
                copy_one(to, document, now).await?;
            }
        }
    }
    Ok(())
}

async fn copy_one(
    to: &dyn Store,
    StoredDocument { key, json, expires_at }: StoredDocument,
    now: Millis,
) -> Result<(), StoreError> {
    let lifetime = expires_at.map(|until| Lifetime { from: now, until });
    // An earlier attempt may have copied it.
    if to.replace_document(key, None, &json, lifetime).await? || to.document(key).await? == Some(json) {
        return Ok(());
    }
    Err(differs(format!("{} {:032x}", key.kind, key.id)))
}
