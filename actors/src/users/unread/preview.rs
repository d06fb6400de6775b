//! Reduces the new entries of a large room to what a room list and its notifications need.

use protocol::{Body, Entry, Kind, mentions::Mentions};
use serde_json::Value;

/// The longest text of a preview, in bytes: more than a line of a list or a notification shows.
const TEXT_BYTES: usize = 200;

/// Leaves out the messages that mention nobody, except the newest. The first entry stays, too, so that a client can tell that it has
/// missed no frame.
pub(super) fn preview_of(entries: Vec<Entry>) -> Vec<Entry> {
    let newest = entries.iter().rposition(is_plain_message);
    let is_kept =
        |(place, entry): &(usize, Entry)| *place == 0 || Some(*place) == newest || !is_plain_message(entry);
    let shortened = |(_, entry): (usize, Entry)| Entry { body: short_body(&entry).or(entry.body), ..entry };
    entries.into_iter().enumerate().filter(is_kept).map(shortened).collect()
}

fn is_plain_message(entry: &Entry) -> bool {
    entry.kind == Kind::Message
        && entry.body.as_ref().is_some_and(|body| Mentions::of(&entry.kind, body).is_none())
}

/// `None` unless the entry has a long text.
fn short_body(entry: &Entry) -> Option<Body> {
    let has_text = entry.kind.is_message() || entry.kind == Kind::Edit;
    let body = entry.body.as_ref().filter(|body| has_text && body.as_json().len() > TEXT_BYTES)?;
    let mut body: Value = body.parse().ok()?;
    let text = body["text"].as_str().filter(|text| text.len() > TEXT_BYTES)?;
    body["text"] = format!("{}…", &text[..text.floor_char_boundary(TEXT_BYTES)]).into();
    Body::new(&body).ok()
}
