//! A small client with a view. It gives each message a key, sends without waiting, and repeats what a connection has left unanswered.
//!
//! It opens no room, so its user has been shown only what they have marked as read.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use anyhow::{Result, bail};
use client::{
    net::{Received, Socket},
    record::Fingerprint,
};
use protocol::{Body, ClientFrame, Kind, ServerFrame, client::Send, view::ViewRequest};
use rookery_test_support::Random;
use serde_json::json;
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout, timeout_at},
};

use super::{account::Account, recording::Rooms};
use crate::history::{ClientEvent, Recorder, SentMessage, SentOutcome};

/// The time between two bursts, and their size.
const PACE: Duration = Duration::from_secs(1);
const BURST: usize = 3;
/// No burst begins while so many messages wait.
const MAX_WAITING: usize = 12;
/// A connection is given up if it takes so long to connect, or to answer the next message.
const SILENCE: Duration = Duration::from_secs(4);
/// Between two connections.
const AGAIN: Duration = Duration::from_millis(200);
/// Longest wait for the last answers.
const PATIENCE: Duration = Duration::from_secs(60);

pub(super) struct KeyedSender {
    account: Account,
    rooms: Arc<Rooms>,
    recorder: Recorder,
    random: Random,
    waiting: VecDeque<(ClientFrame, SentMessage)>,
}

impl KeyedSender {
    /// The user is in all rooms that are not direct.
    pub(super) fn new(account: Account, rooms: Arc<Rooms>, recorder: Recorder, random: &mut Random) -> Self {
        Self { account, rooms, recorder, random: random.fork(), waiting: VecDeque::new() }
    }

    pub(super) async fn run(mut self, over: watch::Receiver<bool>) {
        let too_late = async {
            _ = over.clone().wait_for(|over| *over).await;
            sleep(PATIENCE).await;
        };
        let reconnect = async {
            while self.connect(&over).await.is_err() {
                sleep(AGAIN).await;
            }
        };
        tokio::select! {
            () = too_late => {}
            () = reconnect => {}
        }
        self.waiting.into_iter().for_each(|(_, message)| self.recorder.record(ClientEvent::Message(message)));
    }

    /// Uses one connection until the run is over and everything is answered.
    async fn connect(&mut self, over: &watch::Receiver<bool>) -> Result<()> {
        let view = ViewRequest { rooms: self.rooms.len(), inbox: 10, ..ViewRequest::default() };
        let mut socket = timeout(SILENCE, self.account.view_socket(view)).await??;
        self.recorder.record(ClientEvent::Connected { server: self.account.last_server() });
        let result = self.send_all(&mut socket, over).await;
        self.recorder.record(ClientEvent::Lost { code: None });
        result
    }

    async fn send_all(&mut self, socket: &mut Socket, over: &watch::Receiver<bool>) -> Result<()> {
        for (frame, _) in &self.waiting {
            socket.send(frame).await?;
        }
        let mut answered_at = Instant::now();
        while !*over.borrow() || !self.waiting.is_empty() {
            if self.waiting.is_empty() {
                answered_at = Instant::now();
            } else if answered_at.elapsed() > SILENCE {
                bail!("no answer");
            }
            if !*over.borrow() && self.waiting.len() < MAX_WAITING {
                self.send_burst(socket).await?;
            }
            let next_burst = Instant::now() + PACE;
            while let Ok(received) = timeout_at(next_burst, socket.receive()).await {
                match received {
                    Received::Frame(frame) if self.settle(&frame) => answered_at = Instant::now(),
                    Received::Frame(_) | Received::Alive => {}
                    Received::End(_) | Received::Unreadable(_) => bail!("the connection has ended"),
                }
            }
        }
        Ok(())
    }

    async fn send_burst(&mut self, socket: &mut Socket) -> Result<()> {
        let open = Vec::from_iter((0..self.rooms.len()).filter(|room| !self.rooms.is_direct(*room)));
        let room = *self.random.pick(&open);
        for _ in 0..BURST {
            let (writer, kind, due) = (self.random.writer(), Kind::Message, self.recorder.now());
            let body = Body::new(&json!({ "text": format!("keyed {writer}"), "shown": 0 }))?;
            let Fingerprint(print) = Fingerprint::of(self.account.user(), &kind, None, &body);
            let (id, traceparent) = (self.rooms.id(room), None);
            let send = Send {
                room: id,
                writer,
                n: 1,
                kind,
                target: None,
                body,
                traceparent,
                seen: None,
                is_keyed: true,
            };
            let message = SentMessage {
                room,
                writer,
                n: 1,
                print,
                due,
                sent: Some(due),
                settled: None,
                outcome: SentOutcome::Open,
            };
            socket.send(&self.waiting.push_back_mut((ClientFrame::Send(send), message)).0).await?;
        }
        Ok(())
    }

    /// Whether the frame answers the oldest message. The server refuses none of them, and answers in order.
    fn settle(&mut self, frame: &ServerFrame) -> bool {
        let ServerFrame::Ack(ack) = frame else { return false };
        let Some((_, message)) = self.waiting.pop_front_if(|(_, message)| message.writer == ack.writer)
        else {
            return false;
        };
        let (room, seq, settled) = (message.room, ack.seq, Some(self.recorder.now()));
        self.recorder.record(ClientEvent::Acked { room, writer: ack.writer, n: 1, seq, at: ack.at });
        self.recorder.record(ClientEvent::Keyed { room, seq });
        self.recorder.record(ClientEvent::Message(SentMessage {
            settled,
            outcome: SentOutcome::Acked(seq),
            ..message
        }));
        true
    }
}
