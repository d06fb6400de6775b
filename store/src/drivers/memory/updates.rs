//! The state of an update in memory.

use std::sync::atomic::Ordering::Relaxed;

use async_trait::async_trait;

use super::MemoryStore;
use crate::{
    StoreError, Updates,
    traits::updates::{Conversion, Release},
};

impl MemoryStore {
    /// Begins the update to a release, or finalises the update with `None`. A new store is finalised.
    pub fn set_pending_update(&self, to: Option<Release>) {
        self.state().pending_update = to;
    }
}

#[async_trait]
impl Updates for MemoryStore {
    async fn is_finalised(&self, release: Release) -> Result<bool, StoreError> {
        Ok(self.state().pending_update.is_none_or(|pending| release < pending))
    }

    async fn set_incarnation_offset(&self, offset: u64) -> Result<(), StoreError> {
        self.incarnation_offset.store(offset, Relaxed);
        Ok(())
    }

    async fn is_converted(&self, conversion: Conversion) -> Result<bool, StoreError> {
        Ok(self.state().conversions.get(conversion.name()) == Some(&true))
    }

    async fn set_converted(&self, conversion: Conversion, is_done: bool) -> Result<(), StoreError> {
        self.state().conversions.insert(conversion.name(), is_done);
        Ok(())
    }
}
