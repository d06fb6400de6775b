//! Completes Markdown that is still being written, so that its signs don't appear and vanish again.

use std::cmp::Reverse;

use protocol::markup;

/// A last line of only these may become a list, heading, rule, table or fence.
const BLOCK_SIGNS: &str = "-+*_~`#>|:.) \t0123456789";

/// The text without an end whose meaning depends on what follows.
pub(super) fn settled(text: &str) -> String {
    let (before, line) = split_last_line(text);
    if let Some((start, _)) = open_fence(text) {
        let text = text.trim_end_matches('`').trim_end();
        let has_code = text.get(start..).is_some_and(|block| block.contains('\n'));
        return if has_code { text } else { before[..start].trim_end() }.to_owned();
    }
    if line.contains("```") {
        return text.to_owned();
    }
    let line = if line.chars().all(|char| BLOCK_SIGNS.contains(char)) { "" } else { line };
    let line = without_open_link(line);
    let text = before.to_owned() + line.trim_end_matches(['*', '_', '~', '`', '\\', '|', ' ']);
    // The head of a table is text until its divider is complete.
    let is_head = text.lines().rev().take_while(|line| line.starts_with('|')).count() == 1;
    let text = text.trim_end();
    if is_head { split_last_line(text).0 } else { text }.to_owned()
}

/// The text with the signs that close its open code and formatting.
pub(super) fn closed(text: &str) -> String {
    let text = text.trim_end();
    if let Some((_, fence)) = open_fence(text) {
        return format!("{text}\n{fence}");
    }
    // Formatting ends with its line. The innermost is closed first, and code contains no other.
    let (before, line) = split_last_line(text);
    let mut signs = ["`", "*", "**", "_", "__", "~~"];
    signs[1..].sort_by_key(|sign| Reverse(line.rfind(sign)));
    let close = |line: String, sign: &str| {
        // The parser knows which signs are open: closing one removes it from the plain text.
        let longer = format!("{line}{sign}");
        if line.contains(sign) && markup::plain(&longer).len() < markup::plain(&line).len() {
            longer
        } else {
            line
        }
    };
    before.to_owned() + &signs.into_iter().fold(line.to_owned(), close)
}

fn split_last_line(text: &str) -> (&str, &str) {
    text.split_at(text.rfind('\n').map_or(0, |at| at + 1))
}

/// Where the first line of an open code block begins, and its fence with its indentation.
fn open_fence(text: &str) -> Option<(usize, &str)> {
    let (mut open, mut start) = (None::<(usize, &str)>, 0);
    for line in text.split_inclusive('\n') {
        let rest = line.trim_start_matches([' ', '\t', '>']).trim_start_matches('`');
        let fence = &line[..line.len() - rest.len()];
        open = match open {
            Some((_, fence)) => open.filter(|_| !line.contains(fence.trim_start_matches([' ', '\t', '>']))),
            None => (fence.ends_with("```") && !rest.contains("```")).then_some((start, fence)),
        };
        start += line.len();
    }
    open
}

/// Keeps only the label of a link that is incomplete. Before `](`, a bracket may be text.
fn without_open_link(line: &str) -> String {
    let label_only = || {
        let (before, link) = line.rsplit_once('[')?;
        let (label, url) = link.split_once("](")?;
        let is_code = before.matches('`').count() % 2 == 1
            || before.ends_with(|char: char| char.is_ascii_alphanumeric());
        let is_open = !url.contains([')', ' ']);
        (is_open && !is_code).then(|| format!("{before}{label}"))
    };
    label_only().unwrap_or_else(|| line.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_visible_text_only_grows() {
        for text in [
            "A **bold *and* ~~struck~~** word, `a * b`, _été_ and ***both*** end",
            "The range [0, 1) or list[0] now",
            "## Steps\n\n1. one\n2. two\n\n- **a** b\n\n---\n> done",
            "Run:\n```sh\nls *.rs\n\necho done\n```\nThen stop",
            "- item\n  ```\n  code\n  ```\nend",
            "Prices\n\n| a | b |\n|---|---|\n| x | y |\n\nend",
            "So 2 * 3 is snake_case",
        ] {
            let mut shown = String::new();
            for end in (0..=text.len()).filter(|end| text.is_char_boundary(*end)) {
                let next = markup::plain(&closed(&settled(&text[..end])));
                assert!(next.starts_with(&shown), "{:?} shows {next:?} after {shown:?}", &text[..end]);
                shown = next;
            }
            assert_eq!(shown, markup::plain(text));
        }
    }

    #[test]
    fn open_formatting_is_shown_at_once() {
        assert_eq!(settled("See [the manual](https://a.ex"), "See the manual");
        assert_eq!(closed(&settled("a **b ~~c ")), "a **b ~~c~~**");
        assert_eq!(closed(&settled("```sh\nls\n``")), "```sh\nls\n```");
    }
}
