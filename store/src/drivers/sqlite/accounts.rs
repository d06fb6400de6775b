//! Accounts and sign-ins in SQLite.

use async_trait::async_trait;
use protocol::{DeviceId, FileId, Millis, UserId, entry::Durability};
use rusqlite::{Connection, Row};

use super::{
    SqliteStore, codec,
    codec::{RowExt, SqliteError, int},
    marks::DELETE_ROWS,
    notifications::delete_subscriptions,
    query::ConnectionExt,
};
use crate::{
    Accounts, Listing, StoreError,
    drivers::account_columns::{Access, AccessColumns},
    rules::people::search::{self, UserPlace, UserSearch},
    traits::{
        accounts::{
            AccountKind, AccountState, Among, ERASED_NAME, NewUser, ProfileChange, SignIn, SigningKey,
            Ticket, TokenFamily, UserRecord,
        },
        listing,
        people::oldest_report,
    },
};

const USER: &str = "user, name, display_name, full_name, email, colour, password_hash, disabled, created_at, avatar, \
                    kind, state, protected";
const SIGN_IN: &str = "device, user, label, created_at, last_used_at, expires_at, current_token, previous_token, \
                       rotated_at";

#[async_trait]
impl Accounts for SqliteStore {
    async fn create_user(&self, user: &UserRecord) -> Result<NewUser, StoreError> {
        let user = user.clone();
        self.write(move |db| create_user(db, &user)).await
    }

    async fn user(&self, user: UserId) -> Result<Option<UserRecord>, StoreError> {
        self.read(move |db| self::user(db, user)).await
    }

    async fn users(&self, users: &[UserId]) -> Result<Vec<UserRecord>, StoreError> {
        let users = users.to_vec();
        self.read(move |db| users.into_iter().filter_map(|user| self::user(db, user).transpose()).collect())
            .await
    }

    async fn user_by_name(&self, name: &str) -> Result<Option<UserRecord>, StoreError> {
        let sql = format!("SELECT {USER} FROM account WHERE name_key = ?1");
        self.first(sql, [listing::name_key(name)], user_record).await
    }

