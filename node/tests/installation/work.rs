//! After each step, every kind of account can go on working.

use protocol::{Encoding, ServerFrame, client::Resume};
use serde_json::json;

use crate::{
    accounts::{BOT, CUSTOMER, USERS},
    encrypted,
    installation::{Call, Installation},
    support::{frame_that, socket},
};

impl Installation {
    pub(crate) async fn work(&mut self, was_restored: bool) {
        for name in USERS.into_iter().chain([CUSTOMER]) {
            if let Err(reason) = self.renew_session(name).await {
                self.violations.add(format!("{name} can't sign in: {reason}"));
            }
        }
        self.ask("ann", "POST /v1/tickets").await;
        // First, so that new entries have taken the sequence numbers that a restore has lost.
        self.write_in_lobby().await;
        self.check_lobby().await;
        self.resume_socket(was_restored).await;
        self.finish_and_begin_answers().await;
        self.check_feed(was_restored).await;
        encrypted::check_conversation(self).await;
    }

    async fn write_in_lobby(&mut self) {
        for name in USERS.into_iter().chain([BOT]) {
            let text = self.marker(name);
            let entry = json!({ "kind": "message", "body": { "text": text }, "writer": self.random.writer(), "n": 1 });
            let call = Call::new(name, &format!("POST /v1/rooms/{}/entries", self.rooms.lobby)).with(entry);
            if self.check_call(&call).await.is_some() {
                self.model.lobby.push(text);
            }
        }
    }

    async fn check_lobby(&self) {
        let log = self.sessions["gus"].log(self.rooms.lobby.parse().unwrap()).await.unwrap();
        let texts: Vec<_> =
            log.iter().filter_map(|entry| json!(entry.body)["text"].as_str().map(str::to_owned)).collect();
        if texts != self.model.lobby {
            self.violations.add(format!("the lobby has {texts:?} instead of {:?}", self.model.lobby));
        }
        let newest = self.model.lobby.last().unwrap();
        let check = async || {
            let has_arrived =
                self.receivers.take("/lobby").iter().any(|event| event.to_string().contains(newest));
            Vec::from_iter((!has_arrived).then(|| "the outgoing webhook gets no new messages".to_owned()))
        };
        self.violations.eventually(check).await;
    }

    async fn resume_socket(&mut self, was_restored: bool) {
        let position = self.socket_position.take().unwrap_or(Resume {
            after: 0,
            open: true,
            incarnation: None,
            check: None,
        });
        let resume = [(self.rooms.lobby.parse().unwrap(), position)].into();
        let (mut socket, _) = socket(&self.sessions["ann"], Encoding::Json, resume).await;
        let mut was_reset = false;
        let opened = frame_that(&mut socket, |frame| {
            was_reset |= matches!(frame, ServerFrame::Reset(_));
            if let ServerFrame::Opened(opened) = frame { Some(opened) } else { None }
        })
        .await;
        if was_reset != was_restored {
            self.violations
                .add(format!("a resumed socket gets {} reset", if was_reset { "a" } else { "no" }));
        }
        self.socket_position = Some(Resume {
            after: opened.head,
            open: true,
            incarnation: Some(opened.incarnation),
            check: None,
        });
    }
}
