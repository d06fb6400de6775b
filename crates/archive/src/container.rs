//! The files of a zip archive or a folder, by names that don't depend on the system that has packed them. Nothing is unpacked.

use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    fs::{self, File},
    io::{self, BufReader, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
};

use encoding_rs::{BIG5, EUC_KR, GBK, IBM866, MACINTOSH, SHIFT_JIS};
use oem_cp::{
    code_table::{DECODING_TABLE_CP437, DECODING_TABLE_CP850, ENCODING_TABLE_CP850},
    decode_string_complete_table, encode_string_checked,
};
use unicode_normalization::UnicodeNormalization;
use zip::ZipArchive;

use crate::{
    error::{ArchiveError, refused, unreadable},
    notes::Notes,
};

/// Most files of an archive. Their names are in memory.
const MAX_FILES: usize = 2_000_000;
/// A zip archive may unpack to so many times its size, and in any case to [`ALWAYS_ALLOWED_BYTES`].
const MAX_RATIO: u64 = 200;
const ALWAYS_ALLOWED_BYTES: u64 = 1 << 30;
/// The mark that packers put before the first entry if they were prepared to split the archive.
const SPLIT_MARK_BYTES: u64 = 4;
/// A zip archive without files and without a comment.
const EMPTY_ZIP_BYTES: u64 = 22;
const SAME_NAME: &str = "a file with the same path as another one";
const PARTLY_LISTED: &str = "the zip archive lists only a part of its content, because it is incomplete, or has more than 65,535 files \
                             or 4 GiB without ZIP64: unpack it, and import the folder";

enum Storage {
    Zip(Box<ZipArchive<BufReader<File>>>),
    Folder(Vec<PathBuf>),
    /// A single file of records. What it names is looked up beside it.
    File(PathBuf),
    /// The same without a place.
    Unnamed(File),
}

/// Where an archive is.
#[derive(Debug)]
pub enum ArchiveInput {
    /// A zip archive, a folder or a file.
    Path(PathBuf),
    /// A zip archive or a file that has come through a pipe.
    Unnamed(File),
}

/// The files of an archive.
pub struct Container {
    storage: Storage,
    /// The index of each file in the storage.
    names: BTreeMap<String, usize>,
    /// The indexes of the files that are imported, or that the report names already.
    accounted: HashSet<usize>,
    /// The files that can't be reached by a name.
    unreachable: Notes,
}

impl Container {
    fn new(storage: Storage, names: BTreeMap<String, usize>, unreachable: Notes) -> Self {
        Self { storage, names, accounted: HashSet::new(), unreachable }
    }

    /// Opens a zip archive, a folder or a single file, and checks all names. `tick` is called for each file.
    pub(crate) fn open(
        input: &ArchiveInput,
        tick: &dyn Fn() -> Result<(), ArchiveError>,
    ) -> Result<Self, ArchiveError> {
        let path = match input {
            ArchiveInput::Path(path) => path,
            ArchiveInput::Unnamed(file) => return Self::of_file(file.try_clone()?, None, tick),
        };
        let failed = |error: io::Error| unreadable(path.display(), error);
        let path = path.canonicalize().map_err(failed)?;
        if path.is_dir() {
            let (mut names, mut files, notes) = (BTreeMap::new(), Vec::new(), Notes::default());
            list(&path, "", &mut names, &mut files, &notes)?;
            return Ok(Self::new(Storage::Folder(files), names, notes));
        }
        if !path.is_file() {
            return refused(format!("{} is neither a file nor a folder", path.display()));
        }
        Self::of_file(File::open(&path).map_err(failed)?, Some(path), tick)
    }

    fn of_file(
        mut file: File,
        path: Option<PathBuf>,
        tick: &dyn Fn() -> Result<(), ArchiveError>,
    ) -> Result<Self, ArchiveError> {
        let (mut names, mut start, notes) = (BTreeMap::new(), Vec::new(), Notes::default());
        let name = path
            .as_deref()
            .and_then(Path::file_name)
            .map_or("standard input".into(), |name| name.to_string_lossy());
        file.rewind()
            .and_then(|()| (&file).take(262).read_to_end(&mut start))
            .map_err(|error| unreadable(&name, error))?;
        if start.starts_with(&[0x1f, 0x8b]) || start.ends_with(b"ustar") {
            return refused(
                "this is a tar or gzip file: unpack it, and import the folder or a zip archive of it",
            );
        }
        if start.starts_with(b"PK") {
            let zip = open_zip(file, &mut names, &notes, tick)?;
            return Ok(Self::new(Storage::Zip(Box::new(zip)), names, notes));
        }
        add(&mut names, &name, 0, &notes)?;
        Ok(Self::new(path.map_or(Storage::Unnamed(file), Storage::File), names, notes))
    }

