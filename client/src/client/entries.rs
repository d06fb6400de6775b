//! Reads the entries of one room, one by one.

use std::{collections::VecDeque, sync::Arc};

use protocol::{Entry, RoomId, limits::PAGE_ENTRIES};

use super::Position;
use crate::{
    encryption::{Encryption, EntryState, KeyRetries, OpenedEntry},
    error::WaitError,
    shared::ClientShared,
};

/// The entries of one room, from [`Client::entries`](super::Client::entries). An application that reads slowly loses nothing: the client stops
/// receiving the room after 1,000 unread entries, and resumes it once half of them were read.
pub struct Entries {
    shared: Arc<ClientShared>,
    room: RoomId,
    reader: u64,
    /// With encryption: up to a page of entries that were taken from the inbox.
    taken: Vec<Entry>,
    /// The entries before those, decrypted.
    opened: VecDeque<OpenedEntry>,
    /// What follows all of them.
    error: Option<WaitError>,
    /// Set once the caller knows that the first taken entry waits for its key.
    retries: Option<KeyRetries>,
    /// The position whose entry comes first. That entry is compared, and not returned.
    expected: Option<Position>,
    /// The entry that had taken its place, which follows the reset.
    unexpected: Option<Entry>,
}

impl Entries {
    pub(super) fn new(shared: Arc<ClientShared>, room: RoomId, reader: u64) -> Self {
        Self {
            shared,
            room,
            reader,
            taken: Vec::new(),
            opened: VecDeque::new(),
            error: None,
            retries: None,
            expected: None,
            unexpected: None,
        }
    }

    pub(super) fn expecting(self, expected: Option<Position>) -> Self {
        Self { expected, ..self }
    }

    /// Waits for the next entry, and in an encrypted room for its key. One that this device may not read has no body.
    ///
    /// Cancel-safe: no entry is lost when a `select!` drops this.
    ///
    /// # Errors
    /// [`WaitError::Missing`] or [`WaitError::Reset`] when the next entry does not follow the last one; the next call goes on.
    /// Any other error when there will be no more: the room is closed, has another reader, or the client has ended.
    pub async fn wait_next(&mut self) -> Result<Entry, WaitError> {
        loop {
            let OpenedEntry { entry, state } = self.wait_opened().await?;
            if state != EntryState::Waiting {
                return Ok(entry);
            }
        }
    }

    /// As [`Self::wait_next`], with what decryption has made of the entry. If that is [`EntryState::Waiting`], the next call waits
    /// until the key has arrived or the entry is deleted, and returns the same entry again.
    ///
    /// # Errors
    /// As [`Self::wait_next`].
    pub async fn wait_opened(&mut self) -> Result<OpenedEntry, WaitError> {
        match self.shared.encryption.clone() {
            // Boxed, so that the futures of callers stay small.
            Some(encryption) => Box::pin(self.decrypt_next(&encryption)).await,
            None => Ok(OpenedEntry::new(self.receive().await?, EntryState::Plain)),
        }
    }

    async fn decrypt_next(&mut self, encryption: &Encryption) -> Result<OpenedEntry, WaitError> {
        loop {
            if let Some(opened) = self.opened.pop_front() {
                return Ok(opened);
            }
            self.wait_for_keys(encryption).await?;
            if self.taken.is_empty() {
                self.take_batch().await?;
            }
            let retries = encryption.retries();
            let mut opened = encryption.open_or_defer(self.room, &self.taken).await;
            let ready = opened.iter().take_while(|one| one.state != EntryState::Waiting).count();
            if ready > 0 {
                self.taken.drain(..ready);
                self.opened.extend(opened.drain(..ready));
                self.retries = None;
            } else if self.retries.is_none() {
                self.retries = Some(retries);
                return Ok(opened.swap_remove(0));
            }
        }
    }

    /// Waits until another attempt is due, if the last one has lacked a key.
    async fn wait_for_keys(&mut self, encryption: &Encryption) -> Result<(), WaitError> {
        let (Some(retries), Some(first)) = (&mut self.retries, self.taken.first()) else { return Ok(()) };
        tokio::select! {
            () = retries.wait() => {}
            error = self.shared.until(|state| state.reading_error(self.room, self.reader)) => return Err(error),
        }
        // What was deleted or removed meanwhile needs no key. Without an answer, the next attempt asks again.
        if let Ok(page) = encryption.rest().page_after(self.room, first.seq.saturating_sub(1)).await {
            for entry in &mut self.taken {
                let masked = page.entries.iter().find(|now| now.seq == entry.seq).and_then(|now| now.masked);
                if masked.is_some() || !(page.first..=page.head).contains(&entry.seq) {
                    (entry.body, entry.masked) = (None, masked);
                }
            }
        }
        Ok(())
    }

    /// Waits for an entry, and takes those behind it that have arrived.
    async fn take_batch(&mut self) -> Result<(), WaitError> {
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        self.taken = vec![self.receive().await?];
        let mut state = self.shared.state();
        while self.taken.len() < PAGE_ENTRIES && self.error.is_none() {
            match state.next_entry(self.room, self.reader) {
                Some(Ok(entry)) => self.taken.push(entry),
                Some(Err(error)) => self.error = Some(error),
                None => break,
            }
        }
        self.shared.wake.notify_one();
        Ok(())
    }

    async fn receive(&mut self) -> Result<Entry, WaitError> {
        if let Some(entry) = self.unexpected.take() {
            return Ok(entry);
        }
        let first = self.receive_unchecked().await;
        let Some(Position { seq, at }) = self.expected.take() else { return first };
        match first {
            Ok(entry) if entry.seq == seq && entry.at != at => {
                self.unexpected = Some(entry);
                Err(WaitError::Reset { head: seq - 1 })
            }
            Ok(entry) if entry.seq == seq => self.receive_unchecked().await,
            // Only the expected entry has expired, or also later ones.
            Err(WaitError::Missing { upto, .. }) if upto == seq => self.receive_unchecked().await,
            Err(WaitError::Missing { upto, .. }) => Err(WaitError::Missing { after: seq, upto }),
            other => other,
        }
    }

    async fn receive_unchecked(&self) -> Result<Entry, WaitError> {
        let entry = self.shared.until(|state| state.next_entry(self.room, self.reader)).await;
        // Reading may have made room for more.
        self.shared.wake.notify_one();
        entry
    }
}
