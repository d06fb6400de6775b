//! The text of a message as styled paragraphs, and a paragraph as lines of a given width.

use protocol::markup::{self, Block, Inline};
use ratatui::{
    style::{Color, Modifier, Style},
    text::Span,
};
use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

use super::completion::with_emoji;
use crate::text::lines;

/// Chinese and Japanese punctuation that never begins a line.
const CLOSING: &str = "、。，．：；！？）」』】》〉ー";

/// Text without line breaks.
#[derive(Debug, Default)]
pub(super) struct Paragraph {
    /// What its first line begins with, such as the number of an item.
    lead: String,
    /// What its other lines begin with.
    hang: String,
    pub(super) spans: Vec<Span<'static>>,
}

impl Paragraph {
    pub(super) fn styled(text: String, style: Style) -> Self {
        Self { spans: vec![Span::styled(text, style)], ..Self::default() }
    }
}

/// The paragraphs of a message. The first one stands behind the name of the author.
pub(super) fn paragraphs(text: &str) -> Vec<Paragraph> {
    let blocks = markup::parse(&with_emoji(text));
    let mut all = of_blocks(&blocks);
    // Lines that are aligned with each other begin below the name.
    if all.len() > 1
        && matches!(blocks.first(), Some(Block::Code { .. } | Block::List { .. } | Block::Table { .. }))
    {
        all.insert(0, Paragraph::default());
    }
    all
}

fn of_blocks(blocks: &[Block]) -> Vec<Paragraph> {
    blocks.iter().flat_map(of_block).collect()
}

fn of_block(block: &Block) -> Vec<Paragraph> {
    let bold = Style::new().add_modifier(Modifier::BOLD);
    let mut all = vec![Paragraph::default()];
    match block {
        Block::Text(nodes) => write_nodes(&mut all, nodes, Style::new()),
        Block::Heading { children, .. } => write_nodes(&mut all, children, bold),
        Block::Code { text, .. } => write(&mut all, text, Style::new().fg(Color::Cyan)),
        Block::Rule => write(&mut all, "───", Style::new()),
        Block::Quote(blocks) => all = indented(of_blocks(blocks), "> ", "> "),
        Block::List { items, .. } => {
            all.clear();
            for item in items {
                let marker = format!("{} ", if item.marker.is_empty() { "•" } else { item.marker.as_str() });
                all.extend(indented(of_blocks(&item.blocks), &marker, &" ".repeat(marker.width())));
            }
        }
        Block::Table { rows, .. } => {
            all.clear();
            for (index, row) in rows.iter().enumerate() {
                all.push(Paragraph::default());
                for (column, cell) in row.iter().enumerate() {
                    write(&mut all, if column == 0 { "" } else { " | " }, Style::new());
                    write_nodes(&mut all, cell, if index == 0 { bold } else { Style::new() });
                }
            }
        }
    }
    all
}

/// Puts `first` before the first line, and `others` before all others.
fn indented(mut all: Vec<Paragraph>, first: &str, others: &str) -> Vec<Paragraph> {
    all.resize_with(all.len().max(1), Paragraph::default);
    for (index, paragraph) in all.iter_mut().enumerate() {
        paragraph.lead.insert_str(0, if index == 0 { first } else { others });
        paragraph.hang.insert_str(0, others);
    }
    all
}

fn write_nodes(all: &mut Vec<Paragraph>, nodes: &[Inline], style: Style) {
    for node in nodes {
        match node {
            Inline::Text(text) | Inline::Name(text) => write(all, text, style),
            Inline::Code(text) => write(all, text, style.fg(Color::Cyan)),
            Inline::Bold(children) => write_nodes(all, children, style.add_modifier(Modifier::BOLD)),
            Inline::Italic(children) => write_nodes(all, children, style.add_modifier(Modifier::ITALIC)),
            Inline::Struck(children) => write_nodes(all, children, style.add_modifier(Modifier::CROSSED_OUT)),
            Inline::Link { href, children } => {
                let link = style.fg(Color::Blue).add_modifier(Modifier::UNDERLINED);
                let text = markup::flat(children);
                // A terminal can only open an address that it shows.
                if *href == text || href.strip_prefix("https://") == Some(text.as_str()) {
                    write(all, &text, link);
                } else {
                    write_nodes(all, children, style);
                    write(all, " (", style);
                    write(all, href, link);
                    write(all, ")", style);
                }
            }
        }
    }
}

/// Adds text to the last paragraph; a line break begins the next.
fn write(all: &mut Vec<Paragraph>, text: &str, style: Style) {
    for (index, line) in lines(text).into_iter().enumerate() {
        match all.last_mut().filter(|_| index == 0) {
            Some(last) => last.spans.push(Span::styled(line, style)),
            None => all.push(Paragraph::styled(line, style)),
        }
    }
}

