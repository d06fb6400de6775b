//! The entries of all rooms of an account, for programs that ask instead of keeping a socket open.

use std::collections::BTreeMap;

use actors::rooms::CheckedPosition;
use axum::{Json as Answer, extract::State};
use futures_util::{StreamExt, TryStreamExt, stream};
use operations::SignedIn;
use protocol::{Entry, ErrorCode, Millis, RoomId, Seq, entry::Durability, input, limits};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::bots::Scope,
    traits::{log::DURABLE_INCARNATION, paging::first_joined_rooms},
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::MaybeJson,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

/// An answer ends after so many rooms, or after the room that passes so many bytes of bodies.
const MAX_ROOMS: usize = 20;
const MAX_BYTES: usize = 1024 * 1024;
/// An account in more rooms is refused: each request has a position for every room, and reads every head.
const MAX_JOINED: usize = 1_000;
/// Rooms whose check values are read at the same time.
const CONCURRENT: usize = 16;

pub(super) fn routes() -> Routes {
    Routes::default().add(
        route!(feed),
        Access::of(Permission::SignedIn).for_restricted().for_bots(&[Scope::Read]).compressed(),
    )
}

/// Where the feed continues.
#[derive(Default, Deserialize, ToSchema)]
struct FeedRequest {
    /// `after` of the previous answer: for each room, the last entry that you have. Other rooms begin with their first one that you
    /// may read.
    #[serde(default, deserialize_with = "input::or_default")]
    #[schema(value_type = Option<BTreeMap<String, u64>>)]
    after: BTreeMap<RoomId, Option<Seq>>,
    /// `checks` of the previous answer: for any of those rooms, `at` of your last entry.
    #[serde(default, deserialize_with = "input::or_default")]
    #[schema(value_type = Option<BTreeMap<String, u64>>)]
    checks: BTreeMap<RoomId, Option<Millis>>,
}

impl FeedRequest {
    fn after(&self, room: RoomId) -> Seq {
        self.after.get(&room).copied().flatten().unwrap_or(0)
    }

    fn checked(&self, room: RoomId) -> Option<CheckedPosition> {
        let after = Some(self.after(room)).filter(|after| (1..=limits::MAX_COUNTER).contains(after))?;
        Some(CheckedPosition { after, check: (*self.checks.get(&room)?)? })
    }
}

/// New entries of your rooms.
#[derive(Serialize, ToSchema)]
struct Feed {
    /// The rooms that have some.
    items: Vec<FeedRoom>,
    /// Your position in each room, for the next request.
    #[schema(value_type = BTreeMap<String, u64>)]
    after: BTreeMap<RoomId, Seq>,
    /// The check values of these positions, as far as they are known, for the next request.
    #[schema(value_type = BTreeMap<String, u64>)]
    checks: BTreeMap<RoomId, Millis>,
    /// The rooms whose check values show that a restore has lost your last entry. Their positions are 0 again. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>)]
    reset: Vec<RoomId>,
    /// Whether there are more entries already.
    more: bool,
    /// Changes when a backup is restored. Your positions are then invalid: start again without `after`.
    incarnation: u64,
}

impl Feed {
    fn restart(&mut self, room: RoomId) {
        self.after.insert(room, 0);
        self.checks.remove(&room);
        self.reset.push(room);
        self.more = true;
    }
}

/// New entries of one room.
#[derive(Serialize, ToSchema)]
struct FeedRoom {
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    /// In order, without gaps.
    #[schema(value_type = Vec<schema::Entry>)]
    entries: Vec<Entry>,
    /// Entries between your position and these that are gone, or that you may not read.
    #[serde(skip_serializing_if = "Option::is_none")]
    gap: Option<FeedGap>,
}

/// Entries that are left out.
#[derive(Serialize, ToSchema)]
struct FeedGap {
    /// The last entry before them.
    after: Seq,
    /// The last of them.
    upto: Seq,
}

/// Read the entries of all your durable rooms from a position, at most 1,000 rooms.
#[utoipa::path(post, path = "/v1/feed", tag = "bots", operation_id = "read_feed",
    request_body = Option<FeedRequest>, responses((status = 200, body = Feed)))]
async fn feed(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<FeedRequest>,
) -> Result<Answer<Feed>, Problem> {
    rest.rates.feeds.take(&caller.user)?;
    let rooms = durable_rooms(&rest, caller).await?;
    let mut behind = changed_rooms(&rest, &rooms, &request).await?;
    // Busy rooms must not keep the others waiting.
    let first = rest.random.bits() as usize % behind.len().max(1);
    behind.rotate_left(first);
    let mut feed = Feed {
        items: Vec::new(),
        after: rooms.iter().map(|room| (*room, request.after(*room))).collect(),
        checks: rooms.iter().filter_map(|room| Some((*room, request.checked(*room)?.check))).collect(),
        reset: Vec::new(),
        more: false,
        incarnation: DURABLE_INCARNATION.0 + rest.store.incarnation_offset(),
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
        let mut page = match rest.rooms.missed_page(caller.user, room, from, limits::PAGE_ENTRIES).await {
            Err(left)
                if matches!(left.code, ErrorCode::NotAMember | ErrorCode::Banned | ErrorCode::NotFound) =>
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
        let gap = (after > 0 && first.seq > after + 1).then(|| FeedGap { after, upto: first.seq - 1 });
        bytes += page
            .entries
            .iter()
            .filter_map(|entry| entry.body.as_ref())
            .map(|body| body.as_json().len())
            .sum::<usize>();
        feed.more |= last.seq < page.head;
        feed.after.insert(room, last.seq);
        feed.checks.insert(room, last.at);
        feed.items.push(FeedRoom { room, entries: page.entries, gap });
    }
    Ok(Answer(feed))
}

/// The rooms whose logs don't end at the given positions. For a room with a check value, its last rows are read instead of its head.
async fn changed_rooms(rest: &Rest, rooms: &[RoomId], request: &FeedRequest) -> Result<Vec<RoomId>, Problem> {
    let (mut unchecked, mut reads) = (Vec::new(), Vec::new());
    for room in rooms.iter().copied() {
        match request.checked(room) {
            Some(CheckedPosition { after, check }) => reads.push(async move {
                let rows = rest.store.rows_at(room, &[after, after + 1].into()).await?;
                let is_at_end = matches!(&rows[..], [last] if (last.seq, last.at) == (after, check));
                Ok::<_, Problem>((!is_at_end).then_some(room))
            }),
            None => unchecked.push(room),
        }
    }
    let checked: Vec<Option<RoomId>> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
    let heads = unchecked.iter().copied().zip(rest.store.heads(&unchecked).await?);
    let behind = heads.filter(|(room, head)| request.after(*room) < *head).map(|(room, _)| room);
    Ok(behind.chain(checked.into_iter().flatten()).collect())
}

async fn durable_rooms(rest: &Rest, caller: SignedIn) -> Result<Vec<RoomId>, Problem> {
    let only = caller.rights.only_room();
    let rooms = first_joined_rooms(&*rest.store, caller.user, MAX_JOINED, |one| {
        one.room.durability == Durability::Durable && only.is_none_or(|only| only == one.room.room)
    });
    let rooms = rooms.await?;
    if rooms.next.is_some() {
        return Err(Problem::new(
            ErrorCode::TooMany,
            format!("the feed can't be complete for more than {MAX_JOINED} rooms: use a WebSocket"),
        ));
    }
    Ok(rooms.items.into_iter().map(|one| one.room.room).collect())
}
