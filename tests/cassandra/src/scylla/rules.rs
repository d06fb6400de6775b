//! Statements that Cassandra accepts and ScyllaDB refuses. Each rule names its source in the repository `scylladb/scylladb`, as
//! of version 2026.2 with the default settings.

use std::time::Duration;

use super::{
    statement::Statement,
    wire::{Reader, Value},
};

/// Error codes.
const SERVER_ERROR: i32 = 0x0000;
const SYNTAX_ERROR: i32 = 0x2000;
const UNAUTHORIZED: i32 = 0x2100;
const INVALID: i32 = 0x2200;
const CONFIGURATION_ERROR: i32 = 0x2300;

/// An error of ScyllaDB.
#[derive(Debug)]
pub(super) struct Refusal {
    pub(super) code: i32,
    pub(super) message: String,
}

type Outcome = Result<(), Refusal>;

fn refuse_if(is_broken: bool, code: i32, message: impl FnOnce() -> String) -> Outcome {
    if is_broken { Err(Refusal { code, message: message() }) } else { Ok(()) }
}

/// Applies all rules for requests. `now` is the time since 1970; `grants` is `None` for a superuser.
pub(super) fn check(
    statement: &Statement,
    values: &[Value<'_>],
    grants: Option<&[String]>,
    now: Duration,
) -> Outcome {
    system_tables(statement)?;
    schema_changes(statement)?;
    grants.map_or(Ok(()), |grants| permissions(statement, grants))?;
    timestamps(statement, values, now)?;
    lists(statement, values)?;
    blob_literals(statement)?;
    scans_with_functions(statement)?;
    partition_keys(statement, values)
}

/// The values of the markers with such a name.
fn bound<'a>(
    statement: &'a Statement,
    values: &'a [Value<'a>],
    has_name: fn(&str) -> bool,
) -> impl Iterator<Item = &'a [u8]> {
    let pairs = statement.markers.iter().zip(values);
    pairs.filter(move |(marker, _)| has_name(&marker.name)).filter_map(|(_, value)| *value)
}

