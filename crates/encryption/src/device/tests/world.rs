//! Devices around a model server, and what their users do with them.

use std::{
    collections::BTreeMap,
    future::poll_fn,
    sync::{Arc, Mutex, MutexGuard},
    task::{Context, Poll, Waker},
};

use protocol::{Body, DeviceId, Entry, ErrorCode, Kind, Millis, RoomId, Seq, UserId};
use serde_json::Value;

use super::model_server::{Caller, ModelServer, refused};
use crate::{
    AccountStatus, Device, Draft, Error, Host, Opened, PersonStatus, Request,
    api::NewCommit,
    crypto::{Random, hash},
    group::{Changes, Group, OwnDevice},
};

pub(super) const ROOM: RoomId = RoomId::from_u128(7);
pub(super) const ADA: UserId = UserId::from_u128(1);
pub(super) const BOB: UserId = UserId::from_u128(2);
pub(super) const CY: UserId = UserId::from_u128(3);
pub(super) const EVE: UserId = UserId::from_u128(4);

pub(super) type TestDevice = Device<TestHost>;

#[derive(Clone)]
pub(super) struct World {
    server: Arc<Mutex<ModelServer>>,
    pub(super) random: Random,
}

/// Pauses before and after each effect, so that a simulation can run another device there, or end this one.
#[derive(Clone)]
pub(super) struct TestHost {
    pub(super) world: World,
    pub(super) caller: Caller,
    pub(super) records: Arc<Mutex<BTreeMap<String, Vec<u8>>>>,
    /// How far the device's clock is ahead of the server's.
    pub(super) clock_ahead: Millis,
    /// Answers the next request for a room's state, as an owner would that was paused.
    pub(super) stale: Arc<Mutex<Option<ModelServer>>>,
}

async fn pause() {
    let mut has_paused = false;
    poll_fn(|_| if std::mem::replace(&mut has_paused, true) { Poll::Ready(()) } else { Poll::Pending }).await;
}

impl Host for TestHost {
    async fn request(&self, request: Request) -> Result<String, Error> {
        pause().await;
        let stale = self.stale.lock().unwrap().take_if(|_| request.path.contains("/group?"));
        let answer = match stale {
            Some(mut stale) => stale.handle(self.caller, &request),
            None => self.world.server().handle(self.caller, &request),
        };
        pause().await;
        answer.map(|value| value.to_string())
    }

    async fn load(&self, name: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.records.lock().unwrap().get(name).cloned())
    }

    async fn store(&self, name: &str, value: Vec<u8>) -> Result<(), Error> {
        self.records.lock().unwrap().insert(name.to_owned(), value);
        pause().await;
        Ok(())
    }

    fn now(&self) -> Millis {
        self.world.server().now + self.clock_ahead
    }
}

pub(super) trait Run<T>: Future<Output = Result<T, Error>> + Sized {
    fn try_run(self) -> Result<T, Error> {
        let mut future = Box::pin(self);
        loop {
            if let Poll::Ready(result) = future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return result;
            }
        }
    }

    #[track_caller]
    fn run(self) -> T {
        self.try_run().unwrap()
    }
}

impl<T, F: Future<Output = Result<T, Error>>> Run<T> for F {}

impl World {
    pub(super) fn new(seed: u64) -> Self {
        let world = Self { server: Arc::default(), random: Random::seeded(hash("seed", &seed).0) };
        world.server().room(ROOM).shares_history = true;
        world
    }

    /// An encrypted room of these people, with one device each. The first has written "first".
    pub(super) fn with<const N: usize>(users: [UserId; N]) -> (Self, [TestDevice; N]) {
        let world = Self::new(0);
        let mut devices = users.map(|user| world.person(user));
        world.server().room(ROOM).members.extend(users);
        devices[0].encrypt(ROOM, &users).run();
        devices[0].say("first");
        devices.iter_mut().for_each(|device| assert_eq!(device.reads(), ["first"]));
        (world, devices)
    }

    pub(super) fn server(&self) -> MutexGuard<'_, ModelServer> {
        self.server.try_lock().unwrap()
    }

    pub(super) fn sign_in(&self, user: UserId) -> TestDevice {
        let caller = (user, DeviceId::from_bytes(self.random.array().0));
        self.server().signed_in.insert(caller);
        TestHost {
            world: self.clone(),
            caller,
            records: Arc::default(),
            clock_ahead: 0,
            stale: Arc::default(),
        }
        .device()
    }

    /// A device with new keys.
    pub(super) fn person(&self, user: UserId) -> TestDevice {
        let mut device = self.sign_in(user);
        device.reset_keys().run();
        device
    }

    pub(super) fn recovered(&self, user: UserId, code: &str) -> TestDevice {
        let mut device = self.sign_in(user);
        device.recover(code).run();
        device.sync().run();
        device
    }

    pub(super) fn entry(&self, seq: Seq) -> Entry {
        self.server().room(ROOM).log[seq as usize - 1].clone()
    }

    pub(super) fn groups(&self) -> usize {
        self.server().room(ROOM).groups()
    }
}

impl TestHost {
    pub(super) fn device(&self) -> TestDevice {
        Device::with_seed(self.clone(), self.caller.0, self.caller.1, self.world.random.array().0)
    }
}

