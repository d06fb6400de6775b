//! Copies of the protocol's types for the OpenAPI document, which describe them. A test compares the fields.
#![expect(dead_code, reason = "these types are only described")]

use utoipa::ToSchema;

use crate::file_descriptor::FileDescriptor;

/// Who may create an account.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum RegistrationMode {
    Open,
    Invited,
    Closed,
}

/// Whether a login session is valid, or why it has ended. `expired`: it was not used for too long, its session at the identity
/// provider has ended, or its user needs a second factor. `restored`: the server was
/// restored from a backup. `revoked`: it was signed out, or never existed.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum SessionState {
    Active,
    Expired,
    Restored,
    Revoked,
}

/// Who can find and join a room. `public`: every user. `private`: invited users. `direct`: its two members alone.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Visibility {
    Public,
    Private,
    Direct,
}

/// Whether the bot of a webhook or command can write in its room. `removed`: it was kicked or banned. After that and `muted`, an
/// administrator can restore it.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum RoomBotState {
    Active,
    Removed,
    Muted,
}

/// What mails about unread messages have. `off`: none are sent. `rooms`: the names of rooms. `messages`: the texts, too.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum DigestChoice {
    Off,
    Rooms,
    Messages,
}

/// Whether the messages of a room are stored (`durable`), or delivered at most once and not stored (`ephemeral`).
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Durability {
    Durable,
    Ephemeral,
}

/// How much of the log members can read: all of it, or entries since they joined.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum HistoryAccess {
    All,
    SinceJoined,
}

/// The role of a member in a room. Administrators manage members and settings; owners also change roles and delete the
/// room.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Role {
    Member,
    Admin,
    Owner,
}

/// What a bot's token allows. `read`: sockets, rooms and their entries. `write`: sending. `join`: joining and leaving. `files`:
/// uploads and downloads.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Scope {
    Read,
    Write,
    Join,
    Files,
}

/// The events of an outgoing webhook. `rookery`: the entry, in the envelope of Standard Webhooks. `slack`: a `message` of Slack's
/// Events API.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum EventFormat {
    Rookery,
    Slack,
}

/// Whether an outgoing webhook delivers (`active`), or why not. `gone`: the receiver has answered 410. `failed`: no attempt has
/// succeeded for five days. `forbidden`: its maker does not administer the room any more. `encrypted`: the room is encrypted now.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum HookState {
    Active,
    Gone,
    Failed,
    Forbidden,
    Encrypted,
}

/// The bytes of a file.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
pub(crate) struct Binary(Vec<u8>);

/// The content of a new entry: a JSON object of at most 16 KiB. It may have fields of your own, and is stored as it was sent.
#[derive(ToSchema)]
pub(crate) struct EntryRequestBody {
    /// The text of a message, reply or edit.
    text: Option<String>,
    /// Whom a message or reply mentions.
    mentions: Option<Mentions>,
    /// At most 10 files, each as `GET /v1/uploads/{upload}` has described it. In an encrypted room, each has only its `id`.
    files: Option<Vec<FileDescriptor>>,
    /// Whether a reply belongs to the thread of its target.
    thread: Option<bool>,
    /// Whether the room shows a reply in a thread, too.
    also_in_room: Option<bool>,
    /// `false`: the links of this message get no previews.
    previews: Option<bool>,
    /// `false`: the read mark of its author stays, as for an automatic reply.
    mark_read: Option<bool>,
    /// Data of your own.
    #[schema(value_type = Option<Object>)]
    data: Option<()>,
    /// The emoji of a reaction.
    emoji: Option<String>,
    /// Whether a reaction is removed.
    remove: Option<bool>,
    /// In an encrypted room: the content, in Base64.
    sealed: Option<String>,
    /// In an encrypted room: the number of its newest commit.
    commit: Option<u64>,
    /// In an encrypted room: the id of that commit's key.
    key: Option<String>,
}

/// Whom a message mentions.
#[derive(ToSchema)]
pub(crate) struct Mentions {
    /// The ids of at most 50 users.
    users: Option<Vec<String>>,
    /// Whether it mentions everybody in the room.
    room: Option<bool>,
}

/// The content of an entry, as it was sent. The fields have no types here, because a sender may have written any JSON, and one such
/// entry must not make a whole page unreadable. Decode the body of each message as `MessageBody`.
#[derive(ToSchema)]
pub(crate) struct EntryBody {
    /// The text of a message, reply or edit: normally a string.
    text: Option<serde_json::Value>,
}

/// An entry of a room's log: a message, or an event such as a join.
#[derive(ToSchema)]
pub(crate) struct Entry {
    /// The sequence number in the room: 1, 2, 3, … without gaps.
    seq: u64,
    /// The server's time when it was added, in milliseconds since 1970.
    at: u64,
    /// The id of the user who sent or caused it.
    from: String,
    /// What it is. Later versions may add kinds: ignore those that you don't know.
    #[schema(example = "message")]
    kind: String,
    /// The sequence number of the earlier entry that it refers to.
    #[schema(nullable = false)]
    target: Option<u64>,
    /// The content.
    #[schema(nullable = false)]
    body: Option<EntryBody>,
    /// Why the content is missing: `deleted` or `erased`.
    #[schema(nullable = false)]
    masked: Option<String>,
    /// The `writer` that it was sent with. Only its sender sees it.
    #[schema(nullable = false)]
    writer: Option<String>,
    /// The `n` that it was sent with. Only its sender sees it.
    #[schema(nullable = false)]
    n: Option<u64>,
    /// When the message was edited last, in milliseconds since 1970. Only where messages are shown as they are now, not in the
    /// log.
    #[schema(nullable = false)]
    edited_at: Option<u64>,
}

