//! The scripts that write measurements into the docs.

use std::{collections::BTreeMap, fs, path::Path, process::Command};

use tempfile::TempDir;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const TABLES: &str = "docs/internals/benchmark-tables.md";
const CHARTS: &str = "docs/images/charts";
const PAGE: &str = "a\n<!-- one -->\n<!-- /one -->\nb\n<!-- two -->\nkept\n<!-- /two -->\n";
const CRITERION: &str = "\
room/groups of 1        time:   [616.93 ns 626.47 ns 638.29 ns]
                        thrpt:  [1.5667 Melem/s 1.5962 Melem/s 1.6209 Melem/s]
room/a name that is longer than its column
                        time:   [1.1331 ms 1.1820 ms 1.2363 ms]
                        thrpt:  [207.07 elem/s 216.58 elem/s 225.93 elem/s]";

fn read(file: impl AsRef<Path>) -> String {
    fs::read_to_string(Path::new(ROOT).join(file)).unwrap()
}

/// A project of its own with these files of ours.
fn project(files: &[&str]) -> TempDir {
    let project = tempfile::tempdir().unwrap();
    for file in files {
        let copy = project.path().join(file);
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(Path::new(ROOT).join(file), copy).unwrap();
    }
    project
}

/// Runs a script in a project, and gives whether it was content.
fn run(project: &TempDir, script: &str, arguments: &[&str]) -> bool {
    let script = project.path().join(script);
    Command::new("sh").arg(script).args(arguments).output().unwrap().status.success()
}

#[test]
fn a_measurement_replaces_its_section_and_nothing_else() {
    let project = project(&["scripts/figures", TABLES]);
    let page = project.path().join(TABLES);
    let figures = |arguments: &[&str]| run(&project, "scripts/figures", arguments);
    fs::write(&page, PAGE).unwrap();

    assert!(figures(&["one", "echo", "| old |\n|---|"]));
    assert!(figures(&["one", "echo", "| new |\n|---|\n\ntarget/report.html"]));
    let text = fs::read_to_string(&page).unwrap();
    assert!(
        text.starts_with("a\n<!-- one -->\n\n| new |\n|---|\n\nRepeat: `scripts/bench one`. Measured "),
        "{text}"
    );
    assert!(text.ends_with(".\n\n<!-- /one -->\nb\n<!-- two -->\nkept\n<!-- /two -->\n"), "{text}");

    assert!(!figures(&["one", "false"]), "a measurement that fails");
    assert!(!figures(&["one", "echo", "12 ms"]), "a measurement without a table");
    assert!(!figures(&["three", "echo", "| new |\n|---|"]), "a section that the page lacks");
    assert_eq!(fs::read_to_string(&page).unwrap(), text);
}

#[test]
fn what_criterion_reports_becomes_a_table() {
    let project = project(&["scripts/figures", TABLES]);
    let page = project.path().join(TABLES);
    fs::write(&page, PAGE).unwrap();
    assert!(run(&project, "scripts/figures", &["one", "echo", CRITERION]));
    let table = "\
        | benchmark | time | per second |\n\
        |---|---|---|\n\
        | room/groups of 1 | 626.47 ns | 1.5962 M |\n\
        | room/a name that is longer than its column | 1.1820 ms | 216.58 |\n\n";
    let text = fs::read_to_string(&page).unwrap();
    assert!(text.contains(table), "{text}");
}

#[test]
fn the_page_has_a_section_for_each_measurement() {
    let (bench, page) = (read("scripts/bench"), read(TABLES));
    let list = bench.split("measurements=\"\n").nth(1).and_then(|rest| rest.split("\n\"").next()).unwrap();
    let names: Vec<&str> = list.lines().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(names.len(), page.matches("\n<!-- /").count(), "{names:?}");
    for name in names {
        assert!(page.contains(&format!("\n<!-- {name} -->\n")), "{name}");
        assert!(page.contains(&format!("\n<!-- /{name} -->\n")), "{name}");
    }
}

#[test]
fn the_headline_figures_are_those_of_the_tables() {
    let files = ["scripts/headline", TABLES, "docs/internals/benchmarks.md", "README.md"];
    let project = project(&files);
    assert!(run(&project, "scripts/headline", &[]), "a table has lost a figure");
    for file in &files[1..] {
        let written = fs::read_to_string(project.path().join(file)).unwrap();
        assert_eq!(written, read(file), "{file}: run scripts/headline");
    }
}

#[test]
fn the_charts_are_those_of_the_tables() {
    let project = project(&["scripts/charts", TABLES]);
    let draw = || Command::new("python3").arg(project.path().join("scripts/charts")).output().unwrap();
    let charts = |root: &Path| {
        let files = fs::read_dir(root.join(CHARTS)).unwrap().map(Result::unwrap);
        BTreeMap::from_iter(files.map(|file| (file.file_name(), read(file.path()))))
    };
    let output = draw();
    assert!(output.status.success(), "{output:?}");
    assert!(charts(project.path()) == charts(Path::new(ROOT)), "run scripts/charts");

    fs::write(project.path().join(TABLES), read(TABLES).replace("| killed |", "| renamed |")).unwrap();
    assert!(!draw().status.success(), "a table has lost a row");
}
