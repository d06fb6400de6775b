//! Users with sessions on several nodes.

use crate::session::OwnChange;
use std::time::Duration;

use protocol::{
    CloseCode, Kind, Millis, Seq, ServerFrame, UserId,
    client::PresenceStatus,
    entry::Durability,
    server::{Changed, DraftChanged},
};
use store::{
    Accounts, Marks,
    rules::owner::{self, AppendBatch, AppendResult},
    traits::{
        accounts::{SignIn, TokenFamily},
        log::Row,
        members::DerivedUpdates,
    },
};
use tokio::time::sleep;

use super::{Cluster, listener, net::Cut, peer};
use crate::{
    Clock, ClusterHandler,
    environment::ActorSettings,
    messages::{NewEntry, RoomCommand},
    remote::wire::PeerMessage,
    session::Notice,
    test_support::{ANN, BOB, ROOM, draft, session, until},
    users::SignOutScope,
};

fn shows(frame: &ServerFrame, wanted: PresenceStatus) -> bool {
    matches!(frame, ServerFrame::Presence(presence) if presence.users.iter().any(|user| user.status == wanted))
}

#[tokio::test(start_paused = true)]
async fn limits_of_a_user_hold_over_all_nodes() {
    let cluster = Cluster::of(2, ActorSettings { user_sessions: 2, ..ActorSettings::default() }).await;
    cluster.place(&[peer(1)]);
    let (one, two, three) = (session(ANN, 1).0, session(ANN, 2).0, session(ANN, 3).0);
    let allowance = cluster.at(1).users.connect(one).await.unwrap();
    let elsewhere = cluster.at(2).users.connect(two.clone()).await.unwrap();
    assert!(cluster.at(2).users.connect(three.clone()).await.is_err(), "one too many");
    // 60 sends at once, divided between two nodes.
    until(|| (0..).take_while(|_| allowance.take(1_000_000_000).is_ok()).count() < 35).await;
    let at_once = (0..100).take_while(|_| elsewhere.take(1_000_000_000).is_ok()).count();
    assert!((25..=35).contains(&at_once), "{at_once}");
    cluster.at(2).users.disconnect(ANN, two.id);
    until_ok(async || cluster.at(2).users.connect(three.clone()).await.is_ok()).await;
}

async fn until_ok(mut condition: impl AsyncFnMut() -> bool) {
    for _ in 0..1_000 {
        if condition().await {
            return;
        }
        tokio::time::sleep(std::time::Duration::from_millis(5)).await;
    }
    panic!("it does not come true");
}

#[tokio::test(start_paused = true)]
async fn a_status_is_the_same_on_all_nodes_and_survives_the_home() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (ann, ann_sees) = session(ANN, 1);
    let (also_ann, also_sees) = session(ANN, 2);
    let (bob, bob_sees) = session(BOB, 3);
    cluster.at(2).users.connect(ann.clone()).await.unwrap();
    cluster.at(3).users.connect(also_ann).await.unwrap();
    cluster.at(3).users.connect(bob.clone()).await.unwrap();
    cluster.at(3).users.watch(&bob, &[ANN]).await.unwrap();
    cluster.at(2).users.set_status(ANN, ann.id, PresenceStatus::Dnd);
    let is_dnd = |frame: &ServerFrame| matches!(frame, ServerFrame::Status(status) if status.status == PresenceStatus::Dnd);
    until(|| ann_sees.has(is_dnd) && also_sees.has(is_dnd)).await;
    until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Dnd))).await;

    cluster.net.kill(peer(1));
    cluster.place(&[peer(2)]);
    tokio::time::sleep(std::time::Duration::from_secs(30)).await;
    assert!(!bob_sees.has(|frame| shows(frame, PresenceStatus::Offline)), "nobody left");
    let at_home = (peer(2), ANN);
    assert_eq!(cluster.net.shown.lock().unwrap().get(&at_home), Some(&PresenceStatus::Dnd));
}

