//! Reads a room's log to learn what is imported in it, and what was done in it here.

use std::collections::{BTreeSet, HashSet};

use actors::imported::{ImportBatch, ImportedContent, ImportedEntry};
use protocol::{
    ErrorCode, Kind, RoomId, Seq, UserId, WriterId,
    entry::{Membership, MembershipChange},
};
use store::{
    Store, StoreError,
    rules::programs::bots::is_bot,
    traits::log::{Row, newest_bucket},
};

use crate::{archives::Archives, error::Error, principal::OPERATOR};

/// Rows that are read at once.
const PAGE: usize = 1_000;

/// What a log has up to its `head`.
#[derive(Default)]
pub(super) struct Survey {
    pub(super) head: Seq,
    /// Whether an import has created the room.
    pub(super) is_created: bool,
    /// Whether an import has added anything.
    pub(super) is_imported: bool,
    /// The imported messages that are not deleted.
    pub(super) messages: HashSet<Seq>,
    /// The first message, edit or reaction that was written here.
    pub(super) first_written: Option<Seq>,
    /// What has happened here since the first imported entry, if that would be lost or undone by removing the room.
    pub(super) change: Option<&'static str>,
    /// The authors, and the users whose membership was changed here.
    pub(super) people: BTreeSet<UserId>,
    /// The imported messages without content that no import has deleted.
    emptied: HashSet<Seq>,
}

impl Survey {
    pub(super) async fn of(store: &dyn Store, room: RoomId) -> Result<Self, Error> {
        let mut survey = Self::default();
        survey.head = read_rows(store, room, 0, |row| survey.add(row)).await?;
        survey.change = survey
            .change
            .or((!survey.emptied.is_empty()).then_some("something was deleted or erased in it here"));
        Ok(survey)
    }

    fn add(&mut self, row: &Row) {
        if self.head == 0 && row.seq > 1 {
            self.change = Some("retention has removed messages from it");
        }
        self.head = row.seq;
        if !row.changes_room() {
            self.people.insert(row.from);
        }
        if row.is_imported() {
            (self.is_created, self.is_imported) = (self.is_created || row.seq == 1, true);
            if row.kind.is_message() {
                if row.body.is_some() { &mut self.messages } else { &mut self.emptied }.insert(row.seq);
            }
        } else if let Some(change) = self.local_change(row).filter(|_| self.is_imported) {
            self.change.get_or_insert(change);
        }
        if let Some(deletion) = row.deletion() {
            self.messages.remove(&deletion.target);
            self.emptied.remove(&deletion.target);
        }
    }

    fn local_change(&mut self, row: &Row) -> Option<&'static str> {
        match row.kind {
            Kind::Room => None,
            Kind::Deletion => Some("something was deleted or erased in it here"),
            Kind::Membership => {
                let MembershipChange { user, change, .. } = row.body.as_ref()?.parse().ok()?;
                self.people.insert(user);
                match change {
                    Membership::Kicked | Membership::Banned | Membership::Muted | Membership::Blocked => {
                        Some("somebody was removed from it, muted or blocked here")
                    }
                    _ => is_bot(user).then_some("a bot or a webhook was added to it here"),
                }
            }
            _ => {
                self.first_written.get_or_insert(row.seq);
                Some("something was written in it here")
            }
        }
    }
}

/// Visits the rows after `after` up to the present head, which it returns.
pub(crate) async fn read_rows(
    store: &dyn Store,
    room: RoomId,
    mut after: Seq,
    mut visit: impl FnMut(&Row),
) -> Result<Seq, Error> {
    let head = newest_bucket(store, room).await?.map_or(0, |(_, header)| header.last_seq);
    while after < head {
        let rows = store.rows_after(room, after, head, PAGE).await?;
        rows.iter().for_each(&mut visit);
        let missing = || StoreError::Unavailable("the newest entries can't be read yet".to_owned());
        after = rows.last().ok_or_else(missing)?.seq;
    }
    Ok(head)
}

impl Archives {
    /// Opens or removes a room. Returns `false` instead if it has entries after `head`.
    pub(crate) async fn append_at_head(
        &self,
        room: RoomId,
        head: Seq,
        content: ImportedContent,
    ) -> Result<bool, Error> {
        let key = WriterId::from_u128(self.random.bits().max(1));
        let entry = ImportedEntry { key, from: OPERATOR, at: self.clock.now(), content };
        match self.rooms.import(room, ImportBatch { known_upto: head, entries: vec![entry] }).await {
            Err(refusal) if refusal.code == ErrorCode::Conflict => Ok(false),
            result => Ok(result.map(|_| true)?),
        }
    }
}
