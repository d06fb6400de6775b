//! What a device keeps of one room, and what follows from it. Nothing here does I/O.

use std::collections::BTreeMap;

use protocol::{DeviceId, Incarnation, Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    api::{Array, Certificate, CommitRange, CommitSummary, GroupState, Identity, KeyBox, PublicKey},
    contacts::{Contacts, Trust},
    group::Group,
    keyring::Keyring,
    known_group::{KnownGroup, Verdict},
    public_group::Members,
    room_key::{Epoch, RoomKey},
    roster::{Person, Roster},
    status::{Access, PersonStatus, RoomStatus, Standing},
};

/// The pause before a device asks again for keys that nobody has supplied. It grows fourfold each time, since they may be lost.
const FIRST_PAUSE: Millis = 600_000;

#[derive(Serialize, Deserialize)]
pub(super) struct Room {
    pub(super) id: RoomId,
    pub(super) incarnation: Incarnation,
    /// Once true, for good.
    pub(super) is_encrypted: bool,
    pub(super) keyring: Keyring,
    pub(super) known: Option<KnownGroup>,
    /// The number of the last commit that was looked at.
    pub(super) examined: u64,
    /// The key of the last epoch that this device was in.
    pub(super) key: Option<RoomKey>,
    pub(super) leaf: Leaf,
    /// Which of two records has the MLS state. The other one takes the next state, so that no crash loses both.
    pub(super) slot: bool,
    /// The user's devices in the group.
    own_devices: Vec<Certificate>,
    /// Devices that wait for older keys.
    pub(super) requests: BTreeMap<DeviceId, KeyRequest>,
    pub(super) asked: Option<OwnKeyRequest>,
    /// Whom the user was last asked to confirm.
    pub(super) unconfirmed: Vec<Person>,
    /// A hash of what was last backed up, and for whom.
    pub(super) backed_up: Option<Array<16>>,
    /// Whether nothing was left to do after the newest known commit.
    pub(super) is_settled: bool,
    /// Whether the server has said that somebody in the group is gone.
    pub(super) needs_commit: bool,
}

/// Whether the MLS state is of use.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Leaf {
    Active,
    /// The device never was in the group, was removed, or has lost its state.
    Absent,
    /// It could not follow the commit with this number.
    BrokenBy(u64),
}

#[derive(Serialize, Deserialize)]
pub(super) struct KeyRequest {
    /// Known once the device is seen in the group.
    pub(super) user: Option<UserId>,
    pub(super) wanted: Vec<CommitRange>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct OwnKeyRequest {
    wanted: Vec<CommitRange>,
    at: Millis,
    repeats: u32,
}

impl Room {
    pub(super) fn new(id: RoomId) -> Self {
        Self {
            id,
            incarnation: Incarnation(0),
            is_encrypted: false,
            keyring: Keyring::new(id),
            known: None,
            examined: 0,
            key: None,
            leaf: Leaf::Absent,
            slot: false,
            own_devices: Vec::new(),
            requests: BTreeMap::new(),
            asked: None,
            unconfirmed: Vec::new(),
            backed_up: None,
            is_settled: false,
            needs_commit: false,
        }
    }

    pub(super) fn path(&self, rest: &str) -> String {
        format!("/v1/rooms/{}/group{rest}", self.id)
    }

    pub(super) fn roster(&self) -> Option<&Roster> {
        self.known.as_ref().map(|known| &known.roster)
    }

    pub(super) fn epoch(&self) -> Epoch {
        self.known.as_ref().map_or_else(Epoch::default, |known| known.epoch)
    }

    /// Whether the MLS state is that after this commit.
    pub(super) fn is_at(&self, number: u64) -> bool {
        let both = self.key.as_ref().zip(self.keyring.commit(number));
        self.leaf == Leaf::Active && both.is_some_and(|(key, commit)| self.is_key_of(key, commit))
    }

    pub(super) fn is_key_of(&self, key: &RoomKey, commit: &CommitSummary) -> bool {
        key.epoch == commit.epoch && key.id(self.id) == commit.key
    }

    /// Whether the device is in the group of the newest known commit, with its present keys.
    pub(super) fn is_member(&self, me: &Certificate) -> bool {
        self.is_at(self.keyring.head())
            && self.own_devices.iter().any(|device| device.keys == me.keys)
            && self.roster().is_some_and(|roster| roster.admitted(&me.identity).is_some())
    }

    /// Whether the group has a device or a generation that the user has given up. This does not rest on the server's word.
    pub(super) fn has_lost_device(&self, key_box: &KeyBox) -> bool {
        let person = self.roster().and_then(|roster| roster.holder(&key_box.identity));
        person.is_some_and(|person| person.generation < key_box.identity.generation)
            || self.own_devices.iter().any(|own| !key_box.has(&own.keys))
    }

    pub(super) fn judge(
        &self,
        offered: &Members,
        signer: &Identity,
        me: &Identity,
        contacts: &Contacts,
    ) -> Verdict {
        if let Some(known) = &self.known {
            return known.judge(offered, signer, me);
        }
        if signer.user == me.user || contacts.trust(signer.user, signer.root).is_some() {
            return Verdict::Join;
        }
        Verdict::Ask(offered.roster.holder(signer).cloned().into_iter().collect())
    }

    /// Continues from what another device of the user has seen.
    pub(super) fn take_over(&mut self, known: KnownGroup) {
        (self.known, self.leaf, self.is_encrypted) = (Some(known), Leaf::Absent, true);
    }

