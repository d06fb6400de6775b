//! Chooses the entries of a page, outwards from its position.

use std::collections::BTreeSet;

use protocol::{
    Seq, client::HistoryFrom, current::MAX_MESSAGES, limits::PAGE_ENTRIES, timeline::TimelineQuery,
};

use crate::traits::log_index::Place;

/// The entries of a page. Offer it the older entries first, and then the newer ones.
pub(super) struct Window {
    query: TimelineQuery,
    /// The first entry of the newer side.
    pub(super) pivot: Seq,
    older: Side,
    newer: Side,
    messages: usize,
    /// The most entries that it takes.
    pub(super) capacity: usize,
    /// The events that it has taken.
    pub(super) events: BTreeSet<Seq>,
}

#[derive(Default)]
struct Side {
    /// The nearest first.
    seqs: Vec<Seq>,
    /// This side takes entries until the page is so many halves full.
    halves: usize,
    has_more: bool,
}

impl Window {
    pub(super) fn new(query: TimelineQuery, first: Seq, head: Seq) -> Self {
        let (pivot, halves) = match query.from {
            None => (head + 1, [2, 0]),
            Some(HistoryFrom::Before(seq)) => (seq, [2, 0]),
            Some(HistoryFrom::After(seq)) => (seq.saturating_add(1), [0, 2]),
            Some(HistoryFrom::Around(seq)) => (seq, [1, 2]),
        };
        let [older, newer] = halves.map(|halves| Side { halves, ..Side::default() });
        Self {
            query,
            pivot: pivot.min(head + 1).max(first).max(1),
            older,
            newer,
            messages: 0,
            capacity: PAGE_ENTRIES,
            events: BTreeSet::new(),
        }
    }

    /// Takes the next entry away from the pivot, if the page shows it. Returns whether its side wants another.
    pub(super) fn offer(&mut self, seq: Seq, place: Place) -> bool {
        let is_shown = match place {
            Place::Room => true,
            Place::Thread => self.query.replies || self.query.thread.is_some(),
            Place::Event => self.query.events,
            Place::Nowhere => false,
        };
        if !is_shown {
            return true;
        }
        let (items, limit) = (self.len(), self.query.limit.clamp(1, MAX_MESSAGES));
        let side = if seq < self.pivot { &mut self.older } else { &mut self.newer };
        side.has_more = self.messages >= limit * side.halves / 2 || items >= self.capacity * side.halves / 2;
        if !side.has_more {
            side.seqs.push(seq);
            self.messages += usize::from(place != Place::Event);
            self.events.extend((place == Place::Event).then_some(seq));
        }
        !side.has_more
    }

    /// Chooses among entries that are in order.
    pub(super) fn fill(&mut self, entries: &[(Seq, Place)]) {
        let (older, newer) = entries.split_at(entries.partition_point(|(seq, _)| *seq < self.pivot));
        _ = older.iter().rev().all(|(seq, place)| self.offer(*seq, *place));
        _ = newer.iter().all(|(seq, place)| self.offer(*seq, *place));
    }

    /// Leaves the outermost entries to other pages, until the rest weighs at most `most` or is one entry.
    pub(super) fn shorten(&mut self, most: usize, weight: impl Fn(Seq) -> usize) {
        let mut total: usize = self.seqs().into_iter().map(&weight).sum();
        while total > most && self.len() > 1 {
            let is_older = self.older.seqs.len() >= self.newer.seqs.len();
            let side = if is_older { &mut self.older } else { &mut self.newer };
            total -= side.seqs.pop().map_or(0, &weight);
            side.has_more = true;
        }
    }

    /// The chosen entries of each side that has some, the nearest first.
    pub(super) fn sides(&self) -> Vec<Vec<Seq>> {
        [&self.older.seqs, &self.newer.seqs].into_iter().filter(|seqs| !seqs.is_empty()).cloned().collect()
    }

    /// Leaves a chosen entry, and those further from the pivot, to other pages.
    pub(super) fn end_before(&mut self, seq: Seq) {
        let side = if seq < self.pivot { &mut self.older } else { &mut self.newer };
        side.seqs.retain(|one| one.abs_diff(self.pivot) < seq.abs_diff(self.pivot));
        side.has_more = true;
    }

    /// The chosen entries, in order.
    pub(super) fn seqs(&self) -> Vec<Seq> {
        self.older.seqs.iter().rev().chain(&self.newer.seqs).copied().collect()
    }

    /// `before` of the previous page.
    pub(super) fn older(&self) -> Option<Seq> {
        self.older.has_more.then(|| self.older.seqs.last().copied().unwrap_or(self.pivot))
    }

    /// `after` of the next page.
    pub(super) fn newer(&self) -> Option<Seq> {
        self.newer.has_more.then(|| self.newer.seqs.last().copied().unwrap_or(self.pivot - 1))
    }

    fn len(&self) -> usize {
        self.older.seqs.len() + self.newer.seqs.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn around_500(place: Place) -> Window {
        let from = Some(HistoryFrom::Around(500));
        let mut window =
            Window::new(TimelineQuery { from, events: true, ..TimelineQuery::default() }, 1, 999);
        window.fill(&(1..=999).map(|seq| (seq, place)).collect::<Vec<_>>());
        window
    }

    #[test]
    fn a_page_of_events_has_a_bound() {
        let window = around_500(Place::Event);
        assert_eq!((window.older(), window.len(), window.newer()), (Some(400), PAGE_ENTRIES, Some(599)));
    }

    #[test]
    fn a_heavy_page_shrinks_to_its_position() {
        let mut window = around_500(Place::Room);
        window.shorten(30, |_| 10);
        assert_eq!(window.seqs(), [499, 500, 501]);
        window.shorten(1, |_| 10);
        assert_eq!((window.older(), window.seqs(), window.newer()), (Some(500), vec![500], Some(500)));
    }
}
