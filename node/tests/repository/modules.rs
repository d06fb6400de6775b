//! Modules of one parent import each other in one direction only, so that a crate can be read from one end to the other.
//! A module and its parts count as one towards others; tests may import what they like.
//!
//! No crate includes a module of another crate by its path: the module would be compiled twice, past the rules for dependencies.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use crate::documentation::{root, written};

/// The folders of the crates that are checked. The others still have import cycles.
const CRATES: &[&str] = &[
    "actors",
    "cluster",
    "crates/archive",
    "crates/cards",
    "crates/operator_files",
    "crates/files",
    "crates/identity",
    "crates/integrations",
    "crates/operations",
    "crates/outbound",
    "crates/profiler",
    "crates/push",
    "crates/telemetry",
    "gateway",
    "gateway/rest",
    "node",
    "protocol",
    "store",
    "tests/cassandra",
    "tests/collector",
    "tests/fakes",
    "tests/opensearch",
    "tests/randomness",
    "tests/s3",
    "tests/support",
    "tests/surface",
];

/// Module paths, from the crate's root, and their sources.
type Sources = BTreeMap<Vec<String>, String>;

fn read(folder: &Path, parent: &[String], sources: &mut Sources) {
    for file in fs::read_dir(folder).unwrap() {
        let path = file.unwrap().path();
        let mut module = parent.to_vec();
        module.push(path.file_stem().unwrap().to_str().unwrap().to_owned());
        if path.is_dir() {
            read(&path, &module, sources);
        } else {
            let is_root = module == ["lib"] || module == ["main"];
            sources.insert(if is_root { Vec::new() } else { module }, fs::read_to_string(&path).unwrap());
        }
    }
}

/// Leaves out what only tests see: comments, modules of tests, and the tests at a file's end.
fn without_tests(mut sources: Sources) -> Sources {
    const OF_TESTS: &str = "#[cfg(test)]\nmod ";
    let mut of_tests = Vec::new();
    for (module, text) in &sources {
        for part in text.split(OF_TESTS).skip(1) {
            if let Some((name, "")) = part.lines().next().unwrap().split_once(';') {
                of_tests.push([&module[..], &[name.to_owned()]].concat());
            }
        }
    }
    sources.retain(|module, _| !of_tests.iter().any(|tests| module.starts_with(tests)));
    for text in sources.values_mut() {
        let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
        *text =
            code.lines().filter(|line| !line.trim_start().starts_with("//")).collect::<Vec<_>>().join("\n");
    }
    sources
}

/// The paths that a tree of imports stands for: `a::{b, c::d}` for `a::b` and `a::c::d`.
fn paths(tree: &str) -> Vec<Vec<String>> {
    let tree = tree.trim();
    let Some((head, rest)) = tree.split_once('{') else {
        return vec![tree.split("::").map(|name| name.trim().to_owned()).collect()];
    };
    let head: Vec<String> =
        head.split("::").map(|name| name.trim().to_owned()).filter(|name| !name.is_empty()).collect();
    let (mut parts, mut depth) = (vec![String::new()], 0);
    for letter in rest.trim_end().trim_end_matches('}').chars() {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        if letter == ',' && depth == 0 {
            parts.push(String::new());
        } else {
            parts.last_mut().unwrap().push(letter);
        }
    }
    let parts = parts.iter().filter(|part| !part.trim().is_empty());
    parts.flat_map(|part| paths(part)).map(|path| [&head[..], &path].concat()).collect()
}

/// Every path to something of this crate that a source names.
fn named(text: &str) -> Vec<Vec<String>> {
    let uses = text.split("use ").skip(1).filter_map(|rest| rest.split_once(';'));
    let mut found: Vec<_> = uses.flat_map(|(tree, _)| paths(tree)).collect();
    for root in ["crate::", "super::"] {
        for (at, _) in text.match_indices(root) {
            let end = text[at..].find(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter));
            found.push(
                text[at..]
                    .split_at(end.unwrap_or(text.len() - at))
                    .0
                    .split("::")
                    .map(str::to_owned)
                    .collect(),
            );
        }
    }
    found
}

/// The module in which a path ends, as seen from `module`.
fn target(sources: &Sources, module: &[String], path: &[String]) -> Option<Vec<String>> {
    let ups = path.iter().take_while(|name| *name == "super").count();
    let mut full = match path.first()?.as_str() {
        "crate" => path[1..].to_vec(),
        "self" => [module, &path[1..]].concat(),
        "super" => [&module[..module.len().checked_sub(ups)?], &path[ups..]].concat(),
        _ => [module, path].concat(),
    };
    // What the root shows of a module belongs to that module.
    if let [name] = &full[..]
        && !sources.contains_key(&full)
        && let Some(shown) = named(&sources[&Vec::new()]).into_iter().find(|path| path.last() == Some(name))
    {
        full = shown;
    }
    while !sources.contains_key(&full) {
        full.pop()?;
    }
    (!full.is_empty()).then_some(full)
}

