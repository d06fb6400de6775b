//! Preferences in memory.

use async_trait::async_trait;
use protocol::UserId;

use super::MemoryStore;
use crate::{
    Preferences, StoreError,
    traits::preferences::{PreferenceChanges, PreferenceValues, changed},
};

#[async_trait]
impl Preferences for MemoryStore {
    async fn preferences(&self, user: UserId) -> Result<PreferenceValues, StoreError> {
        Ok(self.state().preferences.get(&user).cloned().unwrap_or_default())
    }

    async fn change_preferences(
        &self,
        user: UserId,
        changes: &PreferenceChanges,
    ) -> Result<Option<PreferenceValues>, StoreError> {
        let mut state = self.state();
        let kept = state.preferences.entry(user).or_default();
        let values = changed(kept.clone(), changes);
        if let Some(values) = &values {
            kept.clone_from(values);
        }
        Ok(values)
    }
}
