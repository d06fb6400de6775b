//! Limits how many records a user or the server has.

use std::sync::Arc;

use protocol::UserId;
use store::{KeyedLock, Store, traits::documents::Record};

use crate::error::Error;

/// Counts what users create.
pub struct Quotas {
    pub(crate) store: Arc<dyn Store>,
    /// Held for its kind and parent while a new record is stored and counted, so that simultaneous requests don't refuse each other.
    pub(crate) counting: KeyedLock<(&'static str, u128)>,
}

impl Quotas {
    /// Stores a new record, unless `check` refuses the records of its parent, which include the new one. Because the record counts while
    /// it is checked, simultaneous requests can't exceed a limit together, even on several servers. `false` if its key exists.
    pub async fn create_within_limit<R: Record>(
        &self,
        record: &R,
        check: impl FnOnce(&[R]) -> Result<(), Error>,
    ) -> Result<bool, Error> {
        let (records, _turn) =
            (self.store.records::<R>(), self.counting.lock((R::KIND.name, record.key().0)).await);
        if !records.create(record).await? {
            return Ok(false);
        }
        let checked = records.list(record.key().0).await.map_err(Error::from).and_then(|all| check(&all));
        if checked.is_err() {
            records.delete(record.key()).await?;
        }
        checked.map(|()| true)
    }

    /// The user whose quotas an account uses: the owner of a bot, or else the account itself.
    pub async fn quota_holder(&self, account: UserId) -> Result<UserId, Error> {
        Ok(store::rules::programs::bots::quota_holder(&*self.store, account).await?)
    }
}
