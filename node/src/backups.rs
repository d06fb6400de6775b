//! Backups that a server with SQLite makes by itself.
//!
//! In reading order: this file, with the schedule and the steps of one backup; `series`: what is stored where, and what is removed;
//! `catalog`: finds the backup to restore; `uploads`: copies people's files; `problems`: what is left to do after a restore.
//!
//! ```text
//!   copy and check the database ─▶ upload it ─▶ add the missing files ─▶ write the manifest ─▶ remove what is no longer kept
//! ```

pub(crate) mod catalog;
pub(crate) mod problems;
pub(crate) mod series;
pub(crate) mod uploads;

use std::{
    fmt::Display,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use actors::Clock;
use anyhow::{Context, Result, bail, ensure};
use files::{FileStorage, Objects, S3Options, StorageOptions};
use protocol::Millis;
use serde::{Deserialize, Serialize};
use store::{
    drivers::{
        folder,
        scratch::{Purpose, Scratch},
        sqlite::backup::{self, Checked},
    },
    rules::recovery::{
        copy::marks,
        notes::{self, Note},
    },
};
use telemetry::metrics::Counter;
use tokio::{
    sync::{Mutex, watch},
    task::spawn_blocking,
    time::sleep,
};

use self::{
    problems::{RecoveryProblem, RecoveryProblems},
    series::{Backup, DATABASE, Manifest, SERIES, Series},
};
use crate::{
    config::{BackupLocation, Config, StoreKind},
    context::NodeContext,
    disk_space, file_storage,
};

/// The wait after a failure, which doubles up to [`MAX_RETRY`]. An empty server looks for its first account as often.
const FIRST_RETRY: Duration = Duration::from_secs(60);
const MAX_RETRY: Duration = Duration::from_secs(60 * 60);

/// The series that a database writes to.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct OwnSeries {
    name: String,
    began_at: Millis,
    /// The series of the database that this one was restored from.
    continues: Option<String>,
    /// A restore changes it.
    incarnation_offset: u64,
    /// The newest backup that was seen to be complete, and the last one that was begun.
    newest: Option<String>,
    begun: Option<String>,
}

impl Note for OwnSeries {
    const NAME: &'static str = "backup_series";
}

impl OwnSeries {
    /// Otherwise a later state of this database has made that backup, and this is a snapshot or a clone.
    fn knows(&self, newest: Option<&Backup>) -> bool {
        let name = newest.map(|backup| &backup.name);
        name <= self.newest.as_ref() || name == self.begun.as_ref()
    }
}

/// Makes the backups of `[backup]`.
pub(crate) struct Backups {
    node: NodeContext,
    /// Held during a backup.
    turn: Mutex<()>,
    is_failing: AtomicBool,
    /// A copy of the stored problems, because metrics are read without waiting.
    problems: watch::Sender<RecoveryProblems>,
    pub(crate) failures: Counter,
}

impl Backups {
    pub(crate) fn new(node: &NodeContext) -> Arc<Self> {
        let (turn, is_failing, problems, failures) = Default::default();
        Arc::new(Self { node: node.clone(), turn, is_failing, problems, failures })
    }

    /// Whether the last attempt has failed.
    pub(crate) fn is_failing(&self) -> bool {
        self.is_failing.load(Relaxed)
    }

    /// The problems that the operator has neither resolved nor dismissed. Empty before [`Self::load_problems`].
    pub(crate) fn problems(&self) -> RecoveryProblems {
        self.problems.borrow().clone()
    }

    pub(crate) async fn load_problems(&self) -> Result<()> {
        if self.node.config.store.kind == StoreKind::Sqlite {
            self.problems.send_replace(problems::read(&*self.node.store).await?);
        }
        Ok(())
    }

    /// Stores or dismisses a problem.
    pub(crate) async fn set_problem(&self, problem: RecoveryProblem, is_present: bool) -> Result<()> {
        let mut all = problems::read(&*self.node.store).await?;
        let has_changed = if is_present { all.insert(problem) } else { all.remove(&problem) };
        if has_changed {
            problems::write(&*self.node.store, all).await?;
        }
        self.load_problems().await
    }

    /// Whether `backup.to` has other series that are no longer needed. They are needed until this database's own series has
    /// `backup.keep` backups: until then, a rotation would have kept some of theirs, too.
    pub(crate) async fn has_obsolete_series(&self) -> Result<bool> {
        let NodeContext { config, store, .. } = &self.node;
        let Some(root) = config.backup.to() else { return Ok(false) };
        let Some(own) = notes::read::<OwnSeries>(&**store).await? else { return Ok(false) };
        ensure_exists(&root)?;
        let names = open(config, &root).await?.folders().await?;
        if !names.iter().any(|name| name.starts_with(SERIES) && *name != own.name) {
            return Ok(false);
        }
        let backups = Series::open(config, root.join(&own.name)).await?.backups().await?;
        Ok(backups.len() >= config.backup.keep && backups.iter().any(|one| self.is_complete(&one.manifest)))
    }

