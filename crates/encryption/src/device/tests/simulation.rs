//! Devices that race and crash at any step, beside restored backups, stale answers and broken commits. Afterwards the room must go
//! on, members must read what they may, and those who were removed must lack the keys of what came later.
//!
//! `ROOKERY_SEEDS` says how many seeds run, and `ROOKERY_SEED` names the first.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    pin::Pin,
    rc::Rc,
    task::{Context, Poll, Waker},
};

use protocol::{Kind, Seq, UserId};

use super::{model_server::ModelServer, world::*};
use crate::{Access, AccountStatus, Error, RoomStatus, Standing, public_group::Published};

const USERS: [UserId; 4] = [ADA, BOB, CY, EVE];
const ACTIONS: usize = 40;
const MAX_DEVICES: usize = 7;

type Task = Pin<Box<dyn Future<Output = Result<(), Error>>>>;

struct Simulation {
    world: World,
    /// Each with what it is doing.
    devices: Vec<(TestHost, Option<Task>)>,
    /// All recovery codes that were ever shown.
    codes: Vec<(UserId, String)>,
    sent: Rc<RefCell<BTreeMap<Seq, String>>>,
    /// Copies of devices that must not read behind an entry.
    excluded: Vec<(TestDevice, Seq)>,
    /// Who has had the same keys and been in the room since it began.
    founders: Vec<UserId>,
    backup: ModelServer,
    /// A third of the seeds have no restores, stale answers, broken commits or key resets.
    is_calm: bool,
}

