//! Which room keys a commit carries beside its MLS message, and for whom.

use super::{commit::Attempt, plan::Intent, room::has_new_keys};
use crate::{
    api::{Certificate, Directory, Identity, SealedForDevice, SealedForRecovery},
    bytes::encode,
    crypto::encrypt_to,
    group::Group,
    host::Host,
    public_group::Members,
    room_key::{Epoch, RoomKey},
    roster::{Person, PersonKey, Roster},
};

/// Older keys in one commit, for all devices together: 500 kB. Devices ask for the rest.
const MAX_SHARED_KEYS: usize = 10_000;
/// The same for all recovery codes together.
const MAX_RECOVERY_KEYS: usize = 1_000;
/// Says what a ciphertext for a recovery code is.
pub(super) const RECOVERY_LABEL: &str = "recovery room keys";

impl<H: Host> Attempt<'_, H> {
    /// Keys for devices that have asked, whose person may now read further back, or that had no key package left.
    pub(super) fn shared_keys(
        &self,
        group: &Group,
        last: Option<&RoomKey>,
        newcomers: &[Certificate],
    ) -> Vec<SealedForDevice> {
        let Members { roster, devices, .. } = &group.members;
        let outside = newcomers.iter().filter(|new| devices.values().all(|device| device.keys != new.keys));
        let all =
            devices.values().map(|device| (device, None)).chain(outside.map(|new| (new, Some(group.key()))));
        let mut shared = Vec::new();
        for (device, new_key) in all.filter(|(device, _)| device.keys != self.me.certificate.keys) {
            let mut keys = self.older_keys(device, roster);
            let is_asked = self.room.requests.contains_key(&device.keys.device);
            keys.retain(|key| is_asked || last.is_none_or(|last| last.secret != key.secret));
            keys.splice(..0, new_key);
            shared.extend((!keys.is_empty()).then_some((&device.keys, keys)));
        }
        let each = MAX_SHARED_KEYS / shared.len().max(1);
        let sealed = shared.into_iter().map(|(to, keys)| SealedForDevice {
            device: to.device,
            sealed: encrypt_to(
                &to.encryption,
                "room keys",
                &encode(&&keys[..keys.len().min(each)]),
                &self.me.random,
            ),
        });
        sealed.collect()
    }

    fn older_keys(&self, device: &Certificate, roster: &Roster) -> Vec<RoomKey> {
        let Some(person) = roster.holder(&device.identity) else { return Vec::new() };
        if let Some(history) = self.history(person, roster) {
            return history;
        }
        let request =
            self.room.requests.get(&device.keys.device).filter(|request| request.user == Some(person.user));
        request.map_or_else(Vec::new, |request| self.room.answer(request, roster))
    }

    /// The new key for each person's recovery code, so that they can read even if none of their devices ever sees this epoch.
    /// `with_history`: also the older keys that they get with this commit.
    pub(super) fn recovery_keys(
        &self,
        group: &Group,
        directory: &Directory,
        with_history: bool,
    ) -> Vec<SealedForRecovery> {
        let roster = &group.members.roster;
        let seal = |person: &Person| {
            // The server supplies the identity, so it counts only if the root key in the roster has signed it.
            let is_theirs =
                |identity: &&Identity| roster.holder(identity) == Some(person) && identity.is_valid();
            let identity = directory.identity(person.user).filter(is_theirs)?;
            let history = self.history(person, roster).filter(|_| with_history).unwrap_or_default();
            let each = MAX_RECOVERY_KEYS / roster.people.len();
            let keys: Vec<_> = [group.key()].into_iter().chain(history.into_iter().take(each)).collect();
            let sealed = encrypt_to(&identity.recovery, RECOVERY_LABEL, &encode(&keys), &self.me.random);
            Some(SealedForRecovery { user: person.user, sealed })
        };
        roster.people.iter().filter_map(seal).collect()
    }

    /// The older keys of a person who is new in `roster`, or may now read further back. `None` for everybody else.
    fn history(&self, person: &Person, roster: &Roster) -> Option<Vec<RoomKey>> {
        let from = match self.room.roster().and_then(|known| known.same(person)) {
            Some(before) => (person.reads_from < before.reads_from).then_some(person.reads_from)?,
            None => self
                .invited_from(person, roster)
                .map_or(person.reads_from, |from| from.min(person.reads_from)),
        };
        Some(self.room.keyring.covering(|commit| commit.epoch >= from))
    }

    /// Where the open history begins for somebody whom the user has invited, and whose keys are not in doubt.
    ///
    /// After new keys, the roster gives the user no older epochs, and so it can give none to those whom they invite. But the device
    /// may have kept these keys, and the room's members have opened them to newcomers.
    fn invited_from(&self, person: &Person, roster: &Roster) -> Option<Epoch> {
        let known = self.room.roster()?;
        let is_invited = match self.intent {
            Intent::Add(users) if users.contains(&person.user) => true,
            Intent::LetIn(user, _) if user == person.user => true,
            _ => {
                known.person(person.user).is_some_and(|one| one.key == PersonKey::AwaitedBy(self.device.user))
            }
        };
        let is_doubted = has_new_keys(person.user, person.root()?, known, &self.account.contacts);
        (is_invited && !is_doubted)
            .then_some(person.entitled_from.max(known.history_from?).max(roster.history_from?))
    }
}
