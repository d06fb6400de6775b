//! The user's rooms, and how people name them.

use anyhow::Result;
use client::rest::HttpMethod;
use protocol::{
    Entry, RoomId, Seq, UserId,
    entry::{Durability, Role, Visibility},
};
use serde::{Deserialize, Serialize};

use crate::{
    exit_status::Failure,
    session::{Items, Profile, Session, encoded},
};

/// Rooms in a page of the list.
pub(crate) const PAGE: usize = 100;

/// A room of the user's list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Room {
    pub(crate) id: RoomId,
    #[serde(default)]
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) topic: String,
    pub(crate) visibility: Visibility,
    #[serde(skip_serializing)]
    pub(crate) durability: Option<Durability>,
    #[serde(default)]
    pub(crate) encrypted: bool,
    /// `None` for somebody who is only invited.
    pub(crate) role: Option<Role>,
    #[serde(default)]
    pub(crate) head: Seq,
    #[serde(default)]
    pub(crate) unread: u64,
    #[serde(default)]
    pub(crate) mentions: u64,
    #[serde(default)]
    pub(crate) read_seq: Seq,
    pub(crate) last: Option<Entry>,
    /// The other user of a direct room.
    pub(crate) peer: Option<Profile>,
    /// The others in a group conversation.
    pub(crate) people: Option<Vec<Profile>>,
}

/// What is needed of a room that was searched for or created.
#[derive(Deserialize)]
pub(crate) struct Found {
    pub(crate) id: RoomId,
    #[serde(default)]
    pub(crate) name: String,
}

impl Room {
    /// Whether the room loses its messages and read marks when it restarts.
    pub(crate) fn is_ephemeral(&self) -> bool {
        self.durability == Some(Durability::Ephemeral)
    }

    /// What people call it.
    pub(crate) fn title(&self) -> String {
        let names = |people: &[Profile]| {
            people.iter().map(|one| one.display_name.as_str()).collect::<Vec<_>>().join(", ")
        };
        match (&self.peer, &self.people) {
            (Some(peer), _) => peer.display_name.clone(),
            (None, Some(people)) if self.name.is_empty() => names(people),
            _ => self.name.clone(),
        }
    }

    /// With `encrypted` as this device knows it.
    pub(crate) fn noted(self, session: &Session) -> Self {
        Self { encrypted: session.note_encrypted(self.id, self.encrypted), ..self }
    }

    /// Whether it is a conversation with certain people, and no room with a name.
    pub(crate) fn is_conversation(&self) -> bool {
        self.peer.is_some() || self.people.is_some()
    }
}

/// All rooms that the user has joined or is invited to.
pub(crate) async fn joined(session: &Session) -> Result<Vec<Room>> {
    let mut rooms = Vec::new();
    let mut path = "/v1/rooms?limit=100".to_owned();
    loop {
        let page: Items<Room> = session.call(HttpMethod::GET, &path, None).await?;
        rooms.extend(page.items.into_iter().map(|room| room.noted(session)));
        let Some(next) = page.next else { return Ok(rooms) };
        path = format!("/v1/rooms?limit=100&cursor={}", encoded(&next));
    }
}

/// The rooms with the latest activity and with `text` in their name.
pub(crate) async fn recent(session: &Session, text: &str) -> Result<Items<Room>> {
    let path = format!("/v1/me/rooms?limit={PAGE}&q={}", encoded(text));
    let page: Items<Room> = session.call(HttpMethod::GET, &path, None).await?;
    Ok(Items { items: page.items.into_iter().map(|room| room.noted(session)).collect(), ..page })
}

/// The room that somebody means: its id, its name with or without `#`, or `@` and the name of a person.
pub(crate) async fn find(session: &Session, name: &str) -> Result<RoomId> {
    if let Ok(id) = name.parse() {
        return Ok(id);
    }
    if let Some(person) = name.strip_prefix('@') {
        return direct(session, person).await;
    }
    let name = name.strip_prefix('#').unwrap_or(name);
    // The title of a group conversation joins names with commas.
    let found = recent(session, name.split(',').next().unwrap_or(name)).await?;
    let rooms = if found.next.is_some() { joined(session).await? } else { found.items };
    let exact: Vec<&Room> = rooms.iter().filter(|room| room.title() == name).collect();
    let folded = || rooms.iter().filter(|room| room.title().to_lowercase() == name.to_lowercase()).collect();
    match &*(if exact.is_empty() { folded() } else { exact }) {
        [room] => Ok(room.id),
        [] => {
            Err(Failure::NotFound(format!("you have no room {name:?}; `rookery rooms` lists yours")).into())
        }
        [first, second, ..] => {
            let ids = format!("{} or {}", first.id, second.id);
            Err(Failure::Ambiguous(format!(
                "{name:?} is the name of several rooms: use an id, such as {ids}"
            ))
            .into())
        }
    }
}

/// The direct room with a person.
async fn direct(session: &Session, name: &str) -> Result<RoomId> {
    let path = format!("/v1/direct/{}", person(session, name).await?);
    Ok(session.call::<Found>(HttpMethod::PUT, &path, None).await?.id)
}

/// The user with this name, with or without `@`.
pub(crate) async fn person(session: &Session, name: &str) -> Result<UserId> {
    let name = name.trim_start_matches('@');
    let path = format!("/v1/users?limit=100&prefix={}", encoded(name));
    let people: Items<Profile> = session.call(HttpMethod::GET, &path, None).await?;
    let person = people.items.iter().find(|person| person.name.to_lowercase() == name.to_lowercase());
    let person = person.ok_or_else(|| Failure::NotFound(format!("there is no user {name:?}")))?;
    Ok(person.id)
}