/// Imports between modules of one parent, as pairs of their whole paths.
fn imports(sources: &Sources) -> BTreeSet<(Vec<String>, Vec<String>)> {
    let mut found = BTreeSet::new();
    for (module, text) in sources.iter().filter(|(module, _)| !module.is_empty()) {
        for target in named(text).iter().filter_map(|path| target(sources, module, path)) {
            let shared = module.iter().zip(&target).take_while(|(one, other)| one == other).count();
            if shared < module.len() && shared < target.len() {
                found.insert((module[..=shared].to_vec(), target[..=shared].to_vec()));
            }
        }
    }
    found
}

/// The imports that lie on a circle: nothing else is left once modules that import nothing are taken away, again and again.
fn circles(sources: &Sources) -> Vec<String> {
    let mut imports = imports(sources);
    loop {
        let importing: BTreeSet<_> = imports.iter().map(|(from, _)| from.clone()).collect();
        let imported: BTreeSet<_> = imports.iter().map(|(_, to)| to.clone()).collect();
        let before = imports.len();
        imports.retain(|(from, to)| importing.contains(to) && imported.contains(from));
        if imports.len() == before {
            break;
        }
    }
    imports.iter().map(|(from, to)| format!("{} uses {}", from.join("::"), to.join("::"))).collect()
}

fn sources_of(folder: &str) -> Sources {
    let mut sources = Sources::new();
    read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder).join("src"), &[], &mut sources);
    without_tests(sources)
}

/// The folder of the crate that contains a file.
fn crate_of(file: &Path) -> PathBuf {
    let file = file.canonicalize().unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    file.ancestors().find(|folder| folder.join("Cargo.toml").exists()).unwrap().to_owned()
}

/// The values of a source's `path` attributes that lead out of its crate.
fn foreign_paths<'a>(file: &Path, text: &'a str) -> Vec<&'a str> {
    let values = text.lines().filter_map(|line| line.trim_start().strip_prefix("#[path")?.split('"').nth(1));
    values.filter(|path| crate_of(&file.with_file_name(path)) != crate_of(file)).collect()
}

#[test]
fn no_crate_includes_a_module_of_another() {
    let mut files = written(&root());
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rs"));
    assert!(files.len() > 100, "{files:?}");
    for file in files {
        let text = fs::read_to_string(&file).unwrap();
        let advice = "move the module to tests/support or tests/fakes";
        assert_eq!(foreign_paths(&file, &text), [] as [&str; 0], "in {}: {advice}", file.display());
    }
}

#[test]
fn a_module_of_another_crate_is_named() {
    let (own, foreign) = ("../support/mod.rs", "../../../gateway/src/lib.rs");
    let text = format!("#[path = {own:?}]\nmod own;\n#[path = {foreign:?}]\nmod foreign;");
    assert_eq!(foreign_paths(&root().join("node/tests/repository/main.rs"), &text), [foreign]);
}

#[test]
fn modules_import_each_other_in_one_direction() {
    for large in ["actors", "gateway", "gateway/rest"] {
        let imports = imports(&sources_of(large));
        assert!(imports.len() > 40, "{large}: {imports:?}");
    }
    for folder in CRATES {
        assert_eq!(circles(&sources_of(folder)), [] as [String; 0], "in {folder}");
    }
}

#[test]
fn a_circle_is_named() {
    let source = |(module, text): (&str, &str)| {
        (module.split("::").filter(|name| !name.is_empty()).map(str::to_owned).collect(), text.to_owned())
    };
    let files = [
        ("", "pub use b::Thing;\n#[cfg(test)]\nmod tests;"),
        ("a", "use crate::{Thing, c::{Other, d}};"),
        ("b", "use self::part::Part;\nfn f() { crate::a::g() }"),
        ("b::part", "use super::Thing;\n#[cfg(test)]\nmod tests {\n    use crate::e::Far;\n}"),
        ("c", ""),
        ("c::d", "// use crate::a::Gone;"),
        ("e", "use crate::a::X;"),
        ("tests", "use crate::e::X;"),
    ];
    let sources = without_tests(files.into_iter().map(source).collect());
    assert_eq!(circles(&sources), ["a uses b", "b uses a"]);
}
