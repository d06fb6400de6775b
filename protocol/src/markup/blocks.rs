//! Code, quotations, lists, tables, headings and paragraphs.

use super::{Align, Block, Item, inline};

/// Deeper quotations and lists are text.
const DEPTH: usize = 4;
/// Wider tables are text.
const COLUMNS: usize = 20;
const INDENT: [char; 2] = [' ', '\t'];

pub(super) fn parse(text: &str) -> Vec<Block> {
    let text = text.replace("\r\n", "\n");
    Parser::read(text.split(['\r', '\n']).collect(), 0)
}

/// Reads from line to line. Each method that reads a block returns `None` if there is none, and has then read nothing.
struct Parser<'a> {
    lines: Vec<&'a str>,
    at: usize,
    depth: usize,
    /// The lines of the paragraph that is being read.
    paragraph: Vec<&'a str>,
    /// For each line, the most backticks in a row in the lines behind it.
    fences: Vec<usize>,
}

impl<'a> Parser<'a> {
    fn read(lines: Vec<&'a str>, depth: usize) -> Vec<Block> {
        let mut fences = vec![0; lines.len()];
        for at in (1..lines.len()).rev() {
            fences[at - 1] = lines[at].split(|char| char != '`').map(str::len).fold(fences[at], usize::max);
        }
        let mut parser = Self { lines, at: 0, depth, paragraph: Vec::new(), fences };
        let mut blocks = Vec::new();
        while let Some(line) = parser.line(0) {
            if let Some(block) = parser.block(line) {
                blocks.extend(parser.take_paragraph());
                blocks.push(block);
            } else {
                parser.paragraph.push(line);
                parser.at += 1;
            }
        }
        blocks.extend(parser.take_paragraph());
        blocks
    }

    fn line(&self, ahead: usize) -> Option<&'a str> {
        self.lines.get(self.at + ahead).copied()
    }

    fn block(&mut self, line: &'a str) -> Option<Block> {
        let nested = if self.depth < DEPTH { self.quote(line).or_else(|| self.list(line)) } else { None };
        nested.or_else(|| self.code(line)).or_else(|| self.table(line)).or_else(|| self.single(line))
    }

    fn take_paragraph(&mut self) -> Option<Block> {
        let lines = std::mem::take(&mut self.paragraph);
        let first = lines.iter().position(|line| !is_empty(line))?;
        let last = lines.iter().rposition(|line| !is_empty(line))?;
        Some(Block::Text(inline::parse(&lines[first..=last])))
    }

    /// Code between three or more backticks, which may begin and end within a line.
    fn code(&mut self, line: &'a str) -> Option<Block> {
        let (before, rest) = line.split_at(line.find("```")?);
        let first = rest.trim_start_matches('`');
        let fence = &rest[..rest.len() - first.len()];
        if let Some(code) = self.close_fence(first, fence) {
            self.paragraph.push(before);
            return Some(Block::Code { text: code.to_owned(), language: String::new() });
        }
        let is_about_backticks =
            !is_empty(before) && first.starts_with(char::is_whitespace) && !is_empty(first);
        if is_about_backticks || self.fences[self.at] < fence.len() {
            return None;
        }
        let indent = if is_empty(before) { indent_of(before) } else { 0 };
        let mut code = Vec::new();
        while let Some(next) = self.line(1) {
            self.at += 1;
            if let Some(last) = self.close_fence(next, fence) {
                code.extend((!is_empty(last)).then(|| dedented(last, indent)));
                break;
            }
            code.push(dedented(next, indent));
        }
        let language = if !code.is_empty() && is_language(first.trim()) { first.trim() } else { "" };
        if language.is_empty() && !is_empty(first) {
            code.insert(0, first);
        }
        self.paragraph.push(before);
        Some(Block::Code { text: code.join("\n"), language: language.to_ascii_lowercase() })
    }

    /// If the line has the fence: returns what precedes it, and leaves what follows as the current line.
    fn close_fence(&mut self, line: &'a str, fence: &str) -> Option<&'a str> {
        // A search prepares its pattern first, which a long fence would make slow for each short line.
        if line.len() < fence.len() {
            return None;
        }
        let (code, rest) = line.split_once(fence)?;
        self.lines[self.at] = rest.trim_start_matches('`').trim_start_matches(INDENT);
        Some(code)
    }

    fn quote(&mut self, line: &'a str) -> Option<Block> {
        // A sign alone only continues a quotation.
        quoted(line).filter(|_| !line.trim_start_matches(' ').trim_start_matches('>').is_empty())?;
        let mut lines = Vec::new();
        while let Some(rest) = self.line(0).and_then(quoted) {
            lines.push(rest);
            self.at += 1;
        }
        Some(Block::Quote(Self::read(lines, self.depth + 1)))
    }

    fn list(&mut self, line: &'a str) -> Option<Block> {
        let (first, text) = item_of(line)?;
        let (indent, numbered) = (indent_of(line), starts_with_digit(first));
        let is_inside = |line: &str| !is_empty(line) && indent_of(line) >= indent + 2;
        let mut items: Vec<(&str, Vec<&str>)> = Vec::new();
        while let Some(next) = self.line(0) {
            let item =
                item_of(next).filter(|(marker, _)| !is_inside(next) && starts_with_digit(marker) == numbered);
            let continues = is_inside(next) || (is_empty(next) && self.line(1).is_some_and(is_inside));
            if let Some((marker, rest)) = item {
                items.push((marker, vec![rest]));
            } else if let Some((marker, lines)) = items.last_mut().filter(|_| continues) {
                lines.push(dedented(next, indent + marker.chars().count() + 1));
            } else {
                break;
            }
            self.at += 1;
        }
        // Plus and minus are signs in `+ cheap`, `- slow`, and before a single number.
        let keeps = numbered
            || items.iter().any(|(marker, _)| *marker == "+")
            || (items.len() == 1 && first == "-" && starts_with_digit(text));
        let items = items.into_iter().map(|(marker, lines)| Item {
            marker: if keeps { marker.to_owned() } else { String::new() },
            blocks: Self::read(lines, self.depth + 1),
        });
        Some(Block::List { numbered, items: items.collect() })
    }

    fn table(&mut self, line: &str) -> Option<Block> {
        let divider = self.line(1).filter(|divider| line.contains('|') && divider.contains('|'))?;
        let (head, marks) = (cells(line), cells(divider));
        let columns = head.len();
        if marks.len() != columns || columns > COLUMNS || !marks.iter().all(|mark| is_divider(mark)) {
            return None;
        }
        let mut rows = vec![head];
        self.at += 2;
        while let Some(row) = self.line(0).filter(|row| row.contains('|')) {
            let mut row = cells(row);
            // The last column takes the cells that are too many.
            let last = row.split_off(row.len().min(columns - 1)).join(" | ");
            row.resize(columns - 1, String::new());
            row.push(last);
            rows.push(row);
            self.at += 1;
        }
        let rows = rows.iter().map(|row| row.iter().map(|cell| inline::parse(&[cell.as_str()])).collect());
        Some(Block::Table { align: marks.iter().map(|mark| align_of(mark)).collect(), rows: rows.collect() })
    }

    fn single(&mut self, line: &str) -> Option<Block> {
        let block = heading(line).or_else(|| is_rule(line).then_some(Block::Rule))?;
        self.at += 1;
        Some(block)
    }
}

