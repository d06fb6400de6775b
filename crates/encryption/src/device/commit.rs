//! Makes the commit that a room needs next from this device: to start a group, to join it, or to change it.

use openmls::prelude::KeyPackage;
use protocol::UserId;

use super::{
    Device,
    account::Account,
    parse,
    plan::{Intent, Plan, is_awaited},
    room::{Leaf, Room},
};
use crate::{
    api::{Certificate, Directory, GroupInfo, GroupState, NewCommit, Package, PackageClaim, Packages},
    error::Error,
    group::{self, Changes, Group, OwnDevice},
    host::Host,
    known_group::Verdict,
    public_group::{Members, Published},
    removals::Removals,
    room_key::{Epoch, RoomKey},
    roster::{Person, Roster},
};

/// The result of one [`Attempt`].
pub(super) enum Outcome {
    /// Nothing is left to do, or nothing can be done. The room's group has these people.
    Done(Roster),
    /// The server has accepted a commit that carries out the intent.
    Committed,
    /// The device has joined, or lost a race.
    Again,
}

/// Key packages that were claimed for a commit, and serve again if it loses its race.
#[derive(Default)]
pub(super) struct Claimed {
    users: Vec<UserId>,
    packages: Vec<Package>,
}

/// One try to make a commit, by a device that has caught up.
pub(super) struct Attempt<'a, H> {
    pub(super) device: &'a Device<H>,
    pub(super) me: OwnDevice,
    pub(super) account: &'a Account,
    pub(super) room: &'a mut Room,
    pub(super) state: &'a GroupState,
    pub(super) intent: Intent<'a>,
    pub(super) claimed: &'a mut Claimed,
}

