//! Files in a folder. Every file is complete under its name or absent, even after a power loss: it is written under a temporary
//! name, synced, renamed, and then the folder is synced.

use std::{
    fs::{self, DirBuilder, File, OpenOptions},
    io::{self, Read, Seek, SeekFrom, Write},
    ops::Range,
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::SystemTime,
};

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use tokio::{sync::Semaphore, task::spawn_blocking};

use crate::{
    FileError,
    backend::{Draft, Object, ObjectStorage, Opened, PART_BYTES, PartDraft, clip},
};

const PRIVATE_FILE: u32 = 0o600;
const PRIVATE_FOLDER: u32 = 0o700;
/// Folder of the files that are being written.
const TEMPORARY: &str = "temporary";
/// Files that are made durable at the same time; others wait. More would not be faster, and slow down a database on the same disk.
const SYNCS: usize = 4;
/// Connections whose bytes are written at the same time; others wait some microseconds. Each takes a thread.
const WRITES: usize = 8;
/// Bytes that are read from a file at once.
const READ_BYTES: usize = 64 * 1024;

/// The folder that has all files.
#[derive(Debug, Clone)]
pub(crate) struct Folder {
    root: Arc<Path>,
    drafts: Arc<AtomicU64>,
    syncs: Arc<Semaphore>,
    writes: Arc<Semaphore>,
}

/// A file that is being written. Removed if it is dropped before it is saved.
#[derive(Debug)]
struct FolderDraft {
    folder: Folder,
    temporary: Temporary,
    file: Arc<File>,
    length: usize,
}

/// A draft whose name is known from the beginning.
struct NamedDraft {
    draft: FolderDraft,
    name: String,
}

/// The temporary name of a file, until it is renamed. After that, another file may have the name.
#[derive(Debug)]
struct Temporary(Option<PathBuf>);

impl Temporary {
    fn rename(mut self, path: &Path) -> io::Result<()> {
        if let Some(temporary) = &self.0 {
            fs::rename(temporary, path)?;
        }
        self.0 = None;
        Ok(())
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        if let Some(temporary) = &self.0 {
            // What can't be removed now is removed with other leftovers.
            let _ = fs::remove_file(temporary);
        }
    }
}

impl Folder {
    pub(crate) async fn open(root: PathBuf) -> Result<Self, FileError> {
        blocking(move || {
            create_folder(&root).map_err(failed("make", &root))?;
            let root = root.canonicalize().map_err(failed("open", &root))?;
            let [syncs, writes] = [SYNCS, WRITES].map(|turns| Arc::new(Semaphore::new(turns)));
            Ok(Self { root: root.into(), drafts: Arc::default(), syncs, writes })
        })
        .await
    }

    /// Begins a file that nobody sees until it is saved.
    async fn begin(&self) -> Result<FolderDraft, FileError> {
        let folder = self.clone();
        blocking(move || {
            let temporary = folder.root.join(TEMPORARY);
            create_folder(&temporary).map_err(failed("make", &temporary))?;
            loop {
                let path = temporary.join(format!("new-{}", folder.drafts.fetch_add(1, Ordering::Relaxed)));
                match OpenOptions::new().write(true).create_new(true).mode(PRIVATE_FILE).open(&path) {
                    Ok(file) => {
                        let file = Arc::new(file);
                        return Ok(FolderDraft { folder, temporary: Temporary(Some(path)), file, length: 0 });
                    }
                    // Left by a process that was killed.
                    Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                    Err(error) => return Err(failed("write", &path)(error)),
                }
            }
        })
        .await
    }

    /// Runs `remove` for a path that may not exist.
    async fn remove(&self, name: &str, remove: fn(&Path) -> io::Result<()>) -> Result<(), FileError> {
        let path = self.root.join(name);
        blocking(move || match remove(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(failed("remove", &path)(error)),
            Ok(()) | Err(_) => Ok(()),
        })
        .await
    }
}

#[async_trait]
impl ObjectStorage for Folder {
    fn keeps_deleted_files(&self) -> bool {
        false
    }

    async fn part(&self) -> Result<Box<dyn PartDraft>, FileError> {
        Ok(Box::new(self.begin().await?))
    }

    async fn draft(&self, name: &str, _length: u64) -> Result<Box<dyn Draft>, FileError> {
        Ok(Box::new(NamedDraft { draft: self.begin().await?, name: name.to_owned() }))
    }

    async fn put(&self, name: &str, bytes: Bytes) -> Result<(), FileError> {
        let mut draft = self.part().await?;
        draft.write(bytes).await?;
        draft.save(name).await
    }

    /// Removes what processes have left that were killed, if nothing was written to it since `before`.
    async fn discard_drafts(&self, before: SystemTime) -> Result<(), FileError> {
        for file in self.list(TEMPORARY).await? {
            if file.modified < before {
                self.delete(&format!("{TEMPORARY}/{}", file.name)).await?;
            }
        }
        Ok(())
    }

    async fn list(&self, folder: &str) -> Result<Vec<Object>, FileError> {
        let path = self.root.join(folder);
        blocking(move || files_in(&path).map_err(failed("list", &path))).await
    }

    async fn folders(&self, folder: &str) -> Result<Vec<String>, FileError> {
        let path = self.root.join(folder);
        blocking(move || folders_in(&path).map_err(failed("list", &path))).await
    }

