//! Pages of messages as they are now, with everything that a screen shows.

use std::collections::BTreeSet;

use axum::{Json as Answer, extract::State};
use operations::{SignedIn, room_access::DeferredRoom};
use protocol::{
    Kind, Seq, UserId,
    entry::MembershipChange,
    timeline::{MemberRun, TimelinePage, TimelineQuery},
};
use serde::{Deserialize, Serialize};
use store::rules::{
    programs::{backends::BackendId, bots::Scope},
    reading::{
        readable::Readable,
        reader::ReadAs,
        timeline::{abridge_reactions, participants},
    },
};
use utoipa::IntoParams;

use super::{current::no_such_message, entries::position};
use crate::{
    context::{Rest, RestContext, Routes},
    extract::Query,
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    timeline_schema,
    views::{Profile, page_size},
};

/// The users of each reaction whose profiles come with a page. A client looks up the others when it lists them.
const NAMED_REACTORS: usize = 3;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(page), Access::of(Permission::Read).deferred().for_bots(&[Scope::Read]).compressed())
}

/// Which page. Without `before`, `after` and `around`: the newest messages.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct TimelineParams {
    /// The newest messages before this sequence number. Excludes `after` and `around`.
    before: Option<Seq>,
    /// The oldest messages after this sequence number. Excludes `before` and `around`.
    after: Option<Seq>,
    /// Half of the messages before this sequence number, and the rest from it on. Excludes `before` and `after`.
    around: Option<Seq>,
    /// The maximum number of messages, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// The first message of a thread, to read its replies instead of the room.
    thread: Option<Seq>,
    /// Whether a room's page also has the entries that the server creates, such as joins. They don't count towards `limit`.
    events: Option<bool>,
    /// Whether a room's page also has all thread replies.
    replies: Option<bool>,
}

impl TimelineParams {
    pub(crate) fn checked(self) -> Result<TimelineQuery, Problem> {
        Ok(TimelineQuery {
            from: position(self.before, self.after, self.around)?,
            limit: page_size(self.limit),
            thread: self.thread,
            events: self.events.unwrap_or(false),
            replies: self.replies.unwrap_or(false),
        })
    }
}

/// How much of a page's long lists to leave out.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct CountParams {
    /// Whether long lists of reactions, joins and leaves come as counts with a few names.
    counts: Option<bool>,
    /// The most users that each reaction lists, besides you. Default: all, or a few with `counts`.
    reactors: Option<usize>,
}

/// What to add to a page.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ExtraParams {
    /// Whether a page of a durable room names users who have replied in its threads.
    participants: Option<bool>,
}

/// Who takes part in a thread.
#[derive(Serialize)]
pub(crate) struct ThreadParticipants {
    root: Seq,
    users: Vec<UserId>,
}

/// A page with the profiles of its users.
#[derive(Serialize)]
pub(crate) struct Timeline {
    #[serde(flatten)]
    pub(crate) page: TimelinePage,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) runs: Vec<MemberRun>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) participants: Vec<ThreadParticipants>,
    pub(crate) users: Vec<Profile>,
}

/// Read a page of a room or a thread: messages as they are now, with their reactions, threads, quoted messages and authors.
#[utoipa::path(get, path = "/v1/rooms/{room}/timeline", tag = "entries", operation_id = "get_timeline",
    params(("room" = String, Path), TimelineParams, CountParams, ExtraParams), responses((status = 200, body = timeline_schema::Timeline)))]
async fn page(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Query(params): Query<TimelineParams>,
    Query(CountParams { counts, reactors }): Query<CountParams>,
    Query(extras): Query<ExtraParams>,
) -> Result<Answer<Timeline>, Problem> {
    let (query, counts) = (params.checked()?, counts.unwrap_or(false));
    let found = match counts {
        true => rest.room_management.timeline_page_with_runs(caller, room, query).await?,
        false => {
            rest.room_management.timeline_page(caller, room, query).await?.map(|page| (page, Vec::new()))
        }
    };
    let (mut page, runs) = found.ok_or_else(no_such_message)?;
    if counts || reactors.is_some() {
        abridge_reactions(&mut page, caller.user, reactors);
    }
    let participants = match extras.participants {
        Some(true) => rest.participants_in(caller.user, &page).await?,
        Some(false) | None => Vec::new(),
    };
    let users = rest.store.users(&rest.known_in_page(caller, &page, &participants).await?).await?;
    Ok(Answer(Timeline { page, runs, participants, users: rest.profiles(users).await? }))
}

impl RestContext {
    async fn participants_in(
        &self,
        reader: UserId,
        page: &TimelinePage,
    ) -> Result<Vec<ThreadParticipants>, Problem> {
        let roots: Vec<Seq> =
            page.items.iter().filter(|item| item.thread.is_some()).map(|item| item.entry.seq).collect();
        if roots.is_empty() {
            return Ok(Vec::new());
        }
        let Some(log) = Readable::if_any(&*self.store, reader, ReadAs::Anybody, page.room).await? else {
            return Ok(Vec::new());
        };
        let found = participants(&log, &roots).await?;
        Ok(found.into_iter().map(|(root, users)| ThreadParticipants { root, users }).collect())
    }

    /// The users of a page whose profiles the caller may see.
    async fn known_in_page(
        &self,
        caller: SignedIn,
        page: &TimelinePage,
        threads: &[ThreadParticipants],
    ) -> Result<Vec<UserId>, Problem> {
        let mut known = members_in(page);
        known.extend(threads.iter().flat_map(|thread| &thread.users));
        let others: BTreeSet<UserId> =
            page.items.iter().map(|item| item.entry.from).filter(|user| !known.contains(user)).collect();
        let all: Vec<UserId> = known.union(&others).copied().collect();
        let is_open = |user: UserId| !caller.rights.is_restricted() && BackendId::of_user(user).is_none();
        if all.iter().copied().all(is_open) {
            return Ok(all);
        }
        if !self.store.member(page.room, caller.user).await?.is_some_and(|member| member.is_joined()) {
            return Ok(self.accounts.known_among(caller, all).await?);
        }
        // A member knows everybody who was in the room. An event may also come from an administrator of the server.
        for user in others {
            if is_open(user) || self.store.member(page.room, user).await?.is_some() {
                known.insert(user);
            }
        }
        Ok(known.into_iter().collect())
    }
}

/// The present and former members whom a page names.
pub(crate) fn members_in(page: &TimelinePage) -> BTreeSet<UserId> {
    let mut users = BTreeSet::new();
    for item in page.all_items() {
        let entry = &item.entry;
        users.extend(entry.kind.is_message().then_some(entry.from));
        let membership = entry.body.as_ref().filter(|_| entry.kind == Kind::Membership);
        users.extend(
            membership.and_then(|body| body.parse().ok()).map(|change: MembershipChange| change.user),
        );
        let reactors = item.reactions.iter().flat_map(|reaction| reaction.users.iter().take(NAMED_REACTORS));
        users.extend(reactors.map(|reactor| reactor.user));
    }
    users
}