    /// All names, in order.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.names.keys().map(String::as_str)
    }

    /// Makes a folder, whose name ends with a slash, the root. What is outside it can't be read any more.
    pub(crate) fn enter(&mut self, folder: &str) {
        for (name, index) in std::mem::take(&mut self.names) {
            match name.strip_prefix(folder) {
                Some(inside) => _ = self.names.insert(inside.to_owned(), index),
                None if is_of_system(&name) => {}
                None => self.unreachable.left_out("a file outside the folder of the export", name),
            }
        }
    }

    /// Records that a file is imported or reported. Returns whether the archive lists it.
    pub(crate) fn account_for(&mut self, path: &str) -> bool {
        let index = normalise(path).and_then(|name| self.index_of(&name));
        self.accounted.extend(index);
        index.is_some()
    }

    /// Reports all files that are not [accounted for](Self::account_for).
    pub(crate) fn note_remaining(&mut self, notes: &Notes) {
        notes.merge(std::mem::take(&mut self.unreachable));
        for (name, index) in &self.names {
            if !self.accounted.contains(index) && !is_of_system(name) {
                notes.left_out(
                    "a file that the import does not read, and that belongs to no message or user",
                    name,
                );
            }
        }
    }

    /// The size and the content of a file.
    ///
    /// # Errors
    /// When the archive has no such file, or the path leaves it.
    pub fn file(&mut self, path: &str) -> io::Result<(u64, Box<dyn Read + '_>)> {
        let leaves = || io::Error::other("its path leaves the archive");
        let missing = || io::Error::other("it is not in the archive");
        let name = normalise(path).ok_or_else(leaves)?;
        let index = self.index_of(&name);
        let path = match (&mut self.storage, index) {
            (Storage::Zip(zip), Some(index)) => {
                let file = zip.by_index(index)?;
                return Ok((file.size(), Box::new(file)));
            }
            (Storage::Folder(files), Some(index)) => files[index].clone(),
            (Storage::File(path), Some(_)) => path.clone(),
            (Storage::File(path), None) => {
                let root = path.parent().ok_or_else(missing)?;
                let found = root
                    .join(name)
                    .canonicalize()
                    .ok()
                    .filter(|found| found.is_file())
                    .ok_or_else(missing)?;
                Some(found).filter(|found| found.starts_with(root)).ok_or_else(leaves)?
            }
            (Storage::Unnamed(file), Some(_)) => {
                file.rewind()?;
                return Ok((file.metadata()?.len(), Box::new(file)));
            }
            (Storage::Zip(_) | Storage::Folder(_) | Storage::Unnamed(_), None) => return Err(missing()),
        };
        let file = File::open(path)?;
        Ok((file.metadata()?.len(), Box::new(file)))
    }

    fn index_of(&self, name: &str) -> Option<usize> {
        let changed = || {
            garbled(name).into_iter().chain(packed_by_windows(name)).find_map(|name| self.names.get(&name))
        };
        self.names.get(name).or_else(changed).copied()
    }
}

/// Reads every file once, so that damage is found before anything is imported.
fn open_zip(
    file: File,
    names: &mut BTreeMap<String, usize>,
    notes: &Notes,
    tick: &dyn Fn() -> Result<(), ArchiveError>,
) -> Result<ZipArchive<BufReader<File>>, ArchiveError> {
    let mut left = file.metadata()?.len().saturating_mul(MAX_RATIO).max(ALWAYS_ALLOWED_BYTES);
    let damaged = |error| unreadable("the zip archive, which may be incomplete", error);
    let mut zip = ZipArchive::new(BufReader::new(file.try_clone()?)).map_err(damaged)?;
    // The file begins with an entry. If the directory starts to count later, it is that of an attached or appended archive.
    if zip.offset() > SPLIT_MARK_BYTES || zip.is_empty() && file.metadata()?.len() > EMPTY_ZIP_BYTES {
        return refused(PARTLY_LISTED);
    }
    let mut listed = BTreeSet::new();
    for index in 0..zip.len() {
        tick()?;
        let file = zip.by_index(index).map_err(damaged)?;
        listed.insert(file.central_header_start());
        let (name, size) = (file.name().map_err(damaged)?.into_owned(), file.size());
        if file.is_symlink() {
            return refused(format!("{name:?} is a symbolic link, which could leave the archive"));
        }
        if file.is_dir() {
            continue;
        }
        add(names, &name, index, notes)?;
        let Some(rest) = left.checked_sub(size) else {
            return refused(format!(
                "the zip archive unpacks to more than 1 GiB and {MAX_RATIO} times its size"
            ));
        };
        left = rest;
        if io::copy(&mut file.take(size + 1), &mut io::sink()).map_err(|error| unreadable(&name, error))?
            != size
        {
            return Err(unreadable(name, "it does not have the size that the zip archive states"));
        }
    }
    let mut directory = BufReader::new(file);
    let mut start = directory.seek(SeekFrom::Start(zip.central_directory_start()))?;
    while let Some((length, name)) =
        next_entry(&mut directory).map_err(|error| unreadable("the zip archive", error))?
    {
        // Without ZIP64, the count of entries has 16 bits. Some packers let it wrap around, and `zip` reads no more than it says.
        if listed.last().is_none_or(|last| start > *last) {
            return refused(PARTLY_LISTED);
        }
        // Of several entries with one name, `zip` keeps the last.
        if !listed.contains(&start) && !name.ends_with(b"/") {
            notes.left_out(SAME_NAME, String::from_utf8_lossy(&name));
        }
        start += length;
    }
    if has_further_entry(directory)? { refused(PARTLY_LISTED) } else { Ok(zip) }
}

