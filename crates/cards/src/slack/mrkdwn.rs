//! Converts mrkdwn, Slack's markup, to our Markdown.
//!
//! One asterisk is bold, `<address|text>` is a link, `<!here>` a mention, and `&amp;`, `&lt;` and `&gt;` are the only escapes.

use protocol::{cards::Label, limits::BODY_BYTES};

use super::{
    emoji,
    mentions::{EVERYBODY, Mentions},
};
use crate::{
    json::Json,
    markdown::{self, Kind, Run, Style},
    plain,
};

/// How much of a text is converted. No entry holds more, even if escapes make up most of it.
pub(super) const TEXT_BYTES: usize = 4 * BODY_BYTES;
const FENCE: &str = "```";
const ENTITIES: [(&str, char); 3] = [("&amp;", '&'), ("&lt;", '<'), ("&gt;", '>')];

/// How much of a text is markup. Each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Syntax {
    /// Escapes and emoji.
    Plain,
    /// Links and mentions.
    Links,
    /// Code and doubled signs, which nobody writes by accident: Grafana sends `**Firing**` where it has not asked for formatting.
    Unmistakable,
    /// Single signs and quotations.
    Mrkdwn,
}

/// Converts the texts of one message.
pub(super) struct Converter<'a> {
    pub(super) mentions: Mentions<'a>,
    /// Whether a part of the message was left out.
    pub(super) is_incomplete: bool,
}

enum Token {
    Char(char),
    /// Code, a link or a mention.
    Run(Run),
}