    async fn search_users(
        &self,
        among: Among,
        prefix: &str,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<UserRecord>, StoreError> {
        let (search, limit) = (UserSearch::new(prefix, cursor)?, listing::clamp_limit(limit));
        self.read(move |db| {
            let mut found = users_by_name(db, among, &search, limit + 1)?;
            if found.len() <= limit && !search.prefix.is_empty() {
                found.extend(users_by_display_name(db, among, &search, limit + 1 - found.len())?);
            }
            Ok(search::page(found, limit))
        })
        .await
    }

    async fn rename_user(&self, user: UserId, name: &str) -> Result<bool, StoreError> {
        let sql = "UPDATE OR IGNORE account SET name = ?2, name_key = ?3 WHERE user = ?1";
        self.modify(sql, (user.to_bytes(), name.to_owned(), listing::name_key(name))).await
    }

    async fn all_users(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<UserRecord>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let sql = format!("SELECT {USER} FROM account WHERE user > ?1 ORDER BY user LIMIT ?2");
        let items = self.all(sql, (after, codec::rows(limit + 1)), user_record).await?;
        Ok(listing::paginate(items, limit, |user| user.user.to_string()))
    }

    async fn update_profile(
        &self,
        user: UserId,
        change: &ProfileChange,
    ) -> Result<Option<UserRecord>, StoreError> {
        let change = change.clone();
        self.write(move |db| {
            let Some(mut found) = self::user(db, user)? else { return Ok(None) };
            change.apply(&mut found);
            let sql = "UPDATE account SET display_name = ?2, full_name = ?3, colour = ?4 WHERE user = ?1";
            db.run(sql, (user.to_bytes(), &found.display_name, &found.full_name, &found.colour))?;
            Ok(Some(found))
        })
        .await
    }

    async fn set_avatar(&self, user: UserId, avatar: Option<FileId>) -> Result<Option<FileId>, StoreError> {
        self.write(move |db| {
            let before = self::user(db, user)?.and_then(|user| user.avatar);
            let sql = "UPDATE account SET avatar = ?2 WHERE user = ?1";
            db.run(sql, (user.to_bytes(), avatar.map(FileId::to_bytes)))?;
            Ok(before)
        })
        .await
    }

    async fn set_password(&self, user: UserId, password_hash: &str) -> Result<bool, StoreError> {
        let password_hash = password_hash.to_owned();
        self.write(move |db| change_access(db, user, |found| Some(Access { password_hash, ..found }))).await
    }

    async fn change_state(
        &self,
        user: UserId,
        from: AccountState,
        to: AccountState,
    ) -> Result<bool, StoreError> {
        self.write(move |db| {
            change_access(db, user, |found| (found.state == from).then_some(Access { state: to, ..found }))
        })
        .await
    }

    async fn set_kind(&self, user: UserId, kind: AccountKind) -> Result<bool, StoreError> {
        self.write(move |db| change_access(db, user, |found| Some(Access { kind, ..found }))).await
    }

    async fn set_protected(&self, user: UserId, protected: bool) -> Result<bool, StoreError> {
        self.write(move |db| change_access(db, user, |found| Some(Access { protected, ..found }))).await
    }

    async fn erase_profile(&self, user: UserId) -> Result<bool, StoreError> {
        self.write(move |db| {
            db.run("DELETE FROM status_text WHERE user = ?1", [user.to_bytes()])?;
            db.run("DELETE FROM preference WHERE user = ?1", [user.to_bytes()])?;
            drop_email(db, user)?;
            db.run("DELETE FROM stranger_counts WHERE user = ?1", [user.to_bytes()])?;
            db.modify(
                "UPDATE account SET display_name = ?2, full_name = NULL, email = NULL, email_key = NULL, avatar = NULL,
                     disabled = 1, state = 'erased'
                 WHERE user = ?1",
                (user.to_bytes(), ERASED_NAME),
            )
        })
        .await
    }

    async fn block(&self, user: UserId, other: UserId) -> Result<(), StoreError> {
        let sql = "INSERT INTO block VALUES (?1, ?2) ON CONFLICT DO NOTHING";
        self.run(sql, [user.to_bytes(), other.to_bytes()]).await
    }

    async fn unblock(&self, user: UserId, other: UserId) -> Result<(), StoreError> {
        let sql = "DELETE FROM block WHERE user = ?1 AND other = ?2";
        self.run(sql, [user.to_bytes(), other.to_bytes()]).await
    }

    async fn blocked_by(&self, user: UserId) -> Result<Vec<UserId>, StoreError> {
        let sql = "SELECT other FROM block WHERE user = ?1 ORDER BY other LIMIT 10000";
        self.all(sql, [user.to_bytes()], |row| codec::user_id(row, 0)).await
    }

    async fn stranger_counts(&self, user: UserId) -> Result<Option<String>, StoreError> {
        let sql = "SELECT counts FROM stranger_counts WHERE user = ?1";
        self.first(sql, [user.to_bytes()], |row| row.value(0)).await
    }

    async fn replace_stranger_counts(
        &self,
        user: UserId,
        old: Option<&str>,
        new: &str,
    ) -> Result<bool, StoreError> {
        let Some(old) = old else {
            let sql = "INSERT INTO stranger_counts VALUES (?1, ?2) ON CONFLICT DO NOTHING";
            return self.modify(sql, (user.to_bytes(), new.to_owned())).await;
        };
        let sql = "UPDATE stranger_counts SET counts = ?2 WHERE user = ?1 AND counts = ?3";
        self.modify(sql, (user.to_bytes(), new.to_owned(), old.to_owned())).await
    }

    async fn count_sign_ins(&self, user: UserId) -> Result<usize, StoreError> {
        let sql = "SELECT count(*) FROM sign_in WHERE user = ?1";
        let count = self.first(sql, [user.to_bytes()], |row| row.value::<u32>(0)).await?;
        Ok(count.unwrap_or(0) as usize)
    }

    async fn create_sign_in(&self, sign_in: &SignIn) -> Result<(), StoreError> {
        let sql = format!(
            "INSERT INTO sign_in ({SIGN_IN}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9) ON CONFLICT DO NOTHING"
        );
        let values = (
            sign_in.device.to_bytes(),
            sign_in.user.to_bytes(),
            sign_in.label.clone(),
            int(sign_in.created_at),
            int(sign_in.last_used_at),
            int(sign_in.expires_at),
            sign_in.tokens.current,
            sign_in.tokens.previous,
            int(sign_in.tokens.rotated_at),
        );
        self.run(sql, values).await
    }

    async fn sign_in(&self, device: DeviceId) -> Result<Option<SignIn>, StoreError> {
        let sql = format!("SELECT {SIGN_IN} FROM sign_in WHERE device = ?1");
        self.first(sql, [device.to_bytes()], sign_in).await
    }

    async fn sign_ins(&self, user: UserId) -> Result<Vec<SignIn>, StoreError> {
        let sql = format!(
            "SELECT {SIGN_IN} FROM sign_in WHERE user = ?1 ORDER BY created_at DESC, device LIMIT 1000"
        );
        self.all(sql, [user.to_bytes()], sign_in).await
    }

    async fn rotate_tokens(
        &self,
        device: DeviceId,
        current: [u8; 32],
        next: TokenFamily,
        last_used_at: Millis,
        expires_at: Millis,
    ) -> Result<bool, StoreError> {
        let sql =
            "UPDATE sign_in SET current_token = ?3, previous_token = ?4, rotated_at = ?5, last_used_at = ?6,
                 expires_at = ?7 WHERE device = ?1 AND current_token = ?2";
        let TokenFamily { current: new, previous, rotated_at } = next;
        let [rotated_at, last_used_at, expires_at] = [rotated_at, last_used_at, expires_at].map(int);
        self.modify(sql, (device.to_bytes(), current, new, previous, rotated_at, last_used_at, expires_at))
            .await
    }

    async fn end_sign_in(&self, device: DeviceId) -> Result<bool, StoreError> {
        self.write(move |db| {
            delete_subscriptions(db, device)?;
            db.modify("DELETE FROM sign_in WHERE device = ?1", [device.to_bytes()])
        })
        .await
    }

    async fn end_sign_ins(
        &self,
        user: UserId,
        except: Option<DeviceId>,
    ) -> Result<Vec<DeviceId>, StoreError> {
        self.write(move |db| {
            let sql = "DELETE FROM sign_in WHERE user = ?1 AND device IS NOT ?2 RETURNING device";
            let values = (user.to_bytes(), except.map(DeviceId::to_bytes));
            let ended = db.all(sql, values, |row| codec::device_id(row, 0))?;
            ended.iter().try_for_each(|device| delete_subscriptions(db, *device))?;
            Ok(ended)
        })
        .await
    }

    async fn put_ticket(&self, hash: [u8; 32], ticket: Ticket) -> Result<(), StoreError> {
        let values = (hash, ticket.user.to_bytes(), ticket.device.to_bytes(), int(ticket.expires_at));
        self.run("INSERT OR REPLACE INTO ticket VALUES (?1, ?2, ?3, ?4)", values).await
    }

    async fn take_ticket(&self, hash: [u8; 32], now: Millis) -> Result<Option<Ticket>, StoreError> {
        let sql = "DELETE FROM ticket WHERE hash = ?1 RETURNING user, device, expires_at";
        let ticket = |row: &Row<'_>| {
            let (user, device) = (codec::user_id(row, 0)?, codec::device_id(row, 1)?);
            Ok(Ticket { user, device, expires_at: row.number(2)? })
        };
        let taken = self.write(move |db| db.first(sql, [hash], ticket)).await?;
        Ok(taken.filter(|ticket| ticket.expires_at > now))
    }