/// Whether another file begins in what follows the central directory, as it does if two archives were joined.
fn has_further_entry(rest: BufReader<File>) -> io::Result<bool> {
    let mut last = [0; 4];
    for byte in rest.bytes() {
        last = [last[1], last[2], last[3], byte?];
        if last == *b"PK\x03\x04" {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Reads an entry of a zip archive's central directory. Returns its length in bytes and its name, or `None` after the last entry.
fn next_entry(directory: &mut BufReader<File>) -> io::Result<Option<(u64, Vec<u8>)>> {
    let mut head = [0; 46];
    directory.read_exact(&mut head[..4])?;
    if !head.starts_with(b"PK\x01\x02") {
        return Ok(None);
    }
    directory.read_exact(&mut head[4..])?;
    let [name_bytes, extra, comment] =
        [28, 30, 32].map(|at| u64::from(u16::from_le_bytes([head[at], head[at + 1]])));
    let mut name = vec![0; name_bytes as usize];
    directory.read_exact(&mut name)?;
    directory.seek_relative((extra + comment).cast_signed())?;
    Ok(Some((head.len() as u64 + name_bytes + extra + comment, name)))
}

fn list(
    folder: &Path,
    prefix: &str,
    names: &mut BTreeMap<String, usize>,
    files: &mut Vec<PathBuf>,
    notes: &Notes,
) -> Result<(), ArchiveError> {
    let failed = |error| unreadable(folder.display(), error);
    for entry in fs::read_dir(folder).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let (name, kind) =
            (format!("{prefix}{}", entry.file_name().display()), entry.file_type().map_err(failed)?);
        if kind.is_symlink() {
            return refused(format!("{name:?} is a symbolic link, which could leave the archive"));
        } else if kind.is_dir() {
            list(&entry.path(), &(name + "/"), names, files, notes)?;
        } else if kind.is_file() {
            add(names, &name, files.len(), notes)?;
            files.push(entry.path());
        } else {
            notes.left_out("a pipe, a socket or a device", name);
        }
    }
    Ok(())
}

fn add(
    names: &mut BTreeMap<String, usize>,
    name: &str,
    index: usize,
    notes: &Notes,
) -> Result<(), ArchiveError> {
    let Some(name) = normalise(name) else { return refused(format!("the path {name:?} leaves the archive")) };
    if names.len() >= MAX_FILES {
        return refused(format!("the archive has more than {MAX_FILES} files"));
    }
    let is_of_macos = |part: &str| part == "__MACOSX" || part.starts_with("._") && part.contains(".json");
    if !name.split('/').any(is_of_macos) && names.insert(name.clone(), index).is_some() {
        notes.left_out(SAME_NAME, name);
    }
    Ok(())
}

/// Whether macOS or Windows has added this file to a folder.
pub(crate) fn is_of_system(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.starts_with("._") || matches!(name, ".DS_Store" | "Thumbs.db" | "desktop.ini")
}

/// With forward slashes and composed characters; `None` if the path leaves its folder.
pub(crate) fn normalise(path: &str) -> Option<String> {
    let parts: Vec<&str> = path.split(['/', '\\']).filter(|part| !matches!(*part, "" | ".")).collect();
    let is_absolute = path.starts_with(['/', '\\']) || matches!(path.get(1..3), Some(":/" | ":\\"));
    (!is_absolute && !parts.contains(&"..")).then(|| parts.join("/").nfc().collect())
}

/// What programs make of a name in UTF-8 if they unpack it with their system's code page.
pub(crate) fn garbled(name: &str) -> [String; 4] {
    let bytes = name.as_bytes();
    let [us, western] = [&DECODING_TABLE_CP437, &DECODING_TABLE_CP850]
        .map(|table| decode_string_complete_table(bytes, table));
    let [cyrillic, mac] =
        [IBM866, MACINTOSH].map(|page| page.decode_without_bom_handling(bytes).0.into_owned());
    [us, western, cyrillic, mac].map(|name| name.nfc().collect())
}

/// How a name is read here if Windows has packed it in its system's code page. A zip archive doesn't say which that is.
pub(crate) fn packed_by_windows(name: &str) -> impl Iterator<Item = String> {
    let others = [IBM866, SHIFT_JIS, GBK, BIG5, EUC_KR].into_iter().filter_map(move |encoding| {
        let (bytes, _, is_lossy) = encoding.encode(name);
        (!is_lossy).then(|| bytes.into_owned())
    });
    encode_string_checked(name, &ENCODING_TABLE_CP850).into_iter().chain(others).filter_map(|bytes| {
        let name = String::from_utf8(bytes);
        normalise(
            &name.unwrap_or_else(|error| {
                decode_string_complete_table(error.as_bytes(), &DECODING_TABLE_CP437)
            }),
        )
    })
}
