//! Slack's format for incoming webhooks and for answers to slash commands. The formats of Mattermost, Rocket.Chat, Discord and
//! Teams are read too, because their members don't collide with Slack's.
//!
//! `text` becomes the message, or the lead above its cards. `attachments` and `blocks` become cards. Settings that have no meaning
//! here, such as `channel`, are ignored. If content can't be shown, such as a form or a button without a URL, the rest is posted
//! with a note that a part was left out.

mod adaptive;
mod attachments;
mod blocks;
mod card_parts;
mod commonmark;
mod dialect;
mod discord;
mod emoji;
pub mod exported;
mod html;
mod mentions;
mod mrkdwn;
mod rich_text;
mod stack;
mod teams;
mod teams_text;
mod time;

use protocol::{
    cards::{Card, Sender},
    limits::DISPLAY_NAME_CHARS,
};

use self::{
    mentions::Mentions,
    mrkdwn::{Converter, Syntax},
    stack::{Part, Stack},
};
use crate::{
    json::Json,
    markdown::{self, Run},
    payload::{self, PayloadError, Request},
    people::People,
    plain,
    post::Post,
};

/// Reads the request to an incoming webhook: JSON, a form with JSON in its field `payload` or `payload_json`, or Discord's form
/// with a `content` or files. Only the names of files are posted.
///
/// Only `people` can be mentioned. [`Post::wanted`] says which users the payload refers to.
///
/// # Errors
/// When it is none of these, or has nothing to show.
pub fn parse(content_type: Option<&str>, body: &[u8], people: &People) -> Result<Post, PayloadError> {
    post_of(&payload::read_request(content_type, body)?, false, people).ok_or(PayloadError::NoText)
}

/// What a program asks for in its response to a command, or in a request to the command's `response_url`. With neither an answer
/// nor a deletion, the program only acknowledges the command.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct CommandResponse {
    /// Whether the earlier answer is to be deleted (`delete_original`). A new answer may come with the deletion.
    pub deletes: bool,
    /// The answer; `None` if there is nothing to show.
    pub answer: Option<CommandAnswer>,
}

/// What a program answers to a command.
#[derive(Debug, Clone, PartialEq)]
pub struct CommandAnswer {
    /// The message.
    pub post: Post,
    /// Whether it is for the room. Otherwise it is only for the person who used the command.
    pub in_channel: bool,
    /// Whether it says that it is only for that person. An answer that says neither and replaces another keeps that one's readers.
    pub is_ephemeral: bool,
    /// Whether it replaces the earlier answer (`replace_original`). Never set if that answer is to be deleted.
    pub replaces: bool,
}

/// Reads the response to a slash command, or a request to its `response_url`. Plain text is a private answer. An empty body, `ok`,
/// and JSON with nothing to show have no answer. Mattermost's `extra_responses` are appended, except that a reply to the room
/// leaves out the private ones. JSON that is declared as text and is not in Slack's format counts as plain text.
///
/// # Errors
/// When an object that is declared as JSON is malformed.
pub fn parse_command_answer(
    content_type: Option<&str>,
    body: &[u8],
    people: &People,
) -> Result<CommandResponse, PayloadError> {
    let request = match payload::read_request(content_type, body) {
        Ok(request) if !is_text(content_type) || is_response(&request, people) => request,
        Ok(_) | Err(_) => Request::from(plain_answer(content_type, body)?),
    };
    let message = &request.message;
    let deletes = message.flag("delete_original") == Some(true);
    let in_channel = is_in_channel(first_shown(message, people));
    let answer = post_of(&request, in_channel, people).map(|post| CommandAnswer {
        post,
        in_channel,
        is_ephemeral: message.text("response_type") == "ephemeral",
        replaces: !deletes && message.flag("replace_original") == Some(true),
    });
    Ok(CommandResponse { deletes, answer })
}

/// Escapes a text for a receiver that expects Slack's format.
pub fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

fn is_text(content_type: Option<&str>) -> bool {
    let name = content_type.unwrap_or_default().trim_start().to_ascii_lowercase();
    name.starts_with("text/") && !name.contains("json")
}

