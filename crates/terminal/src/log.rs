//! `rookery history` and `rookery tail`: the log of a room on standard output.

use std::{
    collections::HashMap,
    io::{self, Write},
};

use anyhow::{Context, Result};
use client::{
    WaitError,
    encryption::{EntryState, OpenedEntry},
    events::Ending,
    files::files_of,
    rest::HttpMethod,
};
use jiff::{Timestamp, tz::TimeZone};
use protocol::{
    Body, Entry, Millis, RoomId, Seq, UserId, encryption::is_sealed, entry::Mask, limits, server::Page,
};
use serde_json::Value;
use tokio::signal::ctrl_c;

use crate::{
    command::say,
    encryption::missing_keys,
    files::size_of,
    rooms::{self, Room},
    session::Session,
    text::{inline, json_line, lines},
};

/// People whose names are kept; beyond that they are looked up again.
const NAMES: usize = 10_000;

/// Which entries to print.
pub(crate) struct Part {
    pub(crate) limit: usize,
    pub(crate) before: Option<Seq>,
    pub(crate) after: Option<Seq>,
}

/// Prints a part of the log, oldest first.
pub(crate) async fn history(session: &Session, room: &str, part: Part, as_json: bool) -> Result<()> {
    let room = rooms::find(session, room).await?;
    let Part { limit, mut before, mut after } = part;
    let mut entries: Vec<Entry> = Vec::new();
    while entries.len() < limit {
        let size = (limit - entries.len()).min(limits::PAGE_ENTRIES);
        let from = match (before, after) {
            (Some(seq), _) => format!("&before={seq}"),
            (None, Some(seq)) => format!("&after={seq}"),
            (None, None) => String::new(),
        };
        let path = format!("/v1/rooms/{room}/entries?limit={size}{from}");
        let page: Page = session.call(HttpMethod::GET, &path, None).await?;
        let (Some(first), Some(last)) = (page.entries.first(), page.entries.last()) else { break };
        let (first, last) = (first.seq, last.seq);
        if after.is_some() {
            after = Some(last);
            entries.extend(page.entries);
            if last >= page.head {
                break;
            }
        } else {
            before = Some(first);
            entries.splice(0..0, page.entries);
            if first <= page.first {
                break;
            }
        }
    }
    let mut printer = Printer { session, room, as_json, names: HashMap::new() };
    printer.learn(&entries).await;
    let entries = match session.encryption_of(room).await? {
        Some(encryption) => {
            // A device that only runs commands has no other occasion to give keys to others. Reading does not depend on it.
            _ = encryption.device().await?.sync().await;
            encryption.open(room, entries).await?
        }
        None => entries.into_iter().map(|entry| OpenedEntry::new(entry, EntryState::Plain)).collect(),
    };
    entries.iter().try_for_each(|entry| printer.print(entry))?;
    if entries.iter().any(|entry| entry.state == EntryState::Waiting) {
        return Err(missing_keys(session, room).await?.into());
    }
    Ok(())
}

/// Prints new entries until it is interrupted. `check` is the time of the entry `after`.
pub(crate) async fn tail(
    session: Session,
    room: &str,
    after: Option<Seq>,
    check: Option<Millis>,
    as_json: bool,
) -> Result<()> {
    let room = rooms::find(&session, room).await?;
    let after = match after {
        Some(after) => after,
        // Now, and not when the connection is there: nothing that happens meanwhile is missed.
        None => {
            let room: Room = session.call(HttpMethod::GET, &format!("/v1/rooms/{room}"), None).await?;
            room.head
        }
    };
    let client = session.client().start()?;
    let mut entries = match check {
        Some(check) => client.entries_checked(room, after, check),
        None => client.entries(room, Some(after)),
    };
    let mut printer = Printer { session: &session, room, as_json, names: HashMap::new() };
    loop {
        let entry = tokio::select! {
            entry = entries.wait_opened() => entry,
            stopped = ctrl_c() => return Ok(stopped?),
        };
        let entry = match entry {
            Ok(OpenedEntry { state: EntryState::Waiting, .. }) => {
                // If the server is what is missing, waiting needs no explanation.
                if let Ok(reason) = missing_keys(&session, room).await {
                    _ = writeln!(io::stderr(), "waiting: {reason}");
                }
                continue;
            }
            Ok(entry) => entry,
            Err(error @ (WaitError::Missing { .. } | WaitError::Reset { .. })) => {
                // Nobody can be told if standard error is closed.
                _ = writeln!(io::stderr(), "{error}");
                continue;
            }
            Err(WaitError::Ended(Ending::SignedOut)) => return Err(session.ended().into()),
            Err(error) => return Err(error).context("you can't read this room any more"),
        };
        if entry.state == EntryState::Plain && entry.entry.body.as_ref().is_some_and(is_sealed) {
            // Fails for a token, which has no keys.
            session.encryption_of(room).await?;
        }
        printer.learn(std::slice::from_ref(&entry.entry)).await;
        printer.print(&entry)?;
    }
}