#[tokio::test(start_paused = true)]
async fn a_home_that_was_away_for_a_moment_knows_who_has_left_and_what_they_have_chosen() {
    for meanwhile in [&[][..], &[peer(2)]] {
        let cluster = Cluster::of(2, ActorSettings::default()).await;
        cluster.place(&[peer(1)]);
        cluster.room(Durability::Durable).await;
        let ((ann, _), (bob, bob_sees)) = (session(ANN, 1), session(BOB, 2));
        cluster.at(1).users.connect(ann.clone()).await.unwrap();
        cluster.at(2).users.connect(bob.clone()).await.unwrap();
        cluster.at(2).users.watch(&bob, &[ANN]).await.unwrap();
        until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Online))).await;

        cluster.net.see(peer(1), meanwhile);
        cluster.at(1).users.set_status(ANN, ann.id, PresenceStatus::Dnd);
        cluster.net.see(peer(1), &[peer(1)]);
        until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Dnd))).await;

        cluster.net.see(peer(1), meanwhile);
        cluster.at(1).users.disconnect(ANN, ann.id);
        cluster.net.see(peer(1), &[peer(1)]);
        until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Offline))).await;
    }
}

#[tokio::test(start_paused = true)]
async fn only_the_home_stores_when_users_of_a_dead_node_were_seen() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(2)]);
    // The value of any other node than the home would be newer.
    for (node, at) in [(3, 3_000), (1, 2_000), (2, 1_000)] {
        cluster.at(node).inbound.users_dropped(vec![ANN], at);
    }
    let seen = async || cluster.net.store.last_seen(&[ANN]).await.unwrap()[0];
    until_ok(async || seen().await.is_some()).await;
    assert_eq!(seen().await, Some(1_000));
}

#[tokio::test(start_paused = true)]
async fn users_of_a_dead_node_are_shown_as_offline() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (ann, _) = session(ANN, 1);
    let (bob, bob_sees) = session(BOB, 3);
    cluster.at(2).users.connect(ann).await.unwrap();
    cluster.at(3).users.connect(bob.clone()).await.unwrap();
    cluster.at(3).users.watch(&bob, &[ANN]).await.unwrap();
    until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Online))).await;
    cluster.net.kill(peer(2));
    until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Offline))).await;
}

#[tokio::test(start_paused = true)]
async fn sign_outs_and_read_marks_reach_every_node() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (one, sees_one) = session(ANN, 1);
    let (two, sees_two) = session(ANN, 2);
    cluster.at(2).users.connect(one).await.unwrap();
    cluster.at(3).users.connect(two).await.unwrap();
    let node = cluster.at(2);
    node.rooms.mark_read(&node.users, ANN, ROOM, 2).await.unwrap();
    let is_read = |frame: &ServerFrame| matches!(frame, ServerFrame::ReadMark(mark) if mark.seq == 2);
    until(|| sees_one.has(is_read) && sees_two.has(is_read)).await;

    cluster.at(1).users.sign_out(ANN, SignOutScope::AllExcept(None), CloseCode::SignedOut);
    let ends = |notice: &Notice| *notice == Notice::End(CloseCode::SignedOut);
    until(|| sees_one.noticed(ends) && sees_two.noticed(ends)).await;
}

#[tokio::test(start_paused = true)]
async fn a_sign_out_that_a_lost_link_could_not_deliver_takes_effect_when_the_link_is_back() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    let ((stays, sees_stay), (goes, sees_end)) = (session(ANN, 1), session(ANN, 2));
    let sign_in = SignIn {
        device: stays.device,
        user: ANN,
        label: String::new(),
        created_at: 0,
        last_used_at: 0,
        expires_at: Millis::MAX,
        tokens: TokenFamily { current: [0; 32], previous: None, rotated_at: 0 },
    };
    cluster.net.store.create_sign_in(&sign_in).await.unwrap();
    cluster.at(2).users.connect(stays).await.unwrap();
    cluster.at(2).users.connect(goes.clone()).await.unwrap();
    cluster.net.cut(peer(1), peer(2), Cut::Down);
    cluster.at(1).users.sign_out(ANN, SignOutScope::Device(goes.device), CloseCode::SignedOut);
    cluster.net.heal(peer(1), peer(2));
    let ends = |notice: &Notice| *notice == Notice::End(CloseCode::SignedOut);
    until(|| sees_end.noticed(ends)).await;
    assert!(!sees_stay.noticed(ends));
}