/// Whether an object is a message, an instruction or an acknowledgement. Many programs declare these as text, too.
fn is_response(request: &Request, people: &People) -> bool {
    let message = &request.message;
    let instructions = ["response_type", "replace_original", "delete_original", "goto_location"];
    let contents = ["text", "blocks", "attachments", "extra_responses"];
    let members = message.members();
    members.iter().all(|(name, value)| name == "ok" && value.as_text() == "true")
        || instructions.iter().any(|name| message.has(name))
        || members.iter().any(|(name, value)| contents.contains(&name.as_str()) && value.is_blank())
        || post_of(request, false, people).is_some()
}

/// The message that an answer stands for if it is not in Slack's format.
fn plain_answer(content_type: Option<&str>, body: &[u8]) -> Result<Json, PayloadError> {
    let mut text = payload::decode(content_type, body);
    if content_type.is_some_and(|name| name.to_ascii_lowercase().contains("json")) {
        match Json::parse(&text) {
            Some(value) => text = value.as_text().to_owned(),
            None if text.starts_with('{') => return Err(PayloadError::InvalidPayload),
            None => {}
        }
    }
    let text = if text.eq_ignore_ascii_case("ok") { Json::Null } else { Json::Scalar(text) };
    Ok(Json::Object(vec![("text".to_owned(), text)]))
}

fn is_in_channel(response: &Json) -> bool {
    response.text("response_type") == "in_channel"
}

/// The response that decides who sees a reply: the message itself, unless only its `extra_responses` have content.
fn first_shown<'a>(message: &'a Json, people: &People) -> &'a Json {
    let extras = message.list("extra_responses");
    let mut converter = Converter { mentions: Mentions::new(people, false), is_incomplete: false };
    let is_shown =
        |response: &&Json| extras.is_empty() || content_of(response, &mut converter) != Content::default();
    std::iter::once(message).chain(extras).find(is_shown).unwrap_or(message)
}

/// `None` if there is nothing to show. `hides_private`: whether extra responses that are meant for one user are left out.
fn post_of(request: &Request, hides_private: bool, people: &People) -> Option<Post> {
    let message = &request.message;
    let mut converter = Converter {
        mentions: Mentions::new(people, links_names(message)),
        is_incomplete: request.is_incomplete || !request.files.is_empty(),
    };
    let mut content = content_of(message, &mut converter);
    for extra in message.list("extra_responses") {
        if hides_private && !is_in_channel(extra) {
            converter.is_incomplete |= !extra.is_blank();
        } else {
            append(&mut content, content_of(extra, &mut converter));
        }
    }
    append(&mut content, (names_of(&request.files), Vec::new()));
    let (lead, cards) = content;
    if lead.is_none() && cards.is_empty() {
        return None;
    }
    let mut post =
        if converter.is_incomplete { Post::incomplete(lead, cards) } else { Post::new(lead, cards) };
    converter.mentions.add_to(&mut post);
    post.mentioned.retain(|user| discord::may_notify(message, *user));
    post.message.sender = sender_of(message);
    post.message.previews = message.flag("unfurl_links").filter(|unfurls| !unfurls);
    Some(post)
}

/// The lead and the cards.
type Content = (Option<String>, Vec<Card>);

/// Adds content at the end. A lead that follows cards becomes a card.
fn append((lead, cards): &mut Content, (text, more): Content) {
    if cards.is_empty() {
        *lead = lead.take().into_iter().chain(text).reduce(|lead, text| lead + "\n\n" + &text);
    } else {
        let mut stack = Stack::default();
        stack.extend(text.map(Part::Text));
        cards.extend(stack.into_cards());
    }
    cards.extend(more);
}

/// A line of Markdown for each file.
fn names_of(files: &[String]) -> Option<String> {
    let line = |name: &String| {
        let name = plain::line(name, plain::LABEL_CHARS).unwrap_or_else(|| "(no name)".to_owned());
        markdown::inline(&[Run::text(format!("File: {name}"))])
    };
    files.iter().map(line).reduce(|lines, line| lines + "\n" + &line)
}

