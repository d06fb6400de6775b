//! A certificate that is loaded again when its files change.

use std::{
    fmt::{self, Display},
    os::unix::fs::MetadataExt,
    path::PathBuf,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// What was loaded from the files of a certificate. If changed files can't be loaded, the old value stays in use, and
/// each [`Self::refresh`] tries again. Loading blocks, but only for a few small files.
pub struct Reloading<T> {
    purpose: &'static str,
    paths: Vec<PathBuf>,
    load: Box<dyn Fn() -> Result<T, String> + Send + Sync>,
    loaded: Mutex<Loaded<T>>,
}

struct Loaded<T> {
    value: T,
    /// Taken before the files were read, so that a change during the read is noticed later.
    stamps: Vec<Option<FileStamp>>,
}

/// Inode, size and time of the last change. Unlike the modification time, that can't be copied from another file.
type FileStamp = (u64, u64, i64, i64);

impl<T: Clone> Reloading<T> {
    /// Calls `load`, which reads `paths`. The log names the certificate by its `purpose`.
    ///
    /// # Errors
    /// Those of `load`.
    pub fn new<E: Display>(
        purpose: &'static str,
        paths: Vec<PathBuf>,
        load: impl Fn() -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Self, E> {
        let loaded = Mutex::new(Loaded { stamps: stamps(&paths), value: load()? });
        let load = Box::new(move || load().map_err(|error| error.to_string()));
        Ok(Self { purpose, paths, load, loaded })
    }

    /// The value in use.
    pub fn get(&self) -> T {
        self.lock().value.clone()
    }

    /// Loads the files if they are not those of the value in use.
    pub fn refresh(&self) {
        let now = stamps(&self.paths);
        let has_changed = self.lock().stamps != now;
        if has_changed {
            self.reload();
        }
    }

    /// Loads the files.
    pub fn reload(&self) {
        let (purpose, stamps) = (self.purpose, stamps(&self.paths));
        match (self.load)() {
            Ok(value) => {
                *self.lock() = Loaded { value, stamps };
                tracing::info!(purpose, "reloaded the TLS certificate");
            }
            Err(error) => {
                tracing::warn!(purpose, error, "can't reload the TLS certificate: the old one stays in use");
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Loaded<T>> {
        self.loaded.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T> fmt::Debug for Reloading<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.paths.fmt(f)
    }
}

fn stamps(paths: &[PathBuf]) -> Vec<Option<FileStamp>> {
    let stamp = |path: &PathBuf| {
        let file = std::fs::metadata(path).ok()?;
        Some((file.ino(), file.len(), file.ctime(), file.ctime_nsec()))
    };
    paths.iter().map(stamp).collect()
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File},
        sync::{
            Arc,
            atomic::{AtomicBool, Ordering},
        },
    };

    use super::*;

    #[test]
    fn a_changed_file_is_tried_until_it_can_be_read() {
        let folder = tempfile::tempdir().unwrap();
        let (path, renewed) = (folder.path().join("key"), folder.path().join("renewed"));
        fs::write(&path, "old").unwrap();
        let is_readable = Arc::new(AtomicBool::new(true));
        let (file, may_read) = (path.clone(), is_readable.clone());
        let load = move || match may_read.load(Ordering::Relaxed) {
            true => Ok(Arc::new(fs::read_to_string(&file).unwrap())),
            false => Err("permission denied"),
        };
        let key = Reloading::new("tests", vec![path.clone()], load).unwrap();
        let refreshed = || {
            key.refresh();
            key.get()
        };
        assert!(Arc::ptr_eq(&key.get(), &refreshed()), "an unchanged file is not read");

        // With the size and the modification time of the old file.
        fs::write(&renewed, "new").unwrap();
        let modified = fs::metadata(&path).unwrap().modified().unwrap();
        File::open(&renewed).unwrap().set_modified(modified).unwrap();
        fs::rename(&renewed, &path).unwrap();
        is_readable.store(false, Ordering::Relaxed);
        assert_eq!(*refreshed(), "old");
        is_readable.store(true, Ordering::Relaxed);
        assert_eq!(*refreshed(), "new");
    }
}
