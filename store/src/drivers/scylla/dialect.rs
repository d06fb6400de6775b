//! Differences between ScyllaDB and Cassandra: versions, tablets, compaction and settings. For the responses to
//! conditional writes see [`super::response`].

use super::Risk;
use crate::StoreError;

/// The first three numbers of a version.
type Version = (u32, u32, u32);

/// The first ScyllaDB version with conditional writes on tablets.
const CONDITIONAL_TABLETS_SINCE: Version = (2025, 4, 0);

/// The first release of each ScyllaDB branch without known faults that lose conditional writes, or return stale rows to reversed
/// reads. Later branches have the fixes from their start, and the other branches lack some.
const SAFE_SINCE: [Version; 3] = [(2026, 1, 18), (2026, 3, 8), (2026, 4, 1)];
/// [`SAFE_SINCE`] in a sentence.
pub(super) const SAFE_VERSIONS: &str = "2026.1.18, 2026.3.8, 2026.4.1, or a later release of these branches";

/// The first versions with tablets: ScyllaDB Open Source, whose versions end with 6.2, and ScyllaDB Enterprise.
const TABLETS_SINCE: [Version; 2] = [(6, 0, 0), (2024, 2, 0)];

/// Versions from this year on have the incremental compaction strategy; ScyllaDB Open Source never had it.
const FIRST_YEAR: u32 = 2000;

/// A setting of database nodes, the risk of other values, and its safe values.
pub(super) type Setting = (&'static str, Risk, &'static [&'static str]);

/// In Cassandra, `group` also acknowledges writes after they are on the disk.
const CASSANDRA_COMMITLOG_SYNC: Setting = ("commitlog_sync", Risk::CommitLogSync, &["batch", "group"]);
/// ScyllaDB treats every other value as `periodic`.
const SCYLLA_COMMITLOG_SYNC: Setting = ("commitlog_sync", Risk::CommitLogSync, &["batch"]);
/// Variants with other names than `v2` relax the guarantees.
const PAXOS_VARIANT: Setting = ("paxos_variant", Risk::PaxosVariant, &["v2"]);

/// The database system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Dialect {
    /// Apache Cassandra, with its version.
    Cassandra(String),
    /// ScyllaDB, with its version if our role may read it.
    Scylla(Option<String>),
}

impl Dialect {
    /// Whether to create keyspaces with tablets; `None` if the database has no tablets.
    pub(super) fn wants_tablets(&self) -> Option<bool> {
        match self {
            Self::Cassandra(_) => None,
            Self::Scylla(None) => Some(false),
            Self::Scylla(Some(version)) => has_tablets(version).then(|| is_safe(version)),
        }
    }

    /// The settings on which the durability of writes depends.
    pub(super) fn settings(&self) -> &'static [Setting] {
        match self {
            Self::Cassandra(_) => &[CASSANDRA_COMMITLOG_SYNC, PAXOS_VARIANT],
            Self::Scylla(_) => &[SCYLLA_COMMITLOG_SYNC],
        }
    }

    /// The table in which each node shows its own settings.
    pub(super) fn settings_table(&self) -> &'static str {
        match self {
            Self::Cassandra(_) => "system_views.settings",
            Self::Scylla(_) => "system.config",
        }
    }

    /// Checks that conditional writes are safe. `tablets`: the keyspace uses them.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] with instructions.
    pub(super) fn check(&self, keyspace: &str, tablets: bool) -> Result<(), StoreError> {
        match self {
            Self::Scylla(Some(version)) if tablets && numbers(version) < CONDITIONAL_TABLETS_SINCE => {
                Err(StoreError::Invalid(format!(
                    "keyspace {keyspace} uses tablets, on which ScyllaDB {version} has no conditional writes: use \
                     {SAFE_VERSIONS}, or make the keyspace WITH tablets = {{'enabled': false}}"
                )))
            }
            Self::Cassandra(version) if numbers(version).0 < 5 => {
                Err(StoreError::Invalid(format!("Cassandra {version} is too old: 5.0 or later is supported")))
            }
            Self::Scylla(_) | Self::Cassandra(_) => Ok(()),
        }
    }

    /// The version of ScyllaDB, if it is known to lose writes.
    pub(super) fn faulty_version(&self) -> Option<&str> {
        match self {
            Self::Scylla(Some(version)) if !is_safe(version) => Some(version),
            Self::Scylla(_) | Self::Cassandra(_) => None,
        }
    }

    /// Replaces the placeholders in the schema.
    pub(super) fn fill(&self, schema: &str) -> String {
        let (log, overwritten, small) = match self {
            // The unified strategy behaves like the tiered one for rows that are written once (T4), and like the
            // levelled one for rows that are overwritten (L10).
            Self::Cassandra(_) => (
                "{'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'T4'}",
                "{'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'L10'}",
                "{'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'T4'}",
            ),
            Self::Scylla(version)
                if version.as_deref().is_none_or(|version| numbers(version).0 < FIRST_YEAR) =>
            {
                (
                    "{'class': 'SizeTieredCompactionStrategy'}",
                    "{'class': 'LeveledCompactionStrategy'}",
                    "{'class': 'SizeTieredCompactionStrategy'}",
                )
            }
            Self::Scylla(_) => (
                "{'class': 'IncrementalCompactionStrategy'}",
                "{'class': 'LeveledCompactionStrategy'}",
                "{'class': 'IncrementalCompactionStrategy'}",
            ),
        };
        let option = |strategy: &str| format!("compaction = {strategy}");
        schema
            .replace("{log}", &option(log))
            .replace("{overwritten}", &option(overwritten))
            .replace("{small}", &option(small))
    }
}