impl Converter<'_> {
    /// The text as Markdown; `None` if it is blank.
    pub(super) fn convert(&mut self, text: &str, syntax: Syntax) -> Option<String> {
        let is_cut = text.len() > TEXT_BYTES;
        let text = self.bounded(text);
        let mut lines = Vec::new();
        let mut rest = text.as_str();
        while syntax >= Syntax::Unmistakable
            && let Some((before, inside)) = rest.split_once(FENCE)
            && let Some((code, after)) = inside.split_once(FENCE).or(is_cut.then_some((inside, "")))
        {
            self.add_lines(before.trim_end(), syntax, &mut lines);
            lines.push(markdown::code_block(&literal(code)));
            rest = after.trim_start();
        }
        self.add_lines(rest, syntax, &mut lines);
        self.finish(&lines.join("\n"))
    }

    /// The text of a scalar or of a text object. Any other structure can't be shown.
    pub(super) fn words<'a>(&mut self, value: &'a Json) -> &'a str {
        let text = if value.has("text") { value.get("text") } else { value };
        self.is_incomplete |= !matches!(text, Json::Scalar(_)) && !text.is_blank();
        text.as_text()
    }

    /// The first step for every text, which removes control characters and what no entry can hold.
    pub(super) fn bounded(&mut self, text: &str) -> String {
        let cut = text.floor_char_boundary(TEXT_BYTES);
        self.is_incomplete |= cut < text.len();
        markdown::without_controls(&text[..cut]) + if cut < text.len() { "…" } else { "" }
    }

    /// The last step for every converted text, which finds its plain mentions. `None` if the text is blank.
    pub(super) fn finish(&mut self, markdown: &str) -> Option<String> {
        self.mentions.scan(markdown);
        markdown::visible(markdown)
    }

    fn add_lines(&mut self, text: &str, syntax: Syntax, lines: &mut Vec<String>) {
        let tokens = self.tokens(text, syntax);
        let (mut quotes_rest, mut was_quoted) = (false, false);
        for line in tokens.split(|token| matches!(token, Token::Char('\n'))).filter(|_| !text.is_empty()) {
            let signs = if syntax == Syntax::Mrkdwn { quote_signs(line) } else { 0 };
            quotes_rest |= signs == 3;
            let line = markdown::line(runs(&line[signs..], syntax));
            // An empty line can only continue a quotation.
            was_quoted = (signs > 0 || quotes_rest) && (was_quoted || !line.trim().is_empty());
            lines.push(if was_quoted {
                format!("> {}", line.strip_prefix(' ').unwrap_or(&line))
            } else {
                line
            });
        }
    }

    fn tokens(&mut self, mut text: &str, syntax: Syntax) -> Vec<Token> {
        let mut tokens = Vec::new();
        while let Some(char) = text.chars().next() {
            let found = match char {
                '&' => entity(text).map(|(char, rest)| (Token::Char(char), rest)),
                '<' if syntax >= Syntax::Links => {
                    self.bracketed(text).map(|(run, rest)| (Token::Run(run), rest))
                }
                '`' if syntax >= Syntax::Unmistakable => {
                    code(text).map(|(run, rest)| (Token::Run(run), rest))
                }
                ':' if !matches!(tokens.last(), Some(Token::Char(last)) if joins_colon(*last)) => {
                    emoji::strip(text).map(|(emoji, rest)| (Token::Run(Run::text(emoji)), rest))
                }
                _ => None,
            };
            let (token, rest) = found.unwrap_or((Token::Char(char), &text[char.len_utf8()..]));
            tokens.push(token);
            text = rest;
        }
        tokens
    }

    /// The link or mention that a text begins with, and the rest. Anything else between angle brackets is text.
    pub(super) fn bracketed<'a>(&mut self, text: &'a str) -> Option<(Run, &'a str)> {
        if let Some((name, rest)) = split_teams_mention(text) {
            return Some((separated(self.mentions.user(&unescaped(name), ""), rest), rest));
        }
        let (target, written, rest) = split_brackets(text)?;
        let label = self.link_text(written);
        let named = |sign: &str, otherwise: &str| match label.text.trim_start_matches(sign) {
            "" => Run::text(otherwise),
            name => Run::text(format!("{sign}{name}")),
        };
        let is_word = !target.contains(char::is_whitespace);
        let run = match target.split_at_checked(1) {
            Some(("!", name)) if EVERYBODY.contains(&name) => Run::text(self.mentions.everybody(name)),
            Some(("!", "group")) => Run::text(self.mentions.everybody("channel")),
            Some(("!", name)) if name.starts_with("subteam^") => named("@", "@group"),
            // The fourth part of `<!date^SECONDS^FORMAT^URL|text>` is optional.
            Some(("!", date)) if date.starts_with("date^") && !label.text.is_empty() => {
                let url = unescaped(date.splitn(4, '^').nth(3).unwrap_or_default());
                Run::link_or_text(&label.text, &url).with(label.style)
            }
            Some(("!", _)) if !label.text.is_empty() => label,
            // Discord writes `<@&ID>` for a role, and `<@!ID>` for a user with a nickname.
            Some(("@", role)) if is_word && role.starts_with('&') => named("@", "@group"),
            Some(("@", id)) if is_word && !id.is_empty() => {
                separated(self.mentions.user(id.trim_start_matches('!'), &unescaped(written)), rest)
            }
            Some(("#", id)) if is_word && !id.is_empty() => named("#", target),
            _ => match markdown::url(&unescaped(target)) {
                Some(url) => Run { kind: Kind::Link(url), ..label },
                None if is_other_link(target) || (is_address(target) && !label.text.is_empty()) => {
                    Run { text: markdown::with_address(&label.text, &unescaped(target)), ..label }
                }
                None => return None,
            },
        };
        Some((run, rest))
    }

    /// The text of a link, with the formatting that all of it has.
    fn link_text(&mut self, text: &str) -> Run {
        let runs = runs(&self.tokens(&text.replace('\n', " "), Syntax::Unmistakable), Syntax::Mrkdwn);
        let style = if let [only] = &runs[..] { only.style } else { Style::NONE };
        Run::text(String::from_iter(runs.into_iter().map(|run| run.text))).with(style)
    }

    /// A title or a name, which has no formatting. It opens `target`, or else the first link in its text. Any address that it
    /// does not open is shown as text.
    pub(super) fn label(&mut self, text: &str, target: &str) -> Option<Label> {
        let text = &text[..text.floor_char_boundary(TEXT_BYTES)];
        let mut url = markdown::url(target);
        let unopened = if url.is_none() { target } else { "" };
        let mut shown = String::new();
        let tokens = self.without_broadcasts(|converter| converter.tokens(text, Syntax::Links));
        for run in runs(&tokens, Syntax::Links) {
            match run.kind {
                Kind::Link(link) => {
                    let is_opened =
                        markdown::target(url.get_or_insert(link.clone())) == markdown::target(&link);
                    let address = if is_opened && !run.text.is_empty() { "" } else { &link };
                    shown.push_str(&markdown::with_address(&run.text, address));
                }
                Kind::Text | Kind::Code => shown.push_str(&run.text),
            }
        }
        self.mentions.scan(&shown);
        let shown = markdown::with_address(&shown, unopened);
        self.is_incomplete |= shown.trim().chars().nth(plain::LABEL_CHARS).is_some();
        plain::label(&shown, url)
    }

    /// Converts texts that can't mention the whole room, because senders copy the words of strangers into them unescaped.
    pub(super) fn without_broadcasts<T>(&mut self, convert: impl FnOnce(&mut Self) -> T) -> T {
        let room = self.mentions.room;
        let converted = convert(self);
        self.mentions.room = room;
        converted
    }
}

