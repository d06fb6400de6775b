//! What the text of a message means: its blocks, links and mentions, and how it reads without markup.
//!
//! The text is a small Markdown. `protocol/fixtures/markup.json` has the examples that define it; the parser of the web client passes
//! the same ones. Any text can be parsed, in time proportional to its length, and the depth of the result is bounded.
//!
//! ```
//! use rookery_protocol::markup;
//!
//! let text = "**Done**, @ada: see www.example.org/a_.\n> @room";
//! assert_eq!(markup::plain(text), "Done, @ada: see www.example.org/a_. @room");
//! assert_eq!(markup::links(text), ["https://www.example.org/a_"]);
//! assert_eq!(markup::names(text), ["@ada"]);
//! ```

mod address;
mod blocks;
mod chars;
mod inline;

pub use chars::{is_blank, is_invisible};

/// A part of a line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Inline {
    /// Text as it is, with its line breaks.
    Text(String),
    /// `` `code` ``.
    Code(String),
    /// `@name`, perhaps with punctuation behind it, and perhaps nobody's: see [`person_in`].
    Name(String),
    /// `**bold**`.
    Bold(Vec<Inline>),
    /// `*italic*`.
    Italic(Vec<Inline>),
    /// `~~struck~~`.
    Struck(Vec<Inline>),
    /// An address, or `[text](address)`.
    Link {
        /// What it opens. Begins with `http://`, `https://` or `mailto:`, in any case.
        href: String,
        /// What it shows. Never names another address than `href`.
        children: Vec<Inline>,
    },
}

/// A part of a message that takes whole lines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Block {
    /// A paragraph.
    Text(Vec<Inline>),
    /// Code between three or more backticks.
    Code {
        /// The code, with its indentation.
        text: String,
        /// In lower case; empty if none is named.
        language: String,
    },
    /// `# Heading`.
    Heading {
        /// 1 to 6.
        level: usize,
        /// Its text.
        children: Vec<Inline>,
    },
    /// `> quotation`.
    Quote(Vec<Block>),
    /// Lines that begin with a bullet or a number.
    List {
        /// Whether the markers are numbers.
        numbered: bool,
        /// At least one.
        items: Vec<Item>,
    },
    /// Cells between `|`.
    Table {
        /// For each column; `None` is the direction of the text.
        align: Vec<Option<Align>>,
        /// The head, then the other rows. Each has a cell for each column.
        rows: Vec<Vec<Vec<Inline>>>,
    },
    /// `---`.
    Rule,
}

/// An item of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// As it was written, such as `24.`; empty for a bullet, which says nothing.
    pub marker: String,
    /// Its content.
    pub blocks: Vec<Block>,
}

/// Where the text of a column stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Align {
    /// `:--`.
    Left,
    /// `:-:`.
    Center,
    /// `--:`.
    Right,
}

/// The blocks of a message. Markup around nothing, such as `***`, is text.
pub fn parse(text: &str) -> Vec<Block> {
    let blocks = blocks::parse(text);
    if is_blank(&flat_blocks(&blocks)) && !is_blank(text) {
        return vec![Block::Text(vec![Inline::Text(text.to_owned())])];
    }
    blocks
}

/// A message in one line, without its markup, control characters, and what would turn the direction of the text around it. Empty if the
/// message is blank.
pub fn plain(text: &str) -> String {
    if is_blank(text) {
        return String::new();
    }
    let mut text = flat_blocks(&parse(text));
    text.retain(|char| !matches!(char, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'));
    let words = text.split(|char: char| char.is_whitespace() || char.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

/// What the links of a message open, in their order. Code has none.
pub fn links(text: &str) -> Vec<String> {
    let mut links = Vec::new();
    visit(&parse(text), false, &mut |node, _| {
        if let Inline::Link { href, .. } = node {
            links.push(href.clone());
        }
    });
    links
}

/// Whether a message has a link to a web page.
pub fn has_link(text: &str) -> bool {
    links(text).iter().any(|href| href.starts_with(['h', 'H']))
}

/// The code in a message, whether within a line or a block.
pub fn code(text: &str) -> Vec<String> {
    let mut code = Vec::new();
    visit(&parse(text), false, &mut |node, _| {
        if let Inline::Code(text) = node {
            code.push(text.clone());
        }
    });
    code
}

/// Everything in a message that may mention somebody, with its `@`. Code, links and quotations mention nobody.
pub fn names(text: &str) -> Vec<String> {
    let mut names = Vec::new();
    visit(&parse(text), false, &mut |node, is_quoted| {
        if let (Inline::Name(name), false) = (node, is_quoted) {
            names.push(name.clone());
        }
    });
    names
}

/// Whom one of [`names`] means. User names may end with a dot or a dash, and so may the sentence: the longest name that `find` knows
/// counts. `find` gets names in lower case.
pub fn person_in<T>(name: &str, find: impl Fn(&str) -> Option<T>) -> Option<T> {
    let name = name.trim_start_matches('@').to_lowercase();
    let shorter = std::iter::successors(Some(name.as_str()), |name| name.strip_suffix(['.', '_', '-']));
    shorter.filter(|name| !name.is_empty()).find_map(find)
}

/// The text of nodes without their formatting.
pub fn flat(nodes: &[Inline]) -> String {
    let text = |node: &Inline| match node {
        Inline::Text(text) | Inline::Code(text) | Inline::Name(text) => text.clone(),
        Inline::Bold(children)
        | Inline::Italic(children)
        | Inline::Struck(children)
        | Inline::Link { children, .. } => flat(children),
    };
    nodes.iter().map(text).collect()
}

fn flat_blocks(blocks: &[Block]) -> String {
    let text = |block: &Block| match block {
        Block::Code { text, .. } => text.clone(),
        Block::Text(children) | Block::Heading { children, .. } => flat(children),
        Block::Quote(blocks) => flat_blocks(blocks),
        Block::List { items, .. } => {
            let items = items.iter().map(|item| format!("{} {}", item.marker, flat_blocks(&item.blocks)));
            items.collect::<Vec<_>>().join(" ")
        }
        Block::Table { rows, .. } => {
            rows.iter().flatten().map(|cell| flat(cell)).collect::<Vec<_>>().join(" ")
        }
        Block::Rule => String::new(),
    };
    blocks.iter().map(text).collect::<Vec<_>>().join(" ")
}

/// Calls `found` with each node that is no formatting, and with whether it is in a quotation.
fn visit(blocks: &[Block], is_quoted: bool, found: &mut dyn FnMut(&Inline, bool)) {
    for block in blocks {
        match block {
            Block::Text(children) | Block::Heading { children, .. } => visit_line(children, is_quoted, found),
            Block::Quote(blocks) => visit(blocks, true, found),
            Block::List { items, .. } => items.iter().for_each(|item| visit(&item.blocks, is_quoted, found)),
            Block::Table { rows, .. } => {
                rows.iter().flatten().for_each(|cell| visit_line(cell, is_quoted, found))
            }
            Block::Code { text, .. } => found(&Inline::Code(text.clone()), is_quoted),
            Block::Rule => {}
        }
    }
}

fn visit_line(nodes: &[Inline], is_quoted: bool, found: &mut dyn FnMut(&Inline, bool)) {
    for node in nodes {
        match node {
            Inline::Bold(children) | Inline::Italic(children) | Inline::Struck(children) => {
                visit_line(children, is_quoted, found);
            }
            Inline::Text(_) | Inline::Code(_) | Inline::Name(_) | Inline::Link { .. } => {
                found(node, is_quoted)
            }
        }
    }
}

#[cfg(test)]
mod tests;
