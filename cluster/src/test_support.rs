//! Helpers for the tests of this crate.

use std::{fs, path::Path};

use data_encoding::HEXLOWER;
use serde::Deserialize;
use serde_json::Value;

use crate::gossip::{NodeMetadata, NodeRole, PROTOCOL};

/// A value that nodes exchange, as a release encodes it. Nodes of two versions run side by side, so
/// entries of `cluster/fixtures/` are added but never changed.
pub(crate) struct Fixture {
    pub(crate) name: String,
    /// The decoded value. Its names are independent of Rust types, so that renaming those doesn't change fixtures.
    pub(crate) means: Value,
    pub(crate) bytes: Vec<u8>,
}

#[derive(Deserialize)]
struct Entry {
    name: String,
    means: Value,
    #[serde(flatten)]
    encoded: Encoded,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Encoded {
    Hex(String),
    Text(String),
}

/// The properties of a node that only holds rooms.
pub(crate) fn metadata() -> NodeMetadata {
    NodeMetadata {
        protocol: PROTOCOL,
        build: String::new(),
        roles: vec![NodeRole::Rooms],
        link: "10.0.0.1:7281".parse().unwrap(),
        public: None,
        socket: None,
        zone: None,
        messages: actors::peers::KNOWN_MESSAGES,
    }
}

/// The fixtures of the file `cluster/fixtures/NAME.json`.
pub(crate) fn fixtures(name: &str) -> Vec<Fixture> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name).with_extension("json");
    let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let entries: Vec<Entry> =
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert!(!entries.is_empty(), "{}", path.display());
    let fixture = |Entry { name, means, encoded }| {
        let bytes = match encoded {
            Encoded::Hex(hex) => {
                HEXLOWER.decode(hex.as_bytes()).unwrap_or_else(|error| panic!("{name}: {error}"))
            }
            Encoded::Text(text) => text.into_bytes(),
        };
        Fixture { name, means, bytes }
    };
    entries.into_iter().map(fixture).collect()
}
