//! The body of a stored message, and the requests that a backend receives, for the OpenAPI document. Tests compare the fields.
#![expect(dead_code, reason = "these types are only described")]

use utoipa::ToSchema;

/// The content of a message, reply or edit, with the types that its fields should have. Skip an entry whose body can't be decoded.
// `openapi::finish` adds the fields of `EntryRequestBody`.
#[derive(ToSchema)]
pub(crate) struct MessageBody {
    /// In the room of a backend: data that only the backend can write.
    #[schema(value_type = Option<Object>)]
    trusted: Option<()>,
    /// What is shown above the cards, instead of `text`.
    lead: Option<String>,
    /// The cards of a bot's or a backend's message. `text` repeats their words.
    cards: Option<Vec<MessageCard>>,
    /// How a bot appears in this message.
    sender: Option<MessageSender>,
    /// The command that this message answers.
    command: Option<AnsweredCommand>,
    /// Only in a message that was streamed.
    streamed: Option<StreamedMark>,
    /// Only in a message that an import has added.
    imported: Option<ImportedMark>,
    /// Only in a message that a backend's message hook has changed.
    replaced: Option<ReplacedMark>,
    /// The id of a backend's answer in the name of a user.
    answer_id: Option<String>,
    /// Makes the message a poll. Its text lists the options, and reactions are the votes.
    poll: Option<MessagePoll>,
    /// The call that the message invites to.
    call: Option<MessageCall>,
    /// The names of the user groups that the text mentions. Their members are in `mentions`.
    groups: Option<Vec<String>>,
}

/// Marks a message as a poll.
#[derive(ToSchema)]
struct MessagePoll {
    /// Whether a user may choose several options.
    multiple: Option<bool>,
    /// The line of the text that explains how to vote, which a client with polls omits.
    hint: Option<String>,
}

/// The call that a message invites to.
#[derive(ToSchema)]
struct MessageCall {
    /// Offer to join it only if it fits the template of `GET /v1/call-service`, because a sender can write any URL.
    url: String,
}

/// A card of a message. Its texts are Markdown, except names and titles.
#[derive(ToSchema)]
struct MessageCard {
    /// What is shown above the card.
    pretext: Option<String>,
    /// The colour of the bar at its side, as `#rrggbb`.
    colour: Option<String>,
    /// Who or what it is about.
    author: Option<CardLabel>,
    /// The heading.
    title: Option<CardLabel>,
    /// The main text.
    text: Option<String>,
    /// Values with names.
    fields: Option<Vec<CardField>>,
    /// A picture on another server, with its description.
    picture: Option<CardLabel>,
    /// Links that look like buttons.
    buttons: Option<Vec<CardLabel>>,
    /// Small print.
    footer: Option<String>,
    /// The time of what it reports, in milliseconds since 1970.
    at: Option<u64>,
}

/// A plain text on a card, which may be a link.
#[derive(ToSchema)]
struct CardLabel {
    /// The text.
    text: String,
    /// The URL.
    url: Option<String>,
}

/// A value on a card.
#[derive(ToSchema)]
struct CardField {
    /// Its name.
    title: Option<String>,
    /// The value.
    value: String,
    /// Whether it fits beside another one.
    short: Option<bool>,
}

/// The name and picture that replace those of a bot in one message.
#[derive(ToSchema)]
struct MessageSender {
    /// The name.
    name: Option<String>,
    /// An emoji as the picture.
    emoji: Option<String>,
    /// The URL of a picture.
    picture: Option<String>,
}

/// The command that a message answers.
#[derive(ToSchema)]
struct AnsweredCommand {
    /// Its name, without the slash.
    name: String,
    /// The id of the user who has run it.
    user: String,
}

/// Marks a message that was streamed.
#[derive(ToSchema)]
struct StreamedMark {
    /// The id that it had while it was unfinished.
    id: String,
    /// `finished`, `continued`, `stopped` or `interrupted`.
    end: String,
}

/// Marks a message that an import has added.
#[derive(ToSchema)]
struct ImportedMark {
    /// When it was written, in milliseconds since 1970.
    at: u64,
}

/// Marks a message that a message hook has changed.
#[derive(ToSchema)]
struct ReplacedMark {
    /// A fingerprint of the original, which reveals nothing of it.
    original: String,
    /// The reason that the hook has given.
    reason: Option<String>,
}

/// A message that a backend's hook checks before it is stored.
#[derive(ToSchema)]
pub(crate) struct HookMessage {
    /// The same in each request for this message.
    id: String,
    /// `message`, `reply`, `edit` or `reaction`.
    r#type: String,
    /// Your id for the room.
    room: String,
    /// Your id for the sender.
    from: String,
    /// The text, or the emoji of a reaction.
    text: String,
    /// The whole content. The sender chooses all its fields.
    body: super::schema::EntryBody,
    /// The sequence number that a reply, edit or reaction refers to.
    target: Option<u64>,
}

/// The decision of a message hook. An empty response accepts the message.
#[derive(ToSchema)]
pub(crate) struct HookVerdict {
    /// `accept`, `reject`, or `replace` with at least one of `text`, `data` and `body`.
    action: String,
    /// Why the message is rejected or replaced. The sender sees up to 256 characters.
    reason: Option<String>,
    /// The new text.
    text: Option<String>,
    /// The new `data`.
    #[schema(value_type = Option<Object>)]
    data: Option<()>,
    /// Replaces all fields of the content.
    #[schema(value_type = Option<Object>)]
    body: Option<()>,
}
