//! The examples in `fixtures/markup.json`, which the parser of the web client passes, too.

use proptest::prelude::*;
use serde::Deserialize;

use super::{Block, Inline, has_link, is_blank, links, names, parse, person_in, plain};

#[derive(Deserialize)]
struct Fixture {
    literal: Vec<String>,
    blank: Vec<String>,
    examples: Vec<Example>,
    hostile: Vec<(String, String)>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Example {
    text: String,
    blocks: String,
    plain: String,
    #[serde(default)]
    links: Vec<String>,
    #[serde(default)]
    mentions: Vec<String>,
}

fn fixture() -> Fixture {
    serde_json::from_str(include_str!("../../fixtures/markup.json")).unwrap()
}

fn line(nodes: &[Inline]) -> String {
    let node = |node: &Inline| match node {
        Inline::Text(text) => text.clone(),
        Inline::Code(text) => format!("<code {text}>"),
        Inline::Name(text) => format!("<name {text}>"),
        Inline::Bold(children) => format!("<bold {}>", line(children)),
        Inline::Italic(children) => format!("<italic {}>", line(children)),
        Inline::Struck(children) => format!("<struck {}>", line(children)),
        Inline::Link { children, .. } => format!("<link {}>", line(children)),
    };
    nodes.iter().map(node).collect()
}

fn joined<T>(all: &[T], between: &str, text: impl Fn(&T) -> String) -> String {
    all.iter().map(text).collect::<Vec<_>>().join(between)
}

fn notation(blocks: &[Block]) -> String {
    joined(blocks, "¶", |block| match block {
        Block::Text(children) => line(children),
        Block::Code { text, language } if language.is_empty() => format!("{{code {text}}}"),
        Block::Code { text, language } => format!("{{code:{language} {text}}}"),
        Block::Heading { level, children } => format!("{{heading:{level} {}}}", line(children)),
        Block::Quote(blocks) => format!("{{quote {}}}", notation(blocks)),
        Block::List { numbered, items } => {
            let items = joined(items, "", |item| {
                let marker = if item.marker.is_empty() { "•" } else { item.marker.as_str() };
                format!("[{marker} {}]", notation(&item.blocks))
            });
            format!("{{{} {items}}}", if *numbered { "numbers" } else { "list" })
        }
        Block::Table { align, rows } => {
            let align = joined(align, ",", |one| {
                one.map(|one| format!("{one:?}").to_lowercase()).unwrap_or_default()
            });
            let rows = joined(rows, "", |row| format!("[{}]", joined(row, "¦", |cell| line(cell))));
            format!("{{table:{align} {rows}}}")
        }
        Block::Rule => "{rule}".to_owned(),
    })
}

#[test]
fn each_example_means_what_the_fixture_says() {
    for example in fixture().examples {
        let text = example.text.as_str();
        let (blocks, plain, links, mentions) =
            (notation(&parse(text)), plain(text), links(text), names(text));
        assert_eq!(Example { text: text.to_owned(), blocks, plain, links, mentions }, example);
    }
}

#[test]
fn paths_formulas_and_emoticons_are_shown_as_they_were_typed() {
    for text in fixture().literal {
        assert_eq!(parse(&text), [Block::Text(vec![Inline::Text(text.clone())])]);
        assert!(!is_blank(&text), "{text:?}");
    }
}

#[test]
fn invisible_characters_alone_are_blank() {
    for text in fixture().blank {
        assert!(is_blank(&text) && plain(&text).is_empty(), "{text:?}");
    }
}

/// At four times the size of a message, quadratic time would be minutes, and unbounded depth would overflow the stack.
#[test]
fn hostile_texts_are_read_to_their_end() {
    for (start, repeated) in fixture().hostile {
        let text = start + &repeated.repeat(64_000 / repeated.len());
        assert_eq!(parse(&text).is_empty(), is_blank(&text), "{repeated:?}");
    }
}

#[test]
fn only_addresses_of_web_pages_count_as_links_for_search() {
    let texts =
        ["www.example.org", "[a](HTTP://example.org)", "`https://example.org`", "mailto:a@example.org"];
    assert_eq!(texts.map(has_link), [true, true, false, false]);
}

#[test]
fn the_longest_name_that_somebody_has_counts_whatever_its_case() {
    let find = |name| person_in(name, |name| ["ada", "ada.", "dr-no"].iter().position(|one| *one == name));
    assert_eq!(["@Ada...", "@dr-no.-", "@adam", "@..."].map(find), [Some(1), Some(2), None, None]);
}

proptest! {
    #[test]
    fn any_text_can_be_read_and_only_a_blank_one_says_nothing(
        text in r"([*_~`\\\[\]()>#|@:./ \n\t•é1a-]|```|https://|www\.|\PC){0,40}",
    ) {
        prop_assert_eq!(plain(&text).is_empty(), is_blank(&text));
    }
}
