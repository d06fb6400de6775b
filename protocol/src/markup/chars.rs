//! Classes of characters.

/// Stands for what is beyond the ends of a line.
const EDGE: char = ' ';

/// The character at a position, or a space.
pub(super) fn get(chars: &[char], at: usize) -> char {
    chars.get(at).copied().unwrap_or(EDGE)
}

/// The character before a position, or a space.
pub(super) fn before(chars: &[char], at: usize) -> char {
    at.checked_sub(1).map_or(EDGE, |at| get(chars, at))
}

/// How often the character at `at` stands there in a row.
pub(super) fn run_at(chars: &[char], at: usize) -> usize {
    chars[at..].iter().take_while(|char| **char == chars[at]).count()
}

/// A letter, digit or accent of any script. The two half-width sound marks are eyes of emoticons.
pub(super) fn is_letter(char: char) -> bool {
    (char.is_alphanumeric() || matches!(char, '\u{300}'..='\u{36f}'))
        && !matches!(char, '\u{ff9e}' | '\u{ff9f}')
}

/// A digit, or a Latin, Greek or Cyrillic letter. Other scripts join words without a space, so a sign may stand between any two letters.
pub(super) fn is_word(char: char) -> bool {
    is_letter(char) && matches!(char, '\0'..='\u{52f}' | '\u{1e00}'..='\u{1fff}')
}

/// Of Thai, Lao, Chinese, Japanese or Korean.
pub(super) fn is_east_asian(char: char) -> bool {
    matches!(char, '\u{e00}'..='\u{eff}' | '\u{2e80}'..='\u{d7ff}')
}

pub(super) fn is_emoji(char: char) -> bool {
    matches!(char, '\u{2600}'..='\u{27bf}' | '\u{1f000}'..='\u{1faff}')
}

/// Whether a character takes no ink: spaces, controls, what Unicode calls default ignorable, and blank symbols.
pub fn is_invisible(char: char) -> bool {
    char.is_whitespace()
        || char.is_control()
        || matches!(char,
            '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}'
            | '\u{180b}'..='\u{180f}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{206f}'
            | '\u{2800}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fffc}'
            | '\u{1bca0}'..='\u{1bca3}' | '\u{1d159}' | '\u{1d173}'..='\u{1d17a}' | '\u{e0000}'..='\u{e0fff}')
}

/// Whether a text has nothing that can be seen.
pub fn is_blank(text: &str) -> bool {
    text.chars().all(is_invisible)
}
