//! The text of a writer: what to send next, what to repeat, and where a long text continues in a further message.

use anyhow::{Error, Result, ensure};
use protocol::streamed::{EndReason, STATUS_CHARS};

use super::message::StreamItem;

/// From these percentages of its capacity, a part ends before the next paragraph outside code, line, and word.
const CUT_PERCENT: [usize; 3] = [85, 95, 99];
/// A longer line opens no code block, so that repeating it leaves space for text.
const MAX_FENCE_BYTES: usize = 80;

/// What a writer has taken from its stream.
#[derive(Debug, Default)]
pub(super) struct OutgoingText {
    /// From the beginning of the current part.
    text: String,
    /// The text of the parts that other writers have stored, as long as `text` is a beginning of it.
    skipped: String,
    /// The first line of the code block that those parts leave open.
    skipped_fence: String,
    status: Option<String>,
    /// How the stream has ended.
    outcome: Option<Result<()>>,
    part: Part,
}

/// The message that is being written.
#[derive(Debug, Default)]
struct Part {
    /// In bytes of JSON, like `size`.
    capacity: usize,
    size: usize,
    /// Bytes of the text that belong to it.
    length: usize,
    /// Bytes that the room has.
    acknowledged: usize,
    is_in_code: bool,
    is_full: bool,
    has_new_status: bool,
}

impl OutgoingText {
    /// Another writer has stored a part with this text. Call it before the first item.
    pub(super) fn skip(&mut self, stored: &str) {
        self.skipped.push_str(stored.strip_prefix(&self.skipped_fence).unwrap_or(stored));
        self.skipped_fence = open_fence(stored).to_owned();
    }

    /// Begins the first part, or the one after the current part. A code block that was cut is opened again.
    pub(super) fn begin_part(&mut self, capacity: usize) {
        let fence = open_fence(self.part_text()).to_owned();
        self.text.replace_range(..self.part.length, &fence);
        self.part = Part { capacity, ..Part::default() };
        self.fill_part();
    }

    /// Takes the stream's next item, or `None` at its end.
    pub(super) fn push(&mut self, item: Option<StreamItem>) {
        match item {
            Some(StreamItem::Text(text)) if text.is_empty() => {}
            Some(StreamItem::Text(text)) => {
                self.text.push_str(&text);
                self.status = None;
            }
            Some(StreamItem::Status(status)) => {
                self.status = (!status.is_empty()).then(|| shortened(status));
                self.part.has_new_status = true;
            }
            Some(StreamItem::Failed(error)) => self.outcome = Some(Err(error)),
            None => self.outcome = Some(Ok(())),
        }
        if self.text.starts_with(&self.skipped) {
            self.text.replace_range(
                ..std::mem::take(&mut self.skipped).len(),
                &std::mem::take(&mut self.skipped_fence),
            );
        } else if !self.skipped.starts_with(&self.text) || matches!(self.outcome, Some(Ok(()))) {
            self.skipped.clear();
            self.skipped_fence.clear();
        }
        self.fill_part();
    }

    /// Takes the first good place for a cut, and not the best one, because text that was sent can't be taken back.
    fn fill_part(&mut self) {
        let part = &mut self.part;
        while self.skipped.is_empty() && !part.is_full {
            let (before, rest) = self.text.split_at(part.length);
            let Some(next) = rest.chars().next() else { return };
            let [paragraph, line, word] =
                CUT_PERCENT.map(|percent| part.size >= part.capacity / 100 * percent);
            let is_good_place = (paragraph && !part.is_in_code && before.ends_with("\n\n"))
                || (line && before.ends_with('\n'))
                || (word && before.ends_with(' '));
            part.is_full =
                (is_good_place && !next.is_whitespace()) || part.size + json_size(next) > part.capacity;
            if !part.is_full {
                part.is_in_code ^= next != '`' && before.ends_with("```");
                part.length += next.len_utf8();
                part.size += json_size(next);
            }
        }
    }

    /// The text of the current part.
    pub(super) fn part_text(&self) -> &str {
        &self.text[..self.part.length]
    }

    /// How the current part ends. `None` while it accepts more items.
    pub(super) fn end(&self) -> Option<EndReason> {
        if self.part.is_full {
            return Some(EndReason::Continued);
        }
        Some(if self.outcome.as_ref()?.is_ok() { EndReason::Finished } else { EndReason::Interrupted })
    }

    pub(super) fn take_failure(&mut self) -> Option<Error> {
        self.outcome.take_if(|outcome| outcome.is_err())?.err()
    }

    /// Whether an addition would do more than keep the lease.
    pub(super) fn has_news(&self) -> bool {
        self.part.acknowledged < self.part.length || self.part.has_new_status || self.end().is_some()
    }

    /// The offset, text and status of the next addition.
    pub(super) fn next_addition(&mut self) -> (usize, &str, Option<&str>) {
        self.part.has_new_status = false;
        (self.part.acknowledged, &self.part_text()[self.part.acknowledged..], self.status.as_deref())
    }

