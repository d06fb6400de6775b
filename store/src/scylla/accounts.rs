//! Accounts. A name belongs to the account that first writes the row for that key.
//!
//! ```text
//!   account, not ready ─▶ reserve name ─▶ add to list ─▶ ready
//! ```
//!
//! A server that crashes in between leaves an account that is not ready. A later registration of the same name deletes
//! it, on the condition that it is still not ready, and then reserves the name.

use std::collections::HashMap;

use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{DeviceId, FileId, Millis, UserId};
use scylla::{DeserializeRow, statement::prepared::PreparedStatement};

use super::{
    Core, FAN_OUT, ScyllaStore,
    codec::{bits, file_id, int, limit},
};
use crate::{
    Accounts, Listing, StoreError,
    accounts::{ERASED_NAME, NewUser, ProfileChange, SignIn, SigningKey, Ticket, TokenFamily, UserRecord},
    listing,
    search::{self, UserPlace, UserSearch},
};

/// After this time, in milliseconds, an account that is not ready counts as abandoned. Compared with the creation time
/// of the account that wants its name.
const ABANDONED: Millis = 10 * 60 * 1000;

/// Partitions of the list of names: one per first byte, in order.
const NAME_SLOTS: i32 = 256;

/// Retries after a conflict with another change.
pub(super) const TRIES: usize = 8;

#[derive(DeserializeRow)]
struct AccountRow {
    user: Vec<u8>,
    name: String,
    display_name: String,
    full_name: String,
    email: String,
    colour: String,
    password_hash: String,
    disabled: bool,
    created_at: i64,
    ready: bool,
    avatar: Option<Vec<u8>>,
}

impl AccountRow {
    fn record(self) -> Result<UserRecord, StoreError> {
        Ok(UserRecord {
            user: UserId::from_u128(bits(&self.user)?),
            name: self.name,
            display_name: self.display_name,
            full_name: Some(self.full_name).filter(|name| !name.is_empty()),
            email: Some(self.email).filter(|email| !email.is_empty()),
            colour: self.colour,
            password_hash: self.password_hash,
            disabled: self.disabled,
            created_at: self.created_at.cast_unsigned(),
            avatar: file_id(self.avatar)?,
        })
    }
}

/// The key of a name or an e-mail address.
#[derive(Clone)]
pub(super) struct Key {
    pub(super) what: &'static str,
    pub(super) key: String,
}

impl Key {
    fn of_name(name: &str) -> Self {
        Self { what: "name", key: listing::name_key(name) }
    }

    fn of_email(email: &str) -> Self {
        Self { what: "email", key: listing::email_key(email) }
    }

    /// As servers of version 0.1.0 write it: an internationalised domain has two forms.
    fn of_email_as_written(email: &str) -> Self {
        Self { what: "email", key: listing::name_key(email) }
    }

    pub(super) fn of_confirmed_email(email: &str) -> Self {
        Self { what: "confirmed_email", key: listing::email_key(email) }
    }
}

fn name_slot(key: &str) -> i32 {
    key.bytes().next().map_or(0, i32::from)
}

/// Behind the names, `account_name` has display names from each word on. Servers of version 0.1.0 don't read these
/// partitions.
pub(super) fn display_name_slot(key: &str) -> i32 {
    NAME_SLOTS + name_slot(key)
}

impl Core {
    async fn account(
        &self,
        query: &PreparedStatement,
        user: UserId,
    ) -> Result<Option<AccountRow>, StoreError> {
        self.first(query, (user.to_bytes(),)).await
    }

    async fn user(&self, user: UserId) -> Result<Option<UserRecord>, StoreError> {
        let found = self.account(&self.statements.account_quorum, user).await?;
        found.filter(|row| row.ready).map(AccountRow::record).transpose()
    }

    async fn users(&self, users: &[UserId]) -> Result<Vec<UserRecord>, StoreError> {
        let found = stream::iter(users.to_vec()).map(|user| self.user(user)).buffered(FAN_OUT);
        found.try_filter_map(async |user| Ok(user)).try_collect().await
    }

    pub(super) async fn holder(
        &self,
        query: &PreparedStatement,
        key: &Key,
    ) -> Result<Option<UserId>, StoreError> {
        let found: Option<(Vec<u8>,)> = self.first(query, (key.what, &key.key)).await?;
        found.map(|(user,)| Ok(UserId::from_u128(bits(&user)?))).transpose()
    }

