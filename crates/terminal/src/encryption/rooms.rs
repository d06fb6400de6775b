//! Who can read a room. People get its keys only after the user has named them, or has seen their names.

use anyhow::{Context, Result, bail, ensure};
use client::{
    encryption::{Access, PersonStatus, RoomStatus, Standing},
    rest::HttpMethod,
};
use protocol::{RoomId, UserId};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Steps;
use crate::{
    exit_status::Failure,
    rooms::{Found, person},
    text::inline,
};

const CONSEQUENCES: &str = "This can't be undone. No outside cryptographer has reviewed it yet.\n\n\
    The server can't read new messages, so these won't work here: link previews, webhooks, commands that programs \
    answer, text in push notifications, and apps that lack encryption.\n\n\
    It still sees earlier messages, the name and topic, who writes when, and who is mentioned.";
const ENCRYPTED: &str = "This room is encrypted (beta).";

#[derive(Deserialize)]
struct Group {
    members: Vec<UserId>,
}

impl Steps<'_> {
    pub(super) async fn encrypt(&self, room: RoomId) -> Result<()> {
        if self.session.encryption()?.is_encrypted(room).await? {
            return self.dialog.tell(ENCRYPTED).await;
        }
        let members = self.members(room).await?;
        let names = self.names(&members).await?.join(", ");
        self.dialog
            .confirm(&format!(
                "Encrypt this room end to end (beta)? {CONSEQUENCES}\n\nWho gets the keys: {names}"
            ))
            .await?;
        self.require_keys().await?;
        let status = self.device().await?.encrypt(room, &members).await?;
        self.list(&status).await
    }

    pub(super) async fn create_room(&self, name: &str) -> Result<RoomId> {
        self.dialog
            .confirm(&format!("Create a new room {name:?}, encrypted end to end (beta)? {CONSEQUENCES}\n\nWho gets the keys: you"))
            .await?;
        self.require_keys().await?;
        let body = json!({ "name": name, "visibility": "private" });
        let Found { id, .. } = self.session.call(HttpMethod::POST, "/v1/rooms", Some(body)).await?;
        let encrypted = async { anyhow::Ok(self.device().await?.encrypt(id, &[]).await?) };
        encrypted.await.context("the room was created, but is not encrypted")?;
        self.dialog
            .tell(&format!("{ENCRYPTED} Add people with {}.", self.dialog.command("invite ROOM PERSON")))
            .await?;
        Ok(id)
    }

    pub(super) async fn invite(&self, room: RoomId, name: &str) -> Result<()> {
        let user = person(self.session, name).await?;
        let is_encrypted = self.session.encryption()?.is_encrypted(room).await?;
        if is_encrypted {
            self.require_keys().await?;
        }
        self.session
            .call::<Value>(HttpMethod::POST, &format!("/v1/rooms/{room}/members/{user}/invite"), None)
            .await?;
        if !is_encrypted {
            return self.dialog.tell(&format!("{name} is invited.")).await;
        }
        let added = self.device().await?.add(room, &[user]).await;
        self.list(&added.with_context(|| format!("{name} is invited, but a member has to let them in"))?)
            .await
    }

    pub(super) async fn trust(&self, room: RoomId, name: Option<&str>) -> Result<()> {
        ensure!(self.session.encryption()?.is_encrypted(room).await?, "this room is not encrypted");
        self.require_keys().await?;
        let status = self.device().await?.sync_room(room).await?;
        let status = match (status.access, name) {
            (Access::Ready, None) => status,
            (Access::Ready, Some(name)) => self.trust_person(&status, name).await?,
            (Access::Unconfirmed, _) => self.confirm_group(&status).await?,
            (Access::Waiting | Access::NotEncrypted, _) => {
                let reason = "A member has to let you in. Only if nobody can any more, restart encryption.";
                self.restart(room, reason, &self.members(room).await?).await?
            }
        };
        self.list(&status).await
    }

    async fn trust_person(&self, status: &RoomStatus, name: &str) -> Result<RoomStatus> {
        let (room, user) = (status.room, person(self.session, name).await?);
        ensure!(user != self.session.user(), "name somebody else");
        let found = status.people.iter().find(|person| person.user == user);
        let person = found.ok_or_else(|| Failure::NotFound(format!("{name} is not in this room")))?;
        let Some(number) = &person.safety_number else { bail!("{name} has not made keys yet") };
        let name = self.names(&[user]).await?.concat();
        if let Some(question) = let_in_question(status, person.standing) {
            self.dialog.confirm(&format!("{name} {question}")).await?;
            return Ok(self.device().await?.let_in(room, user, number).await?);
        }
        let groups: Vec<&str> = number.split_whitespace().collect();
        let block: String = groups.chunks(4).map(|line| format!("    {}\n", line.join(" "))).collect();
        let question = "Compare it in person or in a call. Do they see the same number for you?";
        self.dialog.confirm(&format!("Your safety number with {name}:\n\n{block}\n{question}")).await?;
        let status = self.device().await?.verify(room, user, number).await?;
        let question = format!("Let {name} read the older messages, too?");
        if person.standing == Standing::WithoutHistory && self.dialog.agrees(&question).await? {
            return Ok(self.device().await?.share_history(room, user).await?);
        }
        Ok(status)
    }

    async fn confirm_group(&self, status: &RoomStatus) -> Result<RoomStatus> {
        let with = |standings: &[Standing]| -> Vec<UserId> {
            status.people.iter().filter(|one| standings.contains(&one.standing)).map(|one| one.user).collect()
        };
        let names = self.names(&with(&[Standing::Unconfirmed])).await?.join(", ");
        let text =
            format!("Encryption was restarted here. Nobody whom you know has let these people in: {names}");
        if self
            .dialog
            .choose(&text, &[(true, "They may read what I write"), (false, "Go on without them")])
            .await?
        {
            return Ok(self.device().await?.confirm(status.room).await?);
        }
        let known = with(&[Standing::Member, Standing::WithoutHistory]);
        self.restart(status.room, "Going on without them restarts encryption.", &known).await
    }

    async fn restart(&self, room: RoomId, reason: &str, users: &[UserId]) -> Result<RoomStatus> {
        let names = self.names(users).await?.join(", ");
        let text = format!(
            "{reason} That opens no older messages.\n\nWho gets the new keys: {names}\n\nRestart encryption?"
        );
        self.dialog.confirm(&text).await?;
        Ok(self.device().await?.restart(room, users).await?)
    }

    async fn list(&self, status: &RoomStatus) -> Result<()> {
        let users: Vec<UserId> = status.people.iter().map(|person| person.user).collect();
        let people = self.names(&users).await?.into_iter().zip(&status.people);
        let people: String = people.map(|(name, person)| format!("{name}: {}\n", standing(person))).collect();
        let command = self.dialog.command("trust ROOM PERSON");
        self.dialog
            .tell(&format!(
                "{ENCRYPTED}\n\n{people}\n{command} lets somebody in, or compares safety numbers."
            ))
            .await
    }

    /// Who has joined or is invited. Fails with the reason if the room can't be encrypted.
    async fn members(&self, room: RoomId) -> Result<Vec<UserId>> {
        let path = format!("/v1/rooms/{room}/group?from=1");
        Ok(self.session.call::<Group>(HttpMethod::GET, &path, None).await?.members)
    }

    /// User names, because anybody can take any display name.
    async fn names(&self, users: &[UserId]) -> Result<Vec<String>> {
        let profiles = self.session.profiles(users).await?;
        let name = |user: &UserId| {
            profiles.get(user).map_or_else(|| user.to_string(), |one| format!("@{}", inline(&one.name)))
        };
        Ok(users.iter().map(name).collect())
    }
}

fn let_in_question(status: &RoomStatus, standing: Standing) -> Option<&'static str> {
    match standing {
        Standing::NewKeys => Some(
            "has new keys. Either they have lost their devices and their recovery code, or somebody pretends to be them.\n\n\
             Let them read what is written from now on?",
        ),
        Standing::Waiting if status.shares_history => {
            Some("waits to be let in. Let them read this room, with its older messages?")
        }
        Standing::Waiting => Some("waits to be let in. Let them read what is written from now on?"),
        Standing::Member | Standing::WithoutHistory | Standing::NoKeys | Standing::Unconfirmed => None,
    }
}

fn standing(person: &PersonStatus) -> &'static str {
    match person.standing {
        Standing::Member if person.is_verified => "has the keys; safety number compared",
        Standing::Member => "has the keys",
        Standing::WithoutHistory => "has the keys, but not those of older messages",
        Standing::NoKeys => "has not made keys yet",
        Standing::Waiting => "waits to be let in",
        Standing::NewKeys => "has new keys, and waits to be let in",
        Standing::Unconfirmed => "was let in by nobody whom you know",
    }
}