fn entity(text: &str) -> Option<(char, &str)> {
    ENTITIES.into_iter().find_map(|(entity, char)| Some((char, text.strip_prefix(entity)?)))
}

pub(super) fn unescaped(text: &str) -> String {
    text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

/// The target and the text of `<target|text>`, and what follows it. The search ends at the next `<`, so nothing is searched twice.
pub(super) fn split_brackets(text: &str) -> Option<(&str, &str, &str)> {
    let text = text.strip_prefix('<')?;
    let (inside, rest) = text.split_at(text.find(['<', '>'])?);
    let (target, label) = inside.split_once('|').unwrap_or((inside, ""));
    (!target.trim().contains('\n')).then_some((target, label, rest.strip_prefix('>')?))
}

/// A mention, with a space if the `rest` of the text would otherwise continue its name.
fn separated(mention: String, rest: &str) -> Run {
    let continues = rest.starts_with(|next: char| next.is_ascii_alphanumeric())
        || ["<@", "<at>"].iter().any(|start| rest.starts_with(start));
    Run::text(if continues { mention + " " } else { mention })
}

/// The name in `<at>name</at>`, and what follows it.
fn split_teams_mention(text: &str) -> Option<(&str, &str)> {
    let (tag, _, text) = split_brackets(text)?;
    let text = (tag == "at" || tag.starts_with("at id=")).then_some(text)?;
    let (name, rest) = text.split_at(text.find('<')?);
    Some((name, rest.strip_prefix("</at>")?))
}

/// Whether a target that can't be opened was meant as an address. A template leaves it empty if it has none.
fn is_address(target: &str) -> bool {
    target.is_empty() || (markdown::is_address(target) && !target.contains(char::is_whitespace))
}

/// Whether Slack links a target whose scheme our links can't have. `<xs:element>` and `<std::string>` are no links.
fn is_other_link(target: &str) -> bool {
    let Some((scheme, rest)) = target.split_once(':') else { return false };
    let is_scheme = scheme.starts_with(|first: char| first.is_ascii_alphabetic())
        && scheme.chars().all(|char| char.is_ascii_alphanumeric() || "+-.".contains(char));
    let is_number = matches!(scheme, "tel" | "sms") && rest.contains(|char: char| char.is_ascii_digit());
    is_scheme && (rest.starts_with("//") || is_number) && !rest.contains(char::is_whitespace)
}

/// The content of code, in which a link is only its text.
fn literal(code: &str) -> String {
    let mut text = String::new();
    let mut rest = code;
    while let Some(at) = rest.find('<') {
        let link = split_brackets(&rest[at..])
            .filter(|(target, ..)| markdown::url(target).is_some() || is_other_link(target));
        let (target, label, after) = link.unwrap_or(("<", "", &rest[at + 1..]));
        text.extend([&rest[..at], if label.is_empty() { target } else { label }]);
        rest = after;
    }
    unescaped(&(text + rest))
}

/// The code within a line that a text begins with, and the rest.
fn code(text: &str) -> Option<(Run, &str)> {
    let text = text.strip_prefix('`')?;
    let (code, rest) = text.split_at(text.find(['`', '\n'])?);
    let rest = rest.strip_prefix('`').filter(|_| !code.trim().is_empty())?;
    Some((Run { kind: Kind::Code, ..Run::text(literal(code)) }, rest))
}

/// Whether a colon after this character belongs to a time, a path or a URL, and so can't begin the name of an emoji.
pub(super) fn joins_colon(previous: char) -> bool {
    previous.is_ascii_alphanumeric() || ":/=".contains(previous)
}

/// The character at a position: a space beyond the line, and a placeholder for what is no single character.
fn char_at(line: &[Token], at: Option<usize>) -> char {
    match at.and_then(|at| line.get(at)) {
        Some(Token::Char(char)) => *char,
        Some(Token::Run(_)) => '\u{fffc}',
        None => ' ',
    }
}

/// How many signs of a quotation a line begins with: one for itself, three for the rest of the text. `>5` and `>=` compare.
fn quote_signs(line: &[Token]) -> usize {
    let signs = line.iter().take_while(|token| matches!(token, Token::Char('>'))).count();
    let next = char_at(line, Some(signs));
    if signs == 3 || (signs == 1 && !next.is_ascii_digit() && next != '=') { signs } else { 0 }
}

fn runs(line: &[Token], syntax: Syntax) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    for (token, style) in line.iter().zip(styles(line, syntax)) {
        let Some(style) = style else { continue };
        let last = runs.last_mut().filter(|last| last.kind == Kind::Text && last.style == style);
        match (token, last) {
            (Token::Char(char), Some(last)) => last.text.push(*char),
            (Token::Char(char), None) => runs.push(Run::text(*char).with(style)),
            (Token::Run(run), Some(last)) if run.kind == Kind::Text && run.style == Style::NONE => {
                last.text.push_str(&run.text);
            }
            (Token::Run(run), _) => runs.push(run.clone().with(style)),
        }
    }
    runs
}

