//! Two worlds that differ in one hidden thing look the same to everybody from whom it is hidden.
//!
//! A seed gives a [`story`]: a kind of room, what happens there, and a difference. Each [`world`] is a server that plays the story,
//! with or without the difference. Then each viewer makes the [`requests`] and sends the [`frames`]. Ids and times are the same in
//! both worlds, so answers are compared as they are. Bob, who may see the difference, has to notice it.
//!
//! `ROOKERY_SEED=7 cargo test --test api many_stories -- --ignored` repeats one seed.

mod frames;
mod requests;
mod story;
mod world;

use std::{collections::BTreeSet, ops::Range};

use futures_util::{StreamExt, future::join_all, stream};
use protocol::codec::{client_kinds, server_kinds};
use rookery_gateway_rest::routes::Permission;

use self::{
    story::{Difference, Person, Place, Story},
    world::{Landmarks, World},
};
use crate::support::rest::ROUTES;

/// Stories that are played at the same time. They wait for timers, and for the index.
const AT_ONCE: usize = 3;
/// Routes and frames that show Bob a difference. Without that, equal answers to the others would prove nothing.
const REVEALING: &[&str] = &[
    "GET /v1/rooms",
    "GET /v1/rooms/{room}",
    "GET /v1/rooms/{room}/entries",
    "GET /v1/rooms/{room}/messages",
    "GET /v1/rooms/{room}/pins",
    "GET /v1/rooms/{room}/threads/{seq}",
    "GET /v1/rooms/{room}/timeline",
    "GET /v1/search",
    "GET /v1/threads",
    "POST /v1/feed",
    "POST /v1/rooms/{room}/entries",
    "POST /v1/rooms/{room}/files",
    "POST /v1/rooms/{room}/links",
    "identify",
    "open",
    "history",
    "send",
    frames::LIVE,
];

/// What a server has told somebody.
#[derive(Debug)]
struct Answer {
    to: Person,
    /// The route, or the kind of frame.
    kind: String,
    request: String,
    is_granted: bool,
    text: String,
}

/// What has come of some stories.
#[derive(Default)]
struct Findings {
    leaks: Vec<String>,
    /// Routes and frames that were not refused every time.
    granted: BTreeSet<String>,
    /// Those that have shown Bob a difference.
    revealing: BTreeSet<String>,
}

impl Findings {
    fn compare(&mut self, story: Story, difference: Difference, one: &[Answer], other: &[Answer]) {
        assert_eq!(one.len(), other.len());
        let mut is_noticed = false;
        for (one, other) in one.iter().zip(other) {
            if one.is_granted {
                self.granted.insert(one.kind.clone());
            }
            if one.text == other.text {
                continue;
            }
            if one.to == Person::Bob {
                is_noticed = true;
                self.revealing.insert(one.kind.clone());
            } else if story.hides(difference, one.to) {
                let (to, request, (one, other)) =
                    (one.to, &one.request, around_difference(&one.text, &other.text));
                self.leaks
                    .push(format!("{story}, {difference:?}: {to:?} asks {request}\n  {one}\n  {other}"));
            }
        }
        assert!(is_noticed, "{story}: not even Bob notices {difference:?}");
    }

    #[track_caller]
    fn expect_no_leaks(&self) {
        let first = &self.leaks[..self.leaks.len().min(30)];
        assert!(first.is_empty(), "{} answers differ:\n{}", self.leaks.len(), first.join("\n"));
    }
}

fn around_difference(one: &str, other: &str) -> (String, String) {
    let same = one.chars().zip(other.chars()).take_while(|(one, other)| one == other).count();
    let part = |text: &str| text.chars().skip(same.saturating_sub(120)).take(360).collect();
    (part(one), part(other))
}

