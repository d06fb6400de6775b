//! Turns what other programs send into messages with cards, and web pages into link previews.
//!
//! All functions are pure, take any input without a panic, and need time and memory in proportion to its length. The caller
//! limits that length.
//!
//! In reading order:
//!
//! * [`slack`]: incoming webhooks and answers to commands in Slack's format, and in those of Discord and Teams;
//! * [`github`]: the events that repositories on GitHub, Gitea and Forgejo post;
//! * `people`: the [`People`] that a payload may mention;
//! * [`charset`]: the text of a body;
//! * `payload`: finds the JSON in a request; `json`: reads it as tolerantly as Slack does;
//! * `markdown`: writes the Markdown of messages; `plain`: names and titles, which have no markup;
//! * `post`: a [`Post`], and how it is made to fit into an entry;
//! * [`page`]: title, description and picture of a web page.
//!
//! ```text
//!   request ─ payload ─ json ─┬─ slack ──┬─ markdown ─▶ Post ─▶ body, at most 16 KiB
//!                             └─ github ─┘
//!   HTML ─ page ─▶ Page
//! ```

pub mod charset;
pub mod github;
mod json;
mod markdown;
pub mod page;
mod payload;
mod people;
mod plain;
mod post;
pub mod slack;

pub use payload::PayloadError;
pub use people::{People, Person};
pub use post::Post;

#[cfg(test)]
mod tests;
