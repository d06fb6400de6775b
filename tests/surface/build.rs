//! Reads from the sources what only the compiler knows otherwise: the exports of crates, and the names of spans.
//!
//! Each becomes a file in `OUT_DIR`, one fact per line, for `tests/public_surface.rs`.

#[path = "build/exports.rs"]
mod exports;
#[path = "build/spans.rs"]
mod spans;

use std::{collections::BTreeSet, env, fs, path::PathBuf};

/// Crates whose exports are public.
const LIBRARIES: [&str; 2] = ["client", "protocol"];
/// Crates that may start spans.
const SERVER: [&str; 6] = ["actors", "cluster", "gateway", "node", "store", "crates/telemetry"];

fn main() {
    #[expect(clippy::disallowed_methods, reason = "how Cargo talks to build scripts")]
    let from_cargo = |name: &str| PathBuf::from(env::var_os(name).unwrap_or_default());
    let root = from_cargo("CARGO_MANIFEST_DIR").join("../..");
    let write = |name: &str, lines: BTreeSet<String>| {
        let text = lines.into_iter().collect::<Vec<_>>().join("\n");
        fs::write(from_cargo("OUT_DIR").join(name), text).expect("Cargo's output folder is writable");
    };
    for name in LIBRARIES.into_iter().chain(SERVER) {
        println!("cargo:rerun-if-changed=../../{name}/src");
    }
    for name in LIBRARIES {
        write(name, exports::lines(&root.join(name), name));
    }
    write("spans", SERVER.into_iter().flat_map(|name| spans::lines(&root.join(name).join("src"))).collect());
}