    /// Makes each backup when it is due.
    pub(crate) async fn run(self: Arc<Self>) {
        let Some(interval) = self.node.config.backup.interval() else { return };
        let mut retry = FIRST_RETRY;
        loop {
            let wait = match self.back_up_if_due(interval).await {
                Ok(wait) => {
                    retry = FIRST_RETRY;
                    wait
                }
                Err(error) => {
                    self.note_failure(&error);
                    let wait = retry;
                    retry = MAX_RETRY.min(2 * retry);
                    wait
                }
            };
            sleep(wait.min(interval)).await;
        }
    }

    /// Makes a backup, whether or not one is due.
    pub(crate) async fn back_up_now(&self) -> Result<Backup> {
        let _turn = self.turn.lock().await;
        ensure!(
            !marks::is_empty(&*self.node.store).await?,
            "this server has no accounts, so there is nothing to back up"
        );
        let (own, series) = self.own_series().await.inspect_err(|error| self.note_failure(error))?;
        let made = self.back_up(own, &series).await;
        made.inspect_err(|error| self.note_failure(error))
    }

    /// Returns when to look again. The time of the last backup comes from the destination, so a backup that lacks files is not
    /// repeated at once, which would push the complete ones out.
    async fn back_up_if_due(&self, interval: Duration) -> Result<Duration> {
        let _turn = self.turn.lock().await;
        if marks::is_empty(&*self.node.store).await? {
            return Ok(FIRST_RETRY);
        }
        let ((own, series), now) = (self.own_series().await?, self.node.clock.now());
        // A clock that was set back must not suspend the backups.
        let remaining = |made_at| interval.checked_sub(Duration::from_millis(now.checked_sub(made_at)?));
        if let Some(Backup { manifest, .. }) = series.newest().await?
            && let Some(wait) = remaining(manifest.made_at)
        {
            self.is_failing.store(!self.is_complete(&manifest), Relaxed);
            return Ok(wait);
        }
        self.back_up(own, &series).await.map(|_| interval)
    }

    fn is_complete(&self, manifest: &Manifest) -> bool {
        manifest.damaged_entries == 0
            && manifest.missing_files <= self.node.config.backup.allowed_missing_files
    }

    fn note_failure(&self, error: &anyhow::Error) {
        self.is_failing.store(true, Relaxed);
        self.failures.add(1);
        tracing::error!(
            error = self.node.config.redaction.text(&format!("{error:#}")),
            "the backup has failed"
        );
    }

    /// A new or restored database begins a series, so that it never removes the backups of another one.
    async fn own_series(&self) -> Result<(OwnSeries, Series)> {
        let NodeContext { config, store, clock, random, .. } = &self.node;
        let root = config.backup.to().context("backup.to is not set")?;
        ensure_exists(&root)?;
        let (noted, incarnation_offset) =
            (notes::read::<OwnSeries>(&**store).await?, store.incarnation_offset());
        if let Some(own) = noted.clone().filter(|own| own.incarnation_offset == incarnation_offset) {
            let series = Series::open(config, root.join(&own.name)).await?;
            if own.knows(series.newest().await?.as_ref()) {
                return Ok((own, series));
            }
            // Before the new series is noted, after which nothing would find that backup again.
            self.set_problem(RecoveryProblem::LaterBackup, true).await?;
            tracing::warn!(
                series = own.name,
                "the series has a backup that this database does not know. If a snapshot of the data folder was put back, stop \
                 the server and run `rookery admin --offline expire-sessions`"
            );
        }
        let (began_at, continues) = (clock.now(), noted.map(|old| old.name));
        let name = series::series_name(began_at, random.bits());
        let own = OwnSeries { name, began_at, continues, incarnation_offset, newest: None, begun: None };
        notes::write(&**store, Some(&own)).await?;
        let series = Series::open(config, root.join(&own.name)).await?;
        tracing::info!(series = %series.location, "began a series of backups: delete earlier ones once you no longer need them");
        Ok((own, series))
    }

