//! Servers, clients and what happens to them; and in the end, whether the promises were kept.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use actors::rooms::{NewRoom, RoomCommand};
use client::{
    Client, Record,
    check::{Log, Phase, check},
    record::Seen,
};
use protocol::{
    Body, DeviceId, ErrorCode, Kind, Millis, RoomId, Seq, UserId,
    entry::{Durability, HistoryAccess, Membership, MembershipChange, Visibility},
};
use rookery_test_support::Random;
use store::{
    Accounts, Marks, Members, RoomLog,
    rules::reading::reader,
    traits::{
        accounts::{SignIn, TokenFamily},
        log::{DURABLE_INCARNATION, Row},
    },
};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout},
};

use super::{
    event::{Event, Removal, Step},
    person::{Person, Testimony},
    servers::{PLACES, Servers},
};

/// Users and devices: the first user, who owns the rooms, has two clients.
const DEVICES: [(u128, u128); PEOPLE] = [(1, 1), (1, 2), (2, 3), (3, 4), (4, 5), (5, 6)];
pub(super) const PEOPLE: usize = 6;
/// Further devices of two of them, which open no room and show what is unread.
const IDLE_DEVICES: [(u128, u128); 2] = [(1, 7), (2, 8)];
pub(super) const ROOMS: usize = 2;
const OWNER: UserId = UserId::from_u128(1);

/// Messages at once that fill the outbox of a client that reads nothing.
const FLOOD: usize = 24;
/// Longest time until the servers are ready.
const START: Duration = Duration::from_secs(30);
/// Longest time until everything has arrived once the faults are over.
const CALM: Duration = Duration::from_secs(60);
/// Longest time until everybody sees who is online: a registration that was lost runs out after 110 s.
const PRESENCE: Duration = Duration::from_secs(130);

/// How often things have happened: a simulation in which something never happens tests too little.
pub(super) type Happened = BTreeMap<&'static str, usize>;

/// A run.
pub(super) struct World {
    servers: Arc<Servers>,
    people: Vec<Person>,
    idle_devices: Vec<Person>,
    rooms: [RoomId; ROOMS],
    /// Numbers the messages, so that no two are alike.
    said: u64,
    /// What goes on beside the steps.
    tasks: JoinSet<()>,
    /// What clients who have left have sent and received.
    records: Vec<Record>,
    /// For each of them, the newest entry that was stored when something came.
    stored: Vec<BTreeMap<RoomId, Vec<Seq>>>,
    /// Promises that were broken.
    wrong: Vec<String>,
}

impl World {
    /// Servers that are ready, and clients that have opened all rooms.
    pub(super) async fn new(random: &mut Random) -> Self {
        let (servers, began) = (Servers::new(random), Instant::now());
        for place in 0..PLACES {
            servers.start(place).await;
        }
        let ready = async {
            while !servers.all().iter().all(|server| server.is_ready()) {
                sleep(Duration::from_millis(50)).await;
            }
        };
        timeout(START, ready).await.expect("the servers become ready");
        let rooms =
            std::array::from_fn(|room| RoomId::from_u128(u128::from(random.draw()) << 8 | room as u128));
        for room in rooms {
            let new = NewRoom {
                room,
                by: OWNER,
                peer: None,
                name: "a room".into(),
                topic: String::new(),
                visibility: Visibility::Public,
                durability: Durability::Durable,
                history: HistoryAccess::All,
            };
            // The servers may not be linked yet.
            while let Err(refusal) = servers.all()[0].rooms.create(new.clone()).await {
                if refusal.code == ErrorCode::Conflict {
                    break;
                }
                sleep(Duration::from_millis(50)).await;
            }
        }
        for (user, device) in DEVICES.into_iter().chain(IDLE_DEVICES) {
            servers.database.memory.create_sign_in(&sign_in(user, device)).await.expect("memory never fails");
        }
        let mut start = |(user, device)| Person::start(user, device, random, &servers, began);
        let people: Vec<Person> = DEVICES.into_iter().map(&mut start).collect();
        let idle_devices = IDLE_DEVICES.into_iter().map(&mut start).collect();
        let mut world = Self {
            servers,
            people,
            idle_devices,
            rooms,
            said: 0,
            tasks: JoinSet::new(),
            records: Vec::new(),
            stored: Vec::new(),
            wrong: Vec::new(),
        };
        world.join_all().await;
        world.watch_all();
        world
    }

    fn users(&self) -> Vec<UserId> {
        let mut users: Vec<UserId> = self.people.iter().map(|person| person.user).collect();
        users.dedup();
        users
    }

