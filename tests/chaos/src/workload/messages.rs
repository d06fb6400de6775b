//! Messages at times that are drawn beforehand. A message whose time has come is handed to its client whether or not earlier ones
//! were answered, so that a stall shows as latency and not as less load.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use client::record::Outcome;
use protocol::{Body, Kind, Seq, UserId};
use rookery_test_support::Random;
use serde_json::json;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep_until},
};

use super::{participant::Participant, recording::Rooms};

/// Own earlier messages that a client may still reply to, edit or delete.
const REMEMBERED: usize = 20;
/// Of the older ones, so many remain to be deleted, by then far back in the history.
const OLD: usize = 200;
/// Size of the text of every fiftieth message: enough of these fill the buffer of a client that reads slowly.
const LARGE: usize = 8_000;

/// Sends until the run is over.
pub(super) async fn send(
    participants: Arc<Vec<Participant>>,
    rooms: Arc<Rooms>,
    watchers: Vec<UserId>,
    rate: f64,
    mut random: Random,
    mut over: watch::Receiver<bool>,
) {
    let Some(first) = participants.first() else { return };
    let began = Instant::now();
    let offset = first.recorder.now();
    let mut said: Vec<VecDeque<(usize, usize)>> = participants.iter().map(|_| VecDeque::new()).collect();
    let (mut old, mut due) = (said.clone(), Duration::ZERO);
    let mut readers = JoinSet::new();
    loop {
        while readers.try_join_next().is_some() {}
        // Exponential intervals: arrivals do not know of each other.
        due += Duration::from_secs_f64(-(1.0 - random.fraction()).ln() / rate);
        tokio::select! {
            () = sleep_until(began + due) => {}
            _ = over.wait_for(|over| *over) => return,
        }
        let room = pick_room(&mut random, rooms.len());
        let members: Vec<usize> =
            (0..participants.len()).filter(|number| participants[*number].wanted().contains(&room)).collect();
        if members.is_empty() {
            continue;
        }
        let number = *random.pick(&members);
        let (participant, said, old) = (&participants[number], &mut said[number], &mut old[number]);
        let (kind, target) = match random.below(20) {
            0 => about(
                participant,
                if random.once_in(3) { old } else { said },
                room,
                Kind::Deletion,
                &mut random,
            ),
            1 | 2 => about(participant, said, room, Kind::Reply, &mut random),
            3 => about(participant, said, room, Kind::Edit, &mut random),
            _ => (Kind::Message, None),
        };
        let padding = if random.once_in(50) { "x".repeat(LARGE) } else { String::new() };
        let mut body = json!({ "text": format!("{:016x}{padding}", random.draw()) });
        match (&kind, random.below(20)) {
            (Kind::Message | Kind::Reply, 0 | 1) => {
                let users =
                    watchers.iter().copied().chain([participants[*random.pick(&members)].account.user()]);
                body["mentions"] = json!({ "users": [random.pick(&Vec::from_iter(users))] });
            }
            // The first user owns all rooms.
            (Kind::Message, 2 | 3) if participant.user == 0 => body["mentions"] = json!({ "room": true }),
            (Kind::Reply, 4..12) => body["thread"] = true.into(),
            (Kind::Deletion, _) => rooms.deleted(room, target),
            _ => {}
        }
        let body = Body::new(&body).expect("a short object is a valid body");
        let (is_message, deleted) = (kind == Kind::Message, target.filter(|_| kind == Kind::Deletion));
        let message = participant.send(rooms.id(room), kind, target, body, offset + due.as_micros() as u64);
        if let Some((deletion, target)) = message.zip(deleted) {
            let (participants, room) = (Arc::clone(&participants), rooms.id(room));
            readers.spawn(async move { participants[number].read_deleted(room, deletion, target).await });
        }
        if let Some(message) = message.filter(|_| is_message) {
            said.push_back((room, message));
            if said.len() > REMEMBERED {
                old.extend(said.pop_front().filter(|_| old.len() < OLD));
            }
        }
    }
}

/// The first room gets about as many messages as all others together, and so on: sizes of rooms follow Zipf's law.
fn pick_room(random: &mut Random, rooms: usize) -> usize {
    let total: f64 = (1..=rooms).map(|rank| 1.0 / rank as f64).sum();
    let mut left = random.fraction() * total;
    for room in 0..rooms {
        left -= 1.0 / (room + 1) as f64;
        if left < 0.0 {
            return room;
        }
    }
    rooms - 1
}

/// An entry about an own earlier one of this room; a message if there is none.
fn about(
    participant: &Participant,
    said: &VecDeque<(usize, usize)>,
    room: usize,
    kind: Kind,
    random: &mut Random,
) -> (Kind, Option<Seq>) {
    let own = said.iter().filter(|(said_in, _)| *said_in == room);
    let acked: Vec<Seq> = own
        .filter_map(|(_, message)| match participant.outcome(*message)? {
            Outcome::Acked(seq) => Some(seq),
            Outcome::Open | Outcome::Stored(_) | Outcome::Refused(_) | Outcome::Unknown => None,
        })
        .collect();
    if acked.is_empty() { (Kind::Message, None) } else { (kind, Some(*random.pick(&acked))) }
}
