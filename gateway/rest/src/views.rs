//! The JSON of users, rooms and members in responses.

use std::sync::Arc;

use operations::{
    Permissions, SignedIn,
    profiles::{FullProfile, full_profiles},
};
use protocol::{
    DeviceId, FileId, InviteId, Millis, RoomId, Seq, UserId,
    current::CurrentMessage,
    entry::{Durability, HistoryAccess, Role, Visibility},
    moderation::RoomPermissions,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::{
    Store, StoreError,
    rules::programs::{
        backends::{DataObject, UserDetails, is_system_user},
        bots::Scope,
    },
    traits::{
        accounts::{AccountKind, AccountState, SignIn, UserRecord},
        members::{InviteRecord, MemberState, RoomRecord},
        people::StatusText,
    },
};
use utoipa::{IntoParams, ToSchema};

use crate::{context::RestContext, problem::Problem, schema, server_views::PermissionsView};

/// The default number of items in a page.
const PAGE_DEFAULT: usize = 50;
/// The maximum number of items in a page.
const PAGE_MOST: usize = 100;

/// Which page of a list.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct PageQuery {
    /// The maximum number of items, 1 to 100. Default: 50.
    pub(crate) limit: Option<usize>,
    /// `next` of the previous page.
    pub(crate) cursor: Option<String>,
}

/// The size of a page for the `limit` of a request.
pub(crate) fn page_size(limit: Option<usize>) -> usize {
    limit.unwrap_or(PAGE_DEFAULT).clamp(1, PAGE_MOST)
}

/// A page of a list.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Items<T> {
    /// In the list's order.
    pub(crate) items: Vec<T>,
    /// The `cursor` of the next page; null on the last one.
    pub(crate) next: Option<String>,
}

/// A whole list.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct All<T> {
    /// In the list's order.
    pub(crate) items: Vec<T>,
}

/// A user, as others see them.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct Profile {
    /// The user's id.
    #[schema(value_type = String)]
    pub(crate) id: UserId,
    /// The unique name that the user signs in with.
    pub(crate) name: String,
    /// The name to show in a client.
    pub(crate) display_name: String,
    /// The avatar's colour as `#rrggbb`, for clients that show no picture.
    pub(crate) colour: String,
    /// The id of the user's picture, if there is one: `GET /v1/avatars/{id}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub(crate) avatar: Option<FileId>,
    /// Whether the account is disabled: the user can't sign in, and reads nothing. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) disabled: bool,
    /// Whether the account is suspended: the user reads nothing until their identity provider signs them in again. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) suspended: bool,
    /// Whether the account belongs to a program. For the user of a backend, only in answers about a few users. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) bot: bool,
    /// The id of the person who owns this bot. Only in answers about a few users, and not for the bots of webhooks and commands.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub(crate) owner: Option<UserId>,
    /// Whether it is the bot of a webhook or command, for which only the server writes. Only in answers about a few users, and absent
    /// otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) room_bot: bool,
    /// What the user wants others to know now. Only in answers about a few users. While a backend has a message hook, its users have it only
    /// in their own profile.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) status: Option<StatusView>,
    /// The job title. Only where one profile is requested, and with `details`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) title: Option<String>,
    /// The IANA name of the user's time zone. Only where one profile is requested, and with `details`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) time_zone: Option<String>,
    /// Whether it is a guest, who knows only their own rooms and the people in them. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) guest: bool,
    /// Whether it is the user of a backend, who has the same limits. Its `name` is generated, and not meant to be shown. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) external: bool,
    /// The product's id for a backend's user. Only in the pages of messages that this backend reads.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) external_id: Option<String>,
    /// Whether it is the bot that writes the system messages of a backend. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) system: bool,
    /// The URL of the picture of a backend's user. Only in answers about a few users.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) picture: Option<String>,
    /// The product's data about a backend's user, who can write it too. Only in answers about a few users.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub(crate) data: Option<DataObject>,
    /// The same, but only the backend can write it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub(crate) trusted: Option<DataObject>,
}

impl From<UserRecord> for Profile {
    fn from(user: UserRecord) -> Self {
        let (name, is_closed) = (user.shown_name(), user.is_closed());
        let UserRecord { user: id, display_name, colour, avatar, kind, state, .. } = user;
        // Earlier releases accepted names of invisible characters.
        let display_name =
            if protocol::markup::is_blank(&display_name) { name.clone() } else { display_name };
        Self {
            id,
            name,
            display_name,
            colour,
            avatar,
            disabled: is_closed && kind.is_person(),
            suspended: state == AccountState::Suspended,
            bot: !kind.is_person(),
            owner: None,
            room_bot: false,
            status: None,
            title: None,
            time_zone: None,
            guest: kind == AccountKind::Guest,
            external: kind == AccountKind::BackendUser,
            system: is_system_user(id),
            external_id: None,
            picture: None,
            data: None,
            trusted: None,
        }
    }
}

