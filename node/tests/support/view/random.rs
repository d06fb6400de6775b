//! After any changes, a view that was kept current has the items of a new snapshot.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use client::Rest;
use protocol::{RoomId, Seq, view::View};
use rookery_test_support::Random;
use serde_json::{Value, json};

use super::{Team, Viewer, attempt, call, everything, id, say};
use crate::support::PATIENCE;

const ROUNDS: usize = 8;
const CHANGES: usize = 15;
/// A view that has had no frame for this time is compared.
const QUIET: Duration = Duration::from_millis(400);

/// The first room is open, with a thread.
struct Changes<'a> {
    people: [&'a Rest; 3],
    /// Each with its entries that can be targets.
    rooms: Vec<(RoomId, Vec<Seq>)>,
    random: Random,
    done: Vec<String>,
}

impl Changes<'_> {
    /// Many are refused, such as edits of other people's messages.
    async fn make_one(&mut self) {
        let (ada, author, other) =
            (self.people[0], self.people[self.random.index(3)], self.people[1 + self.random.index(2)]);
        let place = self.random.index(self.rooms.len());
        let (room, known) = self.rooms[place].clone();
        let (seq, root) = (known[known.len() - 1 - self.random.index(known.len().min(6))], known[0]);
        let (text, to_ada) = (format!("Text {}", self.done.len()), json!({ "users": [id(ada)] }));
        let in_room = |request: &str| request.replace(' ', &format!(" /v1/rooms/{room}"));
        let entry = |kind: &str, target: Option<Seq>, body: Value| {
            (author, in_room("POST /entries"), json!({ "kind": kind, "target": target, "body": body }))
        };
        let is_on = self.random.once_in(2);
        let (person, request, body) = match self.random.index(27) {
            0 | 1 => entry("message", None, json!({ "text": text })),
            2 | 3 => entry("message", None, json!({ "text": text, "mentions": to_ada })),
            4 => entry("message", None, json!({ "text": text, "mentions": { "room": true } })),
            5 => entry("reply", Some(seq), json!({ "text": text })),
            6 | 7 => {
                entry("reply", Some(root), json!({ "text": text, "thread": true, "also_in_room": is_on }))
            }
            8 => entry("reply", Some(seq), json!({ "text": text, "thread": true, "mentions": to_ada })),
            9..=11 => entry("edit", Some(seq), json!({ "text": text })),
            12 | 13 => entry("deletion", Some(seq), json!({})),
            14 | 15 => {
                entry("reaction", Some(seq), json!({ "emoji": "👍", "remove": self.random.once_in(4) }))
            }
            16 => (ada, in_room("PUT /read"), json!({ "seq": seq })),
            17 | 18 => {
                (ada, in_room("PATCH /inbox"), json!({ if is_on { "done" } else { "unread" }: [seq] }))
            }
            19 => (ada, in_room(&format!("PUT /threads/{root}")), json!({ "read": seq })),
            20 => (ada, in_room(&format!("PUT /threads/{root}")), json!({ "following": is_on })),
            21 => {
                let method = if self.random.once_in(3) { "PUT" } else { "DELETE" };
                (ada, format!("{method} /v1/me/blocks/{}", id(other)), Value::Null)
            }
            22 => (author, "PATCH /v1/me".to_owned(), json!({ "display_name": text })),
            23 => (author, in_room("PATCH "), json!({ "topic": text })),
            24 => (ada, in_room("PUT /draft"), json!({ "body": { "text": text } })),
            25 if place > 0 => (author, in_room("POST /leave"), json!({})),
            _ => (author, in_room("POST /join"), json!({})),
        };
        let (status, answer) = attempt(person, &request, body.clone()).await;
        assert!(status < 500, "{request}: {answer}");
        if status < 300 {
            self.rooms[place].1.extend(answer["seq"].as_u64().filter(|_| request.ends_with("/entries")));
            self.done.push(format!("{}: {request} {body} -> {}", person.session().user.name, answer["seq"]));
        }
    }
}

/// The items of the snapshot that a view lacks, and those that it has too many. It may keep profiles and quotations.
fn differences(view: &View, snapshot: &View) -> Vec<String> {
    let may_stay = |key: &&String| key.starts_with("users/") || key.starts_with("quoted/");
    let keys =
        BTreeSet::from_iter(view.items.keys().filter(|key| !may_stay(key)).chain(snapshot.items.keys()));
    let differing =
        keys.into_iter().map(|key| (key, json!(view.items.get(key)), json!(snapshot.items.get(key))));
    differing
        .filter(|(_, kept, new)| kept != new)
        .map(|(key, kept, new)| format!("{key}\n kept {kept}\n new  {new}"))
        .collect()
}

pub(crate) async fn a_view_stays_equal_to_a_snapshot(team: Team, seed: u64) {
    let Team { ada, bob, eve, ada_elsewhere, room } = &team;
    let direct = call(eve, &format!("PUT /v1/direct/{}", id(ada)), Value::Null).await["id"].clone();
    let closed = eve.create_room("Shed").await.unwrap();
    ada.join(closed).await.unwrap();
    let mut rooms = Vec::new();
    for room in [*room, closed, serde_json::from_value(direct).unwrap()] {
        rooms.push((room, vec![say(ada, room, "First").await]));
    }
    let root = rooms[0].1[0];
    let connect = async |view: View| {
        let mut viewer = Viewer::resume(ada, everything(), view).await;
        viewer.open(*room, None).await;
        viewer.open(*room, Some(root)).await;
        viewer
    };
    let mut viewer = connect(View::default()).await;
    let mut changes =
        Changes { people: [ada_elsewhere, bob, eve], rooms, random: Random(seed), done: Vec::new() };
    for _ in 0..ROUNDS {
        let mut earlier = viewer.view.clone();
        for _ in 0..CHANGES {
            changes.make_one().await;
        }
        let began = Instant::now();
        loop {
            viewer.settle(QUIET).await;
            let (new, resumed) = tokio::join!(connect(View::default()), connect(earlier));
            let wrong =
                [differences(&viewer.view, &new.view), differences(&resumed.view, &new.view)].concat();
            if wrong.is_empty() {
                break;
            }
            assert!(
                began.elapsed() < PATIENCE / 4,
                "seed {seed}:\n{}\n{}",
                changes.done.join("\n"),
                wrong.join("\n")
            );
            earlier = resumed.view;
        }
    }
}
