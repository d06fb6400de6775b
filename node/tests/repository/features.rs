//! Testing one crate beside `rookery` compiles no dependency again, and no build compiles the unused C library of aws-lc.

use std::{collections::BTreeSet, process::Command};

/// Each dependency of these packages and their tests, with its features.
fn dependencies(selection: &[&str]) -> BTreeSet<String> {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--offline", "--prefix", "none", "--format", "{p} [{f}]"]).args(selection);
    let output = tree.current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(|line| line.replace(" (*)", "")).collect()
}

#[test]
fn the_server_package_selects_the_features_of_the_whole_workspace() {
    let (own, all) = (dependencies(&["--package", "rookery"]), dependencies(&["--workspace"]));
    let different: Vec<&String> = own.difference(&all).collect();
    assert!(
        different.is_empty(),
        "add a dev-dependency to node/Cargo.toml that enables the other features of {different:#?}"
    );
    assert!(own.len() > 100, "{own:?}");
}

#[test]
fn the_build_script_of_the_locked_aws_lc_is_replaced() {
    let all = dependencies(&["--package", "rookery"]);
    let version = all.iter().find_map(|line| line.strip_prefix("aws-lc-sys v")?.split(' ').next());
    let key =
        format!(".aws_lc_{}]", version.expect("without aws-lc, remove its replacement").replace('.', "_"));
    assert!(include_str!("../../../.cargo/config.toml").contains(&key), "{key}");
}
