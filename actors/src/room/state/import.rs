//! Appends the entries of an [import](crate::imported).

use protocol::{
    Body, ErrorCode, Kind, Millis, Seq, UserId,
    entry::{Durability, HistoryAccess, Membership, MembershipChange, RoomChange, Visibility},
    imported::IMPORTED,
};
use serde_json::json;
use store::{rules::reading::openings::OPENS_HISTORY, traits::log::Row};
use telemetry::TraceContext;

use super::{
    RoomState,
    commands::to_body,
    io::{ImportCall, RoomOutput},
};
use crate::{
    imported::{ImportBatch, ImportTarget, ImportedContent, ImportedEntry},
    messages::{NewEntry, RoomCommand},
    room::pending::PendingEntry,
    session::Refusal,
};

const UNTRACED: TraceContext = TraceContext::NONE;

/// What a room knows of earlier imports.
#[derive(Debug)]
pub(super) struct Imports {
    /// Nothing after this entry is imported.
    upto: Seq,
    /// Whether that entry is imported itself.
    is_exact: bool,
}

impl Imports {
    pub(super) fn recovered(head: Seq, rows: &[Row]) -> Self {
        Self { upto: head, is_exact: rows.last().is_some_and(Row::is_imported) }
    }
}

impl RoomState {
    pub(super) fn import(&mut self, call: ImportCall, now: Millis, out: &mut Vec<RoomOutput>) {
        if let Err(refusal) = self.check_import(&call.batch) {
            return self.answer(call.refused(refusal), out);
        }
        let first = self.last_seq + 1;
        for entry in call.batch.entries {
            self.enqueue_imported(entry, first, now);
        }
        let last = self.queue.back_mut().expect("a batch is not empty");
        last.replies.push(call.reply);
        last.permit = call.permit;
    }

    fn check_import(&self, batch: &ImportBatch) -> Result<(), Refusal> {
        let is_outdated = |entry: &ImportedEntry| match &entry.content {
            ImportedContent::Room(_) => self.record.is_some(),
            ImportedContent::Member { change, changed_seq } => {
                self.member(change.user).changed_seq != *changed_seq
            }
            ImportedContent::Opening | ImportedContent::Removal => batch.known_upto < self.last_log_seq,
            ImportedContent::Archival | ImportedContent::Post { .. } => false,
        };
        if batch.known_upto < self.imports.upto.max(self.last_deletion_seq)
            || batch.entries.iter().any(is_outdated)
        {
            return Err(Refusal::new(ErrorCode::Conflict, "the room has changed meanwhile"));
        }
        match batch.entries.first().map(|entry| &entry.content) {
            None => Err(Refusal::new(ErrorCode::Invalid, "the batch is empty")),
            Some(ImportedContent::Room(_)) => Ok(()),
            Some(_) if self.existing_record()?.encryption.is_some() => {
                Err(Refusal::new(ErrorCode::Encrypted, "the room is encrypted"))
            }
            Some(_) if self.durability() == Durability::Ephemeral => {
                Err(Refusal::new(ErrorCode::Unsupported, "the room stores no messages"))
            }
            Some(_) => Ok(()),
        }
    }

    /// Times never decrease. An entry that is too old gets the time of the imported entry before it, and after any other the present.
    fn imported_time(&self, wanted: Millis, now: Millis) -> Millis {
        let pending = self.queue.back().or(self.in_flight.last()).map(|entry| entry.at);
        let newest = pending.or_else(|| Some(self.recent_entries.get(self.head)?.at)).unwrap_or(0);
        let follows_import = self.imports.is_exact && self.imports.upto == self.last_seq;
        newest.max(if wanted >= newest || follows_import { wanted.min(now) } else { now })
    }

    fn enqueue_imported(
        &mut self,
        ImportedEntry { key, from, at, content }: ImportedEntry,
        first: Seq,
        now: Millis,
    ) {
        let at = self.imported_time(at, now);
        match content {
            ImportedContent::Room(new) => {
                let change = self.begin_record(&new, at);
                self.enqueue_room_with_body(from, &change, marked(&change, at), at, UNTRACED);
            }
            ImportedContent::Member { change, .. } => self.enqueue_imported_member(from, &change, at),
            ImportedContent::Archival => {
                let change = RoomChange { archived: Some(true), ..RoomChange::default() };
                self.enqueue_room_with_body(from, &change, marked(&change, at), at, UNTRACED);
            }
            ImportedContent::Opening => {
                let (visibility, history) = (Some(Visibility::Public), Some(HistoryAccess::All));
                let change = RoomChange { visibility, history, ..RoomChange::default() };
                let mut fields = json!(change);
                fields[OPENS_HISTORY] = true.into();
                self.enqueue_room_with_body(from, &change, marked(&fields, at), at, UNTRACED);
            }
            ImportedContent::Removal => {
                let change = RoomChange { deleted: true, ..RoomChange::default() };
                self.enqueue_room_with_body(from, &change, marked(&change, at), at, UNTRACED);
            }
            ImportedContent::Post { kind, target, body } => {
                let target = target.map(|target| match target {
                    ImportTarget::Stored(seq) => seq,
                    ImportTarget::InBatch(index) => first + index,
                });
                self.enqueue_imported_post(
                    NewEntry {
                        user: from,
                        writer: key,
                        n: 0,
                        kind,
                        target,
                        body,
                        trace: UNTRACED,
                        seen: Default::default(),
                    },
                    at,
                );
            }
        }
        self.queue.back_mut().expect("it was just added").entry.writer = key;
        self.imports = Imports { upto: self.last_seq, is_exact: true };
    }

    fn enqueue_imported_member(&mut self, by: UserId, change: &MembershipChange, at: Millis) {
        if change.change != Membership::Joined && self.member(change.user).is_joined() {
            self.stop_streamed_before(change.user, &RoomCommand::Leave, at);
            self.remove_bots_before(change.user, &RoomCommand::Leave, at, UNTRACED);
        }
        self.enqueue_member_with_body(by, change, marked(change, at), at, UNTRACED);
    }

    fn enqueue_imported_post(&mut self, entry: NewEntry, at: Millis) {
        if entry.kind == Kind::Deletion {
            self.note_accepted_deletion(entry.target);
        }
        self.last_seq += 1;
        self.last_log_seq += 1;
        self.queue.push_back(PendingEntry {
            seq: self.last_seq,
            log_seq: self.last_log_seq,
            at,
            entry,
            change: None,
            replies: Vec::new(),
            commands: Vec::new(),
            span: telemetry::Span::NONE,
            permit: None,
        });
    }
}

fn marked(change: &impl serde::Serialize, at: Millis) -> Body {
    let mut fields = json!(change);
    fields[IMPORTED] = json!({ "at": at });
    to_body(&fields)
}