    async fn create_user(&self, user: &UserRecord) -> Result<NewUser, StoreError> {
        let id = user.user.to_bytes();
        let values = (
            id,
            &user.name,
            &user.display_name,
            user.full_name.as_deref().unwrap_or_default(),
            user.email.as_deref().unwrap_or_default(),
            &user.colour,
            &user.password_hash,
            user.disabled,
            int(user.created_at),
        );
        self.cas(&self.statements.create_account, values).await?;
        let name = Key::of_name(&user.name);
        if !self.take(&name, user).await? {
            self.give_up(user).await?;
            return Ok(NewUser::NameTaken);
        }
        let publish = async {
            self.upsert(&self.statements.put_name, (name_slot(&name.key), &name.key, id)).await?;
            self.put_display_name(user).await?;
            self.cas(&self.statements.make_ready, (id,)).await
        };
        // At the same time: how long it takes must not tell whether another account has this address.
        let (is_ready, ()) =
            futures_util::try_join!(publish, self.note_email(user.user, user.email.as_deref()))?;
        if is_ready || self.user_now(user.user).await?.is_some() {
            return Ok(NewUser::Created);
        }
        Err(StoreError::Unavailable(
            "creating the account took so long that its name was given to another one".to_owned(),
        ))
    }

    /// Writes the key of the address, unless another account has done so. Only servers of version 0.1.0 read it: they let
    /// only one account have an address.
    pub(super) async fn note_email(&self, user: UserId, email: Option<&str>) -> Result<(), StoreError> {
        let Some(email) = email.map(Key::of_email) else { return Ok(()) };
        self.cas(&self.statements.take_key, (email.what, &email.key, user.to_bytes())).await.map(|_| ())
    }

    /// Releases all keys of an address.
    pub(super) async fn leave_email(&self, email: &str, user: UserId) -> Result<(), StoreError> {
        for key in [Key::of_confirmed_email(email), Key::of_email(email), Key::of_email_as_written(email)] {
            self.cas(&self.statements.leave_key, (key.what, &key.key, user.to_bytes())).await?;
        }
        Ok(())
    }

    /// Releases the address first. If this is interrupted, a repetition finds the address still in the account and
    /// releases it again, which does no harm.
    async fn erase_profile(&self, user: UserId) -> Result<bool, StoreError> {
        let Some(found) = self.user_now(user).await? else { return Ok(false) };
        if let Some(email) = &found.email {
            self.leave_email(email, user).await?;
        }
        self.drop_digest(user).await?;
        self.cas(&self.statements.drop_stranger_counts, (user.to_bytes(),)).await?;
        self.erase_preferences(user).await?;
        self.drop_display_name(&found, &[]).await?;
        self.upsert(&self.statements.drop_status_text, (user.to_bytes(),)).await?;
        self.cas(&self.statements.erase_profile, (ERASED_NAME, user.to_bytes())).await
    }

    /// The account, read linearizably with conditional writes.
    pub(super) async fn user_now(&self, user: UserId) -> Result<Option<UserRecord>, StoreError> {
        let found = self.account(&self.statements.account, user).await?;
        found.filter(|row| row.ready).map(AccountRow::record).transpose()
    }

    /// Reserves a key, unless another account holds it.
    async fn take(&self, key: &Key, user: &UserRecord) -> Result<bool, StoreError> {
        for _ in 0..TRIES {
            if self.cas(&self.statements.take_key, (key.what, &key.key, user.user.to_bytes())).await? {
                return Ok(true);
            }
            let Some(holder) = self.holder(&self.statements.key_holder, key).await? else { continue };
            if holder == user.user {
                return Ok(true);
            }
            if !self.is_abandoned(holder, user.created_at).await? {
                return Ok(false);
            }
            self.cas(&self.statements.leave_key, (key.what, &key.key, holder.to_bytes())).await?;
        }
        Err(StoreError::Unavailable(format!("too many concurrent requests for this {}", key.what)))
    }

    /// Whether the holder of a key is an account that was never completed.
    async fn is_abandoned(&self, holder: UserId, now: Millis) -> Result<bool, StoreError> {
        match self.account(&self.statements.account, holder).await? {
            None => Ok(true),
            Some(row) if row.ready => Ok(false),
            Some(row) if row.created_at.cast_unsigned().saturating_add(ABANDONED) > now => Ok(false),
            Some(_) => self.cas(&self.statements.drop_unready, (holder.to_bytes(),)).await,
        }
    }