impl From<FullProfile> for Profile {
    fn from(FullProfile { account, status, bot, backend_details }: FullProfile) -> Self {
        let profile = Self {
            status: status.map(|StatusText { text, until }| StatusView { text, until }),
            room_bot: bot.as_ref().is_some_and(|bot| bot.room.is_some()),
            owner: bot.filter(|bot| bot.room.is_none()).map(|bot| bot.owner),
            ..account.into()
        };
        let Some(UserDetails { picture, own, is_bot, .. }) = backend_details else { return profile };
        Self { picture, data: own.data, trusted: own.trusted, bot: is_bot, ..profile }
    }
}

/// What a user wants others to know now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = StatusText)]
pub(crate) struct StatusView {
    /// At most 100 characters. Empty: none.
    pub(crate) text: String,
    /// When it ends, in milliseconds since 1970. Absent: when the user changes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) until: Option<Millis>,
}

/// The profile of one user with all fields, as others see it.
pub(crate) async fn profile_json(
    store: Arc<dyn Store>,
    user: UserId,
    now: Millis,
) -> Result<Option<Value>, StoreError> {
    let profile = full_profiles(&*store, &[user], now).await?.pop().map(Profile::from);
    Ok(profile.and_then(|profile| serde_json::to_value(profile).ok()))
}

impl RestContext {
    /// The profiles of a few users, with what they want others to know now.
    pub(crate) async fn profiles(&self, users: &[UserId]) -> Result<Vec<Profile>, Problem> {
        Ok(self.profiles.of(users).await?.into_iter().map(Profile::from).collect())
    }

    /// Adds the job title and the time zone.
    pub(crate) async fn with_details(&self, profile: Profile) -> Result<Profile, Problem> {
        // Bots and the users of backends can't set them.
        if profile.bot || profile.external {
            return Ok(profile);
        }
        let details = self.profiles.profile_details(profile.id).await?;
        Ok(Profile { title: details.title, time_zone: details.zone.map(String::from), ..profile })
    }
}

/// Your own profile: what others see, and what only you see.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct OwnProfile {
    #[serde(flatten)]
    profile: Profile,
    /// Your full name.
    #[serde(skip_serializing_if = "Option::is_none")]
    full_name: Option<String>,
    /// Your e-mail address.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// When the account was created, in milliseconds since 1970.
    created_at: Millis,
    /// What you may do on this server.
    permissions: PermissionsView,
}

impl OwnProfile {
    pub(crate) fn new(mut user: UserRecord, permissions: Permissions) -> Self {
        let (full_name, email) = (user.full_name.take(), user.email.take());
        let (created_at, permissions) = (user.created_at, PermissionsView::new(permissions, &user));
        Self { profile: user.into(), full_name, email, created_at, permissions }
    }
}

impl RestContext {
    /// A user's own profile, with what they want others to know now.
    pub(crate) async fn own_profile(&self, user: UserRecord) -> Result<OwnProfile, Problem> {
        let complete = self.profiles.own(user.clone()).await?;
        let (_, permissions) = self.server_rights.displayed_settings(user.user).await;
        let own = OwnProfile::new(user, permissions);
        Ok(OwnProfile { profile: self.with_details(complete.into()).await?, ..own })
    }
}

/// A device that is signed in.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Device)]
pub(crate) struct DeviceView {
    /// The device's id.
    #[schema(value_type = String)]
    device: DeviceId,
    /// The name that it was given when it signed in.
    label: String,
    /// When it signed in, in milliseconds since 1970.
    created_at: Millis,
    /// When it last refreshed its tokens, in milliseconds since 1970.
    last_used_at: Millis,
    /// Whether this request comes from it.
    current: bool,
    /// Present if it has to sign in again, for example because its session at the identity provider has ended. It still has its keys.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    expired: bool,
}

impl DeviceView {
    /// The device, seen from `current`.
    pub(crate) fn new(sign_in: SignIn, current: DeviceId, now: Millis) -> Self {
        Self {
            device: sign_in.device,
            label: sign_in.label,
            created_at: sign_in.created_at,
            last_used_at: sign_in.last_used_at,
            current: sign_in.device == current,
            expired: sign_in.expires_at <= now,
        }
    }
}

/// A room.
#[derive(Debug, Clone, Serialize, ToSchema)]
#[schema(as = Room)]
pub(crate) struct RoomView {
    /// The room's id.
    #[schema(value_type = String)]
    id: RoomId,
    /// The room's name. Absent in direct rooms.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    name: String,
    /// What the room is about. Absent if nobody has set it.
    #[serde(skip_serializing_if = "String::is_empty")]
    #[schema(required = false)]
    topic: String,
    /// Who can find and join it.
    #[schema(value_type = schema::Visibility)]
    visibility: Visibility,
    /// Whether its messages are stored.
    #[schema(value_type = schema::Durability)]
    durability: Durability,
    /// How much of the log members can read.
    #[schema(value_type = schema::HistoryAccess)]
    history: HistoryAccess,
    /// Slow mode: how many seconds a member waits between two messages; 0 if it is off.
    slow_mode_s: u32,
    /// When it was created, in milliseconds since 1970.
    created_at: Millis,
    /// The id of the user who created it.
    #[schema(value_type = String)]
    created_by: UserId,
    /// The number of members.
    member_count: u64,
    /// The id of the room's picture, if there is one: `GET /v1/avatars/{id}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    avatar: Option<FileId>,
    /// Whether it is encrypted end to end. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    encrypted: bool,
    /// Whether it is read-only. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    archived: bool,
    /// Who may do what, as far as the room has decided that. Absent otherwise.
    #[serde(skip_serializing_if = "RoomPermissions::are_default")]
    #[schema(required = false, value_type = schema::RoomPermissions)]
    permissions: RoomPermissions,
}

