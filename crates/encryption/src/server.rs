//! What the server checks before it stores a commit, a key box or a report. It does no I/O.

use std::collections::BTreeSet;

use openmls::prelude::{OpenMlsProvider, Sender};
use protocol::{Body, DeviceId, Entry, Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    api::{
        Bytes, Certificate, Commit, CommitRange, CommitSummary, Directory, Epoch, GroupInfo, KeyBox, KeyId,
        MAX_DEVICES, MAX_PEOPLE, MAX_WANTED, MemberKeys, MessageKey, NewCommit, NewKeyBox, Package,
        SealedForDevice, SealedForRecovery,
    },
    crypto::{Random, Secret},
    error::{Error, require},
    message::{Content, SealedBody},
    provider::Provider,
    public_group::{self, Members, Published, to_tls},
    roster::Roster,
};

/// Most bytes of a sealed last key; it needs up to 80.
const MAX_LAST_KEY_BYTES: usize = 128;
/// Most bytes of an MLS key package, and of the tree for each of its leaves; they need about 650.
const MAX_LEAF_BYTES: usize = 1_024;
/// How many groups a restored backup may have lost. Without a bound, a member could use up all numbers.
const MAX_GROUP_STEP: u64 = 1_000;

/// The public state of a group. Only that after the newest commit is needed.
pub type StoredGroup = GroupInfo;

/// A commit that may be added to the log.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CheckedCommit {
    /// The group after it.
    pub group: StoredGroup,
    /// Its small part, which every device reads.
    pub summary: StoredSummary,
    /// Its large part.
    pub commit: StoredCommit,
    /// Whether it starts a new group.
    pub is_start: bool,
    /// Whether somebody is still to be removed, which a device that joins by itself can't do.
    pub needs_commit: bool,
    /// Who gets the keys with it.
    pub added: Vec<UserId>,
    /// Who loses them.
    pub removed: Vec<UserId>,
    /// Who has them now.
    pub people: Vec<UserId>,
}

/// A [`CommitSummary`] for all devices.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StoredSummary {
    /// As [`CommitSummary::number`].
    pub number: u64,
    /// As [`CommitSummary::key`].
    pub key: KeyId,
    epoch: Epoch,
    last_key: Option<Bytes>,
    concerns: Vec<DeviceId>,
}

/// A [`Commit`] for all devices.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct StoredCommit {
    number: u64,
    device: DeviceId,
    message: Option<Bytes>,
    welcome: Option<Bytes>,
    welcomed: Vec<DeviceId>,
    shared_keys: Vec<SealedForDevice>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    recovery_keys: Vec<SealedForRecovery>,
    wanted: Vec<CommitRange>,
}

impl StoredSummary {
    /// What a device gets of the commit at `seq`.
    pub fn for_device(&self, seq: Seq, device: DeviceId) -> CommitSummary {
        let Self { number, key, epoch, .. } = *self;
        CommitSummary {
            number,
            seq,
            epoch,
            key,
            last_key: self.last_key.clone(),
            is_for_me: self.concerns.contains(&device),
        }
    }
}

impl StoredCommit {
    /// What it has for a user's recovery code.
    pub fn recovery_keys(self, user: UserId) -> Option<Bytes> {
        self.recovery_keys.into_iter().find(|keys| keys.user == user).map(|keys| keys.sealed)
    }

    /// What a device gets of it.
    pub fn for_device(&self, device: DeviceId) -> Commit {
        Commit {
            number: self.number,
            device: self.device,
            message: self.message.clone(),
            welcome: self.welcome.as_ref().filter(|_| self.welcomed.contains(&device)).cloned(),
            shared_keys: self
                .shared_keys
                .iter()
                .find(|keys| keys.device == device)
                .map(|keys| keys.sealed.clone()),
            shared_with: self.shared_keys.iter().map(|keys| keys.device).collect(),
            wanted: self.wanted.clone(),
        }
    }
}

/// Checks a device's commit against the group before it and the room's members. It verifies some signatures for each device of
/// the group, so keep it off asynchronous threads.
///
/// # Errors
/// [`Error::Refused`] with `conflict` if the commit is not for the present group or members; otherwise [`Error::Invalid`].
pub fn check_commit(
    room: RoomId,
    user: UserId,
    device: DeviceId,
    last: Option<&StoredGroup>,
    new: NewCommit,
    directory: &Directory,
) -> Result<CheckedCommit, Error> {
    if new.number != last.map_or(0, |last| last.number) + 1 {
        return Err(Error::conflict("another commit came first"));
    }
    check_sizes(&new)?;
    let step = match (last, &new.message, &new.tree) {
        (Some(last), Some(message), None) => Step::commit(room, last, message, &new.group_info)?,
        (_, None, Some(tree)) => Step::start(room, last, tree, &new.group_info)?,
        _ => return Err(Error::invalid("a commit has a message, or the tree of a new group")),
    };
    require(step.tree.len() <= MAX_PEOPLE * MAX_DEVICES * MAX_LEAF_BYTES, "the group is too large")?;
    let committer = (step.committer.identity.user, step.committer.keys.device);
    require(committer == (user, device), "the commit is another device's")?;
    let needs_commit = step.check_members(directory)?;
    check_recipients(&new, directory)?;
    Ok(step.checked(new, needs_commit))
}

