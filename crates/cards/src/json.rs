//! JSON as shell scripts and templates write it.
//!
//! Beyond the standard, a string may be in single quotes and hold raw line breaks, unknown escapes and lone surrogates, and a comma
//! may precede a closing bracket. A strict parser would lose alerts that Slack delivers.

/// Deepest nesting, which bounds the recursion.
const DEPTH: usize = 64;
/// Most values, which bounds the memory: each takes up to 100 bytes. GitHub's largest payloads have one for each changed path.
const VALUES: usize = 1_000_000;

/// A value. Senders mix up strings, numbers and booleans, so all three are the text that was written.
#[derive(Debug)]
pub(crate) enum Json {
    Null,
    Scalar(String),
    List(Vec<Json>),
    Object(Vec<(String, Json)>),
}

impl Json {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut reader = Reader { rest: text, values: 0 };
        let value = reader.value(0)?;
        reader.rest.trim().is_empty().then_some(value)
    }

    /// A member of an object; null if there is none.
    pub(crate) fn get(&self, key: &str) -> &Self {
        let Self::Object(members) = self else { return &Self::Null };
        members.iter().rfind(|(name, _)| name == key).map_or(&Self::Null, |(_, value)| value)
    }

    /// Whether a member is there and is not null.
    pub(crate) fn has(&self, key: &str) -> bool {
        !matches!(self.get(key), Self::Null)
    }

    /// Whether there is no text anywhere in the value.
    pub(crate) fn is_blank(&self) -> bool {
        match self {
            Self::Null => true,
            Self::Scalar(text) => text.trim().is_empty(),
            Self::List(items) => items.iter().all(Self::is_blank),
            Self::Object(members) => members.iter().all(|(_, value)| value.is_blank()),
        }
    }

    /// The members of an object, in their order; otherwise empty.
    pub(crate) fn members(&self) -> &[(String, Self)] {
        if let Self::Object(members) = self { members } else { &[] }
    }

    /// The text of a scalar; otherwise empty.
    pub(crate) fn as_text(&self) -> &str {
        if let Self::Scalar(text) = self { text } else { "" }
    }

    /// The text of a member; empty if it has none.
    pub(crate) fn text(&self, key: &str) -> &str {
        self.get(key).as_text()
    }

    /// The first text that one of these members has; empty if none has any.
    pub(crate) fn first_text(&self, keys: &[&str]) -> &str {
        keys.iter().map(|key| self.text(key)).find(|text| !text.trim().is_empty()).unwrap_or_default()
    }

    /// A member that says yes or no.
    pub(crate) fn flag(&self, key: &str) -> Option<bool> {
        match self.text(key) {
            "true" | "True" | "1" => Some(true),
            "false" | "False" | "0" => Some(false),
            _ => None,
        }
    }

    /// The [items](Self::items) of a member.
    pub(crate) fn list(&self, key: &str) -> &[Self] {
        self.get(key).items()
    }

    /// The items of a list. A single value counts as a list of one.
    pub(crate) fn items(&self) -> &[Self] {
        match self {
            Self::Null => &[],
            Self::List(items) => items,
            single => std::slice::from_ref(single),
        }
    }
}

struct Reader<'a> {
    rest: &'a str,
    /// How many were read.
    values: usize,
}

impl Reader<'_> {
    fn value(&mut self, depth: usize) -> Option<Json> {
        self.values += 1;
        if depth > DEPTH || self.values > VALUES {
            None
        } else if self.skip('{') {
            self.items('}', |reader| reader.member(depth + 1)).map(Json::Object)
        } else if self.skip('[') {
            self.items(']', |reader| reader.value(depth + 1)).map(Json::List)
        } else if self.rest.starts_with(['"', '\'']) {
            self.string().map(Json::Scalar)
        } else {
            self.word()
        }
    }

    /// Skips white space, and then the sign if it is there.
    fn skip(&mut self, sign: char) -> bool {
        self.rest = self.rest.trim_start();
        self.rest.strip_prefix(sign).map(|rest| self.rest = rest).is_some()
    }

    fn next(&mut self) -> Option<char> {
        let char = self.rest.chars().next()?;
        self.rest = &self.rest[char.len_utf8()..];
        Some(char)
    }

    fn items<T>(&mut self, end: char, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let mut items = Vec::new();
        while !self.skip(end) {
            items.push(item(self)?);
            if !self.skip(',') && !self.rest.starts_with(end) {
                return None;
            }
        }
        items.shrink_to_fit();
        Some(items)
    }

    fn member(&mut self, depth: usize) -> Option<(String, Json)> {
        let key = self.string()?;
        if self.skip(':') { Some((key, self.value(depth)?)) } else { None }
    }

    fn word(&mut self) -> Option<Json> {
        let end = self.rest.find(|char: char| !char.is_ascii_alphanumeric() && !"+-.".contains(char));
        let (word, rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = rest;
        let is_scalar = matches!(word, "true" | "false") || word.parse::<f64>().is_ok();
        if word == "null" { Some(Json::Null) } else { is_scalar.then(|| Json::Scalar(word.to_owned())) }
    }

    fn string(&mut self) -> Option<String> {
        let quote = self.next().filter(|quote| matches!(quote, '"' | '\''))?;
        let mut text = String::new();
        loop {
            match self.next()? {
                '\\' => self.escape(&mut text)?,
                char if char == quote => return Some(text),
                char => text.push(char),
            }
        }
    }

    /// Reads what follows a backslash. In `C:\Users`, the backslash is meant.
    fn escape(&mut self, text: &mut String) -> Option<()> {
        match self.next()? {
            'n' => text.push('\n'),
            'r' => text.push('\r'),
            't' => text.push('\t'),
            'b' => text.push('\u{8}'),
            'f' => text.push('\u{c}'),
            'u' if code_unit(self.rest).is_some() => text.push(self.code_point()?),
            char @ ('"' | '\'' | '/' | '\\') => text.push(char),
            char => text.extend(['\\', char]),
        }
        Some(())
    }

    /// Reads the digits behind `\u`, and the second half of a surrogate pair.
    fn code_point(&mut self) -> Option<char> {
        let first = code_unit(self.rest)?;
        self.rest = &self.rest[4..];
        let second = self.rest.strip_prefix("\\u").and_then(code_unit);
        let char = char::decode_utf16([first].into_iter().chain(second)).next()?;
        let char = char.unwrap_or(char::REPLACEMENT_CHARACTER);
        if char.len_utf16() == 2 {
            self.rest = &self.rest[6..];
        }
        Some(char)
    }
}

/// The four hexadecimal digits that a text begins with.
fn code_unit(text: &str) -> Option<u16> {
    u16::from_str_radix(text.get(..4)?, 16).ok()
}
