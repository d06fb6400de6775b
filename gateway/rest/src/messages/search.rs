//! Search in messages.

use std::collections::BTreeSet;

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{ErrorCode, Millis, RoomId, Seq, UserId};
use search::{
    Query as SearchQuery, Search, SearchError, Sort,
    excerpt::Part,
    index::{IndexError, IndexQuery, Place},
    query::TimeZone,
};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::Query,
    problem::Problem,
    routes::{Access, Permission, route},
    views::{RoomView, page_size},
};

/// When to try again if the index is not available, in milliseconds.
const RETRY_MS: u64 = 5_000;

pub(super) fn routes() -> Routes {
    Routes::default().add(
        route!(find),
        Access::of(Permission::SignedIn)
            .for_restricted()
            .for_bots(&[Scope::Read])
            .in_all_rooms()
            .unqueued()
            .compressed(),
    )
}

/// What to look for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct MessageSearch {
    /// Words, `"phrases"`, and any of `from:name`, `in:room`, `before:2026-12-24`, `after:…`, `on:…`, `has:file`, `has:link` and
    /// `mentions:me`. A minus in front excludes a word, a phrase, `from:`, `in:` or `has:`. At most 500 characters.
    #[serde(default)]
    #[param(required = true)]
    q: String,
    /// `newest` first, or those that fit `best` of the newest 200. Default: `newest`.
    #[param(inline)]
    sort: Option<Order>,
    /// Whether a search without `in:` also covers the public rooms that you may read and have not joined. Default: no.
    public: Option<bool>,
    /// Your time minus UTC, in minutes: it says when days begin. Default: 0.
    utc_offset: Option<i32>,
    /// The same at the beginning of single days, for summer time: `2026-03-29:60,2026-03-30:120`. Name the days of the query, and
    /// the day after each. At most 100.
    day_offsets: Option<String>,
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
    /// Whether all messages are indexed, and the search had at most 10,000 rooms to cover. If not, some may be missing.
    complete: bool,
    /// With `public`: the rooms of these messages that you have not joined. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    rooms: Vec<RoomView>,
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
    /// Its text without markup, or up to 300 characters around the first hit.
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

/// Find messages in your rooms, with `public` also in public rooms, or with `in:` in any room that you may read.
#[utoipa::path(get, path = "/v1/search", tag = "search", operation_id = "search_messages",
    params(MessageSearch), responses((status = 200, body = FoundMessages)))]
async fn find(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(request): Query<MessageSearch>,
) -> Result<Answer<FoundMessages>, Problem> {
    let search = rest
        .search
        .as_ref()
        .ok_or_else(|| Problem::new(ErrorCode::Unsupported, "this server has no search in messages"))?;
    let zone =
        TimeZone::new(request.utc_offset.unwrap_or(0), request.day_offsets.as_deref().unwrap_or_default())
            .ok_or_else(|| {
                Problem::field("day_offsets", "takes up to 100 days and minutes, such as 2026-07-01:120")
            })?;
    let asked =
        SearchQuery::parse(&request.q, zone).map_err(|error| Problem::field("q", error.to_string()))?;
    let after = request.cursor.map(|cursor| cursor.parse().map(Place)).transpose();
    let after = after.map_err(|_| Problem::field("cursor", "not one of this list"))?;
    let mut query = IndexQuery {
        mentions: asked.mentions_me.then_some(caller.user),
        terms: asked.terms,
        excluded: asked.excluded,
        has_file: asked.has_file,
        has_link: asked.has_link,
        since: asked.since,
        until: asked.until,
        after,
        limit: page_size(request.limit),
        ..IndexQuery::default()
    };
    let with_public = request.public == Some(true);
    let coverage = rest.search_names.resolve(caller, &asked.names, with_public, &mut query).await?;
    let sort = match request.sort {
        None | Some(Order::Newest) => Sort::Newest,
        Some(Order::Best) => Sort::Best,
    };
    // The search may notice that the index is lost, and the index may be completed while it runs.
    let was_complete = search.indexer.is_complete();
    let found = search.finder.find(Search { user: caller.user, query, sort }).await?;
    let others: BTreeSet<RoomId> = found
        .items
        .iter()
        .map(|hit| hit.room)
        .filter(|room| with_public && !coverage.joined.contains(room))
        .collect();
    let others =
        if others.is_empty() { Vec::new() } else { rest.directory.rooms(&Vec::from_iter(others)).await? };
    Ok(Answer(FoundMessages {
        rooms: others.into_iter().map(RoomView::from).collect(),
        items: found.items.into_iter().map(FoundMessage::from).collect(),
        next: found.next.map(|Place(place)| place.to_string()),
        complete: coverage.has_all_rooms && was_complete && search.indexer.is_complete() && !found.is_partial,
    }))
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
