//! The actors of one node with a store in memory: failures, idle actors, membership, presence.

mod closing;
mod derived;
mod erasure;
mod retention;

use std::{pin::Pin, sync::Arc, time::Duration};

use futures_util::{FutureExt, StreamExt, stream::FuturesOrdered};
use protocol::{
    CloseCode, ErrorCode, Kind, ServerFrame, UserId,
    client::PresenceStatus,
    entry::{Durability, Visibility},
};
use store::{
    Marks, RoomLog,
    drivers::memory::MemoryStore,
    traits::members::{DerivedUpdates, MemberRecord},
};
use telemetry::Tracer;

use crate::{
    audience::AudienceMessage,
    environment::{ActorSettings, Environment},
    messages::{NewEntry, NewRoom, RoomCommand},
    room::RoomMessage,
    session::{Notice, Session},
    start::Actors,
    test_support::{
        ANN, BOB, PlainFrames, ROOM, RecordingOutbox, TestClock, draft, open, public_room, session, until,
    },
    users::{SignOutScope, actor::UserMessage},
};

struct TestNode {
    actors: Actors,
    store: Arc<MemoryStore>,
}

impl TestNode {
    async fn with(settings: ActorSettings) -> Self {
        Self::over(MemoryStore::new(), settings).await
    }

    async fn over(store: MemoryStore, settings: ActorSettings) -> Self {
        let store = Arc::new(store);
        let clock = TestClock::new();
        let environment = Environment {
            clock: Arc::clone(&clock) as _,
            random: clock,
            store: Arc::clone(&store) as _,
            encode: Arc::new(PlainFrames),
            peers: None,
            tracer: Tracer::off(),
            settings: Arc::new(settings),
        };
        Self { actors: Actors::start(environment).await.unwrap(), store }
    }

    async fn room(settings: ActorSettings, durability: Durability) -> Self {
        let node = Self::with(settings).await;
        node.actors.rooms.create(public_room(durability)).await.unwrap();
        node
    }

    async fn listener(&self, user: UserId, number: u128) -> (Session, Arc<RecordingOutbox>) {
        let (session, recorder) = session(user, number);
        self.open(&session);
        until(|| recorder.has(|frame| matches!(frame, ServerFrame::Opened(_)))).await;
        (session, recorder)
    }

    fn open(&self, session: &Session) {
        self.actors.rooms.open(open(session, Some(0))).unwrap();
    }

    async fn post(&self, n: u64, text: &str) -> Result<u64, ErrorCode> {
        let posted = self.actors.rooms.post(ROOM, draft(ANN, n, text)).await;
        posted.map(|(seq, _)| seq).map_err(|refusal| refusal.code)
    }
}

#[tokio::test]
async fn a_room_that_panics_is_claimed_again_without_loss() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    let (_, ann) = node.listener(ANN, 1).await;
    assert_eq!(node.post(1, "before").await, Ok(3));

    let room = node.actors.rooms.context.rooms.get(ROOM).unwrap();
    room.actor.cast(RoomMessage::Panic).unwrap();
    until(|| ann.noticed(|notice| matches!(notice, Notice::RoomEnded { .. }))).await;

    assert_eq!(node.post(1, "before").await, Ok(3), "the same send has the same answer");
    assert_eq!(node.post(2, "after").await, Ok(4));
    until(|| ann.texts().len() == 2).await;
    assert_eq!(ann.texts(), [r#"{"text":"before"}"#, r#"{"text":"after"}"#]);
}

#[tokio::test]
async fn a_room_that_keeps_panicking_is_not_started_for_a_while() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    for _ in 0..5 {
        let room = Arc::clone(&node.actors.rooms.context.rooms);
        let child = node.actors.rooms.child(ROOM).unwrap();
        child.actor.cast(RoomMessage::Panic).unwrap();
        until(|| room.get(ROOM).is_none()).await;
    }
    assert_eq!(node.post(1, "hello").await, Err(ErrorCode::Unavailable));
}

