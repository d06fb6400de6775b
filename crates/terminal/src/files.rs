//! Files on this computer: sends them, and saves those of messages.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use client::files::{Download, FileInfo, Upload};
use protocol::{RoomId, Seq};
use tempfile::{Builder, NamedTempFile};
use tokio::{fs::File, time::Instant};

use crate::{send::repeat, session::Session};

/// Longest wait for a server to say whether a room is encrypted.
const LOOK_UP: Duration = Duration::from_secs(600);
/// Files of the same name that one folder gets.
const SAME_NAME: usize = 1_000;
/// Longest name that every file system takes, in bytes; some are left for a number.
const NAME_BYTES: usize = 240;

/// Uploads a file for a message, and returns it with a warning for the user, if there is one. `tell` hears how many bytes have arrived,
/// and of how many.
pub(crate) async fn upload(
    session: &Session,
    room: RoomId,
    path: &Path,
    mut tell: impl FnMut(u64, u64) + Send + Sync + 'static,
) -> Result<(FileInfo, Option<String>)> {
    // Even a refused upload tells the server the file's name.
    let encryption = repeat(Instant::now() + LOOK_UP, || session.encryption_of(room)).await?;
    let upload = Upload::open(room, path).await?;
    let mut upload = if encryption.is_some() { upload.encrypted().await? } else { upload };
    let may_have_location = upload.may_have_location().await?;
    let size = upload.size();
    tell(0, size);
    let file = upload.on_progress(move |sent| tell(sent, size)).finish(session.rest()).await?;
    let warning = may_have_location
        .then(|| format!("{} may show where it was taken: its location can't be removed", file.name));
    Ok((file, warning))
}

/// Saves a file of a message in a folder, and returns where it is. It replaces no other one.
pub(crate) async fn save(
    session: &Session,
    (room, seq): (RoomId, Seq),
    file: &FileInfo,
    folder: &Path,
) -> Result<PathBuf> {
    let cannot = || format!("can't write to {}", folder.display());
    std::fs::create_dir_all(folder).with_context(cannot)?;
    let new = new_file(folder).with_context(cannot)?;
    let mut out = File::from_std(new.reopen()?);
    Download::of(room, seq, file)?.finish(session.rest(), &mut out).await?;
    keep(new, folder, &file.name)
}

/// A file that is removed if it does not become complete.
fn new_file(folder: &Path) -> std::io::Result<NamedTempFile> {
    let mut builder = Builder::new();
    builder.prefix(".rookery-");
    // As other programs create files.
    #[cfg(unix)]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    builder.tempfile_in(folder)
}

/// Gives a complete file its name, or that with a number.
fn keep(mut new: NamedTempFile, folder: &Path, name: &str) -> Result<PathBuf> {
    for number in 1..=SAME_NAME {
        let path = folder.join(numbered(name, number));
        match new.persist_noclobber(&path) {
            Ok(_) => return Ok(path),
            Err(failed) if failed.error.kind() == std::io::ErrorKind::AlreadyExists => new = failed.file,
            Err(failed) => {
                return Err(failed.error).with_context(|| format!("can't write {}", path.display()));
            }
        }
    }
    bail!("{} has too many files with the name {name}", folder.display())
}

fn numbered(name: &str, number: usize) -> String {
    let dot = name.rfind('.').filter(|dot| *dot > 0 && name.len() - dot <= 16).unwrap_or(name.len());
    let (stem, end) = name.split_at(dot);
    let stem = &stem[..stem.floor_char_boundary(NAME_BYTES - end.len())];
    if number == 1 { format!("{stem}{end}") } else { format!("{stem} ({number}){end}") }
}

/// The path that somebody has written, or dropped on the terminal, which then quotes it as for a shell.
pub(crate) fn path_of(text: &str) -> PathBuf {
    let text = text.trim();
    let unquoted = ['\'', '"'].iter().find_map(|quote| text.strip_prefix(*quote)?.strip_suffix(*quote));
    let path = expanded(unquoted.unwrap_or(text));
    if unquoted.is_none() && text.contains('\\') && !path.exists() {
        return expanded(&text.replace("\\\\", "\u{0}").replace('\\', "").replace('\u{0}', "\\"));
    }
    path
}

