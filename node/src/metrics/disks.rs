//! Space on the disks that the server writes to.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    thread,
    time::Duration,
};

use operations::administration::problems::Disk;
use telemetry::metrics::Family;

use crate::config::{Config, FileStore};

/// Between two measurements.
const INTERVAL: Duration = Duration::from_secs(5);

/// The latest measurements. A thread of its own takes them, because a network file system may not answer.
pub(crate) struct Disks(Arc<Mutex<Vec<Space>>>);

struct Space {
    folder: &'static str,
    /// What a process without privileges can still write.
    free: u64,
    size: u64,
}

impl Disks {
    /// Measures the file systems of the data folder and of people's files, until it is dropped.
    pub(crate) fn watch(config: &Config) -> io::Result<Self> {
        let mut folders = Vec::new();
        // A server of a cluster keeps no data there.
        if !config.cluster.enabled {
            folders.push(("store", config.store.folder.clone()));
        }
        if let FileStore::Folder(files) = config.file_store() {
            folders.push(("files", files));
        }
        Self::of(folders)
    }

    /// The same for these folders, each with the value of its label.
    pub(super) fn of(folders: Vec<(&'static str, PathBuf)>) -> io::Result<Self> {
        let measure_all =
            move || folders.iter().filter_map(|(folder, path)| measure(folder, path)).collect::<Vec<_>>();
        let latest = Arc::new(Mutex::new(measure_all()));
        let shared = Arc::downgrade(&latest);
        thread::Builder::new().name("disk-space".into()).spawn(move || {
            loop {
                thread::sleep(INTERVAL);
                let Some(latest) = shared.upgrade() else { return };
                let measured = measure_all();
                *latest.lock().unwrap_or_else(PoisonError::into_inner) = measured;
            }
        })?;
        Ok(Self(latest))
    }

    pub(crate) fn latest(&self) -> Vec<Disk> {
        let disk = |space: &Space| Disk {
            folder: space.folder.to_owned(),
            free_bytes: space.free,
            size_bytes: space.size,
        };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().map(disk).collect()
    }

    pub(super) fn read(&self) -> Vec<Family> {
        let latest = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if latest.is_empty() {
            return Vec::new();
        }
        let family = |name, help, bytes: fn(&Space) -> u64| {
            Family::gauges(
                name,
                help,
                "folder",
                latest.iter().map(|space| (space.folder.to_owned(), bytes(space))),
            )
        };
        vec![
            family("rookery_disk_free_bytes", "Free space on the file system of this folder", |space| {
                space.free
            }),
            family("rookery_disk_size_bytes", "Size of the file system of this folder", |space| space.size),
        ]
    }
}

/// `None` if the folder does not exist, or its file system has no size.
fn measure(folder: &'static str, path: &Path) -> Option<Space> {
    let stats = rustix::fs::statvfs(path).ok().filter(|stats| stats.f_blocks > 0)?;
    let bytes = |blocks: u64| blocks.saturating_mul(stats.f_frsize);
    Some(Space { folder, free: bytes(stats.f_bavail), size: bytes(stats.f_blocks) })
}
