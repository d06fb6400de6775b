//! What follows a restore of any database: repeats the revocations since the backup, or says what has come back.

use anyhow::{Context, Result, ensure};
use operations::{Operations, Principal::Operator, Revocations};
use protocol::UserId;
use serde_json::{Value, json};
use store::{drivers::sqlite::backup::StagedCopy, rules::recovery::copy::ensure_distinct};

use super::{offline, request::Replaced};
use crate::{
    config::{Config, StoreKind},
    console::{print, warn},
    stores::{self, OpenStore},
};

const COMES_BACK: &str = "Everything that was revoked since the backup: erased and disabled accounts, removed administrators and members, old \
    passwords and second factors, API keys, webhooks, invitations, and deleted messages and rooms. --replaced revokes them again.";

impl Replaced {
    /// Opens the replaced database, if the operator has named one.
    pub(super) async fn open(&self, config: &Config) -> Result<Option<OpenStore>> {
        let Some(path) = &self.replaced else { return Ok(None) };
        let open = async {
            let mut replaced = config.clone();
            if path.is_dir() {
                (replaced.store.kind, replaced.store.folder) = (StoreKind::Sqlite, path.clone());
            } else {
                ensure!(
                    path.extension().is_none_or(|end| end != "db"),
                    "name the data folder, not the database file"
                );
                // The environment describes the restored database.
                replaced = Config::of_file(path)?;
            }
            ensure!(stores::folder_without_database(&replaced).is_none(), "there is no database");
            OpenStore::open(&replaced).await.map_err(|error| replaced.redaction.error(error))
        };
        open.await
            .map(Some)
            .with_context(|| format!("can't use --replaced {}, so nothing was done", path.display()))
    }

    /// Repeats the revocations in a restored SQLite database, and only then puts that in place.
    pub(super) async fn repeat_in_copy(
        &self,
        config: &Config,
        copy: StagedCopy,
        replaced: &OpenStore,
    ) -> Result<Outcome> {
        let staging = config.with_database_in(copy.folder.clone());
        let (outcome, restored) = offline::run(&staging, false, async |service| {
            Ok((self.repeat(service, replaced).await?, service.node.opened.clone()))
        })
        .await?;
        restored.close().await;
        copy.finish()?;
        Ok(outcome)
    }

    async fn repeat(&self, restored: &Operations, replaced: &OpenStore) -> Result<Outcome> {
        for id in &self.except {
            let user = restored.store.user(UserId::from_u128(id.as_u128())).await?;
            ensure!(
                user.is_some() || restored.store.room(*id).await?.is_some(),
                "the backup has no user or room {id}"
            );
        }
        let except = Vec::from_iter(self.except.iter().map(|id| id.as_u128()));
        let revocations = Box::pin(restored.repeat_revocations(&*replaced.store(), &except)).await?;
        Ok(Outcome { revocations: Some(revocations), bots: restored.bots_needing_tokens().await? })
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
    pub(super) fn print(self, mut line: Value) -> Result<()> {
        if !self.bots.is_empty() {
            warn(&format!("these bots need new tokens: {}", self.bots.join(", ")));
        }
        line["bots_needing_tokens"] = json!(self.bots);
        let Some(Revocations { repeated, not_repeated }) = self.revocations else {
            line["comes_back"] = COMES_BACK.into();
            line["next"] =
                "repeat the erasures that were made after the backup, before the server starts".into();
            return print(&line);
        };
        line["repeated"] = json!(repeated);
        print(&line)?;
        ensure!(
            not_repeated.is_empty(),
            "the database is restored, but you have to repeat these changes yourself:\n{}",
            not_repeated.join("\n")
        );
        Ok(())
    }
}

/// `rookery admin --offline expire-sessions`.
pub(super) async fn expire_sessions(config: &Config, replaced: &Replaced) -> Result<()> {
    stores::ensure_database(config)?;
    let opened = replaced.open(config).await?;
    offline::run(config, true, async |service| {
        service.node.opened.ensure_unused(config).await?;
        if let Some(opened) = &opened {
            ensure_distinct(&*opened.store(), &*service.store).await?;
        }
        let expired = service.expire_sessions(Operator).await?;
        let outcome = match &opened {
            Some(opened) => replaced.repeat(service, opened).await?,
            None => Outcome { revocations: None, bots: service.bots_needing_tokens().await? },
        };
        outcome.print(json!({ "expired": expired }))
    })
    .await
}