fn expanded(text: &str) -> PathBuf {
    let home = text.strip_prefix("~/").and_then(|rest| Some(std::env::home_dir()?.join(rest)));
    home.unwrap_or_else(|| text.into())
}

/// Where saved files go.
pub(crate) fn downloads() -> PathBuf {
    expanded("~/Downloads")
}

/// The text with the beginning of a path completed as far as only one file or folder fits, and all that fit.
pub(crate) fn complete(text: &str) -> (String, Vec<String>) {
    /// Names of a folder that are looked at.
    const NAMES: usize = 10_000;
    let (folder, start) =
        text.rsplit_once('/').map_or(("", text), |(folder, start)| (&text[..=folder.len()], start));
    let listed = std::fs::read_dir(if folder.is_empty() { ".".into() } else { expanded(folder) });
    let entries = listed.into_iter().flatten().take(NAMES).flatten();
    let mut names: Vec<String> = entries
        .filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            let fits = name.starts_with(start) && (!name.starts_with('.') || start.starts_with('.'));
            fits.then(|| if entry.path().is_dir() { name + "/" } else { name })
        })
        .collect();
    names.sort();
    let common =
        names.iter().fold(names.first().cloned().unwrap_or_else(|| start.to_owned()), |common, name| {
            let same = common.char_indices().zip(name.chars()).take_while(|((_, a), b)| a == b);
            common[..same.last().map_or(0, |((at, char), _)| at + char.len_utf8())].to_owned()
        });
    (format!("{folder}{common}"), names)
}

/// A length for people.
pub(crate) fn size_of(bytes: u64) -> String {
    match bytes {
        0..1_000 => format!("{bytes} B"),
        1_000..1_000_000 => format!("{} kB", bytes / 1_000),
        1_000_000..1_000_000_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.1} GB", bytes as f64 / 1e9),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn a_saved_file_replaces_no_other_one_and_leaves_nothing_if_it_is_incomplete() {
        let folder = tempfile::tempdir().unwrap();
        let save = || keep(new_file(folder.path()).unwrap(), folder.path(), "plan.pdf").unwrap();
        fs::write(folder.path().join("plan.pdf"), "mine").unwrap();
        assert!(save().ends_with("plan (2).pdf"));
        assert!(save().ends_with("plan (3).pdf"));
        assert_eq!(fs::read(folder.path().join("plan.pdf")).unwrap(), b"mine");
        drop(new_file(folder.path()).unwrap());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 3);
    }

    #[test]
    fn a_long_name_is_cut_before_its_ending() {
        let name = numbered(&("ж".repeat(250) + ".tar"), 2);
        assert!(name.len() < 255 && name.ends_with("ж (2).tar"), "{name}");
        assert_eq!(numbered(".profile", 2), ".profile (2)");
    }

    #[test]
    fn paths_are_completed_and_can_be_quoted_as_in_a_shell() {
        let folder = tempfile::tempdir().unwrap();
        let at = folder.path().display();
        for name in ["my plan.pdf", "my photo.jpg", ".hidden"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        fs::create_dir(folder.path().join("sub")).unwrap();
        assert_eq!(
            complete(&format!("{at}/m")),
            (format!("{at}/my p"), vec!["my photo.jpg".into(), "my plan.pdf".into()])
        );
        assert_eq!(complete(&format!("{at}/s")).0, format!("{at}/sub/"));
        assert_eq!(complete(&format!("{at}/x")), (format!("{at}/x"), Vec::new()));
        let plan = folder.path().join("my plan.pdf");
        for text in
            [format!("{at}/my plan.pdf"), format!("'{at}/my plan.pdf' "), format!("{at}/my\\ plan.pdf")]
        {
            assert_eq!(path_of(&text), plan);
        }
    }
}
