//! `rookery admin restore`, and the same at the start of an empty server. After a failure the data folder's database is as it was,
//! so it can be repeated.

use std::{
    io::{BufReader, Read, stdin},
    os::unix::fs::MetadataExt,
    path::Path,
};

use actors::Clock;
use anyhow::{Context, Result, ensure};
use files::Objects;
use operations::file_service::key_of;
use protocol::Millis;
use serde_json::json;
use store::{
    drivers::{
        folder::FolderLock,
        sqlite::restore::{Restored, Staging},
    },
    rules::recovery::copy::marks,
};

use super::{
    backup::{ProgressPrinter, ensure_embedded, folder_of},
    request::RestoreArguments,
    restoring::{self, COMES_BACK, Outcome},
    stream,
};
use crate::{
    backups::{
        self, catalog, open_folder,
        problems::{self, RecoveryProblem},
        series::DATABASE,
        uploads,
    },
    config::{BackupLocation, Config, FileStore},
    console::{self, is_pipe, warn},
    environment::SteadyClock,
    file_storage,
    stores::{self, OpenStore},
    times::readable_time,
};

/// A restore under way.
struct Restore<'a> {
    config: &'a Config,
    staging: Staging,
    /// Where uploaded files are kept.
    storage: Option<Objects>,
    is_dry_run: bool,
}

/// A backup that is staged, and whose files are restored.
struct Fetched {
    name: String,
    restored: Restored,
    missing_files: usize,
}

pub(super) async fn run(config: &Config, arguments: &RestoreArguments) -> Result<()> {
    let &RestoreArguments { ref file, ref files, ref replaced, in_place, skip_revocations, dry_run, .. } =
        arguments;
    ensure_embedded(config)?;
    let (data, mut replaced) = (&config.store.folder, replaced.clone());
    if in_place {
        stores::ensure_database(config)?;
        replaced.replaced = (!skip_revocations).then(|| data.clone());
        drop((!dry_run).then(|| FolderLock::acquire(data)).transpose()?);
    }
    let staging = if in_place || dry_run { Staging::beside(data)? } else { Staging::for_empty(data)? };
    let opened = replaced.open(config, dry_run).await?;
    let restore =
        Restore { config, staging, storage: file_storage::open_objects(config).await?, is_dry_run: dry_run };
    let Fetched { name, restored, missing_files } =
        restore.fetch(file, files.as_deref()).await.context("nothing was restored")?;
    let outcome = match opened {
        Some(opened) => {
            backups::ensure_undamaged(&name, restored.damaged_entries).context("nothing was restored")?;
            let repeated = replaced.repeat_in_copy(&restore.staged(), opened).await;
            repeated.context(
                "nothing was restored. If the replaced database is damaged, leave out --replaced, or add --skip-revocations to \
                 --in-place",
            )?
        }
        None => Outcome { revocations: None, bots: restored.bots },
    };
    let mut line = json!({
        "restored": name, "folder": std::path::absolute(data)?, "backed_up_at": restored.made_at,
        "files": restored.contents.len() - missing_files, "missing_files": missing_files,
    });
    let comparison = match &arguments.compare_with {
        Some(folder) => Some(Box::pin(restoring::compare(config, &restore.staged(), folder)).await),
        None => None,
    };
    match (dry_run, in_place) {
        (true, _) => line["dry_run"] = true.into(),
        (false, true) => line["replaced_database"] = json!(restore.staging.replace(now())?),
        (false, false) => restore.staging.finish()?,
    }
    warn_of_other_owner(data);
    warn_of_missing_files(config, missing_files);
    match comparison {
        Some(Ok(comparison)) => comparison.print(&mut line)?,
        // A rollback has to work also if the newer database is damaged, or the disk has no room for the copies.
        Some(Err(error)) => {
            warn(&format!("can't compare the databases, so no differences are listed: {error:#}"))
        }
        None => {}
    }
    outcome.print(line, dry_run)?;
    backups::ensure_undamaged("the database is restored, but it", restored.damaged_entries)?;
    let state =
        if dry_run { "nothing was changed. The backup" } else { "the database is restored, but the backup" };
    ensure!(
        arguments.allow_missing || !lacks_too_many(config, missing_files),
        "{state} lacks {missing_files} uploaded files. To accept that, add --allow-missing, or set backup.allowed_missing_files"
    );
    Ok(())
}

/// An operator who has switched files off does not expect any.
fn lacks_too_many(config: &Config, missing_files: usize) -> bool {
    missing_files as u64 > config.backup.allowed_missing_files
        && !matches!(config.file_store(), FileStore::Off { .. })
}

fn warn_of_missing_files(config: &Config, missing_files: usize) {
    if missing_files > 0 && matches!(config.file_store(), FileStore::Off { .. }) {
        warn(&format!("{missing_files} uploaded files were not restored, because files.store is off"));
    } else if missing_files > 0 {
        warn(&format!(
            "{missing_files} uploaded files were not restored, because they are missing or damaged. If they are elsewhere, restore again with \
             --in-place and --files FOLDER"
        ));
    }
}

/// A server that runs as the folder's owner can't open what another user has created in it.
fn warn_of_other_owner(data: &Path) {
    let owner_of = |path: &Path| path.metadata().ok().map(|found| found.uid());
    if let Some(owner) = owner_of(data).filter(|owner| *owner != 0)
        && owner_of(&data.join(DATABASE)) == Some(0)
    {
        warn(&format!(
            "the restored files belong to root: run `chown -R {owner} {}` before the server starts",
            data.display()
        ));
    }
}

