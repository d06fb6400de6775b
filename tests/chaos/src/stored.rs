//! Reads the logs of rooms from the database, without a server in between.

use std::{
    fs::File,
    io::{BufWriter, Write},
    net::SocketAddr,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use protocol::{Body, Entry, Kind, UserId, WriterId, entry::Mask};
use rusqlite::{Connection, OpenFlags};
use scylla::client::session_builder::SessionBuilder;

use crate::history::{RoomInfo, StoredEntry};

/// Where the logs are.
#[derive(Debug, Clone)]
pub enum Source {
    /// ScyllaDB or Cassandra: a node and the keyspace.
    Cql(SocketAddr, String),
    /// The data folder of a server with SQLite.
    Sqlite(PathBuf),
}

/// A row, in the order of the columns in the queries below.
type Row = (i64, i64, Vec<u8>, i64, Vec<u8>, i64, String, Option<i64>, Option<String>);

impl Source {
    /// Writes the logs of these rooms into a file of a history.
    ///
    /// # Errors
    /// When the database can't be read, or a row makes no sense.
    pub async fn write(&self, rooms: &[RoomInfo], path: &Path) -> Result<()> {
        let mut file = BufWriter::new(File::create(path)?);
        let mut write = |room: usize, row: Row| -> Result<()> {
            let stored = entry(room, row).with_context(|| format!("a row of room {}", rooms[room].id))?;
            serde_json::to_writer(&mut file, &stored)?;
            Ok(file.write_all(b"\n")?)
        };
        match self {
            Self::Cql(node, keyspace) => read_cql(*node, keyspace, rooms, &mut write).await?,
            Self::Sqlite(folder) => read_sqlite(folder, rooms, &mut write)?,
        }
        Ok(file.flush()?)
    }
}

async fn read_cql(
    node: SocketAddr,
    keyspace: &str,
    rooms: &[RoomInfo],
    write: &mut impl FnMut(usize, Row) -> Result<()>,
) -> Result<()> {
    let session =
        SessionBuilder::new().known_node_addr(node).build().await.context("no connection to the database")?;
    // Serial, so that a conditional write that is still under way is finished first.
    let mut query = scylla::statement::Statement::new(format!(
        "SELECT seq, e, writer, n, sender, at, kind, target, body FROM {keyspace}.room_log \
         WHERE room = ? AND bucket = ? ORDER BY seq ASC"
    ));
    query.set_consistency(scylla::statement::Consistency::Serial);
    let query = session.prepare(query).await?;
    for (index, room) in rooms.iter().enumerate() {
        let id = room.id.as_u128().to_be_bytes();
        for bucket in 0i64.. {
            type Columns = (
                Option<i64>,
                Option<i64>,
                Option<Vec<u8>>,
                Option<i64>,
                Option<Vec<u8>>,
                Option<i64>,
                Option<String>,
                Option<i64>,
                Option<String>,
            );
            let found = session.execute_unpaged(&query, (&id[..], bucket)).await?.into_rows_result()?;
            let mut count = 0;
            for columns in found.rows::<Columns>()? {
                // A bucket without entries has one row, with its header alone.
                if let (
                    Some(seq),
                    Some(epoch),
                    Some(writer),
                    Some(n),
                    Some(sender),
                    Some(at),
                    Some(kind),
                    target,
                    body,
                ) = columns?
                {
                    write(index, (seq, epoch, writer, n, sender, at, kind, target, body))?;
                    count += 1;
                }
            }
            if count == 0 {
                break;
            }
        }
    }
    Ok(())
}

fn read_sqlite(
    folder: &Path,
    rooms: &[RoomInfo],
    write: &mut impl FnMut(usize, Row) -> Result<()>,
) -> Result<()> {
    let path = folder.join("rookery.db");
    let database = Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_ONLY)
        .with_context(|| format!("can't read {}", path.display()))?;
    read_rows(&database, rooms, write)
}

/// The logs of these rooms in an open SQLite database, room by room.
///
/// # Errors
/// When it can't be read, or a row makes no sense.
pub fn read_entries(database: &Connection, rooms: &[RoomInfo]) -> Result<Vec<StoredEntry>> {
    let mut entries = Vec::new();
    read_rows(database, rooms, &mut |room, row| {
        entries.push(entry(room, row)?);
        Ok(())
    })?;
    Ok(entries)
}

fn read_rows(
    database: &Connection,
    rooms: &[RoomInfo],
    write: &mut impl FnMut(usize, Row) -> Result<()>,
) -> Result<()> {
    // Rows wait in `arrival` until they are moved to their room's log. Schema 1 has no such table.
    let columns = "seq, epoch, writer, n, sender, at, kind, target, body";
    let log = format!("SELECT {columns} FROM room_log WHERE room = ?1");
    let buffered = format!(
        "UNION ALL SELECT {columns} FROM arrival WHERE room = ?1 \
         AND seq > (SELECT coalesce(max(seq), 0) FROM room_log WHERE room = ?1)"
    );
    let has_buffer = database.table_exists(None, "arrival")?;
    let buffered = if has_buffer { buffered.as_str() } else { "" };
    let mut query = database.prepare(&format!("{log} {buffered} ORDER BY seq"))?;
    for (index, room) in rooms.iter().enumerate() {
        let mut rows = query.query([&room.id.as_u128().to_be_bytes()[..]])?;
        while let Some(row) = rows.next()? {
            write(index, row.try_into()?)?;
        }
    }
    Ok(())
}

fn entry(room: usize, row: Row) -> Result<StoredEntry> {
    let (seq, epoch, writer, n, sender, at, kind, target, body) = row;
    let id =
        |bytes: Vec<u8>| bytes.try_into().map(u128::from_be_bytes).ok().context("an id has not 16 bytes");
    let n = n.cast_unsigned();
    // An erasure leaves an empty text.
    let body = body.filter(|text| !text.is_empty()).map(Body::from_stored).transpose()?;
    let entry = Entry {
        seq: seq.cast_unsigned(),
        at: at.cast_unsigned(),
        from: UserId::from_u128(id(sender)?),
        kind: Kind::from_name(&kind),
        target: target.map(i64::cast_unsigned).filter(|target| *target > 0),
        masked: body.is_none().then_some(Mask::Erased),
        body,
        writer: (n > 0).then_some(WriterId::from_u128(id(writer)?)),
        n: (n > 0).then_some(n),
    };
    Ok(StoredEntry { room, epoch: epoch.cast_unsigned(), entry })
}