#[tokio::test]
async fn members_of_an_audience_that_panics_learn_their_position() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    let (session, ann) = node.listener(ANN, 1).await;
    assert_eq!(node.post(1, "before").await, Ok(3));
    until(|| ann.texts().len() == 1).await;

    let audience = node.actors.rooms.context.audiences.map.get(ROOM).unwrap();
    audience.actor.cast(AudienceMessage::Panic).unwrap();
    until(|| ann.noticed(|notice| *notice == Notice::AudienceEnded { room: ROOM, at: 3 })).await;
    assert_eq!(node.post(2, "meanwhile").await, Ok(4));

    node.open(&session);
    until(|| ann.texts().iter().any(|text| text.contains("meanwhile"))).await;
}

#[tokio::test]
async fn listeners_of_an_idle_room_get_new_entries_after_it_has_ended() {
    let settings = ActorSettings { room_idle_ms: 50, ..ActorSettings::default() };
    let node = TestNode::room(settings, Durability::Durable).await;
    let (_, ann) = node.listener(ANN, 1).await;
    until(|| node.actors.rooms.active() == 0).await;

    assert_eq!(node.post(1, "awake").await, Ok(3));
    until(|| ann.texts().len() == 1).await;
}

#[tokio::test(start_paused = true)]
async fn a_large_durable_room_stays_loaded_while_it_is_idle() {
    for durability in [Durability::Durable, Durability::Ephemeral] {
        let node = TestNode::room(ActorSettings::default(), durability).await;
        let stays_loaded = async || {
            tokio::time::sleep(Duration::from_secs(180)).await;
            node.actors.rooms.is_active(ROOM)
        };
        assert!(!stays_loaded().await, "it is small");

        let members = (10..5_010).map(|id| MemberRecord::non_member(UserId::from_u128(id))).collect();
        node.store.put_derived(ROOM, &DerivedUpdates { members, ..DerivedUpdates::default() }).await.unwrap();
        node.post(1, "awake").await.unwrap();
        assert_eq!(stays_loaded().await, durability == Durability::Durable);
    }
}

#[tokio::test]
async fn an_ephemeral_room_lives_as_long_as_it_has_listeners() {
    let settings = ActorSettings { room_idle_ms: 50, ..ActorSettings::default() };
    let node = TestNode::room(settings, Durability::Ephemeral).await;
    let (session, ann) = node.listener(ANN, 1).await;
    assert!(node.post(1, "now").await.is_ok());
    until(|| ann.texts().len() == 1).await;

    node.actors.rooms.close(ROOM, session.id);
    until(|| node.actors.rooms.active() == 0).await;
    let page = node.actors.rooms.page(ANN, ROOM, None, 10).await.unwrap();
    assert!(page.entries.is_empty(), "what was said is gone with the room's life");
    assert_eq!(node.post(1, "a new life").await.map(|_| ()), Ok(()), "writers begin again");
}

#[tokio::test]
async fn counting_and_listing_an_ended_ephemeral_room_do_not_start_it() {
    let settings = ActorSettings { room_idle_ms: 50, ..ActorSettings::default() };
    let node = TestNode::room(settings, Durability::Ephemeral).await;
    let (rooms, users) = (&node.actors.rooms, &node.actors.users);
    until(|| rooms.active() == 0).await;
    let header = node.store.bucket_header(ROOM, 0).await.unwrap();

    let (session, ann) = session(ANN, 1);
    users.connect(session).await.unwrap();
    until(|| ann.has(|frame| matches!(frame, ServerFrame::Heads(_)))).await;
    let listed = rooms.list(ANN, None, 1).await.unwrap().items.remove(0);
    assert_eq!((listed.position, listed.last), (Some(Default::default()), None));
    assert_eq!(node.store.bucket_header(ROOM, 0).await.unwrap(), header, "a claim raises the epoch");

    assert_eq!(node.post(1, "awake").await, Ok(1));
    until(|| ann.has(|frame| matches!(frame, ServerFrame::Heads(heads) if heads.rooms.iter().any(|room| room.head == 1))))
        .await;
}

