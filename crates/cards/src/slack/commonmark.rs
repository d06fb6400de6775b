//! Converts the Markdown of Mattermost, Discord and Teams.
//!
//! Most of it is our Markdown already, and stays as it is. This module replaces the rest: mentions, names of emoji, entities,
//! Slack's links and pictures.

use protocol::markup;

use super::{emoji, mrkdwn, mrkdwn::Converter, time};
use crate::markdown::{self, Kind, Run};

/// Deepest nesting of brackets in a link. The limit keeps a line of brackets from being searched again for each.
const BRACKETS: usize = 3;
/// Longest name of an entity, in bytes.
const ENTITY_BYTES: usize = 8;

/// A part of a text.
pub(super) enum Segment<'a> {
    Prose(&'a str),
    /// A span or a block of code, with its backticks.
    Code(&'a str),
}

/// The text as our Markdown; `None` if it is blank.
pub(super) fn convert(text: &str, converter: &mut Converter) -> Option<String> {
    let mut converted = String::new();
    for segment in segments(&converter.bounded(text)) {
        match segment {
            Segment::Code(code) => converted.push_str(code),
            Segment::Prose(prose) => add_prose(prose, converter, &mut converted),
        }
    }
    converter.finish(&markdown::foreign(&converted)?)
}

/// A title without its formatting, in the notation that [`Converter::label`] reads. It keeps its first link, and shows the
/// addresses of the others.
pub(super) fn title(text: &str, converter: &mut Converter) -> String {
    let Some(text) = convert(text, converter) else { return String::new() };
    // The prefix keeps a title such as `# of errors` from being read as a heading or a list.
    let plain = markup::plain(&format!("a {text}"));
    let plain = plain.strip_prefix("a ").unwrap_or(&plain);
    let mut hidden = markup::links(&text).into_iter().filter(|url| !plain.contains(url));
    let link = hidden.next();
    let others: String =
        hidden.filter(|url| Some(url) != link.as_ref()).map(|url| format!(" ({url})")).collect();
    let shown = super::escape(&format!("{plain}{others}"));
    link.map_or_else(|| shown.clone(), |url| format!("<{}|{shown}>", url.replace('|', "%7C")))
}

/// Splits a text into code and prose.
pub(super) fn segments(mut text: &str) -> impl Iterator<Item = Segment<'_>> {
    std::iter::from_fn(move || {
        let first = text.chars().next()?.len_utf8();
        let code = code_length(text);
        let prose = || text[first..].find('`').map_or(text.len(), |at| first + at);
        let (segment, rest) = text.split_at(code.unwrap_or_else(prose));
        text = rest;
        Some(if code.is_some() { Segment::Code(segment) } else { Segment::Prose(segment) })
    })
}

/// The length in bytes of the code that a text begins with. A span ends within its line; an open block ends with the text.
pub(super) fn code_length(text: &str) -> Option<usize> {
    let inside = text.strip_prefix('`')?.trim_start_matches('`');
    let fence = &text[..text.len() - inside.len()];
    match (inside.find(fence), fence.len()) {
        (Some(end), length) if length > 2 || !inside[..end].contains('\n') => Some(end + 2 * length),
        (None, 3..) => Some(text.len()),
        _ => None,
    }
}

/// The label and the target of the link or picture that a text begins with, and the rest. A link's title is dropped.
pub(super) fn split_link(text: &str) -> Option<(&str, &str, &str)> {
    let (label, rest) = split_pair(text.strip_prefix('!').unwrap_or(text), '[', ']')?;
    let (target, rest) = split_pair(rest, '(', ')')?;
    let target = target.split_once(" \"").map_or(target, |(target, _)| target);
    Some((label, target.trim().trim_start_matches('<').trim_end_matches('>'), rest))
}

fn split_pair(text: &str, open: char, close: char) -> Option<(&str, &str)> {
    let text = text.strip_prefix(open)?;
    let mut depth = 1;
    for (at, char) in text.char_indices() {
        depth = depth + usize::from(char == open) - usize::from(char == close);
        if depth == 0 {
            return Some((&text[..at], &text[at + 1..]));
        } else if depth > BRACKETS || char == '\n' {
            break;
        }
    }
    None
}

fn add_prose(mut text: &str, converter: &mut Converter, converted: &mut String) {
    while let Some(char) = text.chars().next() {
        let found = match char {
            '&' => entity(text).map(|(char, rest)| (char.to_string(), rest)),
            '<' => mrkdwn::split_brackets(text)
                .and_then(|(inside, _, rest)| Some((bracketed(inside)?, rest)))
                .or_else(|| converter.bracketed(text).map(|(run, rest)| (written(run), rest))),
            '[' | '!' => link(text, converter),
            ':' if !converted.ends_with(mrkdwn::joins_colon) => {
                emoji::strip(text).map(|(emoji, rest)| (emoji.to_owned(), rest))
            }
            _ => None,
        };
        if let Some((replacement, rest)) = found {
            converted.push_str(&replacement);
            text = rest;
        } else {
            converted.push(char);
            text = &text[char.len_utf8()..];
        }
    }
}

fn written(run: Run) -> String {
    if run.kind == Kind::Text { run.text } else { markdown::inline(&[run]) }
}

/// A link in the form that our Markdown reads. A picture within a text becomes a link to the picture.
fn link<'a>(text: &'a str, converter: &mut Converter) -> Option<(String, &'a str)> {
    let (label, target, rest) = split_link(text)?;
    let url = markdown::url(&mrkdwn::unescaped(target))?;
    // A badge is a picture within a link.
    let badge = split_link(label).filter(|(.., after)| after.is_empty());
    let mut shown = String::new();
    add_prose(badge.map_or(label, |(description, ..)| description), converter, &mut shown);
    Some((format!("[{shown}]({})", markdown::target(&url)), rest))
}

fn entity(text: &str) -> Option<(char, &str)> {
    let text = text.strip_prefix('&')?;
    let (name, rest) = text.split_at(text.bytes().take(ENTITY_BYTES + 1).position(|byte| byte == b';')?);
    let char = match name {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        "nbsp" => '\u{a0}',
        _ => char::from_u32(match name.strip_prefix('#')?.split_once(['x', 'X']) {
            Some(("", digits)) => u32::from_str_radix(digits, 16).ok()?,
            _ => name[1..].parse().ok()?,
        })?,
    };
    Some((char, &rest[1..]))
}

/// The text for Discord's custom emoji (`<:name:ID>`) or a time (`<t:SECONDS:STYLE>`), given what is between the brackets.
fn bracketed(inside: &str) -> Option<String> {
    let mut parts = inside.split(':');
    match (parts.next()?, parts.next()?, parts.next()) {
        ("t", seconds, _) => time::format(time::parse(seconds)?),
        ("" | "a", name, Some(id)) if id.parse::<u64>().is_ok() => Some(format!(":{name}:")),
        _ => None,
    }
}
