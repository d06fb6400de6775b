//! Confirmed e-mail addresses and links in mails, in SQLite.

use async_trait::async_trait;
use protocol::{Millis, UserId};
use rusqlite::{Connection, OptionalExtension, Row, params};

use super::{
    SqliteStore, accounts,
    codec::{self, RowExt, SqliteError, int},
};
use crate::{
    Emails, StoreError,
    accounts::UserRecord,
    emails::{Digest, EmailConfirmation, MailLink},
    enum_names::NamedEnum,
    listing::email_key,
};

#[async_trait]
impl Emails for SqliteStore {
    async fn user_by_email(&self, email: &str) -> Result<Option<UserRecord>, StoreError> {
        let key = email_key(email);
        self.read(move |db| match holder(db, &key)? {
            Some(user) => accounts::user(db, user),
            None => Ok(None),
        })
        .await
    }

    async fn confirm_email(&self, user: UserId, email: &str) -> Result<EmailConfirmation, StoreError> {
        let (key, email) = (email_key(email), email.to_owned());
        self.write(move |db| {
            if holder(db, &key)?.is_some_and(|holder| holder != user) {
                return Ok(EmailConfirmation::Taken);
            }
            // Servers that read `email_key` can't open this version of the tables.
            let mut update =
                db.prepare_cached("UPDATE account SET email = ?2, email_key = NULL WHERE user = ?1")?;
            if update.execute(params![user.to_bytes(), email])? == 0 {
                return Ok(EmailConfirmation::NoAccount);
            }
            db.prepare_cached("DELETE FROM confirmed_email WHERE user = ?1")?.execute([user.to_bytes()])?;
            let mut insert = db.prepare_cached("INSERT INTO confirmed_email VALUES (?1, ?2)")?;
            insert.execute(params![key, user.to_bytes()])?;
            Ok(EmailConfirmation::Confirmed)
        })
        .await
    }

    async fn remove_email(&self, user: UserId) -> Result<bool, StoreError> {
        self.write(move |db| {
            drop_email(db, user)?;
            let mut update =
                db.prepare_cached("UPDATE account SET email = NULL, email_key = NULL WHERE user = ?1")?;
            Ok(update.execute([user.to_bytes()])? > 0)
        })
        .await
    }

    async fn put_mail_link(&self, hash: [u8; 32], link: &MailLink) -> Result<(), StoreError> {
        let link = link.clone();
        self.write(move |db| {
            let mut insert =
                db.prepare_cached("INSERT OR REPLACE INTO mail_link VALUES (?1, ?2, ?3, ?4, ?5, ?6)")?;
            insert.execute(params![
                hash,
                link.user.to_bytes(),
                link.purpose.name(),
                link.email,
                link.account_state,
                int(link.expires_at),
            ])?;
            Ok(())
        })
        .await
    }

    async fn mail_link(&self, hash: [u8; 32], now: Millis) -> Result<Option<MailLink>, StoreError> {
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT user, purpose, email, account_state, expires_at FROM mail_link
                 WHERE hash = ?1 AND expires_at > ?2",
            )?;
            codec::first(query.query(params![hash, int(now)])?, |row| {
                Ok(MailLink {
                    user: codec::user_id(row, 0)?,
                    purpose: row.named(1)?,
                    email: row.value(2)?,
                    account_state: row.value(3)?,
                    expires_at: row.number(4)?,
                })
            })
        })
        .await
    }

    async fn take_mail_link(&self, hash: [u8; 32]) -> Result<bool, StoreError> {
        self.write(move |db| {
            Ok(db.prepare_cached("DELETE FROM mail_link WHERE hash = ?1")?.execute([hash])? > 0)
        })
        .await
    }

    async fn digest(&self, user: UserId) -> Result<Option<Digest>, StoreError> {
        self.read(move |db| {
            let sql = "SELECT user, choice, secret, next_at FROM digest WHERE user = ?1";
            codec::first(db.prepare_cached(sql)?.query([user.to_bytes()])?, digest_of)
        })
        .await
    }

    async fn put_digest(&self, digest: &Digest) -> Result<(), StoreError> {
        let Digest { user, choice, secret, next_at } = digest.clone();
        self.write(move |db| {
            let mut insert = db.prepare_cached("INSERT OR REPLACE INTO digest VALUES (?1, ?2, ?3, ?4)")?;
            insert.execute(params![user.to_bytes(), choice.name(), secret, int(next_at)])?;
            Ok(())
        })
        .await
    }

    async fn due_digests(
        &self,
        now: Millis,
        latest: Millis,
        limit: usize,
    ) -> Result<Vec<Digest>, StoreError> {
        self.read(move |db| {
            let sql = "SELECT user, choice, secret, next_at FROM digest
                       WHERE next_at <= ?1 OR (next_at > ?2 AND next_at < ?3) LIMIT ?4";
            let values = [int(now), int(latest), int(crate::emails::DIGEST_NEVER), codec::rows(limit)];
            codec::collect(db.prepare_cached(sql)?.query(values)?, digest_of)
        })
        .await
    }

    async fn claim_digest(
        &self,
        user: UserId,
        expected: Millis,
        next_at: Millis,
    ) -> Result<bool, StoreError> {
        self.write(move |db| {
            let sql = "UPDATE digest SET next_at = ?3 WHERE user = ?1 AND next_at = ?2";
            Ok(db.prepare_cached(sql)?.execute(params![user.to_bytes(), int(expected), int(next_at)])? > 0)
        })
        .await
    }
}

fn digest_of(row: &Row<'_>) -> Result<Digest, SqliteError> {
    Ok(Digest {
        user: codec::user_id(row, 0)?,
        choice: row.named(1)?,
        secret: row.value(2)?,
        next_at: row.number(3)?,
    })
}

/// Who has confirmed the address with this key.
fn holder(db: &Connection, key: &str) -> Result<Option<UserId>, SqliteError> {
    let mut query = db.prepare_cached("SELECT user FROM confirmed_email WHERE email_key = ?1")?;
    Ok(query.query_row([key], |row| row.get(0)).optional()?.map(UserId::from_bytes))
}

/// Forgets which address a user has confirmed, the links in mails to them, and which mails they have chosen.
pub(super) fn drop_email(db: &Connection, user: UserId) -> Result<(), SqliteError> {
    db.prepare_cached("DELETE FROM confirmed_email WHERE user = ?1")?.execute([user.to_bytes()])?;
    db.prepare_cached("DELETE FROM mail_link WHERE user = ?1")?.execute([user.to_bytes()])?;
    db.prepare_cached("DELETE FROM digest WHERE user = ?1")?.execute([user.to_bytes()])?;
    Ok(())
}
