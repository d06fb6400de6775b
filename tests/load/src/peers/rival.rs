//! A chat server with accounts and stored history, in which every client is a different user.

use std::rc::Rc;

use anyhow::{Context, Result};
use protocol::entry::Durability;
use rusqlite::{Connection, OpenFlags};

use super::postgresql::Database;
use crate::{
    engine::{
        accounts::all,
        dialect::{Dialect, RoomLogin},
    },
    server::{Build, ServerProcess},
    target::{RoomLayouts, Target},
};

/// Counts the messages in the database of a server.
type CountStored = Box<dyn Fn(&ServerProcess) -> Result<u64>>;

/// A stopped server with users and rooms.
pub(crate) struct Rival {
    pub(crate) target: Target,
    /// For each size of room, the access of each user. Consecutive users are in consecutive rooms.
    pub(crate) logins: Vec<Vec<RoomLogin>>,
    pub(crate) count_stored: CountStored,
}

impl Rival {
    /// Rookery, with each user in one durable room of each size.
    pub(crate) async fn rookery(build: &Build, people: usize, sizes: &[usize]) -> Result<Self> {
        let (mut target, mut logins) = (Target::rookery(build, people).await?, Vec::new());
        for size in sizes {
            let owners = target.people[..people / size].iter();
            let rooms =
                all("rooms", owners.map(|owner| owner.create_room("bench", Durability::Durable))).await?;
            logins.push(target.join(&rooms).await?);
        }
        target.stop()?;
        let target = Target { version: build.version()?, stored: Some("SQLite, synced"), ..target };
        Ok(Self { target, logins, count_stored: Box::new(count_in_sqlite) })
    }

    /// Another server, yet without logins. `count` is the query that counts its messages.
    pub(super) fn on_postgresql(
        (name, version): (&str, &str),
        dialect: &'static Dialect,
        database: &Rc<Database>,
        count: &'static str,
        start: impl Fn(&Database) -> Result<ServerProcess> + 'static,
    ) -> Self {
        let (started, counted) = (Rc::clone(database), Rc::clone(database));
        let target = Target::new(name, Some(dialect), RoomLayouts::default(), move || {
            let mut server = start(&started)?;
            server.database = Some(Rc::clone(&started.process));
            Ok(server)
        });
        let version = format!("{version}, {}", database.version);
        Self {
            target: Target { version, stored: Some("PostgreSQL, synced"), ..target },
            logins: Vec::new(),
            count_stored: Box::new(move |_| Ok(counted.run(count)?.parse()?)),
        }
    }
}

fn count_in_sqlite(server: &ServerProcess) -> Result<u64> {
    let file = server.database_file().context("no database")?;
    let db = Connection::open_with_flags(file, OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    // A row may be in the write buffer, in the log, or in both.
    let sql = "SELECT count(*) FROM (SELECT room, seq FROM room_log WHERE kind = 'message'
               UNION SELECT room, seq FROM arrival WHERE kind = 'message')";
    Ok(db.query_row(sql, [], |row| row.get::<_, u32>(0))?.into())
}