#[expect(clippy::disallowed_methods, reason = "a test's own settings")]
fn setting(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

#[test]
fn an_encrypted_room_goes_on_through_races_crashes_and_restored_backups() {
    let first = setting("ROOKERY_SEED").unwrap_or(0);
    let seeds = first..first + setting("ROOKERY_SEEDS").unwrap_or(4);
    let failed: Vec<_> = seeds
        .filter(|seed| std::panic::catch_unwind(|| Simulation::new(*seed).run()).is_err())
        .inspect(|seed| println!("seed {seed} has failed"))
        .collect();
    assert!(failed.is_empty(), "failed seeds: {failed:?}");
}

/// Says yes to every question about trust.
async fn agree(device: &mut TestDevice) -> Result<RoomStatus, Error> {
    let mut status = device.sync_room(ROOM).await?;
    if status.access == Access::Unconfirmed {
        status = device.confirm(ROOM).await?;
    }
    for person in
        status.people.iter().filter(|person| matches!(person.standing, Standing::Waiting | Standing::NewKeys))
    {
        if let (Access::Ready, Some(number)) = (status.access, &person.safety_number) {
            device.let_in(ROOM, person.user, number).await?;
        }
    }
    Ok(status)
}

impl Simulation {
    fn new(seed: u64) -> Self {
        let (world, founders) = (World::new(seed), vec![ADA, BOB, CY]);
        let mut devices: Vec<_> = founders.iter().map(|user| world.person(*user)).collect();
        world.server().room(ROOM).members.extend(&founders);
        world.server().room(ROOM).shares_history = seed.is_multiple_of(2);
        devices[0].encrypt(ROOM, &founders).run();
        let codes = devices.iter_mut().map(|device| (device.user, device.code())).collect();
        let devices = devices.into_iter().map(|device| (device.host, None)).collect();
        let (backup, is_calm) = (world.server().clone(), seed.is_multiple_of(3));
        Self { world, devices, codes, sent: Rc::default(), excluded: Vec::new(), founders, backup, is_calm }
    }

    fn run(mut self) {
        for action in 0..ACTIONS {
            self.act(action);
            (0..self.below(40) * self.devices.len()).for_each(|_| self.step());
        }
        let mut members = self.settle();
        for (index, device) in members.iter_mut().enumerate() {
            let text = format!("last {index}");
            self.sent.borrow_mut().insert(device.say(&text), text);
        }
        self.check_history(&mut members);
        self.check_excluded(|_| true);
    }

    fn below(&self, bound: usize) -> usize {
        usize::from(u16::from_be_bytes(self.world.random.array().0)) % bound
    }

    /// One device gets to its next request or write, or crashes.
    fn step(&mut self) {
        let (index, crashes) = (self.below(self.devices.len()), self.below(60) == 0);
        let task = &mut self.devices[index].1;
        match task.as_mut().map(|task| task.as_mut().poll(&mut Context::from_waker(Waker::noop()))) {
            Some(Poll::Pending) if !crashes => {}
            Some(Poll::Ready(Err(error @ (Error::Invalid(_) | Error::Unavailable(_))))) => panic!("{error}"),
            _ => *task = None,
        }
    }

    fn act(&mut self, action: usize) {
        let (index, user) = (self.below(self.devices.len()), USERS[self.below(USERS.len())]);
        match self.below(if self.is_calm { 24 } else { 30 }) {
            0..19 if self.devices[index].1.is_none() => {
                self.devices[index].1 = Some(self.task(index, user, action))
            }
            19..22 if self.devices.len() < MAX_DEVICES => self.sign_in(user),
            22 if user != ADA => self.remove(user),
            23 if self.devices.len() > 2 => self.lose(index),
            24 => self.backup = self.world.server().clone(),
            25 => self.restore(),
            26 => *self.devices[index].0.stale.lock().unwrap() = Some(self.backup.clone()),
            27 => self.break_group(index),
            28 => self.reset(index),
            _ => {}
        }
    }

    fn task(&mut self, index: usize, user: UserId, action: usize) -> Task {
        let (mut device, sent, kind) = (self.devices[index].0.device(), self.sent.clone(), self.below(11));
        if kind < 2 && self.world.server().room(ROOM).members.insert(user) {
            self.check_excluded(|device| device.user == user);
        }
        Box::pin(async move {
            match kind {
                0 | 1 => device.add(ROOM, &[user]).await.map(drop),
                2 => agree(&mut device).await.map(drop),
                3 => device.sync().await.map(drop),
                4 => device.read_log().await.map(drop),
                5 => device.renew(ROOM).await.map(drop),
                _ => {
                    let seq = device.post(Kind::Message, None, &action.to_string()).await?;
                    sent.borrow_mut().insert(seq, action.to_string());
                    Ok(())
                }
            }
        })
    }

    fn code(&self, user: UserId) -> Option<String> {
        let root = self.world.server().key_boxes.get(&user)?.identity.root;
        let root_of =
            |code: &str| crate::recovery_code::RecoveryCode::parse(code).unwrap().secret(user).signing_key();
        self.codes
            .iter()
            .find(|(of, code)| *of == user && root_of(code) == root)
            .map(|(_, code)| code.clone())
    }

    fn sign_in(&mut self, user: UserId) {
        let mut device = self.world.sign_in(user);
        let index = self.devices.len();
        self.devices.push((device.host.clone(), None));
        let Some(code) = self.code(user) else { return self.reset(index) };
        self.devices[index].1 = Some(Box::pin(async move {
            device.recover(&code).await?;
            device.sync().await.map(drop)
        }));
    }

    fn reset(&mut self, index: usize) {
        self.devices[index].1 = None;
        let mut device = self.devices[index].0.device();
        device.reset_keys().run();
        self.codes.push((device.user, device.code()));
        self.founders.retain(|founder| *founder != device.user);
    }

    fn remove(&mut self, user: UserId) {
        self.world.server().room(ROOM).remove(user);
        self.founders.retain(|founder| *founder != user);
        let head = self.head();
        let own = self.devices.iter().filter(|(host, _)| host.caller.0 == user);
        self.excluded.extend(own.map(|(host, _)| (host.device().copy(), head)));
    }

    fn lose(&mut self, index: usize) {
        let lost = self.devices.remove(index).0.device();
        self.world.server().sign_out(lost.host.caller);
        let (id, code) = (lost.id, self.code(lost.user));
        if let Some((host, task)) = self.devices.iter_mut().find(|(host, _)| host.caller.0 == lost.user) {
            let mut other = host.device();
            *task = Some(Box::pin(async move {
                other.sign_out(id, code.as_deref()).await?;
                other.continue_sign_out().await.map(drop)
            }));
        }
        self.excluded.push((lost, self.head()));
    }

    fn restore(&mut self) {
        self.check_excluded(|_| true);
        let signed_in = self.world.server().signed_in.clone();
        self.world.server().restore(&self.backup);
        self.world.server().signed_in = signed_in;
        self.backup = self.world.server().clone();
        self.sent.borrow_mut().split_off(&(self.head() + 1));
        for (host, task) in &mut self.devices {
            (*task, *host.stale.lock().unwrap()) = (None, None);
        }
    }

    fn break_group(&mut self, index: usize) {
        self.devices[index].1 = None;
        let mut device = self.devices[index].0.device();
        if device.sync_room(ROOM).try_run().is_ok_and(|status| status.access == Access::Ready) {
            let mut commit = device.forge(|_| {});
            *commit.message.as_mut().unwrap().0.last_mut().unwrap() ^= 1;
            device.submit(commit).ok();
        }
    }

    fn head(&self) -> Seq {
        self.world.server().room(ROOM).log.len() as Seq
    }

    /// The faults end, and people do what their clients tell them. Returns the members' devices.
    fn settle(&mut self) -> Vec<TestDevice> {
        let users: Vec<_> = self.world.server().room(ROOM).members.iter().copied().collect();
        for user in &users {
            if self.devices.iter().all(|(host, _)| host.caller.0 != *user) {
                self.sign_in(*user);
            }
        }
        let mut members: Vec<_> = self.devices.drain(..).map(|(host, _)| host.device()).collect();
        members.retain(|device| users.contains(&device.user));
        for _ in 0..10 {
            let head = self.head();
            let ready =
                members.iter_mut().map(|device| self.attend(device)).filter(|is_ready| *is_ready).count();
            if head == self.head() && ready == members.len() {
                return members;
            } else if head == self.head() && ready == 0 {
                assert!(self.founders.is_empty(), "nobody has access");
                members[0].restart(ROOM, &users).run();
            }
        }
        panic!("the room does not come to rest");
    }

    fn attend(&mut self, device: &mut TestDevice) -> bool {
        *device.host.stale.lock().unwrap() = None;
        match device.create_keys().run() {
            AccountStatus::Ready { recovery_code, .. } => {
                self.codes.extend(recovery_code.map(|code| (device.user, code)))
            }
            _ => _ = device.recover(&self.code(device.user).unwrap()).run(),
        }
        let is_ready = agree(device).run().access == Access::Ready;
        if !is_ready && self.has_replaced_keys(device) {
            device.reset_keys().run();
            self.codes.push((device.user, device.code()));
            self.founders.retain(|founder| *founder != device.user);
        }
        is_ready
    }

    /// A restore has brought back keys that the user had replaced. The group refuses them, as it would a thief's.
    fn has_replaced_keys(&self, device: &TestDevice) -> bool {
        let info = self.world.server().room(ROOM).head().unwrap().group.clone();
        let roster = Published::new(ROOM, &info.group_info, &info.tree).unwrap().members.roster;
        let me = device.own().certificate.identity;
        roster.holder(&me).is_some() && roster.admitted(&me).is_none()
    }

    fn check_history(&self, members: &mut [TestDevice]) {
        let logs: Vec<BTreeMap<_, _>> =
            members.iter_mut().map(|one| one.read_log().run().into_iter().collect()).collect();
        for (seq, text) in self.sent.borrow().iter() {
            let is_lost = logs.iter().all(|log| !log[seq].starts_with(text));
            for (device, log) in members.iter().zip(&logs) {
                let is_right = match log[seq].as_str() {
                    "(withheld)" => !self.founders.contains(&device.user) && !text.starts_with("last"),
                    // Only people who have left, or have lost their keys, had its key.
                    "(waiting)" => {
                        is_lost
                            && !members.iter().any(|one| {
                                self.founders.contains(&one.user) && one.user == self.world.entry(*seq).from
                            })
                    }
                    shown => shown == text || (!self.is_calm && shown == format!("{text} (out of place)")),
                };
                assert!(is_right, "{} shows {} at {seq}", device.user, log[seq]);
            }
        }
    }

    /// Checks these devices, and then forgets them.
    fn check_excluded(&mut self, is_meant: impl Fn(&TestDevice) -> bool) {
        for (mut device, head) in self.excluded.extract_if(.., |(device, _)| is_meant(device)) {
            device.host.stale = Default::default();
            for (seq, _) in self.sent.borrow().range(head + 1..) {
                assert!(
                    !device.can_get_key_of(*seq),
                    "a removed device of {} has the key of {seq}",
                    device.user
                );
            }
        }
    }
}
