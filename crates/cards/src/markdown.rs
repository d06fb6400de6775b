//! Writes the Markdown that [`protocol::markup`] reads.

mod address;
mod inline;
mod table;

use protocol::markup;

pub(crate) use address::{is_address, picture_url, target, url, with_address};
pub(crate) use inline::{Kind, Run, Style, inline};
pub(crate) use table::table;

const FENCE: usize = 3;

/// The text with Unix line breaks, and no other control characters than those and tabs.
pub(crate) fn without_controls(text: &str) -> String {
    let mut text = text.replace("\r\n", "\n").replace('\r', "\n");
    text.retain(|char| !char.is_control() || matches!(char, '\n' | '\t'));
    text
}

/// The text without empty lines around it; `None` if nothing can be seen.
pub(crate) fn visible(text: &str) -> Option<String> {
    (!markup::is_blank(text)).then(|| text.trim_start_matches('\n').trim_end().to_owned())
}

/// Markdown that somebody else has written, made safe to be followed by more.
pub(crate) fn foreign(text: &str) -> Option<String> {
    visible(&without_controls(text)).map(with_closed_fence)
}

/// One line. If it begins like an item of a list, it becomes one: that is what its author means.
pub(crate) fn line(mut runs: Vec<Run>) -> String {
    let mut margin = String::new();
    if let Some(first) = runs.first_mut().filter(|run| run.kind == Kind::Text && run.style == Style::NONE) {
        margin = first.text.drain(..margin_of(&first.text)).collect();
    }
    let text = inline(&runs);
    // Behind an indentation, a backslash would not escape `#`, `>` and `-`.
    if margin.trim().is_empty() && text.starts_with('\\') { text } else { margin + &text }
}

/// The length of the indentation and of the marker of an item. `* 5 * * *` is a schedule, and `- - -` no list either.
fn margin_of(text: &str) -> usize {
    let start = text.trim_start();
    let is_marker = |word: &str, rest: &str| match word {
        "*" => !rest.contains('*'),
        "-" => !rest.starts_with('-'),
        "+" | "•" => true,
        _ => word.strip_suffix(['.', ')']).is_some_and(|number| number.parse::<u32>().is_ok()),
    };
    let item = start.split_once([' ', '\t']).filter(|(word, rest)| is_marker(word, rest.trim_start()));
    text.len() - item.map_or(start, |(_, rest)| rest.trim_start()).len()
}

/// A block of code; empty if the code is blank.
pub(crate) fn code_block(code: &str) -> String {
    let Some(code) = visible(code) else { return String::new() };
    let fence = "`".repeat(backticks(&code).map(|length| length + 1).fold(FENCE, usize::max));
    format!("{fence}\n{code}\n{fence}")
}

/// About the first `bytes` of a text. It ends with `…` if it was longer, and neither within a link nor within a block of code.
pub(crate) fn shortened(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        return text.to_owned();
    }
    let (mut head, rest) = text.split_at(text.floor_char_boundary(bytes));
    let word = head.trim_end_matches(|char: char| !char.is_whitespace()).len();
    // Half an address would open another page.
    if !rest.starts_with(char::is_whitespace)
        && let Some(scheme) = head[word..].rfind("://")
    {
        let start = head[..word + scheme].trim_end_matches(|char: char| char.is_ascii_alphabetic());
        if !(start.ends_with("](") && head[start.len()..].contains(')')) {
            let label = start.strip_suffix("](").and_then(|label| label.rsplit_once('['));
            head = label.map_or(start, |(before, _)| before);
        }
    }
    with_closed_fence(format!("{}…", head.trim_end()))
}

fn with_closed_fence(text: String) -> String {
    let fences = backticks(&text).filter(|length| *length >= FENCE);
    let open = fences.fold(None, |open, length| match open {
        None => Some(length),
        Some(open) => (length < open).then_some(open),
    });
    match open {
        Some(length) => format!("{text}\n{}", "`".repeat(length)),
        None => text,
    }
}

/// The lengths of the rows of backticks.
fn backticks(text: &str) -> impl Iterator<Item = usize> {
    text.split(|char| char != '`').map(str::len)
}
