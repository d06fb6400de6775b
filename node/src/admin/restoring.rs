//! What follows a restore of any database: repeats the revocations since the backup, or says what has come back.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use operations::{Operations, Principal::Operator, Revocations, credentials::unreadable_keys};
use protocol::UserId;
use serde_json::{Value, json};
use store::{
    Store,
    drivers::scratch::Scratch,
    rules::recovery::copy::{ensure_distinct, marks},
    traits::paging::Pager,
};

use super::{offline, offline::Access, request::Replaced, service::PAGE};
use crate::{
    config::{Config, StoreKind},
    console::{print, warn},
    settings, stores,
    stores::OpenStore,
};

pub(super) const COMES_BACK: &str = "Everything that was revoked since the backup: erased and disabled accounts, removed administrators and \
    members, old passwords and second factors, API keys, webhooks, invitations, and deleted messages and rooms. --replaced revokes \
    them again.";
const IS_LOST: &str = "Everything that was created or granted since the backup. Links for one use end, and scheduled messages that are \
    overdue wait for their authors.";

/// The database that a restore replaces, or a temporary copy of it.
pub(super) struct OpenReplaced {
    store: OpenStore,
    _copy: Option<Scratch>,
}

impl OpenReplaced {
    /// `path` is a data folder or a configuration file. With `copies`, a SQLite database is neither locked nor migrated.
    async fn open(config: &Config, path: &Path, copies: bool) -> Result<Self> {
        let mut replaced = config.clone();
        if path.is_dir() {
            (replaced.store.kind, replaced.store.folder) = (StoreKind::Sqlite, path.to_owned());
        } else {
            ensure!(
                path.extension().is_none_or(|end| end != "db"),
                "name the data folder, not the database file"
            );
            // The environment describes the restored database.
            replaced = Config::of_file(path)?;
        }
        ensure!(stores::folder_without_database(&replaced).is_none(), "there is no database");
        let mut copy = None;
        if copies && replaced.store.kind == StoreKind::Sqlite {
            let (scratch, moved) = stores::temporary_copy(&replaced, config.backup_scratch())?;
            (copy, replaced) = (Some(scratch), moved);
        } else {
            stores::warn_of_migration(&replaced);
        }
        let store = OpenStore::open(&replaced).await.map_err(|error| replaced.redaction.error(error))?;
        Ok(Self { store, _copy: copy })
    }
}

impl Replaced {
    /// Opens the replaced database, if the operator has named one. A dry run copies a SQLite database, which a server may be using.
    pub(super) async fn open(&self, config: &Config, is_dry_run: bool) -> Result<Option<OpenReplaced>> {
        let Some(path) = &self.replaced else { return Ok(None) };
        OpenReplaced::open(config, path, is_dry_run).await.map(Some).with_context(|| {
            format!(
                "can't use the replaced database {}, so nothing was done. If it is unreadable, leave out --replaced, or add \
                 --skip-revocations to --in-place",
                path.display()
            )
        })
    }

    /// Repeats the revocations in a restored SQLite database that is not in its place yet, and closes both.
    pub(super) async fn repeat_in_copy(&self, staged: &Config, replaced: OpenReplaced) -> Result<Outcome> {
        take_over_unreadable_keys(staged, &replaced.store).await?;
        let (outcome, restored) =
            offline::run(staged, Access::Restore { needs_index: false }, async |service| {
                let outcome = self.repeat(service, &replaced.store).await?;
                service.restore.finish().await?;
                Ok((outcome, service.node.opened.clone()))
            })
            .await?;
        restored.close().await;
        replaced.store.close().await;
        Ok(outcome)
    }

    async fn repeat(&self, restored: &Operations, replaced: &OpenStore) -> Result<Outcome> {
        for id in &self.except {
            let user = restored.directory.account(UserId::from_u128(id.as_u128())).await?;
            ensure!(
                user.is_some() || !restored.directory.rooms(&[*id]).await?.is_empty(),
                "the backup has no user or room {id}"
            );
        }
        let except = Vec::from_iter(self.except.iter().map(|id| id.as_u128()));
        let revocations = Box::pin(restored.restore.repeat_revocations(&*replaced.store(), &except)).await?;
        Ok(Outcome { revocations: Some(revocations), bots: restored.restore.bots_needing_tokens().await? })
    }
}

/// The backup may be older than `discard-keys`, or than a rotation of the encryption secret.
async fn take_over_unreadable_keys(staged: &Config, replaced: &OpenStore) -> Result<()> {
    let opened = OpenStore::open(staged).await?;
    let store = opened.store();
    for name in unreadable_keys(&*store, settings::auth(staged)?.seal.as_ref()).await? {
        if let Some(later) = replaced.store().server_key(name).await? {
            store.replace_server_key(name, store.server_key(name).await?.as_deref(), &later).await?;
        }
    }
    opened.close().await;
    Ok(())
}

/// How a restored database differs from a later one whose changes were not repeated.
pub(super) struct Comparison(Revocations);

