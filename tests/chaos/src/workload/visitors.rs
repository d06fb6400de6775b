//! Users and rooms that come and go, so that anything which a server keeps for each of them adds up.
//!
//! In a visit, new users register, connect, chat in a new room and in a direct conversation, and never return.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::{Client, record::Outcome, rest::HttpMethod};
use protocol::{
    Body, ClientFrame, Kind, RoomId, Seq,
    client::{Read, Typing, Watch},
};
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{Access, account::Account};

/// Between the beginnings of two visits.
const PACE: Duration = Duration::from_secs(2);
/// Users of one visit.
const USERS: usize = 3;
/// Longest time for which they stay connected after their messages, in milliseconds.
const STAY_MS: u64 = 30_000;
/// Longest time of a visit. With [`PACE`], it bounds the number of simultaneous visits.
const PATIENCE: Duration = Duration::from_secs(180);

/// Begins visits for this long, and waits for their end. Returns what was exercised.
pub(crate) async fn run(access: Access, mut random: Random, time: Duration) -> Result<String> {
    let (began, count) = (Instant::now(), time.div_duration_f64(PACE) as u32);
    let mut visits = JoinSet::new();
    for number in 0..count {
        sleep_until(began + PACE * number).await;
        visits.spawn(timeout(PATIENCE, visit(access.clone(), number, random.fork())));
    }
    let outcomes = visits.join_all().await.into_iter();
    let failures =
        Vec::from_iter(outcomes.filter_map(|outcome| outcome.context("timed out").flatten().err()));
    if let Some(first) = failures.first() {
        bail!("{} of {count} visits have failed; the first: {first:#}", failures.len());
    }
    Ok(format!("{} users and {} rooms came and went", count as usize * USERS, count * 2))
}

struct Visitor {
    account: Account,
    client: Client,
}

async fn visit(access: Access, number: u32, mut random: Random) -> Result<()> {
    let mut visitors = Vec::new();
    for index in 0..USERS {
        let account = Account::register(&access, &format!("visitor-{number}-{index}")).await?;
        let client = account.connect(&mut random);
        visitors.push(Visitor { account, client });
    }
    let (host, guests) = visitors.split_first().context("a visit has users")?;
    let room = host.account.create_room(&format!("visit {number}")).await?;
    for guest in guests {
        guest.account.join(room).await?;
    }
    chat(&visitors, room).await?;
    let direct = host.call(HttpMethod::PUT, &format!("/v1/direct/{}", guests[0].account.user())).await?;
    host.say(serde_json::from_value(direct["id"].clone())?, json!({ "text": "Hello" })).await?;

    sleep(Duration::from_millis(random.below(STAY_MS))).await;
    // Otherwise the users only disconnect, and the room becomes idle.
    if random.once_in(2) {
        guests[0].call(HttpMethod::POST, &format!("/v1/rooms/{room}/leave")).await?;
        guests[1].call(HttpMethod::DELETE, "/v1/sessions/current").await?;
        host.call(HttpMethod::DELETE, &format!("/v1/rooms/{room}")).await?;
    }
    Ok(())
}

/// Each visitor mentions all of them, and all read that.
async fn chat(visitors: &[Visitor], room: RoomId) -> Result<()> {
    let users = Vec::from_iter(visitors.iter().map(|visitor| visitor.account.user()));
    for Visitor { client, .. } in visitors {
        client.open(room);
        client.wait_live(room).await?;
        client.request(ClientFrame::Watch(Watch { users: users.clone() }));
        client.request(ClientFrame::Typing(Typing { room }));
    }
    for speaker in visitors {
        let seq = speaker.say(room, json!({ "text": "Hello", "mentions": { "users": users } })).await?;
        for Visitor { client, .. } in visitors {
            client.wait_caught_up(room, seq).await?;
            client.request(ClientFrame::Read(Read { room, seq, thread: None }));
        }
    }
    Ok(())
}

impl Visitor {
    async fn say(&self, room: RoomId, body: Value) -> Result<Seq> {
        let message = self.client.send(room, Kind::Message, None, Body::new(&body)?).await?;
        match self.client.wait_answered(message).await? {
            Outcome::Acked(seq) | Outcome::Stored(Some(seq)) => Ok(seq),
            other => bail!("a message has the outcome {other:?}"),
        }
    }

    async fn call(&self, method: HttpMethod, path: &str) -> Result<Value> {
        let answer = self.account.call(method.clone(), path, None).await?;
        ensure!(answer.status < 300, "{method} {path}: {}", answer.body);
        Ok(answer.body)
    }
}