fn check_sizes(new: &NewCommit) -> Result<(), Error> {
    let fits = new.last_key.as_ref().is_none_or(|key| key.len() <= MAX_LAST_KEY_BYTES)
        && new.wanted.len() <= MAX_WANTED
        && new.shared_keys.len() <= MAX_PEOPLE * MAX_DEVICES
        && new.recovery_keys.len() <= MAX_PEOPLE;
    require(fits, "a part of the commit is too large")
}

/// A device without a key package gets the new room key directly. It may have been signed out while the commit was made.
fn check_recipients(new: &NewCommit, directory: &Directory) -> Result<(), Error> {
    let devices = directory.members.iter().flat_map(|member| &member.devices);
    let present: BTreeSet<_> = devices.map(|device| device.keys.device).collect();
    if new.shared_keys.iter().all(|keys| present.contains(&keys.device))
        && new.recovery_keys.iter().all(|keys| directory.member(keys.user).is_some())
    {
        return Ok(());
    }
    Err(Error::conflict("the commit has keys for a device or a person who is gone"))
}

/// From one epoch to the next.
struct Step {
    kind: StepKind,
    /// Before a new group, it has no devices.
    before: Members,
    after: Members,
    committer: Certificate,
    tree: Bytes,
}

#[derive(PartialEq)]
enum StepKind {
    Start,
    Commit,
    Join,
}

impl Step {
    fn start(
        room: RoomId,
        last: Option<&StoredGroup>,
        tree: &Bytes,
        group_info: &[u8],
    ) -> Result<Self, Error> {
        let mut before = match last {
            Some(last) => Members::of(room, &public_group::load(&last.group_info, &last.tree)?.0)?,
            None => Members { epoch: Epoch::default(), roster: Roster::default(), devices: [].into() },
        };
        before.devices.clear();
        let Published { members: after, signer: committer } = Published::new(room, group_info, tree)?;
        let is_next = (1..=MAX_GROUP_STEP).contains(&after.epoch.group.saturating_sub(before.epoch.group));
        require(is_next && after.epoch.epoch == 1, "a new group has a higher number, and begins at epoch 1")?;
        Ok(Self { kind: StepKind::Start, before, after, committer, tree: tree.clone() })
    }

    fn commit(room: RoomId, last: &StoredGroup, message: &[u8], group_info: &[u8]) -> Result<Self, Error> {
        let provider = Provider::new(&Random::SYSTEM, []);
        let (mut group, _) = public_group::load(&last.group_info, &last.tree)?;
        let before = Members::of(room, &group)?;
        let message =
            group.process_message(&provider, public_group::parse_commit(message)?).map_err(Error::invalid)?;
        let kind =
            if *message.sender() == Sender::NewMemberCommit { StepKind::Join } else { StepKind::Commit };
        let (commit, committer) = public_group::staged_commit(message)?;
        group.merge_commit(provider.storage(), commit).map_err(Error::invalid)?;
        let after = Members::of(room, &group)?;
        before.check_change(&after, &committer)?;

        // What is stored has to load, for the next commit and for devices that join.
        let tree = to_tls(&group.export_ratchet_tree());
        let (stored, signer) = public_group::load(group_info, &tree)?;
        let is_same = stored.group_context() == group.group_context()
            && stored.confirmation_tag() == group.confirmation_tag()
            && after.devices.get(&signer) == Some(&committer);
        require(is_same, "the group info is not that of the commit")?;
        Ok(Self { kind, before, after, committer, tree })
    }

    /// A commit adds only members and their devices, and removes exactly those that are gone. Returns whether any are left.
    fn check_members(&self, directory: &Directory) -> Result<bool, Error> {
        let Self { before, after, committer, .. } = self;
        let is_current = |device: &Certificate| {
            directory.member(device.identity.user).is_some_and(|member| member.devices.contains(device))
        };
        let adds_others = !after.added_since(before).chain([committer]).all(is_current);
        let removes_people = before.roster.people.iter().any(|old| {
            !old.is_gone(directory)
                && after
                    .roster
                    .person(old.user)
                    .is_none_or(|new| old.root().is_some() && new.added != old.added)
        });
        let removes_devices =
            before.added_since(after).any(|old| old.keys != committer.keys && directory.has_device(old));
        let keeps_others = after.roster.people.iter().any(|person| person.is_gone(directory))
            || !after.devices.values().all(|device| directory.has_device(device));
        let is_wrong = match self.kind {
            // After a restored backup, devices know of removals that the server has forgotten.
            StepKind::Start => keeps_others,
            StepKind::Commit => keeps_others || removes_people || removes_devices,
            StepKind::Join => removes_devices,
        };
        if is_wrong || adds_others {
            return Err(Error::conflict("the commit does not fit the room's members and their devices"));
        }
        Ok(keeps_others)
    }

