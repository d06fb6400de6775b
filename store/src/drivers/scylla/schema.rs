//! The tables. Only `rookery migrate` changes them; servers check that they are complete.
//!
//! A migration adds tables and columns, which the previous release ignores, and counts these additions in a row of their own. It leaves
//! the schema version, which the finalisation of the update raises. A release refuses a higher version than its own.
//!
//! Servers open a keyspace only if it has at least the version of the previous release. A migration raises a lower version to that one
//! while no server runs, which locks the older releases out.

use std::time::Duration;

use futures_util::StreamExt;
use scylla::{
    client::session::Session, errors::ExecutionError, statement::unprepared::Statement, value::Row,
};
use tokio::time::Instant;

use super::{
    Findings, ScyllaOptions,
    data_centres::{self, Placement},
    dialect::Dialect,
    errors::{self, Effect},
    names::display_name_slot,
    options::Replication,
    session::{Profiles, has_keyspace, has_table, read_first, uses_tablets},
    usage::is_in_use,
};
use crate::{
    StoreError, backoff::Backoff, rules::people::search::display_name_keys, traits::updates::Release,
};

/// The tables of the first release. They must never change.
const FIRST_TABLES: &str = include_str!("schema/1.cql");

/// The schema version of a new keyspace, and of one whose update to this release is finalised.
pub const VERSION: u32 = version_of(Release::CURRENT);
/// The lowest schema version that servers accept.
const MIN_VERSION: u32 = version_of(Release::PREVIOUS);

/// The schema version once the update to this release is finalised. The releases before 0.3.0 all have version 1.
const fn version_of(release: Release) -> u32 {
    match release {
        Release::V0_3 => 2,
        Release::V0_4 => 3,
        Release::V0_5 => 4,
    }
}

/// Number of additions: tables, columns and rows that earlier releases ignore. 1: the home data centre; 2: the display names
/// of accounts, by which people are found; 3 to 16: [`ADDED_TABLES`] and [`ADDED_COLUMNS`].
const ADDITIONS: u32 = 16;
const ADDED_TABLES: &str = include_str!("schema/additions.cql");
/// Table, column and type.
const ADDED_COLUMNS: &[(&str, &str, &str)] = &[
    ("room_log", "messages", "bigint"),
    ("room_log", "room_mentions", "bigint"),
    ("account", "avatar", "blob"),
    ("room", "avatar", "blob"),
    ("room", "encryption", "text"),
    ("member", "locked_by", "text"),
    ("schema_version", "pending_update", "text"),
    ("schema_version", "incarnation_offset", "bigint"),
    ("schema_lock", "version", "int"),
    ("account", "kind", "text"),
    ("account", "state", "text"),
    ("account", "protected", "boolean"),
    ("room", "archived", "boolean"),
    ("room", "permissions", "text"),
    ("mention", "own_mentions_room", "boolean"),
    ("room_head", "expired", "bigint"),
    ("room_log", "keeps_mark", "boolean"),
];

/// The rows of `schema_version`.
const VERSION_SLOT: u32 = 0;
const ADDITIONS_SLOT: u32 = 1;

/// After this time, the lock of a migration that was killed expires.
const LOCK_SECONDS: u32 = 120;

/// The lock is renewed after so many accounts, which take some seconds.
const RENEW_AFTER: u64 = 1_000;

/// How long a request without a response is repeated. It is shorter than the lifetime of the lock.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// Time limit for one schema change on all nodes.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MigrationReport {
    /// The version before; 0 for an empty keyspace.
    pub from: u32,
    /// The version after.
    pub to: u32,
}

/// A keyspace and the session to change it with.
pub(super) struct Schema<'a> {
    pub(super) session: &'a Session,
    pub(super) profiles: &'a Profiles,
    pub(super) options: &'a ScyllaOptions,
    pub(super) dialect: &'a Dialect,
}

