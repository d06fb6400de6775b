//! A user's rooms by their latest activity.
//!
//! No table has this order, because a message would have to update it for each member. So a request walks through the user's rooms,
//! whose owners have them in memory, and keeps one page.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use actors::rooms::{ListedRoom, is_group};
use axum::{
    Json as Answer,
    extract::{RawQuery, State},
};
use operations::SignedIn;
use protocol::{Millis, RoomId, UserId, entry::Visibility, server::Totals};
use serde::{Deserialize, Serialize};
use store::{
    fold,
    rules::programs::bots::Scope,
    traits::{members::UserRoom, paging::Pager},
};
use utoipa::{IntoParams, ToSchema};

use super::listed::others;
use crate::{
    context::{Rest, Routes},
    extract::Query,
    problem::Problem,
    routes::{Access, Permission, route},
    views::{MyRoom, Profile, page_size},
};

/// The maximum number of rooms in `ids`.
const MAX_IDS: usize = 100;

pub(super) fn routes() -> Routes {
    Routes::default().add(
        route!(list),
        Access::of(Permission::SignedIn).for_restricted().for_bots(&[Scope::Read]).compressed(),
    )
}

/// Which of your rooms to list. A room has to pass all filters.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RoomFilter {
    /// Whether the room has unread messages.
    unread: Option<bool>,
    /// Whether an unread message mentions you or everybody in the room.
    mentioned: Option<bool>,
    /// Whether the room is archived.
    archived: Option<bool>,
    /// Whether you are only invited.
    invited: Option<bool>,
    /// Whether it is a direct room or a group conversation.
    direct: Option<bool>,
    /// Whether the room is encrypted.
    encrypted: Option<bool>,
    /// Only rooms with this text in their name, or in the name of another user of the conversation. Case and accents make no difference.
    q: Option<String>,
    /// Only these rooms: at most 100 ids, separated by commas.
    ids: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50, and 100 with `ids`.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// A page of your rooms.
#[derive(Serialize, ToSchema)]
struct RecentRooms {
    /// By the time of the last message, or else of the room's creation; the newest first.
    items: Vec<MyRoom>,
    /// The `cursor` of the next page; null on the last one.
    next: Option<String>,
    /// The sums over all rooms that you have joined, whatever the filters. Absent with `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    totals: Option<RoomTotals>,
    /// The number of rooms that you are invited to. Absent with `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    invitations: Option<u64>,
    /// The number of encrypted rooms that you have joined. Absent with `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    encrypted: Option<u64>,
}

/// The sums over your rooms, as in the frame `totals`.
#[derive(Serialize, ToSchema)]
struct RoomTotals {
    /// The number of rooms.
    rooms: u64,
    /// Those of them with unread messages.
    unread_rooms: u64,
    /// The sum of their `unread`.
    unread: u64,
    /// The sum of their `mentions`.
    mentions: u64,
}

/// List the rooms that you are a member of or invited to, by their latest activity. A room that gets a message while you page moves
/// to the first page.
#[utoipa::path(get, path = "/v1/me/rooms", tag = "rooms", operation_id = "list_recent_rooms",
    params(RoomFilter), responses((status = 200, body = RecentRooms)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    RawQuery(query): RawQuery,
    Query(mut filter): Query<RoomFilter>,
) -> Result<Answer<RecentRooms>, Problem> {
    // `Query` takes an empty value for an absent one, but this is an empty list.
    if query.is_some_and(|query| query.split('&').any(|pair| pair == "ids=")) {
        filter.ids.get_or_insert_default();
    }
    let mut selection = Selection::new(&filter)?;
    if let Some(ids) = filter.named_rooms(caller)? {
        selection.add(&rest, rest.rooms.survey_of(caller.user, &ids).await?).await?;
    } else {
        let mut pager = Pager::default();
        while pager.has_more() {
            let rooms = pager.advance(rest.rooms.survey(caller.user, pager.cursor()).await?);
            selection.add(&rest, rooms).await?;
        }
    }
    let Selection { page, has_more, totals, invitations, encrypted, .. } = selection;
    let next = page.keys().next_back().filter(|_| has_more).map(|place| place.cursor());
    let page = rest.rooms.for_display(caller.user, page.into_values().collect()).await?;
    let Totals { rooms, unread_rooms, unread, mentions } = totals;
    Ok(Answer(RecentRooms {
        items: rest.my_rooms(page).await?,
        next,
        totals: filter.ids.is_none().then_some(RoomTotals { rooms, unread_rooms, unread, mentions }),
        invitations: filter.ids.is_none().then_some(invitations),
        encrypted: filter.ids.is_none().then_some(encrypted),
    }))
}

