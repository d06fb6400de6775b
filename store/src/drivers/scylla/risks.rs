//! Properties of the database with which acknowledged writes can be lost. `rookery migrate` refuses to create or update a
//! keyspace on such a database. Servers always start, log an error and report it in their metrics.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
};

use futures_util::{StreamExt, stream};
use scylla::{
    client::session::Session,
    cluster::Node,
    policies::load_balancing::{NodeIdentifier, SingleTargetLoadBalancingPolicy},
    statement::{Consistency, unprepared::Statement},
};

use super::{
    Core, FAN_OUT, ScyllaOptions, ScyllaStore,
    data_centres::Placement,
    dialect::{Dialect, SAFE_VERSIONS},
    errors, response,
    session::read_first,
};
use crate::StoreError;

/// Database nodes that a message names; the others are counted.
const NAMED_NODES: usize = 5;

/// A way to lose acknowledged writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Risk {
    /// A node acknowledges writes before they are on its disk.
    CommitLogSync,
    /// Conditional writes are not safe while nodes join or leave.
    PaxosVariant,
    /// The keyspace bypasses the commit log.
    DurableWrites,
    /// Servers can write through several data centres, whose quorums don't overlap.
    DataCentres,
    /// This release of ScyllaDB has known faults.
    Version,
}

impl Risk {
    /// All risks.
    pub const ALL: [Self; 5] =
        [Self::CommitLogSync, Self::PaxosVariant, Self::DurableWrites, Self::DataCentres, Self::Version];

    /// The name in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::CommitLogSync => "commitlog_sync",
            Self::PaxosVariant => "paxos_variant",
            Self::DurableWrites => "durable_writes",
            Self::DataCentres => "data_centres",
            Self::Version => "version",
        }
    }

    /// What can be lost, and what to do.
    fn consequence(self, dialect: &Dialect) -> String {
        let text = match self {
            Self::Version => {
                return format!(
                    "it can lose conditional writes, and return stale rows. Update it to {SAFE_VERSIONS}"
                );
            }
            // Without its known faults, ScyllaDB syncs conditional writes in every mode. So the log survives, and records that the derived tables are
            // complete: nothing that they have lost is derived again.
            Self::CommitLogSync
                if matches!(dialect, Dialect::Scylla(Some(_))) && dialect.faulty_version().is_none() =>
            {
                "a power failure keeps the messages, but can lose the last seconds' changes of members, deletions, and the \
                 counters that detect repeats: removed members return, deleted messages are shown, and messages are stored \
                 twice. Set `commitlog_sync: batch`"
            }
            Self::CommitLogSync => {
                "a power failure loses the messages that were acknowledged in the last seconds. Set `commitlog_sync: batch`"
            }
            Self::PaxosVariant => {
                "two servers can write the same entry of a room while database nodes join or leave, and one of two \
                 acknowledged messages is lost. Set `paxos_variant: v2`"
            }
            Self::DurableWrites => {
                "a crash of database nodes loses acknowledged messages. Alter the keyspace WITH durable_writes = true"
            }
            Self::DataCentres => {
                "two servers can write the same entry of a room, and one of two acknowledged messages is lost. See \
                 \"Several data centres\" in docs/operate/databases.md"
            }
        };
        text.to_owned()
    }
}

/// The result of a check.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Findings {
    /// What was found, for each risk.
    pub(super) risks: BTreeMap<Risk, BTreeSet<String>>,
    /// Nodes whose settings could not be read, with the reason.
    pub(super) unread: BTreeSet<String>,
}

impl Findings {
    /// Checks a keyspace with this placement, and the settings of all nodes.
    pub(super) async fn collect(
        session: &Session,
        dialect: &Dialect,
        options: &ScyllaOptions,
        placement: &Placement,
    ) -> Result<Self, StoreError> {
        let mut findings = Self::default();
        let nodes = session.get_cluster_state().get_nodes_info().to_vec();
        findings.check_placement(placement, &nodes);
        match dialect.faulty_version() {
            Some(version) => findings.add(Risk::Version, format!("ScyllaDB has version {version}")),
            None if *dialect == Dialect::Scylla(None) => {
                findings
                    .unread
                    .insert("the version of all nodes: grant SELECT on system.versions".to_owned());
            }
            None => {}
        }
        if !has_durable_writes(session, &options.keyspace).await? {
            findings.add(
                Risk::DurableWrites,
                format!("keyspace {} has durable_writes = false", options.keyspace),
            );
        }
        let settings = stream::iter(nodes)
            .map(async |node| (node.address.to_string(), settings(session, dialect, node).await))
            .buffer_unordered(FAN_OUT);
        for (node, settings) in settings.collect::<Vec<_>>().await {
            match settings {
                Ok(settings) => findings.check_settings(dialect, &node, &settings),
                Err(error) => _ = findings.unread.insert(format!("{node}: {error}")),
            }
        }
        Ok(findings)
    }

    fn add(&mut self, risk: Risk, found: String) {
        self.risks.entry(risk).or_default().insert(found);
    }

    fn check_placement(&mut self, placement: &Placement, nodes: &[Arc<Node>]) {
        if placement.is_ambiguous() {
            let names = placement.data_centres.join(", ");
            self.add(
                Risk::DataCentres,
                format!("the keyspace has replicas in {names}, and no home data centre"),
            );
        }
        let centres: BTreeSet<&str> = nodes.iter().filter_map(|node| node.datacenter.as_deref()).collect();
        if placement.data_centres.is_empty() && centres.len() > 1 {
            let found = format!("the keyspace has replicas on any nodes, which are in {centres:?}");
            self.add(Risk::DataCentres, found);
        }
    }