impl Schema<'_> {
    /// Checks the tables' version, and that conditional writes are safe in the keyspace. Returns the version.
    pub(super) async fn check(&self) -> Result<u32, StoreError> {
        let known = VERSION;
        let version = match self.version(VERSION_SLOT).await? {
            found if found > known => return Err(StoreError::NewerSchema { found, known }),
            found @ 0 => return Err(StoreError::OlderSchema { found, known }),
            found if found < MIN_VERSION => return Err(StoreError::OutdatedKeyspace),
            found => found,
        };
        if self.version(ADDITIONS_SLOT).await? < ADDITIONS {
            return Err(StoreError::MissingTables);
        }
        self.check_version().await?;
        Ok(version)
    }

    /// Checks that the database's version supports the keyspace at all.
    async fn check_version(&self) -> Result<(), StoreError> {
        let keyspace = &self.options.keyspace;
        let tablets = uses_tablets(self.session, keyspace).await?;
        self.dialect.check(keyspace, tablets)
    }

    /// Migrates the keyspace, and creates it if it does not exist. `nonce` is random; `progress` receives a line per
    /// step.
    pub(super) async fn migrate(
        &self,
        placement: &Placement,
        nonce: u128,
        progress: &mut (dyn FnMut(&str) + Send),
    ) -> Result<MigrationReport, StoreError> {
        let keyspace = &self.options.keyspace;
        let from = self.version(VERSION_SLOT).await?;
        if from > VERSION {
            return Err(StoreError::NewerSchema { found: from, known: VERSION });
        }
        let is_outdated = (1..MIN_VERSION).contains(&from);
        if is_outdated {
            self.check_lock_out().await?;
        }
        self.check_version().await?;
        let is_migrated = self.version(ADDITIONS_SLOT).await? >= ADDITIONS;
        self.check_risks(placement, from == 0, is_migrated, progress).await?;
        let home = placement.next_home(self.options, from == 0)?;
        let report = MigrationReport { from, to: if from == 0 { VERSION } else { from.max(MIN_VERSION) } };
        if from == report.to && home.is_none() && is_migrated {
            return Ok(report);
        }
        // Even with `IF NOT EXISTS`, the statement needs the right to create keyspaces.
        if !has_keyspace(self.session, keyspace).await? {
            progress(&format!("creating keyspace {keyspace}"));
            if self.least_copies() == 1 {
                progress("warning: with one replica, a lost disk is lost history");
            }
            self.change(&self.create_keyspace()).await?;
        }
        for table in [
            "schema_version (slot int PRIMARY KEY, version int)",
            "schema_lock (slot int PRIMARY KEY, holder blob)",
            data_centres::TABLE,
        ] {
            self.change(&format!("CREATE TABLE IF NOT EXISTS {keyspace}.{table}")).await?;
        }
        self.lock(nonce).await?;
        let done = async {
            if let Some(home) = home {
                self.change_home(placement, &home, from == 0, progress).await?;
            }
            self.steps(nonce, progress).await?;
            if is_outdated {
                self.lock_out(from, progress).await?;
            }
            Ok(())
        };
        let done = done.await;
        self.unlock(nonce).await?;
        done.map(|()| report)
    }

    /// Checks that the releases before the previous one may be locked out now.
    async fn check_lock_out(&self) -> Result<(), StoreError> {
        if !self.options.migration.lock_out_old_releases {
            return Err(StoreError::OutdatedKeyspace);
        }
        let keyspace = &self.options.keyspace;
        if repeat(|| is_in_use(self.session, self.profiles, keyspace)).await? {
            return Err(StoreError::InUse(format!(
                "servers renew their lease on keyspace {keyspace}, and {}",
                StoreError::OutdatedKeyspace
            )));
        }
        Ok(())
    }

    /// Finalises the update to the previous release, whose tables exist by now. What was recorded about that update goes with it.
    async fn lock_out(&self, from: u32, progress: &mut (dyn FnMut(&str) + Send)) -> Result<(), StoreError> {
        // A server may have started while the tables were added.
        self.check_lock_out().await?;
        let keyspace = &self.options.keyspace;
        self.cas(&format!(
            "UPDATE {keyspace}.schema_version SET version = {MIN_VERSION}, pending_update = null \
             WHERE slot = {VERSION_SLOT} IF version = {from}"
        ))
        .await?;
        progress(&format!("releases before {} can no longer start with this keyspace", Release::PREVIOUS));
        Ok(())
    }

    /// Refuses to create or update a keyspace on a database that can lose acknowledged writes, unless the operator accepts that. A
    /// keyspace that `is_migrated` only gets warnings, because some installations run the migration before each start.
    async fn check_risks(
        &self,
        placement: &Placement,
        is_new: bool,
        is_migrated: bool,
        progress: &mut (dyn FnMut(&str) + Send),
    ) -> Result<(), StoreError> {
        let gets_home = is_new || self.options.migration.home_data_centre.is_some();
        let home = placement.home.clone().or_else(|| gets_home.then(|| (0, String::new())));
        let placement = Placement { home, ..placement.clone() };
        let findings = Findings::collect(self.session, self.dialect, self.options, &placement).await?;
        if let Some(nodes) = findings.unread() {
            progress(&format!("warning: can't check whether the settings of these nodes are safe: {nodes}"));
        }
        let risks: Vec<String> = findings.sentences(self.dialect).collect();
        if !is_migrated && !risks.is_empty() && !self.options.migration.accept_risks {
            return Err(StoreError::Invalid(format!(
                "the database can lose acknowledged writes.\n{}\nNothing was changed. To go on anyway, repeat the command \
                 with --accept-risks",
                risks.join("\n")
            )));
        }
        for risk in risks {
            progress(&format!("warning: the database can lose acknowledged writes: {risk}"));
        }
        Ok(())
    }

    /// Records the home data centre. While servers use another one, that is refused.
    async fn change_home(
        &self,
        placement: &Placement,
        home: &str,
        is_new: bool,
        progress: &mut (dyn FnMut(&str) + Send),
    ) -> Result<(), StoreError> {
        let needs_stop = match &placement.home {
            Some((_, recorded)) => recorded != home,
            // With a single data centre, servers use it without a record, too.
            None => !is_new && placement.is_ambiguous() && !self.options.migration.while_running,
        };
        if needs_stop {
            placement.check_unused(self.session, self.options).await?;
        }
        placement.record(self.session, self.options, home).await?;
        if needs_stop {
            // A server may have started between the check and the record.
            placement.check_unused(self.session, self.options).await?;
        }
        progress(&format!("the home data centre is {home}: all servers send their requests there"));
        Ok(())
    }

    async fn steps(&self, nonce: u128, progress: &mut (dyn FnMut(&str) + Send)) -> Result<(), StoreError> {
        // Read again with the lock: another migration may have finished meanwhile.
        if repeat(|| self.version(VERSION_SLOT)).await? == 0 {
            let statements: Vec<String> = statements(&self.dialect.fill(FIRST_TABLES)).collect();
            for (done, statement) in statements.iter().enumerate() {
                progress(&format!("version {VERSION}: {} of {}", done + 1, statements.len()));
                self.renew(nonce).await?;
                self.change(&in_keyspace(statement, &self.options.keyspace)).await?;
            }
            self.set_version(VERSION_SLOT, 0, VERSION).await?;
        }
        let from = repeat(|| self.version(ADDITIONS_SLOT)).await?;
        if from >= ADDITIONS {
            return Ok(());
        }
        self.add_tables(nonce, progress).await?;
        if from < 2 {
            self.add_display_names(nonce, progress).await?;
        }
        self.set_version(ADDITIONS_SLOT, from, ADDITIONS).await
    }

    async fn add_tables(
        &self,
        nonce: u128,
        progress: &mut (dyn FnMut(&str) + Send),
    ) -> Result<(), StoreError> {
        let keyspace = &self.options.keyspace;
        progress("adding tables and columns");
        for statement in statements(&self.dialect.fill(ADDED_TABLES)) {
            self.renew(nonce).await?;
            self.change(&in_keyspace(&statement, keyspace)).await?;
        }
        for (table, column, of_type) in ADDED_COLUMNS {
            self.renew(nonce).await?;
            repeat(|| self.try_add_column(table, column, of_type)).await?;
        }
        Ok(())
    }

    async fn try_add_column(&self, table: &str, column: &str, of_type: &str) -> Result<(), StoreError> {
        if self.has_column(table, column).await? {
            return Ok(());
        }
        self.try_change(&format!("ALTER TABLE {}.{table} ADD {column} {of_type}", self.options.keyspace))
            .await
    }

    async fn has_column(&self, table: &str, column: &str) -> Result<bool, StoreError> {
        let query = "SELECT type FROM system_schema.columns WHERE keyspace_name = ? AND table_name = ? AND column_name = ?";
        let values = (&self.options.keyspace, table, column);
        Ok(read_first::<Row>(self.session, query, values).await?.is_some())
    }

    /// Lets people be found whose accounts release `d61934f` has created.
    async fn add_display_names(
        &self,
        nonce: u128,
        progress: &mut (dyn FnMut(&str) + Send),
    ) -> Result<(), StoreError> {
        let keyspace = &self.options.keyspace;
        let unavailable = |error: &dyn std::fmt::Display| StoreError::Unavailable(error.to_string());
        let insert = format!("INSERT INTO {keyspace}.account_name (slot, name_key, user) VALUES (?, ?, ?)");
        let mut insert = self.session.prepare(insert).await.map_err(|error| unavailable(&error))?;
        insert.set_execution_profile_handle(Some(self.profiles.upsert.clone()));
        let mut accounts =
            Statement::new(format!("SELECT user, name, display_name, ready FROM {keyspace}.account"));
        accounts.set_execution_profile_handle(Some(self.profiles.read.clone()));
        let accounts = self.session.query_iter(accounts, ()).await.map_err(|error| unavailable(&error))?;
        let mut accounts = accounts
            .rows_stream::<(Vec<u8>, Option<String>, Option<String>, Option<bool>)>()
            .map_err(errors::corrupt)?;
        let mut count = 0_u64;
        while let Some(account) = accounts.next().await {
            let account = account.map_err(|error| unavailable(&error))?;
            let (user, Some(name), Some(display_name), Some(true)) = account else { continue };
            for key in display_name_keys(&display_name, &name) {
                let values = (display_name_slot(&key), key, &user);
                let done = self.session.execute_unpaged(&insert, values).await;
                done.map_err(|error| errors::of_write(&error))?;
            }
            count += 1;
            if count.is_multiple_of(RENEW_AFTER) {
                progress(&format!("people can be found by their display name: {count} accounts"));
                self.renew(nonce).await?;
            }
        }
        Ok(())
    }

    async fn set_version(&self, slot: u32, from: u32, to: u32) -> Result<(), StoreError> {
        let keyspace = &self.options.keyspace;
        let from = if from == 0 { "null".to_owned() } else { from.to_string() };
        let update = format!(
            "UPDATE {keyspace}.schema_version SET version = {to} WHERE slot = {slot} IF version = {from}"
        );
        self.cas(&update).await.map(|_| ())
    }

    /// The version of the tables, or the number of additions; 0 without any.
    async fn version(&self, slot: u32) -> Result<u32, StoreError> {
        let keyspace = &self.options.keyspace;
        if !has_table(self.session, keyspace, "schema_version").await? {
            return Ok(0);
        }
        let mut query =
            Statement::new(format!("SELECT version FROM {keyspace}.schema_version WHERE slot = {slot}"));
        query.set_execution_profile_handle(Some(self.profiles.serial.clone()));
        let row: Option<(Option<i32>,)> = read_first(self.session, query, ()).await?;
        Ok(row.and_then(|(version,)| version).map_or(0, i32::cast_unsigned))
    }

    /// The smallest number of replicas that a new keyspace has in a data centre.
    fn least_copies(&self) -> u32 {
        self.options.replication.least_copies(self.session.get_cluster_state().get_nodes_info().len())
    }

    fn create_keyspace(&self) -> String {
        let replication = match &self.options.replication {
            Replication::Automatic | Replication::Simple(_) => {
                format!("'class': 'SimpleStrategy', 'replication_factor': {}", self.least_copies())
            }
            Replication::Network(centres) => {
                let centres: Vec<_> =
                    centres.iter().map(|(name, copies)| format!(", '{name}': {copies}")).collect();
                format!("'class': 'NetworkTopologyStrategy'{}", centres.concat())
            }
        };
        let tablets = match (self.dialect.wants_tablets(), &self.options.replication) {
            (None, _) => "",
            // ScyllaDB supports tablets only with `NetworkTopologyStrategy`.
            (Some(true), Replication::Network(_)) => " AND tablets = {'enabled': true}",
            (Some(_), _) => " AND tablets = {'enabled': false}",
        };
        format!(
            "CREATE KEYSPACE IF NOT EXISTS {} WITH replication = {{{replication}}}{tablets}",
            self.options.keyspace
        )
    }

    async fn lock(&self, nonce: u128) -> Result<(), StoreError> {
        let keyspace = &self.options.keyspace;
        let taken = self
            .cas(&format!(
                "INSERT INTO {keyspace}.schema_lock (slot, holder) VALUES (0, {}) IF NOT EXISTS USING TTL {LOCK_SECONDS}",
                literal(nonce)
            ))
            .await?;
        // An earlier attempt without a response may have acquired the lock.
        if taken || self.holds(nonce).await? {
            return Ok(());
        }
        Err(StoreError::InUse(format!(
            "another migration of keyspace {keyspace} is running; the lock of a crashed one expires after {LOCK_SECONDS} s"
        )))
    }

    async fn renew(&self, nonce: u128) -> Result<(), StoreError> {
        let lost = || StoreError::InUse("the migration has lost its lock".to_owned());
        self.holds(nonce).await?.then_some(()).ok_or_else(lost)
    }

    /// Whether we hold the lock. Also renews it.
    async fn holds(&self, nonce: u128) -> Result<bool, StoreError> {
        let (keyspace, holder) = (&self.options.keyspace, literal(nonce));
        self.cas(&format!(
            "UPDATE {keyspace}.schema_lock USING TTL {LOCK_SECONDS} SET holder = {holder} WHERE slot = 0 IF holder = {holder}"
        ))
        .await
    }

    async fn unlock(&self, nonce: u128) -> Result<(), StoreError> {
        let keyspace = &self.options.keyspace;
        self.cas(&format!("DELETE FROM {keyspace}.schema_lock WHERE slot = 0 IF holder = {}", literal(nonce)))
            .await
            .map(|_| ())
    }

    /// Runs a change of the schema that can be repeated.
    async fn change(&self, statement: &str) -> Result<(), StoreError> {
        repeat(|| self.try_change(statement)).await
    }

    async fn try_change(&self, statement: &str) -> Result<(), StoreError> {
        let mut statement = Statement::new(statement);
        statement.set_request_timeout(Some(CHANGE_TIMEOUT));
        let done = self.session.query_unpaged(statement, ()).await;
        done.map(drop).map_err(|error| failure(&error))
    }

    /// Runs a conditional write that can be repeated. Returns whether the condition was met in the last attempt.
    async fn cas(&self, statement: &str) -> Result<bool, StoreError> {
        repeat(|| self.try_cas(statement)).await
    }

    async fn try_cas(&self, statement: &str) -> Result<bool, StoreError> {
        let mut statement = Statement::new(statement);
        statement.set_execution_profile_handle(Some(self.profiles.conditional.clone()));
        let done = self.session.query_unpaged(statement, ()).await.map_err(|error| failure(&error))?;
        super::response::is_applied(done)
    }
}

