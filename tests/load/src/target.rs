//! A server that a benchmark measures: Rookery, the baseline or another chat server, with its users and rooms.

use std::rc::Rc;

use anyhow::{Context, Result};
use protocol::{RoomId, entry::Durability};

use crate::{
    copied_accounts,
    engine::{
        accounts::{Account, all},
        dialect::{Dialect, RoomLogin},
    },
    server::{Build, ServerProcess},
};

/// A server, running or stopped, and the rooms that a benchmark uses.
#[derive(Clone)]
pub(crate) struct Target {
    pub(crate) name: String,
    /// Its version, and that of the platform it runs on, for the comparison with other servers.
    pub(crate) version: String,
    /// Where a message is stored before it is acknowledged; `None` if it is not stored.
    pub(crate) stored: Option<&'static str>,
    /// `None` for Rookery.
    pub(crate) dialect: Option<&'static Dialect>,
    /// Only Rookery has them.
    pub(crate) people: Rc<[Account]>,
    pub(crate) layouts: RoomLayouts,
    pub(crate) start: Rc<dyn Fn() -> Result<ServerProcess>>,
    pub(crate) running: Option<Rc<ServerProcess>>,
}

/// Access to the rooms of a server.
#[derive(Debug, Clone, Default)]
pub(crate) struct RoomLayouts {
    /// Every user in a room of their own.
    pub(crate) own_rooms: Vec<RoomLogin>,
    /// All users in one room.
    pub(crate) shared_room: Vec<RoomLogin>,
}

/// The rooms that the clients of a benchmark are in.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Seating {
    /// So many clients in one room, of different users if there are enough.
    OneRoom(usize),
    /// All clients of a room belong to one user, so that no client is notified of rooms that it has not opened.
    Rooms { rooms: usize, members: usize },
}

impl Target {
    /// A stopped server that stores no messages.
    pub(crate) fn new(
        name: &str,
        dialect: Option<&'static Dialect>,
        layouts: RoomLayouts,
        start: impl Fn() -> Result<ServerProcess> + 'static,
    ) -> Self {
        let (name, version, start) = (name.to_owned(), String::new(), Rc::new(start));
        Self { name, version, stored: None, dialect, people: Rc::default(), layouts, start, running: None }
    }

    /// Starts Rookery, and creates so many users. With SQLite only the first one is registered, and the others are copies.
    pub(crate) async fn rookery(build: &Build, people: usize) -> Result<Self> {
        let (server, own) = (build.start()?, build.clone());
        let endpoint = server.endpoint();
        let (database, mut names) = (build.database(), (0..people).map(|number| format!("person{number}")));
        let registered = names.by_ref().take(if database.is_some() { 1 } else { people });
        let mut people = all("accounts", registered.map(|name| Account::register(&endpoint, name))).await?;
        if let Some((database, model)) = database.zip(people.first()) {
            let copies = copied_accounts::copy(&database, model.rest.session(), names.collect())?;
            let refresh = |copy| Account::refreshed(&endpoint, copy);
            people.extend(all("sign-ins", copies.into_iter().map(refresh)).await?);
        }
        let target = Self::new(&build.name, None, RoomLayouts::default(), move || own.copied()?.start());
        Ok(Self { people: people.into(), running: Some(Rc::new(server)), ..target })
    }

    /// The same server with new rooms: one for each user, and one for all.
    pub(crate) async fn with_rooms(self, durability: Durability) -> Result<Self> {
        let people = &self.people;
        let own = all("rooms", people.iter().map(|person| person.create_room("bench", durability))).await?;
        let own_rooms = people.iter().zip(own).map(|(person, room)| person.login_to(room)).collect();
        let shared = people.first().context("no users")?.create_room("bench", durability).await?;
        let layouts = RoomLayouts { own_rooms, shared_room: self.join(&[shared]).await? };
        let (kind, stored) = match durability {
            Durability::Ephemeral => ("ephemeral", None),
            Durability::Durable => ("durable", Some("SQLite, synced")),
        };
        Ok(Self { name: format!("{}, {kind}", self.name), stored, layouts, ..self })
    }

    /// Lets each user join one of these rooms in turn.
    pub(crate) async fn join(&self, rooms: &[RoomId]) -> Result<Vec<RoomLogin>> {
        let joining = self.people.iter().enumerate().map(|(number, person)| async move {
            let room = rooms[number % rooms.len()];
            person.join(room).await.map(|()| person.login_to(room))
        });
        all("members", joining).await
    }

    /// The running server. A stopped one is started, and ends with the returned value. Rookery gets a copy of the data that it was
    /// stopped with: otherwise one round would pay for adding the messages of another to the search index.
    pub(crate) fn server(&self) -> Result<Rc<ServerProcess>> {
        self.running.clone().map_or_else(|| (self.start)().map(Rc::new), Ok)
    }

    /// Stops the server, unless another value still uses it.
    pub(crate) fn stop(&mut self) -> Result<()> {
        self.running.take().and_then(Rc::into_inner).map_or(Ok(()), |mut server| server.stop())
    }
}

impl RoomLayouts {
    /// For a server without accounts, which creates rooms on first use.
    pub(crate) fn without_accounts(people: usize) -> Self {
        let login = |person: usize, room: usize| RoomLogin {
            token: format!("person{person}"),
            room: RoomId::from_u128(room as u128).to_string(),
        };
        let own_rooms = (1..=people).map(|person| login(person, person)).collect();
        Self { own_rooms, shared_room: (1..=people).map(|person| login(person, 0)).collect() }
    }

    /// The access of each client.
    pub(crate) fn logins(&self, seating: Seating) -> Vec<RoomLogin> {
        match seating {
            Seating::OneRoom(members) => in_turn(&self.shared_room, members),
            Seating::Rooms { rooms, members } => in_turn(&self.own_rooms[..rooms], rooms * members),
        }
    }
}

/// Access for so many clients, who take these in turn, so that all rooms fill evenly.
pub(crate) fn in_turn(logins: &[RoomLogin], clients: usize) -> Vec<RoomLogin> {
    logins.iter().cycle().take(clients).cloned().collect()
}
