//! The kinds of account, and how each signs in.

use client::Rest;
use protocol::DeviceId;
use serde_json::{Value, json};

use crate::{
    installation::{ANONYMOUS, Installation, text},
    support::{PASSWORD, keys::transport, programs::customer_token},
};

/// An administrator, a member, a guest, a user of the identity provider, and one with a second factor.
pub(crate) const USERS: [&str; 5] = ["olga", "ann", "gus", "sue", "mia"];
/// A bot of `ann`.
pub(crate) const BOT: &str = "helper";
/// The backend.
pub(crate) const SHOP: &str = "shop";
/// A user of the backend.
pub(crate) const CUSTOMER: &str = "customer";

#[derive(Clone)]
pub(crate) enum Login {
    Password,
    SecondFactor { recovery_code: String },
    Provider,
    Backend,
}

impl Installation {
    pub(crate) fn id(&self, name: &str) -> String {
        self.sessions[name].session().user.id.to_string()
    }

    /// Creates an account with a password. `fields` are added to the request.
    pub(crate) async fn register(&mut self, name: &str, mut fields: Value) {
        (fields["name"], fields["password"]) = (name.into(), PASSWORD.into());
        let session = self.send(ANONYMOUS, "POST /v1/accounts", fields).await;
        self.sessions.insert(name.to_owned(), self.session_from(session));
        self.model.logins.insert(name.to_owned(), Login::Password);
    }

    /// Creates an account by its first sign-in through the provider or the backend.
    pub(crate) async fn admit(&mut self, name: &str, login: Login) {
        if matches!(login, Login::Provider) {
            self.provider.add_account(name).await;
        }
        self.model.logins.insert(name.to_owned(), login);
        let session = self.sign_in(name, &[]).await.unwrap();
        self.sessions.insert(name.to_owned(), session);
    }

    /// Creates a bot with a token, and returns the bot's id.
    pub(crate) async fn create_bot(&mut self, owner: &str, name: &str, room: &str) -> String {
        let bot = text(&self.send(owner, "POST /v1/bots", json!({ "name": name })).await["id"]);
        self.ask(owner, &format!("PUT /v1/bots/{bot}/rooms/{room}")).await;
        self.create_bot_token(owner, &bot, name).await;
        bot
    }

    /// Creates a token for the caller `name`, and returns the token's id.
    pub(crate) async fn create_bot_token(&mut self, owner: &str, bot: &str, name: &str) -> String {
        let scopes = json!({ "scopes": ["read", "write", "files"] });
        let token = self.send(owner, &format!("POST /v1/bots/{bot}/tokens"), scopes).await;
        let session = json!({ "user": { "id": bot, "name": name }, "device": token["id"], "access_token": token["token"] });
        self.sessions.insert(name.to_owned(), self.session_from(session));
        text(&token["id"])
    }

    /// Returns a new session, or the reason for the refusal.
    pub(crate) async fn sign_in(&self, name: &str, resume: &[DeviceId]) -> Result<Rest, String> {
        let with_password = |code: Option<&str>| {
            let body = json!({ "name": name, "password": PASSWORD, "code": code, "resume": resume });
            ("/v1/sessions", body)
        };
        let (path, body) = match &self.model.logins[name] {
            Login::Password => with_password(None),
            Login::SecondFactor { recovery_code } => with_password(Some(recovery_code)),
            // After a restore, the provider has to authenticate the user again.
            Login::Provider => ("/v1/sessions/sso", self.provider.authorize(name, None, &self.server).await),
            Login::Backend => {
                ("/v1/sessions/external", json!({ "token": customer_token(&self.api_key, name) }))
            }
        };
        let answer = self.post_from_new_network(path, &body).await;
        if answer.status < 300 {
            Ok(self.session_from(answer.body))
        } else {
            Err(answer.body["detail"].to_string())
        }
    }

    /// Replaces the session of an account. After a restore, the new session continues the old session's device.
    pub(crate) async fn renew_session(&mut self, name: &str) -> Result<(), String> {
        let before = self.sessions[name].session().clone();
        let session = self.sign_in(name, &[before.device]).await?;
        if session.session().user.id != before.user.id {
            self.violations.add(format!("{name} has signed in to another account"));
        }
        if let Some(device) = self.devices.get(name) {
            device.replace_transport(transport(session.clone()));
        }
        self.sessions.insert(name.to_owned(), session);
        if matches!(self.model.logins[name], Login::SecondFactor { .. }) {
            let codes = self.send(name, "POST /v1/me/recovery-codes", json!({ "password": PASSWORD })).await;
            let recovery_code = text(&codes["recovery_codes"][0]);
            self.model.logins.insert(name.to_owned(), Login::SecondFactor { recovery_code });
        }
        Ok(())
    }

    pub(crate) fn session_from(&self, response: Value) -> Rest {
        self.server.rest().signed_in(serde_json::from_value(response).unwrap())
    }
}
