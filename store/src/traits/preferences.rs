//! What clients keep for a user on all devices: values by name. The server does not interpret them.

use std::collections::BTreeMap;

use async_trait::async_trait;
use protocol::UserId;

use crate::StoreError;

/// Most names of one user.
pub const MAX_PREFERENCES: usize = 2_000;

/// Values in JSON, by name.
pub type PreferenceValues = BTreeMap<String, String>;

/// New values by name; `None` removes the name.
pub type PreferenceChanges = BTreeMap<String, Option<String>>;

/// The preferences of users. [`crate::Accounts::erase_profile`] removes them.
#[async_trait]
pub trait Preferences: Send + Sync {
    /// All preferences of a user.
    async fn preferences(&self, user: UserId) -> Result<PreferenceValues, StoreError>;

    /// Makes all changes and returns the preferences after them. If these would be more than [`MAX_PREFERENCES`], it
    /// makes none and returns `None`.
    async fn change_preferences(
        &self,
        user: UserId,
        changes: &PreferenceChanges,
    ) -> Result<Option<PreferenceValues>, StoreError>;
}

/// The values after these changes; `None` if they are too many.
pub(crate) fn changed(mut values: PreferenceValues, changes: &PreferenceChanges) -> Option<PreferenceValues> {
    for (name, value) in changes {
        match value {
            Some(value) => values.insert(name.clone(), value.clone()),
            None => values.remove(name),
        };
    }
    (values.len() <= MAX_PREFERENCES).then_some(values)
}