/// Converts the error of a request so that [`repeat`] gives up at once if the database rejects the statement.
fn failure(error: &ExecutionError) -> StoreError {
    match errors::effect(error) {
        Effect::Never => StoreError::Invalid(error.to_string()),
        Effect::None | Effect::Unknown => StoreError::Unavailable(error.to_string()),
    }
}

/// Repeats a request while it gets no response: a database that is busy with new tables may miss a keepalive and lose its connection.
async fn repeat<T, F: Future<Output = Result<T, StoreError>>>(
    request: impl Fn() -> F,
) -> Result<T, StoreError> {
    let (mut backoff, deadline) = (Backoff::new(0), Instant::now() + RETRY_TIMEOUT);
    loop {
        match request().await {
            Err(StoreError::Unknown(_) | StoreError::Unavailable(_)) if Instant::now() < deadline => {}
            outcome => return outcome,
        }
        backoff.wait().await;
    }
}

/// The statements of a migration without comments.
fn statements(step: &str) -> impl Iterator<Item = String> {
    let lines = step.lines().filter(|line| !line.trim_start().starts_with("--"));
    let text = lines.collect::<Vec<_>>().join("\n");
    let statements: Vec<String> =
        text.split(';').map(|statement| statement.trim().to_owned()).filter(|one| !one.is_empty()).collect();
    statements.into_iter()
}

/// Adds the keyspace to a statement's table name.
fn in_keyspace(statement: &str, keyspace: &str) -> String {
    let table = "CREATE TABLE IF NOT EXISTS ";
    statement.replace(table, &format!("{table}{keyspace}."))
}

fn literal(nonce: u128) -> String {
    format!("0x{nonce:032x}")
}
