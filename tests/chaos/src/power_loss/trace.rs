//! Reads what `strace` has recorded: everything that processes did to the files below a folder, and everything that they sent, in
//! one order.
//!
//! The position of a line is its time. A write counts from the moment in which it began, because the disk may have some of it from
//! then on. A sync counts from its end, and only for writes that were complete when it began.

use std::{
    collections::HashMap,
    ffi::OsString,
    fs::File,
    io::{BufRead, BufReader},
    os::unix::ffi::OsStringExt,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail, ensure};

/// The system calls that [`read`] understands or has to refuse, as `strace` wants them: not every processor has all of them.
pub const CALLS: &str = "?open,openat,?openat2,?creat,write,pwrite64,writev,pwritev,?pwritev2,sendto,sendmsg,?sendmmsg,\
                         ftruncate,truncate,fallocate,fsync,fdatasync,?rename,?renameat,?renameat2,?unlink,unlinkat,?mkdir,\
                         mkdirat,?rmdir,?link,linkat,?symlink,symlinkat,?copy_file_range,sendfile,splice,mmap,\
                         ?io_uring_setup";
/// Longest data of a call that is recorded whole.
pub const LONGEST: usize = 16 << 20;

/// Something that a process did.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variant says what the fields are")]
pub enum Event {
    /// Created a file, or emptied it if it existed and `truncates`.
    Create { path: PathBuf, truncates: bool },
    /// Created a folder.
    CreateFolder(PathBuf),
    /// Wrote into a file.
    Write { path: PathBuf, offset: usize, data: Vec<u8> },
    /// Wrote without an offset. That is taken for the end of the file: otherwise the replay does not arrive at the recorded files.
    Append { path: PathBuf, data: Vec<u8> },
    /// Changed the length of a file.
    Resize { path: PathBuf, length: usize },
    /// Gave a file another name.
    Rename { from: PathBuf, to: PathBuf },
    /// Removed a name.
    Remove(PathBuf),
    /// Synced a file or a folder. Covers what had ended before `began`.
    Sync { path: PathBuf, began: usize },
    /// Sent bytes over a socket.
    Send { socket: String, data: Vec<u8> },
    /// Wrote a line elsewhere, such as to its standard output.
    Print(String),
    /// Was killed during a call, which may have had its effect or not.
    Interrupted,
}

/// An [`Event`] with its times.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// When it counts.
    pub at: usize,
    /// When the call had ended.
    pub ended: usize,
    /// What happened.
    pub event: Event,
}

/// Reads a recording, made with `strace -f -y -xx`. Gives what concerns files below `root`, sockets and printed lines, in order.
///
/// # Errors
/// When it has a call on these files that can't be replayed.
pub fn read(recording: &Path, root: &Path) -> Result<Vec<Step>> {
    let file = File::open(recording).with_context(|| format!("can't open {}", recording.display()))?;
    let mut reader = BufReader::with_capacity(1 << 20, file);
    let mut begun: HashMap<Vec<u8>, (usize, Vec<u8>)> = HashMap::new();
    let (mut steps, mut line) = (Vec::new(), Vec::new());
    for at in 0.. {
        line.clear();
        if reader.read_until(b'\n', &mut line)? == 0 {
            break;
        }
        let text = line.trim_ascii_end();
        let Some(space) = text.iter().position(|byte| *byte == b' ') else { continue };
        let (thread, text) = (&text[..space], text[space..].trim_ascii_start());
        if let Some(start) = text.strip_suffix(b"<unfinished ...>") {
            begun.insert(thread.to_vec(), (at, start.trim_ascii_end().to_vec()));
        } else if let Some(rest) = text.strip_prefix(b"<... ") {
            let Some((began, mut whole)) = begun.remove(thread) else { continue };
            let after =
                find(rest, b"resumed>").context("a resumed call without its name")? + b"resumed>".len();
            whole.extend_from_slice(&rest[after..]);
            steps.extend(step(&whole, began, at, root)?);
        } else {
            steps.extend(step(text, at, at, root)?);
        }
    }
    // Threads that were killed.
    let interrupted = begun.into_values().filter(|(_, text)| concerns(text, root));
    steps.extend(interrupted.map(|(at, _)| Step { at, ended: at, event: Event::Interrupted }));
    steps.sort_by_key(|step| step.at);
    Ok(steps)
}

fn find(text: &[u8], wanted: &[u8]) -> Option<usize> {
    text.windows(wanted.len()).position(|window| window == wanted)
}

/// Whether the first file of a call is below `root`.
fn concerns(text: &[u8], root: &Path) -> bool {
    descriptor(text).is_some_and(|path| path.starts_with(root))
}