    async fn delete_expired(&self, now: Millis) -> Result<bool, StoreError> {
        self.write(move |db| {
            let mut reports = db.prepare_cached(
                "DELETE FROM report WHERE at < ?1
                 OR at < ?2 AND (SELECT durability FROM room WHERE room.room = report.room) = 'ephemeral'",
            )?;
            reports.execute([Durability::Durable, Durability::Ephemeral].map(|of| int(oldest_report(of, now))))?;
            let mut has_more = false;
            for (table, key) in [("ticket", "hash"), ("mail_link", "hash"), ("document", "rowid")] {
                let sql = format!(
                    "DELETE FROM {table} WHERE {key} IN (SELECT {key} FROM {table} WHERE expires_at <= ?1 LIMIT ?2)"
                );
                let deleted = db.prepare_cached(&sql)?.execute([int(now), codec::rows(DELETE_ROWS)])?;
                has_more |= deleted == DELETE_ROWS;
            }
            Ok(has_more)
        })
        .await
    }

    async fn signing_keys(&self) -> Result<Vec<SigningKey>, StoreError> {
        let sql = "SELECT key_id, private, created_at FROM signing_key ORDER BY created_at DESC, key_id DESC";
        let key = |row: &Row<'_>| {
            Ok(SigningKey { key_id: row.value(0)?, private: row.value(1)?, created_at: row.number(2)? })
        };
        self.all(sql, (), key).await
    }

    async fn put_signing_key(&self, key: &SigningKey) -> Result<(), StoreError> {
        let sql = "INSERT INTO signing_key VALUES (?1, ?2, ?3) ON CONFLICT DO NOTHING";
        self.run(sql, (key.key_id.clone(), key.private.clone(), int(key.created_at))).await
    }

    async fn delete_signing_keys_before(&self, before: Millis) -> Result<(), StoreError> {
        let sql = "DELETE FROM signing_key WHERE created_at < ?1 AND key_id NOT IN
                 (SELECT key_id FROM signing_key ORDER BY created_at DESC, key_id DESC LIMIT 1)";
        self.run(sql, [int(before)]).await
    }
}

