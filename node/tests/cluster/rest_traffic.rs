//! People who use REST without a pause, through the load balancers of all nodes, and what they were answered.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use client::{Rest, rest::HttpMethod};
use protocol::RoomId;
use serde_json::{Value, json};
use store::rules::people::strangers::MAX_REQUESTS_OF_SENDER;
use tokio::{task::JoinHandle, time::Instant};

use crate::{support::CANARY, workload::Workload};

/// Between two requests of one person.
const PACE: Duration = Duration::from_millis(20);
/// In this round the invitation is accepted, and its room stays. The two then know each other, so the limit for strangers ends.
const ACCEPTED_ROUND: usize = MAX_REQUESTS_OF_SENDER / 2;

/// What one person has seen.
#[derive(Default)]
struct Person {
    /// Answers that were no success, or none at all.
    errors: Vec<String>,
    /// Messages that the server has answered as stored.
    stored: Vec<(RoomId, String)>,
    slowest: Duration,
}

/// Requests that go on until [`Self::finish`].
pub(crate) struct RestTraffic {
    stop: Arc<AtomicBool>,
    people: Vec<JoinHandle<Person>>,
}

impl RestTraffic {
    /// Lets one person on each node make requests.
    pub(crate) fn start(workload: &Workload) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let people = workload.users[..workload.rooms.len()].iter().enumerate().map(|(number, rest)| {
            let other = workload.users[(number + 1) % workload.users.len()].clone();
            let (rest, rooms, stop) = (rest.clone(), workload.rooms.clone(), Arc::clone(&stop));
            tokio::spawn(async move {
                let mut person = Person::default();
                for round in 0.. {
                    if stop.load(Ordering::Relaxed) {
                        break;
                    }
                    let text = format!("{CANARY} by REST {number} {round}");
                    person.write(&rest, rooms[round % rooms.len()], text).await;
                    person.change_members(&rest, &other, round).await;
                }
                person
            })
        });
        Self { people: people.collect(), stop }
    }

    /// Stops, checks that each stored message is in its room once, and returns all errors.
    #[expect(clippy::print_stdout, reason = "shown when the test fails")]
    pub(crate) async fn finish(self, reader: &Rest) -> Vec<String> {
        self.stop.store(true, Ordering::Relaxed);
        let mut people = Vec::new();
        for person in self.people {
            people.push(person.await.unwrap());
        }
        let mut logs: BTreeMap<RoomId, Vec<String>> = BTreeMap::new();
        for (room, text) in people.iter().flat_map(|person| &person.stored) {
            if !logs.contains_key(room) {
                let log = reader.log(*room).await.unwrap();
                let bodies = log.into_iter().filter_map(|entry| entry.body);
                logs.insert(*room, bodies.map(|body| body.as_json().to_owned()).collect());
            }
            let body = json!({ "text": text }).to_string();
            let count = logs[room].iter().filter(|stored| **stored == body).count();
            assert_eq!(count, 1, "{text:?} is in the log {count} times");
        }
        let stored: Vec<usize> = people.iter().map(|person| person.stored.len()).collect();
        let slowest = people.iter().map(|person| person.slowest).max().unwrap_or_default();
        println!("{stored:?} messages by REST; the slowest request took {slowest:?}");
        assert!(!stored.contains(&0), "somebody has sent nothing");
        people.into_iter().flat_map(|person| person.errors).collect()
    }
}

impl Person {
    async fn write(&mut self, rest: &Rest, room: RoomId, text: String) {
        let body = json!({ "kind": "message", "body": { "text": text } });
        if self.ask(rest, HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(body)).await.is_some()
        {
            self.stored.push((room, text));
        }
        self.ask(rest, HttpMethod::GET, &format!("/v1/rooms/{room}/entries"), None).await;
    }

    /// Creates a room and changes it.
    async fn change_members(&mut self, rest: &Rest, other: &Rest, round: usize) {
        let new = json!({ "name": format!("room {round}"), "visibility": "private" });
        let Some(room) = self.ask(rest, HttpMethod::POST, "/v1/rooms", Some(new)).await else { return };
        let room = format!("/v1/rooms/{}", room["id"].as_str().unwrap());
        let invitation = format!("{room}/members/{}/invite", other.session().user.id);
        self.ask(rest, HttpMethod::POST, &invitation, Some(json!({}))).await;
        self.ask(rest, HttpMethod::PATCH, &room, Some(json!({ "topic": "moving" }))).await;
        if round == ACCEPTED_ROUND {
            self.ask(other, HttpMethod::POST, &format!("{room}/join"), Some(json!({}))).await;
        } else {
            self.ask(rest, HttpMethod::DELETE, &room, None).await;
        }
    }

    /// The answer, if it is a success.
    async fn ask(
        &mut self,
        rest: &Rest,
        method: HttpMethod,
        path: &str,
        body: Option<Value>,
    ) -> Option<Value> {
        tokio::time::sleep(PACE).await;
        let (what, begun) = (format!("{method} {path}"), Instant::now());
        let answer = rest.call(method, path, body).await;
        self.slowest = self.slowest.max(begun.elapsed());
        match answer {
            Ok(answer) if (200..300).contains(&answer.status) => return Some(answer.body),
            Ok(answer) => self.errors.push(format!("{what}: {} {}", answer.status, answer.body)),
            Err(error) => self.errors.push(format!("{what}: {error:#}")),
        }
        None
    }
}
