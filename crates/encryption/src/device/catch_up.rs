//! Reads a room's new commits. This is the only way in which a device's group changes, also for its own commits.

use protocol::RoomId;

use super::{
    Device,
    account::Account,
    room::{KeyRequest, Leaf, Room},
};
use crate::{
    api::{Commit, CommitSummary, Commits, GroupState},
    bytes::decode,
    error::{Error, require},
    group::Group,
    host::Host,
    known_group::Verdict,
    provider::Stored,
};

/// Most commits of a room that a device keeps track of: 150 MB.
const MAX_COMMITS: u64 = 1_000_000;

/// What a page of commits has changed, and is not stored yet.
#[derive(Default)]
struct Progress {
    group: Option<Group>,
    packages: Option<Vec<Stored>>,
}

impl<H: Host> Device<H> {
    /// Learns of new commits, and of those that the server has lost. This needs no keys.
    pub(super) async fn list_commits(&self, room: &mut Room) -> Result<GroupState, Error> {
        let known = room.keyring.head();
        let mut state = self.group_state(room, known.max(1)).await?;
        if known > 0 && state.commits.first() == room.keyring.commits.last() {
            room.keyring.commits.extend(state.commits.drain(1..));
        } else {
            if known > 1 {
                state = self.group_state(room, 1).await?;
            }
            room.replace_commits(std::mem::take(&mut state.commits))?;
        }
        room.incarnation = state.incarnation;
        room.is_encrypted |= state.head > 0;
        room.is_settled &= room.keyring.head() == known;
        Ok(state)
    }

    async fn group_state(&self, room: &Room, from: u64) -> Result<GroupState, Error> {
        let mut commits: Vec<CommitSummary> = Vec::new();
        loop {
            let next = from + commits.len() as u64;
            let mut state: GroupState = self.get(room.path(&format!("?from={next}"))).await?;
            let is_in_order =
                state.commits.iter().zip(next..).all(|(commit, number)| commit.number == number);
            let advances = state.head < next || !state.commits.is_empty();
            require(is_in_order && advances && state.head <= MAX_COMMITS, "the server has left out commits")?;
            commits.append(&mut state.commits);
            if from + commits.len() as u64 > state.head {
                return Ok(GroupState { commits, ..state });
            }
        }
    }

    /// Applies the listed commits, and stores the result after each page.
    pub(super) async fn catch_up(&self, account: &mut Account, room: &mut Room) -> Result<(), Error> {
        while let Some(from) = (room.examined + 1..=room.keyring.head()).find(|number| room.needs(*number)) {
            let page: Commits = self.get(room.path(&format!("/commits?from={from}"))).await?;
            require(!page.commits.is_empty(), "the server has left out commits")?;
            let mut progress = Progress::default();
            for (commit, number) in page.commits.iter().zip(from..=room.keyring.head()) {
                require(commit.number == number, "the server has left out commits")?;
                self.note_older_keys(account, room, commit);
                self.apply(account, room, commit, &mut progress).await?;
                room.examined = number;
            }
            self.store_progress(account, room, progress).await?;
        }
        room.examined = room.keyring.head();
        room.keyring.read_back();
        Ok(())
    }

    fn note_older_keys(&self, account: &Account, room: &mut Room, commit: &Commit) {
        if let Some(plain) =
            commit.shared_keys.as_ref().and_then(|sealed| account.device.decrypt("room keys", sealed))
        {
            room.keyring.receive(decode(&plain).unwrap_or_default());
        }
        room.requests.retain(|device, _| !commit.shared_with.contains(device));
        if commit.wanted.is_empty() {
            return;
        }
        if commit.device == self.id {
            room.note_asked(&commit.wanted, self.host.now());
        } else {
            room.requests.insert(commit.device, KeyRequest { user: None, wanted: commit.wanted.clone() });
        }
    }

    async fn apply(
        &self,
        account: &mut Account,
        room: &mut Room,
        commit: &Commit,
        progress: &mut Progress,
    ) -> Result<(), Error> {
        let mut next = None;
        if commit.device == self.id {
            next = self.load_group(room.id, !room.slot).await?.filter(|group| room.leads_to(group, commit));
        } else if let Some(message) = commit.message.as_ref().filter(|_| room.is_at(commit.number - 1)) {
            let group = match progress.group.take() {
                Some(group) => Some(group),
                None => self.current_group(room).await?,
            };
            match group.map_or(Ok(None), |group| group.follow(message)) {
                Ok(Some(group)) if room.leads_to(&group, commit) => next = Some(group),
                Ok(None) => room.leaf = Leaf::Absent,
                Ok(Some(_)) | Err(_) => room.leaf = Leaf::BrokenBy(commit.number),
            }
        }
        if next.is_none() {
            next = self.welcomed(account, room, commit, progress).await?;
        }
        if let Some(group) = next {
            room.enter(&group, self.user, &mut account.contacts);
            progress.group = Some(group);
        }
        Ok(())
    }