fn content_of(message: &Json, converter: &mut Converter) -> Content {
    let mut stack = Stack::default();
    blocks::add(message.list("blocks"), &mut stack, converter);
    let mut lead = None;
    let mut cards = if teams::is_card(message) { teams::cards_of(message, converter) } else { Vec::new() };
    if cards.is_empty() {
        lead = lead_of(message, !stack.is_empty(), converter);
        cards = attachments::top_level(message, &mut lead, converter);
    }
    cards.extend(stack.into_cards());
    cards.extend(further_cards(message, converter));
    if lead.is_none() && cards.is_empty() {
        lead = converter.convert(message.first_text(&["fallback", "summary"]), Syntax::Links);
    }
    (lead, cards)
}

/// The `text`, and Discord's `thread_name` and `content`. The blocks were converted before.
fn lead_of(message: &Json, shows_blocks: bool, converter: &mut Converter) -> Option<String> {
    let is_repeated = shows_blocks && blocks::have_text(message.list("blocks"));
    let (mentioned, was_incomplete) = (converter.mentions.count(), converter.is_incomplete);
    let syntax = if message.flag("mrkdwn") == Some(false) { Syntax::Links } else { Syntax::Mrkdwn };
    let mut text = dialect::convert(converter.words(message.get("text")), syntax, converter);
    // Beside blocks, the text repeats them for notifications. It is shown if it mentions somebody whom they don't.
    if is_repeated && converter.mentions.count() == mentioned {
        (text, converter.is_incomplete) = (None, was_incomplete);
    }
    discord::thread_name(message, converter)
        .into_iter()
        .chain(text)
        .chain(discord::content(message, converter))
        .reduce(|text, content| format!("{text}\n\n{content}"))
}

/// The cards that follow the blocks.
fn further_cards(message: &Json, converter: &mut Converter) -> Vec<Card> {
    let props = message.get("props");
    let all = message.list("attachments").iter().chain(props.list("attachments"));
    let mut cards: Vec<Card> =
        all.flat_map(|attachment| attachments::cards_of(attachment, converter)).collect();
    cards.extend(discord::cards_of(message, converter));
    let mut stack = Stack::default();
    // Mattermost shows this text in a side panel.
    stack.extend(commonmark::convert(props.text("card"), converter).map(Part::Text));
    // Google Chat's payloads are accepted for their `text`, and may have these beside it.
    for key in ["cards", "cardsV2"] {
        blocks::unknown::add(message.get(key), &mut stack, converter);
    }
    cards.extend(stack.into_cards());
    cards
}

/// Whether a plain `@name` is a mention. Slack's senders have to ask for that. In Mattermost and Rocket.Chat it always is one.
fn links_names(message: &Json) -> bool {
    message.text("parse") == "full"
        || message.flag("link_names").unwrap_or_else(|| is_for_other_chat(message))
}

/// Whether a payload has a field that only Mattermost or Rocket.Chat knows, or a `text` in Markdown. Attachments prove nothing,
/// because Slack's senders quote issues and comments in them.
fn is_for_other_chat(message: &Json) -> bool {
    let text = message.text("text");
    ["props", "priority", "extra_responses", "alias", "avatar", "emoji"].iter().any(|key| message.has(key))
        || is_from_apprise_for_mattermost(message)
        || (!text.contains("<http") && (dialect::is_markdown(text) || dialect::has_link(text)))
}

/// Apprise identifies itself by its default name or icon. It sends Mattermost a `text`, and Slack only attachments.
fn is_from_apprise_for_mattermost(message: &Json) -> bool {
    let is_apprise =
        message.text("username") == "Apprise" || message.text("icon_url").contains("/apprise/assets/");
    is_apprise && message.has("text") && !message.has("attachments") && !message.has("blocks")
}

fn sender_of(message: &Json) -> Option<Sender> {
    let sender = Sender {
        name: plain::line(message.first_text(&["username", "alias"]), DISPLAY_NAME_CHARS),
        emoji: emoji::icon(message.first_text(&["icon_emoji", "emoji"])).map(str::to_owned),
        picture: markdown::picture_url(message.first_text(&["icon_url", "avatar", "avatar_url"])),
    };
    (sender != Sender::default()).then_some(sender)
}
