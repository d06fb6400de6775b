//! An encrypted room in the same storm, with pauses of nodes, too. Its members commit, send, lose devices and are removed, each by
//! what they read a moment ago. The log has to be one that a single owner would have written, and every answer true.

use std::{collections::BTreeMap, sync::Arc};

use protocol::{
    Body, ErrorCode, Kind, RoomId, Seq, UserId, WriterId,
    encryption::{COMMIT, CommitEntry, KEYS_CHANGED, SealedBody},
    entry::{Durability, Membership, MembershipChange, Visibility},
};
use serde_json::json;
use store::{Members, traits::log::Row};
use tokio::{
    task::JoinSet,
    time::{Duration, sleep},
};

use super::{NODES, STEPS, Storm};
use crate::{
    Rooms,
    messages::{NewEntry, NewRoom, RoomCommand},
    session::Refusal,
    test_support::{ANN, BOB, draft, public_room},
};

const VAULT: RoomId = RoomId::from_u128(8);

/// A commit or a message, by the id of the one or the writer of the other.
struct Attempt {
    id: u64,
    /// The log up to here was known to its sender.
    read_upto: Seq,
    answer: Result<(), Refusal>,
}

#[derive(Clone, Copy)]
enum Action {
    Commit,
    Seal,
    WriteInTheClear,
}

/// Reads the room now, and acts after the delay.
async fn attempt(
    storm: &Storm,
    rooms: Rooms,
    (action, user, id): (Action, UserId, u64),
    delay: Duration,
) -> impl Future<Output = Option<Attempt>> + use<> {
    let room = storm.cluster.net.store.room(VAULT).await.unwrap().unwrap();
    async move {
        sleep(delay).await;
        let (number, read_upto) = (room.commits(), room.applied_seq);
        let plain = NewEntry { writer: WriterId::from_u128(id.into()), ..draft(user, 1, "in the clear") };
        let answer = match action {
            Action::Commit => {
                let (key, needs_commit) = (id.to_string(), user == BOB && id.is_multiple_of(2));
                let entry =
                    CommitEntry { number: number + 1, key, id, needs_commit, ..CommitEntry::default() };
                rooms
                    .command(VAULT, user, RoomCommand::Commit { entry, checked_upto: read_upto })
                    .await
                    .map(drop)
            }
            Action::Seal => {
                let body = json!({ "sealed": "AAAA", "commit": number, "key": room.encryption?.key });
                rooms.post(VAULT, NewEntry { body: Body::new(&body).unwrap(), ..plain }).await.map(drop)
            }
            Action::WriteInTheClear => rooms.post(VAULT, plain).await.map(drop),
        };
        Some(Attempt { id, read_upto, answer })
    }
}

async fn act(storm: &mut Storm, id: u64, running: &mut JoinSet<Option<Attempt>>) {
    let (peer, node) = &storm.cluster.nodes[storm.random.index(NODES as usize)];
    let (peer, rooms, user) = (*peer, node.rooms.clone(), [ANN, BOB][storm.random.index(2)]);
    let delay = Duration::from_millis(storm.random.below(10));
    let commands = match storm.random.index(40) {
        choice @ 0..=15 => {
            let action = [Action::Commit, Action::Seal, Action::Seal, Action::WriteInTheClear][choice % 4];
            return drop(running.spawn(attempt(storm, rooms, (action, user, id), delay).await));
        }
        16 => vec![(user, RoomCommand::KeysChanged)],
        17 => vec![(ANN, RoomCommand::Kick(BOB))],
        18 | 19 => vec![(ANN, RoomCommand::Invite(BOB)), (BOB, RoomCommand::Join { invite: None })],
        20 => {
            let net = Arc::clone(&storm.cluster.net);
            net.pause(peer);
            return drop(running.spawn(async move {
                sleep(delay * 20).await;
                net.resume(peer);
                None
            }));
        }
        _ => return,
    };
    running.spawn(async move {
        for (by, command) in commands {
            rooms.command(VAULT, by, command).await.ok()?;
        }
        None
    });
}

