//! Reads all rows of a room's members. Requests wait for this when a room is taken over, so a large room is read in several ranges of
//! user ids at once.

use futures_util::future::try_join_all;
use protocol::{RoomId, UserId};

use crate::{Listing, Store, StoreError, traits::members::MemberRecord};

/// Members per query.
const PAGE: usize = 1_000;
/// Fewest members for a range of its own: up to one page is read beyond its end.
const RANGE_MEMBERS: u64 = 5_000;
/// Ranges that are read at the same time.
const MAX_RANGES: u64 = 8;

/// The memberships in any state, by user id. `expected` is their approximate number, and affects only the speed.
pub(super) async fn read(
    store: &dyn Store,
    room: RoomId,
    expected: u64,
) -> Result<Vec<MemberRecord>, StoreError> {
    let Listing { items: mut members, next } = store.members(room, None, None, PAGE).await?;
    if next.is_some() {
        let starts = range_starts(&members, expected);
        let ends = starts.iter().skip(1).copied().chain([UserId::from_u128(u128::MAX)]);
        let reads: Vec<_> =
            starts.iter().zip(ends).map(|(after, upto)| read_range(store, room, *after, upto)).collect();
        members.extend(try_join_all(reads).await?.into_iter().flatten());
    }
    Ok(members)
}

/// The ids after which the ranges begin that follow a full first page.
///
/// Ids are random, but those of a backend's users share a prefix. So their density is estimated, from the second half of the page: a
/// few other users may precede them.
fn range_starts(page: &[MemberRecord], expected: u64) -> Vec<UserId> {
    let sample = &page[page.len() / 2..];
    let [first, last] = [0, sample.len() - 1].map(|index| sample[index].user.as_u128());
    let ranges = (expected / RANGE_MEMBERS).clamp(1, MAX_RANGES);
    let width = ((last - first) / sample.len() as u128).saturating_mul((expected / ranges).into());
    let starts = std::iter::successors(Some(last), |start| start.checked_add(width));
    starts.take(ranges as usize).map(UserId::from_u128).collect()
}

async fn read_range(
    store: &dyn Store,
    room: RoomId,
    after: UserId,
    upto: UserId,
) -> Result<Vec<MemberRecord>, StoreError> {
    let (mut members, mut cursor) = (Vec::new(), Some(after.to_string()));
    while cursor.is_some() {
        let Listing { items, next } = store.members(room, None, cursor.as_deref(), PAGE).await?;
        cursor = next.filter(|_| items.last().is_some_and(|last| last.user < upto));
        members.extend(items.into_iter().take_while(|member| member.user <= upto));
    }
    Ok(members)
}

#[cfg(test)]
mod tests {
    use rookery_test_support::Random;

    use super::*;
    use crate::{RoomLog, drivers::memory::MemoryStore, traits::members::DerivedUpdates};

    fn members(ids: impl Iterator<Item = u128>) -> Vec<MemberRecord> {
        let mut ids: Vec<_> = ids.collect();
        ids.sort_unstable();
        ids.into_iter().map(|id| MemberRecord::non_member(UserId::from_u128(id))).collect()
    }

    #[test]
    fn ranges_have_similar_sizes_also_among_the_users_of_a_backend() {
        let mut random = Random(1);
        for (prefix, shift) in [(0, 0), (7 << 120, 64)] {
            let all =
                members((0..40_000).map(|_| prefix | random.draw_u128() >> shift).chain([1, u128::MAX]));
            let position = |start| all.partition_point(|member| member.user <= start);
            let starts = range_starts(&all[..PAGE], 40_000).into_iter().map(position);
            let bounds: Vec<_> = starts.chain([all.len()]).collect();
            assert!(bounds.windows(2).all(|range| range[1] - range[0] < 8_000), "{bounds:?}");
        }
    }

    #[tokio::test]
    async fn each_member_is_read_once_whatever_was_expected() {
        for step in [1, 2, u128::MAX / 12_000] {
            let (store, room) = (MemoryStore::new(), RoomId::from_u128(1));
            let members = members((0..12_000).map(|number| number * step).chain([u128::MAX]));
            let derived = DerivedUpdates { members, ..DerivedUpdates::default() };
            store.put_derived(room, &derived).await.unwrap();
            for expected in [0, 12_000, 40_000, u64::MAX] {
                assert!(read(&store, room, expected).await.unwrap() == derived.members, "{step}, {expected}");
            }
        }
    }
}
