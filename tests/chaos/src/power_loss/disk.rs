//! What a disk has after a power loss: all that was synced, and any part of the rest.
//!
//! Between two syncs the system writes back whatever it wants, in any order, and sectors of 512 bytes are the only units that are
//! written whole. A new name, and one that was changed or removed, is safe once its folder was synced.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, ensure};
use rookery_test_support::Random;

use super::trace::{Event, is_index};

/// What a disk writes whole.
const SECTOR: usize = 512;
/// Length of the memory that replaces SQLite's index of its log.
const INDEX: usize = 32 * 1024;

/// A disk and what the system has not written to it yet.
#[derive(Debug, Clone, Default)]
pub struct Disk {
    files: Vec<StoredFile>,
    names: BTreeMap<PathBuf, Node>,
    /// As processes see them.
    current: BTreeMap<PathBuf, Node>,
    pending: Vec<(usize, NameChange)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Node {
    Folder,
    File(usize),
}

#[derive(Debug, Clone)]
enum NameChange {
    Put(PathBuf, Node),
    Move(PathBuf, PathBuf, Node),
    Remove(PathBuf),
}

#[derive(Debug, Clone, Default)]
struct StoredFile {
    synced: Vec<u8>,
    /// Changes since then, with the times when they had ended.
    pending: Vec<(usize, Change)>,
}

#[derive(Debug, Clone)]
enum Change {
    Write(usize, Vec<u8>),
    Resize(usize),
}

impl NameChange {
    fn folder(&self) -> Option<&Path> {
        let (Self::Put(path, _) | Self::Move(path, ..) | Self::Remove(path)) = self;
        path.parent()
    }

    fn apply(&self, names: &mut BTreeMap<PathBuf, Node>) {
        match self {
            Self::Put(path, node) => _ = names.insert(path.clone(), *node),
            Self::Move(from, to, node) => {
                names.remove(from);
                names.insert(to.clone(), *node);
            }
            Self::Remove(path) => _ = names.remove(path),
        }
    }
}

impl Change {
    fn apply(&self, content: &mut Vec<u8>) {
        match self {
            Self::Write(offset, data) => {
                let end = offset + data.len();
                if content.len() < end {
                    content.resize(end, 0);
                }
                content[*offset..end].copy_from_slice(data);
            }
            Self::Resize(length) => content.resize(*length, 0),
        }
    }
}

impl StoredFile {
    /// As processes see it.
    fn current(&self) -> Vec<u8> {
        let mut content = self.synced.clone();
        self.pending.iter().for_each(|(_, change)| change.apply(&mut content));
        content
    }

    fn sync(&mut self, began: usize) {
        let (covered, later): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.pending).into_iter().partition(|(ended, _)| *ended < began);
        covered.iter().for_each(|(_, change)| change.apply(&mut self.synced));
        self.pending = later;
    }

    /// What is left of it. After each change, each sector that it touched was written back with the probability `share`.
    fn survivor(&self, share: f64, random: &mut Random) -> Vec<u8> {
        let mut disk = self.synced.clone();
        if share == 0.0 || self.pending.is_empty() {
            return disk;
        }
        let mut memory = self.synced.clone();
        for (_, change) in &self.pending {
            change.apply(&mut memory);
            match change {
                Change::Write(offset, data) => {
                    for sector in offset / SECTOR..(offset + data.len()).div_ceil(SECTOR) {
                        if random.fraction() < share {
                            let (start, end) = (sector * SECTOR, ((sector + 1) * SECTOR).min(memory.len()));
                            disk.resize(disk.len().max(end), 0);
                            disk[start..end].copy_from_slice(&memory[start..end]);
                        }
                    }
                }
                Change::Resize(length) if random.fraction() < share => disk.resize(*length, 0),
                Change::Resize(_) => {}
            }
        }
        disk
    }
}

impl Disk {
    /// A disk with the files below `from`, all of them synced. Their names begin with `root`.
    ///
    /// # Errors
    /// When a file can't be read.
    pub fn with_files(from: &Path, root: &Path) -> Result<Self> {
        let mut disk = Self::default();
        disk.names.insert(root.to_owned(), Node::Folder);
        for (path, content) in tree(from)? {
            let node = content.map_or(Node::Folder, |synced| {
                disk.files.push(StoredFile { synced, pending: Vec::new() });
                Node::File(disk.files.len() - 1)
            });
            disk.names.insert(root.join(path), node);
        }
        disk.current = disk.names.clone();
        Ok(disk)
    }

