//! The home data centre of a keyspace.
//!
//! A conditional write is decided by a quorum of one data centre. Quorums of two data centres don't overlap: owners that
//! write through different ones would both append the same sequence number, and reads of one would miss what the other
//! has written. So all servers send all requests to the home, wherever they are. The other data centres hold copies.
//!
//! ```text
//!   home recorded ──────────────────────────────▶ the home
//!   not recorded, one data centre has replicas ─▶ that one
//!   not recorded, several ──────────────────────▶ `local_data_centre`. Not safe
//!   replicas on any nodes ──────────────────────▶ any node, or `local_data_centre`
//! ```
//!
//! `rookery migrate` records the home, in every data centre, so that a server can read it from any of them.

use std::collections::BTreeMap;

use scylla::{
    client::session::Session,
    statement::{Consistency, unprepared::Statement},
    value::Row,
};

use super::{
    LEASE_DURATION, LEASE_SLOT, Replication, ScyllaOptions, errors, response,
    session::{Profiles, has_table, read_first},
};
use crate::StoreError;

/// The table of the home. The newest change counts.
pub(super) const TABLE: &str = "home_data_centre (slot int, change int, data_centre text, PRIMARY KEY (slot, change)) \
                                WITH CLUSTERING ORDER BY (change DESC)";

/// Where a keyspace has replicas, and its home.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Placement {
    /// The data centres with replicas. Empty if the database places replicas regardless of data centres.
    pub(super) data_centres: Vec<String>,
    /// The recorded home, and the number of its last change.
    pub(super) home: Option<(i32, String)>,
}

impl Placement {
    /// The placement of a keyspace that is created with these options.
    pub(super) fn planned(options: &ScyllaOptions) -> Self {
        Self { data_centres: names(&options.replication).cloned().collect(), home: None }
    }

    /// Reads the placement; `None` if the keyspace does not exist.
    pub(super) async fn read(session: &Session, options: &ScyllaOptions) -> Result<Option<Self>, StoreError> {
        let query = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?";
        let found = read_first(session, query, (&options.keyspace,)).await?;
        let Some((replication,)) = found else { return Ok(None) };
        let mut placement = Self { data_centres: data_centres(replication), home: None };
        placement.home = placement.read_home(session, options).await?;
        Ok(Some(placement))
    }

    /// The recorded home, from the first data centre that answers. Each has it, because it is written to a quorum of all.
    async fn read_home(
        &self,
        session: &Session,
        options: &ScyllaOptions,
    ) -> Result<Option<(i32, String)>, StoreError> {
        let keyspace = &options.keyspace;
        let mut outcome = Ok(None);
        if !has_table(session, keyspace, "home_data_centre").await? {
            return outcome;
        }
        for data_centre in &self.data_centres {
            let query =
                format!("SELECT change, data_centre FROM {keyspace}.home_data_centre WHERE slot = 0 LIMIT 1");
            let mut query = Statement::new(query);
            query.set_execution_profile_handle(Some(Profiles::new(options, Some(data_centre)).read));
            match session.query_unpaged(query, ()).await {
                Ok(found) => return response::first(found),
                Err(error) => outcome = Err(errors::of_read(&error)),
            }
        }
        outcome
    }

    /// Whether servers can write through different data centres.
    pub(super) fn is_ambiguous(&self) -> bool {
        self.home.is_none() && self.data_centres.len() > 1
    }

    /// The data centre that requests go to; `None` for any node.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] if the home has no replicas any more.
    pub(super) fn route(&self, options: &ScyllaOptions) -> Result<Option<String>, StoreError> {
        match &self.home {
            Some((_, home)) if !self.data_centres.contains(home) => Err(StoreError::Invalid(format!(
                "keyspace {} has no replicas in its home data centre {home}, only in {}: add some, or change the home \
                 with `rookery migrate --home-data-centre`",
                options.keyspace,
                self.data_centres.join(", ")
            ))),
            Some((_, home)) => Ok(Some(home.clone())),
            None if self.data_centres.is_empty() => Ok(options.local_data_centre.clone()),
            None => Ok(self.default_home(options)),
        }
    }

