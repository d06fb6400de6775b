//! The users, rooms and credentials that the operations have created. It has no model of their rights: those are observed.

use std::collections::BTreeMap;

use client::Rest;
use serde_json::{Value, json};

use crate::{
    installation::{ANONYMOUS, Installation, call_as, text},
    support::programs::customer_token,
};

/// The administrator of the server, whom no operation is about.
pub(super) const ADMINISTRATOR: &str = "olga";

#[derive(Clone, Default)]
pub(super) struct Item {
    /// The first one says what it is. The table of operations chooses by any of them.
    pub(super) kinds: Vec<String>,
    pub(super) id: String,
    /// Of a room or a message: a word that only its readers see.
    pub(super) name: String,
    /// The room that it is, or belongs to.
    pub(super) room: String,
    /// The user that it is; the bot of a token, a webhook or a command; the user of a reset link; or else its creator.
    pub(super) user: String,
    /// All passwords, tokens or secrets that it has had; or the path of its receiver.
    pub(super) secrets: Vec<String>,
    pub(super) recovery_code: Option<String>,
}

impl Item {
    pub(super) fn kind(&self) -> &str {
        &self.kinds[0]
    }

    pub(super) fn is_person(&self) -> bool {
        matches!(self.kind(), "person" | "linked_user" | "customer")
    }

    pub(super) fn is_room(&self) -> bool {
        matches!(self.kind(), "named_room" | "conversation" | "order")
    }

    pub(super) fn secret(&self) -> &str {
        self.secrets.last().map_or("", String::as_str)
    }
}

pub(super) struct World {
    pub(super) site: Installation,
    /// In the order of their creation.
    pub(super) items: Vec<Item>,
    /// By index of the person. `None` if their last sign-in was refused.
    pub(super) sessions: BTreeMap<usize, Option<Rest>>,
}

impl World {
    pub(super) fn indexes(&self, is_chosen: impl Fn(&Item) -> bool) -> Vec<usize> {
        (0..self.items.len()).filter(|index| is_chosen(&self.items[*index])).collect()
    }

    pub(super) fn of_kind(&self, kind: &str) -> Vec<usize> {
        self.indexes(|item| item.kinds.iter().any(|one| one == kind))
    }

    /// Such a session needs no password for sensitive actions.
    pub(super) async fn sign_in_administrator(&mut self) {
        let link = text(&self.site.admin(&format!("sign-in-link {ADMINISTRATOR}")).unwrap()["url"]);
        let body = json!({ "token": link.rsplit('/').next() });
        let session = self.site.send(ANONYMOUS, "POST /v1/sessions/token", body).await;
        self.site.sessions.insert(ADMINISTRATOR.to_owned(), self.site.session_from(session));
    }

    /// The session of a person, who signs in if they have not tried that since it ended.
    pub(super) async fn session(&mut self, person: usize) -> Option<Rest> {
        if !self.sessions.contains_key(&person) {
            let password = self.items[person].secret().to_owned();
            let session = self.sign_in(person, &password).await.map(|(session, _)| session);
            self.sessions.insert(person, session);
        }
        self.sessions[&person].clone()
    }

    /// A new session, and whether that has needed a second factor.
    pub(super) async fn sign_in(&mut self, person: usize, password: &str) -> Option<(Rest, bool)> {
        let (site, Item { name, id, recovery_code, .. }) = (&self.site, &self.items[person]);
        let (path, mut body) = match self.items[person].kind() {
            "linked_user" => ("/v1/sessions/sso", site.provider.authorize("sue", None, &site.server).await),
            "customer" => ("/v1/sessions/external", json!({ "token": customer_token(&site.api_key, name) })),
            _ => ("/v1/sessions", json!({ "name": name, "password": password })),
        };
        let mut answer = site.post_from_new_network(path, &body).await;
        let needs_code = answer.body["second_factor"].is_object() && recovery_code.is_some();
        if needs_code {
            body["code"] = json!(recovery_code);
            answer = site.post_from_new_network(path, &body).await;
        }
        if answer.body["user"]["id"] != **id {
            return None;
        }
        let session = site.session_from(answer.body);
        if needs_code {
            let codes =
                call_as(&session, "POST /v1/me/recovery-codes", &json!({ "password": password })).await;
            self.items[person].recovery_code = Some(text(&codes.body["recovery_codes"][0]));
        }
        Some((session, needs_code))
    }
}

/// The body of a successful response. A failure of the server must not pass for a refusal.
pub(super) async fn response(by: &Rest, request: &str, body: Value) -> Option<Value> {
    let answer = call_as(by, request, &body).await;
    assert!(answer.status < 500, "{request}: {}", answer.body);
    (answer.status < 300).then_some(answer.body)
}

pub(super) fn message(text: &str) -> Value {
    json!({ "kind": "message", "body": { "text": text } })
}
