//! Which message a device has read at which place of a room's log, so that the server can't move or repeat one unnoticed.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Incarnation, RoomId, Seq};
use serde::de::DeserializeOwned;

use super::{Device, room::Room};
use crate::{error::Error, host::Host, message::MessageId};

/// Entries for each record. Writers renew the room key after so many, which bounds the search for a repeat.
pub(super) const PAGE: Seq = 1_024;

/// The records that one call needs.
pub(super) struct Seen<'a, H> {
    device: &'a Device<H>,
    room: RoomId,
    incarnation: Incarnation,
    pages: BTreeMap<u64, BTreeMap<Seq, MessageId>>,
    changed: BTreeSet<u64>,
}

impl<'a, H: Host> Seen<'a, H> {
    pub(super) fn new(device: &'a Device<H>, room: &Room) -> Self {
        Self {
            device,
            room: room.id,
            incarnation: room.incarnation,
            pages: BTreeMap::new(),
            changed: BTreeSet::new(),
        }
    }

    pub(super) async fn at(&mut self, seq: Seq) -> Result<Option<MessageId>, Error> {
        Ok(self.page(seq / PAGE).await?.get(&seq).copied())
    }

    /// The first other place of a message: near `seq`, or near the commit that began its epoch.
    pub(super) async fn elsewhere(
        &mut self,
        id: MessageId,
        seq: Seq,
        commit: Seq,
    ) -> Result<Option<Seq>, Error> {
        let near = |seq: Seq| (seq / PAGE).saturating_sub(1)..=seq / PAGE + 1;
        for page in near(commit).chain(near(seq)).collect::<BTreeSet<_>>() {
            if let Some((place, _)) =
                self.page(page).await?.iter().find(|(place, seen)| **seen == id && **place != seq)
            {
                return Ok(Some(*place));
            }
        }
        Ok(None)
    }

    /// Returns whether another message was there.
    pub(super) async fn note(&mut self, seq: Seq, id: MessageId) -> Result<bool, Error> {
        let before = self.page(seq / PAGE).await?.insert(seq, id);
        if before != Some(id) {
            self.changed.insert(seq / PAGE);
        }
        Ok(before.is_some_and(|before| before != id))
    }

    pub(super) async fn newest(&self) -> Result<Option<(Seq, MessageId)>, Error> {
        self.load("newest").await
    }

    pub(super) async fn store(self) -> Result<(), Error> {
        for page in &self.changed {
            self.device.store(&self.name(&page.to_string()), &(self.incarnation, &self.pages[page])).await?;
        }
        if let Some(last) = self.changed.last().and_then(|page| self.pages[page].last_key_value())
            && self.newest().await?.is_none_or(|(newest, _)| newest <= *last.0)
        {
            self.device.store(&self.name("newest"), &(self.incarnation, last)).await?;
        }
        Ok(())
    }

    async fn page(&mut self, page: u64) -> Result<&mut BTreeMap<Seq, MessageId>, Error> {
        let stored = if self.pages.contains_key(&page) { None } else { self.load(&page.to_string()).await? };
        Ok(self.pages.entry(page).or_insert(stored.unwrap_or_default()))
    }

    /// After a restored backup, the places are given to other messages.
    async fn load<T: DeserializeOwned>(&self, part: &str) -> Result<Option<T>, Error> {
        let stored: Option<(Incarnation, T)> = self.device.load(&self.name(part)).await?;
        Ok(stored.filter(|(incarnation, _)| *incarnation == self.incarnation).map(|(_, value)| value))
    }

    fn name(&self, part: &str) -> String {
        format!("seen-{}-{part}", self.room)
    }
}
