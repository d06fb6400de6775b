//! Copies of deleted rows in a database file, as SQLite left them in the releases up to 0.3.0.

use std::{fs, path::Path};

const PAGE_BYTES: usize = 4096;
const LEAF_HEADER_BYTES: usize = 8;

/// Writes `text` at the end of the unallocated space of each leaf page that has room for it. The database must be closed.
pub fn add_stray_copies(database: &Path, text: &str) {
    let mut file = fs::read(database).unwrap();
    let leaves = file.as_chunks_mut::<PAGE_BYTES>().0.iter_mut().filter(|page| matches!(page[0], 10 | 13));
    for page in leaves {
        let number = |at: usize| usize::from(u16::from_be_bytes([page[at], page[at + 1]]));
        let (start, end) = (LEAF_HEADER_BYTES + 2 * number(3), number(5));
        if start + text.len() <= end {
            page[end - text.len()..end].copy_from_slice(text.as_bytes());
        }
    }
    fs::write(database, file).unwrap();
}
