//! The documentation holds together: links lead somewhere, and the README lists every page.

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

#[test]
fn packages_have_the_files_that_their_pages_link_to_or_tell_operators_to_use() {
    let folder = tempfile::tempdir().unwrap();
    let manual = folder.path();
    assert!(Command::new(root().join("scripts/manual")).arg(manual).status().unwrap().success());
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

#[test]
fn the_readme_lists_every_page() {
    let readme = fs::read_to_string(root().join("README.md")).unwrap();
    for entry in fs::read_dir(root().join("docs")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name.ends_with(".md") {
            assert!(readme.contains(&format!("](docs/{name})")), "{name}");
        }
    }
}
