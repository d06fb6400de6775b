//! The documentation holds together: links lead somewhere, including those in released programs, and the start page lists every page.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Folders with files that are made or fetched, not written.
const MADE: &[&str] = &["target", "node_modules", "dist", "data"];
/// Endings of files that speak of pages by their path from the root.
const SPEAKING: &[&str] = &["rs", "ts", "toml", "yml", "yaml", "sh", "md"];

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

/// Every file below a folder that somebody has written.
pub(crate) fn written(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap().to_owned();
        if name.starts_with('.') || MADE.contains(&name.as_str()) {
            continue;
        }
        if path.is_dir() {
            files.extend(written(&path));
        } else {
            files.push(path);
        }
    }
    files
}

fn ends_with(path: &Path, endings: &[&str]) -> bool {
    path.extension().is_some_and(|found| endings.iter().any(|ending| found == *ending))
}

/// The anchors that a page's headings get on GitHub and GitLab.
fn anchors(text: &str) -> Vec<String> {
    let mut is_code = false;
    let mut anchors = Vec::new();
    for line in text.lines() {
        is_code ^= line.starts_with("```");
        if let Some(title) = line.strip_prefix('#').filter(|_| !is_code) {
            let title = title.trim_start_matches('#').trim().to_lowercase();
            let kept = title.chars().filter(|char| char.is_alphanumeric() || " -_".contains(*char));
            anchors.push(kept.map(|char| if char == ' ' { '-' } else { char }).collect());
        }
    }
    anchors
}

/// Links of a page that lead nowhere within the repository.
fn broken_links(page: &Path) -> Vec<String> {
    let text = fs::read_to_string(page).unwrap();
    let links = text.split("](").skip(1).filter_map(|rest| rest.split([')', ' ']).next());
    let leads_nowhere = |link: &&str| {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        let target = if file.is_empty() { page.to_owned() } else { page.parent().unwrap().join(file) };
        let has_anchor =
            || anchors(&fs::read_to_string(&target).unwrap()).iter().any(|found| found == anchor);
        !link.contains("://") && !(target.exists() && (anchor.is_empty() || has_anchor()))
    };
    links.filter(leads_nowhere).map(|link| format!("{}: {link}", page.display())).collect()
}

#[test]
fn every_link_of_a_page_leads_somewhere() {
    let pages: Vec<PathBuf> = written(&root()).into_iter().filter(|path| ends_with(path, &["md"])).collect();
    assert!(pages.len() > 20, "{pages:?}");
    let broken: Vec<String> = pages.iter().flat_map(|page| broken_links(page)).collect();
    assert_eq!(broken, Vec::<String>::new());
}

#[test]
fn pages_that_the_code_names_exist() {
    let root = root();
    let mut missing = Vec::new();
    let mut count = 0;
    for file in written(&root).iter().filter(|path| ends_with(path, SPEAKING)) {
        let text = fs::read_to_string(file).unwrap();
        let named = text.split("docs/").skip(1).filter_map(|rest| {
            let end = rest.find(|char: char| !char.is_ascii_alphanumeric() && !"-_/.".contains(char));
            rest[..end.unwrap_or(rest.len())]
                .split_inclusive(".md")
                .next()
                .filter(|name| name.ends_with(".md"))
        });
        for name in named {
            count += 1;
            if !root.join("docs").join(name).exists() {
                missing.push(format!("{}: docs/{name}", file.display()));
            }
        }
    }
    assert!(count > 10, "{count}");
    assert_eq!(missing, Vec::<String>::new());
}

