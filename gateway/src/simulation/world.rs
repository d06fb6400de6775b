//! Servers, clients and what happens to them; and in the end, whether the promises were kept.

mod failover;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use actors::rooms::{ListedRoom, NewRoom, ReadPosition, RoomCommand};
use client::{
    Client, Record,
    check::{Log, Phase, check},
    record::Seen,
};
use protocol::{
    Body, DeviceId, ErrorCode, Kind, Millis, RoomId, Seq, UserId,
    entry::{Durability, HistoryAccess, Membership, MembershipChange, Visibility},
};
use rookery_test_support::{Random, attention};
use store::{
    Accounts, Marks, RoomLog,
    rules::{notifications::inbox::states::Change, reading::reader},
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
    event::{Event, Extra, Removal, Step},
    person::{Person, Testimony},
    servers::{PLACES, Servers},
    watcher::Watcher,
};

/// Users and devices: the first user, who owns the rooms, has two clients.
const DEVICES: [(u128, u128); PEOPLE] = [(1, 1), (1, 2), (2, 3), (3, 4), (4, 5), (5, 6)];
pub(super) const PEOPLE: usize = 6;
/// Further devices of three of them, which open no room and show what is unread.
const WATCHERS: [(u128, u128); 3] = [(1, 7), (2, 8), (3, 9)];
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
    watchers: Vec<Watcher>,
    began: Instant,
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
        for (user, device) in DEVICES.into_iter().chain(WATCHERS) {
            servers.database.memory.create_sign_in(&sign_in(user, device)).await.expect("memory never fails");
        }
        let people =
            DEVICES.map(|(user, device)| Person::start(user, device, random, &servers, began)).into();
        let watchers = WATCHERS.map(|device| Watcher::start(device, rooms, random, &servers, began)).into();
        let mut world = Self {
            servers,
            people,
            watchers,
            began,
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
            Event::Say { who, room, kind, which, bytes, extra } => {
                self.say(who, room, kind, which, bytes, extra)
            }
            Event::Flood { who, room } => {
                (0..FLOOD).for_each(|_| self.say(who, room, Kind::Message, 0, 12_000, Extra::None))
            }
            Event::Look { who, room, marks } => {
                if let Some(seq) = self.people[who].look(self.rooms[room], marks) {
                    let own = self.watchers.iter().filter(|watcher| watcher.user == self.people[who].user);
                    own.for_each(|watcher| watcher.note(attention::Event::Reads { room, seq }));
                }
            }
            Event::CutWatcher { which } => self.watchers[which % WATCHERS.len()].client.cut(),
            Event::Tick { which, room } => self.watchers[which % WATCHERS.len()].tick(room, &servers).await,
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

    fn say(&mut self, who: usize, room: usize, kind: Kind, which: u64, bytes: usize, extra: Extra) {
        self.said += 1;
        let text = format!("{} {}", self.said, "x".repeat(bytes));
        self.people[who].say(self.rooms[room], kind, which, &text, extra);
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
        let calm_from = self.micros();
        // Its first counts have to come while the servers repair what the faults have done.
        self.watchers[0].client.cut();
        self.join_all().await;
        self.arrive().await;
        self.leave_news().await;
        self.check_watchers(calm_from).await;
        self.see_each_other().await;
        let happened = self.check().await;
        self.servers.all().iter().for_each(|server| server.end());
        self.servers.network.clear();
        (self.wrong, happened)
    }

    /// Gives the second user a new read mark in the first room, and after it a mention, a ticked mention and a deleted message.
    /// Few runs end so by chance. The other room stays as the faults have left it.
    async fn leave_news(&mut self) {
        let say = |kind, extra| Event::Say { who: PEOPLE - 1, room: 0, kind, which: 0, bytes: 0, extra };
        for event in [
            say(Kind::Message, Extra::None),
            Event::Look { who: 2, room: 0, marks: true },
            say(Kind::Message, Extra::Mention(2)),
            say(Kind::Message, Extra::Mention(2)),
            Event::Tick { which: 1, room: 0 },
            say(Kind::Message, Extra::None),
            say(Kind::Deletion, Extra::None),
        ] {
            self.step(&Step { after: Duration::ZERO, event }).await;
            self.arrive().await;
        }
    }

    /// Waits until every message is answered, and every client has everything.
    async fn arrive(&mut self) {
        let deadline = Instant::now() + CALM;
        for person in &self.people {
            let arrived = async {
                person.client.wait_settled().await?;
                for room in self.rooms {
                    let head = self.rows(room).await.len() as Seq;
                    open_again(&person.client, room).await;
                    person.client.wait_caught_up(room, head).await?;
                }
                Ok::<_, client::WaitError>(())
            };
            let has_arrived = tokio::time::timeout_at(deadline, arrived).await == Ok(Ok(()));
            if !has_arrived || person.client.ending().is_some() {
                self.wrong.push(format!("progress: {} waits: {}", person.user, person.client.waiting()));
            }
        }
    }

    fn micros(&self) -> u64 {
        self.began.elapsed().as_micros() as u64
    }

    /// Waits until the devices that have no room open have to be current, and checks all that they were told.
    async fn check_watchers(&mut self, calm_from: u64) {
        let times = attention::Times { faults: vec![(0, calm_from)], calm_from, quiet_from: self.micros() };
        sleep(Duration::from_micros(attention::CURRENT_WITHIN)).await;
        let mut logs = Vec::new();
        for room in self.rooms {
            let log = logs.push_mut(attention::Log::default());
            self.rows(room).await.iter().for_each(|row| log.add(&reader::to_entry(row, None)));
        }
        for (watcher, server) in std::mem::take(&mut self.watchers).into_iter().zip(self.servers.all()) {
            let list = server.rooms.list(watcher.user, None, ROOMS).await.expect("nothing fails any more");
            for ListedRoom { mine, position, last, .. } in list.items {
                let room =
                    self.rooms.iter().position(|room| *room == mine.room.room).expect("there are no others");
                let ReadPosition { head, read: mark, unread, mentions } = position.unwrap_or_default();
                watcher.note(attention::Event::Listed {
                    room,
                    head,
                    mark,
                    unread,
                    mentions,
                    last: last.map(|it| it.entry.seq),
                });
                watcher.note(attention::Event::Inbox {
                    room,
                    new: watcher.keep_new(room, Change::default()).await,
                });
            }
            self.wrong.extend(watcher.check(&logs, &times));
        }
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
            ("false alarms", self.servers.all().iter().map(|server| server.peer.false_alarms()).sum()),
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
        // After a refusal, the servers get the whole time to recover. The end of the run finds out whether they have.
        let deadline = Instant::now() + CALM / 4;
        if let Ok(Err(_)) = tokio::time::timeout_at(deadline, client.wait_live(room)).await {
            tokio::time::sleep_until(deadline).await;
        }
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