    fn check_settings(&mut self, dialect: &Dialect, node: &str, settings: &BTreeMap<String, String>) {
        for (setting, risk, safe) in dialect.settings() {
            match settings.get(*setting) {
                None => _ = self.unread.insert(format!("{node}: {setting} is missing")),
                Some(value) if safe.contains(&value.as_str()) => {}
                Some(value) => self.add(*risk, format!("{setting} is {value} on {node}")),
            }
        }
    }

    /// A sentence for each risk.
    pub(super) fn sentences(&self, dialect: &Dialect) -> impl Iterator<Item = String> {
        self.risks.iter().map(|(risk, found)| format!("{}: {}", shortened(found), risk.consequence(dialect)))
    }

    /// The nodes whose settings could not be read; `None` if all could.
    pub(super) fn unread(&self) -> Option<String> {
        (!self.unread.is_empty()).then(|| shortened(&self.unread))
    }
}

fn shortened(found: &BTreeSet<String>) -> String {
    let named: Vec<&str> = found.iter().take(NAMED_NODES).map(String::as_str).collect();
    let rest = found.len().saturating_sub(NAMED_NODES);
    if rest == 0 { named.join(", ") } else { format!("{} and {rest} more", named.join(", ")) }
}

/// The settings of one node. These tables contain only what the node that answers knows of itself.
async fn settings(
    session: &Session,
    dialect: &Dialect,
    node: Arc<Node>,
) -> Result<BTreeMap<String, String>, StoreError> {
    let names: Vec<String> = dialect.settings().iter().map(|(name, ..)| format!("'{name}'")).collect();
    let table = dialect.settings_table();
    let mut query =
        Statement::new(format!("SELECT name, value FROM {table} WHERE name IN ({})", names.join(", ")));
    query.set_consistency(Consistency::One);
    let target = SingleTargetLoadBalancingPolicy::new(NodeIdentifier::Node(node), None);
    query.set_load_balancing_policy(Some(target));
    let found = session.query_unpaged(query, ()).await.map_err(|error| errors::of_read(&error))?;
    let rows: Vec<(String, Option<String>)> = response::rows(found)?;
    // ScyllaDB quotes texts.
    let text = |value: Option<String>| value.unwrap_or_default().trim_matches('"').to_owned();
    Ok(rows.into_iter().map(|(name, value)| (name, text(value))).collect())
}

/// Whether writes reach the commit log. True for a keyspace that does not exist yet, since that is the default.
async fn has_durable_writes(session: &Session, keyspace: &str) -> Result<bool, StoreError> {
    let query = "SELECT durable_writes FROM system_schema.keyspaces WHERE keyspace_name = ?";
    Ok(read_first(session, query, (keyspace,)).await?.is_none_or(|(durable,)| durable))
}

/// The findings of the last check.
#[derive(Debug, Default)]
pub(super) struct KnownRisks(Mutex<Findings>);

impl KnownRisks {
    /// Which of [`Risk::ALL`] there are.
    pub(super) fn present(&self) -> [bool; Risk::ALL.len()] {
        let findings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Risk::ALL.map(|risk| findings.risks.contains_key(&risk))
    }

    /// Replaces the findings, and logs them if they have changed.
    pub(super) fn update(&self, findings: Findings, dialect: &Dialect) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if *known == findings {
            return;
        }
        for sentence in findings.sentences(dialect) {
            tracing::error!("the database can lose acknowledged writes: {sentence}");
        }
        if let Some(nodes) = findings.unread() {
            tracing::warn!(nodes, "can't check whether the settings of these database nodes are safe");
        }
        *known = findings;
    }
}

impl ScyllaStore {
    /// Checks the keyspace and all database nodes again: they may have been restarted with other settings, or be new.
    /// [`super::ScyllaStats::risks`] has the result.
    ///
    /// # Errors
    /// When the database can't be asked. The last result stays.
    pub async fn check_risks(&self) -> Result<(), StoreError> {
        let Core { options, dialect, risks, .. } = &*self.core;
        let session = self.core.session();
        let placement = Placement::read(&session, options).await?.unwrap_or_default();
        let mut findings = Findings::collect(&session, dialect, options, &placement).await?;
        if let Err(error) = self.core.check_route(&placement) {
            findings.add(Risk::DataCentres, error.to_string());
        }
        risks.update(findings, dialect);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_databases_need_a_synced_commit_log_and_each_is_told_what_it_risks() {
        let sentences = |dialect: Dialect, mode: &str| {
            let mut findings = Findings::default();
            findings.check_settings(
                &dialect,
                "node",
                &[("commitlog_sync".to_owned(), mode.to_owned())].into(),
            );
            findings.sentences(&dialect).collect::<String>()
        };
        let (scylla, cassandra) =
            (Dialect::Scylla(Some("2026.1.18".to_owned())), Dialect::Cassandra("5.0.5".to_owned()));
        assert_eq!(sentences(scylla.clone(), "batch"), "");
        assert_eq!(sentences(cassandra.clone(), "group"), "");
        assert!(sentences(scylla.clone(), "group").contains("commitlog_sync: batch"));
        let told = sentences(scylla, "periodic");
        for said in ["keeps the messages", "members", "deletions", "stored twice", "commitlog_sync: batch"] {
            assert!(told.contains(said), "{said} is not in {told}");
        }
        assert!(sentences(cassandra, "periodic").contains("loses the messages"));
        assert!(
            sentences(Dialect::Scylla(Some("2026.1.11".to_owned())), "periodic")
                .contains("loses the messages")
        );
    }
}
