//! Search in messages.

use actors::rooms::direct_room;
use axum::{Json as Answer, extract::State};
use protocol::{ErrorCode, Millis, RoomId, Seq, UserId, entry::Durability};
use search::{
    Query as SearchQuery, Search, SearchError, Sort,
    excerpt::Part,
    index::{IndexError, IndexQuery, Place},
};
use serde::{Deserialize, Serialize};
use store::{accounts::UserRecord, members::UserRoom};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::{
    context::{Rest, RestContext},
    extract::{Query, SignedIn},
    problem::Problem,
    views::page_size,
};

/// Rooms per query of the store.
const ROOMS: usize = 1_000;
/// Rooms of a user that are searched. Further ones, by id, are found with `in:`.
const MAX_ROOMS: usize = 10_000;
/// When to try again if the index is not available, in milliseconds.
const RETRY_MS: u64 = 5_000;

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new().routes(routes!(find))
}

/// What to look for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct MessageSearch {
    /// Words, `"phrases"`, and any of `from:name`, `in:room`, `before:2026-12-24`, `after:…`, `on:…`, `has:file`, `has:link` and
    /// `mentions:me`. At most 500 characters.
    q: String,
    /// `newest` first, or those that fit `best` of the newest 200. Default: `newest`.
    #[param(inline)]
    sort: Option<Order>,
    /// Your time minus UTC, in minutes: it says when days begin. Default: 0.
    utc_offset: Option<i32>,
    /// The maximum number of messages, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum Order {
    Newest,
    Best,
}

/// Messages that were found.
#[derive(Serialize, ToSchema)]
struct FoundMessages {
    /// In the chosen order.
    items: Vec<FoundMessage>,
    /// The `cursor` of the next page; null on the last one. A page may have fewer messages than you have asked for, or none,
    /// and still not be the last.
    next: Option<String>,
    /// Whether all messages are indexed. If not, some may be missing.
    complete: bool,
}

/// A message that was found.
#[derive(Serialize, ToSchema)]
struct FoundMessage {
    /// The id of the room.
    #[schema(value_type = String)]
    room: RoomId,
    /// Its sequence number.
    seq: Seq,
    /// When it was sent, in milliseconds since 1970.
    at: Millis,
    /// The id of its author.
    #[schema(value_type = String)]
    from: UserId,
    /// The message that began the thread, if it is a reply in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    thread: Option<Seq>,
    /// Whether it was edited. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    edited: bool,
    /// Its text, or up to 300 characters around the first hit.
    text: Vec<TextPart>,
    /// The names of its files.
    files: Vec<Vec<TextPart>>,
}

/// A part of a text.
#[derive(Serialize, ToSchema)]
struct TextPart {
    /// The text.
    text: String,
    /// Whether it is what you are looking for. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    hit: bool,
}

/// Find messages in your rooms, or with `in:` in any room that you may read.
#[utoipa::path(get, path = "/v1/search", tag = "search", params(MessageSearch),
    responses((status = 200, body = FoundMessages)))]
async fn find(
    State(rest): State<Rest>,
    SignedIn(caller): SignedIn,
    Query(request): Query<MessageSearch>,
) -> Result<Answer<FoundMessages>, Problem> {
    let search = rest
        .search
        .as_ref()
        .ok_or_else(|| Problem::new(ErrorCode::Unsupported, "this server has no search in messages"))?;
    let offset = request.utc_offset.unwrap_or(0).clamp(-24 * 60, 24 * 60);
    let query =
        SearchQuery::parse(&request.q, offset).map_err(|error| Problem::field("q", error.to_string()))?;
    let after = request.cursor.map(|cursor| cursor.parse().map(Place)).transpose();
    let after = after.map_err(|_| Problem::field("cursor", "not one of this list"))?;
    let query = IndexQuery {
        rooms: rest.searched_rooms(caller.user, query.room.as_deref()).await?,
        from: match &query.from {
            Some(name) => Some(rest.author(caller.user, name).await?),
            None => None,
        },
        mentions: query.mentions_me.then_some(caller.user),
        terms: query.terms,
        has_file: query.has_file,
        has_link: query.has_link,
        since: query.since,
        until: query.until,
        after,
        limit: page_size(request.limit),
    };
    let sort = match request.sort {
        None | Some(Order::Newest) => Sort::Newest,
        Some(Order::Best) => Sort::Best,
    };
    // The search may notice that the index is lost, and the index may be completed while it runs.
    let was_complete = search.indexer.is_complete();
    let found = search.finder.find(Search { user: caller.user, query, sort }).await?;
    Ok(Answer(FoundMessages {
        items: found.items.into_iter().map(FoundMessage::from).collect(),
        next: found.next.map(|Place(place)| place.to_string()),
        complete: was_complete && search.indexer.is_complete() && !found.is_partial,
    }))
}

