//! Whatever happens to rooms, links and nodes, sessions are shown what the store would count.

use crate::session::OwnChange;
use protocol::server::DraftChanged;
use rookery_test_support::Random;
use store::{Members, RoomLog, rules::removal::retention::RetentionPolicy, traits::log::BUCKET_ROWS};

use super::*;
use crate::{ClusterHandler, tests::cluster::net::Cut};

#[tokio::test(start_paused = true)]
async fn first_counts_are_those_of_the_store_after_any_entries_marks_and_moves() {
    for seed in 0..4 {
        let (cluster, mut random) = (Cluster::with_rooms(2).await, Random(seed));
        let (stays, mut sent) = (cluster.device(1, BOB).await, [Vec::new(), Vec::new()]);
        for step in 0..300 {
            let (node, number) = (1 + random.below(3), random.index(2));
            let (room, sent) = (room(number), &mut sent[number]);
            let earlier: Option<Seq> = sent.get(random.index(sent.len() + 1)).copied();
            match (random.index(12), earlier) {
                (0, _) => sent.push(cluster.say(room, mention(BOB)).await),
                (1, _) => {
                    sent.push(cluster.say(room, json!({ "text": "all", "mentions": { "room": true } })).await)
                }
                (2, Some(target)) => {
                    sent.retain(|seq| *seq != target);
                    cluster.delete(node, room, target).await;
                }
                (3, Some(_)) => {
                    let body = Body::new(&json!({ "text": "aside", "thread": true })).unwrap();
                    let reply = NewEntry { kind: Kind::Reply, target: earlier, body, ..draft(ANN, 1, "-") };
                    cluster.post(node, room, reply).await;
                }
                (4, Some(seq)) => cluster.read(node, room, seq).await,
                (5, _) if random.once_in(4) => _ = cluster.post(node, room, draft(BOB, 1, "mine")).await,
                (6, _) if random.once_in(3) => cluster.place(&cluster.peers()[random.index(3)..]),
                (7, _) => sleep(Duration::from_millis(random.below(3_000))).await,
                (8 | 9, _) => {
                    let told = cluster.first_counts(2 + node % 2).await;
                    assert_eq!(told, cluster.stored_counts().await, "seed {seed}, step {step}");
                }
                _ => sent.push(cluster.say(room, json!({ "text": "plain" })).await),
            }
        }
        sleep(SETTLE).await;
        assert_eq!(stays.counts(), cluster.stored_counts().await, "seed {seed}");
    }
}

#[tokio::test(start_paused = true)]
async fn what_a_link_has_lost_is_repaired_when_it_is_back_or_its_node_is_gone() {
    for (is_gone, is_late) in [(false, false), (false, true), (true, false)] {
        let mut cluster = Cluster::with_rooms(3).await;
        cluster.place(&[peer(3)]);
        let bob = cluster.device(1, BOB).await;
        sleep(SETTLE).await;
        cluster.net.cut(peer(1), peer(3), Cut::Loses);
        let mentions_bob = || NewEntry { body: Body::new(&mention(BOB)).unwrap(), ..draft(ANN, 1, "-") };
        let message = cluster.post(3, room(0), mentions_bob()).await - 1;
        cluster.delete(3, room(1), message).await;
        cluster.read(3, room(2), message).await;
        let rooms = &cluster.at(3).rooms;
        rooms.create(NewRoom { room: room(3), ..public_room(Durability::Durable) }).await.unwrap();
        rooms.command(room(3), BOB, RoomCommand::Join { invite: None }).await.unwrap();
        cluster.post(3, room(3), mentions_bob()).await;
        sleep(SETTLE).await;
        let right: Counts = (0..).map(room).zip([(2, 2), (0, 0), (0, 0), (1, 1)]).collect();
        assert!(right.iter().all(|(room, counts)| bob.counts().get(room) != Some(counts)));
        if is_late {
            sleep(7 * SETTLE).await;
        }
        let before = cluster.net.store.accesses();
        if is_gone {
            cluster.crash(3)
        } else {
            cluster.net.heal(peer(1), peer(3))
        }
        until(|| bob.counts() == right).await;
        assert!(bob.sees.has(|frame| matches!(frame, ServerFrame::ReadMark(mark) if mark.room == room(2))));
        // One read deletes the mention that was read.
        let is_repeated = cluster.net.store.accesses() - before <= 1;
        assert_eq!(is_repeated, !is_gone && !is_late, "a node that is back soon repeats what was lost");
    }
}

