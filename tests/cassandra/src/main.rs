//! Runs a command beside a node: `rookery-test-cassandra COMMAND [ARGUMENTS]`. The command finds the node's address in
//! `ROOKERY_TEST_CASSANDRA`, and its exit code is ours.

use std::process::{Command, ExitCode};

use rookery_test_cassandra::{Cluster, ClusterOptions};

fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1);
    let Some(command) = arguments.next().filter(|command| !command.as_encoded_bytes().starts_with(b"-"))
    else {
        return complain(
            "expected COMMAND [ARGUMENTS], which finds the node's address in ROOKERY_TEST_CASSANDRA",
        );
    };
    let options = ClusterOptions { can_restart: false, ..ClusterOptions::default() };
    let cluster = match Cluster::start(options) {
        Ok(cluster) => cluster,
        Err(error) => return complain(&error.to_string()),
    };
    let address = cluster.node(0).address().to_string();
    // If this program is terminated, so is the command, which would have no database any more.
    let ended = Command::new("setpriv")
        .args(["--pdeathsig", "TERM", "--"])
        .arg(&command)
        .args(arguments)
        .env("ROOKERY_TEST_CASSANDRA", address)
        .status();
    match ended.map(|status| status.code()) {
        Ok(Some(0)) => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => complain(&format!("{}: {error}", command.display())),
    }
}

fn complain(what: &str) -> ExitCode {
    eprintln!("rookery-test-cassandra: {what}");
    ExitCode::FAILURE
}
