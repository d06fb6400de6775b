//! The entries of all rooms of an account, for programs that ask instead of keeping a socket open.

use std::collections::BTreeMap;

use actors::rooms::CheckedPosition;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Entry, ErrorCode, Millis, RoomId, Seq, entry::Durability, limits};
use store::traits::paging::first_joined_rooms;

use crate::{bots::Bots, error::Error, principal::SignedIn};

/// An answer ends after so many rooms, or after the room that passes so many bytes of bodies.
const MAX_ROOMS: usize = 20;
const MAX_BYTES: usize = 1024 * 1024;
/// An account in more rooms is refused: each request has a position for every room, and reads every head.
const MAX_JOINED: usize = 1_000;
/// Rooms whose check values are read at the same time.
const CONCURRENT: usize = 16;

/// Where the feed continues.
pub struct FeedPositions {
    /// The last entry of each room that the program has.
    pub after: BTreeMap<RoomId, Option<Seq>>,
    /// The check values of these entries.
    pub checks: BTreeMap<RoomId, Option<Millis>>,
}

impl FeedPositions {
    fn after(&self, room: RoomId) -> Seq {
        self.after.get(&room).copied().flatten().unwrap_or(0)
    }

    fn checked(&self, room: RoomId) -> Option<CheckedPosition> {
        let after = Some(self.after(room)).filter(|after| (1..=limits::MAX_COUNTER).contains(after))?;
        Some(CheckedPosition { after, check: (*self.checks.get(&room)?)? })
    }
}

/// A room, its new entries, and the gap before them: the entries after the first number and up to the second.
pub type RoomEntries = (RoomId, Vec<Entry>, Option<(Seq, Seq)>);

/// New entries, and the positions after them.
pub struct FeedPage {
    /// The rooms with new entries.
    pub items: Vec<RoomEntries>,
    /// The position in each room.
    pub after: BTreeMap<RoomId, Seq>,
    /// The check values of these positions.
    pub checks: BTreeMap<RoomId, Millis>,
    /// The rooms whose positions a restore has lost.
    pub reset: Vec<RoomId>,
    /// Whether more entries are waiting.
    pub more: bool,
}

impl FeedPage {
    fn restart(&mut self, room: RoomId) {
        self.after.insert(room, 0);
        self.checks.remove(&room);
        self.reset.push(room);
        self.more = true;
    }
}

impl Bots {
    /// The next entries of the caller's durable rooms.
    pub async fn feed(&self, caller: SignedIn, request: &FeedPositions) -> Result<FeedPage, Error> {
        self.feeds_by_user.take(&caller.user)?;
        let rooms = self.durable_rooms(caller).await?;
        let mut behind = self.changed_rooms(&rooms, request).await?;
        // Busy rooms must not keep the others waiting.
        let first = self.random.bits() as usize % behind.len().max(1);
        behind.rotate_left(first);
        let mut feed = FeedPage {
            items: Vec::new(),
            after: rooms.iter().map(|room| (*room, request.after(*room))).collect(),
            checks: rooms.iter().filter_map(|room| Some((*room, request.checked(*room)?.check))).collect(),
            reset: Vec::new(),
            more: false,
        };
        let mut bytes = 0;
        for room in behind {
            if feed.items.len() + feed.reset.len() == MAX_ROOMS || bytes > MAX_BYTES {
                feed.more = true;
                break;
            }
            let (after, checked) = (request.after(room), request.checked(room));
            // The page begins with the entry that the check value is about.
            let from = after - Seq::from(checked.is_some());
            let mut page = match self.rooms.missed_page(caller.user, room, from, limits::PAGE_ENTRIES).await {
                Err(left)
                    if matches!(
                        left.code,
                        ErrorCode::NotAMember | ErrorCode::Banned | ErrorCode::NotFound
                    ) =>
                {
                    continue;
                }
                page => page?,
            };
            match checked.and_then(|checked| checked.is_lost_in(&page)) {
                Some(true) => {
                    feed.restart(room);
                    continue;
                }
                Some(false) => page.entries.retain(|entry| entry.seq > after),
                // The entry is gone. With its check value, each request would read this page again.
                None => _ = feed.checks.remove(&room),
            }
            let Some((first, last)) = page.entries.first().zip(page.entries.last()) else { continue };
            let gap = (after > 0 && first.seq > after + 1).then(|| (after, first.seq - 1));
            bytes += page
                .entries
                .iter()
                .filter_map(|entry| entry.body.as_ref())
                .map(|body| body.as_json().len())
                .sum::<usize>();
            feed.more |= last.seq < page.head;
            feed.after.insert(room, last.seq);
            feed.checks.insert(room, last.at);
            feed.items.push((room, page.entries, gap));
        }
        Ok(feed)
    }

    /// The rooms whose logs don't end at the given positions. For a room with a check value, its last rows are read instead of its head.
    async fn changed_rooms(&self, rooms: &[RoomId], request: &FeedPositions) -> Result<Vec<RoomId>, Error> {
        let (mut unchecked, mut reads) = (Vec::new(), Vec::new());
        for room in rooms.iter().copied() {
            match request.checked(room) {
                Some(CheckedPosition { after, check }) => reads.push(async move {
                    let rows = self.store.rows_at(room, &[after, after + 1].into()).await?;
                    let is_at_end = matches!(&rows[..], [last] if (last.seq, last.at) == (after, check));
                    Ok::<_, Error>((!is_at_end).then_some(room))
                }),
                None => unchecked.push(room),
            }
        }
        let checked: Vec<Option<RoomId>> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
        let heads = unchecked.iter().copied().zip(self.store.heads(&unchecked).await?);
        let behind = heads.filter(|(room, head)| request.after(*room) < *head).map(|(room, _)| room);
        Ok(behind.chain(checked.into_iter().flatten()).collect())
    }

    async fn durable_rooms(&self, caller: SignedIn) -> Result<Vec<RoomId>, Error> {
        let only = caller.rights.only_room();
        let rooms = first_joined_rooms(&*self.store, caller.user, MAX_JOINED, |one| {
            one.room.durability == Durability::Durable && only.is_none_or(|only| only == one.room.room)
        });
        let rooms = rooms.await?;
        if rooms.next.is_some() {
            return Err(Error::new(
                ErrorCode::TooMany,
                format!("the feed can't be complete for more than {MAX_JOINED} rooms: use a WebSocket"),
            ));
        }
        Ok(rooms.items.into_iter().map(|one| one.room.room).collect())
    }
}
