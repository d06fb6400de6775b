//! Tells the other members of a room with [receipts] that a read mark has moved.
//!
//! The node that has stored a mark announces it. It knows from memory which backends and users may have receipts on, so the marks of
//! all others cost neither a request to the store nor a message between nodes.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use futures_util::{StreamExt, stream};
use protocol::{RoomId, Seq, ServerFrame, UserId, server::ReadReceipt};
use store::{
    StoreError,
    rules::{
        programs::backends::BackendId,
        read_marks::receipts::{self, ReceiptConsent},
    },
    traits::{documents::Records, kinds::SLOTS, marks::ReadMark},
};
use tokio::sync::Notify;

use super::Users;
use crate::{
    backend_cache::BackendCache,
    peers::Priority,
    remote::{
        servers::Servers,
        wire::{PeerMessage, RawId},
    },
    session::FrameClass,
};

/// Marks that may wait to be announced: under 1 MB. Further ones are dropped, and clients see them when they next open the room.
const MAX_WAITING: usize = 10_000;

/// Marks that are announced at the same time.
const CONCURRENT: usize = 16;

pub(crate) struct ReadReceipts {
    backends: Arc<BackendCache>,
    state: Mutex<ReceiptState>,
    added: Notify,
}

#[derive(Default)]
struct ReceiptState {
    waiting: BTreeMap<(UserId, RoomId), Seq>,
    /// The users who have consented. Some may have withdrawn that: the store decides.
    consenting: HashSet<UserId>,
    /// The version of the settings at which each slot of consents was read. It changes when this node may have missed news.
    versions: HashMap<u128, u64>,
}

impl ReceiptState {
    /// `None` if the user's slot has to be read first.
    fn may_consent(&self, user: UserId, version: u64) -> Option<bool> {
        (self.versions.get(&(user.as_u128() % SLOTS)) == Some(&version))
            .then(|| self.consenting.contains(&user))
    }
}

impl ReadReceipts {
    pub(crate) fn new(backends: Arc<BackendCache>) -> Self {
        Self { backends, state: Mutex::default(), added: Notify::new() }
    }

    pub(crate) fn note_consent(&self, user: UserId) {
        self.state().consenting.insert(user);
    }

    fn state(&self) -> MutexGuard<'_, ReceiptState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Users {
    /// The other members who exchange receipts with this user; `None` if the user has no receipts in this room.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn receipt_partners(
        &self,
        user: UserId,
        room: RoomId,
    ) -> Result<Option<Vec<UserId>>, StoreError> {
        if let Some(id) = BackendId::of_room(room)
            && !self.receipts.backends.get(id).await?.is_some_and(|backend| backend.read_receipts)
        {
            return Ok(None);
        }
        let all = receipts::participants(&*self.environment.store, room).await?;
        Ok(all.contains(&user).then(|| all.into_iter().filter(|other| *other != user).collect()))
    }

    /// Tells all nodes that a [`ReceiptConsent`] was stored.
    pub fn consented_to_receipts(&self, user: UserId) {
        self.receipts.note_consent(user);
        self.remote.broadcast(Priority::Required, &PeerMessage::ReceiptConsent { user: RawId(user) });
    }

    pub(super) fn queue_receipts(&self, marks: &[ReadMark]) {
        let (version, mut state) = (self.settings_version(), self.receipts.state());
        for &ReadMark { user, room, seq } in marks {
            let is_on = match BackendId::of_room(room) {
                Some(id) => self.receipts.backends.peek(id).map(|backend| backend.read_receipts),
                None => state.may_consent(user, version),
            };
            if is_on != Some(false) && state.waiting.len() < MAX_WAITING {
                let mark = state.waiting.entry((user, room)).or_default();
                *mark = seq.max(*mark);
                self.receipts.added.notify_one();
            }
        }
    }

    /// Runs until the task is aborted.
    pub(crate) async fn announce_receipts(self) {
        loop {
            self.receipts.added.notified().await;
            if let Err(error) = self.announce_waiting().await {
                tracing::debug!(%error, "some read receipts are not announced");
            }
        }
    }

    async fn announce_waiting(&self) -> Result<(), StoreError> {
        let (waiting, mut announcements) = (std::mem::take(&mut self.receipts.state().waiting), Vec::new());
        for ((user, room), seq) in waiting {
            if BackendId::of_room(room).is_some() || self.may_consent(user).await? {
                announcements.push(self.announce_receipt(ReadReceipt { room, user, seq }));
            }
        }
        stream::iter(announcements)
            .buffer_unordered(CONCURRENT)
            .collect::<Vec<_>>()
            .await
            .into_iter()
            .collect()
    }

    async fn may_consent(&self, user: UserId) -> Result<bool, StoreError> {
        let (version, slot) = (self.settings_version(), user.as_u128() % SLOTS);
        if let Some(known) = self.receipts.state().may_consent(user, version) {
            return Ok(known);
        }
        let consents = Records::<ReceiptConsent>::new(&*self.environment.store).list_all(slot).await?;
        let mut state = self.receipts.state();
        state.consenting.extend(consents.iter().map(|consent| consent.user));
        state.versions.insert(slot, version);
        Ok(state.consenting.contains(&user))
    }

    async fn announce_receipt(&self, receipt: ReadReceipt) -> Result<(), StoreError> {
        let ReadReceipt { room, user, seq } = receipt;
        let mut partners = self.receipt_partners(user, room).await?.unwrap_or_default();
        if BackendId::of_room(room).is_some() && !partners.is_empty() {
            let blocked = self.environment.store.blocked_by(user).await?;
            partners.retain(|other| !blocked.contains(other));
        }
        for to in partners {
            self.show_receipt(to, receipt);
            self.send_to_nodes_of(
                to,
                &PeerMessage::ReadReceipt { to: RawId(to), room: RawId(room), user: RawId(user), seq },
            );
        }
        Ok(())
    }

    pub(crate) fn show_receipt(&self, to: UserId, receipt: ReadReceipt) {
        self.show(to, &ServerFrame::Receipt(receipt), FrameClass::Ephemeral);
    }

    fn settings_version(&self) -> u64 {
        Servers(Arc::clone(&self.remote)).settings_version()
    }
}
