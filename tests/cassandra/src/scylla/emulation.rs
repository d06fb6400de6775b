//! Decides what a proxy does to each frame, so that Cassandra behaves like ScyllaDB. It touches no socket.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    net::IpAddr,
    time::Duration,
};

use super::{
    ScyllaSettings, WITH_TABLETS, WITHOUT_TABLETS,
    rules::{self, Refusal},
    statement::Statement,
    wire::{self, Reader, Value},
};
use crate::{cql::Frame, faults::ConnectionId};

/// ScyllaDB ends a page early, after 1 MiB or 10,000 tombstones (`db/config.cc`: `query_page_size_in_bytes`,
/// `query_tombstone_page_limit`). Tests have little data, so the proxy ends pages after so many rows.
const PAGE_ROWS: i32 = 100;

const APPLIED: &str = "[applied]";

/// What becomes of a request.
#[derive(Debug)]
pub(crate) enum Handling {
    /// This frame goes to the node.
    Forward(Frame),
    /// This frame goes back to the client, and the node sees nothing.
    Respond(Frame),
}

/// The IP addresses of a node and of its proxy.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Route {
    pub(crate) node: IpAddr,
    pub(crate) proxy: IpAddr,
}

/// A request whose response matters.
#[derive(Debug)]
enum Awaited {
    Preparation(String),
    /// A read of `system.local`.
    OwnAddress,
    UnpagedRead(String),
    /// With the number of statements.
    ConditionalWrite(usize),
}

/// A request of a client. A batch is one.
#[derive(Clone, Debug)]
pub struct SeenRequest {
    /// Its first statement, without the keyspace.
    pub statement: String,
    /// The values of that statement. Null is empty.
    pub values: Vec<Vec<u8>>,
    /// Whether it is a conditional write or a serial read.
    pub uses_paxos: bool,
}

/// Requests that are remembered. Later ones are not.
const MAX_SEEN: usize = 100_000;

/// The state of a proxy that applies ScyllaDB's rules.
#[derive(Debug)]
pub(crate) struct Emulation {
    settings: ScyllaSettings,
    prepared: HashMap<Vec<u8>, Statement>,
    /// Prepared statements that were run, without their keyspace.
    executed: BTreeSet<String>,
    awaited: HashMap<(ConnectionId, i16), Awaited>,
    keyspaces_with_tablets: BTreeSet<String>,
    /// Each refused statement with its error.
    pub(crate) refusals: Vec<String>,
    /// The requests so far, without those about system tables.
    seen: Vec<SeenRequest>,
}

impl Emulation {
    pub(crate) fn new(settings: ScyllaSettings) -> Self {
        Self {
            keyspaces_with_tablets: settings.keyspaces_with_tablets.iter().cloned().collect(),
            settings,
            prepared: HashMap::new(),
            executed: BTreeSet::new(),
            awaited: HashMap::new(),
            refusals: Vec::new(),
            seen: Vec::new(),
        }
    }

    /// Each prepared statement without its keyspace, and whether it was run. Those about system tables are left out.
    pub(crate) fn prepared_statements(&self) -> BTreeMap<String, bool> {
        let own = self.prepared.values().filter(|statement| !statement.is_about_system());
        own.map(Statement::without_keyspace)
            .map(|text| (text.clone(), self.executed.contains(&text)))
            .collect()
    }

    /// The requests after the first `skip`. Panics if the record is full, because every later count would be zero.
    pub(crate) fn requests(&self, skip: usize) -> Vec<SeenRequest> {
        assert!(self.seen.len() < MAX_SEEN, "the proxy has stopped recording after {MAX_SEEN} requests");
        self.seen.iter().skip(skip).cloned().collect()
    }