/// `cql3/util.cc`: `validate_timestamp`.
fn timestamps(statement: &Statement, values: &[Value<'_>], now: Duration) -> Outcome {
    let latest = (now + Duration::from_secs(3 * 24 * 60 * 60)).as_micros();
    let literal = statement.word_after(" TIMESTAMP ").and_then(|word| word.parse().ok());
    let bound = bound(statement, values, |name| name == "[timestamp]");
    let mut all = bound.filter_map(|bytes| bytes.try_into().ok().map(i64::from_be_bytes)).chain(literal);
    let is_late = all.any(|timestamp| u128::try_from(timestamp).is_ok_and(|micros| micros > latest));
    refuse_if(is_late, INVALID, || "the timestamp is more than 3 days into the future".to_owned())
}

/// `db/config.cc`: `max_partition_key_restrictions_per_query` and `max_clustering_key_restrictions_per_query`.
/// `cql3/restrictions/statement_restrictions.cc` applies them to the product of all lists.
fn lists(statement: &Statement, values: &[Value<'_>]) -> Outcome {
    let literal = statement.text.split(" IN (").skip(1);
    let literal = literal.filter_map(|rest| Some(rest.split_once(')')?.0.split(',').count()));
    let bound = bound(statement, values, |name| name.starts_with("in("));
    let bound = bound.filter_map(|list| usize::try_from(Reader::new(list).int()?).ok());
    let count: usize = literal.chain(bound).product();
    refuse_if(count > 100, SERVER_ERROR, || format!("size of IN list {count} is greater than maximum 100"))
}

/// `cql3/expr/prepare_expr.cc`: `untyped_constant_parsed_value`. A clustering column in descending order accepts `(blob)0x01`, but not
/// `0x01`. Only the table `audit` has such a column.
fn blob_literals(statement: &Statement) -> Outcome {
    let mut outside_texts = statement.text.split('\'').step_by(2);
    let lacks_type = outside_texts.any(|part| part.contains(" 0x") || part.contains("(0x"));
    refuse_if(lacks_type && statement.text.contains(".audit "), SERVER_ERROR, || {
        "Non-hex characters in a blob literal without (blob)".to_owned()
    })
}

/// In a scan with `WRITETIME` or `TTL`, ScyllaDB 2026.1.11 gives a partition that has only static cells the clustering key of the row
/// before it. The proxy refuses such a scan of the tables with static columns, instead of returning wrong keys.
fn scans_with_functions(statement: &Statement) -> Outcome {
    let text = statement.text.to_lowercase();
    let has_function = text.contains("writetime(") || text.contains("ttl(");
    let scans_statics = [".room_log", ".content", ".preference"].iter().any(|table| text.ends_with(table));
    refuse_if(has_function && scans_statics, INVALID, || {
        "this scan can return wrong clustering keys".to_owned()
    })
}

/// `validation.cc`: `max_key_size`, which includes two bytes for the length of each part.
fn partition_keys(statement: &Statement, values: &[Value<'_>]) -> Outcome {
    let parts = statement.markers.iter().zip(values).filter(|(marker, _)| marker.is_partition_key);
    let length: usize = parts.map(|(_, value)| 2 + value.map_or(0, <[u8]>::len)).sum();
    refuse_if(length > 65_535, INVALID, || format!("key length of {length} is longer than maximum of 65535"))
}

/// `db/config.cc`: `max_memory_for_unlimited_query_hard_limit`, which is `limit`.
pub(super) fn unpaged_result(bytes: usize, limit: usize) -> Outcome {
    refuse_if(bytes > limit, SERVER_ERROR, || {
        format!("memory usage of unpaged query exceeds hard limit of {limit}")
    })
}

/// `db/system_keyspace.cc` and `db/virtual_tables.cc` have none of these.
fn system_tables(statement: &Statement) -> Outcome {
    let is_missing = ["system_views", "system_virtual_schema"].contains(&statement.keyspace())
        || statement.table() == "system.peers_v2";
    refuse_if(is_missing, INVALID, || format!("unconfigured table {}", statement.table()))
}

/// Words that only ScyllaDB reserves: `cql3/Cql.g`, all keywords that are not under `unreserved_keyword`.
const RESERVED: [&str; 6] = ["ann", "cast", "concurrency", "default", "replace", "unset"];

fn schema_changes(statement: &Statement) -> Outcome {
    if !["CREATE", "ALTER"].contains(&statement.verb()) {
        return Ok(());
    }
    let has = |part| statement.text.contains(part);
    let reserved = statement.words().flat_map(|word| word.split('.')).find(|word| RESERVED.contains(word));
    refuse_if(reserved.is_some(), SYNTAX_ERROR, || {
        format!("{} is a reserved word", reserved.unwrap_or_default())
    })?;
    // `cql3/Cql.g`: `alterTableStatement`.
    refuse_if(has(" ADD IF "), SYNTAX_ERROR, || "ADD takes no IF NOT EXISTS".to_owned())?;
    // `compaction/compaction_strategy_type.hh`.
    refuse_if(has("UnifiedCompactionStrategy"), CONFIGURATION_ERROR, || {
        "unknown compaction strategy".to_owned()
    })?;
    // `locator/simple_strategy.cc`: `validate_options`.
    refuse_if(has("SimpleStrategy") && has(super::WITH_TABLETS), CONFIGURATION_ERROR, || {
        "SimpleStrategy doesn't support tablet replication".to_owned()
    })
}

/// `service/client_state.cc`: without a grant, a role reads only `readable_system_resources`. For the permissions that a statement
/// needs, see `check_access` of each file in `cql3/statements/`.
fn permissions(statement: &Statement, grants: &[String]) -> Outcome {
    let (keyspace, table) = (statement.keyspace(), statement.table());
    if statement.verb() == "SELECT"
        && (keyspace == "system_schema" || ["system.local", "system.peers"].contains(&table))
    {
        return Ok(());
    }
    let needed: &[&str] = match statement.verb() {
        _ if statement.is_conditional() => &["MODIFY", "SELECT"],
        "INSERT" | "UPDATE" | "DELETE" | "TRUNCATE" => &["MODIFY"],
        verb => &[verb],
    };
    let resources = ["ALL KEYSPACES".to_owned(), format!("KEYSPACE {keyspace}"), format!("TABLE {table}")];
    let resource = if table.is_empty() { "all keyspaces" } else { table };
    needed.iter().try_for_each(|permission| {
        let is_granted =
            resources.iter().any(|resource| grants.contains(&format!("{permission} ON {resource}")));
        refuse_if(!is_granted, UNAUTHORIZED, || {
            format!("User has no {permission} permission on <{resource}>")
        })
    })
}
