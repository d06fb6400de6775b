//! Texts without markup: names, titles and descriptions.

use protocol::{cards::Label, markup};

/// Longest title or other label, in characters.
pub(crate) const LABEL_CHARS: usize = 1_024;

/// The text in one line of at most `chars` characters, without controls and without what would turn the direction of the text
/// around it. `None` if nothing can be seen.
pub(crate) fn line(text: &str, chars: usize) -> Option<String> {
    let is_unwanted =
        |char: char| char.is_control() || matches!(char, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let text: String = text.chars().filter(|char| char.is_whitespace() || !is_unwanted(*char)).collect();
    let mut line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    if line.chars().nth(chars).is_some() {
        line = line.chars().take(chars.saturating_sub(1)).collect();
        line.truncate(line.trim_end().len());
        line.push('…');
    }
    (!markup::is_blank(&line)).then_some(line)
}

/// A label, unless its text is blank.
pub(crate) fn label(text: &str, url: Option<String>) -> Option<Label> {
    Some(Label { text: line(text, LABEL_CHARS)?, url })
}