#[tokio::test(start_paused = true)]
async fn a_sign_out_at_a_paused_node_that_counted_as_gone_takes_effect_when_it_is_back() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(2)]);
    cluster.net.cut(peer(1), peer(2), Cut::Down);
    cluster.at(2).inbound.peer_gone(peer(1));
    tokio::time::sleep(std::time::Duration::from_secs(60)).await;
    // Its sign-in is not stored, as if the other node had ended it.
    let (goes, sees_end) = session(ANN, 1);
    cluster.at(2).users.connect(goes).await.unwrap();
    cluster.net.heal(peer(1), peer(2));
    until(|| sees_end.noticed(|notice| *notice == Notice::End(CloseCode::SignedOut))).await;
}

#[tokio::test(start_paused = true)]
async fn a_lost_link_loses_neither_a_status_nor_that_a_session_has_closed() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let ((ann, _), (bob, bob_sees)) = (session(ANN, 1), session(BOB, 3));
    cluster.at(2).users.connect(ann.clone()).await.unwrap();
    cluster.at(3).users.connect(bob.clone()).await.unwrap();
    cluster.at(3).users.watch(&bob, &[ANN]).await.unwrap();
    until(|| bob_sees.has(|frame| shows(frame, PresenceStatus::Online))).await;
    let lose = async |act: &dyn Fn(), shown| {
        cluster.net.cut(peer(1), peer(2), Cut::Loses);
        act();
        cluster.net.heal(peer(1), peer(2));
        let began = tokio::time::Instant::now();
        until(|| bob_sees.has(|frame| shows(frame, shown))).await;
        assert!(began.elapsed() < Duration::from_secs(10), "{shown:?}");
    };
    lose(&|| cluster.at(2).users.set_status(ANN, ann.id, PresenceStatus::Dnd), PresenceStatus::Dnd).await;
    lose(&|| cluster.at(2).users.disconnect(ANN, ann.id), PresenceStatus::Offline).await;
}

#[tokio::test(start_paused = true)]
async fn heads_of_rooms_that_are_not_open_reach_every_node() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (bob, bob_sees) = session(BOB, 3);
    cluster.at(2).users.connect(bob).await.unwrap();
    let by = ANN;
    let command = RoomCommand::Update {
        name: Some("news".into()),
        topic: None,
        visibility: None,
        history: None,
        slow_mode_s: None,
    };
    let record = cluster.at(2).rooms.command(ROOM, by, command).await.unwrap();
    let is_news = |frame: &ServerFrame| matches!(frame, ServerFrame::Heads(heads) if heads.rooms.iter().any(|head| head.head == record.applied_seq));
    until(|| bob_sees.has(is_news)).await;
}

#[tokio::test(start_paused = true)]
async fn members_learn_of_a_message_whose_owner_has_ended_before_it_told_of_it() {
    let cluster = Cluster::of(2, ActorSettings { room_idle_ms: 50, ..ActorSettings::default() }).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (bob, bob_sees) = session(BOB, 3);
    cluster.at(2).users.connect(bob).await.unwrap();
    until(|| bob_sees.has(|frame| matches!(frame, ServerFrame::Heads(_)))).await;
    until(|| cluster.at(1).rooms.active() == 0).await;
    // Whatever follows from the start is over by then.
    sleep(Duration::from_secs(10)).await;

    let store = &*cluster.net.store;
    let last_owner = owner::claim(store, ROOM, &mut || 7).await.unwrap().ownership;
    let entry = draft(ANN, 1, "hello");
    let row = Row {
        seq: last_owner.head() + 1,
        epoch: last_owner.epoch(),
        writer: entry.writer,
        n: entry.n,
        from: ANN,
        at: cluster.net.clock.now(),
        kind: entry.kind,
        target: None,
        body: Some(entry.body),
        counts: None,
        keeps_mark: false,
    };
    let seq = row.seq;
    let batch = AppendBatch { rows: vec![row], write_id: 1, derived: DerivedUpdates::default() };
    assert!(matches!(last_owner.append(store, batch).await, AppendResult::Committed(_)));

    let shown = |frame: &ServerFrame| matches!(frame, ServerFrame::Heads(heads) if heads.rooms.iter().any(|head| head.head == seq && head.unread == 1));
    sleep(Duration::from_secs(60)).await;
    assert!(!bob_sees.has(shown), "nobody has told this node");
    listener(cluster.at(1), ANN, 4).await;
    until(|| bob_sees.has(shown)).await;
}