    /// Makes everybody a member of all rooms, and opens these.
    async fn join_all(&self) {
        for room in self.rooms {
            for user in self.users().into_iter().filter(|user| *user != OWNER) {
                self.servers.command(room, OWNER, RoomCommand::Unban(user)).await;
                self.servers.command(room, user, RoomCommand::Join { invite: None }).await;
            }
            self.people.iter().for_each(|person| person.client.open(room));
        }
    }

    fn watch_all(&mut self) {
        let users = self.users();
        self.people.iter_mut().for_each(|person| person.watch(&users));
    }

    pub(super) async fn step(&mut self, step: &Step) {
        sleep(step.after).await;
        let (servers, network) = (Arc::clone(&self.servers), Arc::clone(&self.servers.network));
        match step.event.clone() {
            Event::Say { who, room, kind, which, bytes } => self.say(who, room, kind, which, bytes),
            Event::Flood { who, room } => {
                (0..FLOOD).for_each(|_| self.say(who, room, Kind::Message, 0, 12_000))
            }
            Event::Look { who, room, marks } => self.people[who].look(self.rooms[room], marks),
            Event::Remove { who, room, how, away } => self.remove(who, room, how, away),
            Event::CutClient { who, tells_server } => {
                let Some(connection) = self.people[who].connection() else { return };
                if tells_server { connection.cut() } else { connection.lose_client() }
            }
            Event::StallClient { who, time } => {
                let Some(connection) = self.people[who].connection() else { return };
                connection.stall();
                self.after(time, move || connection.release());
            }
            Event::Kill { place, with_machine, away } => {
                let Some(server) = servers.take(place) else { return };
                server.kill(&network, with_machine);
                self.tasks.spawn(start_again(servers, place, away));
            }
            Event::Pause { place, time } => {
                let Some(server) = servers.at(place) else { return };
                self.tasks.spawn(async move { server.pause(time).await });
            }
            Event::Restart { place, away } => {
                let Some(server) = servers.at(place) else { return };
                self.tasks.spawn(async move {
                    server.stop(&network).await;
                    let is_same = servers.at(place).is_some_and(|now| Arc::ptr_eq(&now, &server));
                    if is_same {
                        servers.take(place);
                        start_again(servers, place, away).await;
                    }
                });
            }
            Event::Block { from, to, is_mutual, time } => {
                network.block(from, to, time);
                if is_mutual {
                    network.block(to, from, time);
                }
            }
            Event::Isolate { place, time } => {
                for other in (0..PLACES).filter(|other| *other != place) {
                    network.block(place, other, time);
                    network.block(other, place, time);
                }
            }
            Event::SlowNetwork { latency_ms, time } => {
                network.set_latency(latency_ms);
                self.after(time, move || network.set_latency(1));
            }
            Event::Database { faults, latency_ms, time } => {
                servers.database.disturb(faults, latency_ms);
                self.after(time, move || servers.database.disturb(0, 2));
            }
            Event::NoDatabase { time } => servers.database.fail_for(time),
        }
        self.watch_all();
    }

    /// Ends a fault when its time is over.
    fn after(&mut self, time: Duration, end: impl FnOnce() + Send + 'static) {
        self.tasks.spawn(async move {
            sleep(time).await;
            end();
        });
    }

    fn say(&mut self, who: usize, room: usize, kind: Kind, which: u64, bytes: usize) {
        self.said += 1;
        let text = format!("{} {}", self.said, "x".repeat(bytes));
        self.people[who].say(self.rooms[room], kind, which, &text);
    }

    fn remove(&mut self, who: usize, room: usize, how: Removal, away: Duration) {
        let Person { user, client, .. } = &self.people[who];
        if *user == OWNER {
            return;
        }
        let (servers, client, user, room) =
            (Arc::clone(&self.servers), Arc::clone(client), *user, self.rooms[room]);
        self.tasks.spawn(async move {
            let _ = match how {
                Removal::Leaves => servers.command(room, user, RoomCommand::Leave).await,
                Removal::IsKicked => servers.command(room, OWNER, RoomCommand::Kick(user)).await,
                Removal::IsBanned => servers.command(room, OWNER, RoomCommand::Ban(user)).await,
            };
            sleep(away).await;
            if how == Removal::IsBanned {
                servers.command(room, OWNER, RoomCommand::Unban(user)).await;
            }
            servers.command(room, user, RoomCommand::Join { invite: None }).await;
            open_again(&client, room).await;
        });
    }

