//! Divides a query into words, phrases and filters.

/// Quotation marks, as the keyboards of phones and of other languages write them. Single ones are apostrophes, too.
const QUOTES: &[char] =
    &['"', '“', '”', '„', '‟', '«', '»', '‹', '›', '＂', '「', '」', '『', '』', '〝', '〞'];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Filter {
    From,
    In,
    Before,
    After,
    On,
    Has,
    Mentions,
}

impl Filter {
    /// The filter with which a text begins, and what follows its colon.
    fn split(text: &str) -> Option<(Self, &str)> {
        let (name, rest) = text.split_once([':', '：'])?;
        let filter = match name.to_ascii_lowercase().as_str() {
            "from" => Self::From,
            "in" => Self::In,
            "before" => Self::Before,
            "after" => Self::After,
            "on" => Self::On,
            "has" => Self::Has,
            "mentions" => Self::Mentions,
            _ => return None,
        };
        Some((filter, rest))
    }
}

/// A word, a phrase or a filter of a query.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Token<'a> {
    pub(super) filter: Option<Filter>,
    pub(super) value: &'a str,
    pub(super) is_quoted: bool,
    /// Whether it has a minus in front.
    pub(super) is_excluded: bool,
    /// Whether its last word may go on.
    pub(super) is_prefix: bool,
}

pub(super) fn tokens(text: &str) -> Vec<Token<'_>> {
    let mut found = Vec::new();
    let mut rest = text.trim_start();
    while !rest.is_empty() {
        // Not a dash between words, and not an option such as `--force`.
        let excluded =
            rest.strip_prefix('-').filter(|rest| rest.starts_with(|c: char| c != '-' && !c.is_whitespace()));
        let is_excluded = excluded.is_some();
        rest = excluded.unwrap_or(rest);
        let (filter, value) = match Filter::split(rest) {
            Some((filter, value)) if Filter::split(value.trim_start()).is_some() => (Some(filter), value),
            // Phones put a space behind the colon.
            Some((filter, value)) => (Some(filter), value.trim_start()),
            None => (None, rest),
        };
        let is_quoted = value.starts_with(QUOTES);
        let (value, is_open, after) = if is_quoted { phrase(value) } else { word(value) };
        // Nothing is excluded for a word that is only half typed.
        let is_prefix = (is_open && !is_excluded) || (!is_quoted && value.ends_with('*'));
        found.push(Token { filter, value, is_quoted, is_excluded, is_prefix });
        rest = after.trim_start();
    }
    found
}

/// The word with which a text begins, whether it is still being typed, and the rest.
fn word(text: &str) -> (&str, bool, &str) {
    let end = text.find(|c: char| c.is_whitespace() || QUOTES.contains(&c));
    let (word, after) = text.split_at(end.unwrap_or(text.len()));
    (word, after.is_empty(), after)
}

/// The same for a text that begins with a quotation mark. Straight marks may enclose others.
fn phrase(text: &str) -> (&str, bool, &str) {
    let quoted = text.strip_prefix(QUOTES).unwrap_or(text);
    let straight = quoted.split_once('"').filter(|_| text.starts_with('"'));
    match straight.or_else(|| quoted.split_once(QUOTES)) {
        Some((phrase, after)) => (phrase, false, after),
        None => (quoted, true, ""),
    }
}
