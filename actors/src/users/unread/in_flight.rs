//! Allows one lookup at a time for each read mark and for the deletions of each room. The state asks again with every change of a
//! room. Without this limit, lookups would pile up while the store is slow, and new sessions would wait behind them.

use std::{collections::HashMap, hash::Hash};

use protocol::{RoomId, UserId};

use super::query::{Answer, DeletionLookup, MarkLookup, Query};

/// The lookups that are under way.
#[derive(Default)]
pub(super) struct InFlight {
    marks: Lookups<(UserId, RoomId, bool), MarkLookup>,
    deletions: Lookups<RoomId, DeletionLookup>,
}

/// For each lookup under way, the newest one that waits for it.
type Lookups<K, L> = HashMap<K, Option<L>>;

impl InFlight {
    /// The part of a query that may begin now. Its answer has to be passed to [`Self::ended`].
    pub(super) fn begin(&mut self, query: Query) -> Option<Query> {
        match query {
            Query::Marks(lookups) => begin(&mut self.marks, lookups, mark_key).map(Query::Marks),
            Query::Deletions(lookups) => {
                begin(&mut self.deletions, lookups, |lookup| lookup.room).map(Query::Deletions)
            }
            Query::Rooms { .. } | Query::ReadMarks(..) | Query::Latest(_) => Some(query),
        }
    }

    /// Returns the lookups that have waited for this answer, to be passed to [`Self::begin`] again.
    pub(super) fn ended(&mut self, answer: &Answer) -> Option<Query> {
        match answer {
            Answer::Marks(lookups, _) => end(&mut self.marks, lookups.iter().map(mark_key)).map(Query::Marks),
            Answer::Deletions(lookups, _) => {
                end(&mut self.deletions, lookups.iter().map(|lookup| lookup.room)).map(Query::Deletions)
            }
            Answer::Rooms { .. } | Answer::ReadMarks(..) | Answer::Latest(_) => None,
        }
    }
}

/// The lookup of a new mark leads to another frame than that of a new head, so neither replaces the other.
fn mark_key(lookup: &MarkLookup) -> (UserId, RoomId, bool) {
    (lookup.user, lookup.room, lookup.is_new_mark)
}

fn begin<K: Eq + Hash, L: Copy>(
    under_way: &mut Lookups<K, L>,
    mut lookups: Vec<L>,
    key: fn(&L) -> K,
) -> Option<Vec<L>> {
    lookups.retain(|lookup| {
        under_way.entry(key(lookup)).and_modify(|next| *next = Some(*lookup)).or_default().is_none()
    });
    (!lookups.is_empty()).then_some(lookups)
}

fn end<K: Eq + Hash, L>(under_way: &mut Lookups<K, L>, keys: impl Iterator<Item = K>) -> Option<Vec<L>> {
    let next: Vec<L> = keys.filter_map(|key| under_way.remove(&key).flatten()).collect();
    if under_way.is_empty() {
        under_way.shrink_to_fit();
    }
    (!next.is_empty()).then_some(next)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::{ANN, BOB, ROOM};

    #[test]
    fn only_the_newest_mark_is_looked_up_after_a_slow_lookup() {
        let mut in_flight = InFlight::default();
        let at = |mark| MarkLookup { user: ANN, room: ROOM, mark, is_new_mark: true };
        assert!(in_flight.begin(Query::Marks(vec![at(1)])).is_some());
        assert_eq!(in_flight.begin(Query::Marks(vec![at(2)])), None);
        let (of_bob, for_head) =
            (MarkLookup { user: BOB, ..at(3) }, MarkLookup { is_new_mark: false, ..at(3) });
        let begun = in_flight.begin(Query::Marks(vec![at(3), of_bob, for_head]));
        assert_eq!(begun, Some(Query::Marks(vec![of_bob, for_head])));
        let next = in_flight.ended(&Answer::Marks(vec![at(1)], None)).unwrap();
        assert_eq!(in_flight.begin(next), Some(Query::Marks(vec![at(3)])));
        assert_eq!(in_flight.ended(&Answer::Marks(vec![at(3), of_bob, for_head], None)), None);
        assert_eq!(in_flight.marks.capacity(), 0);
    }

    #[test]
    fn deletions_during_a_slow_lookup_cost_one_more() {
        let mut in_flight = InFlight::default();
        let at = |incomplete_at| vec![DeletionLookup { room: ROOM, mark: 0, incomplete_at }];
        let begun: Vec<_> = (1..=30).filter_map(|head| in_flight.begin(Query::Deletions(at(head)))).collect();
        assert_eq!(begun, [Query::Deletions(at(1))]);
        assert_eq!(in_flight.ended(&Answer::Deletions(at(1), None)), Some(Query::Deletions(at(30))));
    }
}
