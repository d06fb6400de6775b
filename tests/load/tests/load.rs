//! The load generator against the real binary: few people for few seconds, with everything that it checks.

use std::{fs, path::Path, process::Command};

use serde_json::Value;

/// Runs the load generator with the server beside it, which `make test` and `cargo test --workspace` build.
fn load(arguments: &str, folder: &Path) {
    let program = Path::new(env!("CARGO_BIN_EXE_rookery-load"));
    let mut command = Command::new(program);
    command.arg("--rookery").arg(program.with_file_name("rookery")).args(arguments.split_whitespace());
    let output = command.current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

/// Runs a scenario on a server of its own; gives the report's figures. It fails when anything was lost, doubled or
/// reordered.
fn run(scenario: &str, more: &str) -> Value {
    let folder = tempfile::tempdir().unwrap();
    let report = folder.path().join("report.html");
    load(&format!("run {scenario} --report report.html {more}"), folder.path());
    assert!(fs::read_to_string(&report).unwrap().contains("uPlot"));
    serde_json::from_slice(&fs::read(report.with_extension("json")).unwrap()).unwrap()
}

fn count(report: &Value, what: &str) -> u64 {
    report["trials"][0]["counts"][what].as_u64().unwrap()
}

#[test]
fn people_of_many_rooms_hear_everything_once_and_in_order() {
    let report = run("rooms", "--users 20 --rooms 8 --rate 50 --warm-up 0 --seconds 2");
    let sent = count(&report, "sent");
    assert!(sent > 20 && count(&report, "answered") == sent, "{report}");
    assert!(count(&report, "delivered") > sent, "{report}");
    assert_eq!((count(&report, "errors"), count(&report, "lost_connections")), (0, 0), "{report}");
}

#[test]
fn a_crowd_that_is_cut_off_resumes_without_a_loss() {
    let report = run("reconnect-storm", "--users 20 --rooms 4 --rate 100 --warm-up 0 --seconds 3");
    assert!(count(&report, "caught_up") > 0, "{report}");
    assert!(report["trials"][0]["latencies"]["entry"]["count"].as_u64().unwrap() >= 20, "{report}");
}

#[test]
fn the_known_test_runs_with_people_who_join_and_leave() {
    let report = run("replay", "--users 60 --warm-up 0 --seconds 6");
    assert!(count(&report, "sent") > 30, "{report}");
    assert_eq!(count(&report, "errors"), 0, "{report}");
}

#[test]
fn readers_who_stop_late_comers_and_history_lose_nothing() {
    for scenario in ["slow-readers", "join-storm", "history-readers", "sign-in-storm", "day"] {
        let report = run(scenario, "--users 20 --rate 40 --warm-up 0 --seconds 3");
        assert!(count(&report, "answered") > 0, "{scenario}: {report}");
        assert_eq!(count(&report, "errors"), 0, "{scenario}: {report}");
    }
}

/// In multiples of the baseline's CPU time, debug builds on a busy machine with two cores took 2.0 to 2.8, and 5 when each member had a
/// frame of its own. That no task wakes for each member is a test of the outbox.
#[test]
fn a_delivery_costs_little_more_cpu_than_that_of_the_baseline() {
    load("guard --at-most 4", tempfile::tempdir().unwrap().path());
}