fn step(text: &[u8], began: usize, ended: usize, root: &Path) -> Result<Option<Step>> {
    let Some(open) = text.iter().position(|byte| *byte == b'(') else { return Ok(None) };
    let (name, text) = (std::str::from_utf8(&text[..open])?, &text[open + 1..]);
    // Signals and ends of processes.
    if !name.starts_with(|first: char| first.is_ascii_lowercase()) {
        return Ok(None);
    }
    let Some(equals) = text.windows(3).rposition(|window| window == b" = ") else { return Ok(None) };
    let (arguments, result) = (text[..equals].trim_ascii_end(), &text[equals + 3..]);
    let arguments = arguments.strip_suffix(b")").unwrap_or(arguments);
    let event = match result.first() {
        Some(b'-') => return Ok(None),
        Some(b'?') => concerns(arguments, root).then_some(Event::Interrupted),
        _ => event(name, arguments, result, began, root)
            .with_context(|| format!("{name} in line {}", ended + 1))?,
    };
    let at = if matches!(event, Some(Event::Sync { .. })) { ended } else { began };
    Ok(event.map(|event| Step { at, ended, event }))
}

fn event(name: &str, arguments: &[u8], result: &[u8], began: usize, root: &Path) -> Result<Option<Event>> {
    let is_ours = |path: &Path| path.starts_with(root);
    Ok(match name {
        "open" | "openat" | "openat2" | "creat" => {
            let creates = name == "creat" || find(arguments, b"O_CREAT").is_some();
            let truncates = name == "creat" || find(arguments, b"O_TRUNC").is_some();
            let path = descriptor(result).filter(|path| is_ours(path) && (creates || truncates));
            path.map(|path| Event::Create { path, truncates })
        }
        "write" | "writev" | "sendto" | "sendmsg" | "pwrite64" => {
            let Some(path) = descriptor(arguments) else { return Ok(None) };
            let socket = path.to_str().filter(|path| path.starts_with("socket:")).map(str::to_owned);
            let length = number(result).context("no result")?;
            if let Some(socket) = socket {
                Some(Event::Send { socket, data: data(arguments, length)? })
            } else if is_ours(&path) && name != "pwrite64" {
                Some(Event::Append { path, data: data(arguments, length)? })
            } else if is_ours(&path) {
                let offset = number(last(arguments)).context("no offset")?;
                Some(Event::Write { path, offset, data: data(arguments, length)? })
            } else if name == "write" && path.to_str().is_some_and(|path| path.starts_with("pipe:")) {
                Some(Event::Print(String::from_utf8_lossy(&data(arguments, length)?).trim_end().to_owned()))
            } else {
                None
            }
        }
        "ftruncate" => descriptor(arguments)
            .filter(|path| is_ours(path))
            .map(|path| {
                anyhow::Ok(Event::Resize { path, length: number(last(arguments)).context("no length")? })
            })
            .transpose()?,
        "fsync" | "fdatasync" => {
            descriptor(arguments).filter(|path| is_ours(path)).map(|path| Event::Sync { path, began })
        }
        "mkdir" | "mkdirat" | "unlink" | "unlinkat" | "rmdir" => {
            let path = strings(arguments).next().context("no path")?;
            let path = absolute(arguments, path, root);
            let event = if name.starts_with("mkdir") { Event::CreateFolder } else { Event::Remove };
            is_ours(&path).then(|| event(path))
        }
        "rename" | "renameat" | "renameat2" => {
            let mut paths = strings(arguments).map(|path| absolute(arguments, path, root));
            let (from, to) = (paths.next().context("no path")?, paths.next().context("no second path")?);
            if !is_ours(&from) && !is_ours(&to) {
                return Ok(None);
            }
            ensure!(from.parent() == to.parent(), "{} moves into another folder", from.display());
            Some(Event::Rename { from, to })
        }
        // SQLite shares an index of its log between processes. After a power loss, it is built anew.
        "mmap" => {
            let writes = find(arguments, b"MAP_SHARED").is_some() && find(arguments, b"PROT_WRITE").is_some();
            let path = descriptor(arguments).filter(|path| writes && is_ours(path) && !is_index(path));
            ensure!(path.is_none(), "{path:?} is written through memory");
            None
        }
        _ => {
            let mut paths = strings(arguments).map(|path| absolute(arguments, path, root));
            let is_harmless =
                name != "io_uring_setup" && !concerns(arguments, root) && !paths.any(|path| is_ours(&path));
            ensure!(is_harmless, "the replay does not know this call");
            None
        }
    })
}

/// Whether this is SQLite's index of a write-ahead log.
pub(super) fn is_index(path: &Path) -> bool {
    path.to_str().is_some_and(|path| path.ends_with("-shm"))
}

/// The path of the first file descriptor. `None` if there is none, or its file was removed.
fn descriptor(text: &[u8]) -> Option<PathBuf> {
    let start = text.iter().position(|byte| *byte == b'<')? + 1;
    let length = text[start..].iter().position(|byte| *byte == b'>')?;
    let is_removed = text[start + length + 1..].starts_with(b"(deleted)");
    (!is_removed).then(|| path(&text[start..start + length]))
}