    /// Removes what a refused registration has written.
    async fn give_up(&self, user: &UserRecord) -> Result<(), StoreError> {
        // Not if the account is ready: then it was registered before, and this request had another name.
        self.cas(&self.statements.drop_unready, (user.user.to_bytes(),)).await.map(|_| ())
    }

    /// Accounts whose names start with `prefix`, ordered by name, if `is_wanted`.
    async fn users_by_name(
        &self,
        prefix: &str,
        cursor: Option<&str>,
        most: usize,
        is_wanted: fn(&UserRecord) -> bool,
    ) -> Result<Listing<UserRecord>, StoreError> {
        let (prefix, most) = (listing::name_key(prefix), listing::clamp_limit(most));
        let mut after = listing::after_name(&prefix, cursor)?.map(str::to_owned);
        let mut items: Vec<UserRecord> = Vec::new();
        let slots = if prefix.is_empty() {
            after.as_deref().map_or(0, name_slot)..NAME_SLOTS
        } else {
            name_slot(&prefix)..name_slot(&prefix) + 1
        };
        for slot in slots {
            loop {
                let (users, last) = self.names_of_slot(slot, &prefix, after.as_deref(), most + 1).await?;
                items.extend(self.users(&users).await?.into_iter().filter(is_wanted));
                if items.len() > most {
                    return Ok(listing::paginate(items, most, |user| listing::name_key(&user.name)));
                }
                if last.is_none() {
                    break;
                }
                after = last;
            }
            after = None;
        }
        Ok(listing::paginate(items, most, |user| listing::name_key(&user.name)))
    }

    /// Users whose names start with `prefix`, and the last name if there may be more.
    async fn names_of_slot(
        &self,
        slot: i32,
        prefix: &str,
        after: Option<&str>,
        most: usize,
    ) -> Result<(Vec<UserId>, Option<String>), StoreError> {
        // A name that equals the prefix belongs to the result. No name lies between the prefix without its last
        // character and the prefix itself.
        let (from, is_first) = after.map_or((prefix, true), |after| (after, false));
        let mut found: Vec<(String, Vec<u8>)> = Vec::new();
        if is_first && !prefix.is_empty() {
            let holder = self.holder(&self.statements.key_holder_quorum, &Key::of_name(prefix)).await?;
            found.extend(holder.map(|user| (prefix.to_owned(), user.to_bytes().to_vec())));
        }
        let rows: Vec<(String, Vec<u8>)> =
            self.rows(&self.statements.names, (slot, from, limit(most))).await?;
        let is_end = rows.len() < most || rows.iter().any(|(name, _)| !name.starts_with(prefix));
        found.extend(rows.into_iter().filter(|(name, _)| name.starts_with(prefix)));
        let last = found.last().filter(|_| !is_end).map(|(name, _)| name.clone());
        let users = found.iter().map(|(_, user)| Ok(UserId::from_u128(bits(user)?)));
        Ok((users.collect::<Result<_, StoreError>>()?, last))
    }

    /// Lets others find an account by its display name.
    async fn put_display_name(&self, user: &UserRecord) -> Result<(), StoreError> {
        for key in search::display_name_keys(&user.display_name, &user.name) {
            let values = (display_name_slot(&key), &key, user.user.to_bytes());
            self.upsert(&self.statements.put_name, values).await?;
        }
        Ok(())
    }

    /// Ends that, but for the keys that are `kept`.
    async fn drop_display_name(&self, user: &UserRecord, kept: &[String]) -> Result<(), StoreError> {
        for key in search::display_name_keys(&user.display_name, &user.name) {
            if !kept.contains(&key) {
                self.upsert(&self.statements.drop_name, (display_name_slot(&key), &key)).await?;
            }
        }
        Ok(())
    }

