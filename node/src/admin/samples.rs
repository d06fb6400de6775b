//! The samples of a CPU profile, as a server sends them to `rookery admin profile`.

use std::{
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
};

use anyhow::Result;
use object::{
    Endianness,
    elf::{ELF_NOTE_GNU, FileHeader64, NT_GNU_BUILD_ID},
    read::elf::{FileHeader as _, ProgramHeader as _},
};
use serde::{Deserialize, Serialize};

/// What is read of a program to find its build id.
const HEADER_BYTES: u64 = 64 * 1024;

/// Key of the samples in the output.
pub(super) const SAMPLES: &str = "stacks";

/// Where a program was when it was sampled.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Samples {
    /// The program's file, and its build id in hexadecimal digits.
    pub(super) program: PathBuf,
    pub(super) build_id: String,
    pub(super) stacks: Vec<Stack>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Stack {
    pub(super) thread: String,
    /// How often it was seen.
    pub(super) count: usize,
    /// The calls, from the innermost on.
    pub(super) calls: Vec<Call>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Call {
    /// An address in the program's file.
    Address(u64),
    /// A function of a library; empty if it has no name.
    Name(String),
}

/// The build id of a program or of its symbols, in hexadecimal digits; empty if it has none. Reads only the beginning of the
/// file, where linkers put it.
pub(super) fn build_id(file: &Path) -> Result<String> {
    let mut start = Vec::new();
    File::open(file)?.take(HEADER_BYTES).read_to_end(&mut start)?;
    let data = start.as_slice();
    let header = FileHeader64::<Endianness>::parse(data)?;
    let endian = header.endian()?;
    for segment in header.program_headers(endian, data)? {
        let Ok(Some(mut notes)) = segment.notes(endian, data) else { continue };
        while let Ok(Some(note)) = notes.next() {
            if note.name() == ELF_NOTE_GNU && note.n_type(endian) == NT_GNU_BUILD_ID {
                return Ok(note.desc().iter().map(|byte| format!("{byte:02x}")).collect());
            }
        }
    }
    Ok(String::new())
}