    /// Notes the epoch that the device is in now.
    pub(super) fn enter(&mut self, group: &Group, user: UserId, contacts: &mut Contacts) {
        let Members { epoch, roster, devices } = &group.members;
        self.known.get_or_insert_default().advance(*epoch, roster);
        self.keyring.insert(self.key.insert(group.key()).clone());
        self.leaf = Leaf::Active;
        self.unconfirmed.clear();
        self.own_devices = devices.values().filter(|device| device.identity.user == user).cloned().collect();
        self.requests.retain(|id, request| {
            request.user =
                devices.values().find(|device| device.keys.device == *id).map(|device| device.identity.user);
            request.user.is_some()
        });
        // Generations come only from certificates: in a roster, another member could make one up.
        let listed = roster.people.iter().filter_map(|person| Some((person.user, person.root()?, 0)));
        let signed =
            devices.values().map(|device| &device.identity).map(|one| (one.user, one.root, one.generation));
        for (other, root, generation) in listed.chain(signed).filter(|(other, ..)| *other != user) {
            contacts.see(other, root, generation);
        }
    }
}

/// Older keys.
impl Room {
    /// The commits whose keys the user may have, and this device lacks.
    pub(super) fn missing(&self, user: UserId) -> Vec<CommitRange> {
        let person = self.roster().and_then(|roster| roster.person(user));
        person.map_or_else(Vec::new, |person| self.keyring.missing(person.reads_from))
    }

    /// The pause outlasts the program, so it is by the wall clock. If that jumps, the device asks once too early.
    pub(super) fn should_ask(&self, user: UserId, now: Millis) -> bool {
        let missing = self.missing(user);
        let is_due = |asked: &OwnKeyRequest| {
            asked.wanted != missing || now.abs_diff(asked.at) >= FIRST_PAUSE << (2 * asked.repeats.min(8))
        };
        !missing.is_empty() && self.asked.as_ref().is_none_or(is_due)
    }

    pub(super) fn note_asked(&mut self, wanted: &[CommitRange], at: Millis) {
        let same = self.asked.as_ref().filter(|asked| asked.wanted == wanted);
        let repeats = same.map_or(0, |asked| asked.repeats.saturating_add(1));
        self.asked = Some(OwnKeyRequest { wanted: wanted.to_vec(), at, repeats });
    }

    /// The keys that this device has of those that another one wants and may have.
    pub(super) fn answer(&self, request: &KeyRequest, roster: &Roster) -> Vec<RoomKey> {
        let Some(person) = request.user.and_then(|user| roster.person(user)) else { return Vec::new() };
        let is_wanted =
            |number| request.wanted.iter().any(|range| (range.first..=range.last).contains(&number));
        self.keyring.covering(|commit| commit.epoch >= person.reads_from && is_wanted(commit.number))
    }
}

/// What the user sees.
impl Room {
    /// `roster` is the known one, or that of a group which the device is not in.
    pub(super) fn status(
        &self,
        state: &GroupState,
        roster: &Roster,
        me: &Certificate,
        contacts: &Contacts,
    ) -> RoomStatus {
        let access = if !self.is_encrypted {
            Access::NotEncrypted
        } else if self.is_member(me) {
            Access::Ready
        } else if self.unconfirmed.is_empty() {
            Access::Waiting
        } else {
            Access::Unconfirmed
        };
        let me = &me.identity;
        let mut users = state.members.clone();
        users.extend(self.unconfirmed.iter().map(|person| person.user));
        users.sort();
        users.dedup();
        let person = |user| {
            let (standing, root) = self.standing(user, state, roster, contacts);
            let root = root.filter(|_| user != me.user);
            PersonStatus {
                user,
                standing,
                safety_number: root.map(|root| me.safety_number(user, root)),
                is_verified: root.is_some_and(|root| contacts.trust(user, root) == Some(Trust::Verified)),
            }
        };
        RoomStatus {
            room: self.id,
            access,
            commit: self.keyring.head(),
            awaits_keys: access == Access::Ready && !self.missing(me.user).is_empty(),
            shares_history: roster.history_from.is_some() && state.shares_history,
            people: users.into_iter().map(person).collect(),
        }
    }

    /// Returns it with the root key that it is about.
    pub(super) fn standing(
        &self,
        user: UserId,
        state: &GroupState,
        roster: &Roster,
        contacts: &Contacts,
    ) -> (Standing, Option<PublicKey>) {
        if let Some(stranger) = self.unconfirmed.iter().find(|person| person.user == user) {
            return (Standing::Unconfirmed, stranger.root());
        }
        let person = roster.person(user);
        let listed = person.and_then(Person::root);
        let root = state.identity(user).map(|identity| identity.root).or(listed);
        let standing = match root {
            None => Standing::NoKeys,
            _ if root == listed && person.is_some_and(|one| one.entitled_from < one.reads_from) => {
                Standing::WithoutHistory
            }
            _ if root == listed => Standing::Member,
            Some(root) if listed.is_some() || has_new_keys(user, root, roster, contacts) => Standing::NewKeys,
            Some(_) => Standing::Waiting,
        };
        (standing, root)
    }
}

/// Whether the user or the room knew this person by another key, and the user has not compared this one.
pub(super) fn has_new_keys(user: UserId, root: PublicKey, roster: &Roster, contacts: &Contacts) -> bool {
    match contacts.trust(user, root) {
        Some(Trust::Verified) => false,
        Some(Trust::FirstUse) => roster.with_other_key(user, root).is_some(),
        Some(Trust::Accepted) | None => true,
    }
}