    /// The next accounts with a word in their display name that begins as searched.
    async fn users_by_display_name(
        &self,
        search: &UserSearch,
        most: usize,
    ) -> Result<Vec<(UserPlace, UserRecord)>, StoreError> {
        let mut after = match &search.after {
            Some(UserPlace::DisplayName(key)) => key.clone(),
            Some(UserPlace::Name(_)) | None => search.prefix.clone(),
        };
        let batch = most.max(FAN_OUT);
        let mut found = Vec::new();
        while found.len() < most {
            let values = (display_name_slot(&search.prefix), &after, limit(batch));
            let rows: Vec<(String, Vec<u8>)> = self.rows(&self.statements.names, values).await?;
            let mut keys: HashMap<UserId, Vec<&str>> = HashMap::new();
            for (key, user) in rows.iter().filter(|(key, _)| key.starts_with(&search.prefix)) {
                keys.entry(UserId::from_u128(bits(user)?)).or_default().push(key);
            }
            let users: Vec<UserId> = keys.keys().copied().collect();
            for user in self.users(&users).await?.into_iter().filter(|user| !user.disabled) {
                // Only the first key of an account counts, and none of a display name that has changed since.
                let place = search.next_place(&user.name, &user.display_name);
                let Some(place @ UserPlace::DisplayName(_)) = place else { continue };
                if keys[&user.user].contains(&place.cursor().as_str()) {
                    found.push((place, user));
                }
            }
            let is_end = rows.len() < batch || rows.iter().any(|(key, _)| !key.starts_with(&search.prefix));
            match rows.into_iter().next_back() {
                Some((last, _)) if !is_end => after = last,
                Some(_) | None => break,
            }
        }
        found.sort_by(|(one, _), (other, _)| one.cmp(other));
        found.truncate(most);
        Ok(found)
    }

    async fn update_profile(
        &self,
        user: UserId,
        change: &ProfileChange,
    ) -> Result<Option<UserRecord>, StoreError> {
        for _ in 0..TRIES {
            let Some(before) = self.user_now(user).await? else { return Ok(None) };
            let mut after = before.clone();
            change.apply(&mut after);
            let values = (
                &after.display_name,
                after.full_name.as_deref().unwrap_or_default(),
                &after.colour,
                user.to_bytes(),
                &before.display_name,
                before.full_name.as_deref().unwrap_or_default(),
                &before.colour,
            );
            if self.cas(&self.statements.update_profile, values).await? {
                if before.display_name != after.display_name {
                    self.put_display_name(&after).await?;
                    let kept = search::display_name_keys(&after.display_name, &after.name);
                    self.drop_display_name(&before, &kept).await?;
                }
                return Ok(Some(after));
            }
        }
        Err(StoreError::Unavailable("too many concurrent changes of this profile".to_owned()))
    }
}

#[async_trait]
impl Accounts for ScyllaStore {
    async fn create_user(&self, user: &UserRecord) -> Result<NewUser, StoreError> {
        self.core.create_user(user).await
    }

    async fn user(&self, user: UserId) -> Result<Option<UserRecord>, StoreError> {
        self.core.user(user).await
    }

    async fn users(&self, users: &[UserId]) -> Result<Vec<UserRecord>, StoreError> {
        self.core.users(users).await
    }

    async fn user_by_name(&self, name: &str) -> Result<Option<UserRecord>, StoreError> {
        let core = &self.core;
        match core.holder(&core.statements.key_holder_quorum, &Key::of_name(name)).await? {
            Some(user) => core.user(user).await,
            None => Ok(None),
        }
    }

