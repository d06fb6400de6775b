//! Compares pages with the model, and a client that follows the live stream with pages.

use protocol::{
    Entry, Kind, Seq,
    client::HistoryFrom,
    timeline::{TimelineItem, TimelinePage, TimelineQuery},
};
use rookery_gateway::Gateway;
use serde_json::{Value, json};

use super::{
    model::{Model, whole_log},
    steps::History,
};
use crate::{rest_current::get, support::socket::SocketClient};

/// Random pages that each user reads in a round, besides a large one.
const PAGES: usize = 6;

fn random_query(history: &mut History<'_>) -> TimelineQuery {
    let seq = history.some_message() + history.below(3) as Seq - 1;
    let positions = [HistoryFrom::Before(seq), HistoryFrom::After(seq), HistoryFrom::Around(seq)];
    TimelineQuery {
        from: positions.get(history.below(4)).copied(),
        limit: 1 + history.below(8),
        thread: (history.below(3) == 0).then(|| history.some_message()),
        events: history.below(2) == 0,
        replies: history.below(3) == 0,
    }
}

fn everything() -> TimelineQuery {
    TimelineQuery { limit: 100, events: true, replies: true, ..TimelineQuery::default() }
}

pub(super) async fn check(history: &mut History<'_>) {
    for user in history.users.clone() {
        let queries: Vec<_> = (0..PAGES).map(|_| random_query(history)).chain([everything()]).collect();
        let log = whole_log(history, &user).await;
        for query in queries {
            let response = history.server.get(&query.path(history.room)).by(&user).send().await;
            let context = format!("seed {}, {}, {query:?}", history.seed, user.name);
            match &log {
                Err(status) => assert_eq!(response.status, *status, "{context}"),
                Ok(log) if query.thread.is_some_and(|root| !log.contains_key(&root)) => {
                    assert_eq!(response.status, 404, "{context}");
                }
                Ok(log) => compare(
                    response.expect(200).json(),
                    &Model::new(history, &user, log).page(query),
                    &context,
                ),
            }
        }
    }
}

fn compare(page: Value, expected: &Value, context: &str) {
    let items = page["items"].as_array().unwrap();
    for (item, expected) in items.iter().zip(expected["items"].as_array().unwrap()) {
        assert_eq!(item, expected, "{context}");
        assert!(page["users"].as_array().unwrap().iter().any(|user| user["id"] == item["from"]), "{context}");
    }
    for (field, expected) in expected.as_object().unwrap() {
        assert_eq!(&page[field], expected, "{context}: {field}");
    }
}

/// The client of the room's owner. It reads a page, and then applies the live stream as `docs/reference/protocol.md` says.
pub(super) struct Follower {
    socket: SocketClient,
    query: TimelineQuery,
    page: TimelinePage,
}

impl Follower {
    pub(super) async fn start(history: &mut History<'_>, gateway: &Gateway) -> Self {
        let query =
            TimelineQuery { from: Some(HistoryFrom::After(history.some_message() - 1)), ..everything() };
        let page = read(history, query).await;
        let mut socket = SocketClient::identified(gateway, &history.users[0].token).await;
        let TimelinePage { room, head, incarnation, .. } = page;
        socket
            .send_frame(
                json!({ "type": "open", "id": 1, "room": room, "after": head, "incarnation": incarnation }),
            )
            .await;
        socket.receive("opened").await;
        Self { socket, query, page }
    }

    /// Applies all new entries. At every fourth one, a new page must be the same.
    pub(super) async fn follow(&mut self, history: &History<'_>) {
        let head = history.head().await;
        while self.page.head < head {
            let frame = self.socket.receive("entries").await;
            for entry in serde_json::from_value::<Vec<Entry>>(frame["entries"].clone()).unwrap() {
                if entry.seq > self.page.head {
                    self.apply(history, entry).await;
                }
            }
        }
        if head.is_multiple_of(4) {
            let fresh = read(history, self.query).await;
            assert!(
                fresh.newer.is_some() || fresh.items.len() == self.page.items.len(),
                "seed {}",
                history.seed
            );
            for (held, fresh) in self.page.items.iter().zip(&fresh.items) {
                assert_eq!(without_key(held), without_key(fresh), "seed {} at {head}", history.seed);
            }
        }
    }

    async fn apply(&mut self, history: &History<'_>, entry: Entry) {
        let page = &mut self.page;
        assert_eq!(entry.seq, page.head + 1);
        page.head = entry.seq;
        page.items.iter_mut().for_each(|item| item.apply(&entry, history.users[0].id));
        let is_target =
            |item: &TimelineItem| Some(item.entry.seq) == entry.target && item.entry.kind == Kind::Message;
        match entry.kind {
            Kind::Deletion if !page.items.iter().any(is_target) => *page = read(history, self.query).await,
            Kind::Deletion | Kind::Edit | Kind::Reaction => {}
            _ => page.items.push(entry.into()),
        }
    }
}

async fn read(history: &History<'_>, query: TimelineQuery) -> TimelinePage {
    serde_json::from_value(get(history.server, &history.users[0], &query.path(history.room)).await).unwrap()
}

/// Live entries have no idempotency key.
fn without_key(item: &TimelineItem) -> Value {
    json!(TimelineItem { entry: Entry { writer: None, n: None, ..item.entry.clone() }, ..item.clone() })
}