    async fn read(&self, name: &str, range: Option<Range<u64>>) -> Result<Opened, FileError> {
        let path = self.root.join(name);
        let (file, size, range) = blocking(move || {
            let mut file = File::open(&path).map_err(failed("read", &path))?;
            let size = file.metadata().map_err(failed("read", &path))?.len();
            let range = clip(range, size)?;
            file.seek(SeekFrom::Start(range.start)).map_err(failed("read", &path))?;
            Ok((file, size, range))
        })
        .await?;
        let left = range.end - range.start;
        let bytes = stream::try_unfold((file, left), |(mut file, left)| async move {
            if left == 0 {
                return Ok(None);
            }
            blocking(move || {
                let mut bytes = vec![0; READ_BYTES.min(usize::try_from(left).unwrap_or(READ_BYTES))];
                file.read_exact(&mut bytes).map_err(|error| FileError::Unavailable(error.to_string()))?;
                let left = left - bytes.len() as u64;
                Ok(Some((Bytes::from(bytes), (file, left))))
            })
            .await
        });
        Ok(Opened { size, range, bytes: bytes.boxed() })
    }

    async fn delete(&self, name: &str) -> Result<(), FileError> {
        self.remove(name, |path| fs::remove_file(path)).await
    }

    async fn delete_folder(&self, folder: &str) -> Result<(), FileError> {
        self.remove(folder, |path| fs::remove_dir_all(path)).await
    }
}

#[async_trait]
impl Draft for NamedDraft {
    async fn write(&mut self, bytes: Bytes) -> Result<(), FileError> {
        self.draft.write(bytes).await
    }

    async fn save(self: Box<Self>) -> Result<(), FileError> {
        Box::new(self.draft).save(&self.name).await
    }
}

#[async_trait]
impl PartDraft for FolderDraft {
    fn reserve(&mut self, bytes: usize) -> bool {
        self.length + bytes <= PART_BYTES
    }

    async fn write(&mut self, bytes: Bytes) -> Result<(), FileError> {
        self.length += bytes.len();
        let file = Arc::clone(&self.file);
        let turn = Arc::clone(&self.folder.writes).acquire_owned().await;
        blocking(move || {
            let _turn = turn;
            (&*file).write_all(&bytes).map_err(|error| unavailable(&error, "can't write a file".to_owned()))
        })
        .await
    }

    async fn save(self: Box<Self>, name: &str) -> Result<(), FileError> {
        let path = self.folder.root.join(name);
        let turn = Arc::clone(&self.folder.syncs).acquire_owned().await;
        blocking(move || {
            let _turn = turn;
            let save = || {
                self.file.sync_all()?;
                let folder = path.parent().unwrap_or(&self.folder.root);
                create_folder(folder)?;
                self.temporary.rename(&path)?;
                File::open(folder)?.sync_all()
            };
            save().map_err(failed("write", &path))
        })
        .await
    }
}

/// Runs file operations where they may block.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, FileError> + Send + 'static,
) -> Result<T, FileError> {
    spawn_blocking(work)
        .await
        .map_err(|error| FileError::Unavailable(format!("the server stops: {error}")))?
}

fn create_folder(folder: &Path) -> io::Result<()> {
    let missing: Vec<&Path> = folder.ancestors().take_while(|path| !path.is_dir()).collect();
    DirBuilder::new().recursive(true).mode(PRIVATE_FOLDER).create(folder)?;
    // Without this, a power loss could remove one of the folders together with files that were reported as stored.
    for created in missing {
        if let Some(parent) = created.parent().filter(|parent| !parent.as_os_str().is_empty()) {
            File::open(parent)?.sync_all()?;
        }
    }
    Ok(())
}

fn files_in(folder: &Path) -> io::Result<Vec<Object>> {
    let mut files = Vec::new();
    for entry in entries(folder)? {
        let entry = entry?;
        match entry.metadata() {
            Ok(metadata) if metadata.is_file() => files.push(Object {
                name: entry.file_name().to_string_lossy().into_owned(),
                size: metadata.len(),
                modified: metadata.modified()?,
            }),
            Ok(_) => {}
            // Removed meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    Ok(files)
}

fn folders_in(folder: &Path) -> io::Result<Vec<String>> {
    let mut folders = Vec::new();
    for entry in entries(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            folders.push(entry.file_name().to_string_lossy().into_owned());
        }
    }
    folders.sort_unstable();
    Ok(folders)
}

fn entries(folder: &Path) -> io::Result<impl Iterator<Item = io::Result<fs::DirEntry>>> {
    match fs::read_dir(folder) {
        Ok(entries) => Ok(Some(entries).into_iter().flatten()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None.into_iter().flatten()),
        Err(error) => Err(error),
    }
}

fn failed(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> FileError {
    move |error| match error.kind() {
        io::ErrorKind::NotFound if what == "read" => FileError::NotFound,
        _ => unavailable(&error, format!("can't {what} {}", path.display())),
    }
}

fn unavailable(error: &io::Error, what: String) -> FileError {
    let text = format!("{what}: {error}");
    match error.kind() {
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge => {
            FileError::Full(text)
        }
        _ => FileError::Unavailable(text),
    }
}