#[test]
fn files_that_pages_name_exist() {
    let root = root();
    let folders: Vec<PathBuf> = fs::read_dir(&root).unwrap().map(|entry| entry.unwrap().path()).collect();
    let is_path = |text: &str| {
        let plain = text.chars().all(|char| char.is_ascii_alphanumeric() || "-_/.".contains(char));
        let folder = text.split('/').next().unwrap();
        plain && !text.ends_with('/') && text.contains('/') && folders.contains(&root.join(folder))
    };
    let mut missing = Vec::new();
    for page in written(&root).iter().filter(|path| ends_with(path, &["md"])) {
        let text = fs::read_to_string(page).unwrap();
        let paths = text.split('`').filter(|part| is_path(part));
        // What is made exists only after a build.
        let paths = paths.filter(|path| !path.split('/').any(|folder| MADE.contains(&folder)));
        let gone = paths.filter(|path| !root.join(path).exists());
        missing.extend(gone.map(|path| format!("{}: {path}", page.display())));
    }
    assert_eq!(missing, Vec::<String>::new());
}

fn packaged_manual() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    assert!(Command::new(root().join("scripts/manual")).arg(folder.path()).status().unwrap().success());
    folder
}

#[test]
fn packages_have_the_files_that_their_pages_link_to_or_tell_operators_to_use() {
    let folder = packaged_manual();
    let manual = folder.path();
    let pages: Vec<PathBuf> = written(manual).into_iter().filter(|path| ends_with(path, &["md"])).collect();
    assert!(pages.len() > 20, "{pages:?}");
    let mut missing = Vec::new();
    for page in pages {
        missing.extend(broken_links(&page));
        let text = fs::read_to_string(&page).unwrap();
        let words = text.split(|char: char| !char.is_ascii_alphanumeric() && !"-_/.".contains(char));
        let named = words.filter(|word| word.starts_with("deploy/") || word.starts_with("examples/"));
        let absent = named.map(|path| path.trim_end_matches('.')).filter(|path| !manual.join(path).exists());
        missing.extend(absent.map(|path| format!("{}: {path}", page.display())));
    }
    assert_eq!(missing, Vec::<String>::new());
}

/// The path from `docs/` and the text of each page.
fn manual_pages() -> Vec<(String, String)> {
    let docs = root().join("docs");
    let paths = written(&docs).into_iter().filter(|path| ends_with(path, &["md"]));
    let name = |path: &Path| path.strip_prefix(&docs).unwrap().display().to_string();
    let pages = Vec::from_iter(paths.map(|path| (name(&path), fs::read_to_string(&path).unwrap())));
    assert!(pages.len() > 20, "{}", pages.len());
    pages
}

#[test]
fn the_start_page_lists_every_page() {
    let lists = |folder: &str, page: &str| {
        let index = fs::read_to_string(root().join("docs").join(folder).join("README.md"));
        index.is_ok_and(|text| text.contains(&format!("]({page})")))
    };
    // A folder with its own README lists its pages there.
    let is_listed = |page: &str| {
        lists("", page) || page.rsplit_once('/').is_some_and(|(folder, name)| lists(folder, name))
    };
    let names = manual_pages().into_iter().map(|(name, _)| name);
    assert_eq!(Vec::from_iter(names.filter(|name| !is_listed(name))), ["README.md"]);
}

#[test]
fn only_the_page_about_updates_names_earlier_releases() {
    let changelog = fs::read_to_string(root().join("CHANGELOG.md")).unwrap();
    // Each row of the table of releases begins with the release's name.
    let rows = changelog.lines().skip_while(|line| !line.starts_with("|---")).skip(1);
    let names = rows.map_while(|row| {
        row.strip_prefix("| ")?.trim_start_matches(['[', '`']).split([']', '`', ',']).next()
    });
    let earlier = Vec::from_iter(names.skip(1));
    assert!(earlier.len() >= 5, "{earlier:?}");
    let names_a_release = |line: &str| {
        let mut words = line.split(|char: char| !char.is_ascii_alphanumeric() && char != '.');
        words.any(|word| earlier.contains(&word.trim_matches(['v', '.'])))
    };
    // In this line, the comparison of chat servers records which versions it has measured.
    let is_measurement = |line: &str| line.starts_with("Medians (lowest to highest)");
    let mut pages = manual_pages();
    pages.retain(|(_, text)| text.lines().any(|line| names_a_release(line) && !is_measurement(line)));
    assert_eq!(Vec::from_iter(pages.iter().map(|(name, _)| name)), ["operate/updating.md"]);
}
