//! The lists by which accounts are found: their names, and the words of their display names.

use std::collections::HashMap;

use protocol::UserId;

use super::{Core, FAN_OUT, account_keys::Key, codec::limit};
use crate::{
    Listing, StoreError,
    rules::people::search::{self, UserPlace, UserSearch},
    traits::{
        accounts::{Among, UserRecord},
        listing,
    },
};

/// Partitions of the list of names: one per first byte, in order.
const NAME_SLOTS: i32 = 256;

pub(super) fn name_slot(key: &str) -> i32 {
    key.bytes().next().map_or(0, i32::from)
}

/// Behind the names, `account_name` has display names from each word on.
pub(super) fn display_name_slot(key: &str) -> i32 {
    NAME_SLOTS + name_slot(key)
}

impl Core {
    /// Accounts whose names start with `prefix`, ordered by name.
    pub(super) async fn users_by_name(
        &self,
        prefix: &str,
        cursor: Option<&str>,
        most: usize,
        among: Among,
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
                items.extend(self.users(&users).await?.into_iter().filter(|user| among.includes(user)));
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
        let mut found: Vec<(String, UserId)> = Vec::new();
        if is_first && !prefix.is_empty() {
            let holder = self.holder(&self.statements.key_holder_quorum, &Key::of_name(prefix)).await?;
            found.extend(holder.map(|user| (prefix.to_owned(), user)));
        }
        let rows: Vec<(String, UserId)> =
            self.rows(&self.statements.names, (slot, from, limit(most))).await?;
        let is_end = rows.len() < most || rows.iter().any(|(name, _)| !name.starts_with(prefix));
        found.extend(rows.into_iter().filter(|(name, _)| name.starts_with(prefix)));
        let last = found.last().filter(|_| !is_end).map(|(name, _)| name.clone());
        Ok((found.into_iter().map(|(_, user)| user).collect(), last))
    }

    /// Reserves the new name first and frees the old one last. So an interruption leaves both names to this account.
    pub(super) async fn rename(&self, user: UserId, name: &str) -> Result<bool, StoreError> {
        let Some(before) = self.user_now(user).await? else { return Ok(false) };
        let (old, new, id) = (Key::of_name(&before.name), Key::of_name(name), user.to_bytes());
        if !self.take(("name", &new), user, |holder| self.is_abandoned(holder, before.created_at)).await? {
            return Ok(false);
        }
        self.upsert(&self.statements.put_name, (name_slot(&new.key), &new.key, id)).await?;
        self.put_display_name(&UserRecord { name: name.to_owned(), ..before.clone() }).await?;
        if !self.cas(&self.statements.set_name, (name, id, &before.name)).await? {
            return Err(StoreError::Unavailable("the account was renamed at the same time".to_owned()));
        }
        if old.key != new.key {
            self.drop_display_name(&before, &[]).await?;
            self.upsert(&self.statements.drop_name, (name_slot(&old.key), &old.key)).await?;
            self.cas(&self.statements.leave_key, (old.what, &old.key, id)).await?;
        }
        Ok(true)
    }

    /// Lets others find an account by its display name.
    pub(super) async fn put_display_name(&self, user: &UserRecord) -> Result<(), StoreError> {
        if !Among::All.includes(user) {
            return Ok(());
        }
        for key in search::display_name_keys(&user.display_name, &user.name) {
            let values = (display_name_slot(&key), &key, user.user.to_bytes());
            self.upsert(&self.statements.put_name, values).await?;
        }
        Ok(())
    }

    /// Ends that, but for the keys that are `kept`.
    pub(super) async fn drop_display_name(
        &self,
        user: &UserRecord,
        kept: &[String],
    ) -> Result<(), StoreError> {
        for key in search::display_name_keys(&user.display_name, &user.name) {
            if !kept.contains(&key) {
                self.upsert(&self.statements.drop_name, (display_name_slot(&key), &key)).await?;
            }
        }
        Ok(())
    }

    /// The next accounts with a word in their display name that begins as searched.
    pub(super) async fn users_by_display_name(
        &self,
        among: Among,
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
            let rows: Vec<(String, UserId)> = self.rows(&self.statements.names, values).await?;
            let mut keys: HashMap<UserId, Vec<&str>> = HashMap::new();
            for (key, user) in rows.iter().filter(|(key, _)| key.starts_with(&search.prefix)) {
                keys.entry(*user).or_default().push(key);
            }
            let users: Vec<UserId> = keys.keys().copied().collect();
            for user in self.users(&users).await?.into_iter().filter(|user| among.includes(user)) {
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
}