    /// Something has happened, whose call ended at this time.
    ///
    /// # Errors
    /// When it is about a file that does not exist: then the recording is incomplete.
    pub fn apply(&mut self, event: &Event, ended: usize) -> Result<()> {
        match event {
            Event::Create { path, truncates } => match self.current.get(path).copied() {
                Some(Node::File(file)) if *truncates => {
                    self.files[file].pending.push((ended, Change::Resize(0)));
                }
                Some(_) => {}
                None => {
                    self.files.push(StoredFile::default());
                    self.rename(NameChange::Put(path.clone(), Node::File(self.files.len() - 1)), ended);
                }
            },
            Event::CreateFolder(path) => self.rename(NameChange::Put(path.clone(), Node::Folder), ended),
            Event::Rename { from, to } => {
                let node = *self.current.get(from).with_context(|| unknown(from))?;
                self.rename(NameChange::Move(from.clone(), to.clone(), node), ended);
            }
            Event::Remove(path) => self.rename(NameChange::Remove(path.clone()), ended),
            Event::Write { path, .. } | Event::Resize { path, .. } if is_index(path) => {}
            Event::Write { path, offset, data } => {
                let change = Change::Write(*offset, data.clone());
                self.file(path)?.pending.push((ended, change));
            }
            Event::Append { path, data } => {
                let file = self.file(path)?;
                file.pending.push((ended, Change::Write(file.current().len(), data.clone())));
            }
            Event::Resize { path, length } => self.file(path)?.pending.push((ended, Change::Resize(*length))),
            Event::Sync { path, began } => match *self.current.get(path).with_context(|| unknown(path))? {
                Node::File(file) => self.files[file].sync(*began),
                Node::Folder => self.sync_names(path, *began),
            },
            Event::Send { .. } | Event::Print(_) | Event::Interrupted => {}
        }
        Ok(())
    }

    fn file(&mut self, path: &Path) -> Result<&mut StoredFile> {
        match self.current.get(path) {
            Some(Node::File(file)) => Ok(&mut self.files[*file]),
            _ => anyhow::bail!(unknown(path)),
        }
    }

    fn rename(&mut self, change: NameChange, ended: usize) {
        change.apply(&mut self.current);
        self.pending.push((ended, change));
    }

    fn sync_names(&mut self, folder: &Path, began: usize) {
        for (ended, change) in std::mem::take(&mut self.pending) {
            if ended < began && change.folder() == Some(folder) {
                change.apply(&mut self.names);
            } else {
                self.pending.push((ended, change));
            }
        }
    }

    /// Compares the files with those that a copy of the real folder has. After a process was killed during a write, takes over
    /// what the write has left.
    ///
    /// # Errors
    /// When they differ otherwise: the recording is incomplete.
    pub fn compare(&mut self, copy: &Path, root: &Path, was_interrupted: bool, now: usize) -> Result<()> {
        let real = tree(copy)?;
        let known: Vec<_> = self.current.keys().filter(|path| *path != root).cloned().collect();
        let names: Vec<_> = real.iter().map(|(path, _)| root.join(path)).collect();
        ensure!(names == known, "the recording says {known:?}, but there are {names:?}");
        for (path, content) in real {
            let (Some(content), path) = (content, root.join(path)) else { continue };
            if is_index(&path) {
                continue;
            }
            let file = self.file(&path)?;
            if file.current() != content {
                ensure!(was_interrupted, "{} differs from the recording", path.display());
                file.pending.push((now, Change::Resize(content.len())));
                file.pending.push((now, Change::Write(0, content)));
            }
        }
        Ok(())
    }

    /// Whether something is lost if nothing is written any more.
    pub fn has_unsynced(&self) -> bool {
        !self.pending.is_empty() || self.files.iter().any(|file| !file.pending.is_empty())
    }

    /// Writes what is left after a power loss into an empty folder.
    ///
    /// # Errors
    /// When it can't be written.
    pub fn cut(&self, root: &Path, into: &Path, random: &mut Random) -> Result<()> {
        let mut names = self.names.clone();
        let share = draw_share(random);
        for (_, change) in &self.pending {
            if random.fraction() < share {
                change.apply(&mut names);
            }
        }
        for (path, node) in &names {
            let Ok(relative) = path.strip_prefix(root) else { continue };
            let place = into.join(relative);
            // What is in a lost folder is lost, too.
            if !place.parent().is_some_and(Path::is_dir) {
                continue;
            }
            match node {
                Node::Folder if relative.as_os_str().is_empty() => {}
                Node::Folder => fs::create_dir(&place)?,
                // Its content was never synced, and can be anything.
                Node::File(_) if is_index(path) => {
                    let noise: Vec<u8> = (0..INDEX / 8).flat_map(|_| random.draw().to_le_bytes()).collect();
                    fs::write(&place, noise)?;
                }
                Node::File(file) => {
                    let share = draw_share(random);
                    fs::write(&place, self.files[*file].survivor(share, random))?;
                }
            }
        }
        Ok(())
    }
}