    /// The data centre that holds the lock for migrations: the home. If it has no replicas any more, the new one.
    pub(super) fn route_of_migration(&self, options: &ScyllaOptions) -> Option<String> {
        let chosen = || options.migration.home_data_centre.clone();
        self.route(options).unwrap_or_else(|_| chosen().or_else(|| self.default_home(options)))
    }

    /// The home without a record or a choice: the local data centre, or else the first one of `replication`.
    fn default_home(&self, options: &ScyllaOptions) -> Option<String> {
        let mut preferred = options.local_data_centre.iter().chain(names(&options.replication));
        let preferred = preferred.find(|name| self.data_centres.contains(name));
        preferred.or(self.data_centres.first()).cloned()
    }

    /// The home that a migration has to record; `None` if there is nothing to record. `is_new`: no server has used the
    /// keyspace.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] if the chosen data centre has no replicas.
    pub(super) fn next_home(
        &self,
        options: &ScyllaOptions,
        is_new: bool,
    ) -> Result<Option<String>, StoreError> {
        match &options.migration.home_data_centre {
            Some(chosen) if !self.data_centres.contains(chosen) => Err(StoreError::Invalid(format!(
                "data centre {chosen:?} can't be the home: keyspace {} has replicas by data centre in {:?}",
                options.keyspace, self.data_centres
            ))),
            // Also if it is the home already: an earlier attempt may not have reached every data centre.
            Some(chosen) => Ok(Some(chosen.clone())),
            // Where servers write through several data centres already, only an operator can tell which is safe.
            None if self.home.is_some() || (self.is_ambiguous() && !is_new) => Ok(None),
            None => Ok(self.default_home(options)),
        }
    }

    /// Records a home in every data centre. The caller holds the lock for migrations.
    pub(super) async fn record(
        &self,
        session: &Session,
        options: &ScyllaOptions,
        home: &str,
    ) -> Result<(), StoreError> {
        let change = match &self.home {
            None => 0,
            Some((change, recorded)) => change + i32::from(recorded != home),
        };
        let insert = format!(
            "INSERT INTO {}.home_data_centre (slot, change, data_centre) VALUES (0, ?, ?)",
            options.keyspace
        );
        let mut insert = Statement::new(insert);
        insert.set_consistency(Consistency::EachQuorum);
        insert.set_is_idempotent(true);
        let done = session.query_unpaged(insert, (change, home)).await;
        done.map(|_| ()).map_err(|error| {
            StoreError::Unavailable(format!(
                "the home data centre could not be recorded in every data centre. Start no server before this command \
                 succeeds: {error}"
            ))
        })
    }

    /// Checks in every data centre that no cluster holds a lease on the keyspace.
    ///
    /// # Errors
    /// [`StoreError::InUse`] if one does.
    pub(super) async fn check_unused(
        &self,
        session: &Session,
        options: &ScyllaOptions,
    ) -> Result<(), StoreError> {
        for data_centre in &self.data_centres {
            let query =
                format!("SELECT holder FROM {}.schema_lock WHERE slot = {}", options.keyspace, LEASE_SLOT);
            let mut query = Statement::new(query);
            query.set_execution_profile_handle(Some(Profiles::new(options, Some(data_centre)).read));
            if read_first::<Row>(session, query, ()).await?.is_some() {
                return Err(StoreError::InUse(format!(
                    "servers use keyspace {}, and would go on with another home data centre. Stop all of them, wait \
                     {} s and try again",
                    options.keyspace,
                    LEASE_DURATION.as_secs()
                )));
            }
        }
        Ok(())
    }
}

fn names(replication: &Replication) -> impl Iterator<Item = &String> {
    let centres = match replication {
        Replication::Automatic | Replication::Simple(_) => &[][..],
        Replication::Network(centres) => centres,
    };
    centres.iter().map(|(name, _)| name)
}