    async fn back_up(&self, own: OwnSeries, series: &Series) -> Result<Backup> {
        let NodeContext { config, store, clock, .. } = &self.node;
        let (made_at, previous) = (clock.now(), series.newest().await?);
        let newest = own.newest.clone().max(previous.as_ref().map(|backup| backup.name.clone()));
        let name = series::backup_name(newest.as_deref(), made_at);
        notes::write(&**store, Some(&OwnSeries { newest, begun: Some(name.clone()), ..own.clone() })).await?;
        series.remove_unfinished(made_at).await?;

        let (scratch, Checked { contents: used, damaged_entries }) =
            copy_database(config, Purpose::Backup, made_at).await?;
        let (bytes, checksum) = series.write_database(&name, &scratch.path().join(DATABASE)).await?;
        drop(scratch);
        let source = file_storage::open_objects(config).await?;
        let missing = series.add_files(&name, &used, source.as_ref(), previous.as_ref()).await?;
        let manifest = Manifest {
            made_at,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            bytes,
            checksum,
            files: (used.len() - missing.len()) as u64,
            missing_files: uploads::count_still_used(config, &missing).await?,
            damaged_entries,
            series_began_at: own.began_at,
            continues: own.continues,
        };
        let backup = series.finish(name, manifest).await?;

        let is_complete = |manifest: &Manifest| self.is_complete(manifest);
        if is_complete(&backup.manifest) {
            folder::note_backup(&config.store.folder, made_at)
                .context("can't note the backup in the data folder")?;
            tracing::info!(backup = %backup.location, bytes, files = backup.manifest.files, "made a backup");
        }
        series
            .prune(config.backup.keep, is_complete)
            .await
            .context("the backup is stored, but old ones can't be removed")?;
        ensure_undamaged(&backup.location, damaged_entries)?;
        if !is_complete(&backup.manifest) {
            bail!(
                "{} lacks {} uploaded files: check files.store and files.folder. If they are lost or damaged, set backup.allowed_missing_files",
                backup.location,
                backup.manifest.missing_files
            );
        }
        self.is_failing.store(false, Relaxed);
        Ok(backup)
    }
}

/// Makes a checked copy of the database, named [`DATABASE`], unless that would fill the disk.
pub(crate) async fn copy_database(
    config: &Config,
    purpose: Purpose,
    at: Millis,
) -> Result<(Scratch, Checked)> {
    let (data, parent) = (config.store.folder.clone(), config.backup_scratch().to_owned());
    let copy = move || {
        let scratch = Scratch::claim(&parent, purpose)?;
        disk_space::ensure(&parent, backup::size(&data))
            .context("no room for a copy of the database: enlarge the disk, or set backup.scratch_folder")?;
        let checked = backup::back_up(&data, &scratch.path().join(DATABASE), at, &mut |_| ())?;
        Ok((scratch, checked))
    };
    spawn_blocking(copy).await?
}

/// For a copy that is kept nevertheless, because all its other data is good.
pub(crate) fn ensure_undamaged(name: impl Display, damaged_entries: u64) -> Result<()> {
    ensure!(
        damaged_entries == 0,
        "{name} has {damaged_entries} damaged entries, whose rooms can't be read: check the disk, and go back to an earlier backup with \
         `rookery admin restore BACKUP --in-place --skip-revocations`. `rookery admin list-backups` shows the scheduled ones"
    );
    Ok(())
}

/// Checks the settings for a bucket, as far as that needs no connection.
pub(crate) fn check_bucket(config: &Config, location: &BackupLocation) -> Result<()> {
    match storage_options(config, location)? {
        StorageOptions::S3(options) => Ok(FileStorage::check_s3(&options)?),
        StorageOptions::Folder(_) => Ok(()),
    }
}

fn ensure_exists(location: &BackupLocation) -> Result<()> {
    match location {
        BackupLocation::Folder(folder) if !folder.is_dir() => bail!("there is no folder {location}"),
        BackupLocation::Folder(_) | BackupLocation::Bucket { .. } => Ok(()),
    }
}

pub(crate) async fn open_folder(folder: &Path) -> Result<Objects> {
    let opened = Objects::open(StorageOptions::Folder(folder.to_owned())).await;
    opened.with_context(|| format!("can't use the folder {}", folder.display()))
}

async fn open(config: &Config, location: &BackupLocation) -> Result<Objects> {
    Objects::open(storage_options(config, location)?).await.with_context(|| format!("can't use {location}"))
}

fn storage_options(config: &Config, location: &BackupLocation) -> Result<StorageOptions> {
    Ok(match location {
        BackupLocation::Folder(folder) => StorageOptions::Folder(folder.clone()),
        BackupLocation::Bucket { bucket, prefix } => StorageOptions::S3(S3Options {
            bucket: bucket.clone(),
            prefix: prefix.display().to_string(),
            ..file_storage::s3(&config.s3)?
        }),
    })
}