    fn checked(self, new: NewCommit, needs_commit: bool) -> CheckedCommit {
        let Self { kind, before, after, committer, tree } = self;
        let NewCommit {
            number,
            message,
            group_info,
            welcome,
            key,
            last_key,
            shared_keys,
            recovery_keys,
            wanted,
            ..
        } = new;
        let device = committer.keys.device;
        let welcomed: Vec<_> = after
            .added_since(&before)
            .map(|added| added.keys.device)
            .filter(|added| *added != device)
            .collect();
        let concerns =
            shared_keys.iter().map(|keys| keys.device).chain(welcomed.clone()).chain([device]).collect();
        let people = people_beyond(&after.roster, &Roster::default());
        let mut removed = people_beyond(&before.roster, &after.roster);
        removed.retain(|user| !people.contains(user));
        CheckedCommit {
            group: GroupInfo { number, group_info, tree },
            summary: StoredSummary { number, key, epoch: after.epoch, last_key, concerns },
            commit: StoredCommit {
                number,
                device,
                message,
                welcome,
                welcomed,
                shared_keys,
                recovery_keys,
                wanted,
            },
            is_start: kind == StepKind::Start,
            needs_commit,
            added: people_beyond(&after.roster, &before.roster),
            removed,
            people,
        }
    }
}

/// Those with keys in `roster` who don't have the same in `other`.
fn people_beyond(roster: &Roster, other: &Roster) -> Vec<UserId> {
    let people =
        roster.people.iter().filter(|person| person.root().is_some() && other.same(person).is_none());
    people.map(|person| person.user).collect()
}

/// Checks a device's change of its user's key box. Returns whether the user's rooms need a commit: the keys are new, or a device
/// has lost them.
///
/// # Errors
/// [`Error::Refused`] with `conflict` if another change came first; otherwise [`Error::Invalid`].
pub fn check_key_box(
    user: UserId,
    device: DeviceId,
    stored: Option<&KeyBox>,
    new: &NewKeyBox,
) -> Result<bool, Error> {
    let NewKeyBox { replaces, key_box } = new;
    if *replaces != stored.map(|stored| stored.version) {
        return Err(Error::conflict("another change of the keys came first"));
    }
    require(
        key_box.devices.len() <= MAX_DEVICES,
        "at most 10 devices can have your keys: sign one out first",
    )?;
    let is_valid = key_box.is_valid_for(user)
        && key_box.recipients.len() == key_box.devices.len() + 1
        && key_box
            .devices
            .iter()
            .all(|own| own.is_valid() && key_box.certificate(own.keys.device) == Some(own));
    require(is_valid, "the key box is not signed by its user")?;
    require(key_box.certificate(device).is_some(), "the key box lacks the sending device")?;
    // Bounded, so that a thief can't use up all versions.
    let step = key_box.version.saturating_sub(replaces.unwrap_or(0));
    let is_newer =
        (1..=1_000_000).contains(&step) && stored.is_none_or(|stored| !key_box.is_older_than(stored));
    require(is_newer, "the key box does not follow the stored one")?;
    Ok(stored.is_none_or(|stored| {
        stored.identity.root != key_box.identity.root
            || !stored.devices.iter().all(|old| key_box.has(&old.keys))
    }))
}

/// A member's part of a [`Directory`].
pub fn member_keys(user: UserId, key_box: Option<&KeyBox>, signed_in: &[DeviceId]) -> MemberKeys {
    let devices = key_box.iter().flat_map(|key_box| &key_box.devices);
    MemberKeys {
        user,
        identity: key_box.map(|key_box| key_box.identity.clone()),
        devices: devices.filter(|device| signed_in.contains(&device.keys.device)).cloned().collect(),
    }
}

/// Whether a key package is worth keeping and handing out. Its signatures are checked by the device that uses it.
pub fn is_usable(package: &Package, device: DeviceId, key_box: &KeyBox, now: Millis) -> bool {
    key_box.certificate(device) == Some(&package.certificate)
        && now < package.expires_at
        && package.key_package.len() <= MAX_LEAF_BYTES
}

/// Decrypts an entry of the log with the key from a report, and checks that its author has signed it for this place. The entry commits to
/// its key, so no other key gives another text.
///
/// # Errors
/// [`Error::Invalid`] if the key or a signature is wrong.
pub fn open_reported(entry: &Entry, key: MessageKey) -> Result<Body, Error> {
    let sealed: Option<SealedBody> = entry.body.as_ref().and_then(|body| body.parse().ok());
    let sealed = sealed.ok_or_else(|| Error::invalid("it is not encrypted"))?;
    let content = Content::open_with(&sealed, &Secret(key.0), entry.from)?;
    require(content.author.is_valid(), "its author has not signed it")?;
    let is_in_place = (&content.kind, content.target) == (&entry.kind, entry.target);
    require(is_in_place, "its author gave it another kind or target")?;
    content.body(None)
}
