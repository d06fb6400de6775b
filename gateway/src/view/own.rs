//! The items that only the user changes: `drafts/`, `later/` and `settings/`.

use std::collections::BTreeMap;

use operations::{Error, drafts::Draft};
use protocol::{RoomId, Seq};
use serde_json::Value;
use store::traits::members::UserRoom;

use super::{
    View,
    batch::{Batch, digest, fields_of},
};

/// No announcement says which item of these lists has changed, so each list is compared with its last state.
#[derive(Default)]
pub(super) struct OwnItems {
    later: Digests,
    settings: Digests,
}

/// Short hashes of each item's key and content.
#[derive(Default)]
struct Digests(Box<[(u32, u32)]>);

impl Digests {
    /// Sends the items that have changed. If one is gone, its key is not known any more, and the whole list is replaced.
    fn replace(&mut self, prefix: &str, items: Vec<(String, Value)>, batch: &mut Batch) {
        let short =
            |(key, item): &(String, Value)| (digest(key, &Value::Null) as u32, digest(key, item) as u32);
        let mut old = BTreeMap::from_iter(std::mem::replace(&mut self.0, items.iter().map(short).collect()));
        let is_changed =
            Vec::from_iter(self.0.iter().map(|(key, content)| old.remove(key) != Some(*content)));
        if !old.is_empty() {
            batch.remove(prefix.to_owned());
        }
        for ((key, item), _) in
            items.into_iter().zip(is_changed).filter(|(_, is_changed)| *is_changed || !old.is_empty())
        {
            batch.put(format!("{prefix}{key}"), item);
        }
    }
}

impl View {
    /// `rooms`: those that the snapshot has read.
    pub(super) async fn load_own(&mut self, rooms: &[UserRoom], batch: &mut Batch) -> Result<(), Error> {
        self.own = OwnItems::default();
        if self.request.drafts {
            batch.put("incarnation".to_owned(), self.sources.operations.messages.incarnation().into());
            let drafts = self.sources.operations.drafts.all_with_rooms(self.user, rooms).await?;
            drafts.into_iter().for_each(|(room, draft)| self.put_draft(room, draft, batch));
        }
        self.load_later(batch).await?;
        self.load_settings(batch).await
    }

    /// Reads all drafts of a room again, or only that of one thread or of the room itself.
    pub(super) async fn reload_drafts(
        &self,
        room: RoomId,
        only: Option<Option<Seq>>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        if self.request.drafts {
            only.into_iter().for_each(|thread| batch.delete(draft_key(room, thread)));
            let mut drafts = self.sources.operations.drafts.all(self.user, Some(room)).await?;
            drafts.retain(|(_, draft)| only.is_none_or(|thread| thread == draft.thread));
            drafts.into_iter().for_each(|(_, draft)| self.put_draft(room, draft, batch));
        }
        Ok(())
    }

    fn put_draft(&self, room: RoomId, draft: Draft, batch: &mut Batch) {
        batch.put(draft_key(room, draft.thread), (self.sources.forms.draft)(room, draft));
    }

    pub(super) async fn load_later(&mut self, batch: &mut Batch) -> Result<(), Error> {
        if self.request.later {
            let items = self
                .sources
                .operations
                .scheduled
                .items(self.user)
                .await?
                .into_iter()
                .map(self.sources.forms.scheduled);
            self.own.later.replace("later/", items.map(|item| (text_of(&item["id"]), item)).collect(), batch);
        }
        Ok(())
    }

    pub(super) async fn load_settings(&mut self, batch: &mut Batch) -> Result<(), Error> {
        if !self.request.settings {
            return Ok(());
        }
        let (sources, user) = (&self.sources, self.user);
        let (preferences, (settings, times)) = tokio::try_join!(
            sources.operations.preferences.all(user),
            sources.operations.notifications.settings(user)
        )?;
        let mut notifications =
            fields_of((sources.forms.notifications)(settings, times, sources.clock.now()));
        let rooms =
            if let Some(Value::Array(rooms)) = notifications.remove("rooms") { rooms } else { Vec::new() };
        let mut items = vec![("notifications".to_owned(), notifications.into())];
        items.extend(rooms.into_iter().map(|chosen| (format!("rooms/{}", text_of(&chosen["room"])), chosen)));
        items.extend(preferences.into_iter().map(|(name, value)| (format!("preferences/{name}"), value)));
        items.extend(self.blocked.iter().map(|user| (format!("blocks/{user}"), true.into())));
        self.own.settings.replace("settings/", items, batch);
        Ok(())
    }
}

fn draft_key(room: RoomId, thread: Option<Seq>) -> String {
    thread.map_or_else(|| format!("drafts/{room}"), |root| format!("drafts/{room}/{root}"))
}

fn text_of(id: &Value) -> String {
    id.as_str().unwrap_or_default().to_owned()
}
