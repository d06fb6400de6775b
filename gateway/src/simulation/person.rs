//! A user with a real client, and everything that the client sees.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use client::{
    Client, Record, Rest, Settings,
    net::{Connecting, Server, Stream},
    observe::{Observed, Observer},
    record::{Outcome, Seen},
    rest::{Person as Account, SignedIn},
};
use futures_util::FutureExt;
use protocol::{
    Body, ClientFrame, DeviceId, Encoding, Kind, RoomId, Seq, ServerFrame, UserId, WriterId,
    client::{History, HistoryFrom, PresenceStatus, Read, RequestId, Watch},
};
use rookery_test_support::Random;
use serde_json::json;
use store::{RoomLog, drivers::memory::MemoryStore};
use tokio::time::Instant;

use super::{connection::Connection, event::Extra, servers::Servers};

/// The client library uses ids below.
const OWN_REQUESTS: RequestId = 1 << 40;

/// What one client has seen, and what it finds wrong by itself.
#[derive(Default)]
pub(super) struct Witness {
    streams: BTreeMap<RoomId, Vec<Seen>>,
    /// The newest entry of each room that the client was told of.
    known: BTreeMap<RoomId, Seq>,
    /// The same when it last asked to open the room.
    asked_to_open: BTreeMap<RoomId, Seq>,
    /// The same for each page that it waits for.
    asked_for: BTreeMap<RequestId, Seq>,
    marks: BTreeMap<RoomId, Seq>,
    online: BTreeMap<UserId, bool>,
    connections: u64,
    /// For everything in `streams`, the newest entry that was stored when it came.
    stored: BTreeMap<RoomId, Vec<Seq>>,
    wrong: Vec<String>,
}

impl Witness {
    fn observe(&mut self, observed: Observed<'_>, store: &MemoryStore) {
        match observed {
            Observed::Sent(ClientFrame::Identify(_)) => self.asked_to_open = self.known.clone(),
            Observed::Sent(ClientFrame::Open(open)) => {
                self.asked_to_open.insert(open.room, self.known.get(&open.room).copied().unwrap_or(0));
            }
            Observed::Sent(ClientFrame::History(history)) => {
                self.asked_for.insert(history.id, self.known.get(&history.room).copied().unwrap_or(0));
            }
            Observed::Received(frame) => self.received(frame),
            Observed::Seen(room, seen) => {
                let heads = store.heads(&[room]).now_or_never().expect("the memory answers at once");
                self.stored.entry(room).or_default().extend(heads.expect("the memory answers"));
                self.seen(room, seen);
            }
            Observed::Lost => self.asked_for.clear(),
            Observed::Sent(_) => {}
        }
    }

    fn received(&mut self, frame: &ServerFrame) {
        match frame {
            ServerFrame::Welcome(_) => {
                self.connections += 1;
                self.online.clear();
            }
            ServerFrame::Ack(ack) => self.knows(ack.room, ack.seq),
            ServerFrame::Page(page) => {
                let asked_at = page.id.and_then(|id| self.asked_for.remove(&id)).unwrap_or(0);
                if page.head < asked_at {
                    self.wrong.push(format!("a page ends at {}, and {asked_at} was known", page.head));
                }
                self.knows(page.room, page.head);
            }
            ServerFrame::ReadMark(mark) => {
                let before = self.marks.insert(mark.room, mark.seq).unwrap_or(0);
                if mark.seq < before {
                    self.wrong.push(format!("a read mark went back from {before} to {}", mark.seq));
                }
            }
            ServerFrame::Presence(presence) => {
                let seen = presence.users.iter();
                self.online.extend(seen.map(|seen| (seen.user, seen.status != PresenceStatus::Offline)));
            }
            _ => {}
        }
    }

    fn seen(&mut self, room: RoomId, seen: Seen) {
        match seen {
            Seen::Opened { head, .. } => {
                let asked_at = self.asked_to_open.get(&room).copied().unwrap_or(0);
                if head < asked_at {
                    self.wrong.push(format!("a room was opened at {head}, and {asked_at} was known"));
                }
            }
            Seen::Entry(line) => self.knows(room, line.seq),
            _ => {}
        }
        self.streams.entry(room).or_default().push(seen);
    }

    fn knows(&mut self, room: RoomId, seq: Seq) {
        let known = self.known.entry(room).or_default();
        *known = seq.max(*known);
    }
}

/// What a client leaves behind.
pub(super) struct Testimony {
    pub(super) record: Record,
    /// For everything that it has seen of a room, the newest entry that was stored when it came.
    pub(super) stored: BTreeMap<RoomId, Vec<Seq>>,
    /// What the client has found wrong by itself.
    pub(super) wrong: Vec<String>,
}

/// A user's client.
pub(super) struct Person {
    pub(super) user: UserId,
    pub(super) client: Arc<Client>,
    witness: Arc<Mutex<Witness>>,
    /// The present connection.
    connection: Arc<Mutex<Option<Connection>>>,
    /// Messages, with their indexes in the client's record.
    said: Vec<(RoomId, usize)>,
    /// The connection on which this client has asked for the presence of others.
    watches_on: u64,
    requests: RequestId,
}

