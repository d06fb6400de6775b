//! Who may depend on whom. The table is the architecture; a crate that is not in it, or breaks it, fails the build.

use std::{collections::BTreeMap, path::Path, process::Command};

use serde_json::Value;

/// Which of our crates a crate may use. The binary puts all of them together.
const MAY_USE: &[(&str, &[&str])] = &[
    ("rookery-protocol", &[]),
    ("rookery-telemetry", &[]),
    ("rookery-operator-files", &[]),
    ("rookery-store", &["rookery-protocol", "rookery-operator-files", "rookery-telemetry"]),
    ("rookery-pictures", &[]),
    ("rookery-files", &["rookery-operator-files", "rookery-pictures"]),
    ("rookery-actors", &["rookery-protocol", "rookery-store", "rookery-telemetry"]),
    (
        "rookery-cluster",
        &["rookery-protocol", "rookery-operator-files", "rookery-actors", "rookery-telemetry"],
    ),
    ("rookery-outbound", &["rookery-operator-files"]),
    ("rookery-identity", &["rookery-outbound"]),
    ("rookery-cards", &["rookery-protocol"]),
    ("rookery-archive", &["rookery-protocol", "rookery-cards", "rookery-operator-files"]),
    ("rookery-encryption", &["rookery-protocol"]),
    ("rookery-encryption-wasm", &["rookery-protocol", "rookery-encryption", "rookery-pictures"]),
    ("rookery-profiler", &[]),
    (
        "rookery-push",
        &["rookery-protocol", "rookery-store", "rookery-actors", "rookery-outbound", "rookery-telemetry"],
    ),
    (
        "rookery-integrations",
        &[
            "rookery-protocol",
            "rookery-store",
            "rookery-files",
            "rookery-actors",
            "rookery-outbound",
            "rookery-cards",
            "rookery-telemetry",
        ],
    ),
    (
        "rookery-operations",
        &[
            "rookery-archive",
            "rookery-protocol",
            "rookery-cards",
            "rookery-operator-files",
            "rookery-identity",
            "rookery-integrations",
            "rookery-encryption",
            "rookery-store",
            "rookery-files",
            "rookery-actors",
            "rookery-search",
            "rookery-telemetry",
        ],
    ),
    (
        "rookery-gateway",
        &[
            "rookery-operations",
            "rookery-protocol",
            "rookery-operator-files",
            "rookery-store",
            "rookery-actors",
            "rookery-telemetry",
        ],
    ),
    (
        "rookery-gateway-rest",
        &[
            "rookery-gateway",
            "rookery-operations",
            "rookery-cards",
            "rookery-encryption",
            "rookery-integrations",
            "rookery-protocol",
            "rookery-operator-files",
            "rookery-store",
            "rookery-files",
            "rookery-actors",
            "rookery-search",
            "rookery-telemetry",
        ],
    ),
    ("rookery-search", &["rookery-protocol", "rookery-operator-files", "rookery-store", "rookery-actors"]),
    ("rookery-client", &["rookery-protocol", "rookery-encryption", "rookery-pictures"]),
    (
        "rookery-terminal",
        &["rookery-protocol", "rookery-operator-files", "rookery-encryption", "rookery-client"],
    ),
    ("rookery-load", &["rookery-protocol", "rookery-client"]),
    (
        "rookery-chaos",
        &["rookery-protocol", "rookery-client", "rookery-test-cassandra", "rookery-test-support"],
    ),
    ("rookery-test-api", &[]),
    ("rookery-test-cassandra", &[]),
    ("rookery-test-collector", &[]),
    ("rookery-test-fakes", &["rookery-protocol", "rookery-actors", "rookery-encryption"]),
    ("rookery-test-opensearch", &[]),
    ("rookery-test-randomness", &[]),
    ("rookery-test-runner", &[]),
    ("rookery-test-s3", &["rookery-test-support"]),
    ("rookery-test-support", &["rookery-protocol"]),
    ("rookery-test-surface", &[]),
    (
        "rookery",
        &[
            "rookery-archive",
            "rookery-protocol",
            "rookery-telemetry",
            "rookery-operator-files",
            "rookery-store",
            "rookery-files",
            "rookery-actors",
            "rookery-cluster",
            "rookery-operations",
            "rookery-gateway",
            "rookery-gateway-rest",
            "rookery-outbound",
            "rookery-identity",
            "rookery-profiler",
            "rookery-push",
            "rookery-integrations",
            "rookery-search",
            "rookery-terminal",
        ],
    ),
];

