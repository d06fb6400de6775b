//! Three readers of the backend's feed get each new message, no old one, and one `gap` after a restore.
//!
//! The reader with its own cursor and the webhook are up to date at each step, so a restore leaves the own cursor beyond the end of the
//! feed. The stored cursor is one message behind, so each step meets an unread event.

use serde_json::{Value, json};

use crate::{
    accounts::{CUSTOMER, SHOP},
    installation::{Installation, text},
    receivers::FEED,
};

#[derive(Debug, Default, PartialEq, Eq)]
struct Received {
    texts: Vec<String>,
    gaps: usize,
}

impl Received {
    fn add(&mut self, batch: &Value) {
        let events = batch["events"].as_array().unwrap().iter();
        let messages = events.filter(|event| event["type"] == "message" && event["room"] == "desk");
        let messages = messages.filter(|event| event["body"]["streamed"].is_null());
        self.texts.extend(messages.map(|event| text(&event["body"]["text"])));
        self.gaps += usize::from(batch["gap"] == true);
    }
}

impl Installation {
    pub(crate) async fn check_feed(&mut self, was_restored: bool) {
        let new = self.marker("event");
        let previous = self.model.newest_event.replace(new.clone());
        let stored = self.read_stored_cursor().await;
        self.say(CUSTOMER, &self.rooms.desk, &new).await;

        let (mut own, mut webhook) = (Received::default(), Received::default());
        let mut cursor = self.feed_cursor.take();
        let check = async || {
            self.read_feed(&mut cursor, &mut own).await;
            for batch in self.receivers.take(FEED) {
                // Delivery is at least once: a stop or a backup may come before the server has recorded its last delivery.
                if previous.as_ref().is_some_and(|previous| batch.to_string().contains(previous))
                    && !was_restored
                {
                    webhook.add(&json!({ "events": batch["events"] }));
                } else {
                    webhook.add(&batch);
                }
            }
            let has_arrived = own.texts.contains(&new) && webhook.texts.contains(&new);
            Vec::from_iter((!has_arrived).then(|| format!("{new} does not reach all readers of the feed")))
        };
        self.violations.eventually(check).await;
        self.feed_cursor = cursor;
        webhook.texts.retain(|text| Some(text) != previous.as_ref());

        for (reader, received, text) in [
            ("stored cursor", stored, previous),
            ("own cursor", own, Some(new.clone())),
            ("webhook", webhook, Some(new)),
        ] {
            let expected = Received { texts: Vec::from_iter(text), gaps: was_restored.into() };
            if received != expected {
                self.violations.add(format!("the backend's {reader}: {received:?} instead of {expected:?}"));
            }
        }
    }

    async fn read_stored_cursor(&self) -> Received {
        let stored = self.ask(SHOP, "GET /v1/backend/cursors/default").await;
        let (mut cursor, mut received) = (stored["cursor"].as_str().map(str::to_owned), Received::default());
        self.read_feed(&mut cursor, &mut received).await;
        self.send(SHOP, "PUT /v1/backend/cursors/default", json!({ "cursor": cursor })).await;
        received
    }

    /// Reads to the end of the feed.
    async fn read_feed(&self, cursor: &mut Option<String>, received: &mut Received) {
        loop {
            let query = cursor.as_ref().map(|cursor| format!("?after={cursor}")).unwrap_or_default();
            let batch = self.ask(SHOP, &format!("GET /v1/backend/feed{query}")).await;
            received.add(&batch);
            if cursor.replace(text(&batch["cursor"])) == *cursor {
                return;
            }
        }
    }
}
