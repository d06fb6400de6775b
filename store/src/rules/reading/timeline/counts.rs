//! Replaces long lists of reactions, joins and leaves by counts with a few names.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{
    Entry, Kind, Seq, UserId,
    limits::PAGE_ENTRIES,
    moderation::BY_ADMINISTRATOR,
    timeline::{MemberRun, TimelineItem, TimelinePage},
};
use serde_json::Value;

use super::window::Window;
use crate::{StoreError, rules::reading::readable::Readable};

/// The entries that a page with counts spans. The index does not tell joins from other events, so their rows are read.
pub(super) const SPANNED_ENTRIES: usize = 5_000;
/// Events that are in memory at a time.
const READ_ROWS: usize = 500;
/// The most names of one list. A list of this length stays complete.
const LIST_NAMES: usize = 3;
/// The names that the long lists of a page share. A page that has no more than these stays complete.
const PAGE_NAMES: usize = 30;

/// The names that each of so many long lists keeps.
fn names_for(lists: usize) -> usize {
    (PAGE_NAMES / lists.max(1)).min(LIST_NAMES)
}

/// Shortens the users of a page's reactions to the first few, or to the first `named`. The reader stays among them.
pub fn abridge_reactions(page: &mut TimelinePage, reader: UserId, named: Option<usize>) {
    abridge_items(page.items.iter_mut().chain(&mut page.quoted).chain(&mut page.root), reader, named);
}

/// As [`abridge_reactions`], for any items.
pub fn abridge_items<'a>(
    items: impl Iterator<Item = &'a mut TimelineItem>,
    reader: UserId,
    named: Option<usize>,
) {
    let mut reactions: Vec<_> = items.flat_map(|item| &mut item.reactions).collect();
    if named.is_none() {
        let users: BTreeSet<UserId> =
            reactions.iter().flat_map(|one| &one.users).map(|one| one.user).collect();
        reactions.retain(|reaction| users.len() > PAGE_NAMES && reaction.count > LIST_NAMES);
    }
    let named = named.unwrap_or(names_for(reactions.len()));
    for reaction in reactions {
        let others = reaction.users.split_off(named.min(reaction.users.len()));
        reaction.users.extend(others.into_iter().find(|one| one.user == reader));
    }
}

/// The joins and leaves of a page, each as a run of one.
#[derive(Default)]
pub(super) struct Moves(BTreeMap<Seq, MemberRun>);

impl Moves {
    /// Reads the window's events, and ends the window where the other items fill a page.
    pub(super) async fn read(log: &Readable<'_>, window: &mut Window) -> Result<Self, StoreError> {
        let mut moves = Self::default();
        if window.events.len() <= PAGE_NAMES {
            return Ok(moves);
        }
        let sides = window.sides();
        // Leaves room for the names of long lists, and for a list that becomes short at the end of the page.
        let most = (PAGE_ENTRIES - PAGE_NAMES) / sides.len() - LIST_NAMES;
        for side in sides {
            if let Some(excess) = moves.read_side(log, &side, &window.events, most).await? {
                window.end_before(excess);
            }
        }
        Ok(moves)
    }

    /// Returns the first entry that could exceed `most` items outside long lists.
    async fn read_side(
        &mut self,
        log: &Readable<'_>,
        side: &[Seq],
        events: &BTreeSet<Seq>,
        most: usize,
    ) -> Result<Option<Seq>, StoreError> {
        let (mut items, mut length, mut previous) = (0, 0, 0);
        for part in side.chunks(READ_ROWS) {
            let wanted: Vec<Seq> = part.iter().copied().filter(|seq| events.contains(seq)).collect();
            let rows = log.rows(&wanted).await?;
            self.0.extend(rows.iter().filter_map(|row| Some((row.seq, run_of(&log.entry(row))?))));
            for &seq in part {
                length = if self.are_alike(previous, seq) { length + 1 } else { 1 };
                items += usize::from(length <= LIST_NAMES);
                if length == LIST_NAMES + 1 {
                    items -= LIST_NAMES;
                }
                previous = seq;
                if items > most {
                    return Ok(Some(seq));
                }
            }
        }
        Ok(None)
    }

    pub(super) fn contains(&self, seq: Seq) -> bool {
        self.0.contains_key(&seq)
    }

    /// Divides the joins and leaves among a page's entries into those that stay items, and runs.
    pub(super) fn divide(&self, seqs: &[Seq]) -> (Vec<Seq>, Vec<MemberRun>) {
        let lists =
            seqs.chunk_by(|one, next| self.are_alike(*one, *next)).filter(|list| self.contains(list[0]));
        let (long, short): (Vec<&[Seq]>, Vec<&[Seq]>) = lists.partition(|list| list.len() > LIST_NAMES);
        let (mut items, mut runs) = (short.concat(), Vec::new());
        for list in &long {
            let (named, counted) = list.split_at(names_for(long.len()));
            items.extend(named);
            runs.extend(counted.iter().map(|seq| self.0[seq]).reduce(|run, next| MemberRun {
                last_seq: next.seq,
                joined: run.joined + next.joined,
                left: run.left + next.left,
                ..run
            }));
        }
        (items, runs)
    }

    fn are_alike(&self, one: Seq, other: Seq) -> bool {
        self.0.get(&one).zip(self.0.get(&other)).is_some_and(|(one, other)| one.imported == other.imported)
    }
}

/// Members must not overlook whom an administrator of the server has added, so such a join is in no run.
fn run_of(entry: &Entry) -> Option<MemberRun> {
    let body: Value = entry.body.as_ref().filter(|_| entry.kind == Kind::Membership)?.parse().ok()?;
    let [joined, left] = ["joined", "left"].map(|change| u64::from(body["change"] == change));
    let run = MemberRun {
        seq: entry.seq,
        last_seq: entry.seq,
        at: entry.at,
        joined,
        left,
        imported: entry.is_imported(),
    };
    (joined + left > 0 && body[BY_ADMINISTRATOR] != true).then_some(run)
}