/// Wraps a paragraph into lines of so many columns; `taken` of the first one are in use. Words that fit into a line are kept together.
pub(super) fn wrap(paragraph: &Paragraph, width: usize, taken: usize) -> Vec<Vec<Span<'static>>> {
    let hang = if paragraph.hang.width() * 2 <= width { paragraph.hang.as_str() } else { "" };
    let parts =
        paragraph.spans.iter().flat_map(|span| span.content.graphemes(true).map(|part| (part, span.style)));
    let parts: Vec<(&str, Style)> = parts.collect();
    let mut wrapped = Vec::new();
    let mut line = vec![Span::raw(paragraph.lead.clone())];
    let mut column = taken + paragraph.lead.width();
    for word in parts.chunk_by(|(one, _), (next, _)| !may_break(one, next)) {
        let length: usize = word.iter().filter(|(part, _)| *part != " ").map(|(part, _)| part.width()).sum();
        let mut is_moved = column + length > width && hang.width() + length <= width;
        for (part, style) in word {
            let is_full = column + part.width() > width;
            if is_full && *part == " " {
                continue;
            }
            if std::mem::take(&mut is_moved) || is_full {
                wrapped.push(std::mem::replace(&mut line, vec![Span::raw(hang.to_owned())]));
                column = hang.width();
            }
            match line.last_mut().filter(|span| span.style == *style) {
                Some(span) => span.content.to_mut().push_str(part),
                None => line.push(Span::styled((*part).to_owned(), *style)),
            }
            column += part.width();
        }
    }
    wrapped.push(line);
    wrapped
}

/// A line ends behind a space, or beside a wide character: Chinese and Japanese have no spaces.
fn may_break(one: &str, next: &str) -> bool {
    one == " " || (next != " " && (one.width() > 1 || next.width() > 1) && !CLOSING.contains(next))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrapped(text: &str, width: usize, taken: usize) -> Vec<String> {
        let all = paragraphs(text);
        let lines = all
            .iter()
            .enumerate()
            .flat_map(|(index, one)| wrap(one, width, if index == 0 { taken } else { 0 }));
        lines.map(|line| line.iter().map(|span| span.content.as_ref()).collect()).collect()
    }

    #[test]
    fn words_stay_together_and_long_ones_are_cut() {
        assert_eq!(wrapped("one two three", 8, 4), ["one ", "two ", "three"]);
        assert_eq!(wrapped("abcdefghij", 4, 0), ["abcd", "efgh", "ij"]);
        assert_eq!(wrapped("a\n\nb", 4, 0), ["a", "", "b"]);
    }

    #[test]
    fn text_without_spaces_begins_behind_the_name() {
        assert_eq!(wrapped("日本語です", 8, 4), ["日本", "語です"]);
        assert_eq!(wrapped("日本語", 8, 4), ["日本", "語"]);
        assert_eq!(wrapped("日本。です", 8, 4), ["日", "本。です"]);
        assert_eq!(wrapped("กขคงจฉชซฌญ", 8, 4), ["กขคง", "จฉชซฌญ"]);
        assert_eq!(wrapped("https://a.example", 12, 4), ["https://", "a.example"]);
    }

    #[test]
    fn blocks_keep_their_markers_and_indentation() {
        assert_eq!(wrapped("> one two", 6, 0), ["> one ", "> two"]);
        assert_eq!(wrapped("24. one two\n31. *x*", 8, 4), ["", "24. one ", "    two", "31. x"]);
        assert_eq!(wrapped("```\nif a:\n\t*b*\n```", 20, 4), ["", "if a:", "    *b*"]);
        assert_eq!(wrapped("a|b\n-|-\n1|2", 20, 4), ["", "a | b", "1 | 2"]);
    }

    #[test]
    fn names_of_emoji_are_shown_as_emoji_outside_code() {
        assert_eq!(wrapped("**done :tada:** `:tada:` 10:100:1", 40, 0), ["done 🎉 :tada: 10:100:1"]);
        assert_eq!(wrapped("a::b::c /:a:/ :a:b :tada::tada:", 40, 0), ["a::b::c /:a:/ :a:b 🎉🎉"]);
    }

    #[test]
    fn a_link_shows_its_whole_address_and_nothing_else_is_underlined() {
        let all = paragraphs("(https://a.example/x_(y)), [**b**](https://b.example) `https://c.example`");
        let links = all[0].spans.iter().filter(|span| span.style.add_modifier.contains(Modifier::UNDERLINED));
        let links: Vec<&str> = links.map(|span| span.content.as_ref()).collect();
        assert_eq!(links, ["https://a.example/x_(y)", "https://b.example"]);
    }
}