/// Restores `backup.restore_from` if the server has no data. A database without accounts is one that a start without the setting
/// has created.
pub(crate) async fn if_empty(config: &Config) -> Result<()> {
    let Some(location) = config.backup.restore_from() else { return Ok(()) };
    let has_database = stores::folder_without_database(config).is_none();
    if has_database {
        let opened = OpenStore::open_own(config).await?;
        let is_empty = marks::is_empty(&*opened.store()).await;
        opened.close().await;
        if !is_empty? {
            tracing::info!("backup.restore_from has no effect, because the database has data");
            return Ok(());
        }
    }
    tracing::info!(from = %location, "restoring a backup");
    let restored = at_start(config, &location, has_database).await;
    restored.map_err(|error| config.redaction.error(error)).context("can't restore backup.restore_from")
}

async fn at_start(config: &Config, location: &BackupLocation, has_database: bool) -> Result<()> {
    let data = &config.store.folder;
    let staging = if has_database { Staging::beside(data)? } else { Staging::for_empty(data)? };
    let restore =
        Restore { config, staging, storage: file_storage::open_objects(config).await?, is_dry_run: false };
    let Fetched { name, restored, missing_files } = restore.fetch_scheduled(location).await?;
    backups::ensure_undamaged(&name, restored.damaged_entries)?;
    let lost_files = lacks_too_many(config, missing_files).then_some(RecoveryProblem::FilesNotRestored);
    // Before the database is in place, so that no crash lets a server start without these warnings.
    let staged = OpenStore::open(&restore.staged()).await?;
    problems::write(
        &*staged.store(),
        lost_files.into_iter().chain([RecoveryProblem::RestoredAtStart]).collect(),
    )
    .await?;
    staged.close().await;
    if has_database {
        restore.staging.replace(now())?;
    } else {
        restore.staging.finish()?;
    }
    tracing::warn!(
        backup = name,
        made_at = restored.made_at.map(readable_time),
        missing_files,
        bots_needing_tokens = restored.bots.join(", "),
        comes_back = COMES_BACK,
        "restored a backup: everybody has to sign in again"
    );
    Ok(())
}

impl Restore<'_> {
    /// The configuration that opens the database before it is in its place.
    fn staged(&self) -> Config {
        self.config.with_database_in(self.staging.folder().to_owned())
    }

    async fn fetch(&self, file: &Path, files: Option<&Path>) -> Result<Fetched> {
        let Some(folder) = folder_of(file, files)? else {
            console::ensure_piped_input()?;
            return self.fetch_stream(file, stdin().lock()).await;
        };
        let location = BackupLocation::parse(&file.to_string_lossy())?;
        let is_scheduled = file.is_dir() || matches!(location, BackupLocation::Bucket { .. });
        let archive = if is_scheduled { None } else { stream::open(file) };
        ensure!(
            files.is_none() || !is_scheduled && archive.is_none(),
            "this backup has its files with it: leave out --files"
        );
        match archive {
            Some(archive) => self.fetch_stream(file, BufReader::new(archive)).await,
            None if is_scheduled => self.fetch_scheduled(&location).await,
            None => self.fetch_file(file, &folder, files.is_some()).await,
        }
    }

    async fn fetch_file(&self, file: &Path, folder: &Path, is_chosen: bool) -> Result<Fetched> {
        let has_folder =
            folder.try_exists().with_context(|| format!("can't read the folder {}", folder.display()))?;
        ensure!(has_folder || !is_chosen, "there is no folder {}", folder.display());
        let source = if has_folder { Some(open_folder(folder).await?) } else { None };
        let mut printer = ProgressPrinter::new();
        self.staging.copy_from(file, &mut |progress| printer.report(progress))?;
        printer.printed?;
        let restored = self.staging.prepare(file, now())?;
        let used = &restored.contents;
        ensure!(
            !is_chosen || used.is_empty() || uploads::lacking(used, source.as_ref()).await? != *used,
            "{} has none of the files of this backup",
            folder.display()
        );
        self.with_files(file.display().to_string(), restored, source.as_ref()).await
    }

    async fn fetch_scheduled(&self, location: &BackupLocation) -> Result<Fetched> {
        let (series, backup) = catalog::find(self.config, location).await?;
        let name = backup.location.to_string();
        let read = series.read_database(&backup, self.staging.create()?).await;
        read.with_context(|| format!("can't read {name}. `rookery admin list-backups` shows the others"))?;
        let restored = self.staging.prepare(Path::new(&name), now())?;
        self.with_files(name, restored, Some(&series.objects)).await
    }

    async fn fetch_stream(&self, name: &Path, input: impl Read) -> Result<Fetched> {
        let keys =
            stream::read(input, &self.staging, self.storage.as_ref().filter(|_| !self.is_dry_run)).await?;
        let restored =
            self.staging.prepare(if is_pipe(name) { Path::new("standard input") } else { name }, now())?;
        let mut missing = uploads::lacking(&restored.contents, self.storage.as_ref()).await?;
        missing.retain(|file, _| self.storage.is_none() || !keys.contains(&key_of(*file)));
        Ok(Fetched { name: name.display().to_string(), restored, missing_files: missing.len() })
    }

    async fn with_files(
        &self,
        name: String,
        restored: Restored,
        source: Option<&Objects>,
    ) -> Result<Fetched> {
        let used = &restored.contents;
        let missing_files = match &self.storage {
            Some(storage) if self.is_dry_run => {
                uploads::lacking(&uploads::lacking(used, source).await?, Some(storage)).await?.len()
            }
            Some(storage) => uploads::copy(used, source, storage, |_| true).await?.len(),
            None => used.len(),
        };
        Ok(Fetched { name, restored, missing_files })
    }
}

fn now() -> Millis {
    SteadyClock::start().now()
}
