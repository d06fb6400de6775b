//! The state of an update over CQL. It shares a row with the schema version, so one conditional write checks the state and finalises.

use std::{collections::BTreeMap, sync::atomic::Ordering::Relaxed};

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use super::{ScyllaStore, codec::int, errors, schema::VERSION};
use crate::{
    StoreError, Updates,
    backoff::Backoff,
    traits::updates::{Conversion, Release},
};

/// How often a change is repeated after that of another server came first.
const TRIES: u32 = 12;

/// An update that is not finalised yet. Its JSON is a stored format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingUpdate {
    /// Whether the operator has switched automatic finalisation off.
    pub is_held: bool,
    /// The servers that were seen with an earlier release, by name.
    pub old_servers: BTreeMap<String, OldServer>,
    /// Rises while a server of an earlier release renews the lease on the keyspace, even if gossip does not reach that server.
    pub old_renewals: u64,
}

/// A server that was seen with an earlier release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldServer {
    /// Its latest start that was seen.
    pub generation: u64,
    /// Whether that release is known to have stopped there.
    pub has_stopped: bool,
}

/// What becomes of a pending update.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpdateDecision {
    /// It stays pending.
    Wait,
    /// The schema version is raised. This can't be undone.
    Finalise,
}

/// The state of an update after a change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum UpdateOutcome {
    /// It is not finalised.
    Pending(PendingUpdate),
    /// This change has finalised it.
    FinalisedNow,
    /// It was finalised already, and nothing has changed.
    FinalisedBefore,
}

impl ScyllaStore {
    /// Lets `decide` change the pending update, and stores the result. `decide` is called again if another server came first, and not at
    /// all after finalisation.
    ///
    /// # Errors
    /// Those of the database. The call can be repeated.
    pub async fn change_update(
        &self,
        mut decide: impl FnMut(&mut PendingUpdate) -> UpdateDecision + Send,
    ) -> Result<UpdateOutcome, StoreError> {
        let (core, mut backoff) = (&self.core, Backoff::unseeded());
        while !core.is_finalised.load(Relaxed) {
            let row: Option<(i32, Option<String>)> = core.first(&core.statements.update_state, ()).await?;
            let (version, json) = row.ok_or(StoreError::MissingTables)?;
            if version.cast_unsigned() >= VERSION {
                break;
            }
            let stored: PendingUpdate = json
                .as_deref()
                .map(serde_json::from_str)
                .transpose()
                .map_err(errors::corrupt)?
                .unwrap_or_default();
            let mut update = stored.clone();
            let pending = (decide(&mut update) == UpdateDecision::Wait).then_some(update);
            if pending == Some(stored) || self.replace_update((version, json), pending.as_ref()).await? {
                return Ok(pending.map_or(UpdateOutcome::FinalisedNow, UpdateOutcome::Pending));
            }
            if backoff.tries() >= TRIES {
                return Err(StoreError::Unavailable("too many concurrent changes of the update".to_owned()));
            }
            backoff.wait().await;
        }
        core.is_finalised.store(true, Relaxed);
        Ok(UpdateOutcome::FinalisedBefore)
    }

    async fn replace_update(
        &self,
        (old_version, old): (i32, Option<String>),
        new: Option<&PendingUpdate>,
    ) -> Result<bool, StoreError> {
        let version = if new.is_some() { old_version } else { VERSION.cast_signed() };
        let new = new.map(|update| serde_json::to_string(update).expect("all keys are texts"));
        let values = (version, new, old_version, old);
        self.core.cas(&self.core.statements.replace_update_state, values).await
    }
}

#[async_trait]
impl Updates for ScyllaStore {
    async fn is_finalised(&self, release: Release) -> Result<bool, StoreError> {
        // The store would not have opened before the update to an earlier release was finalised.
        Ok(release < Release::CURRENT
            || self.change_update(|_| UpdateDecision::Wait).await? == UpdateOutcome::FinalisedBefore)
    }

    async fn set_incarnation_offset(&self, offset: u64) -> Result<(), StoreError> {
        self.core.cas(&self.core.statements.set_incarnation_offset, (int(offset),)).await.map(drop)
    }

    async fn is_converted(&self, conversion: Conversion) -> Result<bool, StoreError> {
        let found: Option<(String,)> =
            self.core.first(&self.core.statements.conversion, (conversion.name(),)).await?;
        Ok(found.is_some())
    }

    async fn set_converted(&self, conversion: Conversion, is_done: bool) -> Result<(), StoreError> {
        let statements = &self.core.statements;
        let statement = if is_done { &statements.put_conversion } else { &statements.drop_conversion };
        self.core.cas(statement, (conversion.name(),)).await.map(drop)
    }
}
