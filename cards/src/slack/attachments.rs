//! Attachments: the cards of older senders, which most alerts still are.

use protocol::{
    Millis,
    cards::{Card, Field},
};

use super::{
    blocks, dialect,
    mrkdwn::{Converter, Syntax},
    stack::{Part, Stack},
};
use crate::json::Json;

/// As seconds, this would be beyond the year 5000. A larger time is in milliseconds.
const LATEST_S: f64 = 1e11;

/// The cards of an attachment. Its blocks can make them more than one.
pub(super) fn cards_of(attachment: &Json, converter: &mut Converter) -> Vec<Card> {
    let mut pretext =
        dialect::convert(attachment.text("pretext"), syntax_of(attachment, "pretext"), converter);
    let mut stack = content_of(attachment, converter);
    if stack.is_empty() {
        let text = pretext.take().or_else(|| converter.convert(attachment.text("fallback"), Syntax::Links));
        stack.extend(text.map(Part::Text));
    }
    stack.extend(
        dialect::convert(attachment.text("footer"), Syntax::Unmistakable, converter).map(Part::Footer),
    );
    if !stack.is_empty() {
        stack.extend(time(attachment.text("ts")).map(Part::Time));
    }
    let colour = colour(attachment.text("color"));
    let mut cards = stack.into_cards();
    for card in &mut cards {
        card.pretext = pretext.take();
        card.colour.clone_from(&colour);
    }
    cards
}

fn content_of(attachment: &Json, converter: &mut Converter) -> Stack {
    let mut label =
        |text, url| converter.label(&dialect::with_slack_links(attachment.text(text)), attachment.text(url));
    let picture = |key| blocks::picture(attachment.text(key), String::new());
    let mut stack = Stack::default();
    stack.extend(label("author_name", "author_link").map(Part::Author));
    stack.extend(label("title", "title_link").map(Part::Title));
    stack.extend(
        dialect::convert(attachment.text("text"), syntax_of(attachment, "text"), converter).map(Part::Text),
    );
    let syntax = syntax_of(attachment, "fields");
    stack.extend(attachment.list("fields").iter().filter_map(|one| field(one, syntax, converter)));
    blocks::add(attachment.list("blocks"), &mut stack, converter);
    stack.extend(picture("image_url").or_else(|| picture("thumb_url")));
    stack.extend(attachment.list("actions").iter().filter_map(|one| blocks::button(one, converter)));
    stack
}

/// A sender that lists the parts with formatting has none in the others.
fn syntax_of(attachment: &Json, part: &str) -> Syntax {
    let listed = attachment.list("mrkdwn_in");
    let is_formatted = listed.is_empty() || listed.iter().any(|name| name.as_text() == part);
    if is_formatted { Syntax::Mrkdwn } else { Syntax::Unmistakable }
}

fn field(field: &Json, syntax: Syntax, converter: &mut Converter) -> Option<Part> {
    let title = converter.label(field.text("title"), "").map(|label| label.text);
    let value = dialect::convert(field.text("value"), syntax, converter);
    let short = field.flag("short") == Some(true);
    (title.is_some() || value.is_some())
        .then(|| Part::Field(Field { title, value: value.unwrap_or_default(), short }))
}

/// A colour as `#rrggbb`.
fn colour(text: &str) -> Option<String> {
    let text = text.trim().to_ascii_lowercase();
    let digits = match text.as_str() {
        "good" => "2eb886",
        "warning" => "daa038",
        "danger" => "d50200",
        hex => hex.trim_start_matches('#'),
    };
    match digits.len() {
        _ if !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) => None,
        3 => Some(format!("#{}", String::from_iter(digits.chars().flat_map(|digit| [digit, digit])))),
        6 => Some(format!("#{digits}")),
        _ => None,
    }
}

fn time(text: &str) -> Option<Millis> {
    let number: f64 = text.trim().parse().ok()?;
    let seconds = if number < LATEST_S { number } else { number / 1e3 };
    (1.0..LATEST_S).contains(&seconds).then(|| (seconds * 1e3).round() as Millis)
}