/// How much of what was not synced survives: often nothing or everything.
fn draw_share(random: &mut Random) -> f64 {
    match random.below(4) {
        0 => 0.0,
        1 => 1.0,
        _ => random.fraction(),
    }
}

fn unknown(path: &Path) -> String {
    format!("the recording uses {}, but not how it was created", path.display())
}

/// Everything below a folder by name, with the contents of files.
fn tree(folder: &Path) -> Result<Vec<(PathBuf, Option<Vec<u8>>)>> {
    let mut found = Vec::new();
    let mut folders = vec![PathBuf::new()];
    while let Some(relative) = folders.pop() {
        for entry in fs::read_dir(folder.join(&relative))? {
            let entry = entry?;
            let (path, kind) = (relative.join(entry.file_name()), entry.file_type()?);
            if kind.is_dir() {
                folders.push(path.clone());
                found.push((path, None));
            } else if kind.is_file() {
                found.push((path, Some(fs::read(entry.path())?)));
            }
        }
    }
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOT: &str = "/r";

    fn disk(events: &[Event]) -> Disk {
        let folder = tempfile::tempdir().unwrap();
        let mut disk = Disk::with_files(folder.path(), Path::new(ROOT)).unwrap();
        events.iter().enumerate().for_each(|(at, event)| disk.apply(event, at).unwrap());
        disk
    }

    /// What is left in a hundred power losses.
    fn cuts(disk: &Disk) -> Vec<BTreeMap<PathBuf, Vec<u8>>> {
        let cut = |seed| {
            let folder = tempfile::tempdir().unwrap();
            disk.cut(Path::new(ROOT), folder.path(), &mut Random(seed)).unwrap();
            let files = tree(folder.path()).unwrap().into_iter();
            files.filter_map(|(path, content)| Some((path, content?))).collect()
        };
        (0..100).map(cut).collect()
    }

    fn create(path: &str) -> Event {
        Event::Create { path: path.into(), truncates: false }
    }

    fn write(path: &str, offset: usize, data: &[u8]) -> Event {
        Event::Write { path: path.into(), offset, data: data.to_vec() }
    }

    fn sync(path: &str) -> Event {
        Event::Sync { path: path.into(), began: usize::MAX }
    }

    #[test]
    fn a_synced_file_in_a_synced_folder_survives() {
        let disk = disk(&[create("/r/a"), write("/r/a", 0, b"kept"), sync("/r/a"), sync("/r")]);
        assert!(cuts(&disk).iter().all(|files| files[Path::new("a")] == b"kept"));
        assert!(!disk.has_unsynced());
    }

    #[test]
    fn a_name_is_lost_without_a_sync_of_its_folder() {
        let disk = disk(&[create("/r/a"), write("/r/a", 0, b"kept"), sync("/r/a")]);
        let found = cuts(&disk).iter().filter(|files| files.contains_key(Path::new("a"))).count();
        assert!((1..100).contains(&found), "{found}");
    }

    #[test]
    fn unsynced_sectors_survive_in_any_combination() {
        let disk = disk(&[
            create("/r/a"),
            write("/r/a", 0, &[1; 2 * SECTOR]),
            sync("/r/a"),
            sync("/r"),
            write("/r/a", 0, &[2; 2 * SECTOR]),
            write("/r/a", 0, &[3; 2 * SECTOR]),
        ]);
        let mut seen = std::collections::BTreeSet::new();
        for files in cuts(&disk) {
            let content = &files[Path::new("a")];
            let sectors: Vec<_> = content.chunks(SECTOR).collect();
            assert!(sectors.iter().all(|sector| sector.iter().all(|byte| *byte == sector[0])));
            seen.insert((sectors[0][0], sectors[1][0]));
        }
        assert!(seen.len() >= 7, "{seen:?}");
    }

    #[test]
    fn a_rename_happens_whole_or_not_at_all() {
        let rename = Event::Rename { from: "/r/new".into(), to: "/r/a".into() };
        let events =
            [create("/r/a"), create("/r/new"), write("/r/new", 0, b"2"), sync("/r/new"), sync("/r"), rename];
        let mut outcomes = [0; 2];
        for files in cuts(&disk(&events)) {
            let was_renamed = !files.contains_key(Path::new("new"));
            assert_eq!(files[Path::new("a")], if was_renamed { &b"2"[..] } else { b"" });
            outcomes[usize::from(was_renamed)] += 1;
        }
        assert!(outcomes[0] > 0 && outcomes[1] > 0, "{outcomes:?}");
    }
}
