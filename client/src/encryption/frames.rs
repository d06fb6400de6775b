//! Turns the frames of encrypted rooms into events, and decrypts their entries again when keys arrive late.

use std::{collections::BTreeMap, convert::Infallible, sync::Arc};

use protocol::{Entry, Kind, RoomId, Seq, ServerFrame};

use super::{Encryption, EntryState, OpenedEntry};
use crate::{events::Event, shared::ClientShared};

/// Entries without a key that are kept of one room: more than a timeline shows. Beyond that the oldest are forgotten, and
/// [`Event::Missed`] says so when keys arrive.
const UNOPENED: usize = 2_000;

/// The sealed entries of one room that have no key, with the state that events have named.
#[derive(Default)]
struct Unopened {
    entries: BTreeMap<Seq, OpenedEntry>,
    forgotten: u64,
}

impl Unopened {
    fn note(&mut self, sealed: Vec<Entry>, opened: &[OpenedEntry]) {
        for (entry, opened) in sealed.into_iter().zip(opened) {
            if let (Kind::Deletion, Some(target)) = (&entry.kind, entry.target) {
                self.entries.remove(&target);
            }
            if matches!(opened.state, EntryState::Waiting | EntryState::Withheld) {
                self.entries.insert(entry.seq, OpenedEntry::new(entry, opened.state));
            } else {
                self.entries.remove(&entry.seq);
            }
        }
        while self.entries.len() > UNOPENED {
            self.entries.pop_first();
            self.forgotten += 1;
        }
    }
}

struct FrameOpener<'a> {
    shared: &'a ClientShared,
    encryption: &'a Encryption,
    rooms: BTreeMap<RoomId, Unopened>,
}

pub(super) async fn run(shared: &ClientShared, encryption: &Encryption) -> Infallible {
    let mut opener = FrameOpener { shared, encryption, rooms: BTreeMap::new() };
    let mut retries = encryption.retries();
    loop {
        opener.rooms.retain(|_, unopened| !unopened.entries.is_empty());
        if opener.rooms.is_empty() {
            retries.backoff.reset();
        }
        tokio::select! {
            (room, frame) = shared.until(|state| state.held_frame()) => opener.pass(room, frame).await,
            () = retries.wait(), if !opener.rooms.is_empty() => opener.retry().await,
        }
    }
}

impl FrameOpener<'_> {
    async fn pass(&mut self, room: RoomId, mut frame: ServerFrame) {
        let opened = match &mut frame {
            ServerFrame::Entries(new) => self.open(room, &mut new.entries).await,
            ServerFrame::Page(page) => self.open(room, &mut page.entries).await,
            ServerFrame::Reset(_) => {
                self.rooms.remove(&room);
                Vec::new()
            }
            _ => Vec::new(),
        };
        let mut state = self.shared.state();
        state.release_frame(frame);
        if !opened.is_empty() {
            state.events.send(|| Event::Opened { room, entries: opened.into() });
        }
    }

    /// Decrypts entries in place; returns those that were not plain.
    async fn open(&mut self, room: RoomId, entries: &mut Vec<Entry>) -> Vec<OpenedEntry> {
        let mut opened = self.encryption.open_or_defer(room, entries).await;
        let sealed = std::mem::replace(entries, opened.iter().map(|one| one.entry.clone()).collect());
        self.rooms.entry(room).or_default().note(sealed, &opened);
        opened.retain(|one| one.state != EntryState::Plain);
        opened
    }

    async fn retry(&mut self) {
        for (&room, unopened) in &mut self.rooms {
            // Opening a room leads to a sync, and that to another attempt.
            if !self.shared.state().is_live(room) {
                continue;
            }
            let (sealed, before): (Vec<Entry>, Vec<EntryState>) =
                unopened.entries.values().map(|one| (one.entry.clone(), one.state)).unzip();
            let Ok(opened) = self.encryption.open(room, sealed.clone()).await else { continue };
            unopened.note(sealed, &opened);
            let changed = opened.into_iter().zip(&before).filter(|(now, before)| now.state != **before);
            let entries: Arc<[OpenedEntry]> = changed.map(|(now, _)| now).collect();
            if !entries.is_empty() {
                self.shared.state().events.send(|| Event::Opened { room, entries });
            }
            if unopened.entries.len() < before.len() && unopened.forgotten > 0 {
                self.shared.state().events.send(|| Event::Missed(std::mem::take(&mut unopened.forgotten)));
            }
        }
    }
}
