//! The fields and colours that the cards of all formats have.

use protocol::cards::Field;

use super::{mrkdwn::Converter, stack::Part};
use crate::markdown;

/// A field with a converted value, unless both its title and its value are blank.
pub(super) fn named_value(
    title: &str,
    value: Option<String>,
    short: bool,
    converter: &mut Converter,
) -> Option<Part> {
    let title = converter
        .label(title, "")
        .map(|label| markdown::with_address(&label.text, &label.url.unwrap_or_default()));
    (title.is_some() || value.is_some())
        .then(|| Part::Field(Field { title, value: value.unwrap_or_default(), short }))
}

/// A colour as `#rrggbb`.
pub(super) fn colour(text: &str) -> Option<String> {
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