/// Compares temporary copies of a staged database and of the later one in `folder`, so that both keep their schemas.
pub(super) async fn compare(config: &Config, staged: &Config, folder: &Path) -> Result<Comparison> {
    let later = OpenReplaced::open(config, folder, true).await?;
    let (_scratch, copy) = stores::temporary_copy(staged, &staged.store.folder)?;
    fill_in_unreadable_keys(&copy).await?;
    // Nothing is repeated for an excepted user or room, so each of its changes is reported as a difference.
    let except = users_and_rooms(&*later.store.store()).await?;
    let (revocations, opened) =
        offline::run(&copy, Access::Restore { needs_index: false }, async |service| {
            let revocations =
                Box::pin(service.restore.repeat_revocations(&*later.store.store(), &except)).await?;
            Ok((revocations, service.node.opened.clone()))
        })
        .await?;
    opened.close().await;
    later.store.close().await;
    Ok(Comparison(revocations))
}

/// Lets a temporary copy be opened without the encryption secret. A comparison uses none of these keys.
async fn fill_in_unreadable_keys(copy: &Config) -> Result<()> {
    let opened = OpenStore::open(copy).await?;
    let store = opened.store();
    for name in unreadable_keys(&*store, settings::auth(copy)?.seal.as_ref()).await? {
        store.replace_server_key(name, store.server_key(name).await?.as_deref(), &[0; 32]).await?;
    }
    opened.close().await;
    Ok(())
}

/// The ids of all users and rooms.
async fn users_and_rooms(store: &dyn Store) -> Result<Vec<u128>> {
    let (mut ids, mut users, mut rooms) = (Vec::new(), Pager::default(), Pager::default());
    while users.has_more() {
        let page = users.advance(store.all_users(users.cursor(), PAGE).await?);
        ids.extend(page.iter().map(|record| record.user.as_u128()));
    }
    while rooms.has_more() {
        let page = rooms.advance(store.all_rooms(rooms.cursor(), PAGE).await?);
        ids.extend(page.iter().map(|record| record.room.as_u128()));
    }
    Ok(ids)
}

impl Comparison {
    /// Prints the differences, and counts them in the command's last line. Changes that belong to no user or room, such as those of
    /// API keys and settings, are only counted.
    pub(super) fn print(self, line: &mut Value) -> Result<()> {
        let Revocations { repeated, differences, .. } = self.0;
        (line["differences"], line["also_changed"]) = (differences.len().into(), json!(repeated));
        differences.iter().try_for_each(|difference| print(&json!(difference)))
    }
}

/// What the operator has to know after a restore.
pub(super) struct Outcome {
    /// `None` without a replaced database.
    pub(super) revocations: Option<Revocations>,
    /// The bots that need new tokens.
    pub(super) bots: Vec<String>,
}

impl Outcome {
    /// Adds it to the command's last line, and prints that. Fails if something could not be repeated.
    pub(super) fn print(self, mut line: Value, is_dry_run: bool) -> Result<()> {
        if !self.bots.is_empty() {
            warn(&format!("these bots need new tokens: {}", self.bots.join(", ")));
        }
        line["bots_needing_tokens"] = json!(self.bots);
        let Some(Revocations { repeated, not_repeated, differences }) = self.revocations else {
            (line["comes_back"], line["is_lost"]) = (COMES_BACK.into(), IS_LOST.into());
            line["next"] =
                "repeat the erasures that were made after the backup, before the server starts".into();
            return print(&line);
        };
        differences.iter().try_for_each(|difference| print(&json!(difference)))?;
        (line["repeated"], line["differences"]) = (json!(repeated), differences.len().into());
        print(&line)?;
        let state = if is_dry_run {
            "nothing was changed. After the restore,"
        } else {
            "the database is restored, but"
        };
        ensure!(
            not_repeated.is_empty(),
            "{state} you have to repeat these changes yourself:\n{}",
            not_repeated.join("\n")
        );
        Ok(())
    }
}

/// `rookery admin --offline expire-sessions`.
pub(super) async fn expire_sessions(config: &Config, replaced: &Replaced) -> Result<()> {
    stores::ensure_database(config)?;
    let opened = replaced.open(config, false).await?.map(|opened| opened.store);
    offline::run(config, Access::Restore { needs_index: true }, async |service| {
        service.node.opened.ensure_unused(config).await?;
        if let Some(opened) = &opened {
            ensure_distinct(&*opened.store(), &*service.node.store).await?;
        }
        marks::note_use(&*service.node.store).await?;
        let mut line = json!({ "expired": service.administration.expire_sessions(Operator).await? });
        let outcome = match &opened {
            Some(opened) => replaced.repeat(service, opened).await?,
            None => {
                line["ended"] = json!(Box::pin(service.restore.end_what_may_have_been_used()).await?);
                Outcome { revocations: None, bots: service.restore.bots_needing_tokens().await? }
            }
        };
        service.restore.finish().await?;
        if let OpenStore::Scylla(store) = &service.node.opened {
            store.accept_tables().await?;
        }
        outcome.print(line, false)
    })
    .await
}