fn check(log: &[Row], attempts: &[Attempt]) {
    let (mut newest, mut committed, mut outdated, mut stored) = (None::<(u64, String)>, 0, 0, Vec::new());
    for row in log {
        let body = row.body.as_ref().unwrap();
        let is_kick = body.parse().is_ok_and(|entry: MembershipChange| entry.change == Membership::Kicked);
        if is_kick || row.kind.as_str() == KEYS_CHANGED {
            outdated = row.seq;
        } else if row.kind.as_str() == COMMIT {
            let CommitEntry { number, key, id, needs_commit, .. } = body.parse().unwrap();
            assert_eq!(number, newest.map_or(1, |(last, _)| last + 1), "commits count without gaps");
            let read_upto = attempts.iter().find(|attempt| attempt.id == id).unwrap().read_upto;
            // Before the first commit, a removal does not count once the person is invited again.
            assert!(number == 1 || outdated <= read_upto, "commit {number} has missed entry {outdated}");
            (newest, committed) = (Some((number, key)), row.seq);
            outdated = if needs_commit { row.seq } else { outdated };
            stored.push(u128::from(id));
        } else if row.kind == Kind::Message {
            assert_eq!(SealedBody::of(body).map(|body| (body.commit, body.key)), newest, "entry {}", row.seq);
            assert!(newest.is_none() || outdated < committed, "entry {} has an outdated key", row.seq);
            stored.push(row.writer.as_u128());
        }
    }
    for Attempt { id, answer, .. } in attempts {
        let times = stored.iter().filter(|stored| **stored == u128::from(*id)).count();
        match answer {
            Ok(()) => assert_eq!(times, 1, "{id} was accepted"),
            Err(refusal) => assert!(times <= usize::from(!refusal.definite), "{id}: {refusal:?}"),
        }
    }
}

async fn run(seed: u64) -> Vec<Attempt> {
    let mut storm = Storm::new(seed).await;
    let vault = NewRoom { room: VAULT, visibility: Visibility::Private, ..public_room(Durability::Durable) };
    storm.cluster.nodes[0].1.rooms.create(vault).await.unwrap();
    storm.cluster.net.slow_down(seed, 0..4);
    let (mut running, mut ids) = (JoinSet::new(), 1..);
    for id in ids.by_ref().take(STEPS) {
        storm.step().await;
        act(&mut storm, id, &mut running).await;
    }
    storm.settle().await;
    let mut attempts: Vec<Attempt> = running.join_all().await.into_iter().flatten().collect();
    for (action, id) in [Action::Commit, Action::Seal].into_iter().zip(ids) {
        let rooms = storm.cluster.nodes[0].1.rooms.clone();
        let last = attempt(&storm, rooms, (action, ANN, id), Duration::ZERO).await.await.unwrap();
        assert_eq!(last.answer, Ok(()), "the room goes on");
        attempts.push(last);
    }
    check(&storm.cluster.net.log(VAULT).await, &attempts);
    attempts
}

fn run_all(seeds: std::ops::Range<u64>) {
    let mut refusals = BTreeMap::<&str, usize>::new();
    for seed in seeds {
        let attempts = std::panic::catch_unwind(|| super::paused_runtime().block_on(run(seed)));
        for attempt in attempts.unwrap_or_else(|_| panic!("seed {seed} fails")) {
            *refusals
                .entry(attempt.answer.map_or_else(|refusal| refusal.code.as_str(), |()| ""))
                .or_default() += 1;
        }
    }
    for code in [ErrorCode::Conflict, ErrorCode::StaleKeys, ErrorCode::Encrypted, ErrorCode::NotAMember] {
        assert!(refusals.contains_key(code.as_str()), "{refusals:?}");
    }
}

#[test]
fn only_the_newest_key_seals_and_no_commit_misses_a_removal() {
    run_all(0..30);
}

#[test]
#[ignore = "takes minutes: make test-encryption"]
fn only_the_newest_key_seals_with_many_seeds() {
    run_all(30..2_030);
}
