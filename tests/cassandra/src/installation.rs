//! Which database the tests use, and how its program is started.
//!
//! | variable | effect |
//! |---|---|
//! | `ROOKERY_TEST_SCYLLA` | the path of a `scylla` program, which all nodes run instead of Cassandra |
//! | `ROOKERY_TEST_TABLETS` | `no`: keyspaces have no tablets |

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{
    HarnessError,
    config::{self, Identity, cassandra, scylla},
    keeper::bound_command,
};

/// The fetching script, which also looks for Java.
const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/cassandra");
const SCYLLA_VARIABLE: &str = "ROOKERY_TEST_SCYLLA";

#[expect(clippy::disallowed_methods, reason = "tests have no configuration")]
fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Whether nodes run ScyllaDB itself.
pub fn is_scylla() -> bool {
    variable(SCYLLA_VARIABLE).is_some()
}

/// Whether nodes run ScyllaDB, and keyspaces should have tablets. For that, their replication has to name the data centre.
pub fn wants_tablets() -> bool {
    is_scylla() && variable("ROOKERY_TEST_TABLETS").as_deref() != Some("no")
}

/// A server's setting `scylla.replication` for so many replicas, according to [`wants_tablets`].
pub fn replication(replicas: usize) -> String {
    if wants_tablets() { format!("datacenter1:{replicas}") } else { replicas.to_string() }
}

/// A database's program.
#[derive(Debug)]
pub(crate) enum Installation {
    Cassandra {
        java: String,
        jars: PathBuf,
        /// The jar that measures objects' sizes; Java wants it by name.
        agent: PathBuf,
    },
    Scylla {
        program: String,
    },
}

impl Installation {
    /// Finds the program. Fetches Cassandra's jars if they are needed and missing.
    pub(crate) fn find() -> Result<Self, HarnessError> {
        if let Some(program) = variable(SCYLLA_VARIABLE) {
            return Ok(Self::Scylla { program });
        }
        let output = Command::new("sh").arg(SCRIPT).stdin(Stdio::null()).output();
        let output = output.map_err(HarnessError::io(format!("can't run {SCRIPT}")))?;
        let said = String::from_utf8_lossy(&output.stdout);
        let (Some((java, jars)), true) = (said.trim_end().split_once('\n'), output.status.success()) else {
            let refusal = String::from_utf8_lossy(&output.stderr).trim().to_owned();
            return Err(HarnessError::Setup(refusal));
        };
        let jars = PathBuf::from(jars);
        let entries =
            fs::read_dir(&jars).map_err(HarnessError::io(format!("can't read {}", jars.display())))?;
        let mut paths = entries.filter_map(Result::ok).map(|entry| entry.path());
        let is_agent =
            |path: &PathBuf| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("jamm-"));
        let agent = paths.find(is_agent);
        let agent =
            agent.ok_or_else(|| HarnessError::Setup(format!("no jamm-*.jar in {}", jars.display())))?;
        Ok(Self::Cassandra { java: java.to_owned(), jars, agent })
    }

    /// Writes a node's configuration into its folder.
    pub(crate) fn configure(&self, node: &Identity, folder: &Path, yaml: &str) -> io::Result<()> {
        let conf = folder.join("conf");
        fs::create_dir_all(&conf)?;
        fs::write(conf.join("cassandra-rackdc.properties"), config::location(node))?;
        match self {
            Self::Cassandra { .. } => {
                fs::create_dir_all(folder.join("tmp"))?;
                fs::write(conf.join("logback.xml"), cassandra::LOGBACK)?;
                fs::write(conf.join("cassandra.yaml"), cassandra::yaml(node, folder, yaml))
            }
            Self::Scylla { .. } => fs::write(conf.join("scylla.yaml"), scylla::yaml(node, folder, yaml)),
        }
    }

    /// The command that runs a configured node.
    pub(crate) fn command(&self, node: &Identity, folder: &Path, java_arguments: &[String]) -> Command {
        match self {
            Self::Cassandra { java, jars, agent } => {
                let mut command = bound_command(java);
                command.args(cassandra::arguments(node, folder, jars, agent, java_arguments));
                command
            }
            Self::Scylla { program } => {
                let mut command = bound_command(program);
                command.args(scylla::arguments(node, folder)).env("SCYLLA_CONF", folder.join("conf"));
                command
            }
        }
    }
}