fn has_tablets(version: &str) -> bool {
    let version = numbers(version);
    let [open_source, enterprise] = TABLETS_SINCE;
    version >= if version.0 < FIRST_YEAR { open_source } else { enterprise }
}

fn is_safe(version: &str) -> bool {
    let (version, [.., newest]) = (numbers(version), SAFE_SINCE);
    let of_branch = SAFE_SINCE.into_iter().find(|first| (first.0, first.1) == (version.0, version.1));
    version >= of_branch.unwrap_or(newest)
}

/// Missing numbers are 0.
fn numbers(version: &str) -> Version {
    let mut parts = version.split(|sign: char| !sign.is_ascii_digit()).map(|part| part.parse().unwrap_or(0));
    let mut next = || parts.next().unwrap_or(0);
    (next(), next(), next())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scylla(version: &str) -> Dialect {
        Dialect::Scylla(Some(version.to_owned()))
    }

    #[test]
    fn tablets_need_a_version_with_conditional_writes_on_them() {
        for version in ["2025.3.9", "6.2.1", "2024.2.0"] {
            let old = scylla(version);
            assert_eq!(old.wants_tablets(), Some(false));
            let told = old.check("rookery", true).unwrap_err().to_string();
            assert!(told.contains("tablets = {'enabled': false}"), "{told}");
            assert!(old.check("rookery", false).is_ok());
        }
    }

    #[test]
    fn versions_without_the_fixes_are_faulty_and_get_no_tablets_but_keep_theirs() {
        for version in ["2025.4.0-rc1", "2026.1.11", "2026.1.17", "2026.2.12", "2026.3.7", "2026.4.0"] {
            assert_eq!(scylla(version).faulty_version(), Some(version));
            assert_eq!(scylla(version).wants_tablets(), Some(false), "{version}");
            assert!(scylla(version).check("rookery", true).is_ok());
        }
        for version in ["2026.1.18-0.20261229.0f56d7c4fd", "2026.3.8", "2026.4.1", "2026.5.0", "2027.1.0"] {
            assert_eq!(scylla(version).faulty_version(), None);
            assert_eq!(scylla(version).wants_tablets(), Some(true), "{version}");
        }
    }

    #[test]
    fn cassandra_has_no_tablets_and_a_least_version() {
        assert_eq!(Dialect::Cassandra("5.0.5".to_owned()).wants_tablets(), None);
        assert!(Dialect::Cassandra("5.0.5".to_owned()).check("rookery", false).is_ok());
        assert!(Dialect::Cassandra("4.1.3".to_owned()).check("rookery", false).is_err());
    }

    #[test]
    fn versions_get_only_the_options_that_they_have() {
        for version in ["5.4.9", "2024.1.0"] {
            assert_eq!(scylla(version).wants_tablets(), None, "{version} has no tablets");
        }
        for (version, strategy) in [
            ("5.4.9", "SizeTiered"),
            ("6.2.1", "SizeTiered"),
            ("2024.1.0", "Incremental"),
            ("2025.1.0", "Incremental"),
        ] {
            assert!(scylla(version).fill("{log}").contains(strategy), "{version}");
        }
    }

    #[test]
    fn the_schema_has_no_placeholder_left() {
        let schema = include_str!("schema/1.cql");
        for dialect in [Dialect::Cassandra("5.0".to_owned()), scylla("2026.1.18"), Dialect::Scylla(None)] {
            let filled = dialect.fill(schema);
            assert!(!filled.contains("{log}") && !filled.contains("{small}") && !filled.contains("{over"));
        }
    }
}