impl RoomFilter {
    /// The rooms to which `ids` and the caller's token limit the list.
    fn named_rooms(&self, caller: SignedIn) -> Result<Option<Vec<RoomId>>, Problem> {
        let only = caller.rights.only_room();
        let Some(ids) = &self.ids else { return Ok(only.map(|room| vec![room])) };
        let ids: Option<BTreeSet<RoomId>> =
            ids.split_terminator(',').map(|id| id.trim().parse().ok()).collect();
        let invalid =
            || Problem::field("ids", format!("at most {MAX_IDS} ids of rooms, separated by commas"));
        let ids = ids.filter(|ids| ids.len() <= MAX_IDS).ok_or_else(invalid)?;
        Ok(Some(ids.into_iter().filter(|room| only.is_none_or(|only| only == *room)).collect()))
    }

    /// Whether a room passes the filters that are true or false.
    fn admits(&self, listed: &ListedRoom) -> bool {
        let (UserRoom { room, member }, position) = (&listed.mine, listed.position.unwrap_or_default());
        let filters = [
            (self.unread, position.unread > 0),
            (self.mentioned, position.mentions > 0),
            (self.archived, room.archived),
            (self.invited, !member.is_joined()),
            (self.direct, room.visibility == Visibility::Direct || is_group(room.room)),
            (self.encrypted, room.encryption.is_some()),
        ];
        filters.into_iter().all(|(wanted, actual)| wanted.is_none_or(|wanted| wanted == actual))
    }
}

/// The place of a room in the list.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    active_at: Reverse<Millis>,
    room: RoomId,
}

impl Place {
    fn of(ListedRoom { mine, last, .. }: &ListedRoom) -> Self {
        let active_at = last.as_ref().map_or(mine.room.created_at, |last| last.entry.at);
        Self { active_at: Reverse(active_at), room: mine.room.room }
    }

    fn cursor(self) -> String {
        format!("{}.{}", self.active_at.0, self.room)
    }

    fn parse(cursor: &str) -> Option<Self> {
        let (at, room) = cursor.split_once('.')?;
        Some(Self { active_at: Reverse(at.parse().ok()?), room: room.parse().ok()? })
    }
}

/// The page and the sums of the rooms that were added so far.
struct Selection<'a> {
    filter: &'a RoomFilter,
    after: Option<Place>,
    page: BTreeMap<Place, ListedRoom>,
    has_more: bool,
    totals: Totals,
    invitations: u64,
    encrypted: u64,
}

impl<'a> Selection<'a> {
    fn new(filter: &'a RoomFilter) -> Result<Self, Problem> {
        let invalid = || Problem::field("cursor", "belongs to another list");
        let after =
            filter.cursor.as_deref().map(|cursor| Place::parse(cursor).ok_or_else(invalid)).transpose()?;
        Ok(Self {
            filter,
            after,
            page: BTreeMap::new(),
            has_more: false,
            totals: Totals::default(),
            invitations: 0,
            encrypted: 0,
        })
    }

    async fn add(&mut self, rest: &Rest, mut rooms: Vec<ListedRoom>) -> Result<(), Problem> {
        for listed in &rooms {
            self.encrypted +=
                u64::from(listed.mine.member.is_joined() && listed.mine.room.encryption.is_some());
            match listed.position {
                Some(position) => self.totals.add_room(position.unread, position.mentions),
                None => self.invitations += 1,
            }
        }
        rooms.retain(|listed| self.filter.admits(listed) && Some(Place::of(listed)) > self.after);
        if let Some(text) = &self.filter.q {
            retain_named(rest, &mut rooms, &fold(text.trim())).await?;
        }
        self.page.extend(rooms.into_iter().map(|listed| (Place::of(&listed), listed)));
        let limit = page_size(self.filter.limit.or(self.filter.ids.as_ref().map(|_| MAX_IDS)));
        while self.page.len() > limit {
            self.page.pop_last();
            self.has_more = true;
        }
        Ok(())
    }
}

/// Keeps the rooms that have this folded text in their name, or in a name of their people.
async fn retain_named(rest: &Rest, rooms: &mut Vec<ListedRoom>, text: &str) -> Result<(), Problem> {
    let people: BTreeSet<UserId> = rooms.iter().flat_map(others).collect();
    let people =
        if people.is_empty() { Vec::new() } else { rest.store.users(&Vec::from_iter(people)).await? };
    let has_text = |name: &str| fold(name).contains(text);
    // The names of a backend's users are generated.
    let is_named = |user: &Profile| has_text(&user.display_name) || (!user.external && has_text(&user.name));
    let named: BTreeSet<UserId> =
        people.into_iter().map(Profile::from).filter(is_named).map(|user| user.id).collect();
    rooms.retain(|listed| {
        has_text(&listed.mine.room.name) || others(listed).any(|user| named.contains(&user))
    });
    Ok(())
}
