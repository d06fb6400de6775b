//! Released versions' data stays readable, and today's code writes the same data as they did.
//!
//! * [`contents`], [`additions`], [`later_additions`], [`own_columns`], [`all_kinds`]: some of everything that each [`Release`] stores;
//! * [`sqlite`], [`cql`]: compare it, row by row, with the fixtures in `store/fixtures`;
//! * [`released`]: whole data folders.

mod additions;
mod all_kinds;
mod contents;
mod cql;
mod later_additions;
mod own_columns;
mod released;
mod sqlite;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use rookery_store::Store;

/// A released version, by its commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Release {
    D61934f,
    A36f68c,
    R8844b0a6,
    /// 0.2.0, which has the same tables.
    R1d93bf12,
    /// 0.3.0.
    Bf25a94f,
    /// 0.4.0.
    R652ede7e,
}

impl Release {
    fn name(self) -> String {
        format!("{self:?}").trim_start_matches('R').to_lowercase()
    }

    /// A file that it has written.
    fn fixture(self, name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(self.name()).join(name)
    }

    /// Writes what its fixtures contain into an empty store.
    async fn write(self, store: &dyn Store) {
        contents::write(store).await;
        if self >= Self::A36f68c {
            additions::write(store).await;
        }
        if self >= Self::R8844b0a6 {
            later_additions::write(store).await;
        }
        if self >= Self::Bf25a94f {
            own_columns::write(store).await;
        }
        if self >= Self::R652ede7e {
            all_kinds::write(store).await;
        }
    }

    /// Checks all of that, and continues with it.
    async fn read_and_go_on(self, store: &dyn Store) {
        contents::assert_read(store).await;
        contents::go_on(store).await;
        if self >= Self::A36f68c {
            additions::assert_read(store).await;
            additions::go_on(store).await;
        }
        if self >= Self::R8844b0a6 {
            later_additions::assert_read(store).await;
            later_additions::go_on(store).await;
        }
        if self >= Self::Bf25a94f {
            own_columns::assert_read(store).await;
            own_columns::go_on(store).await;
        }
        if self >= Self::R652ede7e {
            all_kinds::assert_read(store).await;
            all_kinds::go_on(store).await;
        }
    }
}

/// Fails with the first row that differs, and writes all rows to a file for comparison.
fn assert_same_rows(found: &BTreeSet<String>, fixture: &BTreeSet<String>, name: &str) {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let text: Vec<&str> = found.iter().map(String::as_str).collect();
    std::fs::write(&file, text.join("\n") + "\n").unwrap();
    let file = file.display();
    if let Some(row) = fixture.difference(found).next() {
        panic!("a row is not written any more as it was (all are in {file}):\n{row}");
    }
    if let Some(row) = found.difference(fixture).next() {
        panic!("a row is new (all are in {file}):\n{row}");
    }
}