    /// Ends all faults, waits until everything has arrived, and checks the promises.
    pub(super) async fn finish(mut self) -> (Vec<String>, Happened) {
        self.servers.network.heal();
        self.servers.database.heal();
        let ending = async { while self.tasks.join_next().await.is_some() {} };
        if timeout(CALM * 4, ending).await.is_err() {
            self.wrong.push("progress: a command to a room never ends".to_owned());
        }
        for place in 0..PLACES {
            self.servers.start(place).await;
        }
        self.join_all().await;
        self.arrive().await;
        self.count_unread().await;
        self.see_each_other().await;
        let happened = self.check().await;
        self.servers.all().iter().for_each(|server| server.end());
        self.servers.network.clear();
        (self.wrong, happened)
    }

    /// Waits until every message is answered, and every client has everything.
    async fn arrive(&mut self) {
        let deadline = Instant::now() + CALM;
        for person in &self.people {
            let arrived = async {
                person.client.settled().await;
                for room in self.rooms {
                    let head = self.rows(room).await.len() as Seq;
                    open_again(&person.client, room).await;
                    person.client.caught_up(room, head).await;
                }
            };
            if tokio::time::timeout_at(deadline, arrived).await.is_err() || person.client.ending().is_some() {
                self.wrong.push(format!("progress: {} waits: {}", person.user, person.client.waiting()));
            }
        }
    }

    /// Waits until the devices that have no room open show the right numbers.
    async fn count_unread(&mut self) {
        let deadline = Instant::now() + CALM;
        let devices = std::mem::take(&mut self.idle_devices);
        for person in &devices {
            for room in self.rooms {
                let mut seen = (None, 0);
                let right = async {
                    while seen.0 != Some(seen.1) {
                        sleep(Duration::from_millis(50)).await;
                        seen = (person.unread(room), self.unread(person.user, room).await);
                    }
                };
                if tokio::time::timeout_at(deadline, right).await.is_err() {
                    let (shown, right) = seen;
                    self.wrong.push(format!("unread: {} sees {shown:?} of {right} messages", person.user));
                }
            }
        }
    }

    /// The messages behind a user's read mark that are not deleted, counted in the log.
    async fn unread(&self, user: UserId, room: RoomId) -> u64 {
        let store = &self.servers.database.memory;
        let mark = store.read_marks(user, &[room]).await.expect("the memory answers")[0];
        let member = store.member(room, user).await.expect("the memory answers");
        let read = mark.max(member.map_or(0, |member| member.joined_seq));
        let rows = self.rows(room).await;
        let deleted: Vec<Seq> = rows.iter().filter_map(|row| Some(row.deletion()?.target)).collect();
        let unread = rows.iter().filter(|row| row.seq > read && row.kind.is_message());
        unread.filter(|row| !deleted.contains(&row.seq)).count() as u64
    }

    /// The last user leaves. The others have to see that, and each other.
    async fn see_each_other(&mut self) {
        let leaver = self.people.pop().expect("there are people");
        let left = leaver.user;
        self.take_testimony(&leaver);
        drop(leaver);
        let mut everybody = self.users();
        self.people.iter_mut().for_each(Person::forget_watches);
        let online = everybody.clone();
        everybody.push(left);
        let deadline = Instant::now() + PRESENCE;
        while !self.people.iter().all(|person| person.sees(&online)) {
            if Instant::now() > deadline {
                let views =
                    self.people.iter().map(|person| format!("{} sees {}", person.user, person.shown()));
                self.wrong
                    .push(format!("presence: {left} has left, but {}", views.collect::<Vec<_>>().join("; ")));
                return;
            }
            self.people.iter_mut().for_each(|person| person.watch(&everybody));
            sleep(Duration::from_millis(200)).await;
        }
    }

    async fn rows(&self, room: RoomId) -> Vec<Row> {
        let log = &self.servers.database.memory;
        log.rows_after(room, 0, Seq::MAX >> 1, usize::MAX).await.expect("the memory answers")
    }

    fn take_testimony(&mut self, person: &Person) {
        let Testimony { record, stored, wrong } = person.testimony();
        self.records.push(record);
        self.stored.push(stored);
        self.wrong.extend(wrong.into_iter().map(|wrong| format!("{}: {wrong}", person.user)));
    }