    async fn users_by_prefix(
        &self,
        prefix: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRecord>, StoreError> {
        let (search, limit) = (UserSearch::new(prefix, cursor)?, listing::clamp_limit(limit));
        let mut found = Vec::new();
        if !matches!(search.after, Some(UserPlace::DisplayName(_))) {
            let named = self.core.users_by_name(&search.prefix, cursor, limit, |user| !user.disabled).await?;
            if named.next.is_some() || search.prefix.is_empty() {
                return Ok(named);
            }
            let place = |user: UserRecord| (UserPlace::Name(listing::name_key(&user.name)), user);
            found.extend(named.items.into_iter().map(place));
        }
        found.extend(self.core.users_by_display_name(&search, limit + 1 - found.len()).await?);
        Ok(search::page(found, limit))
    }

    async fn all_users(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<UserRecord>, StoreError> {
        self.core.users_by_name("", cursor, limit, |_| true).await
    }

    async fn update_profile(
        &self,
        user: UserId,
        change: &ProfileChange,
    ) -> Result<Option<UserRecord>, StoreError> {
        self.core.update_profile(user, change).await
    }

    async fn set_avatar(&self, user: UserId, avatar: Option<FileId>) -> Result<Option<FileId>, StoreError> {
        let core = &self.core;
        let before = core.user_now(user).await?.and_then(|user| user.avatar);
        core.cas(&core.statements.set_avatar, (avatar.map(FileId::to_bytes), user.to_bytes())).await?;
        Ok(before)
    }

    async fn set_password(&self, user: UserId, password_hash: &str) -> Result<bool, StoreError> {
        self.core.cas(&self.core.statements.set_password, (password_hash, user.to_bytes())).await
    }

    async fn set_disabled(&self, user: UserId, disabled: bool) -> Result<bool, StoreError> {
        self.core.cas(&self.core.statements.set_disabled, (disabled, user.to_bytes())).await
    }

    async fn erase_profile(&self, user: UserId) -> Result<bool, StoreError> {
        self.core.erase_profile(user).await
    }

    async fn block(&self, user: UserId, other: UserId) -> Result<(), StoreError> {
        self.core.upsert(&self.core.statements.block, (user.to_bytes(), other.to_bytes())).await
    }

    async fn unblock(&self, user: UserId, other: UserId) -> Result<(), StoreError> {
        self.core.upsert(&self.core.statements.unblock, (user.to_bytes(), other.to_bytes())).await
    }

    async fn blocked_by(&self, user: UserId) -> Result<Vec<UserId>, StoreError> {
        let found: Vec<(Vec<u8>,)> = self.core.rows(&self.core.statements.blocks, (user.to_bytes(),)).await?;
        found.iter().map(|(other,)| Ok(UserId::from_u128(bits(other)?))).collect()
    }

    async fn stranger_counts(&self, user: UserId) -> Result<Option<String>, StoreError> {
        let found: Option<(String,)> =
            self.core.first(&self.core.statements.stranger_counts, (user.to_bytes(),)).await?;
        Ok(found.map(|(counts,)| counts))
    }

    async fn replace_stranger_counts(
        &self,
        user: UserId,
        old: Option<&str>,
        new: &str,
    ) -> Result<bool, StoreError> {
        let (core, user) = (&self.core, user.to_bytes());
        match old {
            Some(old) => core.cas(&core.statements.replace_stranger_counts, (new, user, old)).await,
            None => core.cas(&core.statements.create_stranger_counts, (user, new)).await,
        }
    }

    async fn count_sign_ins(&self, user: UserId) -> Result<usize, StoreError> {
        Ok(self.core.devices(user).await?.len())
    }

    async fn create_sign_in(&self, sign_in: &SignIn) -> Result<(), StoreError> {
        self.core.create_sign_in(sign_in).await?;
        // A server of version 0.1.0 may have created the account.
        match self.core.user(sign_in.user).await? {
            Some(user) => self.core.put_display_name(&user).await,
            None => Ok(()),
        }
    }

    async fn sign_in(&self, device: DeviceId) -> Result<Option<SignIn>, StoreError> {
        self.core.sign_in(device).await
    }

    async fn sign_ins(&self, user: UserId) -> Result<Vec<SignIn>, StoreError> {
        self.core.sign_ins(user).await
    }

    async fn rotate_tokens(
        &self,
        device: DeviceId,
        current: [u8; 32],
        next: TokenFamily,
        expires_at: Millis,
    ) -> Result<bool, StoreError> {
        self.core.rotate_tokens(device, current, next, expires_at).await
    }

    async fn end_sign_in(&self, device: DeviceId) -> Result<bool, StoreError> {
        self.core.end_sign_in(device).await
    }

    async fn end_sign_ins(
        &self,
        user: UserId,
        except: Option<DeviceId>,
    ) -> Result<Vec<DeviceId>, StoreError> {
        self.core.end_sign_ins(user, except).await
    }

    async fn put_ticket(&self, hash: [u8; 32], ticket: Ticket) -> Result<(), StoreError> {
        self.core.put_ticket(hash, ticket).await
    }

    async fn take_ticket(&self, hash: [u8; 32], now: Millis) -> Result<Option<Ticket>, StoreError> {
        self.core.take_ticket(hash, now).await
    }

    /// The tables have a time to live.
    async fn delete_expired(&self, now: Millis) -> Result<bool, StoreError> {
        self.core.delete_ephemeral_reports(now).await?;
        Ok(false)
    }

    async fn signing_keys(&self) -> Result<Vec<SigningKey>, StoreError> {
        self.core.signing_keys().await
    }

    async fn put_signing_key(&self, key: &SigningKey) -> Result<(), StoreError> {
        self.core.put_signing_key(key).await
    }

    async fn delete_signing_keys_before(&self, before: Millis) -> Result<(), StoreError> {
        self.core.delete_signing_keys_before(before).await
    }
}