#[tokio::test(start_paused = true)]
async fn deleted_messages_stop_counting_on_other_nodes() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let (bob, bob_sees) = session(BOB, 3);
    cluster.at(2).users.connect(bob).await.unwrap();
    // Whatever follows from the start is over by then.
    sleep(Duration::from_secs(10)).await;
    let mut sent = 0;
    let mut post = async |kind: Kind, target: Option<Seq>| {
        sent += 1;
        let entry = NewEntry { kind, target, ..draft(ANN, sent, "hello") };
        cluster.at(1).rooms.post(ROOM, entry).await.unwrap().0
    };
    let first = post(Kind::Message, None).await;
    for _ in 1..300 {
        post(Kind::Message, None).await;
    }
    // The owner has the newest one in memory, and not the first one.
    for (target, unread) in [(first + 299, 299), (first + 299, 299), (first, 298), (first, 298)] {
        let seq = post(Kind::Deletion, Some(target)).await;
        let shows = |frame: &ServerFrame, wanted: Option<u64>| {
            let ServerFrame::Heads(heads) = frame else { return false };
            heads
                .rooms
                .iter()
                .any(|head| head.head == seq && wanted.is_none_or(|wanted| head.unread == wanted))
        };
        until(|| bob_sees.has(|frame| shows(frame, None))).await;
        assert!(bob_sees.has(|frame| shows(frame, Some(unread))), "after the deletion of {target}");
    }
}

#[tokio::test(start_paused = true)]
async fn changes_reach_own_sessions_and_watchers_on_other_nodes() {
    let cluster = Cluster::of(2, ActorSettings::default()).await;
    cluster.room(Durability::Durable).await;
    let mut seen = Vec::new();
    for (user, number) in [(ANN, 1), (BOB, 2), (UserId::from_u128(99), 3)] {
        let (session, sees) = session(user, number);
        cluster.at(2).users.connect(session.clone()).await.unwrap();
        cluster.at(2).users.watch(&session, &[ANN]).await.unwrap();
        seen.push(sees);
    }
    let draft = DraftChanged { room: ROOM, thread: Some(2), version: Some("v".to_owned()) };
    cluster.at(1).users.draft_changed(ANN, &draft);
    cluster.at(1).users.own_state_changed(ANN, OwnChange::Settings);
    cluster.at(1).users.profile_changed(ANN);
    let changes = |who: usize| seen[who].changes.lock().unwrap().clone();
    until(|| !changes(1).is_empty()).await;
    let profile = Changed { profiles: vec![ANN], preferences: false, all: false };
    assert_eq!(
        changes(0),
        [Changed { profiles: Vec::new(), preferences: true, all: false }, profile.clone()]
    );
    assert_eq!(changes(1), [profile]);
    assert_eq!(changes(2), [], "a stranger");
    assert_eq!([0, 1].map(|who| seen[who].drafts.lock().unwrap().clone()), [vec![draft], Vec::new()]);
}

#[tokio::test(start_paused = true)]
async fn what_concerns_one_user_goes_only_to_their_home_and_their_nodes() {
    let cluster = Cluster::of(6, ActorSettings::default()).await;
    cluster.room(Durability::Durable).await;
    cluster.place(&[peer(1)]);
    cluster.place(&[peer(1)]); // so that no home has just moved
    let (_, sees) = listener(cluster.at(2), ANN, 1).await;
    let has_heads = |threads| {
        sees.frames
            .lock()
            .unwrap()
            .iter()
            .any(|frame| matches!(frame, ServerFrame::Heads(heads) if heads.threads.len() == threads))
    };
    until(|| has_heads(0)).await;
    cluster.net.record();
    cluster.at(3).users.own_state_changed(ANN, OwnChange::Settings);
    cluster.at(3).users.thread_read(ANN, ROOM, 1, 2);
    until(|| has_heads(1) && sees.changes.lock().unwrap().len() == 1).await;
    let receivers = cluster.net.receivers(|sent| {
        matches!(
            sent,
            PeerMessage::ForUser { .. } | PeerMessage::Thread { .. } | PeerMessage::OwnChanged { .. }
        )
    });
    assert_eq!(receivers, [1, 1, 2, 2].map(peer));
}
