//! What a user can do about the keys of rooms.

use protocol::{ErrorCode, RoomId, UserId};

use super::{
    Device, TRIES,
    account::Account,
    commit::{Attempt, Claimed, Outcome},
    plan::Intent,
    room::Room,
    too_many_races,
};
use crate::{
    api::{EncryptedRoom, EncryptedRooms, GroupState, PublicKey},
    contacts::Trust,
    error::Error,
    host::Host,
    roster::Roster,
    status::{RoomStatus, SignOutProgress},
};

/// Rooms that one call of [`Device::continue_sign_out`] changes.
const SIGN_OUT_STEP: usize = 5;

/// A room that is up to date.
pub(super) struct Updated {
    pub(super) account: Account,
    pub(super) room: Room,
    state: GroupState,
    roster: Roster,
}

/// Keeping up.
impl<H: Host> Device<H> {
    /// Does [`Self::sync_room`] for all of the user's encrypted rooms in which something is to be done, and returns these.
    pub async fn sync(&mut self) -> Result<Vec<RoomStatus>, Error> {
        let account = self.unlocked_account().await?;
        let mut statuses = Vec::new();
        for listed in self.encrypted_rooms().await? {
            let room = self.load_room(listed.room).await?;
            if listed.needs_commit
                || room.should_ask(self.user, self.host.now())
                || !self.is_up_to_date(&account, &room, &listed)?
            {
                statuses.extend(unless_broken(self.run(room.id, Intent::Read).await)?);
            }
        }
        Ok(statuses)
    }

    /// Follows the room's commits, joins or repairs its group, supplies keys that other devices lack, and backs its keys up.
    pub async fn sync_room(&mut self, room: RoomId) -> Result<RoomStatus, Error> {
        self.run(room, Intent::Read).await
    }

    /// Removes signed-out devices from the next few rooms. Repeat it while the result grows.
    pub async fn continue_sign_out(&mut self) -> Result<SignOutProgress, Error> {
        let account = self.unlocked_account().await?;
        let me = self.me(&account)?.certificate;
        let rooms = self.encrypted_rooms().await?;
        let (mut done, mut changed) = (0, 0);
        for listed in &rooms {
            let room = self.load_room(listed.room).await?;
            if room.is_member(&me) && self.is_up_to_date(&account, &room, listed)? && !listed.needs_commit {
                done += 1;
            } else if changed < SIGN_OUT_STEP {
                let updated = unless_broken(self.update(room.id, Intent::Write).await)?;
                changed += usize::from(updated.is_some_and(|updated| updated.room.is_member(&me)));
            }
        }
        Ok(SignOutProgress { done: done + changed, rooms: rooms.len() })
    }

    /// Whether this device has ever known the room as encrypted. Then nothing may be written there in the clear.
    pub async fn is_encrypted(&mut self, room: RoomId) -> Result<bool, Error> {
        Ok(self.load_room(room).await?.is_encrypted)
    }

    pub(super) async fn encrypted_rooms(&self) -> Result<Vec<EncryptedRoom>, Error> {
        self.get("/v1/me/keys/rooms".to_owned()).await.map(|EncryptedRooms { rooms }| rooms)
    }

    fn is_up_to_date(&self, account: &Account, room: &Room, listed: &EncryptedRoom) -> Result<bool, Error> {
        let is_newest = room.keyring.commits.last().is_some_and(|head| head.key == listed.key);
        let has_lost_device =
            room.is_member(&self.me(account)?.certificate) && room.has_lost_device(account.key_box()?);
        Ok(is_newest && room.is_settled && room.is_backed_up(account) && !has_lost_device)
    }

    async fn run(&self, room: RoomId, intent: Intent<'_>) -> Result<RoomStatus, Error> {
        let Updated { account, room, state, roster } = self.update(room, intent).await?;
        Ok(room.status(&state, &roster, &self.me(&account)?.certificate, &account.contacts))
    }

    /// Catches up and makes commits, until nothing is left to do.
    pub(super) async fn update(&self, room: RoomId, mut intent: Intent<'_>) -> Result<Updated, Error> {
        let (mut account, mut room) = (self.load_account().await?, self.load_room(room).await?);
        let mut claimed = Claimed::default();
        for _ in 0..TRIES {
            let state = Box::pin(self.read_room(&mut account, &mut room)).await?;
            let me = self.me(&account)?;
            let attempt = Attempt {
                device: self,
                me,
                account: &account,
                room: &mut room,
                state: &state,
                intent,
                claimed: &mut claimed,
            };
            match Box::pin(attempt.run()).await? {
                Outcome::Done(roster) => {
                    Box::pin(self.settle(&mut account, &mut room)).await?;
                    return Ok(Updated { account, room, state, roster });
                }
                Outcome::Committed if intent != Intent::Read => intent = Intent::Write,
                Outcome::Committed | Outcome::Again => {}
            }
        }
        Err(too_many_races())
    }

