//! The simple HTML that Teams allows within Markdown.

use super::{
    commonmark::{self, Segment},
    mrkdwn,
};

/// The text with Markdown instead of the known tags. Other tags stay text, as in `Vec<u8>`, and so does code.
pub(super) fn to_markdown(text: &str) -> String {
    let mut converted = String::new();
    for segment in commonmark::segments(text) {
        let mut rest = match segment {
            Segment::Prose(prose) => prose,
            Segment::Code(code) => {
                converted.push_str(code);
                continue;
            }
        };
        while let Some(at) = rest.find('<') {
            let (markdown, after) = element(&rest[at..]).unwrap_or_else(|| ("<".to_owned(), &rest[at + 1..]));
            converted.extend([&rest[..at], &markdown]);
            rest = after;
        }
        converted.push_str(rest);
    }
    converted
}

/// The Markdown for the tag or link that a text begins with, and the rest.
fn element(text: &str) -> Option<(String, &str)> {
    let (tag, _, rest) = mrkdwn::split_brackets(text)?;
    let (name, attributes) = tag.split_once(' ').unwrap_or((tag, ""));
    let signs = match name.trim_end_matches('/').to_ascii_lowercase().as_str() {
        "a" => {
            let url = attributes.split_once("href=")?.1.split(['"', '\'']).nth(1)?;
            let (label, rest) = rest.split_at(rest.find('<')?);
            return Some((format!("<{url}|{label}>"), rest.strip_prefix("</a>")?));
        }
        // In `a <b and c> d`, the brackets compare.
        _ if !matches!(attributes.trim(), "" | "/") && !attributes.contains('=') => return None,
        "br" | "/p" | "/div" | "/ul" | "/ol" | "/h1" | "/h2" | "/h3" => "\n",
        "p" | "div" | "ul" | "ol" | "/li" | "u" | "/u" | "span" | "/span" | "font" | "/font" => "",
        "b" | "/b" | "strong" | "/strong" => "**",
        "i" | "/i" | "em" | "/em" => "*",
        "code" | "/code" => "`",
        "pre" | "/pre" => "\n```\n",
        "h1" | "h2" | "h3" => "\n### ",
        "li" => "\n- ",
        _ => return None,
    };
    Some((signs.to_owned(), rest))
}
