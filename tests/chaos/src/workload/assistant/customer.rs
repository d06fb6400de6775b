//! A user of the assistant's backend, who has one room open and notes what it shows.

use std::{
    convert::Infallible,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use anyhow::{Context, Result};
use client::{Client, Rest, WaitError, rest::HttpMethod, streamed::UnfinishedMessages};
use data_encoding::BASE64URL_NOPAD;
use protocol::{Encoding, Entry, RoomId};
use ring::hmac;
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::time::{Instant, interval};

use super::{Assistant, BACKEND, patiently, promise::Shown};

/// Mean number of seconds after which a customer's connection breaks, besides the faults.
const CUT_EVERY: u64 = 20;

pub(super) struct Customer {
    pub(super) assistant: Arc<Assistant>,
    pub(super) room: usize,
    pub(super) id: RoomId,
    /// Among the room's members.
    pub(super) number: usize,
}

impl Customer {
    pub(super) fn name(room: usize, number: usize) -> String {
        format!("{room}-{number}")
    }

    /// Reads until it is dropped, with a new client whenever its token has expired.
    pub(super) async fn read(self, mut random: Random) -> Result<Infallible> {
        let (began, mut after) = (Instant::now(), 0);
        loop {
            let rest = patiently(|| self.sign_in()).await?;
            let client = Client::builder(rest).encoding(*random.pick(&Encoding::ALL)).streamed().start()?;
            let (mut events, mut entries) = (client.events(), client.entries(self.id, Some(after)));
            let (mut unfinished, mut seconds) =
                (UnfinishedMessages::default(), interval(Duration::from_secs(1)));
            loop {
                self.note(&unfinished);
                tokio::select! {
                    Some(event) = events.next() => unfinished.apply(&event, began.elapsed()),
                    entry = entries.wait_next() => {
                        if matches!(entry, Err(WaitError::Ended(_))) {
                            break;
                        }
                        let entry = entry.context("a customer of the assistant can't read on")?;
                        after = entry.seq;
                        self.assistant.state().rooms[self.room].readers[self.number].entries.push(entry);
                    }
                    _ = seconds.tick() => {
                        unfinished.expire(began.elapsed());
                        if random.once_in(CUT_EVERY) {
                            client.cut();
                        }
                    }
                }
            }
        }
    }

    pub(super) async fn log(&self) -> Result<Vec<Entry>> {
        patiently(|| async { self.sign_in().await?.log(self.id).await }).await
    }

    fn note(&self, unfinished: &UnfinishedMessages) {
        let shown = unfinished.of(self.id).iter().map(|one| Shown {
            question: one.message.reply_to.unwrap_or_default(),
            version: one.version,
            text: one.message.text.clone(),
        });
        self.assistant.state().rooms[self.room].show(self.number, shown.collect());
    }

    async fn sign_in(&self) -> Result<Rest> {
        let Assistant { anonymous, key, .. } = &*self.assistant;
        let (name, expiry) = (Self::name(self.room, self.number), UNIX_EPOCH.elapsed()?.as_secs() + 600);
        let parts = [
            json!({ "alg": "HS256" }),
            json!({ "iss": BACKEND, "aud": "rookery", "sub": name, "exp": expiry }),
        ];
        let signed = parts.map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
        let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.as_bytes()), signed.as_bytes());
        let request = json!({ "token": format!("{signed}.{}", BASE64URL_NOPAD.encode(signature.as_ref())) });
        let session: Value =
            anonymous.fetch(HttpMethod::POST, "/v1/sessions/external", Some(request)).await?;
        anonymous.sign_in_with_token(session["access_token"].as_str().context("no access token")?).await
    }
}