/// The next accounts whose name begins as searched.
fn users_by_name(
    db: &Connection,
    among: Among,
    search: &UserSearch,
    limit: usize,
) -> Result<Vec<(UserPlace, UserRecord)>, SqliteError> {
    let after = match &search.after {
        None => None,
        Some(UserPlace::Name(name)) => Some(name),
        Some(UserPlace::DisplayName(_)) => return Ok(Vec::new()),
    };
    // `char(1114111)` is the largest character, so this is the upper end of all names with the prefix.
    let sql = format!(
        "SELECT {USER} FROM account WHERE name_key >= ?1 AND name_key < ?1 || char(1114111)
         AND (?2 IS NULL OR name_key > ?2) AND {} ORDER BY name_key LIMIT ?3",
        condition(among)
    );
    let users = db.all(&sql, (&search.prefix, after, codec::rows(limit)), user_record)?;
    Ok(users.into_iter().map(|user| (UserPlace::Name(listing::name_key(&user.name)), user)).collect())
}

/// The next accounts with a word in their display name that begins as searched. Reads all accounts, so that there is no
/// index that another version of the program would not keep up to date.
fn users_by_display_name(
    db: &Connection,
    among: Among,
    search: &UserSearch,
    limit: usize,
) -> Result<Vec<(UserPlace, UserRecord)>, SqliteError> {
    // `lower` folds only ASCII, so all other names are compared below.
    let mut query = db.prepare_cached(&format!(
        "SELECT user, name, display_name FROM account
         WHERE (instr(lower(display_name), ?1) OR length(display_name) < length(CAST(display_name AS BLOB))) AND {}",
        condition(among)
    ))?;
    let mut rows = query.query([&search.prefix])?;
    let mut places = Vec::new();
    while let Some(row) = rows.next()? {
        let (name, display_name): (String, String) = (row.value(1)?, row.value(2)?);
        if let Some(place @ UserPlace::DisplayName(_)) = search.next_place(&name, &display_name) {
            places.push((place, codec::user_id(row, 0)?));
        }
    }
    places.sort_unstable();
    places.truncate(limit);
    let records = places.into_iter().map(|(place, id)| Ok(user(db, id)?.map(|user| (place, user))));
    records.filter_map(Result::transpose).collect()
}

/// [`Among::includes`] in SQL.
const fn condition(among: Among) -> &'static str {
    match among {
        Among::All => "kind != 'backend_user'",
        Among::Enabled => "state = 'active' AND kind IN ('member', 'guest', 'bot')",
    }
}

/// `false` if the account does not exist, or `change` returns `None`.
fn change_access(
    db: &Connection,
    user: UserId,
    change: impl FnOnce(Access) -> Option<Access>,
) -> Result<bool, SqliteError> {
    let changed = self::user(db, user)?.as_ref().map(Access::of).and_then(change);
    changed.map_or(Ok(false), |access| put_access(db, user, access))
}

