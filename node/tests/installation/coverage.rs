//! Every table of both databases and every kind of document has to be filled at some time, so that no feature escapes the test.

use std::collections::BTreeMap;

use rookery_test_cassandra::{is_scylla, wants_tablets};
use store::traits::kinds::Kind;

use crate::storage::{Dump, Engine};

/// What the test can't fill.
const EXCEPTIONS: &[&str] = &[
    // Only an earlier release writes it.
    "document key_check",
    // Servers fetch pictures only from public IP addresses, and tests stay on loopback.
    "document preview_picture",
    // Only a restore that loses an import writes it, which `black_box/import/corrections.rs` tests.
    "document import_exclusion",
    // It exists only between a stop and the next start, which `cluster/notifications.rs` tests.
    "document unsent_notifications",
    // It exists only until its mail is sent, which `black_box/mail.rs` tests.
    "document stored_mail",
    // It has rows only during a migration and while a cluster runs.
    "Cql table schema_lock",
];

/// Whether each table and kind was ever filled.
#[derive(Default)]
pub(crate) struct Coverage(BTreeMap<String, bool>);

impl Coverage {
    pub(crate) fn note(&mut self, engine: Engine, dump: &Dump) {
        for (table, rows) in dump {
            *self.0.entry(format!("{engine:?} table {table}")).or_default() |= !rows.is_empty();
        }
        for kind in Kind::all().iter().map(|kind| kind.name) {
            let is_filled = dump["document"].iter().any(|row| row.get("kind") == kind);
            *self.0.entry(format!("document {kind}")).or_default() |= is_filled;
        }
    }

    pub(crate) fn gaps(&self) -> Vec<String> {
        // On ScyllaDB, a keyspace without tablets is made by naming no data centre.
        let has_no_home = is_scylla() && !wants_tablets();
        let is_excepted =
            |name: &str| EXCEPTIONS.contains(&name) || (has_no_home && name == "Cql table home_data_centre");
        let empty = self.0.iter().filter(|(name, is_filled)| !**is_filled && !is_excepted(name));
        empty.map(|(name, _)| format!("{name} was never filled: use its feature in features.rs")).collect()
    }
}
