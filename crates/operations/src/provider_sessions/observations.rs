//! What this server has last seen of each identity provider.

use std::{
    collections::HashMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

/// By the provider's name.
#[derive(Default)]
pub(crate) struct ProviderObservations(Mutex<HashMap<String, Observation>>);

/// All times are uptimes of this server.
#[derive(Default)]
pub(crate) struct Observation {
    /// When the last request has ended, and whether the provider has worked.
    pub(crate) last: Option<(Duration, bool)>,
    pub(crate) renewed_at: Option<Duration>,
    pub(crate) paused_until: Duration,
}

impl ProviderObservations {
    pub(crate) fn with<T>(&self, provider: &str, access: impl FnOnce(&mut Observation) -> T) -> T {
        access(self.0.lock().unwrap_or_else(PoisonError::into_inner).entry(provider.to_owned()).or_default())
    }
}