impl<H: Host> Attempt<'_, H> {
    pub(super) async fn run(mut self) -> Result<Outcome, Error> {
        let is_restart = matches!(self.intent, Intent::Restart(_));
        let head = self.room.keyring.head();
        match self.room.roster().cloned() {
            Some(known) if is_restart || head == 0 || self.room.leaf == Leaf::BrokenBy(head) => {
                self.replace(known).await
            }
            Some(known) if self.room.is_member(&self.me.certificate) => self.change(known).await,
            None if head == 0 && (is_restart || matches!(self.intent, Intent::Encrypt(_))) => {
                self.start(Roster { history_from: Some(self.next_group()), ..Roster::default() }).await
            }
            None if head == 0 => Ok(Outcome::Done(Roster::default())),
            _ => self.enter().await,
        }
    }

    /// Decides about the server's group, which this device is not in.
    async fn enter(&mut self) -> Result<Outcome, Error> {
        let info: GroupInfo = match self.device.get(self.room.path("/info")).await {
            Err(error) if error.is_conflict() => return Ok(Outcome::Again),
            info => info?,
        };
        if info.number != self.room.keyring.head() {
            return Ok(Outcome::Again);
        }
        let Published { members, signer } = Published::new(self.room.id, &info.group_info, &info.tree)?;
        let (me, contacts) = (&self.me.certificate.identity, &self.account.contacts);
        let shown = std::mem::take(&mut self.room.unconfirmed);
        let is_admitted = members.roster.admitted(me).is_some();
        let is_alone = !is_admitted && self.state.members == [me.user];
        if is_alone || matches!(self.intent, Intent::Restart(_)) {
            let mut roster = self.room.roster().unwrap_or(&members.roster).clone();
            roster.remove(self.next_group(), |one| {
                is_alone || one.root().is_none_or(|root| contacts.trust(one.user, root).is_none())
            });
            return self.start(roster).await;
        }
        match (self.room.judge(&members, &signer.identity, me, contacts), &self.room.known) {
            // The user's new keys were let in only after the server went back.
            (Verdict::Replace(roster), _) if is_admitted && roster.holder(me).is_none() => {
                self.start(roster).await
            }
            (Verdict::Replace(roster), _) => self.replace(roster).await,
            _ if !is_admitted => Ok(Outcome::Done(members.roster)),
            (Verdict::Join, _) => self.join(&info, members).await,
            (Verdict::Ask(strangers), Some(known))
                if self.intent == Intent::Confirm && strangers == shown =>
            {
                self.start(known.confirmed(&members, &strangers)).await
            }
            (Verdict::Ask(strangers), _) => {
                self.room.unconfirmed = strangers;
                Ok(Outcome::Done(members.roster))
            }
        }
    }

    async fn join(&mut self, info: &GroupInfo, members: Members) -> Result<Outcome, Error> {
        // The server can't check the key for joining in a group info.
        let Ok((group, commit)) = Group::join(self.room.id, info, &self.me) else {
            return self.start(members.roster).await;
        };
        let keyring = &self.room.keyring;
        let last = keyring
            .commits
            .last()
            .and_then(|head| keyring.key(head))
            .filter(|key| key.epoch == members.epoch)
            .cloned();
        let directory = self.directory().await?;
        self.submit(group, commit, last, &directory, None).await.map(|_| Outcome::Again)
    }

    /// Starts a new group in place of one that can't go on. Only the user's word makes somebody do that who was not let in.
    async fn replace(&mut self, roster: Roster) -> Result<Outcome, Error> {
        if roster.admitted(&self.me.certificate.identity).is_none()
            && !matches!(self.intent, Intent::Restart(_))
        {
            return Ok(Outcome::Done(roster));
        }
        self.start(roster).await
    }

    async fn start(&mut self, last: Roster) -> Result<Outcome, Error> {
        let (epoch, directory) = (self.next_group(), self.directory().await?);
        let roster = self.plan(epoch, &directory).roster(&last, self.intent);
        roster.check(epoch)?;
        let newcomers = self.newcomers(&directory, &Roster::default(), &roster);
        let changes = |added| Changes { roster: roster.clone(), added, removed: Vec::new() };
        let added = self.packages(&newcomers).await?;
        // Key packages that are right one by one can clash, if a member wants that. Then the devices join by themselves.
        let (group, commit) = Group::start(self.room.id, epoch, &self.me, changes(added))
            .or_else(|_| Group::start(self.room.id, epoch, &self.me, changes(Vec::new())))?;
        // The own last key may lead further back than people of another branch of the group may read.
        let key = self
            .room
            .key
            .clone()
            .filter(|key| self.room.roster() == Some(&last) && key.epoch == self.room.epoch());
        self.submit(group, commit, key, &directory, Some(&newcomers)).await
    }

    /// Makes a member's commit, if there is a reason for one.
    async fn change(&mut self, mut last: Roster) -> Result<Outcome, Error> {
        let mut removals: Removals = self.device.load("removals").await?.unwrap_or_default();
        if removals.note(self.room.id, &last) {
            self.device.store("removals", &removals).await?;
        }
        let is_back = |person: &Person| person.user != self.device.user && removals.has(self.room.id, person);
        if last.people.iter().any(is_back) {
            last.remove(self.next_group(), is_back);
            return self.start(last).await;
        }

        let is_due = self.is_due(&last)?;
        if !is_due && matches!(self.intent, Intent::Read | Intent::Write | Intent::Confirm) {
            return Ok(Outcome::Done(last));
        }
        let (epoch, directory) = (self.room.epoch().next(), self.directory().await?);
        let roster = self.plan(epoch, &directory).roster(&last, self.intent);
        if !is_due && roster == last {
            return Ok(Outcome::Done(last));
        }
        roster.check(epoch)?;
        let Some(group) = self.device.current_group(self.room).await? else {
            self.room.leaf = Leaf::Absent;
            return Ok(Outcome::Again);
        };
        let stays =
            |device: &Certificate| directory.has_device(device) && roster.holder(&device.identity).is_some();
        let removed = group
            .members
            .devices
            .iter()
            .filter(|(_, device)| !stays(device))
            .map(|(leaf, _)| *leaf)
            .collect();
        let newcomers = self.newcomers(&directory, &last, &roster);
        let added = self.packages(&newcomers).await?;
        match group.commit(&self.me, Changes { roster, added, removed }) {
            Ok((group, commit)) => {
                self.submit(group, commit, self.room.key.clone(), &directory, Some(&newcomers)).await
            }
            Err(_) => self.start(last).await,
        }
    }

    fn is_due(&self, roster: &Roster) -> Result<bool, Error> {
        let (room, user) = (&*self.room, self.device.user);
        Ok(self.intent == Intent::Renew
            || (self.intent == Intent::Write && room.needs_commit)
            // At once: a status lists only members, so the server could otherwise hide somebody who has the keys.
            || roster.people.iter().any(|person| !self.state.members.contains(&person.user))
            || room.has_lost_device(self.account.key_box()?)
            || room.should_ask(user, self.device.host.now())
            || room.requests.values().any(|request| !room.answer(request, roster).is_empty())
            || self
                .state
                .identities
                .iter()
                .any(|identity| is_awaited(identity, user, roster, &self.account.contacts)))
    }

    /// Adds what concerns older keys, and sends the commit. The next catching up finds the stored group, even after a crash.
    /// A device that joins has no `newcomers` and shares no older keys, because the group may still have devices that are gone.
    async fn submit(
        &mut self,
        group: Group,
        mut commit: NewCommit,
        last: Option<RoomKey>,
        directory: &Directory,
        newcomers: Option<&[Certificate]>,
    ) -> Result<Outcome, Error> {
        let roster = &group.members.roster;
        let last = last.filter(|last| roster.all_may_read(last.epoch));
        commit.number = self.room.keyring.head() + 1;
        commit.last_key = last.as_ref().map(|last| group.key().seal_last(last, &self.me.random));
        commit.shared_keys =
            newcomers.map_or_else(Vec::new, |new| self.shared_keys(&group, last.as_ref(), new));
        commit.recovery_keys = self.recovery_keys(&group, directory, newcomers.is_some());
        if !self.room.is_member(&self.me.certificate)
            || self.room.should_ask(self.device.user, self.device.host.now())
        {
            commit.wanted = roster
                .person(self.device.user)
                .map_or_else(Vec::new, |me| self.room.keyring.missing(me.reads_from));
        }
        self.device.store_next_group(self.room, &group).await?;
        if !self.device.try_send("POST", self.room.path("/commits"), &commit).await? {
            return Ok(Outcome::Again);
        }
        *self.claimed = Claimed::default();
        Ok(Outcome::Committed)
    }

    /// The other devices of the people who are in `roster` and not in `last`.
    fn newcomers(&self, directory: &Directory, last: &Roster, roster: &Roster) -> Vec<Certificate> {
        let is_new = |device: &&Certificate| {
            device.keys != self.me.certificate.keys
                && last.holder(&device.identity).is_none()
                && roster.admitted(&device.identity).is_some()
                && device.is_valid()
        };
        directory.members.iter().flat_map(|member| &member.devices).filter(is_new).cloned().collect()
    }

    async fn packages(&mut self, devices: &[Certificate]) -> Result<Vec<KeyPackage>, Error> {
        let mut users: Vec<_> = devices.iter().map(|device| device.identity.user).collect();
        users.dedup();
        users.retain(|user| !self.claimed.users.contains(user));
        if !users.is_empty() {
            self.claimed.users.extend(&users);
            let answer =
                self.device.send("POST", self.room.path("/packages"), &PackageClaim { users }).await?;
            self.claimed.packages.extend(parse::<Packages>(&answer)?.packages);
        }
        let now = self.device.host.now();
        let of = |device: &Certificate| {
            self.claimed.packages.iter().find(|package| package.certificate == *device)
        };
        Ok(devices
            .iter()
            .filter_map(of)
            .filter(|package| package.is_valid(now))
            .flat_map(group::key_package)
            .collect())
    }

    /// The members' keys. Which devices are the user's own, the key box knows better than the server.
    async fn directory(&self) -> Result<Directory, Error> {
        let mut directory: Directory = self.device.get(self.room.path("/devices")).await?;
        let key_box = self.account.key_box()?;
        directory.members.retain(|member| self.state.members.contains(&member.user));
        for member in &mut directory.members {
            member
                .devices
                .retain(|device| device.identity.user != self.device.user || key_box.has(&device.keys));
        }
        Ok(directory)
    }

    fn plan<'a>(&'a self, epoch: Epoch, directory: &'a Directory) -> Plan<'a> {
        let (me, contacts) = (&self.me.certificate.identity, &self.account.contacts);
        Plan { epoch, me, contacts, directory, shares_history: self.state.shares_history }
    }

    fn next_group(&self) -> Epoch {
        let offered = self.room.keyring.commits.last().map(|head| head.epoch);
        self.room.epoch().max(offered.unwrap_or_default()).next_group()
    }
}
