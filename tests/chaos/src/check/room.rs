//! A room's stored log, its epochs, and who was a member when.

use std::collections::{BTreeMap, HashMap};

use anyhow::Result;
use client::check::Log;
use protocol::{
    Entry, Incarnation, Kind, RoomId, Seq, UserId,
    entry::{Membership, MembershipChange},
};

use rookery_test_support::attention;

use super::{Findings, invariant::Invariant, story::Finding};
use crate::history::{At, Operation, Run, StoredEntry};

/// Entries during which a user was no member: from the removal to the entry of the next join, if there was one.
pub(super) type Absence = (Seq, Option<Seq>);

/// What the database says of one room.
pub(super) struct RoomFacts {
    pub(super) id: RoomId,
    index: usize,
    /// The only log in it; the client library checks maps of them.
    logs: BTreeMap<RoomId, Log>,
    /// Where each epoch begins, in the order of the log.
    epochs: Vec<(Seq, u64)>,
    absences: HashMap<UserId, Vec<Absence>>,
    pub(super) messages: attention::Log,
}

impl RoomFacts {
    /// Reads the logs of all rooms.
    pub(super) fn collect(run: &Run, stored: impl Iterator<Item = Result<StoredEntry>>) -> Result<Vec<Self>> {
        let mut rooms: Vec<Self> = run
            .rooms
            .iter()
            .enumerate()
            .map(|(index, room)| Self {
                id: room.id,
                index,
                logs: BTreeMap::new(),
                epochs: Vec::new(),
                absences: HashMap::new(),
                messages: attention::Log::default(),
            })
            .collect();
        let mut stored = stored.peekable();
        while let Some(first) = stored.peek() {
            let Ok(first) = first else { break };
            let room = &mut rooms[first.room];
            let index = room.index;
            let is_own = |next: &Result<StoredEntry>| next.as_ref().is_ok_and(|next| next.room == index);
            let own = std::iter::from_fn(|| stored.next_if(is_own)?.ok());
            let (epochs, absences) = (&mut room.epochs, &mut room.absences);
            let messages = &mut room.messages;
            let entries = own.map(|StoredEntry { epoch, entry, .. }| {
                if epochs.last().is_none_or(|(_, last)| *last != epoch) {
                    epochs.push((entry.seq, epoch));
                }
                note_membership(absences, &entry);
                messages.add(&entry);
                entry
            });
            let log = Log::new(Incarnation(1), entries);
            room.logs.insert(room.id, log);
        }
        if let Some(Err(error)) = stored.next() {
            return Err(error);
        }
        for room in &mut rooms {
            room.logs.entry(room.id).or_insert_with(|| Log::new(Incarnation(1), []));
        }
        Ok(rooms)
    }

    pub(super) fn log(&self) -> &Log {
        &self.logs[&self.id]
    }

    pub(super) fn into_parts(self) -> (RoomId, BTreeMap<RoomId, Log>) {
        (self.id, self.logs)
    }

    /// The absence of a user that an entry falls into: its number from 0.
    pub(super) fn absence(&self, user: UserId, seq: Seq) -> Option<usize> {
        let absences = self.absences.get(&user)?;
        absences.iter().position(|(from, until)| seq > *from && until.is_none_or(|until| seq < until))
    }

    /// Epochs rise with the log, and no two servers have claimed the same one.
    pub(super) fn check_epochs(&self, operations: &[At<Operation>], findings: &mut Findings) {
        findings.checked(Invariant::OneWriter, self.epochs.len());
        let finding = |at, seq, text| Finding { at, room: Some(self.index), seq, client: None, text };
        for pair in self.epochs.windows(2) {
            let [(_, before), (seq, epoch)] = pair else { continue };
            if epoch < before {
                let text = format!("entry {seq} was written in epoch {epoch}, after one of epoch {before}");
                findings.add(Invariant::OneWriter, finding(None, Some(*seq), text));
            }
        }
        let mut owners: HashMap<u64, &str> = HashMap::new();
        for At(at, operation) in operations {
            let Operation::Claimed { room, server, epoch } = operation else { continue };
            if *room != self.index {
                continue;
            }
            let owner = *owners.entry(*epoch).or_insert(server);
            if owner != server {
                let text = format!("{owner} and {server} have both claimed the room in epoch {epoch}");
                findings.add(Invariant::OneWriter, finding(Some(*at), None, text));
            }
        }
    }
}

/// Notes when a user is no member.
fn note_membership(absences: &mut HashMap<UserId, Vec<Absence>>, entry: &Entry) {
    let body = entry.body.as_ref().filter(|_| entry.kind == Kind::Membership);
    let Some(change) = body.and_then(|body| body.parse::<MembershipChange>().ok()) else { return };
    let absences = absences.entry(change.user).or_default();
    let is_absent = absences.last().is_some_and(|(_, until)| until.is_none());
    match change.change {
        Membership::Left | Membership::Kicked | Membership::Banned if !is_absent => {
            absences.push((entry.seq, None));
        }
        Membership::Joined => {
            if let Some((_, until)) = absences.last_mut().filter(|_| is_absent) {
                *until = Some(entry.seq);
            }
        }
        _ => {}
    }
}