/// The data centres in the replication options of a keyspace.
fn data_centres(replication: BTreeMap<String, String>) -> Vec<String> {
    let is_by_centre =
        replication.get("class").is_some_and(|class| class.ends_with("NetworkTopologyStrategy"));
    let has_replicas = |(name, copies): &(String, String)| name != "class" && copies != "0";
    let centres = replication.into_iter().filter(|entry| is_by_centre && has_replicas(entry));
    centres.map(|(name, _)| name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(data_centres: &[&str], home: Option<&str>) -> Placement {
        let data_centres = data_centres.iter().map(|name| (*name).to_owned()).collect();
        Placement { data_centres, home: home.map(|home| (0, home.to_owned())) }
    }

    fn options(local: Option<&str>, chosen: Option<&str>) -> ScyllaOptions {
        let mut options = ScyllaOptions {
            replication: Replication::Network(vec![("west".to_owned(), 3), ("east".to_owned(), 3)]),
            local_data_centre: local.map(str::to_owned),
            ..ScyllaOptions::default()
        };
        options.migration.home_data_centre = chosen.map(str::to_owned);
        options
    }

    #[test]
    fn requests_go_to_the_home_from_everywhere() {
        let placement = placed(&["east", "west"], Some("east"));
        for local in [None, Some("east"), Some("west")] {
            assert_eq!(placement.route(&options(local, None)), Ok(Some("east".to_owned())));
        }
        let gone = placed(&["west"], Some("east")).route(&options(None, None)).unwrap_err().to_string();
        assert!(gone.contains("--home-data-centre"), "{gone}");
    }

    #[test]
    fn without_a_home_requests_go_where_servers_of_the_first_release_send_them() {
        let both = placed(&["east", "west"], None);
        assert_eq!(both.route(&options(Some("east"), None)), Ok(Some("east".to_owned())));
        assert_eq!(
            both.route(&options(None, None)),
            Ok(Some("west".to_owned())),
            "the first of `replication`"
        );
        assert!(both.is_ambiguous());
        let one = placed(&["north"], None);
        assert_eq!(one.route(&options(None, None)), Ok(Some("north".to_owned())));
        let anywhere = placed(&[], None);
        assert_eq!(anywhere.route(&options(None, None)), Ok(None));
        assert_eq!(anywhere.route(&options(Some("east"), None)), Ok(Some("east".to_owned())));
        assert!(!one.is_ambiguous() && !anywhere.is_ambiguous());
    }

    #[test]
    fn a_home_is_recorded_unless_servers_may_use_several_data_centres() {
        let (both, one) = (placed(&["east", "west"], None), placed(&["east"], None));
        let next = |placement: &Placement, chosen, is_new| {
            placement.next_home(&options(None, chosen), is_new).unwrap()
        };
        assert_eq!(next(&both, None, true).as_deref(), Some("west"));
        assert_eq!(next(&both, None, false), None);
        assert_eq!(next(&both, Some("east"), false).as_deref(), Some("east"));
        assert_eq!(next(&one, None, false).as_deref(), Some("east"));
        assert_eq!(next(&placed(&[], None), None, true), None);
        let recorded = placed(&["east", "west"], Some("east"));
        assert_eq!(next(&recorded, None, false), None);
        assert_eq!(next(&recorded, Some("west"), false).as_deref(), Some("west"));
        assert!(one.next_home(&options(None, Some("west")), false).is_err());
    }

    #[test]
    fn data_centres_with_replicas_are_read_from_the_keyspace() {
        let centres = |replication: &[(&str, &str)]| {
            let replication = replication.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            data_centres(replication.collect())
        };
        let network = ("class", "org.apache.cassandra.locator.NetworkTopologyStrategy");
        assert_eq!(centres(&[network, ("west", "3"), ("east", "3"), ("south", "0")]), ["east", "west"]);
        let simple = ("class", "org.apache.cassandra.locator.SimpleStrategy");
        assert!(centres(&[simple, ("replication_factor", "3")]).is_empty());
    }
}
