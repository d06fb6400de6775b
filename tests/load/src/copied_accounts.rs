//! Accounts without a password hash for each: copies of a registered one, written into the SQLite database of a started server.

use std::{path::Path, time::Duration};

use anyhow::{Context, Result};
use client::rest::{Person, SignedIn};
use protocol::{DeviceId, UserId};
use rusqlite::{Connection, TransactionBehavior};

/// Longest wait for a transaction of the server.
const BUSY: Duration = Duration::from_secs(30);

/// Copies an account and its sign-in under these names. The copies have its password, and no access token until they are refreshed.
/// Whole rows are copied, so this works with builds that have other columns.
pub(crate) fn copy(database: &Path, model: &SignedIn, names: Vec<String>) -> Result<Vec<SignedIn>> {
    // A refresh token is the id of its sign-in and a secret, of which the row has a hash.
    let (_, secret) =
        model.refresh_token.as_deref().and_then(|token| token.split_once('.')).context("no secret")?;
    let mut db = Connection::open(database)?;
    db.busy_timeout(BUSY)?;
    let db = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
    db.execute("CREATE TEMP TABLE a AS SELECT * FROM account WHERE user = ?", [model.user.id.to_bytes()])?;
    db.execute("CREATE TEMP TABLE s AS SELECT * FROM sign_in WHERE device = ?", [model.device.to_bytes()])?;
    let mut copies = Vec::new();
    for name in names {
        let (id, device) = (UserId::from_u128(rand::random()), DeviceId::from_u128(rand::random()));
        db.execute(
            "UPDATE a SET user = ?1, name = ?2, name_key = ?2, display_name = ?2",
            (id.to_bytes(), &name),
        )?;
        db.execute("UPDATE s SET user = ?, device = ?", (id.to_bytes(), device.to_bytes()))?;
        db.execute_batch("INSERT INTO account SELECT * FROM a; INSERT INTO sign_in SELECT * FROM s")?;
        let refresh_token = Some(format!("{device}.{secret}"));
        copies.push(SignedIn {
            user: Person { id, name },
            device,
            access_token: String::new(),
            refresh_token,
        });
    }
    db.commit()?;
    Ok(copies)
}