#[tokio::test(start_paused = true)]
async fn what_a_node_has_written_after_it_was_given_up_is_found_when_it_is_replaced() {
    let mut cluster = Cluster::with_rooms(1).await;
    cluster.place(&[peer(1)]);
    let bob = cluster.device(1, BOB).await;
    for other in [1, 2] {
        cluster.net.cut(peer(other), peer(3), Cut::Loses);
        cluster.at(other).inbound.peer_gone(peer(3));
    }
    cluster.net.see(peer(3), &[peer(3)]);
    sleep(SETTLE).await;
    cluster.post(3, room(0), draft(ANN, 1, "unheard")).await;
    cluster.crash(3);
    cluster.start(4).await;
    until(|| bob.counts()[&room(0)] == (2, 1)).await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_stops_announces_its_last_heads() {
    let mut cluster = Cluster::with_rooms(1).await;
    cluster.place(&[peer(3)]);
    let bob = cluster.device(1, BOB).await;
    sleep(SETTLE).await;
    cluster.say(room(0), mention(BOB)).await;
    cluster.stop(3).await;
    until(|| bob.counts()[&room(0)] == (2, 2)).await;
}

#[tokio::test(start_paused = true)]
async fn a_mark_that_was_set_while_the_home_moved_is_found() {
    for last_home in [1, 2, 3] {
        let cluster = Cluster::with_rooms(1).await;
        cluster.place(&[peer(3)]);
        let bob = cluster.device(1, BOB).await;
        sleep(SETTLE).await;
        cluster.place(&[peer(2)]);
        cluster.read(2, room(0), Seq::MAX).await;
        cluster.place(&[peer(last_home)]);
        until(|| bob.counts()[&room(0)] == (0, 0)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_does_not_count_from_memory_after_another_one_has_taken_its_room() {
    for (cut, heals) in [(None, false), (Some(Cut::Loses), true), (Some(Cut::Down), false)] {
        let cluster = Cluster::with_rooms(1).await;
        cluster.place(&[peer(1)]);
        assert_eq!(cluster.first_counts(3).await[&room(0)], (1, 1));
        cut.into_iter().for_each(|cut| cluster.net.cut(peer(1), peer(2), cut));
        cluster.net.see(peer(2), &[peer(2)]);
        cluster.post(2, room(0), draft(ANN, 1, "elsewhere")).await;
        // Until node 3 has forgotten the head that it has heard.
        sleep(3 * SETTLE).await;
        if heals {
            cluster.net.heal(peer(1), peer(2));
            sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(cluster.first_counts(3).await[&room(0)], (2, 1), "{cut:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn rooms_of_a_silent_node_are_counted_in_the_store() {
    let cluster = Cluster::with_rooms(ROOMS).await;
    let right = cluster.stored_counts().await;
    cluster.net.pause(peer(3));
    let bob = cluster.device(1, BOB).await;
    let others = (0..ROOMS).filter(|number| !cluster.is_on(3, room(*number).as_u128())).count();
    assert_eq!(bob.counts().len(), others, "the other rooms don't wait");
    until(|| bob.counts() == right).await;
}

#[tokio::test(start_paused = true)]
async fn deleted_and_ephemeral_rooms_are_known_as_such_by_any_owner() {
    let mut cluster = Cluster::with_rooms(2).await;
    cluster.at(1).rooms.command(room(1), ANN, RoomCommand::Delete).await.unwrap();
    cluster.create(room(2), Durability::Ephemeral).await;
    cluster.say(room(2), json!({ "text": "passing" })).await;
    let told = cluster.first_counts(2).await;
    assert_eq!(told.keys().copied().collect::<Vec<_>>(), [room(0), room(2)]);
    assert_eq!(told, cluster.stored_counts().await);
    sleep(SETTLE).await;
    cluster.start(4).await;
    cluster.place(&[peer(4)]);
    sleep(SETTLE).await;
    assert_eq!(cluster.first_counts(2).await, Counts::from([(room(0), (1, 1)), (room(2), (0, 0))]));
}

#[tokio::test(start_paused = true)]
async fn an_ephemeral_room_that_has_moved_is_counted_anew_on_every_node() {
    let cluster = Cluster::of(3, ActorSettings::default()).await;
    cluster.place(&[peer(1)]);
    cluster.create(room(0), Durability::Ephemeral).await;
    let stays = cluster.device(3, BOB).await;
    for text in ["one", "two"] {
        cluster.say(room(0), json!({ "text": text })).await;
    }
    until(|| stays.counts()[&room(0)].0 >= 2).await;

    cluster.place(&[peer(2)]);
    assert_eq!(cluster.first_counts(2).await[&room(0)], (0, 0));
    assert_eq!(cluster.at(2).rooms.active(), 0, "its own node starts no actor");
    assert_eq!(cluster.first_counts(1).await[&room(0)], (0, 0));
    assert_eq!(cluster.at(2).rooms.active(), 1);

    cluster.say(room(0), json!({ "text": "three" })).await;
    sleep(SETTLE).await;
    assert_eq!(stays.counts()[&room(0)], (1, 0));
    for node in 1..=3 {
        assert_eq!(cluster.first_counts(node).await[&room(0)], (1, 0), "node {node}");
    }
}

#[tokio::test(start_paused = true)]
async fn what_retention_has_removed_is_not_unread() {
    let cluster = Cluster::with_rooms(1).await;
    cluster.place(&[peer(1)]);
    cluster.first_counts(2).await;
    for n in 1..=BUCKET_ROWS {
        cluster.at(1).rooms.post(room(0), draft(ANN, n, "more")).await.unwrap();
    }
    assert_eq!(cluster.first_counts(2).await[&room(0)].0, BUCKET_ROWS + 1);
    let policy = RetentionPolicy { max_entries: Some(1), max_age_days: None };
    cluster.net.store.set_retention_policy(room(0), Some(policy)).await.unwrap();
    cluster.at(1).rooms.retain(room(0)).await.unwrap();
    let left = cluster.net.store.heads(&[room(0)]).await.unwrap()[0] - BUCKET_ROWS;
    for _ in 0..2 {
        assert_eq!(cluster.first_counts(2).await[&room(0)].0, left);
    }
}

#[tokio::test(start_paused = true)]
async fn changes_that_a_failed_home_has_not_passed_on_reach_the_users_devices() {
    let mut cluster = Cluster::with_rooms(1).await;
    cluster.place(&[peer(3)]);
    cluster.place(&[peer(3)]); // so that no home has just moved
    let bob = cluster.device(1, BOB).await;
    cluster.at(2).users.own_state_changed(BOB, OwnChange::Settings);
    sleep(SETTLE).await;
    cluster.net.cut(peer(1), peer(3), Cut::Loses);
    let draft = DraftChanged { room: room(0), thread: None, version: None };
    cluster.at(2).users.draft_changed(BOB, &draft);
    cluster.at(2).users.own_state_changed(BOB, OwnChange::Settings);
    sleep(Duration::from_secs(1)).await;
    let heard = || (bob.sees.drafts.lock().unwrap().len(), bob.sees.changes.lock().unwrap().len());
    assert_eq!(heard(), (0, 1));

    cluster.crash(3);
    sleep(SETTLE).await;
    assert_eq!(heard(), (1, 3), "the earlier change is not repeated");
    // For the changes that the failed node has made itself.
    assert_eq!(bob.sees.changes.lock().unwrap().iter().filter(|changed| changed.all).count(), 1);
}
