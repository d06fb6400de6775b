//! Shows where a message has the words that somebody looks for.

use std::ops::Range;

/// Characters of a text that an excerpt shows.
const EXCERPT_CHARS: usize = 300;
/// Those of them that come before the first hit.
const CHARS_BEFORE: usize = 60;

/// A part of a text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// The text.
    pub text: String,
    /// Whether it was looked for.
    pub is_hit: bool,
}

/// The part of a text around the first hit, divided at hits. `hits` may overlap. An ellipsis shows that there is more.
pub fn excerpt(text: &str, mut hits: Vec<Range<usize>>) -> Vec<Part> {
    hits.sort_unstable_by_key(|hit| (hit.start, hit.end));
    let first = hits.first().map_or(0, |hit| hit.start);
    let start = if text.chars().nth(EXCERPT_CHARS).is_none() { 0 } else { start_before(text, first) };
    let length = text[start..].char_indices().nth(EXCERPT_CHARS).map_or(text.len() - start, |(at, _)| at);
    let end = start + length;
    let mut parts: Vec<Part> = Vec::new();
    let mut add = |text: &str, is_hit: bool| match parts.last_mut() {
        _ if text.is_empty() => {}
        Some(last) if last.is_hit == is_hit => last.text.push_str(text),
        _ => parts.push(Part { text: text.to_owned(), is_hit }),
    };
    if start > 0 {
        add("…", false);
    }
    let mut at = start;
    for hit in hits {
        let (from, upto) = (hit.start.clamp(at, end), hit.end.clamp(at, end));
        add(&text[at..from], false);
        add(&text[from..upto], true);
        at = upto;
    }
    add(&text[at..end], false);
    if end < text.len() {
        add("…", false);
    }
    parts
}

/// Where an excerpt begins: at a word, if there is one close to the hit.
fn start_before(text: &str, hit: usize) -> usize {
    let before = &text[..hit];
    let Some((earliest, _)) = before.char_indices().rev().nth(CHARS_BEFORE) else { return 0 };
    let space = before[earliest..].char_indices().find(|(_, c)| c.is_whitespace());
    space.map_or(earliest, |(at, space)| earliest + at + space.len_utf8())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marked(text: &str, hits: Vec<Range<usize>>) -> String {
        let mark = |Part { text, is_hit }| if is_hit { format!("[{text}]") } else { text };
        excerpt(text, hits).into_iter().map(mark).collect()
    }

    #[test]
    fn hits_are_marked_once_even_if_they_overlap() {
        assert_eq!(marked("東京都 tower", vec![3..9, 0..6, 10..15]), "[東京都] [tower]");
        assert_eq!(marked("nothing", vec![]), "nothing");
        assert_eq!(marked("", vec![]), "");
    }

    #[test]
    fn a_long_text_is_cut_around_the_first_hit() {
        let text = format!("{}needle {}", "é word ".repeat(100), "after ".repeat(100));
        let at = text.find("needle").unwrap();
        let shown = marked(&text, vec![at..at + 6, at + 500..at + 505]);
        assert!(shown.starts_with("…word é") || shown.starts_with("…é word"), "{shown}");
        assert!(shown.contains(" [needle] after") && shown.ends_with('…'), "{shown}");
        assert!(shown.chars().count() < EXCERPT_CHARS + 10);
    }
}