/// A page of the log.
#[derive(ToSchema)]
#[schema(as = EntryPage)]
pub(crate) struct Page {
    /// The room's id.
    room: String,
    /// Changes when the sequence numbers of a room start anew: entries that you kept from another incarnation are void.
    incarnation: u64,
    /// The sequence number of the room's newest entry when the page was read.
    head: u64,
    /// The sequence number of the oldest entry that you may read.
    first: u64,
    /// In order of their sequence numbers, without gaps.
    entries: Vec<Entry>,
}

/// The role of a user on the server. `full`: an administrator. `limited`: an account in `admin.accounts`, which reads the activity
/// log, reads and closes reports, and manages bots.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum AdminRole {
    Limited,
    Full,
}

/// What kind of person has an account. Guests and the users of backends know only their own rooms and the people in them.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum AccountKind {
    Member,
    Guest,
    BackendUser,
}

/// Whether an account is in use. `suspended`: no identity provider confirms the user, until their next sign-in.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum AccountState {
    Active,
    Suspended,
    Disabled,
    Erasing,
    Erased,
}

/// `invited` gets an invitation, and `imported` the link that claims their imported account. `already_invited`: the address has an unused
/// invitation to the same rooms, or such a link. `rate_limited`: try it later.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum InviteOutcome {
    Invited,
    AlreadyInvited,
    HasAccount,
    Invalid,
    RateLimited,
    Imported,
}

/// `not_waiting`: the account is claimed, disabled or not imported. `rate_limited`: try it later.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum ClaimMailOutcome {
    Mailed,
    NoAddress,
    NotWaiting,
    RateLimited,
}

/// Which users may do something.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Allowed {
    Everybody,
    Administrators,
}

/// Who needs a second factor besides their password.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum SecondFactorRule {
    Optional,
    Administrators,
    Everybody,
}

/// A kind of second factor. `totp` is an authenticator app.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum SecondFactor {
    Totp,
    Passkey,
    RecoveryCode,
}

/// Why a signed-in user goes to a provider. `link`: from then on the account signs in only through a provider. `confirm`: for 5 minutes,
/// the device's requests need no `password`. `test`: an administrator sees what the provider sends, and no account changes.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum AuthorizationPurpose {
    Link,
    Confirm,
    Test,
}

/// Whether a test of a provider has passed. `warning`: only a part may work. `error`: users can't sign in.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum CheckOutcome {
    Ok,
    Warning,
    Error,
}

/// The kind of an integration.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum IntegrationKind {
    Bot,
    IncomingWebhook,
    Command,
    OutgoingWebhook,
}

/// What an API key allows. `tokens`: signing the tokens of users. `users`: reading, creating and changing users. `erase`: erasing them.
/// `rooms`: rooms, members and bans. `write`: sending, editing and deleting messages. `read`: entries, the feed and unread counts.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum KeyScope {
    Tokens,
    Users,
    Erase,
    Rooms,
    Write,
    Read,
}

/// An entry of a backend's room, or the news that a user has not read a message.
#[derive(ToSchema)]
pub(crate) struct FeedEvent {
    /// The same each time that this event comes.
    id: String,
    /// The kind of the entry, such as `message`, `reply`, `edit`, `deletion`, `reaction`, `membership` or `room`; or `unread`, with the
    /// newest message that `user` has not read; or `report`, `block`, `unblock` or `erasure`; or `unattended`, when `staff` was the
    /// last agent in the room and can't work for you any more. Ignore others.
    r#type: String,
    /// The product's id for the room; empty in `block`, `unblock` and `erasure`.
    room: String,
    /// The entry's sequence number in its room; 0 without a room.
    seq: u64,
    /// When it was stored, in milliseconds since 1970.
    at: u64,
    /// The product's id for its author; null for the system, for erased users, and for accounts that are not this backend's.
    #[schema(required)]
    from: Option<String>,
    /// The author's id on this server.
    from_id: String,
    /// Whether the backend has written it as the system. Also true in `report`, `block`, `unblock`, `erasure` and `unattended`.
    system: bool,
    /// True if the backend has sent it in the name of a user, with an id that begins with `answer-`. Absent otherwise.
    answer: Option<bool>,
    /// The entry that it answers, edits, deletes or reacts to.
    target: Option<u64>,
    /// Its content; `MessageBody` has the fields of a message. Absent if it is deleted or erased.
    #[schema(value_type = Option<Object>)]
    body: Option<()>,
    /// `deleted` or `erased`, if so.
    masked: Option<String>,
    /// The product's id for the user whom a `membership` or `unread` event is about, or who has reported or blocked.
    user: Option<String>,
    /// In `erasure` and `unattended`: the account's id on this server, which stays when the product's id or the user name is erased.
    user_id: Option<String>,
    /// The product's id for the user who was reported, blocked or unblocked.
    other: Option<String>,
    /// Instead of `from`: the user name of staff.
    from_staff: Option<String>,
    /// Instead of `user`: the user name of staff.
    staff: Option<String>,
    /// Instead of `other`: the user name of staff.
    other_staff: Option<String>,
    /// The reason of a report, if it has one.
    reason: Option<String>,
}

/// Who may do something in a room.
#[derive(ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Permitted {
    Default,
    Members,
    Admins,
}

/// Who may do what in a room.
#[derive(ToSchema)]
pub(crate) struct RoomPermissions {
    /// Who may send messages outside threads. Default: members.
    post: Option<Permitted>,
    /// Who may pin and unpin messages. Default: administrators.
    pin: Option<Permitted>,
    /// Who may invite users. Default: administrators. Only they create invitation links.
    invite: Option<Permitted>,
    /// Who may mention everybody. Default: administrators, and members in small rooms.
    mention_all: Option<Permitted>,
}