/// The style of each token; `None` for the signs that cause one.
fn styles(line: &[Token], syntax: Syntax) -> Vec<Option<Style>> {
    let mut styles = vec![Some(Style::NONE); line.len()];
    // The signs that wait for their partner, at most one of each kind and length, and where they are.
    let mut open: Vec<((char, usize), usize)> = Vec::new();
    let mut end = 0;
    while end < line.len() {
        let (at, sign) = (end, char_at(line, Some(end)));
        let length = (at..line.len()).take_while(|at| char_at(line, Some(*at)) == sign).count();
        end = at + length;
        let Some(style) = style_of(sign, length, syntax) else { continue };
        let (before, after) = (char_at(line, at.checked_sub(1)), char_at(line, Some(end)));
        let partner = open.iter().position(|(signs, _)| *signs == (sign, length));
        // In `*.log,*.tmp`, a name goes on behind the second sign.
        let goes_on =
            after.is_alphanumeric() || (after == '.' && char_at(line, Some(end + 1)).is_alphanumeric());
        if let Some(partner) = partner.filter(|_| !before.is_whitespace() && !goes_on) {
            let (_, from) = open.remove(partner);
            styles[from..end].iter_mut().flatten().for_each(|one| *one = one.with(style));
            styles[from..from + length].fill(None);
            styles[at..end].fill(None);
        } else if !after.is_whitespace() && !before.is_alphanumeric() && !"/\\=.&?".contains(before) {
            open.retain(|(signs, _)| *signs != (sign, length));
            open.push(((sign, length), at));
        }
    }
    styles
}

fn style_of(sign: char, length: usize, syntax: Syntax) -> Option<Style> {
    let (style, needs) = match (sign, length) {
        ('*', 1) => (Style::BOLD, Syntax::Mrkdwn),
        ('_', 1) => (Style::ITALIC, Syntax::Mrkdwn),
        ('~', 1) => (Style::STRUCK, Syntax::Mrkdwn),
        ('*', 2) => (Style::BOLD, Syntax::Unmistakable),
        ('~', 2) => (Style::STRUCK, Syntax::Unmistakable),
        _ => return None,
    };
    (syntax >= needs).then_some(style)
}