fn is_empty(line: &str) -> bool {
    line.chars().all(char::is_whitespace)
}

fn starts_with_digit(text: &str) -> bool {
    text.starts_with(|char: char| char.is_ascii_digit())
}

fn is_language(word: &str) -> bool {
    (1..=20).contains(&word.len())
        && word.chars().all(|char| char.is_ascii_alphanumeric() || "_+#.-".contains(char))
}

/// The line behind its indentation, if that is at most three spaces.
fn unindented(line: &str) -> Option<&str> {
    Some(line.trim_start_matches(' ')).filter(|rest| line.len() - rest.len() <= 3)
}

/// What a line of a quotation quotes. Not `>5`, `>=`, `>:(` or `>_<`.
fn quoted(line: &str) -> Option<&str> {
    let rest = unindented(line)?.strip_prefix('>')?;
    let mut text = rest.trim_start_matches('>').chars();
    let is_quote = match text.next() {
        None | Some(' ' | '\t') => true,
        Some(char) => !char.is_ascii_digit() && !"_:;.=<^/-".contains(char) && text.next() != Some('<'),
    };
    is_quote.then(|| rest.strip_prefix(' ').unwrap_or(rest))
}

/// The marker of an item, and its text.
fn item_of(line: &str) -> Option<(&str, &str)> {
    let start = line.trim_start_matches(INDENT);
    let behind_digits = start.trim_start_matches(|char: char| char.is_ascii_digit());
    let rest = match start.len() - behind_digits.len() {
        0 => start.strip_prefix(['-', '*', '+', '•'])?,
        1..=9 => behind_digits.strip_prefix(['.', ')'])?,
        _ => return None,
    };
    let text = rest.strip_prefix(INDENT)?.trim_start_matches(INDENT);
    (!text.is_empty() && !is_rule(line)).then(|| (&start[..start.len() - rest.len()], text))
}

fn heading(line: &str) -> Option<Block> {
    let start = unindented(line)?;
    let rest = start.trim_start_matches('#');
    let level = start.len() - rest.len();
    let title = rest.strip_prefix(INDENT)?.trim();
    if !(1..=6).contains(&level) || title.is_empty() {
        return None;
    }
    let title = title.strip_suffix(&format!(" {}", &start[..level])).map_or(title, str::trim);
    Some(Block::Heading { level, children: inline::parse(&[title]) })
}

fn is_rule(line: &str) -> bool {
    let signs = || line.chars().filter(|char| *char != ' ');
    signs().count() >= 3 && ['-', '*', '_'].into_iter().any(|sign| signs().all(|char| char == sign))
}

/// In columns; a tab is four.
fn indent_of(line: &str) -> usize {
    line.chars().take_while(|char| INDENT.contains(char)).map(|char| if char == ' ' { 1 } else { 4 }).sum()
}

/// Removes up to `most` columns of indentation.
fn dedented(mut line: &str, most: usize) -> &str {
    let mut columns = 0;
    while columns < most
        && let Some(rest) = line.strip_prefix(INDENT)
    {
        columns += if line.starts_with(' ') { 1 } else { 4 };
        line = rest;
    }
    line
}

fn cells(line: &str) -> Vec<String> {
    let line = line.trim();
    let line = line.strip_prefix('|').unwrap_or(line);
    let line = line.strip_suffix('|').filter(|rest| !rest.ends_with('\\')).unwrap_or(line);
    // No line holds a line break, so that can stand for an escaped bar.
    line.replace("\\|", "\n").split('|').map(|cell| cell.replace('\n', "|").trim().to_owned()).collect()
}

fn is_divider(mark: &str) -> bool {
    let mark = mark.strip_prefix(':').unwrap_or(mark);
    let dashes = mark.strip_suffix(':').unwrap_or(mark);
    !dashes.is_empty() && dashes.chars().all(|char| char == '-')
}

fn align_of(mark: &str) -> Option<Align> {
    match (mark.starts_with(':'), mark.ends_with(':')) {
        (true, true) => Some(Align::Center),
        (true, false) => Some(Align::Left),
        (false, true) => Some(Align::Right),
        (false, false) => None,
    }
}