#[tokio::test]
async fn a_full_room_refuses_messages_until_it_has_stored_what_waits() {
    let database = Arc::new(tokio::sync::RwLock::new(()));
    let answers = Arc::clone(&database);
    let delay = move || -> Pin<Box<dyn Future<Output = ()> + Send>> {
        let answers = Arc::clone(&answers);
        Box::pin(async move { drop(answers.read().await) })
    };
    let settings = ActorSettings { room_waiting: 8, ..ActorSettings::default() };
    let node = TestNode::over(MemoryStore::new().shared(Arc::new(delay)), settings).await;
    node.actors.rooms.create(public_room(Durability::Durable)).await.unwrap();

    let stands_still = database.write().await;
    let mut posts: FuturesOrdered<_> = (1..=20).map(|n| node.post(n, "hello")).collect();
    assert!(posts.next().now_or_never().is_none(), "the first one waits");
    drop(stands_still);
    let outcomes: Vec<_> = posts.collect().await;
    let stored = (3..11).map(Ok);
    assert_eq!(outcomes, stored.chain(vec![Err(ErrorCode::Overloaded); 12]).collect::<Vec<_>>());
    for n in 9..=20 {
        assert_eq!(node.post(n, "again").await, Ok(n + 2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_direct_room_is_never_stored_with_only_its_creator() {
    let delay = || -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(tokio::time::sleep(Duration::from_millis(10)))
    };
    let store = MemoryStore::new();
    let node = TestNode::over(store.shared(Arc::new(delay)), ActorSettings::default()).await;
    let head = || store.heads(&[ROOM]).now_or_never().unwrap().unwrap()[0];
    let new = NewRoom { peer: Some(BOB), visibility: Visibility::Direct, ..public_room(Durability::Durable) };
    let first_head = until(|| head() > 0).map(|()| head());
    let (created, first_head) = tokio::join!(node.actors.rooms.create(new), first_head);
    assert_eq!((created.unwrap().joined, first_head), (2, 3));
}

#[tokio::test]
async fn a_request_for_an_unknown_room_does_not_create_it() {
    let node = TestNode::with(ActorSettings::default()).await;
    assert_eq!(node.post(1, "hello?").await, Err(ErrorCode::NotFound));
    let (session, ann) = session(ANN, 1);
    node.open(&session);
    until(|| ann.noticed(|notice| matches!(notice, Notice::RoomClosed { code: ErrorCode::NotFound, .. })))
        .await;
    until(|| node.actors.rooms.active() == 0).await;
}

#[tokio::test]
async fn a_banned_user_gets_nothing_after_the_ban() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    let (_, bob) = node.listener(BOB, 2).await;
    node.actors.rooms.command(ROOM, ANN, RoomCommand::Ban(BOB)).await.unwrap();
    assert!(node.post(1, "without bob").await.is_ok());
    until(|| bob.noticed(|notice| matches!(notice, Notice::RoomClosed { code: ErrorCode::Banned, .. })))
        .await;
    assert!(bob.texts().is_empty());
}

#[tokio::test]
async fn invited_and_kicked_users_are_told_without_opening_the_room() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    let (session, bob) = session(BOB, 2);
    node.actors.users.connect(session).await.unwrap();
    node.actors.rooms.command(ROOM, ANN, RoomCommand::Invite(BOB)).await.unwrap();
    until(|| bob.has(|frame| matches!(frame, ServerFrame::Heads(_)))).await;
    node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    node.actors.rooms.command(ROOM, ANN, RoomCommand::Kick(BOB)).await.unwrap();
    until(|| bob.noticed(|notice| matches!(notice, Notice::Removed { .. }))).await;
}

#[tokio::test]
async fn presence_is_hidden_from_users_who_share_no_room_any_more() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    let (owner, _) = session(ANN, 1);
    node.actors.users.connect(owner).await.unwrap();
    let (session, bob) = session(BOB, 2);
    node.actors.users.connect(session.clone()).await.unwrap();
    node.actors.users.watch(&session, &[ANN]).await.unwrap();
    until(|| bob.has(|frame| shows(frame, PresenceStatus::Online))).await;

    node.actors.rooms.command(ROOM, ANN, RoomCommand::Ban(BOB)).await.unwrap();
    until(|| bob.has(|frame| shows(frame, PresenceStatus::Offline) && !last_seen(frame))).await;
}

