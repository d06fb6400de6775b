//! `rookery admin backup` and `restore`. They read and write the files of the embedded database themselves: its content,
//! which includes signing keys, leaves the server's user and machine by no other way.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use actors::Clock;
use anyhow::{Context, Result, bail, ensure};
use files::{FileStorage, ProcessingOptions, StorageOptions};
use operations::file_service::key_of;
use serde_json::json;
use store::drivers::sqlite::backup::{self, CopyProgress, UsedContents};

use super::{
    files::{all_contents, copy_contents},
    request::Replaced,
    restoring::Outcome,
};
use crate::{
    config::{Config, FileStore, StoreKind},
    console::{print, warn},
    environment::SteadyClock,
    stores,
};

/// Between two lines about the progress.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Copies the database to a new file, and people's files to a folder.
pub(super) async fn back_up(config: &Config, file: &Path, files: Option<&Path>) -> Result<()> {
    ensure_embedded(config)?;
    stores::ensure_database(config)?;
    let target = folder_of(file, files);
    if let FileStore::Folder(folder) = config.file_store() {
        ensure_separate_folder(&target, &folder)?;
    }
    let mut printer = ProgressPrinter::new();
    let now = SteadyClock::start().now();
    let used = backup::back_up(&config.store.folder, file, now, &mut |progress| printer.report(progress))?;
    printer.printed?;
    // After the database: so the copy has all files that it names, but those that were deleted meanwhile.
    let (files, missing) = match config.file_store() {
        FileStore::Folder(folder) => copy_files(&folder, &target, &used).await?,
        FileStore::Off { .. } => (Some(0), used.len()),
        // They are not on this server.
        FileStore::S3 => (None, 0),
    };
    if missing > 0 {
        warn(&format!("{missing} uploaded files are not in the backup: check files.store and files.folder"));
    }
    if let Err(error) = store::drivers::folder::note_backup(&config.store.folder, now) {
        warn(&format!("the backup is complete, but the administrators' page won't show it: {error}"));
    }
    let bytes = std::fs::metadata(file)?.len();
    print(&json!({ "backup": file, "bytes": bytes, "files": files, "missing_files": missing }))
}

/// Refuses a target that can't hold a second copy of the files in `source`. A missing target is created later.
fn ensure_separate_folder(target: &Path, source: &Path) -> Result<()> {
    let Ok(real) = target.canonicalize() else { return Ok(()) };
    ensure!(real.is_dir(), "{} is not a folder: no backup was made", target.display());
    let is_source = source.canonicalize().is_ok_and(|source| real.starts_with(source));
    ensure!(!is_source, "{} holds the server's own files: no backup was made", target.display());
    Ok(())
}

/// Copies the files of one folder to another. Returns how many the first has, and how many of `used` the second lacks afterwards.
async fn copy_files(from: &Path, to: &Path, used: &UsedContents) -> Result<(Option<u64>, usize)> {
    let copied = match open_source(from).await? {
        Some(source) => copy_contents(&source, &open_target(to).await?).await?,
        None => 0,
    };
    Ok((Some(copied), count_missing(to, used).await?))
}

async fn count_missing(folder: &Path, used: &UsedContents) -> Result<usize> {
    let Some(storage) = open_source(folder).await? else { return Ok(used.len()) };
    let stored: HashSet<_> = all_contents(&storage).await?.iter().map(|content| content.key).collect();
    Ok(used.iter().filter(|file| !stored.contains(&key_of(**file))).count())
}

/// The folder with the files of a backup.
fn folder_of(file: &Path, chosen: Option<&Path>) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(".files");
    chosen.map_or_else(|| name.into(), Path::to_owned)
}

/// `None` if the folder does not exist.
async fn open_source(folder: &Path) -> Result<Option<FileStorage>> {
    let unreadable = || format!("can't read the folder {}", folder.display());
    if !folder.try_exists().with_context(unreadable)? {
        return Ok(None);
    }
    FileStorage::open_source(folder.to_owned()).await.map(Some).with_context(unreadable)
}

async fn open_target(folder: &Path) -> Result<FileStorage> {
    let options = StorageOptions::Folder(folder.to_owned());
    let storage = FileStorage::open(options, ProcessingOptions::default()).await;
    storage.with_context(|| format!("can't use the folder {}", folder.display()))
}

/// Creates the database from a backup, and copies people's files back. After a failure there is no database, so the command can be
/// repeated.
pub(super) async fn restore(
    config: &Config,
    file: &Path,
    files: Option<&Path>,
    replaced: &Replaced,
) -> Result<()> {
    ensure_embedded(config)?;
    let opened = replaced.open(config).await?;
    if let Some(chosen) = files {
        ensure!(chosen.is_dir(), "there is no folder {}: nothing was restored", chosen.display());
    }
    let mut printer = ProgressPrinter::new();
    let (folder, now) = (&config.store.folder, SteadyClock::start().now());
    let copy = backup::restore(file, folder, now, &mut |progress| printer.report(progress))?;
    printer.printed?;
    let (source, used) = (folder_of(file, files), &copy.contents);
    if files.is_some() && !used.is_empty() && count_missing(&source, used).await? == used.len() {
        bail!("{} has none of the files of this backup: nothing was restored", source.display());
    }
    let (files, missing) = match config.file_store() {
        FileStore::Folder(folder) => copy_files(&source, &folder, used).await?,
        FileStore::Off { .. } => (Some(0), used.len()),
        FileStore::S3 if source.exists() => {
            warn(&format!("files.store is \"s3\", so the files in {} were not restored", source.display()));
            (None, 0)
        }
        FileStore::S3 => (None, 0),
    };
    let made_at = copy.made_at;
    let outcome = match opened {
        Some(opened) => {
            replaced.repeat_in_copy(config, copy.stage()?, &opened).await.context("nothing was restored")?
        }
        None => {
            let bots = copy.bots.clone();
            copy.finish()?;
            Outcome { revocations: None, bots }
        }
    };
    if missing > 0 {
        warn(&format!(
            "{missing} uploaded files were not restored, and can't be opened. They were looked for in {}. If they are \
             elsewhere, remove the new database and restore again with --files FOLDER",
            source.display()
        ));
    }
    outcome.print(json!({
        "restored": file, "folder": std::path::absolute(folder)?, "backed_up_at": made_at,
        "files": files, "missing_files": missing,
    }))
}

fn ensure_embedded(config: &Config) -> Result<()> {
    match config.store.kind {
        StoreKind::Sqlite => Ok(()),
        StoreKind::Scylla => bail!(
            "the messages are in the database of [scylla]: use its own snapshots, see docs/operate/databases.md"
        ),
    }
}

/// Prints how far a copy has come. Copying continues when printing fails; the error is reported at the end.
struct ProgressPrinter {
    next: Instant,
    printed: Result<()>,
}

impl ProgressPrinter {
    fn new() -> Self {
        Self { next: Instant::now() + REPORT_INTERVAL, printed: Ok(()) }
    }

    fn report(&mut self, CopyProgress { copied, total }: CopyProgress) {
        let now = Instant::now();
        if now >= self.next && self.printed.is_ok() {
            self.next = now + REPORT_INTERVAL;
            self.printed = print(&json!({ "copied": copied, "total": total }));
        }
    }
}
