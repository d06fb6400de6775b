//! `rookery admin backup` and `restore`. They read and write the files of the embedded database themselves: its content,
//! which includes signing keys, leaves the server's user and machine by no other way.

use std::{
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use actors::Clock;
use anyhow::{Context, Result, bail};
use files::{FileStorage, ProcessingOptions, StorageOptions};
use serde_json::json;
use store::sqlite::backup::{self, CopyProgress};

use super::{caller::print, files::copy_contents};
use crate::{
    config::{Config, FileStore, StoreKind},
    environment::SteadyClock,
};

/// Between two lines about the progress.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// Copies the database to a new file, and people's files to a folder.
pub(super) async fn back_up(config: &Config, file: &Path, files: Option<&Path>) -> Result<()> {
    ensure_embedded(config)?;
    let mut printer = ProgressPrinter::new();
    backup::back_up(&config.store.folder, file, SteadyClock::start().now(), &mut |progress| {
        printer.report(progress)
    })?;
    printer.printed?;
    // After the database: so the copy has all files that it names, but those that were deleted meanwhile.
    let files = match config.file_store() {
        FileStore::Folder(folder) if folder.exists() => {
            let copy = open_folder(&folder_of(file, files)).await?;
            Some(copy_contents(&open_folder(&folder).await?, &copy).await?)
        }
        FileStore::Folder(_) | FileStore::Off { .. } => Some(0),
        // They are not on this server.
        FileStore::S3 => None,
    };
    print(&json!({ "backup": file, "bytes": std::fs::metadata(file)?.len(), "files": files }))
}

/// The folder with the files of a backup.
fn folder_of(file: &Path, chosen: Option<&Path>) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(".files");
    chosen.map_or_else(|| name.into(), Path::to_owned)
}

async fn open_folder(folder: &Path) -> Result<FileStorage> {
    let options = StorageOptions::Folder(folder.to_owned());
    let storage = FileStorage::open(options, ProcessingOptions::default()).await;
    storage.with_context(|| format!("can't use the folder {}", folder.display()))
}

/// Creates the database from a backup, and copies people's files back.
pub(super) async fn restore(config: &Config, file: &Path, files: Option<&Path>) -> Result<()> {
    ensure_embedded(config)?;
    let mut printer = ProgressPrinter::new();
    let folder = &config.store.folder;
    let made_at =
        backup::restore(file, folder, SteadyClock::start().now(), &mut |progress| printer.report(progress))?;
    printer.printed?;
    let source = folder_of(file, files);
    let files = match config.file_store() {
        FileStore::Folder(folder) if source.exists() => {
            Some(copy_contents(&open_folder(&source).await?, &open_folder(&folder).await?).await?)
        }
        FileStore::Folder(_) | FileStore::Off { .. } => Some(0),
        FileStore::S3 => None,
    };
    print(&json!({
        "restored": file, "backed_up_at": made_at, "files": files,
        "next": "repeat the erasures that were made after the backup, before the server starts",
    }))
}

fn ensure_embedded(config: &Config) -> Result<()> {
    match config.store.kind {
        StoreKind::Sqlite => Ok(()),
        StoreKind::Scylla => bail!(
            "the messages are in the database of [scylla]: use its own snapshots, see docs/databases.md"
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