    /// The group of the commit's welcome, if this device may join it without asking.
    async fn welcomed(
        &self,
        account: &Account,
        room: &mut Room,
        commit: &Commit,
        progress: &mut Progress,
    ) -> Result<Option<Group>, Error> {
        let Some(welcome) = &commit.welcome else { return Ok(None) };
        let mut packages = match &progress.packages {
            Some(packages) => packages.clone(),
            None => self.load_packages().await?,
        };
        let Ok((group, signer)) = Group::welcomed(room.id, welcome, &mut packages, &self.random) else {
            return Ok(None);
        };
        let verdict =
            room.judge(&group.members, &signer.identity, &account.key_box()?.identity, &account.contacts);
        if !matches!(verdict, Verdict::Join) || !room.leads_to(&group, commit) {
            // Only for reading, in case that the user confirms its people.
            room.keyring.receive(vec![group.key()]);
            return Ok(None);
        }
        progress.packages = Some(packages);
        Ok(Some(group))
    }

    /// In this order: a key package is needed until the group is stored, which counts once the room names it.
    async fn store_progress(
        &self,
        account: &Account,
        room: &mut Room,
        progress: Progress,
    ) -> Result<(), Error> {
        if account.has_news() {
            self.store_account(account).await?;
        }
        if let Some(group) = progress.group {
            self.store_next_group(room, &group).await?;
            room.slot = !room.slot;
        }
        self.store_room(room).await?;
        match progress.packages {
            Some(packages) => self.store_packages(&packages).await,
            None => Ok(()),
        }
    }
}

impl Room {
    /// Whether the device needs more of a commit than its summary: to follow it, or for the requests of others.
    fn needs(&self, number: u64) -> bool {
        // After a restore, requests may come in epochs that are lower than this device's.
        let is_new = |commit: &CommitSummary| {
            self.key.is_some() || (self.known.is_some() && commit.epoch > self.epoch())
        };
        self.keyring.commit(number).is_some_and(|commit| commit.is_for_me || is_new(commit))
    }

    /// Whether this is the group that the log names for the commit, and a step forward.
    fn leads_to(&self, group: &Group, commit: &Commit) -> bool {
        let summary = self.keyring.commit(commit.number);
        group.members.epoch > self.epoch()
            && summary.is_some_and(|summary| self.is_key_of(&group.key(), summary))
    }

    fn replace_commits(&mut self, commits: Vec<CommitSummary>) -> Result<(), Error> {
        let pairs = || self.keyring.commits.iter().zip(&commits);
        let is_moved = pairs().any(|(old, new)| old.key == new.key && old.seq != new.seq);
        require(!is_moved, "the server has moved a commit")?;
        self.examined = self.examined.min(pairs().take_while(|(old, new)| old == new).count() as u64);
        self.keyring.commits = commits;
        (self.asked, self.backed_up, self.is_settled) = (None, None, false);
        Ok(())
    }
}

/// Records.
impl<H: Host> Device<H> {
    pub(super) async fn load_room(&self, id: RoomId) -> Result<Room, Error> {
        Ok(self.load(&format!("room-{id}")).await?.unwrap_or_else(|| Room::new(id)))
    }

    pub(super) async fn store_room(&self, room: &Room) -> Result<(), Error> {
        self.store(&format!("room-{}", room.id), room).await
    }

    /// `None` if the record is lost, or not of the room's epoch.
    pub(super) async fn current_group(&self, room: &Room) -> Result<Option<Group>, Error> {
        let is_current =
            |group: &Group| room.key.as_ref().is_some_and(|key| key.secret == group.key().secret);
        Ok(self.load_group(room.id, room.slot).await?.filter(is_current))
    }

    pub(super) async fn store_next_group(&self, room: &Room, group: &Group) -> Result<(), Error> {
        self.store(&group_record(room.id, !room.slot), &group.stored()).await
    }

    async fn load_group(&self, room: RoomId, slot: bool) -> Result<Option<Group>, Error> {
        Ok(self
            .load(&group_record(room, slot))
            .await?
            .and_then(|saved| Group::load(room, saved, &self.random).ok()))
    }
}

fn group_record(room: RoomId, slot: bool) -> String {
    format!("group-{room}-{}", u8::from(slot))
}