    /// The room has so many bytes. After a server has failed, that can be fewer than before.
    pub(super) fn acknowledge(&mut self, length: usize) -> Result<()> {
        ensure!(self.part_text().is_char_boundary(length), "the server reports a length that was never sent");
        self.part.acknowledged = length;
        Ok(())
    }
}

/// The first line of the code block in which a text ends; empty if there is none.
fn open_fence(text: &str) -> &str {
    let ticks = |line: &str| line.trim().bytes().take_while(|byte| *byte == b'`').count();
    let is_fence = |line: &&str| {
        ticks(line) >= 3 && ticks(line) == line.matches('`').count() && line.len() <= MAX_FENCE_BYTES
    };
    text.split_inclusive('\n').filter(is_fence).fold("", |open, line| match open {
        "" => line,
        _ if ticks(line) >= ticks(open) && ticks(line) == line.trim().len() => "",
        _ => open,
    })
}

fn json_size(char: char) -> usize {
    match char {
        '"' | '\\' | '\n' | '\r' | '\t' | '\u{8}' | '\u{c}' => 2,
        '\0'..' ' => 6,
        _ => char.len_utf8(),
    }
}

fn shortened(status: String) -> String {
    if status.chars().count() <= STATUS_CHARS {
        return status;
    }
    status.chars().take(STATUS_CHARS - 1).chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The parts of a text that arrives in items of so many characters, after another writer has stored `stored`.
    fn parts(stored: &str, text: &str, chars: usize) -> Vec<String> {
        let text: Vec<char> = text.chars().collect();
        let mut items = text.chunks(chars).map(|chunk| String::from_iter(chunk).into());
        let (mut outgoing, mut parts) = (OutgoingText::default(), Vec::new());
        outgoing.skip(stored);
        while outgoing.end() != Some(EndReason::Finished) {
            outgoing.begin_part(100);
            while outgoing.end().is_none() {
                outgoing.push(items.next());
            }
            parts.push(outgoing.part_text().to_owned());
        }
        parts
    }

    #[test]
    fn a_long_text_is_cut_at_a_paragraph_outside_code_however_it_arrives() {
        let x = |count| "x".repeat(count);
        for first in [
            format!("a\n\n{}\n\n", x(80)),
            format!("```\n{}\n\nb\n```\n\n", x(77)),
            x(94) + "\n",
            x(98) + " ",
            x(100),
        ] {
            for chars in [1, 7, 500] {
                assert_eq!(parts("", &format!("{first}the rest"), chars), [first.as_str(), "the rest"]);
            }
        }
        assert_eq!(parts("", &x(100), 1), [x(100)]);
    }

    #[test]
    fn a_code_block_that_is_cut_is_opened_again_also_after_a_takeover() {
        let first = format!("```py\n{}\n", "x".repeat(88));
        let text = format!("{first}rest\n```");
        assert_eq!(parts("", &text, 3), [first.as_str(), "```py\nrest\n```"]);
        assert_eq!(parts(&first, &text, 3), ["```py\nrest\n```"]);
        assert_eq!(parts(&first, "other", 3), ["other"]);
    }

    #[test]
    fn escapes_count_towards_the_capacity() {
        let text = "\"é\u{1}\\🙂\t\u{7f}".repeat(40);
        let parts = parts("", &text, 3);
        assert_eq!(parts.concat(), text);
        for part in &parts[..parts.len() - 1] {
            assert!((95..=100).contains(&(serde_json::to_string(part).unwrap().len() - 2)), "{part}");
        }
    }

    #[test]
    fn stored_parts_are_skipped_only_if_the_text_repeats_them() {
        for (text, written) in
            [("one two three", "three"), ("one ten three", "one ten three"), ("one", "one")]
        {
            assert_eq!(parts("one two ", text, 3), [written]);
        }
    }

    #[test]
    fn text_that_the_room_has_lost_is_sent_again() {
        let mut outgoing = OutgoingText::default();
        outgoing.begin_part(100);
        outgoing.push(Some("été".into()));
        outgoing.acknowledge(5).unwrap();
        assert!(!outgoing.has_news());
        outgoing.acknowledge(2).unwrap();
        assert!(outgoing.has_news());
        assert_eq!(outgoing.next_addition(), (2, "té", None));
        assert!(outgoing.acknowledge(1).is_err() && outgoing.acknowledge(6).is_err());
    }

    #[test]
    fn a_status_is_repeated_until_text_follows() {
        let mut outgoing = OutgoingText::default();
        outgoing.begin_part(100);
        outgoing.push(Some(StreamItem::Status("é".repeat(201))));
        outgoing.push(Some("".into()));
        for is_new in [true, false] {
            assert_eq!(outgoing.has_news(), is_new);
            assert_eq!(outgoing.next_addition().2.unwrap(), "é".repeat(199) + "…");
        }
        outgoing.push(Some("a".into()));
        assert_eq!(outgoing.next_addition(), (0, "a", None));
    }
}
