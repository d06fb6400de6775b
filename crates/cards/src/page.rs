//! What a web page says about itself, for a link preview: Open Graph, Twitter's cards, or else its title and description.

use std::collections::BTreeMap;

use encoding_rs::Encoding;
use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};

use crate::{charset, plain};

const TITLE_CHARS: usize = 200;
const TEXT_CHARS: usize = 400;
const SITE_CHARS: usize = 100;
const PICTURE_BYTES: usize = 2_048;

/// The names of `<meta>` elements for each part of a preview, the best first.
const TITLES: &[&str] = &["og:title", "twitter:title", TITLE_ELEMENT, "title"];
const TEXTS: &[&str] = &["og:description", "twitter:description", "description"];
const SITES: &[&str] = &["og:site_name", "application-name"];
const PICTURES: &[&str] =
    &["og:image", "og:image:secure_url", "og:image:url", "twitter:image", "twitter:image:src"];
/// Stands for `<title>` among those names.
const TITLE_ELEMENT: &str = "<title>";

/// A preview. Its texts are single lines without markup, control characters or overrides of their direction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// At most 200 characters.
    pub title: String,
    /// The description; at most 400 characters.
    pub text: Option<String>,
    /// The name of the site; at most 100 characters.
    pub site: Option<String>,
    /// The address of a picture as the page has it: perhaps relative, and not checked.
    pub picture: Option<String>,
}

/// Reads a page, which may be cut off anywhere. `None` if it has no title, or if its content type is not that of HTML.
pub fn parse(content_type: Option<&str>, html: &[u8]) -> Option<Page> {
    let content_type = content_type.unwrap_or_default().trim().to_ascii_lowercase();
    if !content_type.is_empty() && !content_type.split(';').next()?.contains("html") {
        return None;
    }
    let declared = charset::declared(Some(&content_type)).or_else(|| declared_in(html));
    // The cut may have split a character, and its first bytes would make UTF-8 invalid. A preview needs nothing after the last tag.
    let end = html.iter().rposition(u8::is_ascii).map_or(0, |last| last + 1);
    let (html, ..) = charset::decode_as(declared, &html[..end]);
    let found = values_of(&html);
    let values = |names: &'static [&str]| names.iter().filter_map(|name| found.get(name));
    let text = |names, chars| values(names).find_map(|value| plain::line(value, chars));
    let is_address = |url: &&String| {
        url.len() <= PICTURE_BYTES && !url.contains(char::is_control) && !url.starts_with("data:")
    };
    Some(Page {
        title: text(TITLES, TITLE_CHARS)?,
        text: text(TEXTS, TEXT_CHARS),
        site: text(SITES, SITE_CHARS),
        picture: values(PICTURES).find(is_address).cloned(),
    })
}

/// The encoding that a `<meta>` element names. One that can be read as ASCII is not in UTF-16, whatever it says.
fn declared_in(html: &[u8]) -> Option<&'static Encoding> {
    let declared = tokens(html).find_map(|token| match token {
        Token::StartTag(tag) if tag.name.as_slice() == b"meta" => {
            let is_header = attribute(&tag, "http-equiv").eq_ignore_ascii_case("content-type");
            Encoding::for_label_no_replacement(attribute(&tag, "charset").as_bytes())
                .or_else(|| charset::declared(Some(&attribute(&tag, "content"))).filter(|_| is_header))
        }
        _ => None,
    });
    declared.map(Encoding::output_encoding)
}

/// The first value for each name. The whole page is read, because some sites have their `<meta>` elements in the body.
fn values_of(html: &str) -> BTreeMap<&'static str, String> {
    let mut found = BTreeMap::new();
    let mut note = |name: &str, value: &str| {
        let mut names = [TITLES, TEXTS, SITES, PICTURES].into_iter().flatten();
        // Scripts that fill in a page leave these words where they have no value.
        if !["", "undefined", "null"].contains(&value.trim())
            && let Some(name) = names.find(|known| known.eq_ignore_ascii_case(name.trim()))
        {
            found.entry(*name).or_insert_with(|| value.trim().to_owned());
        }
    };
    // How many elements are open whose `<title>` is not that of the page.
    let mut foreign = 0_usize;
    let is_foreign = |name: &[u8]| matches!(name, b"svg" | b"math" | b"template");
    let mut title: Option<Vec<u8>> = None;
    for token in tokens(html.as_bytes()) {
        match token {
            Token::StartTag(tag) if is_foreign(&tag.name) => foreign += usize::from(!tag.self_closing),
            Token::EndTag(tag) if is_foreign(&tag.name) => foreign = foreign.saturating_sub(1),
            Token::StartTag(tag) if tag.name.as_slice() == b"meta" => {
                let content = attribute(&tag, "content");
                note(&attribute(&tag, "property"), &content);
                note(&attribute(&tag, "name"), &content);
            }
            Token::StartTag(tag) if tag.name.as_slice() == b"title" && foreign == 0 => {
                title = Some(Vec::new())
            }
            Token::String(text) => title.iter_mut().for_each(|title| title.extend_from_slice(&text)),
            Token::EndTag(_) => {
                note(TITLE_ELEMENT, &String::from_utf8_lossy(&title.take().unwrap_or_default()))
            }
            _ => {}
        }
    }
    found
}

/// The content of scripts, styles and titles comes as text, not as elements.
fn tokens(html: &[u8]) -> impl Iterator<Item = Token> {
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    Tokenizer::new_with_emitter(html, emitter).flatten()
}

/// Empty if the element does not have it.
fn attribute(tag: &StartTag<()>, name: &str) -> String {
    let value = tag.attributes.get(name.as_bytes());
    value.map(|value| String::from_utf8_lossy(value).into_owned()).unwrap_or_default()
}
