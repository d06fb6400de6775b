//! Accounts and sign-ins in memory.

use std::cmp::Reverse;

use async_trait::async_trait;
use protocol::{DeviceId, FileId, Millis, UserId, entry::Durability};

use super::{MemoryStore, State};
use crate::{
    Accounts, Listing, StoreError,
    rules::people::search::{self, UserSearch},
    traits::{
        accounts::{
            AccountKind, AccountState, Among, ERASED_NAME, NewUser, ProfileChange, SignIn, SigningKey,
            Ticket, TokenFamily, UserRecord,
        },
        listing,
    },
};

impl State {
    fn create_user(&mut self, user: &UserRecord) -> NewUser {
        let name = listing::name_key(&user.name);
        if self.names.get(&name).is_some_and(|holder| *holder != user.user) {
            return NewUser::NameTaken;
        }
        if self.users.contains_key(&user.user) {
            return NewUser::Created;
        }
        self.names.insert(name, user.user);
        self.users.insert(user.user, user.clone());
        NewUser::Created
    }
}

#[async_trait]
impl Accounts for MemoryStore {
    async fn create_user(&self, user: &UserRecord) -> Result<NewUser, StoreError> {
        Ok(self.state().create_user(user))
    }

    async fn user(&self, user: UserId) -> Result<Option<UserRecord>, StoreError> {
        Ok(self.state().users.get(&user).cloned())
    }

    async fn users(&self, users: &[UserId]) -> Result<Vec<UserRecord>, StoreError> {
        let state = self.state();
        Ok(users.iter().filter_map(|user| state.users.get(user).cloned()).collect())
    }

    async fn user_by_name(&self, name: &str) -> Result<Option<UserRecord>, StoreError> {
        let state = self.state();
        Ok(state.names.get(&listing::name_key(name)).and_then(|user| state.users.get(user)).cloned())
    }