fn path(escaped: &[u8]) -> PathBuf {
    OsString::from_vec(unescaped(escaped, usize::MAX)).into()
}

/// Relative paths begin at the first descriptor, or else where the recorded processes were started: in `root`.
fn absolute(arguments: &[u8], escaped: &[u8], root: &Path) -> PathBuf {
    let path = path(escaped);
    match descriptor(arguments) {
        Some(folder) => folder.join(path),
        None => root.join(path),
    }
}

/// The quoted strings, still escaped. Quotes inside them are escaped, too.
fn strings(arguments: &[u8]) -> impl Iterator<Item = &[u8]> {
    arguments.split(|byte| *byte == b'"').skip(1).step_by(2)
}

/// All strings together, as far as the call has taken them.
fn data(arguments: &[u8], length: usize) -> Result<Vec<u8>> {
    let mut data = Vec::with_capacity(length);
    for string in strings(arguments) {
        data.extend(unescaped(string, length - data.len()));
    }
    if data.len() < length {
        bail!("only {} of {length} bytes are recorded", data.len());
    }
    Ok(data)
}

fn unescaped(text: &[u8], most: usize) -> Vec<u8> {
    let digit =
        |byte: u8| if byte.is_ascii_digit() { byte - b'0' } else { (byte | 0x20).wrapping_sub(b'a' - 10) };
    let mut bytes = Vec::with_capacity((text.len() / 4).min(most));
    let mut rest = text;
    while bytes.len() < most {
        rest = match rest {
            [b'\\', b'x', high, low, rest @ ..] => {
                bytes.push(digit(*high) << 4 | digit(*low));
                rest
            }
            [plain, rest @ ..] => {
                bytes.push(*plain);
                rest
            }
            [] => break,
        };
    }
    bytes
}

fn last(arguments: &[u8]) -> &[u8] {
    arguments.rsplit(|byte| *byte == b' ').next().unwrap_or_default()
}

fn number(text: &[u8]) -> Option<usize> {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit()).count();
    std::str::from_utf8(&text[..digits]).ok()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex(text: &str) -> String {
        text.bytes().map(|byte| format!("\\x{byte:02x}")).collect()
    }

    fn steps(lines: &[String]) -> Result<Vec<Step>> {
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("trace");
        std::fs::write(&file, lines.join("\n"))?;
        read(&file, Path::new("/r"))
    }

    #[test]
    fn a_sync_covers_what_had_ended_before_it_began() {
        let file = hex("/r/a");
        let lines = [
            format!(r#"7 pwrite64(3<{file}>, "{}", 2, 512 <unfinished ...>"#, hex("hi")),
            format!("8 fdatasync(4<{file}> <unfinished ...>"),
            "7 <... pwrite64 resumed>) = 2".to_owned(),
            "8 <... fdatasync resumed>)        = 0".to_owned(),
        ];
        let path = PathBuf::from("/r/a");
        let write = Event::Write { path: path.clone(), offset: 512, data: b"hi".to_vec() };
        let sync = Event::Sync { path, began: 1 };
        let expected = [Step { at: 0, ended: 2, event: write }, Step { at: 3, ended: 3, event: sync }];
        assert_eq!(steps(&lines).unwrap(), expected);
    }

    #[test]
    fn calls_elsewhere_and_failed_ones_are_left_out() {
        let lines = [
            format!(r#"7 pwrite64(3<{}>, "a", 1, 0) = 1"#, hex("/other/a")),
            format!("7 fsync(3<{}>) = -1 EIO (Input/output error)", hex("/r/a")),
            "7 --- SIGCHLD {si_signo=SIGCHLD} ---".to_owned(),
            format!(r#"7 openat(AT_FDCWD<{}>, "{}", O_RDONLY) = 4<{}>"#, hex("/"), hex("/r/a"), hex("/r/a")),
            "7 +++ exited with 0 +++".to_owned(),
        ];
        assert_eq!(steps(&lines).unwrap(), []);
    }

    #[test]
    fn what_can_not_be_replayed_is_refused() {
        let file = hex("/r/a");
        let mapped = format!("7 mmap(NULL, 4096, PROT_READ|PROT_WRITE, MAP_SHARED, 3<{file}>, 0) = 0x7f");
        let cut = format!(r#"7 pwrite64(3<{file}>, "{}"..., 9, 0) = 9"#, hex("abc"));
        let linked = format!(r#"7 link("{file}", "{file}") = 0"#);
        for line in [mapped, cut, linked] {
            assert!(steps(std::slice::from_ref(&line)).is_err(), "{line}");
        }
    }

    #[test]
    fn a_call_of_a_killed_process_has_an_unknown_effect() {
        let line = format!(r#"7 pwrite64(3<{}>, "a", 1, 0 <unfinished ...>"#, hex("/r/a"));
        assert_eq!(steps(&[line]).unwrap()[0].event, Event::Interrupted);
    }
}
