//! Writes down what a client sends and receives.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use client::{
    observe::{Observed, Observer},
    record::Seen,
};
use protocol::{ClientFrame, RoomId, Seq, ServerFrame, client::PresenceStatus};

use super::participant::OWN_REQUESTS;
use crate::history::{ClientEvent, Received, Recorder, RoomInfo};

/// The rooms of a run and their first members, by index.
pub(super) struct Rooms {
    rooms: Vec<(RoomInfo, Vec<usize>)>,
    indexes: HashMap<RoomId, usize>,
    acked: AtomicU64,
    /// The message of each room whose deletion was sent last; 0 if none.
    deleted: Vec<AtomicU64>,
}

impl Rooms {
    pub(super) fn new(rooms: Vec<(RoomInfo, Vec<usize>)>) -> Self {
        let indexes = rooms.iter().enumerate().map(|(index, (room, _))| (room.id, index)).collect();
        let deleted = rooms.iter().map(|_| AtomicU64::new(0)).collect();
        Self { rooms, indexes, acked: AtomicU64::new(0), deleted }
    }

    pub(super) fn len(&self) -> usize {
        self.rooms.len()
    }

    pub(super) fn id(&self, index: usize) -> RoomId {
        self.rooms[index].0.id
    }

    /// # Panics
    /// When the room is none of the run's.
    pub(super) fn index(&self, room: RoomId) -> usize {
        self.indexes[&room]
    }

    pub(super) fn is_direct(&self, index: usize) -> bool {
        self.rooms[index].0.name.starts_with("direct")
    }

    /// The rooms of a user.
    pub(super) fn of(&self, user: usize) -> Vec<usize> {
        (0..self.rooms.len()).filter(|room| self.rooms[*room].1.contains(&user)).collect()
    }

    pub(super) fn infos(&self) -> Vec<RoomInfo> {
        self.rooms.iter().map(|(room, _)| room.clone()).collect()
    }

    pub(super) fn deleted(&self, room: usize, message: Option<Seq>) {
        self.deleted[room].store(message.unwrap_or(0), Ordering::Relaxed);
    }

    pub(super) fn last_deleted(&self, room: RoomId) -> Seq {
        self.deleted[self.index(room)].load(Ordering::Relaxed)
    }

    /// Received acknowledgements.
    pub(super) fn acked(&self) -> u64 {
        self.acked.load(Ordering::Relaxed)
    }
}

/// How often a client has connected.
pub(super) type Connections = Arc<AtomicU64>;

/// An observer that writes into a client's history.
pub(super) fn observer(
    rooms: Arc<Rooms>,
    recorder: Recorder,
    connected_to: impl Fn() -> String + Send + Sync + 'static,
    connections: Connections,
) -> Observer {
    let is_connected = std::sync::atomic::AtomicBool::new(false);
    // Of the server's last `goodbye` on this connection; 0 without one.
    let goodbye = std::sync::atomic::AtomicU16::new(0);
    Observer::new(move |observed| match observed {
        Observed::Sent(frame) => sent(&rooms, &recorder, frame),
        Observed::Received(ServerFrame::Welcome(_)) => {
            is_connected.store(true, Ordering::Relaxed);
            connections.fetch_add(1, Ordering::Relaxed);
            recorder.record(ClientEvent::Connected { server: connected_to() });
        }
        Observed::Received(ServerFrame::Goodbye(said)) => goodbye.store(said.code, Ordering::Relaxed),
        Observed::Received(frame) => received(&rooms, &recorder, frame),
        Observed::Seen(room, seen) => {
            if let Some(event) = rooms.indexes.get(&room).and_then(|room| of_stream(*room, &seen)) {
                recorder.record(event);
            }
        }
        Observed::Lost => {
            let code = Some(goodbye.swap(0, Ordering::Relaxed)).filter(|code| *code != 0);
            if is_connected.swap(false, Ordering::Relaxed) {
                recorder.record(ClientEvent::Lost { code });
            }
        }
    })
}

fn sent(rooms: &Rooms, recorder: &Recorder, frame: &ClientFrame) {
    let (room, page) = match frame {
        ClientFrame::Open(open) => (open.room, false),
        ClientFrame::History(history) if history.id >= OWN_REQUESTS => (history.room, true),
        _ => return,
    };
    if let Some(room) = rooms.indexes.get(&room) {
        recorder.record(ClientEvent::Asks { room: *room, page });
    }
}

fn received(rooms: &Rooms, recorder: &Recorder, frame: &ServerFrame) {
    let index = |room: &RoomId| rooms.indexes.get(room).copied();
    match frame {
        ServerFrame::Ack(ack) => {
            let Some(room) = index(&ack.room) else { return };
            rooms.acked.fetch_add(1, Ordering::Relaxed);
            recorder.record(ClientEvent::Acked {
                room,
                writer: ack.writer,
                n: ack.n,
                seq: ack.seq,
                at: ack.at,
            });
        }
        // Pages that fill gaps are parts of a stream.
        ServerFrame::Page(page) if page.id.is_some_and(|id| id >= OWN_REQUESTS) => {
            let Some(room) = index(&page.room) else { return };
            let entries = page.entries.iter().map(Received::of).collect();
            recorder.record(ClientEvent::Page { room, head: page.head, fills: false, entries });
        }
        ServerFrame::ReadMark(mark) => {
            let Some(room) = index(&mark.room) else { return };
            recorder.record(ClientEvent::ReadMark { room, seq: mark.seq });
        }
        ServerFrame::Presence(presence) => {
            for user in &presence.users {
                let online = user.status != PresenceStatus::Offline;
                recorder.record(ClientEvent::Presence { user: user.user, online });
            }
        }
        ServerFrame::Error(error) => {
            recorder.record(ClientEvent::Error { code: error.code, message: error.message.clone() });
        }
        _ => {}
    }
}

fn of_stream(room: usize, seen: &Seen) -> Option<ClientEvent> {
    let received = |line: &client::record::Line| {
        Received(line.seq, line.at, line.print.map(|print| print.0), line.masked)
    };
    Some(match seen {
        Seen::Opened { asked, after, head, incarnation } => {
            ClientEvent::Opened { room, asked: *asked, after: *after, head: *head, incarnation: *incarnation }
        }
        Seen::Entry(line) => ClientEvent::Entries { room, entries: vec![received(line)] },
        Seen::Paged { line, head } => {
            ClientEvent::Page { room, head: *head, fills: true, entries: vec![received(line)] }
        }
        Seen::Gap { after, upto } => ClientEvent::Gap { room, after: *after, upto: *upto },
        Seen::Reset { head, incarnation } => {
            ClientEvent::Reset { room, head: *head, incarnation: *incarnation }
        }
        Seen::Closed(code) => ClientEvent::Closed { room, code: *code },
        // The connection's end is recorded once for all rooms.
        Seen::Lost => return None,
    })
}
