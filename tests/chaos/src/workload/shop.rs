//! Two copies of a backend, which make each call at the same time. It has to take effect once. They also erase users, and never repeat
//! that request: an erasure that a fault has interrupted is left to the servers' job queue.

use std::{collections::BTreeMap, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use client::{
    Rest,
    rest::{Answer, HttpMethod},
};
use futures_util::future::join_all;
use protocol::Seq;
use serde_json::{Value, json};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout},
};

use super::{Access, account::entrance};
use crate::relay::RoutedRelay;

/// Between two orders.
const PACE: Duration = Duration::from_millis(300);
/// Between two attempts.
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// Longest wait for one response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(12);
/// Longest time for a call with all its repetitions.
const PATIENCE: Duration = Duration::from_secs(240);
/// Longest time for an erasure after the faults: the queue's longest wait between two attempts, and a lease.
const ERASURE_TIMEOUT: Duration = Duration::from_secs(11 * 60);
/// Orders that share a room.
const ROOM_ORDERS: usize = 10;
/// Erasures that begin just before a crash: enough that each server probably runs one.
const CRASH_ERASURES: usize = 6;

pub(crate) struct Shop {
    copies: [(Rest, Option<RoutedRelay>); 2],
    /// The index of an order is also the id of its customer, and of their message.
    orders: Vec<Order>,
}

struct Order {
    seq: Seq,
    erasure: Erasure,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Erasure {
    NotRequested,
    Confirmed,
    /// The request has failed, and may have begun the erasure.
    Unknown,
}

impl Shop {
    pub(crate) fn new(access: &Access, key: &str) -> Result<Self> {
        let copy = || entrance(access).map(|(server, relay)| (Rest::new(server).with_token(key), relay));
        Ok(Self { copies: [copy()?, copy()?], orders: Vec::new() })
    }

    /// Takes orders until the faults are over, and then checks them. Returns what was exercised.
    pub(crate) async fn run(mut self, mut over: watch::Receiver<bool>) -> Result<String> {
        while timeout(PACE, over.wait_for(|over| *over)).await.is_err() {
            let number = self.take_order().await?;
            if !number.is_multiple_of(2) {
                self.orders[number].erasure = self.erase(number).await;
            }
        }
        ensure!(!self.orders.is_empty(), "the backend has made no call");
        self.check().await
    }

    /// Takes some orders, erases their customers, and lets `crash` happen as soon as an erasure has begun.
    /// Without this timing, a crash would rarely interrupt an erasure.
    pub(crate) async fn erase_during(&mut self, crash: impl Future<Output = Result<()>>) -> Result<()> {
        let first = self.orders.len();
        for _ in 0..CRASH_ERASURES {
            self.take_order().await?;
        }
        let erasures = join_all((first..self.orders.len()).map(|number| self.erase(number)));
        let crash = async {
            let deadline = Instant::now() + RESPONSE_TIMEOUT;
            // Without a pause, because an erasure takes only as long as a few requests.
            while !self.is_erasing(first).await? && Instant::now() < deadline {}
            crash.await
        };
        let (erasures, crashed) = tokio::join!(erasures, crash);
        for (order, erasure) in self.orders[first..].iter_mut().zip(erasures) {
            order.erasure = erasure;
        }
        crashed
    }

    /// Checks all orders after the faults. Returns what was exercised.
    pub(crate) async fn check(&self) -> Result<String> {
        let mut interrupted = 0;
        for (number, order) in
            self.orders.iter().enumerate().filter(|(_, order)| order.erasure != Erasure::NotRequested)
        {
            interrupted +=
                usize::from(self.wait_for_erasure(number).await? && order.erasure == Erasure::Unknown);
        }
        for room in 0..self.orders.len().div_ceil(ROOM_ORDERS) {
            self.check_room(room).await?;
        }
        let orders = self.orders.len();
        Ok(format!(
            "{orders} users and messages were each created twice at once; {interrupted} erasures were finished after their request had failed"
        ))
    }

    /// Returns the order's number.
    async fn take_order(&mut self) -> Result<usize> {
        let number = self.orders.len();
        let (user, room) = (format!("users/{number}"), format!("rooms/{}", number / ROOM_ORDERS));
        self.put_twice(&user, json!({ "name": "Customer" }), "user_id").await?;
        self.put_twice(&room, json!({ "members": [number] }), "room_id").await?;
        let seq = self
            .put_twice(
                &format!("{room}/messages/{number}"),
                json!({ "from": number, "text": text_of(number) }),
                "seq",
            )
            .await?;
        self.orders.push(Order { seq: serde_json::from_value(seq)?, erasure: Erasure::NotRequested });
        Ok(number)
    }