impl RestContext {
    /// The rooms of the user, or those that `in:` names.
    async fn searched_rooms(&self, user: UserId, named: Option<&str>) -> Result<Vec<RoomId>, Problem> {
        if let Some(Ok(room)) = named.map(str::parse::<RoomId>) {
            return Ok(vec![room]);
        }
        if let Some(name) = named.and_then(|name| name.strip_prefix('@')) {
            return Ok(vec![direct_room(user, self.author(user, name).await?)]);
        }
        let mine = self.joined_rooms(user).await?;
        let Some(named) = named else { return Ok(mine.iter().map(|mine| mine.room.room).collect()) };
        let wanted = store::fold(named.strip_prefix('#').unwrap_or(named));
        let mine = mine.into_iter().map(|mine| mine.room).filter(|room| store::fold(&room.name) == wanted);
        let mut rooms: Vec<RoomId> = mine.map(|room| room.room).collect();
        if rooms.is_empty() {
            let public = self.store.search_rooms(named, None, ROOMS).await?.items.into_iter();
            rooms.extend(public.filter(|room| store::fold(&room.name) == wanted).map(|room| room.room));
        }
        match rooms.is_empty() {
            true => Err(Problem::field("q", format!("in: there is no room {named}"))),
            false => Ok(rooms),
        }
    }

    async fn joined_rooms(&self, user: UserId) -> Result<Vec<UserRoom>, Problem> {
        let (mut rooms, mut cursor) = (Vec::new(), None);
        loop {
            let page = self.store.rooms_of(user, cursor.as_deref(), ROOMS).await?;
            rooms.extend(
                page.items
                    .into_iter()
                    .filter(|mine| mine.member.is_joined() && mine.room.durability == Durability::Durable),
            );
            cursor = page.next;
            if cursor.is_none() || rooms.len() >= MAX_ROOMS {
                return Ok(rooms);
            }
        }
    }

    /// The user with this name or id; `me` is the caller.
    async fn author(&self, caller: UserId, named: &str) -> Result<UserId, Problem> {
        if named.eq_ignore_ascii_case("me") {
            return Ok(caller);
        }
        if let Ok(id) = named.parse::<UserId>() {
            return Ok(id);
        }
        let found: Option<UserRecord> =
            self.store.user_by_name(named.strip_prefix('@').unwrap_or(named)).await?;
        found.map(|user| user.user).ok_or_else(|| Problem::field("q", format!("there is no user {named}")))
    }
}

impl From<search::Hit> for FoundMessage {
    fn from(hit: search::Hit) -> Self {
        let parts = |parts: Vec<Part>| {
            parts.into_iter().map(|Part { text, is_hit }| TextPart { text, hit: is_hit }).collect::<Vec<_>>()
        };
        let search::Hit { room, seq, at, from, thread, is_edited: edited, text, files } = hit;
        let files = files.into_iter().map(parts).collect();
        Self { room, seq, at, from, thread, edited, text: parts(text), files }
    }
}

impl From<SearchError> for Problem {
    fn from(error: SearchError) -> Self {
        match error {
            SearchError::Store(error) => error.into(),
            SearchError::Index(error) => {
                tracing::warn!(%error, "a search has failed");
                let text = match error {
                    IndexError::Unavailable(_) => "search is not available at the moment",
                    IndexError::Damaged(_) => "search is not available until its index is built again",
                };
                Self::new(ErrorCode::Unavailable, text).retry_after(RETRY_MS)
            }
        }
    }
}