    /// Compares what clients have sent and received with the logs.
    async fn check(&mut self) -> Happened {
        for person in std::mem::take(&mut self.people) {
            self.take_testimony(&person);
        }
        let mut logs = BTreeMap::new();
        let mut happened = Happened::new();
        for room in self.rooms {
            let rows = self.rows(room).await;
            if !rows.is_sorted_by_key(|row| row.epoch) {
                self.wrong.push("one-writer: an epoch goes back".to_owned());
            }
            let newest: BTreeMap<_, _> =
                rows.iter().filter_map(Row::author_mark).map(|mark| (mark.user, mark.seq)).collect();
            for (user, seq) in newest {
                if self.servers.database.memory.read_marks(user, &[room]).await.expect("the memory answers")
                    [0]
                    < seq
                {
                    self.wrong.push(format!("unread: {user} has not read their own message {seq}"));
                }
            }
            let absences = absences(&rows);
            for (record, stored) in self.records.iter().zip(&self.stored) {
                let user = record.user;
                let absences = absences.get(&user).map_or(&[][..], Vec::as_slice);
                let seen = record.rooms.get(&room).into_iter().flatten();
                let stored = stored.get(&room).into_iter().flatten().copied();
                let wrong = received_while_absent(seen.zip(stored), absences);
                self.wrong.extend(wrong.map(|seq| format!("removed-members: {user} has received {seq}")));
            }
            *happened.entry("removals").or_default() += absences.values().map(Vec::len).sum::<usize>();
            *happened.entry("deletions").or_default() +=
                rows.iter().filter(|row| row.kind == Kind::Deletion).count();
            let entries = rows.iter().map(|row| reader::to_entry(row, Some(row.from)));
            logs.insert(room, Log::new(DURABLE_INCARNATION, entries));
        }
        for (_, epoch) in self.servers.database.shared_epochs() {
            self.wrong.push(format!("one-writer: two servers have claimed epoch {epoch}"));
        }
        let report = check(&logs, &self.records, Phase::Settled);
        self.wrong.extend(report.violations.iter().map(ToString::to_string));
        let database = self.servers.database.happened();
        happened.extend([
            ("stored entries", report.lines),
            ("deliveries", report.delivered),
            ("acks", report.acks),
            ("resumed streams", report.resumed),
            ("named gaps", report.gaps),
            ("slow readers", self.servers.catch_ups() as usize),
            ("broken links", self.servers.network.broken_links()),
            ("claims", database.claims),
            ("late writes", database.late + database.twice),
            ("lost writes", database.never),
            ("lost answers", database.answer_lost),
            ("refused writes", database.refused),
            ("outages of the database", database.out),
        ]);
        happened
    }
}

async fn start_again(servers: Arc<Servers>, place: usize, away: Duration) {
    sleep(away).await;
    servers.start(place).await;
}

/// Opens a room that the client may just be closing, because it learns of a removal late.
async fn open_again(client: &Client, room: RoomId) {
    for _ in 0..3 {
        client.open(room);
        sleep(Duration::from_millis(200)).await;
        let _ = timeout(CALM / 4, client.live(room)).await; // the end of the run finds out
    }
}

/// Entries during which a user was no member: from the removal to the next join, if there was one.
type Absence = (Seq, Option<Seq>);

fn absences(rows: &[Row]) -> BTreeMap<UserId, Vec<Absence>> {
    let mut absences: BTreeMap<UserId, Vec<Absence>> = BTreeMap::new();
    for row in rows.iter().filter(|row| row.kind == Kind::Membership) {
        let change =
            row.body.as_ref().map(Body::parse::<MembershipChange>).expect("these entries are never erased");
        let MembershipChange { user, change, .. } = change.expect("a membership entry");
        let of_user = absences.entry(user).or_default();
        match (change, of_user.last_mut()) {
            (Membership::Joined, Some((_, until @ None))) => *until = Some(row.seq),
            (Membership::Left | Membership::Kicked | Membership::Banned, last)
                if last.as_ref().is_none_or(|(_, until)| until.is_some()) =>
            {
                of_user.push((row.seq, None));
            }
            _ => {}
        }
    }
    absences
}

/// An entry that a client got although its user was no member then: the next join was not stored yet.
fn received_while_absent<'a>(
    mut seen: impl Iterator<Item = (&'a Seen, Seq)>,
    absences: &[Absence],
) -> Option<Seq> {
    seen.find_map(|(seen, stored)| {
        let Seen::Entry(line) = seen else { return None };
        let is_absent =
            |(from, until): &Absence| line.seq > *from && until.is_none_or(|until| stored < until);
        absences.iter().any(is_absent).then_some(line.seq)
    })
}

/// Servers look it up after a link was down, and end the sessions of a device that has none.
fn sign_in(user: u128, device: u128) -> SignIn {
    SignIn {
        device: DeviceId::from_u128(device),
        user: UserId::from_u128(user),
        label: String::new(),
        created_at: 0,
        last_used_at: 0,
        expires_at: Millis::MAX,
        tokens: TokenFamily { current: [0; 32], previous: None, rotated_at: 0 },
    }
}
