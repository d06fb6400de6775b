//! Pages of messages as they are now, with everything that a screen shows.

use axum::{Json as Answer, extract::State};
use operations::{
    SignedIn,
    messages::{no_such_message, timeline::ThreadParticipants},
    room_access::DeferredRoom,
};
use protocol::{
    Seq,
    timeline::{MemberRun, TimelinePage, TimelineQuery},
};
use serde::{Deserialize, Serialize};
use store::rules::{programs::bots::Scope, reading::timeline::abridge_reactions};
use utoipa::IntoParams;

use super::entries::position;
use crate::{
    context::{Rest, Routes},
    extract::Query,
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    timeline_schema,
    views::{Profile, page_size},
};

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
        true => rest.messages.timeline_page_with_runs(caller, room, query).await?,
        false => rest.messages.timeline_page(caller, room, query).await?.map(|page| (page, Vec::new())),
    };
    let (mut page, runs) = found.ok_or_else(no_such_message)?;
    if counts || reactors.is_some() {
        abridge_reactions(&mut page, caller.user, reactors);
    }
    let participants = match extras.participants {
        Some(true) => rest.messages.participants_in(caller.user, &page).await?,
        Some(false) | None => Vec::new(),
    };
    let users = rest.messages.known_in_page(caller, &page, &participants).await?;
    Ok(Answer(Timeline { page, runs, participants, users: rest.profiles(&users).await? }))
}
