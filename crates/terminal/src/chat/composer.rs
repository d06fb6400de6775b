//! The line that people write in. The cursor moves by whole characters as people see them, such as emoji of several parts.

use unicode_segmentation::UnicodeSegmentation;

/// Text with a cursor.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Composer {
    text: String,
    /// In bytes, always between two characters.
    cursor: usize,
}

impl Composer {
    /// The text with the cursor at its end.
    pub(crate) fn of(text: &str) -> Self {
        Self { text: text.to_owned(), cursor: text.len() }
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.text.is_empty()
    }

    /// The text before the cursor.
    pub(crate) fn before(&self) -> &str {
        &self.text[..self.cursor]
    }

    pub(crate) fn take(&mut self) -> String {
        self.cursor = 0;
        std::mem::take(&mut self.text)
    }

    pub(crate) fn insert(&mut self, text: &str) {
        // Pasted line ends come as carriage returns; other control characters mean nothing in a message.
        let text: String = text
            .replace("\r\n", "\n")
            .replace('\r', "\n")
            .chars()
            .filter(|char| !char.is_control() || matches!(char, '\n' | '\t'))
            .collect();
        self.text.insert_str(self.cursor, &text);
        self.cursor += text.len();
    }

    /// Replaces the last `bytes` before the cursor.
    pub(crate) fn replace_before(&mut self, bytes: usize, text: &str) {
        let start = self.cursor.saturating_sub(bytes);
        self.text.replace_range(start..self.cursor, text);
        self.cursor = start + text.len();
    }

    fn previous(&self) -> usize {
        self.before().grapheme_indices(true).next_back().map_or(0, |(at, _)| at)
    }

    fn next(&self) -> usize {
        let rest = &self.text[self.cursor..];
        self.cursor + rest.graphemes(true).next().map_or(0, str::len)
    }

    pub(crate) fn left(&mut self) {
        self.cursor = self.previous();
    }

    pub(crate) fn right(&mut self) {
        self.cursor = self.next();
    }

    pub(crate) fn backspace(&mut self) {
        self.replace_before(self.cursor - self.previous(), "");
    }

    pub(crate) fn delete(&mut self) {
        let end = self.next();
        self.text.replace_range(self.cursor..end, "");
    }

    /// To the beginning of the line.
    pub(crate) fn home(&mut self) {
        self.cursor = self.before().rfind('\n').map_or(0, |at| at + 1);
    }

    /// To the end of the line.
    pub(crate) fn end(&mut self) {
        self.cursor += self.text[self.cursor..].find('\n').unwrap_or(self.text.len() - self.cursor);
    }

    pub(crate) fn delete_word(&mut self) {
        let trimmed = self.before().trim_end();
        let start = trimmed.rfind(char::is_whitespace).map_or(0, |at| at + 1);
        // The space may have several bytes.
        let start = (start..=self.cursor).find(|at| self.text.is_char_boundary(*at)).unwrap_or(self.cursor);
        self.replace_before(self.cursor - start, "");
    }

    pub(crate) fn delete_to_start(&mut self) {
        let end = self.cursor;
        self.home();
        self.text.replace_range(self.cursor..end, "");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emoji_of_several_parts_is_one_character() {
        let mut composer = Composer::of("a👩‍👩‍👧b");
        composer.left();
        composer.backspace();
        assert_eq!((composer.text(), composer.before()), ("ab", "a"));
        composer.delete();
        composer.left();
        composer.left();
        composer.backspace();
        assert_eq!((composer.text(), composer.before()), ("a", ""));
    }

    #[test]
    fn words_and_lines_are_deleted() {
        let mut composer = Composer::of("first\nnew york\u{3000}city");
        composer.delete_word();
        assert_eq!(composer.text(), "first\nnew york\u{3000}");
        composer.home();
        assert_eq!(composer.before(), "first\n");
        composer.end();
        composer.delete_to_start();
        assert_eq!(composer.text(), "first\n");
    }

    #[test]
    fn pasted_text_keeps_its_lines_and_loses_escape_sequences() {
        let mut composer = Composer::default();
        composer.insert("one\rtwo\r\n\u{1b}[31mthree");
        assert_eq!(composer.text(), "one\ntwo\n[31mthree");
    }
}