    async fn read_room(&self, account: &mut Account, room: &mut Room) -> Result<GroupState, Error> {
        let state = self.list_commits(room).await?;
        if !room.is_settled {
            self.store_room(room).await?;
        }
        // After the commits, so that the key box knows of every own device that they have added or removed.
        self.refresh(account).await?;
        let me = self.me(account)?.certificate;
        if room.known.is_none() && room.is_encrypted {
            self.restore(account, room).await?;
        }
        self.catch_up(account, room).await?;
        if room.is_encrypted && !(room.is_member(&me) && room.missing(self.user).is_empty()) {
            self.restore(account, room).await?;
        }
        room.needs_commit = state.needs_commit;
        Ok(state)
    }

    async fn settle(&self, account: &mut Account, room: &mut Room) -> Result<(), Error> {
        self.prepare_backups(account, room.incarnation).await?;
        self.back_up(account, room).await?;
        room.is_settled = true;
        self.store_room(room).await
    }
}

/// A room that the user has just left, or whose group is beyond repair, must not hold up the others.
pub(super) fn unless_broken<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(Error::Refused { code, .. }) if !code.is_transient() && code != ErrorCode::Unauthenticated => {
            Ok(None)
        }
        Err(Error::Invalid(_)) => Ok(None),
        result => result.map(Some),
    }
}

/// At the user's request.
impl<H: Host> Device<H> {
    /// Switches encryption on, for good, at the user's request. `users` are the members whom they have chosen or were shown.
    pub async fn encrypt(&mut self, room: RoomId, users: &[UserId]) -> Result<RoomStatus, Error> {
        self.run(room, Intent::Encrypt(users)).await
    }

    /// Gives the keys to people who were just invited at the user's request, except those who have new keys. Who has none yet
    /// gets them from one of this user's devices later.
    pub async fn add(&mut self, room: RoomId, users: &[UserId]) -> Result<RoomStatus, Error> {
        self.run(room, Intent::Add(users)).await
    }

    /// Gives the keys to somebody who waits for them, at the user's request. With new keys, they can read only what follows.
    ///
    /// # Errors
    /// [`Error::WrongNumber`] if their keys are no longer those whose safety number was shown.
    pub async fn let_in(
        &mut self,
        room: RoomId,
        user: UserId,
        safety_number: &str,
    ) -> Result<RoomStatus, Error> {
        let root = self.decide(room, user, safety_number, Trust::Accepted).await?;
        self.run(room, Intent::LetIn(user, root)).await
    }

    /// Notes, at the user's request, that the other person sees the same safety number.
    ///
    /// # Errors
    /// As [`Self::let_in`].
    pub async fn verify(
        &mut self,
        room: RoomId,
        user: UserId,
        safety_number: &str,
    ) -> Result<RoomStatus, Error> {
        self.decide(room, user, safety_number, Trust::Verified).await?;
        self.run(room, Intent::Read).await
    }

    /// Gives somebody who has new keys their history back, at the user's request and after [`Self::verify`].
    pub async fn share_history(&mut self, room: RoomId, user: UserId) -> Result<RoomStatus, Error> {
        let Updated { account, roster, .. } = self.update(room, Intent::Read).await?;
        let root = roster.person(user).and_then(|person| person.root());
        let root = root.filter(|root| account.contacts.trust(user, *root) == Some(Trust::Verified));
        let root = root.ok_or_else(|| Error::invalid("compare the safety number first"))?;
        self.run(room, Intent::ShareHistory(user, root)).await
    }

    /// Lets future members read from now on, after `history` was set to `all` at the user's request.
    pub async fn open_history(&mut self, room: RoomId) -> Result<RoomStatus, Error> {
        self.run(room, Intent::OpenHistory).await
    }

    /// Accepts the people whom the last status has shown as unconfirmed, at the user's request.
    pub async fn confirm(&mut self, room: RoomId) -> Result<RoomStatus, Error> {
        let (mut account, mut room) = (self.load_account().await?, self.load_room(room).await?);
        for (user, root) in room.unconfirmed.iter().filter_map(|person| Some((person.user, person.root()?))) {
            account.contacts.decide(user, root, Trust::Accepted);
        }
        if room.known.is_none() {
            // For the welcome that was passed over.
            room.examined = 0;
        }
        self.store_account(&account).await?;
        self.store_room(&room).await?;
        self.run(room.id, Intent::Confirm).await
    }

    /// Starts a new group with these people, at the user's request. If the user was not let in, the others are asked about them.
    pub async fn restart(&mut self, room: RoomId, users: &[UserId]) -> Result<RoomStatus, Error> {
        self.run(room, Intent::Restart(users)).await
    }

    /// Makes a commit that changes nothing but the room key.
    pub async fn renew(&mut self, room: RoomId) -> Result<RoomStatus, Error> {
        self.run(room, Intent::Renew).await
    }

    async fn decide(
        &self,
        room: RoomId,
        user: UserId,
        safety_number: &str,
        trust: Trust,
    ) -> Result<PublicKey, Error> {
        let Updated { mut account, room, state, roster } = self.update(room, Intent::Read).await?;
        let digits = |text: &str| text.replace(|c: char| !c.is_ascii_digit(), "");
        let me = &account.key_box()?.identity;
        let (_, root) = room.standing(user, &state, &roster, &account.contacts);
        let root = root
            .filter(|root| digits(&me.safety_number(user, *root)) == digits(safety_number))
            .ok_or(Error::WrongNumber)?;
        account.contacts.decide(user, root, trust);
        self.store_account(&account).await?;
        Ok(root)
    }
}