impl From<RoomRecord> for RoomView {
    fn from(room: RoomRecord) -> Self {
        Self {
            id: room.room,
            name: room.name,
            topic: room.topic,
            visibility: room.visibility,
            durability: room.durability,
            history: room.history,
            slow_mode_s: room.slow_mode_s,
            created_at: room.created_at,
            created_by: room.created_by,
            member_count: room.joined,
            avatar: room.avatar,
            encrypted: room.encryption.is_some(),
            archived: room.archived,
            permissions: room.permissions,
        }
    }
}

/// A room with your own membership in it.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct MyRoom {
    #[serde(flatten)]
    pub(crate) room: RoomView,
    /// Your role; null if you are not a member.
    #[schema(value_type = Option<schema::Role>)]
    pub(crate) role: Option<Role>,
    /// Your membership.
    pub(crate) state: MembershipState,
    /// The sequence number of the newest entry; members only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) head: Option<Seq>,
    /// Messages and replies after your read mark, and in ephemeral rooms all entries; members only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) unread: Option<u64>,
    /// Those of them that mention you or everybody in the room, if there are any; members only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) mentions: Option<u64>,
    /// Your read mark: the sequence number of the last entry you have read; members only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) read_seq: Option<Seq>,
    /// The newest message that the room shows and you may read, as it is now; members only.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::Entry>)]
    pub(crate) last: Option<CurrentMessage>,
    /// The other user of a direct room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) peer: Option<Profile>,
    /// The other people in a group conversation. Only such rooms have this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) people: Option<Vec<Profile>>,
    /// Who has invited you; only while you are invited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) invited_by: Option<Profile>,
    /// The product's id for the room. Only the rooms of backends have one, and only in them does a message's `trusted` mean anything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) external_id: Option<String>,
    /// The product's data about such a room, which its administrators can write too.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub(crate) data: Option<DataObject>,
    /// The same, but only the backend can write it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub(crate) trusted: Option<DataObject>,
}

impl MyRoom {
    /// Without the newest message, unless the caller's token may read.
    pub(crate) fn shown_to(self, caller: SignedIn) -> Self {
        Self { last: self.last.filter(|_| caller.rights.has(Scope::Read)), ..self }
    }
}

/// A user's membership of a room. `none`: neither a member, nor invited, nor banned.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum MembershipState {
    /// A member.
    Joined,
    /// Invited, and has not joined yet.
    Invited,
    /// Banned: may neither read nor join.
    Banned,
    /// None of these.
    None,
}

/// A member of a room.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Member)]
pub(crate) struct MemberView {
    /// The member's profile.
    pub(crate) user: Profile,
    /// The member's role.
    #[schema(value_type = schema::Role)]
    pub(crate) role: Role,
    /// Whether they joined, or are invited or banned.
    pub(crate) state: MembershipState,
    /// Muted until this time, in milliseconds since 1970. Only administrators of the room and the member see it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) muted_until: Option<Millis>,
    /// The sequence number of the entry that last changed this membership.
    pub(crate) since_seq: Seq,
    /// Whether it is a bot whose owner is not a member. Only administrators of the room see it. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub(crate) without_owner: bool,
    /// With `names`: the name that stands for this member, in lower case and without the punctuation after it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) matched: Option<String>,
}

/// An invitation link, without its secret.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Invite)]
pub(crate) struct InviteView {
    /// The invitation's id.
    #[schema(value_type = String)]
    id: InviteId,
    /// The id of the user who created it.
    #[schema(value_type = String)]
    created_by: UserId,
    /// When it was created, in milliseconds since 1970.
    created_at: Millis,
    /// When it expires, in milliseconds since 1970.
    expires_at: Millis,
    /// How many users may join with it. Absent: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_uses: Option<u32>,
    /// How many users have joined with it.
    uses: u32,
}

impl From<&InviteRecord> for InviteView {
    fn from(invite: &InviteRecord) -> Self {
        Self {
            id: invite.invite,
            created_by: invite.created_by,
            created_at: invite.created_at,
            expires_at: invite.expires_at,
            max_uses: invite.max_uses,
            uses: invite.uses,
        }
    }
}

impl MembershipState {
    /// The state as the API shows it.
    pub(crate) fn of(state: MemberState) -> Self {
        match state {
            MemberState::Joined => Self::Joined,
            MemberState::Invited => Self::Invited,
            MemberState::Banned => Self::Banned,
            MemberState::Left | MemberState::Kicked => Self::None,
        }
    }
}
