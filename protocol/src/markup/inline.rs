//! Formatting, code, links and names within a line. A sign that may be part of a path, a formula or an emoticon stays text.

use super::{
    Inline, address,
    chars::{before, get, is_blank, is_emoji, is_letter, is_word, run_at},
    flat,
};
use crate::limits::USER_NAME_CHARS;

/// How many characters a decision looks ahead.
const AHEAD: usize = 60;
/// Signs that mean something only in pairs.
const PAIRED: &str = "*_~`";
/// Between two pairs of underscores, these are names in programs.
const IDENTIFIERS: &str = "all call class dict dirname doc enter eq exit file func future init len line main mocks name new \
                           proto pycache repr slots str tests version";

/// Formatting ends with its line.
pub(super) fn parse(lines: &[&str]) -> Vec<Inline> {
    let mut nodes = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        if index > 0 {
            nodes.push(Inline::Text("\n".to_owned()));
        }
        nodes.extend(Line::read(&line.chars().collect::<Vec<_>>(), false));
    }
    merged(nodes)
}

/// Joins neighbouring texts.
fn merged(nodes: impl IntoIterator<Item = Inline>) -> Vec<Inline> {
    let mut all = Vec::new();
    for node in nodes {
        match (all.last_mut(), node) {
            (Some(Inline::Text(last)), Inline::Text(text)) => last.push_str(&text),
            (_, Inline::Text(text)) if text.is_empty() => {}
            (_, node) => all.push(node),
        }
    }
    all
}

fn is_slash(char: char) -> bool {
    matches!(char, '/' | '\\')
}

/// Signs that wait for their end.
#[derive(Clone, Copy)]
struct Opener {
    sign: char,
    length: usize,
    /// The index of the text that they are until then.
    node: usize,
}

/// Reads a line once, from left to right. Each method that reads at a position returns where it ended.
struct Line<'a> {
    chars: &'a [char],
    nodes: Vec<Inline>,
    /// At most one of each sign and length, which bounds the depth of the tree.
    openers: Vec<Opener>,
    /// The signs that a backslash has turned into text so far.
    escaped: Vec<char>,
    /// The numbers of backticks that don't occur again.
    unclosed: Vec<usize>,
    /// Where the last link or name ended.
    ended: Option<usize>,
    has_label: bool,
}

impl<'a> Line<'a> {
    /// `is_label`: the text of a link, which holds no links and no names.
    fn read(chars: &'a [char], is_label: bool) -> Vec<Inline> {
        let mut line = Self {
            chars,
            nodes: Vec::new(),
            openers: Vec::new(),
            escaped: Vec::new(),
            unclosed: Vec::new(),
            ended: None,
            has_label: chars.windows(2).any(|pair| pair == [']', '(']),
        };
        let mut at = 0;
        while at < chars.len() {
            let end = match chars[at] {
                '\\' => line.escape(at),
                '`' => Some(line.code(at)),
                '*' | '_' | '~' => Some(line.signs(at)),
                '[' if !is_label => line.labelled(at),
                '@' if !is_label => line.name(at),
                'h' | 'H' | 'm' | 'M' | 'w' | 'W' if !is_label => line.address(at),
                _ => None,
            };
            at = end.unwrap_or_else(|| line.text(at, at + 1));
        }
        merged(line.nodes)
    }

    fn slice(&self, from: usize, to: usize) -> String {
        String::from_iter(&self.chars[from..to])
    }

    fn text(&mut self, from: usize, to: usize) -> usize {
        let is_opener = self.openers.last().is_some_and(|opener| opener.node + 1 == self.nodes.len());
        let chars = &self.chars[from..to];
        match self.nodes.last_mut() {
            Some(Inline::Text(text)) if !is_opener => text.extend(chars),
            _ => self.nodes.push(Inline::Text(String::from_iter(chars))),
        }
        to
    }