    /// `None` if the request can't be decoded, or if it runs a statement that was not prepared through this proxy. `now` is the
    /// time since 1970.
    pub(crate) fn request(
        &mut self,
        connection: ConnectionId,
        frame: Frame,
        now: Duration,
    ) -> Option<Handling> {
        let mut body = Reader::new(frame.body());
        let (mut page_size_at, mut is_serial) = (None, false);
        let mut statements = Vec::new();
        match frame.opcode() {
            wire::PREPARE => {
                let awaited = Awaited::Preparation(body.long_string()?.to_owned());
                self.awaited.insert((connection, frame.stream()), awaited);
            }
            opcode @ (wire::QUERY | wire::EXECUTE) => {
                let statement = self.read_statement(&mut body, opcode == wire::EXECUTE)?;
                let parameters = body.parameters()?;
                (page_size_at, is_serial) = (parameters.page_size_at, parameters.is_serial);
                statements.push((statement, parameters.values));
            }
            wire::BATCH => {
                let _kind = body.byte()?;
                for _ in 0..body.short()? {
                    let is_prepared = body.byte()? == 1;
                    statements.push((self.read_statement(&mut body, is_prepared)?, body.values()?));
                }
            }
            _ => {}
        }
        for (statement, values) in &statements {
            if let Err(refusal) = rules::check(statement, values, self.settings.grants.as_deref(), now) {
                return Some(Handling::Respond(self.refuse(frame.stream(), &statement.text, &refusal)));
            }
            self.executed.insert(statement.without_keyspace());
        }
        let values = statements.first().into_iter().flat_map(|(_, values)| values);
        let values = values.map(|value| value.unwrap_or_default().to_vec()).collect();
        let statements: Vec<Statement> = statements.into_iter().map(|(statement, _)| statement).collect();
        if let Some(first) =
            statements.first().filter(|first| !first.is_about_system() && self.seen.len() < MAX_SEEN)
        {
            let uses_paxos = is_serial || statements.iter().any(Statement::is_conditional);
            self.seen.push(SeenRequest { statement: first.without_keyspace(), values, uses_paxos });
        }
        Some(self.accept(connection, frame, &statements, page_size_at))
    }

    fn read_statement(&self, body: &mut Reader<'_>, is_prepared: bool) -> Option<Statement> {
        if is_prepared {
            return self.prepared.get(body.short_bytes()?).cloned();
        }
        Some(Statement::new(body.long_string()?, Vec::new()))
    }

    fn refuse(&mut self, stream: i16, statement: &str, refusal: &Refusal) -> Frame {
        self.refusals.push(format!("{}: {statement}", refusal.message));
        wire::error(stream, refusal.code, &refusal.message)
    }

    fn accept(
        &mut self,
        connection: ConnectionId,
        frame: Frame,
        statements: &[Statement],
        page_size_at: Option<usize>,
    ) -> Handling {
        let (stream, Some(first)) = (frame.stream(), statements.first()) else {
            return Handling::Forward(frame);
        };
        if statements.iter().any(Statement::is_conditional) {
            self.awaited.insert((connection, stream), Awaited::ConditionalWrite(statements.len()));
        }
        match (first.verb(), page_size_at) {
            _ if first.is_about_system() => {
                let rows = (frame.opcode() == wire::QUERY).then(|| self.read_system_table(stream, first));
                if let Some(rows) = rows.flatten() {
                    return Handling::Respond(rows);
                }
                if first.table() == "system.local" {
                    self.awaited.insert((connection, stream), Awaited::OwnAddress);
                }
                Handling::Forward(frame)
            }
            ("SELECT", Some(at)) => Handling::Forward(wire::with_page_size(&frame, at, PAGE_ROWS)),
            ("SELECT", None) => {
                self.awaited.insert((connection, stream), Awaited::UnpagedRead(first.text.clone()));
                Handling::Forward(frame)
            }
            ("CREATE", _) => Handling::Forward(self.without_scylla_options(frame, first)),
            _ => Handling::Forward(frame),
        }
    }