/// What Bob and the viewers are told in a world. All ask for the rooms, entries and files of the first world.
async fn answers(mut world: World, known: &Landmarks) -> Vec<Answer> {
    let mut answers = frames::live(&mut world).await;
    world.wait_for_index().await;
    let viewers = world.story.viewers();
    // All read before anybody changes something. Bob comes last, because his changes differ between the worlds.
    for viewer in &viewers {
        answers.extend(requests::read(&world, known, *viewer).await);
        answers.extend(frames::read(&world, known, *viewer).await);
    }
    for viewer in &viewers {
        answers.extend(frames::change(&world, known, *viewer).await);
        answers.extend(requests::change(&world, known, *viewer).await);
    }
    world.stop().await;
    answers
}

async fn play(seeds: Range<u64>) -> Findings {
    let play = async |story: Story| {
        let first = World::play(story, None).await;
        let known = &first.landmarks.clone();
        let other =
            async |difference| Box::pin(answers(World::play(story, Some(difference)).await, known)).await;
        let (first, others) = tokio::join!(answers(first, known), join_all(story.differences().map(other)));
        (story, first, others)
    };
    let mut played =
        stream::iter(seeds.map(Story::new)).map(|story| Box::pin(play(story))).buffer_unordered(AT_ONCE);
    let mut findings = Findings::default();
    while let Some((story, first, others)) = played.next().await {
        for (difference, other) in story.differences().into_iter().zip(others) {
            findings.compare(story, difference, &first, &other);
        }
    }
    findings
}

#[tokio::test]
async fn nobody_notices_what_is_hidden_from_them() {
    let findings = play(0..Place::ALL.len() as u64).await;
    findings.expect_no_leaks();
    let unrevealing: Vec<_> = REVEALING.iter().filter(|kind| !findings.revealing.contains(**kind)).collect();
    assert!(unrevealing.is_empty(), "these show nobody a difference: {unrevealing:?}");
    let is_for_members = |permission| {
        !matches!(
            permission,
            Permission::Administrator
                | Permission::LimitedAdministrator
                | Permission::Admin
                | Permission::Owner
                | Permission::OwnerOrStaff
                | Permission::Own(_)
        )
    };
    let routes = ROUTES.iter().filter(|route| is_for_members(route.access.permission));
    let asked = routes.filter(|route| requests::exemption(route).is_none()).map(requests::name);
    let asked = asked.chain(frames::ASKED.iter().map(|(kind, _)| (*kind).to_owned()));
    let refused: Vec<_> = asked.filter(|kind| !findings.granted.contains(kind)).collect();
    assert!(refused.is_empty(), "these are always refused, so their requests are wrong: {refused:?}");
}

#[tokio::test]
#[ignore = "takes minutes: make test-random"]
async fn nobody_notices_what_is_hidden_from_them_in_many_stories() {
    #[expect(clippy::disallowed_methods, reason = "an option of the test")]
    let seed = std::env::var("ROOKERY_SEED").ok().map(|seed| seed.parse::<u64>().unwrap());
    play(seed.map_or(9..135, |seed| seed..seed + 1)).await.expect_no_leaks();
}

#[test]
fn every_route_and_frame_is_asked_or_has_a_reason_not_to() {
    let known = Landmarks::default();
    let routes = ROUTES.iter().filter(|route| requests::exemption(route).is_none());
    let routes = routes.filter(|route| requests::variants(route, &known).is_none()).map(requests::name);
    let asked = frames::ASKED.iter().map(|(kind, _)| *kind);
    let sent: Vec<_> = asked.chain(frames::NOT_SENT.iter().map(|(kind, _)| *kind)).collect();
    let compared = frames::ASKED.iter().flat_map(|(_, answers)| answers.iter().copied());
    let received: Vec<_> = compared.chain(frames::NOT_AWAITED.iter().map(|(kind, _)| *kind)).collect();
    let client = client_kinds().iter().filter(|kind| !sent.contains(kind));
    let server = server_kinds().iter().filter(|kind| !received.contains(kind));
    let missing: Vec<_> =
        routes.chain(client.chain(server).map(|kind| format!("the frame {kind}"))).collect();
    assert!(missing.is_empty(), "add these to two_worlds/requests.rs or two_worlds/frames.rs: {missing:?}");
}
