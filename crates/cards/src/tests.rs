//! Tests of the public functions. Markdown is judged by what the protocol's parser makes of it.

mod any_input;
mod content;
mod discord;
mod emoji;
mod github;
mod limits;
mod mattermost;
mod mentions;
mod mrkdwn;
mod page;
mod requests;
mod samples;
mod senders;
mod teams;

use protocol::markup::{self, Block, Inline};
use serde_json::Value;

use crate::{People, Post, slack};

const JSON: Option<&str> = Some("application/json");
const FORM: Option<&str> = Some("application/x-www-form-urlencoded");
const LEFT_OUT: &str = "_Part of this message was left out._";

fn post(payload: &Value) -> Post {
    slack::parse(JSON, payload.to_string().as_bytes(), &People::default()).unwrap()
}

fn body(post: &Post) -> Value {
    post.body().parse().unwrap()
}

/// What readers see, with elements in braces: `{bold a}`, `{https://example.org a link}`.
fn shown(markdown: &str) -> String {
    blocks(&markup::parse(markdown))
}

fn blocks(all: &[Block]) -> String {
    let block = |block: &Block| match block {
        Block::Text(nodes) => inlines(nodes),
        Block::Code { text, .. } => format!("{{block {text}}}"),
        Block::Heading { children, .. } => format!("{{heading {}}}", inlines(children)),
        Block::Quote(inner) => format!("{{quote {}}}", blocks(inner)),
        Block::List { items, .. } => {
            items.iter().map(|item| format!("{{item{} {}}}", item.marker, blocks(&item.blocks))).collect()
        }
        Block::Table { rows, .. } => {
            let cells = |row: &Vec<Vec<Inline>>| row.iter().map(|cell| inlines(cell)).collect::<Vec<_>>();
            rows.iter().map(|row| format!("{{row {}}}", cells(row).join("; "))).collect()
        }
        Block::Rule => "{rule}".to_owned(),
    };
    all.iter().map(block).collect()
}

fn inlines(nodes: &[Inline]) -> String {
    let node = |node: &Inline| match node {
        Inline::Text(text) | Inline::Name(text) => text.clone(),
        Inline::Code(text) => format!("{{code {text}}}"),
        Inline::Bold(children) => format!("{{bold {}}}", inlines(children)),
        Inline::Italic(children) => format!("{{italic {}}}", inlines(children)),
        Inline::Struck(children) => format!("{{struck {}}}", inlines(children)),
        Inline::Link { href, children } if *href == inlines(children) => format!("{{{href}}}"),
        Inline::Link { href, children } => format!("{{{href} {}}}", inlines(children)),
    };
    nodes.iter().map(node).collect()
}