    /// Removes the options of keyspaces and tables that Cassandra doesn't know.
    fn without_scylla_options(&mut self, query: Frame, statement: &Statement) -> Frame {
        if statement.text.contains(WITH_TABLETS) {
            self.keyspaces_with_tablets.extend(statement.word_after(" EXISTS ").map(str::to_owned));
        }
        let Some(text) = Reader::new(query.body()).long_string() else { return query };
        let known = text.replace(WITH_TABLETS, "").replace(WITHOUT_TABLETS, "");
        let known = known.replace("IncrementalCompactionStrategy", "SizeTieredCompactionStrategy");
        wire::with_statement(&query, text.len(), &known)
    }

    /// The result of a query about a table or column that differs; `None` if Cassandra's result is the same.
    fn read_system_table(&self, stream: i16, query: &Statement) -> Option<Frame> {
        let text = |column, value: &str| {
            wire::rows(stream, &[(column, wire::TEXT)], &[vec![Some(value.as_bytes())]])
        };
        Some(match (query.table(), &query.selected()[..]) {
            // `version.hh`: every version reports this number.
            ("system.local", ["release_version"]) => text("release_version", "3.0.8"),
            // `db/virtual_tables.cc`: `versions_table`.
            ("system.versions", ["version"]) => text("version", &self.settings.version),
            // `db/virtual_tables.cc`: `db_config_table`, whose values are JSON.
            ("system.config", ["name", "value"]) => {
                let value = format!("\"{}\"", self.settings.commitlog_sync);
                let row = vec![Some("commitlog_sync".as_bytes()), Some(value.as_bytes())];
                wire::rows(stream, &[("name", wire::TEXT), ("value", wire::TEXT)], &[row])
            }
            // `db/schema_tables.cc`: `scylla_keyspaces`. Other keyspaces need no row there.
            ("system_schema.scylla_keyspaces", &[column]) => {
                let has_tablets = |name: &&str| self.keyspaces_with_tablets.contains(*name);
                let names = query.literals().into_iter().filter(has_tablets);
                let rows: Vec<Vec<Value<'_>>> = names.map(|_| vec![Some(&[0; 4][..])]).collect();
                wire::rows(
                    stream,
                    &[(column, if column == "initial_tablets" { wire::INT } else { wire::TEXT })],
                    &rows,
                )
            }
            _ => return None,
        })
    }

    /// What the client gets in place of the node's response. Drivers connect to the address that the node reports, so that
    /// becomes the proxy's.
    pub(crate) fn response(&mut self, connection: ConnectionId, frame: Frame, route: Route) -> Frame {
        let stream = frame.stream();
        let changed = match self.awaited.remove(&(connection, stream)) {
            Some(Awaited::Preparation(text)) => {
                self.prepared.extend(read_prepared(&frame, &text));
                None
            }
            Some(Awaited::OwnAddress) => Some(wire::with_address(&frame, route.node, route.proxy)),
            Some(Awaited::UnpagedRead(text)) => {
                let checked = rules::unpaged_result(frame.body().len(), self.settings.max_unpaged_bytes);
                checked.err().map(|refusal| self.refuse(stream, &text, &refusal))
            }
            Some(Awaited::ConditionalWrite(statements)) => conditional_result(&frame, statements),
            None => None,
        };
        changed.unwrap_or(frame)
    }
}

/// The id and the statement; `None` if the node has refused to prepare it.
fn read_prepared(response: &Frame, text: &str) -> Option<(Vec<u8>, Statement)> {
    let mut result = Reader::of_result(response, wire::PREPARED)?;
    Some((result.short_bytes()?.to_vec(), Statement::new(text, result.markers()?)))
}

/// `cql3/statements/cas_request.cc`: `build_cas_result_set`. ScyllaDB returns a row for each statement, and the columns of the
/// conditions even if they were met. A column with another name stands for these, so that no caller can rely on either form.
fn conditional_result(response: &Frame, statements: usize) -> Option<Frame> {
    let applied = Reader::of_result(response, wire::ROWS)?.first_cell(APPLIED)?;
    let columns = [(APPLIED, wire::BOOLEAN), ("condition", wire::TEXT)];
    Some(wire::rows(response.stream(), &columns, &vec![vec![Some(applied), None]; statements]))
}