fn put_access(db: &Connection, user: UserId, access: Access) -> Result<bool, SqliteError> {
    let AccessColumns { password_hash, disabled, kind, state, protected } = access.columns();
    db.modify(
        "UPDATE account SET password_hash = ?2, disabled = ?3, kind = ?4, state = ?5, protected = ?6 WHERE user = ?1",
        (user.to_bytes(), password_hash, disabled, kind, state, protected),
    )
}

/// Fills the columns `kind`, `state` and `protected` of the accounts that earlier releases have stored.
pub(super) fn fill_access_columns(db: &Connection) -> Result<(), SqliteError> {
    for user in db.all("SELECT user FROM account WHERE kind IS NULL", (), |row| codec::user_id(row, 0))? {
        change_access(db, user, Some)?;
    }
    Ok(())
}

fn create_user(db: &Connection, user: &UserRecord) -> Result<NewUser, SqliteError> {
    let name = listing::name_key(&user.name);
    let email = user.email.as_deref().map(listing::email_key);
    let holder =
        db.first("SELECT user FROM account WHERE name_key = ?1", [&name], |row| codec::user_id(row, 0))?;
    if holder.is_some_and(|holder| holder != user.user) {
        return Ok(NewUser::NameTaken);
    }
    // The column is unique, but several accounts may have an address: only the first one gets the key.
    let email = if db.exists("SELECT 1 FROM account WHERE email_key = ?1", [&email])? { None } else { email };
    let sql =
        "INSERT INTO account (user, name, display_name, full_name, email, colour, password_hash, disabled, created_at,
             name_key, email_key, kind, state, protected)
         VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14) ON CONFLICT (user) DO NOTHING";
    let AccessColumns { password_hash, disabled, kind, state, protected } = Access::of(user).columns();
    let values = (
        user.user.to_bytes(),
        &user.name,
        &user.display_name,
        &user.full_name,
        &user.email,
        &user.colour,
        password_hash,
        disabled,
        int(user.created_at),
        name,
        email,
        kind,
        state,
        protected,
    );
    db.run(sql, values)?;
    Ok(NewUser::Created)
}

pub(super) fn user(db: &Connection, user: UserId) -> Result<Option<UserRecord>, SqliteError> {
    db.first(&format!("SELECT {USER} FROM account WHERE user = ?1"), [user.to_bytes()], user_record)
}

fn user_record(row: &Row<'_>) -> Result<UserRecord, SqliteError> {
    let (user, name, display_name): (_, String, String) =
        (codec::user_id(row, 0)?, row.value(1)?, row.value(2)?);
    let columns = AccessColumns {
        password_hash: row.value(6)?,
        disabled: row.value(7)?,
        kind: row.value(10)?,
        state: row.value(11)?,
        protected: row.value(12)?,
    };
    let Access { password_hash, kind, state, protected } = columns.decode(user, &name, &display_name)?;
    Ok(UserRecord {
        user,
        name,
        display_name,
        full_name: row.value(3)?,
        email: row.value(4)?,
        colour: row.value(5)?,
        password_hash,
        kind,
        state,
        protected,
        created_at: row.number(8)?,
        avatar: codec::optional_file_id(row, 9)?,
    })
}

fn sign_in(row: &Row<'_>) -> Result<SignIn, SqliteError> {
    Ok(SignIn {
        device: codec::device_id(row, 0)?,
        user: codec::user_id(row, 1)?,
        label: row.value(2)?,
        created_at: row.number(3)?,
        last_used_at: row.number(4)?,
        expires_at: row.number(5)?,
        tokens: TokenFamily { current: row.value(6)?, previous: row.value(7)?, rotated_at: row.number(8)? },
    })
}

/// Forgets which address a user has confirmed, the links in mails to them, and which mails they have chosen.
pub(super) fn drop_email(db: &Connection, user: UserId) -> Result<(), SqliteError> {
    db.run("DELETE FROM confirmed_email WHERE user = ?1", [user.to_bytes()])?;
    db.run("DELETE FROM mail_link WHERE user = ?1", [user.to_bytes()])?;
    db.run("DELETE FROM digest WHERE user = ?1", [user.to_bytes()])
}
