//! Preferences over CQL. A change is conditional on the version of the user's partition, so neither the order of changes
//! nor their limit depends on clocks.

use std::hash::{BuildHasher, RandomState};

use async_trait::async_trait;
use protocol::UserId;
use scylla::serialize::row::SerializeRow;

use super::{Core, ScyllaStore, batch_values};
use crate::{
    Preferences, StoreError,
    backoff::Backoff,
    traits::preferences::{PreferenceChanges, PreferenceValues, changed},
};

/// How often a change is repeated after another one came first: for some seconds.
const TRIES: u32 = 12;

impl Core {
    /// The values with their version, which is `None` before the first change.
    async fn preferences(&self, user: UserId) -> Result<(PreferenceValues, Option<i64>), StoreError> {
        type Columns = (Option<String>, Option<String>, Option<i64>);
        let found: Vec<Columns> = self.rows(&self.statements.preferences, (user.to_bytes(),)).await?;
        let version = found.first().and_then(|(_, _, version)| *version);
        Ok((found.into_iter().filter_map(|(name, value, _)| name.zip(value)).collect(), version))
    }

    /// Returns whether the version was still this one.
    async fn put_preferences(
        &self,
        user: UserId,
        version: Option<i64>,
        changes: &PreferenceChanges,
    ) -> Result<bool, StoreError> {
        let (statements, user) = (&self.statements, user.to_bytes());
        let mut batch = vec![&statements.change_preferences];
        let mut values: Vec<Box<dyn SerializeRow + Send + Sync>> =
            vec![Box::new((version.unwrap_or(0) + 1, user, version))];
        for (name, value) in changes {
            if let Some(value) = value {
                batch.push(&statements.put_preference);
                values.push(Box::new((user, name.clone(), value.clone())));
            } else {
                batch.push(&statements.drop_preference);
                values.push(Box::new((user, name.clone())));
            }
        }
        self.cas_batch(&batch, &batch_values(&values)).await
    }

    async fn change_preferences(
        &self,
        user: UserId,
        changes: &PreferenceChanges,
    ) -> Result<Option<PreferenceValues>, StoreError> {
        // Requests that collide have the same user, and have to wait for different times.
        let mut backoff = Backoff::new(u128::from(RandomState::new().hash_one(user)));
        let mut error = StoreError::Unavailable("the preferences keep changing".to_owned());
        while backoff.tries() < TRIES {
            let (before, version) = self.preferences(user).await?;
            // Removing what is not there would leave tombstones.
            let mut needed = changes.clone();
            needed.retain(|name, value| value.is_some() || before.contains_key(name));
            let Some(values) = changed(before, changes) else { return Ok(None) };
            match self.put_preferences(user, version, &needed).await {
                Ok(true) => return Ok(Some(values)),
                Ok(false) => {}
                Err(unknown @ StoreError::Unknown(_)) => error = unknown,
                Err(definite) => return Err(if error.is_definite() { definite } else { error }),
            }
            backoff.wait().await;
        }
        Err(error)
    }

    pub(super) async fn erase_preferences(&self, user: UserId) -> Result<(), StoreError> {
        let (values, _) = self.preferences(user).await?;
        if !values.is_empty() {
            let changes = values.into_keys().map(|name| (name, None)).collect();
            self.change_preferences(user, &changes).await?;
        }
        Ok(())
    }
}

#[async_trait]
impl Preferences for ScyllaStore {
    async fn preferences(&self, user: UserId) -> Result<PreferenceValues, StoreError> {
        Ok(self.core.preferences(user).await?.0)
    }

    async fn change_preferences(
        &self,
        user: UserId,
        changes: &PreferenceChanges,
    ) -> Result<Option<PreferenceValues>, StoreError> {
        self.core.change_preferences(user, changes).await
    }
}