/// Who alone may use a library; a name that ends in `*` stands for all that begin so.
const SOLE_OWNERS: &[(&str, &[&str])] = &[
    ("rusqlite", &["rookery-archive", "rookery-store", "rookery-search", "rookery-load", "rookery-chaos"]),
    ("scylla", &["rookery-store", "rookery-chaos"]),
    ("ractor", &["rookery-actors", "rookery-cluster"]),
    ("ractor_cluster", &["rookery-cluster"]),
    ("chitchat", &["rookery-cluster"]),
    ("axum*", &["rookery-gateway", "rookery-gateway-rest"]),
    ("openidconnect", &["rookery-identity"]),
    ("webauthn-rs", &["rookery-identity"]),
    ("argon2", &["rookery-operations"]),
    ("tokio-tungstenite", &["rookery-gateway", "rookery-client", "rookery-load"]),
    ("tungstenite", &[]),
    ("opentelemetry*", &["rookery-telemetry", "rookery-test-collector"]),
    ("tracing-opentelemetry", &["rookery-telemetry"]),
    ("console-subscriber", &["rookery-telemetry"]),
    ("tracing-subscriber", &["rookery-telemetry"]),
    ("getrandom", &["rookery", "rookery-client", "rookery-encryption"]),
    ("openmls*", &["rookery-encryption"]),
    ("config", &["rookery"]),
    // `operator_files` decodes what operators supply, `cards` what arrives by HTTP, and `archive` the files and names in archives.
    ("encoding_rs*", &["rookery-operator-files", "rookery-cards", "rookery-archive"]),
];

/// What a crate never uses, besides what others own alone.
const NEVER: &[(&str, &[&str])] = &[
    ("rookery-protocol", &["tokio*", "hyper*", "http", "rand", "chrono", "time"]),
    ("rookery-store", &["hyper*", "http"]),
    ("rookery-operations", &["hyper*", "http", "utoipa*"]),
    ("rookery-actors", &["hyper*", "http", "rustls", "tokio-rustls"]),
];

/// The direct normal dependencies of every crate of the workspace.
fn dependencies() -> BTreeMap<String, Vec<String>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let output = Command::new(env!("CARGO"))
        .args(["metadata", "--no-deps", "--offline", "--format-version", "1"])
        .current_dir(root)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout).unwrap();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let normal = |package: &Value| {
        let dependencies = package["dependencies"].as_array().unwrap().iter();
        dependencies.filter(|one| one["kind"].is_null()).map(|one| text(&one["name"])).collect()
    };
    let packages = metadata["packages"].as_array().unwrap().iter();
    packages.map(|package| (text(&package["name"]), normal(package))).collect()
}

fn matches(pattern: &str, name: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == name, |prefix| name.starts_with(prefix))
}

/// What is wrong with these crates.
fn trespasses(crates: &BTreeMap<String, Vec<String>>) -> Vec<String> {
    let mut found = Vec::new();
    for (name, dependencies) in crates {
        let Some((_, may_use)) = MAY_USE.iter().find(|(known, _)| known == name) else {
            found.push(format!("{name} is not in the table"));
            continue;
        };
        for dependency in dependencies {
            let is_ours = crates.contains_key(dependency);
            let is_owned_by_others = SOLE_OWNERS
                .iter()
                .any(|(library, owners)| matches(library, dependency) && !owners.contains(&name.as_str()));
            let is_never = NEVER.iter().any(|(who, libraries)| {
                who == name && libraries.iter().any(|library| matches(library, dependency))
            });
            if is_never || is_owned_by_others || is_ours && !may_use.contains(&dependency.as_str()) {
                found.push(format!("{name} uses {dependency}"));
            }
        }
    }
    found
}

#[test]
fn every_crate_keeps_to_its_boundaries() {
    let crates = dependencies();
    assert!(crates.len() >= 7, "{crates:?}");
    assert_eq!(trespasses(&crates), [] as [String; 0]);
}

#[test]
fn a_trespass_is_named() {
    for (who, what) in [
        ("rookery-protocol", "tokio"),
        ("rookery-store", "rookery-actors"),
        ("rookery-actors", "hyper"),
        ("rookery-gateway", "rusqlite"),
        ("rookery-client", "rookery-store"),
        ("rookery", "axum-extra"),
        ("rookery-telemetry", "rookery-protocol"),
    ] {
        let mut crates = dependencies();
        crates.get_mut(who).unwrap().push(what.to_owned());
        assert_eq!(trespasses(&crates), [format!("{who} uses {what}")]);
    }
    let crates = BTreeMap::from([("rookery-utils".to_owned(), Vec::new())]);
    assert_eq!(trespasses(&crates), ["rookery-utils is not in the table"]);
}