    /// The characters from `at` to the next space, as far as a decision looks.
    fn word(&self, at: usize) -> &'a [char] {
        let rest = &self.chars[at..];
        &rest[..rest.iter().take(AHEAD).take_while(|char| !char.is_whitespace()).count()]
    }

    /// Whether a word can begin at `at`. `joins`: the letters that would continue one.
    fn begins(&self, at: usize, joins: fn(char) -> bool) -> bool {
        let before = before(self.chars, at);
        before.is_whitespace()
            || if before.is_ascii() { "([{\"'*_~".contains(before) } else { !joins(before) }
    }

    /// A backslash turns signs into text at the beginning of a word that is no path, and from there on before the same sign.
    fn escape(&mut self, at: usize) -> Option<usize> {
        let sign = get(self.chars, at + 1);
        let is_bracket = matches!(sign, '[' | ']');
        if !(PAIRED.contains(sign) || (at == 0 && "#>-".contains(sign)) || (self.has_label && is_bracket)) {
            return None;
        }
        let word = self.word(at);
        let is_path =
            word.contains(&'/') || word.windows(2).any(|pair| pair[0] == '\\' && is_letter(pair[1]));
        if (is_path && !is_bracket) || !(self.escaped.contains(&sign) || self.begins(at, is_word)) {
            return None;
        }
        let end = at + 1 + run_at(self.chars, at + 1);
        if !self.escaped.contains(&sign) {
            // A sign that has no partner needs no backslash: `find -name \*.txt`.
            if PAIRED.contains(sign) && !self.chars[end..].contains(&sign) {
                return None;
            }
            self.escaped.extend([sign, if sign == '[' { ']' } else { sign }]);
        }
        Some(self.text(at + 1, end))
    }

    fn code(&mut self, at: usize) -> usize {
        let chars = self.chars;
        let length = run_at(chars, at);
        let from = at + length;
        let is_apostrophe = is_word(before(chars, at)) && is_word(get(chars, from));
        // As in (´・ω・`).
        let is_eyebrow = chars[at.saturating_sub(4)..chars.len().min(at + 5)].contains(&'´');
        if length > 2 || (length == 1 && (is_apostrophe || is_eyebrow)) || self.unclosed.contains(&length) {
            return self.text(at, from);
        }
        let mut end = from;
        while end < chars.len() {
            let run = run_at(chars, end);
            if chars[end] == '`' && run == length {
                let code = self.slice(from, end);
                self.nodes.push(Inline::Code(if length == 2 { code.trim().to_owned() } else { code }));
                return end + length;
            }
            end += run;
        }
        self.unclosed.push(length);
        self.text(at, from)
    }

    fn signs(&mut self, at: usize) -> usize {
        let (sign, length) = (self.chars[at], run_at(self.chars, at));
        let end = at + length;
        if length > 3 || (sign == '~' && length != 2) {
            return self.text(at, end);
        }
        let left = if self.may_close(at, end) { self.close(sign, length) } else { length };
        if left == length && self.may_open(at, end) {
            self.open(sign, length);
            return end;
        }
        self.text(end - left, end)
    }

    fn may_open(&self, at: usize, end: usize) -> bool {
        let (previous, sign, after) = (before(self.chars, at), self.chars[at], get(self.chars, end));
        if after.is_whitespace() || previous == '\\' {
            return false;
        }
        if sign == '~' {
            return !is_slash(after);
        }
        let word = self.word(end);
        let next = word.iter().position(|char| *char == sign);
        if sign == '*' && end - at > 1 {
            if previous.is_ascii_digit() || (is_slash(previous) && matches!(after, '/' | '.')) {
                return false;
            }
            // Powers and globs: only what ends in the same word is bold.
            return !(is_word(previous) || is_slash(after))
                || next.is_some_and(|next| get(word, next + 1) == '*' && !is_slash(before(word, next)));
        }
        let inner = &word[..next.unwrap_or(word.len())];
        if !self.begins(at, if sign == '*' { is_word } else { is_letter }) || after == '.' || is_slash(after)
        {
            return false;
        }
        if end - at == 2 && next.is_some() {
            let name = String::from_iter(inner).to_lowercase();
            if IDENTIFIERS.split(' ').any(|identifier| identifier == name) {
                return false;
            }
        }
        // Emoticons have no words: (*^o^*).
        inner.iter().copied().find(|char| !"([\"“„«¿¡*_~`#$".contains(*char)).is_some_and(is_letter)
            || inner.iter().copied().any(is_emoji)
            || inner.windows(2).any(|pair| is_letter(pair[0]) && is_letter(pair[1]))
    }

    fn may_close(&self, at: usize, end: usize) -> bool {
        let (previous, sign, after) = (before(self.chars, at), self.chars[at], get(self.chars, end));
        if previous.is_whitespace() || "([{\\".contains(previous) {
            return false;
        }
        if sign == '~' {
            return true;
        }
        if sign == '*' && end - at > 1 {
            let is_power = is_word(previous) && after.is_ascii_digit();
            let is_glob = is_slash(previous) && is_slash(after);
            return !is_power && !is_glob;
        }
        let is_path = (previous == '/' && self.ended != Some(at))
            || is_slash(after)
            || (after == '.' && is_word(get(self.chars, end + 1)));
        let goes_on = if sign == '*' { is_word(after) } else { is_letter(after) || after == '(' };
        !is_path && !goes_on
    }

    fn open(&mut self, sign: char, length: usize) {
        self.openers.retain(|one| one.sign != sign || one.length != length);
        self.openers.push(Opener { sign, length, node: self.nodes.len() });
        self.nodes.push(Inline::Text(sign.to_string().repeat(length)));
    }

    /// Ends what these signs can end, and returns how many are left. Three signs are one and two, in either order.
    fn close(&mut self, sign: char, mut length: usize) -> usize {
        while length > 0 {
            let fits =
                |one: &Opener| one.sign == sign && (one.length == length || one.length == 3 || length == 3);
            let Some(index) = self.openers.iter().rposition(fits) else { break };
            let opener = self.openers[index];
            self.openers.truncate(index);
            let used = length.min(opener.length);
            let mut children = merged(self.nodes.drain(opener.node..).skip(1));
            if used != 2 {
                children = vec![Inline::Italic(children)];
            }
            if used != 1 {
                children = vec![if sign == '~' { Inline::Struck(children) } else { Inline::Bold(children) }];
            }
            if opener.length > used {
                self.open(sign, opener.length - used);
            }
            self.nodes.extend(children);
            length -= used;
        }
        length
    }

    fn waiting(&self) -> String {
        self.openers.iter().flat_map(|one| std::iter::repeat_n(one.sign, one.length)).collect()
    }

    fn name(&mut self, at: usize) -> Option<usize> {
        let (chars, previous) = (self.chars, before(self.chars, at));
        if is_word(previous) || ("/\\@".contains(previous) && self.ended != Some(at - 1)) {
            return None;
        }
        let name = chars[at + 1..].iter().take(USER_NAME_CHARS);
        let mut end =
            at + 1 + name.take_while(|char| char.is_ascii_alphanumeric() || "_.-".contains(**char)).count();
        // An address elsewhere, or a package: @room@example.org, @room/sdk.
        if is_word(get(chars, end)) || ("@/".contains(get(chars, end)) && is_word(get(chars, end + 1))) {
            return None;
        }
        while self.waiting().contains('_') && "_.-".contains(chars[end - 1]) {
            end -= 1;
        }
        if end - at <= 3 {
            return None;
        }
        self.nodes.push(Inline::Name(self.slice(at, end)));
        self.ended = Some(end);
        self.ended
    }

    fn address(&mut self, at: usize) -> Option<usize> {
        let previous = before(self.chars, at);
        let prefix = address::prefix_at(self.chars, at)?;
        if is_word(previous) || (prefix == address::WWW && "@./\\-".contains(previous)) {
            return None;
        }
        let end = address::end(self.chars, at, prefix, self.waiting());
        let Some(href) = address::href_of(&self.chars[at..end]) else { return Some(self.text(at, end)) };
        self.nodes.push(Inline::Link { href, children: vec![Inline::Text(self.slice(at, end))] });
        self.ended = Some(end);
        self.ended
    }

    /// `[text](address)`.
    fn labelled(&mut self, at: usize) -> Option<usize> {
        let middle = self.pair(at, '[', ']')?;
        let end = self.pair(middle + 1, '(', ')')?;
        let target = without_title(&self.chars[middle + 2..end]);
        let href = address::href_of(target)?;
        let children = Line::read(&self.chars[at + 1..middle], true);
        let shown = flat(&children);
        let real = Inline::Link { href: href.clone(), children: vec![Inline::Text(target.iter().collect())] };
        if is_blank(&shown) {
            self.nodes.push(real);
        } else if address::is_misleading(&shown, &href) {
            self.nodes.extend(children);
            self.nodes.extend([Inline::Text(" (".to_owned()), real, Inline::Text(")".to_owned())]);
        } else {
            self.nodes.push(Inline::Link { href, children });
        }
        Some(end + 1)
    }

    /// Where the bracket at `at` is closed. The limit of depth keeps a line of brackets from being read again for each.
    fn pair(&self, at: usize, open: char, close: char) -> Option<usize> {
        if get(self.chars, at) != open {
            return None;
        }
        let mut depth = 0;
        for (end, char) in self.chars.iter().enumerate().skip(at) {
            depth += i32::from(*char == open) - i32::from(*char == close);
            match depth {
                0 => return Some(end),
                1..=3 => {}
                _ => break,
            }
        }
        None
    }
}

/// The URL in `url "title"`. The title is dropped, so that it can't hide where the link leads.
fn without_title(target: &[char]) -> &[char] {
    let Some(space) = target.iter().position(|char| *char == ' ') else { return target };
    match &target[space + 1..] {
        ['"', .., '"'] | ['\'', .., '\''] => &target[..space],
        _ => target,
    }
}
