//! Reads messages as they are now, because they may have been edited or deleted since they were sent.

use std::time::Duration;

use anyhow::{Result, ensure};
use protocol::{Entry, Seq, current::CurrentMessage};
use tokio::time::Instant;

use super::RoomBot;
use crate::encryption::{EntryState, OpenedEntry};

/// One request reads up to so many messages, so that catching up costs few requests.
const PAGE_MESSAGES: Seq = 100;
/// For how long its response is used.
const PAGE_LIFETIME: Duration = Duration::from_secs(1);

/// The messages that were last read as they are now.
pub(super) struct CurrentPage {
    read_at: Instant,
    messages: Vec<CurrentMessage>,
}

impl CurrentPage {
    fn find(&self, seq: Seq) -> Option<&CurrentMessage> {
        self.messages.iter().find(|message| message.entry.seq == seq)
    }
}

impl RoomBot<'_> {
    /// The message with its newest edit. `None` if it was deleted, erased or lost by a restore, or if that edit can't be read.
    pub(super) async fn as_it_is_now(
        &self,
        sent: &Entry,
        page: &mut Option<CurrentPage>,
    ) -> Result<Option<Entry>> {
        let seq = sent.seq;
        let page = match page.take().filter(|page| page.read_at.elapsed() <= PAGE_LIFETIME) {
            Some(fresh) if fresh.find(seq).is_some() => page.insert(fresh),
            _ => page.insert(self.repeat(Some(seq), || self.read_current(seq)).await?),
        };
        let Some(now) = page.find(seq).filter(|now| now.entry.at == sent.at && now.entry.body.is_some())
        else {
            return Ok(None);
        };
        if now.edited_at.is_none() {
            return Ok(Some(sent.clone()));
        }
        let edited = match self.bot.encryption {
            Some(_) => self.repeat(Some(seq), || Box::pin(self.decrypt_current(seq))).await?,
            None => Some(OpenedEntry::new(now.entry.clone(), EntryState::Plain)),
        };
        let Some(OpenedEntry { entry, state }) = edited else { return Ok(None) };
        self.check_readable(&entry, state).await?;
        Ok(Some(entry).filter(|entry| entry.body.is_some()))
    }

    async fn read_current(&self, first: Seq) -> Result<CurrentPage> {
        let received = self.bot.client.position(self.room).unwrap_or(first);
        let seqs = Vec::from_iter(first..=received.clamp(first, first + PAGE_MESSAGES - 1));
        Ok(CurrentPage { read_at: Instant::now(), messages: self.bot.rest.messages(self.room, &seqs).await? })
    }

    /// Fails while the key is missing. Each call reads the message again, because one that is deleted meanwhile needs no key.
    async fn decrypt_current(&self, seq: Seq) -> Result<Option<OpenedEntry>> {
        let Some(encryption) = &self.bot.encryption else { return Ok(None) };
        let Some(OpenedEntry { entry: now, state }) = encryption.messages(self.room, &[seq]).await?.pop()
        else {
            return Ok(None);
        };
        ensure!(state != EntryState::Waiting, "this device does not have the key of its edit yet");
        Ok(Some(OpenedEntry::new(now.entry, state)))
    }
}