#[tokio::test]
async fn deleting_a_message_hides_its_edits() {
    let node = TestNode::room(ActorSettings::default(), Durability::Durable).await;
    let (_, ann) = node.listener(ANN, 1).await;
    assert_eq!(node.post(1, "first").await, Ok(3));
    let of = |n, kind, target| NewEntry { kind, target: Some(target), ..draft(ANN, n, "second") };
    node.actors.rooms.post(ROOM, of(2, Kind::Edit, 3)).await.unwrap();
    node.actors.rooms.post(ROOM, of(3, Kind::Deletion, 3)).await.unwrap();
    let again = node.actors.rooms.post(ROOM, of(4, Kind::Edit, 3)).await;
    assert_eq!(again.map_err(|refusal| refusal.code), Err(ErrorCode::Invalid), "what is withdrawn stays so");

    let page = node.actors.rooms.page(ANN, ROOM, None, 10).await.unwrap();
    let shown = |seq: u64| page.entries.iter().any(|entry| entry.seq == seq && entry.body.is_some());
    assert!(!shown(3) && !shown(4) && shown(5));
    let (_, late) = node.listener(ANN, 2).await;
    until(|| late.shown().contains(&5)).await;
    assert!(!late.shown().contains(&3) && !late.shown().contains(&4), "nobody is given it from memory");
    assert!(late.texts().is_empty() && ann.texts().len() == 1);
    assert!(!late.noticed(|notice| matches!(notice, Notice::Behind { .. })), "nor has to read the log");
}

#[tokio::test]
async fn a_user_is_offline_some_time_after_the_last_session_closed() {
    let settings = ActorSettings { user_idle_ms: 20, offline_after_ms: 60, ..ActorSettings::default() };
    let node = TestNode::room(settings, Durability::Durable).await;
    node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    let (watcher, bob) = session(BOB, 2);
    node.actors.users.connect(watcher.clone()).await.unwrap();
    node.actors.users.watch(&watcher, &[ANN]).await.unwrap();

    let (session, ann) = session(ANN, 1);
    node.actors.users.connect(session.clone()).await.unwrap();
    until(|| bob.has(|frame| shows(frame, PresenceStatus::Online))).await;
    until(|| node.actors.users.passive() == 2).await;

    node.actors.users.set_status(ANN, session.id, PresenceStatus::Away);
    until(|| bob.has(|frame| shows(frame, PresenceStatus::Away))).await;
    node.actors.users.sign_out(ANN, SignOutScope::AllExcept(None), CloseCode::SignedOut);
    until(|| ann.noticed(|notice| *notice == Notice::End(CloseCode::SignedOut))).await;

    node.actors.users.disconnect(ANN, session.id);
    until(|| bob.has(|frame| shows(frame, PresenceStatus::Offline) && last_seen(frame))).await;
    let seen = node.store.last_seen(&[ANN]).await.unwrap();
    assert!(seen[0].is_some());
}