    async fn erase(&self, number: usize) -> Erasure {
        match self.try_call(0, HttpMethod::DELETE, &format!("users/{number}"), None).await {
            Ok(answer) if answer.status == 204 => Erasure::Confirmed,
            _ => Erasure::Unknown,
        }
    }

    /// Returns this field of the response, which has to be the same for both copies.
    async fn put_twice(&self, path: &str, body: Value, field: &str) -> Result<Value> {
        let put = |copy| self.call(copy, HttpMethod::PUT, path, Some(&body), |answer| answer.status == 200);
        let (first, second) = tokio::try_join!(put(0), put(1))?;
        let (first, second) = (&first.body[field], &second.body[field]);
        ensure!(
            !first.is_null() && first == second,
            "PUT {path} has given {field} {first} to one copy, and {second} to the other"
        );
        Ok(first.clone())
    }

    /// `false` if the erasure has never begun.
    async fn wait_for_erasure(&self, number: usize) -> Result<bool> {
        let deadline = Instant::now() + ERASURE_TIMEOUT;
        while self.is_erasing(number).await? {
            if !self.texts(number / ROOM_ORDERS).await?.values().any(|text| *text == text_of(number)) {
                return Ok(true);
            }
            ensure!(
                self.orders[number].erasure == Erasure::Unknown,
                "customer {number} was reported as erased, but their message is there"
            );
            ensure!(
                Instant::now() < deadline,
                "the erasure of customer {number} has begun, but was never finished"
            );
            sleep(RETRY_DELAY).await;
        }
        ensure!(
            self.orders[number].erasure == Erasure::Unknown,
            "customer {number} was reported as erased, but still exists"
        );
        Ok(false)
    }

    async fn is_erasing(&self, number: usize) -> Result<bool> {
        let user = self
            .call(0, HttpMethod::GET, &format!("users/{number}"), None, |answer| {
                matches!(answer.status, 200 | 404)
            })
            .await?;
        Ok(user.status == 404 || user.body["disabled"] == true)
    }

    /// Each customer who is not erased has one message, where the response has said.
    async fn check_room(&self, room: usize) -> Result<()> {
        let mut expected = BTreeMap::new();
        for (number, order) in self.orders.iter().enumerate().skip(room * ROOM_ORDERS).take(ROOM_ORDERS) {
            if order.erasure == Erasure::NotRequested || !self.is_erasing(number).await? {
                expected.insert(order.seq, text_of(number));
            }
        }
        let found = self.texts(room).await?;
        ensure!(
            found == expected,
            "the backend's room {room} has the messages {found:?} instead of {expected:?}"
        );
        Ok(())
    }

    /// A room has fewer entries than a page.
    async fn texts(&self, room: usize) -> Result<BTreeMap<Seq, String>> {
        let page = self
            .call(0, HttpMethod::GET, &format!("rooms/{room}/entries"), None, |answer| answer.status == 200)
            .await?
            .body;
        let events = page["items"].as_array().context("a page has no items")?.iter();
        Ok(events
            .filter_map(|event| Some((event["seq"].as_u64()?, event["body"]["text"].as_str()?.to_owned())))
            .collect())
    }

    async fn call(
        &self,
        copy: usize,
        method: HttpMethod,
        path: &str,
        body: Option<&Value>,
        is_final: fn(&Answer) -> bool,
    ) -> Result<Answer> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.try_call(copy, method.clone(), path, body).await {
                Ok(answer) if is_final(&answer) => return Ok(answer),
                failure if Instant::now() > deadline => {
                    bail!("the backend's {method} {path} fails: {failure:?}")
                }
                _ => sleep(RETRY_DELAY).await,
            }
        }
    }

    async fn try_call(
        &self,
        copy: usize,
        method: HttpMethod,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Answer> {
        timeout(
            RESPONSE_TIMEOUT,
            self.copies[copy].0.call(method, &format!("/v1/backend/{path}"), body.cloned()),
        )
        .await?
    }
}

fn text_of(number: usize) -> String {
    format!("Where is order {number}?")
}