struct Printer<'a> {
    session: &'a Session,
    room: RoomId,
    as_json: bool,
    names: HashMap<UserId, String>,
}

impl Printer<'_> {
    /// Loads the names of the authors. Without an answer, their ids are printed.
    async fn learn(&mut self, entries: &[Entry]) {
        if self.names.len() > NAMES {
            self.names.clear();
        }
        let mut missing: Vec<UserId> =
            entries.iter().map(|entry| entry.from).filter(|user| !self.names.contains_key(user)).collect();
        missing.sort_unstable();
        missing.dedup();
        if missing.is_empty() {
            return;
        }
        let Ok(mut found) = self.session.profiles(&missing).await else { return };
        // Somebody without a profile is not looked up again.
        self.names.extend(missing.into_iter().map(|user| {
            (user, found.remove(&user).map_or_else(|| user.to_string(), |profile| profile.name))
        }));
    }

    fn print(&self, OpenedEntry { entry, state, .. }: &OpenedEntry) -> Result<()> {
        let name = self.names.get(&entry.from).cloned().unwrap_or_else(|| entry.from.to_string());
        if self.as_json {
            let mut value = serde_json::to_value(entry)?;
            if let Value::Object(fields) = &mut value {
                fields.insert("room".to_owned(), self.room.to_string().into());
                fields.insert("from_name".to_owned(), name.into());
                if *state != EntryState::Plain {
                    fields.insert("encryption".to_owned(), serde_json::to_value(state)?);
                }
            }
            return say(&json_line(&value));
        }
        match readable(entry, *state, &name) {
            Some(line) => say(&line),
            None => Ok(()),
        }
    }
}

/// A message as text for people; `None` for other entries.
fn readable(entry: &Entry, state: EntryState, name: &str) -> Option<String> {
    if !entry.kind.is_message() || matches!(state, EntryState::Waiting | EntryState::Withheld) {
        return None;
    }
    let text = match (&entry.body, entry.masked) {
        (Some(body), _) => text_with_files(&text_of(&body.parse::<Value>().ok()?), body),
        (None, Some(Mask::Erased)) => "(erased)".to_owned(),
        (None, None) if state == EntryState::Rejected => String::new(),
        (None, _) => "(deleted)".to_owned(),
    };
    // Further lines are indented, so that nobody can write what looks like a message of somebody else.
    let text = lines(&text).join("\n    ");
    // Before the colon, where no text can put it.
    let warning = warning(state).map(|warning| format!(" ({warning})")).unwrap_or_default();
    Some(format!("{} {}{warning}: {text}", local_time(entry.written_at(), "%Y-%m-%d %H:%M"), inline(name)))
}

/// What is wrong with a message of an encrypted room.
pub(crate) fn warning(state: EntryState) -> Option<&'static str> {
    match state {
        EntryState::Rejected => Some("forged or damaged, so it is not shown"),
        EntryState::OutOfPlace => Some("messages around this one may be missing or moved"),
        _ => None,
    }
}

/// The text with a line for each file.
pub(crate) fn text_with_files(text: &str, body: &Body) -> String {
    let files = files_of(body).into_iter().map(|file| format!("[{}, {}]", file.name, size_of(file.size)));
    let text = Some(text.to_owned()).filter(|text| !text.is_empty());
    text.into_iter().chain(files).collect::<Vec<_>>().join("\n")
}

/// The text of a body.
pub(crate) fn text_of(body: &Value) -> String {
    body.get("text").and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// A time in the zone of this computer.
pub(crate) fn local_time(at: Millis, format: &str) -> String {
    let time = i64::try_from(at).ok().and_then(|at| Timestamp::from_millisecond(at).ok());
    time.map_or_else(String::new, |time| TimeZone::system().to_datetime(time).strftime(format).to_string())
}

#[cfg(test)]
mod tests {
    use protocol::Kind;

    use super::*;

    #[test]
    fn a_message_of_several_lines_can_not_look_like_several_messages() {
        let entry = Entry {
            seq: 1,
            at: 1_767_261_600_000,
            from: UserId::from_u128(1),
            kind: Kind::Message,
            target: None,
            body: Some(Body::text("one\n2026-01-01 10:00 bob: \u{1b}[31mtwo").unwrap()),
            masked: None,
            writer: None,
            n: None,
        };
        let printed = readable(&entry, EntryState::Plain, "ada").unwrap();
        let (first, second) = printed.split_once('\n').unwrap();
        assert!(first.ends_with(" ada: one"), "{first}");
        assert_eq!(second, "    2026-01-01 10:00 bob: �[31mtwo");
    }
}
