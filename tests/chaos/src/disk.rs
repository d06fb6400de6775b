//! A disk that can lose its power: a file system with a journal, in a file. Whatever was not synced is gone afterwards.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use anyhow::Result;

use crate::network::run;

/// Sparse: only what is written takes space.
const BYTES: u64 = 4 << 30;
/// Written and never synced, to see that a loss of power has an effect.
const UNSYNCED: &str = "unsynced";

/// A mounted disk. Its mount ends with the namespace of the run.
#[derive(Debug)]
pub struct Disk {
    image: PathBuf,
    folder: PathBuf,
}

impl Disk {
    /// Whether this machine has what it takes. Mounting also needs a namespace.
    pub fn is_possible() -> bool {
        let shown = |program: &str| {
            Command::new(program).arg("-V").stdout(Stdio::null()).stderr(Stdio::null()).status()
        };
        Path::new("/dev/loop-control").exists()
            && ["xfs_io", "mkfs.ext4"].iter().all(|program| shown(program).is_ok())
    }

    /// Makes an empty one, and mounts it at `folder`.
    ///
    /// # Errors
    /// When a command fails.
    pub fn create(folder: &Path) -> Result<Self> {
        fs::create_dir_all(folder)?;
        let disk = Self { image: folder.with_extension("image"), folder: folder.to_owned() };
        File::create(&disk.image)?.set_len(BYTES)?;
        run(&format!("mkfs.ext4 -q -E nodiscard '{}'", disk.image.display()))?;
        disk.mount()?;
        Ok(disk)
    }

    /// From now on, nothing reaches the disk any more.
    ///
    /// # Errors
    /// When a command fails.
    pub fn cut_power(&self) -> Result<()> {
        fs::write(self.folder.join(UNSYNCED), "gone")?;
        run(&format!("xfs_io -x -c shutdown '{}'", self.folder.display()))
    }

    /// Mounts the disk again, with what was synced. No process may use it. Returns whether something else was lost.
    ///
    /// # Errors
    /// When a command fails.
    pub fn restore_power(&self) -> Result<bool> {
        run(&format!("umount '{}'", self.folder.display()))?;
        self.mount()?;
        // The name can be there without the content.
        Ok(fs::read(self.folder.join(UNSYNCED)).unwrap_or_default().is_empty())
    }

    /// Removes transaction logs of Cassandra whose last line was lost. Cassandra writes that line when the new files are
    /// complete, deletes the old ones, and refuses to start without it: an operator has to do this.
    ///
    /// # Errors
    /// When a file can't be read or removed.
    pub fn repair_cassandra(&self) -> Result<()> {
        let is_complete = |line: &[u8]| line.iter().all(|byte| *byte != 0) && !line.trim_ascii().is_empty();
        let mut folders = vec![self.folder.join("data")];
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder)? {
                let path = entry?.path();
                let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
                if path.is_dir() {
                    folders.push(path);
                } else if name.contains("_txn_") && name.ends_with(".log") {
                    let log = fs::read(&path)?;
                    let lines = log.strip_suffix(b"\n").unwrap_or(&log);
                    if !lines.split(|byte| *byte == b'\n').all(is_complete) {
                        fs::remove_file(&path)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Lines for the database's configuration that put everything on this disk.
    pub fn database_folders(&self) -> String {
        let folder = self.folder.display();
        if rookery_test_cassandra::is_scylla() {
            return format!("\nworkdir: {folder}");
        }
        let single = ["commitlog", "hints", "saved_caches", "cdc_raw"];
        let single = single.map(|name| format!("\n{name}_directory: {folder}/{name}")).concat();
        format!("\ndata_file_directories: [\"{folder}/data\"]{single}")
    }

    fn mount(&self) -> Result<()> {
        run(&format!("mount -o loop '{}' '{}'", self.image.display(), self.folder.display()))
    }
}