#[tokio::test(start_paused = true)]
async fn a_user_who_reconnects_in_time_is_never_shown_as_offline() {
    let node = TestNode::room(
        ActorSettings { offline_after_ms: 1_000, ..ActorSettings::default() },
        Durability::Durable,
    )
    .await;
    node.actors.rooms.command(ROOM, BOB, RoomCommand::Join { invite: None }).await.unwrap();
    let (watcher, bob) = session(BOB, 9);
    node.actors.users.connect(watcher.clone()).await.unwrap();
    node.actors.users.watch(&watcher, &[ANN]).await.unwrap();
    // Each time away for less than the pause, together for more.
    for number in 1..=3 {
        let (session, _) = session(ANN, number);
        node.actors.users.connect(session.clone()).await.unwrap();
        until(|| bob.has(|frame| shows(frame, PresenceStatus::Online))).await;
        node.actors.users.disconnect(ANN, session.id);
        tokio::time::sleep(Duration::from_millis(700)).await;
        assert!(!bob.has(|frame| shows(frame, PresenceStatus::Offline) && last_seen(frame)));
    }
    until(|| bob.has(|frame| shows(frame, PresenceStatus::Offline) && last_seen(frame))).await;
    assert_eq!(node.actors.users.homed(), 1, "nothing is kept of who has left");
}

#[tokio::test]
async fn a_new_session_gets_the_users_status_and_the_others_do_not() {
    let node = TestNode::with(ActorSettings::default()).await;
    let (first, ann) = session(ANN, 1);
    let (second, also_ann) = session(ANN, 2);
    node.actors.users.connect(first).await.unwrap();
    let told = |recorder: &RecordingOutbox| recorder.count(|frame| matches!(frame, ServerFrame::Status(_)));
    assert_eq!(told(&ann), 1);
    node.actors.users.connect(second).await.unwrap();
    assert_eq!((told(&ann), told(&also_ann)), (1, 1));
}

#[tokio::test]
async fn connecting_and_disconnecting_start_no_actor() {
    let node = TestNode::with(ActorSettings::default()).await;
    let (first, ann) = session(ANN, 1);
    let (second, _) = session(ANN, 2);
    let first_id = first.id;
    node.actors.users.connect(first).await.unwrap();
    node.actors.users.connect(second.clone()).await.unwrap();
    assert_eq!(node.actors.users.passive(), 1);
    assert!(
        ann.has(|frame| matches!(frame, ServerFrame::Status(own) if own.status == PresenceStatus::Online))
    );
    node.actors.users.disconnect(ANN, first_id);
    assert_eq!(node.actors.users.passive(), 1);
    node.actors.users.set_status(ANN, second.id, PresenceStatus::Away);
    assert_eq!(node.actors.users.passive(), 0, "what happens later is decided in order, by an actor");
}

#[tokio::test]
async fn sessions_register_again_when_the_users_actor_fails() {
    let node = TestNode::with(ActorSettings::default()).await;
    let (session, ann) = session(ANN, 1);
    node.actors.users.connect(session.clone()).await.unwrap();
    node.actors.users.map.cast(ANN, UserMessage::Panic);
    until(|| ann.noticed(|notice| *notice == Notice::UserEnded)).await;
    node.actors.users.connect(session.clone()).await.unwrap();
}

#[tokio::test]
async fn a_user_has_a_limited_number_of_sessions() {
    let node = TestNode::with(ActorSettings { user_sessions: 2, ..ActorSettings::default() }).await;
    let connect = async |number| node.actors.users.connect(session(ANN, number).0).await.map(|_| ());
    assert_eq!((connect(1).await, connect(2).await), (Ok(()), Ok(())));
    assert_eq!(connect(3).await.map_err(|refusal| refusal.code), Err(ErrorCode::TooMany));
}

fn shows(frame: &ServerFrame, status: PresenceStatus) -> bool {
    matches!(frame, ServerFrame::Presence(presence) if presence.users.iter().any(|user| user.user == ANN && user.status == status))
}

fn last_seen(frame: &ServerFrame) -> bool {
    matches!(frame, ServerFrame::Presence(presence) if presence.users.iter().any(|user| user.last_seen.is_some()))
}