/// The text, or why there is none.
pub(super) fn shown(opened: &Opened) -> String {
    match opened {
        Opened::Decrypted { body, is_out_of_place } => {
            let text = body.parse::<Value>().unwrap()["text"].as_str().unwrap().to_owned();
            if *is_out_of_place { format!("{text} (out of place)") } else { text }
        }
        Opened::Rejected { reason } => format!("({reason})"),
        other => format!("({other:?})").to_lowercase(),
    }
}

impl TestDevice {
    /// Sends as the SDKs do.
    pub(super) async fn post(&mut self, kind: Kind, target: Option<Seq>, text: &str) -> Result<Seq, Error> {
        let draft = Draft { id: text.to_owned(), kind, target, body: Body::text(text).unwrap() };
        for tries in 0..20 {
            let body = self.seal(ROOM, &draft, tries > 0).await?;
            pause().await;
            let result =
                self.host.world.server().post(self.host.caller, ROOM, draft.kind.clone(), target, body);
            if result != Err(refused(ErrorCode::StaleKeys)) {
                return result;
            }
        }
        panic!("the room refuses every message");
    }

    #[track_caller]
    pub(super) fn say(&mut self, text: &str) -> Seq {
        self.post(Kind::Message, None, text).run()
    }

    pub(super) async fn read_log(&mut self) -> Result<Vec<(Seq, String)>, Error> {
        let log: Vec<_> = self.host.world.server().room(ROOM).log.iter().cloned().map(Into::into).collect();
        let opened = self.open(ROOM, &log).await?;
        let sent = log.iter().zip(&opened).filter(|(one, _)| one.entry.kind.is_sendable());
        Ok(sent.map(|(one, opened)| (one.entry.seq, shown(opened))).collect())
    }

    #[track_caller]
    pub(super) fn reads(&mut self) -> Vec<String> {
        self.read_log().run().into_iter().map(|(_, text)| text).collect()
    }

    pub(super) fn shows(&mut self, entry: Entry) -> String {
        shown(&self.open(ROOM, &[entry.into()]).run()[0])
    }

    /// Whether it gets the key of a message from a server that shows it everything.
    pub(super) fn can_get_key_of(&mut self, seq: Seq) -> bool {
        self.host.world.server().accomplices.insert(self.id);
        let (mut account, mut room) = (self.load_account().run(), self.load_room(ROOM).run());
        if let Some(secrets) =
            self.host.world.server().key_boxes.get(&self.user).and_then(|own| own.open(&account.device))
        {
            account.backup_keys.extend(secrets.backup_keys);
        }
        self.list_commits(&mut room).run();
        self.catch_up(&mut account, &mut room).try_run().ok();
        self.restore(&account, &mut room).run();
        room.keyring.key(room.keyring.commits.iter().rfind(|commit| commit.seq < seq).unwrap()).is_some()
    }

    pub(super) fn code(&mut self) -> String {
        let AccountStatus::Ready { recovery_code: Some(code), .. } = self.account().run() else {
            panic!("no code")
        };
        code
    }

    pub(super) fn digits(&mut self) -> String {
        let AccountStatus::Waiting { digits: Some(digits) } = self.account().run() else {
            panic!("no digits")
        };
        digits
    }

    /// Another device of the same user, confirmed on this one.
    pub(super) fn approved(&mut self) -> Self {
        let mut new = self.host.world.sign_in(self.user);
        new.request_approval().run();
        self.begin_approval(new.id).run();
        self.approve(new.id, &new.digits()).run();
        new.finish_approval().run();
        new.sync().run();
        new
    }

    pub(super) fn invite(&mut self, user: UserId) {
        self.host.world.server().room(ROOM).members.insert(user);
        self.add(ROOM, &[user]).run();
    }

    pub(super) fn sees(&mut self, user: UserId) -> PersonStatus {
        self.sync_room(ROOM).run().people.into_iter().find(|person| person.user == user).unwrap()
    }

    pub(super) fn number_of(&mut self, user: UserId) -> String {
        self.sees(user).safety_number.unwrap()
    }

    /// A copy of its storage, as a thief or an old backup has it.
    pub(super) fn copy(&self) -> Self {
        let records = Arc::new(Mutex::new(self.host.records.lock().unwrap().clone()));
        TestHost { records, ..self.host.clone() }.device()
    }

    pub(super) fn own(&self) -> OwnDevice {
        self.me(&self.load_account().run()).unwrap()
    }

    pub(super) fn group(&self) -> Group {
        self.current_group(&self.load_room(ROOM).run()).run().unwrap()
    }

    /// A commit as a changed client could make it.
    pub(super) fn forge(&self, change: impl FnOnce(&mut Changes)) -> NewCommit {
        let group = self.group();
        let mut changes =
            Changes { roster: group.members.roster.clone(), added: Vec::new(), removed: Vec::new() };
        change(&mut changes);
        group.commit(&self.own(), changes).unwrap().1
    }

    pub(super) fn submit(&self, commit: NewCommit) -> Result<(), Error> {
        let mut server = self.host.world.server();
        let number = server.room(ROOM).commits.len() as u64 + 1;
        server.commit(self.host.caller, ROOM, NewCommit { number, ..commit })
    }
}