    async fn search_users(
        &self,
        among: Among,
        prefix: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRecord>, StoreError> {
        let (search, limit) = (UserSearch::new(prefix, cursor)?, listing::clamp_limit(limit));
        let state = self.state();
        let users = state.users.values().filter(|user| among.includes(user));
        let mut found: Vec<_> = users
            .filter_map(|user| Some((search.next_place(&user.name, &user.display_name)?, user.clone())))
            .collect();
        found.sort_by(|(one, _), (other, _)| one.cmp(other));
        Ok(search::page(found, limit))
    }

    async fn rename_user(&self, user: UserId, name: &str) -> Result<bool, StoreError> {
        let (mut state, key) = (self.state(), listing::name_key(name));
        if state.names.get(&key).is_some_and(|holder| *holder != user) {
            return Ok(false);
        }
        let Some(account) = state.users.get_mut(&user) else { return Ok(false) };
        let old = std::mem::replace(&mut account.name, name.to_owned());
        state.names.remove(&listing::name_key(&old));
        state.names.insert(key, user);
        Ok(true)
    }

    async fn all_users(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<UserRecord>, StoreError> {
        let after: Option<UserId> = listing::parse_cursor(cursor)?;
        let state = self.state();
        let users = state.users.values().filter(|user| after.is_none_or(|after| user.user > after));
        Ok(listing::first_page(users.cloned(), limit, |user| user.user.to_string()))
    }

    async fn update_profile(
        &self,
        user: UserId,
        change: &ProfileChange,
    ) -> Result<Option<UserRecord>, StoreError> {
        let mut state = self.state();
        let found = state.users.get_mut(&user);
        Ok(found.map(|user| {
            change.apply(user);
            user.clone()
        }))
    }

    async fn set_avatar(&self, user: UserId, avatar: Option<FileId>) -> Result<Option<FileId>, StoreError> {
        let mut state = self.state();
        let found = state.users.get_mut(&user);
        Ok(found.and_then(|user| std::mem::replace(&mut user.avatar, avatar)))
    }

    async fn set_password(&self, user: UserId, password_hash: &str) -> Result<bool, StoreError> {
        let mut state = self.state();
        let found = state.users.get_mut(&user);
        Ok(found.map(|user| user.password_hash = password_hash.to_owned()).is_some())
    }

    async fn change_state(
        &self,
        user: UserId,
        from: AccountState,
        to: AccountState,
    ) -> Result<bool, StoreError> {
        let mut state = self.state();
        let found = state.users.get_mut(&user).filter(|user| user.state == from);
        Ok(found.map(|user| user.state = to).is_some())
    }

    async fn set_kind(&self, user: UserId, kind: AccountKind) -> Result<bool, StoreError> {
        let mut state = self.state();
        let found = state.users.get_mut(&user);
        Ok(found.map(|user| user.kind = kind).is_some())
    }

    async fn set_protected(&self, user: UserId, protected: bool) -> Result<bool, StoreError> {
        let mut state = self.state();
        let found = state.users.get_mut(&user);
        Ok(found.map(|user| user.protected = protected).is_some())
    }

    async fn erase_profile(&self, user: UserId) -> Result<bool, StoreError> {
        let mut state = self.state();
        let Some(found) = state.users.get_mut(&user) else { return Ok(false) };
        found.display_name = ERASED_NAME.to_owned();
        found.full_name = None;
        found.email = None;
        found.avatar = None;
        found.state = AccountState::Erased;
        state.status_texts.remove(&user);
        state.preferences.remove(&user);
        state.drop_email(user);
        state.stranger_counts.remove(&user);
        Ok(true)
    }

    async fn block(&self, user: UserId, other: UserId) -> Result<(), StoreError> {
        self.state().blocks.insert((user, other));
        Ok(())
    }

    async fn unblock(&self, user: UserId, other: UserId) -> Result<(), StoreError> {
        self.state().blocks.remove(&(user, other));
        Ok(())
    }

    async fn blocked_by(&self, user: UserId) -> Result<Vec<UserId>, StoreError> {
        let state = self.state();
        let blocks = state.blocks.range((user, UserId::from_u128(0))..).take_while(|(who, _)| *who == user);
        Ok(blocks.take(10_000).map(|(_, other)| *other).collect())
    }

    async fn stranger_counts(&self, user: UserId) -> Result<Option<String>, StoreError> {
        Ok(self.request(|state| state.stranger_counts.get(&user).cloned()).await)
    }

    async fn replace_stranger_counts(
        &self,
        user: UserId,
        old: Option<&str>,
        new: &str,
    ) -> Result<bool, StoreError> {
        let mut state = self.state();
        let is_unchanged = state.stranger_counts.get(&user).map(String::as_str) == old;
        if is_unchanged {
            state.stranger_counts.insert(user, new.to_owned());
        }
        Ok(is_unchanged)
    }

    async fn count_sign_ins(&self, user: UserId) -> Result<usize, StoreError> {
        Ok(self.state().sign_ins.values().filter(|sign_in| sign_in.user == user).count())
    }

    async fn create_sign_in(&self, sign_in: &SignIn) -> Result<(), StoreError> {
        self.state().sign_ins.entry(sign_in.device).or_insert_with(|| sign_in.clone());
        Ok(())
    }

    async fn sign_in(&self, device: DeviceId) -> Result<Option<SignIn>, StoreError> {
        Ok(self.state().sign_ins.get(&device).cloned())
    }

    async fn sign_ins(&self, user: UserId) -> Result<Vec<SignIn>, StoreError> {
        let state = self.state();
        let mut found: Vec<_> =
            state.sign_ins.values().filter(|sign_in| sign_in.user == user).cloned().collect();
        found.sort_by_key(|sign_in| (Reverse(sign_in.created_at), sign_in.device));
        found.truncate(1000);
        Ok(found)
    }

    async fn rotate_tokens(
        &self,
        device: DeviceId,
        current: [u8; 32],
        next: TokenFamily,
        last_used_at: Millis,
        expires_at: Millis,
    ) -> Result<bool, StoreError> {
        let mut state = self.state();
        let found = state.sign_ins.get_mut(&device).filter(|sign_in| sign_in.tokens.current == current);
        Ok(found
            .map(|sign_in| {
                sign_in.tokens = next;
                sign_in.last_used_at = last_used_at;
                sign_in.expires_at = expires_at;
            })
            .is_some())
    }

    async fn end_sign_in(&self, device: DeviceId) -> Result<bool, StoreError> {
        let mut state = self.state();
        state.push_subscriptions.retain(|(_, of, _), _| *of != device);
        Ok(state.sign_ins.remove(&device).is_some())
    }

    async fn end_sign_ins(
        &self,
        user: UserId,
        except: Option<DeviceId>,
    ) -> Result<Vec<DeviceId>, StoreError> {
        let mut state = self.state();
        let theirs =
            state.sign_ins.values().filter(|sign_in| sign_in.user == user).map(|sign_in| sign_in.device);
        let ended: Vec<_> = theirs.filter(|device| Some(*device) != except).collect();
        state.sign_ins.retain(|device, _| !ended.contains(device));
        state.push_subscriptions.retain(|(_, device, _), _| !ended.contains(device));
        Ok(ended)
    }

    async fn put_ticket(&self, hash: [u8; 32], ticket: Ticket) -> Result<(), StoreError> {
        self.state().tickets.insert(hash, ticket);
        Ok(())
    }

    async fn take_ticket(&self, hash: [u8; 32], now: Millis) -> Result<Option<Ticket>, StoreError> {
        Ok(self.state().tickets.remove(&hash).filter(|ticket| ticket.expires_at > now))
    }

    async fn delete_expired(&self, now: Millis) -> Result<bool, StoreError> {
        let mut state = self.state();
        state.tickets.retain(|_, ticket| ticket.expires_at > now);
        state.mail_links.retain(|_, link| link.expires_at > now);
        state.documents.retain(|_, (_, lifetime)| lifetime.is_none_or(|lifetime| lifetime.until > now));
        let super::State { reports, rooms, .. } = &mut *state;
        reports.retain(|_, report| {
            let durability = rooms.get(&report.room).map_or(Durability::Durable, |room| room.durability);
            report.at >= crate::traits::people::oldest_report(durability, now)
        });
        Ok(false)
    }

    async fn signing_keys(&self) -> Result<Vec<SigningKey>, StoreError> {
        Ok(self.state().keys.clone())
    }

    async fn put_signing_key(&self, key: &SigningKey) -> Result<(), StoreError> {
        let mut state = self.state();
        if state.keys.iter().all(|kept| kept.key_id != key.key_id) {
            state.keys.push(key.clone());
            state
                .keys
                .sort_by(|one, other| (other.created_at, &other.key_id).cmp(&(one.created_at, &one.key_id)));
        }
        Ok(())
    }

    async fn delete_signing_keys_before(&self, before: Millis) -> Result<(), StoreError> {
        let mut state = self.state();
        let newest = state.keys.first().map(|key| key.key_id.clone());
        state.keys.retain(|key| key.created_at >= before || Some(&key.key_id) == newest.as_ref());
        Ok(())
    }
}
