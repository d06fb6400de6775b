//! Requests as one account. Its access token is refreshed when the server asks for that.

use std::collections::HashMap;

use anyhow::{Context, Result};
use client::{Client, ClientBuilder, Encryption, Rest, net::Server, rest::HttpMethod};
use protocol::{RoomId, UserId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{accounts::Account, exit_status::Failure};

/// Most ids in one request for profiles.
const PROFILES: usize = 100;

/// A signed-in account.
pub(crate) struct Session {
    /// `None` with the token of a bot.
    account: Option<Account>,
    rest: Rest,
    /// `None` with the token of a bot.
    encryption: Option<Encryption>,
}

/// A user, as others see them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Profile {
    pub(crate) id: UserId,
    pub(crate) name: String,
    pub(crate) display_name: String,
}

#[derive(Deserialize)]
pub(crate) struct Items<T> {
    pub(crate) items: Vec<T>,
    #[serde(default)]
    pub(crate) next: Option<String>,
}

impl Session {
    pub(crate) fn open(account: Account) -> Result<Self> {
        let rest = account.session_file().load()?.ok_or(Failure::NotSignedIn)?;
        let encryption = Some(Encryption::new(&rest, account.key_folder())?);
        Ok(Self { account: Some(account), rest, encryption })
    }

    /// As the bot with this token. It leaves no files.
    pub(crate) async fn with_token(server: &Server, token: &str) -> Result<Self> {
        Ok(Self {
            account: None,
            encryption: None,
            rest: Rest::new(server.clone()).sign_in_with_token(token).await?,
        })
    }

    pub(crate) fn account(&self) -> &Account {
        self.account.as_ref().expect("only the commands for scripts take a token")
    }

    /// The error when the server has ended the sign-in.
    pub(crate) fn ended(&self) -> Failure {
        if self.account.is_some() { Failure::NotSignedIn } else { Failure::TokenEnded }
    }

    pub(crate) fn user(&self) -> UserId {
        self.rest.session().user.id
    }

    pub(crate) fn rest(&self) -> &Rest {
        &self.rest
    }

    /// A live connection with the same sign-in.
    pub(crate) fn client(&self) -> ClientBuilder {
        let builder = Client::builder(self.rest.clone()).spread();
        match &self.encryption {
            Some(encryption) => builder.encryption(encryption.clone()),
            None => builder,
        }
    }

    pub(crate) fn encryption(&self) -> Result<&Encryption> {
        let reason = "the room is encrypted, and commands with a token keep no keys: use `rookery login`";
        self.encryption.as_ref().with_context(|| Failure::NoKeys(reason.to_owned()))
    }

    /// The keys, if the room is encrypted. Ask before anything is sent to it.
    pub(crate) async fn encryption_of(&self, room: RoomId) -> Result<Option<&Encryption>> {
        let is_encrypted = match &self.encryption {
            Some(encryption) => encryption.is_encrypted(room).await?,
            None => self.rest.is_encrypted(room).await?,
        };
        is_encrypted.then(|| self.encryption()).transpose()
    }

    /// Whether a room is encrypted, given what the server says: once it has said so, it can't take that back.
    pub(crate) fn note_encrypted(&self, room: RoomId, server_says_so: bool) -> bool {
        let Some(encryption) = &self.encryption else { return server_says_so };
        if server_says_so {
            encryption.remember_encrypted(room);
        }
        encryption.is_known_encrypted(room)
    }

    /// Sends a request. It waits for the user's rate limit, which any of their devices uses up while it syncs many keys.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        method: HttpMethod,
        path: &str,
        body: Option<Value>,
    ) -> Result<T> {
        self.rest.fetch(method, path, body).await
    }

    /// The profiles of these users; those who don't exist are left out.
    pub(crate) async fn profiles(&self, users: &[UserId]) -> Result<HashMap<UserId, Profile>> {
        let mut found = HashMap::new();
        for ids in users.chunks(PROFILES) {
            let body = json!({ "ids": ids });
            let some: Items<Profile> = self.call(HttpMethod::POST, "/v1/users/query", Some(body)).await?;
            found.extend(some.items.into_iter().map(|profile| (profile.id, profile)));
        }
        Ok(found)
    }
}

/// A part of a URL's query.
pub(crate) fn encoded(text: &str) -> String {
    let byte = |byte: u8| match byte {
        b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' | b'~' => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(byte).collect()
}
