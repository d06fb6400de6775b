//! Recognises the repeats of messages that a hook has replaced under an earlier owner. The log has only their fingerprints.

use std::collections::HashSet;

use protocol::{Body, RoomId, current::REPLACED};
use serde_json::Value;
use store::{
    Store, StoreError,
    rules::programs::{
        backends::{Backend, BackendId},
        integrations::RecordId,
    },
    traits::{documents::Records, log::Row},
};

use crate::{message_hooks::fingerprint, messages::NewEntry};

#[derive(Debug)]
pub(crate) struct Originals {
    backend: Backend,
    fingerprints: HashSet<RecordId>,
}

impl Originals {
    /// Those of a room's newest rows. If there are none, the store is not asked.
    pub(super) async fn load(
        store: &dyn Store,
        room: RoomId,
        rows: &[Row],
    ) -> Result<Option<Box<Self>>, StoreError> {
        let Some(backend) = BackendId::of_room(room) else { return Ok(None) };
        let fingerprints: HashSet<_> =
            rows.iter().filter_map(|row| stored_fingerprint(row.body.as_ref()?)).collect();
        if fingerprints.is_empty() {
            return Ok(None);
        }
        let backend = Records::new(store).get(Backend::key_of(backend)).await?;
        Ok(backend.map(|backend| Box::new(Self { backend, fingerprints })))
    }

    pub(super) fn contains(&self, entry: &NewEntry) -> bool {
        self.fingerprints.contains(&fingerprint(&self.backend, entry))
    }
}

fn stored_fingerprint(body: &Body) -> Option<RecordId> {
    let fields: Value = body.as_json().contains(REPLACED).then(|| body.parse().ok())??;
    fields[REPLACED]["original"].as_str()?.parse().ok()
}
