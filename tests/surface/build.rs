//! Lists the names of spans in `OUT_DIR`, for `tests/public_surface.rs`. Each call in the sources whose first arguments are a string and a
//! span kind starts a span.

use std::{
    collections::BTreeSet,
    env, fs,
    path::{Path, PathBuf},
};

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use quote::ToTokens;
use syn::Item;

/// How the name of the span kind's type ends.
const KIND: &str = "Kind";

/// Crates that may start spans.
const SERVER: [&str; 7] =
    ["actors", "cluster", "gateway", "gateway/rest", "node", "store", "crates/telemetry"];

fn main() {
    #[expect(clippy::disallowed_methods, reason = "how Cargo talks to build scripts")]
    let from_cargo = |name: &str| PathBuf::from(env::var_os(name).unwrap_or_default());
    let mut spans = BTreeSet::new();
    for name in SERVER {
        let folder = from_cargo("CARGO_MANIFEST_DIR").join("../..").join(name).join("src");
        println!("cargo:rerun-if-changed={}", folder.display());
        spans.extend(lines(&folder));
    }
    let text = Vec::from_iter(spans).join("\n");
    fs::write(from_cargo("OUT_DIR").join("spans"), text).expect("Cargo's output folder is writable");
}

fn is_for_tests(item: &Item) -> bool {
    let attributes = match item {
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        _ => return false,
    };
    attributes.iter().any(|attribute| attribute.meta.to_token_stream().to_string() == "cfg (test)")
}

/// Lists the spans that the sources in a folder start, with their kinds.
///
/// # Panics
/// When a source can't be read.
fn lines(folder: &Path) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for entry in fs::read_dir(folder).expect("a folder of sources") {
        let path = entry.expect("an entry of the folder").path();
        if path.is_dir() {
            lines.extend(self::lines(&path));
        } else if path.extension().is_some_and(|end| end == "rs") && !path.ends_with("tests.rs") {
            let file = syn::parse_file(&fs::read_to_string(&path).expect("a source")).expect("it compiles");
            for item in file.items.iter().filter(|item| !is_for_tests(item)) {
                add(item.to_token_stream(), &mut lines);
            }
        }
    }
    lines
}

fn add(tokens: TokenStream, lines: &mut BTreeSet<String>) {
    for token in tokens {
        if let TokenTree::Group(group) = token {
            if group.delimiter() == Delimiter::Parenthesis {
                lines.extend(span(group.stream()));
            }
            add(group.stream(), lines);
        }
    }
}

/// Reads arguments such as `"send", SpanKind::Server, …`.
fn span(arguments: TokenStream) -> Option<String> {
    let tokens: Vec<String> = arguments.into_iter().take(6).map(|token| token.to_string()).collect();
    let [name, comma, kind, colon, _, value] = &tokens[..] else { return None };
    let name = name.strip_prefix('"')?.strip_suffix('"')?;
    (comma == "," && kind.ends_with(KIND) && colon == ":").then(|| format!("{name} {}", value.to_lowercase()))
}