/// The settings of a device's client. `current` gets each of its connections.
pub(super) fn settings(
    user: u128,
    device: u128,
    random: &mut Random,
    servers: &Arc<Servers>,
    current: Arc<Mutex<Option<Connection>>>,
) -> Settings {
    let servers = Arc::clone(servers);
    let connect = move || -> Connecting {
        let made = servers.connect();
        if let Some((connection, _)) = &made {
            *current.lock().expect("no holder panics") = Some(connection.clone());
        }
        Box::pin(async move {
            let (_, end) = made.ok_or_else(|| std::io::Error::from(std::io::ErrorKind::ConnectionRefused))?;
            Ok(Box::new(end) as Box<dyn Stream>)
        })
    };
    let id = UserId::from_u128(user);
    let session = SignedIn {
        user: Account { id, name: format!("user {user}") },
        device: DeviceId::from_u128(device),
        access_token: format!("{user}.{device}"),
        refresh_token: None,
    };
    Settings {
        encoding: Encoding::ALL[random.index(Encoding::ALL.len())],
        seed: random.draw(),
        backoff: (Duration::from_millis(20), Duration::from_secs(1)),
        ..Settings::new(
            Rest::new(Server::through(connect)).signed_in(session),
            WriterId::from_u128(1_000 * device),
        )
    }
}

impl Person {
    pub(super) fn start(
        user: u128,
        device: u128,
        random: &mut Random,
        servers: &Arc<Servers>,
        began: Instant,
    ) -> Self {
        let connection = Arc::<Mutex<Option<Connection>>>::default();
        let store = Arc::clone(&servers.database.memory);
        let settings = settings(user, device, random, servers, Arc::clone(&connection));
        let witness = Arc::<Mutex<Witness>>::default();
        let sees = Arc::clone(&witness);
        let observer =
            Observer::new(move |observed| sees.lock().expect("no holder panics").observe(observed, &store));
        let client = Arc::new(Client::start_observed(settings, began, observer));
        Self {
            user: UserId::from_u128(user),
            client,
            witness,
            connection,
            said: Vec::new(),
            watches_on: 0,
            requests: OWN_REQUESTS,
        }
    }

    fn witness(&self) -> MutexGuard<'_, Witness> {
        self.witness.lock().expect("no holder panics")
    }

    pub(super) fn connection(&self) -> Option<Connection> {
        self.connection.lock().expect("no holder panics").clone()
    }

    /// Sends an entry. One that needs a target is about an own message that `which` chooses; without one it is a message.
    pub(super) fn say(&mut self, room: RoomId, kind: Kind, which: u64, text: &str, extra: Extra) {
        let acked = |(said_in, message): &(RoomId, usize)| match self.client.outcome(*message) {
            Outcome::Acked(seq) if *said_in == room => Some(seq),
            _ => None,
        };
        let own: Vec<Seq> = self.said.iter().rev().take(20).filter_map(acked).collect();
        let target = if own.is_empty() { None } else { Some(own[which as usize % own.len()]) };
        let target = target.filter(|_| kind != Kind::Message);
        let kind = if target.is_some() { kind } else { Kind::Message };
        let is_message = kind == Kind::Message;
        let mut body = match (extra, &kind) {
            (Extra::Mention(user), Kind::Message | Kind::Reply) => {
                json!({ "text": text, "mentions": { "users": [UserId::from_u128(user.into())] } })
            }
            (Extra::MentionOfRoom, Kind::Message) => json!({ "text": text, "mentions": { "room": true } }),
            (Extra::Thread, Kind::Reply) => json!({ "text": text, "thread": true }),
            (Extra::Unread, Kind::Message) => json!({ "text": text, "mark_read": false }),
            _ => json!({ "text": text }),
        };
        body["shown"] = self.client.position(room).unwrap_or(0).into();
        let body = Body::new(&body).expect("a short object");
        if let Ok(message) = self.client.try_send(room, kind, target, body)
            && is_message
        {
            self.said.push((room, message));
        }
    }

    /// Reads an old page, or marks the room as read up to the entry that it returns.
    pub(super) fn look(&mut self, room: RoomId, marks: bool) -> Option<Seq> {
        let known = self.witness().known.get(&room).copied().unwrap_or(0);
        self.requests += 1;
        let frame = if marks {
            ClientFrame::Read(Read { room, seq: known, thread: None })
        } else {
            let from = Some(HistoryFrom::Before(known / 2 + 2));
            ClientFrame::History(History { id: self.requests, room, from, limit: Some(20) })
        };
        self.client.request(frame); // not sent without a connection
        marks.then_some(known)
    }

    /// Watches these users, if the client has connected since it last did.
    pub(super) fn watch(&mut self, users: &[UserId]) {
        let now = self.witness().connections;
        let watch = || ClientFrame::Watch(Watch { users: users.to_vec() });
        if now != self.watches_on && self.client.request(watch()) {
            self.watches_on = now;
        }
    }

    /// Asks for the presence of others again: who shares no room with them is not told.
    pub(super) fn forget_watches(&mut self) {
        self.watches_on = 0;
    }

    /// Whether the client sees exactly these users online.
    pub(super) fn sees(&self, online: &[UserId]) -> bool {
        let witness = self.witness();
        let is_right = |(user, is_online): (&UserId, &bool)| online.contains(user) == *is_online;
        !witness.online.is_empty() && witness.online.iter().all(is_right)
    }

    pub(super) fn shown(&self) -> String {
        format!("{:?}", self.witness().online)
    }

    /// Everything that the client has seen.
    pub(super) fn testimony(&self) -> Testimony {
        let Witness { streams, stored, wrong, .. } = std::mem::take(&mut *self.witness());
        Testimony { record: Record { rooms: streams, ..self.client.record() }, stored, wrong }
    }
}
