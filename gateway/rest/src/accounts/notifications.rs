//! What you want to be notified of, and the browsers and apps that show it while you are not connected.

use std::collections::BTreeSet;

use axum::{Extension, Json as Answer, extract::State};
use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use http::{StatusCode, Uri};
use operations::{SignedIn, credentials::Identity, notifications::QuietTimesChange, validate::Validator};
use protocol::{ErrorCode, Millis, RoomId, UserId, input, limits};
use serde::{Deserialize, Serialize};
use store::{rules::notifications::quiet_times::QuietTimes, traits::notifications::NotificationSettings};
use store::{
    rules::{
        calendar::{Weekday, Zone},
        notifications::devices::{AppOptions, PushAddress, PushDevice},
        programs::backends::BackendId,
    },
    traits::notifications::{
        NotificationLevel, PushSubscription, QuietHours, RoomNotifications, UserNotifications,
    },
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path, unless_empty},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
};

/// The maximum length of a push service's URL.
const ENDPOINT_BYTES: usize = 2_048;
/// The maximum length of a registration token of FCM. Usual ones have about 160 characters.
const FCM_TOKEN_BYTES: usize = 1_024;
/// Time zones lie within these limits, in minutes.
const UTC_OFFSETS: std::ops::RangeInclusive<i16> = -12 * 60..=14 * 60;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(show), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(change), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(change_quiet_times), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(show_room), Access::of(Permission::Member))
        .add(route!(change_room), Access::of(Permission::Member))
        .add(route!(subscriptions), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(subscribe), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(unsubscribe), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(register_app), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(unregister), Access::of(Permission::Anyone))
}

/// Hours without notifications, every day.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = QuietHours)]
struct QuietHoursView {
    /// When they begin, in your time.
    #[schema(example = "22:00")]
    from: String,
    /// When they end. If this is earlier than `from`, they end on the next day.
    #[schema(example = "07:00")]
    until: String,
    /// Your time minus UTC, in minutes. It counts only without a time zone.
    #[schema(example = 60)]
    utc_offset: i16,
    /// The IANA name of your time zone, whose changes of the clocks the hours follow. Default: that of your profile, if it has `utc_offset` now.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "Europe/Berlin")]
    time_zone: Option<String>,
}

/// Whole days without notifications, every week.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = QuietDays)]
struct QuietDaysView {
    /// Any of `mon`, `tue`, `wed`, `thu`, `fri`, `sat` and `sun`.
    #[schema(value_type = Vec<String>, example = json!(["sat", "sun"]))]
    days: BTreeSet<Weekday>,
    /// The IANA name of your time zone.
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
}

/// Changes to your pause and your quiet days. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct QuietTimesUpdate {
    /// No notifications before this time, in milliseconds since 1970: within 366 days. A time in the past ends the pause.
    paused_until: Option<Millis>,
    /// Your quiet days. An empty list of `days` removes them.
    #[serde(default, deserialize_with = "unless_empty")]
    quiet_days: Option<QuietDaysView>,
}

/// What you want to be notified of, in all rooms.
#[derive(Deserialize, ToSchema)]
struct NotificationSettingsRequest {
    /// Hours without notifications. Null or absent: none.
    #[serde(default, deserialize_with = "unless_empty")]
    quiet_hours: Option<QuietHoursView>,
    /// Whether notifications contain the text of the message. Otherwise they only say who has written, and where. Default: no.
    #[serde(default, deserialize_with = "input::or_default")]
    show_text: bool,
}

/// What you have chosen.
#[derive(Serialize, ToSchema)]
#[schema(as = NotificationSettings)]
pub(crate) struct NotificationSettingsView {
    /// Hours without notifications; null if there are none.
    quiet_hours: Option<QuietHoursView>,
    /// Days without notifications; null if there are none.
    quiet_days: Option<QuietDaysView>,
    /// The end of a pause of all notifications, in milliseconds since 1970; null if there is none.
    paused_until: Option<Millis>,
    /// Whether notifications contain the text of the message.
    show_text: bool,
    /// The rooms for which you have chosen something.
    rooms: Vec<RoomNotificationOverride>,
}

/// What you have chosen for a room.
#[derive(Serialize, ToSchema)]
struct RoomNotificationOverride {
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    #[serde(flatten)]
    chosen: RoomNotificationsView,
}

/// What you want to be notified of in a room.
#[derive(Default, Serialize, Deserialize, ToSchema)]
#[schema(as = RoomNotificationSettings)]
struct RoomNotificationsView {
    /// `all` messages, those that mention you or everybody (`mentions`), or `nothing`. Null or absent: the default, which is `all`
    /// in direct rooms and group conversations, and `mentions` in other rooms.
    #[schema(value_type = Option<String>, example = "mentions")]
    level: Option<NotificationLevel>,
    /// No notifications before this time, in milliseconds since 1970. Null or absent: the room is not muted.
    muted_until: Option<Millis>,
}

impl NotificationSettingsView {
    pub(crate) fn new(settings: NotificationSettings, times: QuietTimes, now: Millis) -> Self {
        let rooms = settings.rooms.into_iter();
        let rooms = rooms.filter(|(_, chosen)| *chosen != RoomNotifications::default());
        Self {
            quiet_hours: shown(times.localised(settings.user.quiet, now), times.hours_zone),
            quiet_days: times
                .days
                .map(|quiet| QuietDaysView { days: quiet.days, time_zone: quiet.zone.into() }),
            paused_until: Some(times.paused_until).filter(|until| *until > now),
            show_text: settings.user.shows_text,
            rooms: rooms
                .map(|(room, chosen)| RoomNotificationOverride { room, chosen: chosen.into() })
                .collect(),
        }
    }
}

impl From<RoomNotifications> for RoomNotificationsView {
    fn from(RoomNotifications { level, muted_until }: RoomNotifications) -> Self {
        Self { level, muted_until: Some(muted_until).filter(|until| *until > 0) }
    }
}

/// Get what you want to be notified of.
#[utoipa::path(get, path = "/v1/me/notifications", tag = "notifications", operation_id = "get_notification_settings",
    responses((status = 200, body = NotificationSettingsView)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<Answer<NotificationSettingsView>, Problem> {
    let (settings, times) = rest.notifications.settings(caller.user).await?;
    Ok(Answer(NotificationSettingsView::new(settings, times, rest.clock.now())))
}

/// Replace what you want to be notified of in all rooms. Your pause and your quiet days stay.
#[utoipa::path(put, path = "/v1/me/notifications", tag = "notifications", operation_id = "set_notification_settings",
    request_body = NotificationSettingsRequest, responses((status = 204)))]
async fn change(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<NotificationSettingsRequest>,
) -> Result<StatusCode, Problem> {
    let zone = request.quiet_hours.as_ref().and_then(|hours| hours.time_zone.as_deref());
    let zone = zone.map(Validator::time_zone).transpose()?;
    let quiet = request.quiet_hours.map(|hours| parsed(&hours)).transpose()?.unwrap_or_default();
    let chosen = UserNotifications { quiet, shows_text: request.show_text };
    rest.notifications.set_notifications(caller.user, chosen, zone).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Pause all notifications, or choose days without any. Your connections receive `changed` with `preferences`.
#[utoipa::path(patch, path = "/v1/me/notifications", tag = "notifications", operation_id = "update_quiet_times",
    request_body = QuietTimesUpdate, responses((status = 204)))]
async fn change_quiet_times(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(QuietTimesUpdate { paused_until, quiet_days }): Json<QuietTimesUpdate>,
) -> Result<StatusCode, Problem> {
    let days = quiet_days.map(|quiet| (quiet.days, quiet.time_zone));
    rest.notifications.change_quiet_times(caller.user, QuietTimesChange { paused_until, days }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get what you want to be notified of in a room.
#[utoipa::path(get, path = "/v1/rooms/{room}/notifications", tag = "notifications",
    operation_id = "get_room_notification_settings",
    params(("room" = String, Path)), responses((status = 200, body = RoomNotificationsView)))]
async fn show_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<RoomNotificationsView>, Problem> {
    Ok(Answer(rest.notifications.of_room(caller.user, room).await?.into()))
}

/// Replace what you want to be notified of in a room.
#[utoipa::path(put, path = "/v1/rooms/{room}/notifications", tag = "notifications",
    operation_id = "set_room_notification_settings",
    params(("room" = String, Path)), request_body = RoomNotificationsView, responses((status = 204)))]
async fn change_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(request): Json<RoomNotificationsView>,
) -> Result<StatusCode, Problem> {
    let muted_until = request.muted_until.unwrap_or(0).min(limits::MAX_COUNTER);
    let chosen = RoomNotifications { level: request.level, muted_until };
    rest.notifications.set_for_room(caller.user, room, chosen).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The browsers in which you get notifications.
#[derive(Serialize, ToSchema)]
struct PushSubscriptionList {
    /// The `applicationServerKey` with which a browser subscribes. Null: this server sends no notifications.
    public_key: Option<String>,
    /// The subscriptions of the device that asks. For a backend's user: those of all their browsers.
    items: Vec<SubscriptionView>,
    /// The apps that a backend's user has registered. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    apps: Vec<AppView>,
}

/// An app that gets notifications through Firebase Cloud Messaging (FCM).
#[derive(Serialize, ToSchema)]
#[schema(as = PushApp)]
struct AppView {
    /// Its id, which depends on the token alone.
    id: String,
    /// When it was registered last, to within a day, in milliseconds since 1970.
    created_at: Millis,
}

impl From<&PushDevice> for AppView {
    fn from(device: &PushDevice) -> Self {
        Self { id: device.address.id().to_string(), created_at: device.registered_at }
    }
}

/// An installation of an Android or iOS app.
#[derive(Deserialize, ToSchema)]
struct PushAppRequest {
    /// The registration token that the app has received from FCM. Either this or `fid` is required.
    token: Option<String>,
    /// The app's Firebase installation id.
    fid: Option<String>,
    /// Whether Android gets data messages, with `title` and `body` among the data, from which the app shows its own notifications. FCM
    /// neither collapses nor throttles these. Default: no.
    #[serde(default, deserialize_with = "input::or_default")]
    data_only: bool,
}

/// A browser or app that a backend's user has signed out of.
#[derive(Deserialize, ToSchema)]
struct PushRemovalRequest {
    /// The user's id on this server.
    #[schema(value_type = String)]
    user: UserId,
    /// The endpoint of the browser's subscription, or the app's FCM token.
    address: String,
}

/// A subscription.
#[derive(Serialize, ToSchema)]
#[schema(as = PushSubscription)]
struct SubscriptionView {
    /// Its id, which depends on the endpoint alone.
    id: String,
    /// The URL of its push service.
    endpoint: String,
    /// When it was stored last, in milliseconds since 1970.
    created_at: Millis,
}

impl From<PushSubscription> for SubscriptionView {
    fn from(subscription: PushSubscription) -> Self {
        let PushSubscription { id, endpoint, created_at, .. } = subscription;
        Self { id: HEXLOWER.encode(&id), endpoint, created_at }
    }
}

/// A browser's subscription, as `PushSubscription.toJSON()` returns it.
#[derive(Deserialize, ToSchema)]
struct PushSubscriptionRequest {
    /// The URL of its push service.
    endpoint: String,
    keys: PushSubscriptionKeys,
    /// When the browser ends it. The server learns that from the push service instead.
    #[serde(rename = "expirationTime")]
    _expiration_time: Option<f64>,
}

/// The keys of a subscription, in base64url.
#[derive(Deserialize, ToSchema)]
struct PushSubscriptionKeys {
    /// The browser's public key.
    p256dh: String,
    /// The secret that it shares with this server.
    auth: String,
}

/// Get the key for subscriptions, and the subscriptions of this device.
#[utoipa::path(get, path = "/v1/me/push", tag = "notifications", operation_id = "list_push_subscriptions",
    responses((status = 200, body = PushSubscriptionList)))]
async fn subscriptions(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<Answer<PushSubscriptionList>, Problem> {
    let items = rest.notifications.subscriptions(caller).await?;
    let (mut items, mut apps) = (Vec::from_iter(items.into_iter().map(SubscriptionView::from)), Vec::new());
    for device in rest.backends.push_devices(caller.user).await? {
        let app = AppView::from(&device);
        match device.address {
            PushAddress::WebPush { endpoint, .. } => {
                items.push(SubscriptionView { id: app.id, endpoint, created_at: app.created_at });
            }
            PushAddress::Fcm(_) => apps.push(app),
        }
    }
    Ok(Answer(PushSubscriptionList { public_key: rest.settings.push_key.clone(), items, apps }))
}

/// Get notifications in this browser while you are not connected, until this device signs out.
///
/// A device has at most 4 subscriptions: a new one replaces the oldest. Repeat the request each time that the browser starts:
/// subscriptions can end without notice. Another user who had registered the endpoint gets nothing more there.
///
/// For a backend's user, the rules of `PUT /v1/me/push/fcm` apply instead.
#[utoipa::path(put, path = "/v1/me/push", tag = "notifications", operation_id = "create_push_subscription",
    request_body = PushSubscriptionRequest, responses((status = 200, body = SubscriptionView)))]
async fn subscribe(
    State(rest): State<Rest>,
    Extension(caller): Extension<Identity>,
    Json(request): Json<PushSubscriptionRequest>,
) -> Result<Answer<SubscriptionView>, Problem> {
    if rest.settings.push_key.is_none() {
        return Err(Problem::new(ErrorCode::Unsupported, "this server sends no notifications"));
    }
    let mut rules = Validator::default();
    let is_url = request.endpoint.len() <= ENDPOINT_BYTES
        && request.endpoint.parse::<Uri>().is_ok_and(|url| {
            let has_host = url.authority().is_some_and(|authority| !authority.as_str().contains('@'));
            url.scheme_str() == Some("https") && has_host
        });
    rules.require(is_url, "endpoint", "must be the https URL of a push service");
    let decode = |text: &String| BASE64URL_NOPAD.decode(text.trim_end_matches('=').as_bytes());
    let public_key = decode(&request.keys.p256dh).unwrap_or_default();
    rules.require(public_key.len() == 65 && public_key[0] == 4, "p256dh", "must be a P-256 key in base64url");
    let secret = decode(&request.keys.auth).unwrap_or_default();
    rules.require(secret.len() == 16, "auth", "must be 16 bytes in base64url");
    rules.finish()?;

    if BackendId::of_user(caller.user).is_some() {
        let address = PushAddress::WebPush { endpoint: request.endpoint.clone(), public_key, secret };
        let id = address.id();
        let created_at =
            rest.backends.register_device(caller, address, AppOptions::default()).await?.registered_at;
        return Ok(Answer(SubscriptionView { id: id.to_string(), endpoint: request.endpoint, created_at }));
    }
    let new = rest.notifications.subscribe(&caller, request.endpoint, public_key, secret).await?;
    Ok(Answer(new.into()))
}

/// Get notifications in this Android or iOS app through FCM. Only for the users of a backend.
///
/// Another user who had registered the token gets nothing more there. A user has at most 20 apps and browsers: a new one replaces the
/// one that was registered least recently. Repeat the request at each start, because a registration expires after 180 days.
#[utoipa::path(put, path = "/v1/me/push/fcm", tag = "notifications", operation_id = "register_push_app",
    request_body = PushAppRequest, responses((status = 200, body = AppView)))]
async fn register_app(
    State(rest): State<Rest>,
    Extension(caller): Extension<Identity>,
    Json(PushAppRequest { token, fid, data_only }): Json<PushAppRequest>,
) -> Result<Answer<AppView>, Problem> {
    if !rest.settings.has_fcm {
        return Err(Problem::new(ErrorCode::Unsupported, "this server sends nothing to FCM"));
    }
    let app = AppOptions { has_installation_id: fid.is_some(), is_data_only: data_only };
    let (field, token) = match (token, fid) {
        (Some(token), None) => ("token", token),
        (None, Some(fid)) => ("fid", fid),
        _ => return Err(Problem::field("token", "or `fid` is required, but not both")),
    };
    if !(1..=FCM_TOKEN_BYTES).contains(&token.len()) || !token.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(Problem::field(field, "must have 1 to 1,024 visible ASCII characters"));
    }
    if token.starts_with("ExponentPushToken[") || token.starts_with("ExpoPushToken[") {
        return Err(Problem::field("token", "must be a token of FCM, not of Expo's push service"));
    }
    Ok(Answer(AppView::from(&rest.backends.register_device(caller, PushAddress::Fcm(token), app).await?)))
}

/// Unregister a browser or app of a backend's user who has signed out.
///
/// The address is the proof, so this works without the user's access token. Nothing changes if the device has another user by now.
#[utoipa::path(post, path = "/v1/push-removals", tag = "notifications", operation_id = "remove_push_device",
    security(()), request_body = PushRemovalRequest, responses((status = 204)))]
async fn unregister(
    State(rest): State<Rest>,
    Json(request): Json<PushRemovalRequest>,
) -> Result<StatusCode, Problem> {
    rest.notifications.unregister(request.user, &request.address).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// End a subscription of this device. A backend's user can end any of their subscriptions and apps.
#[utoipa::path(delete, path = "/v1/me/push/{subscription}", tag = "notifications", operation_id = "delete_push_subscription",
    params(("subscription" = String, Path)), responses((status = 204)))]
async fn unsubscribe(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(subscription): Path<String>,
) -> Result<StatusCode, Problem> {
    let id = HEXLOWER.decode(subscription.as_bytes()).ok().and_then(|id| id.try_into().ok());
    let id = id.ok_or_else(|| Problem::new(ErrorCode::NotFound, "no such subscription"))?;
    rest.notifications.unsubscribe(caller, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn shown(QuietHours { from, until, utc_offset }: QuietHours, zone: Option<Zone>) -> Option<QuietHoursView> {
    let time = |minutes: u16| format!("{:02}:{:02}", minutes / 60, minutes % 60);
    (from != until).then(|| QuietHoursView {
        from: time(from),
        until: time(until),
        utc_offset,
        time_zone: zone.map(String::from),
    })
}

fn parsed(hours: &QuietHoursView) -> Result<QuietHours, Problem> {
    let number = |digits: &str| {
        let is_number = digits.len() == 2 && digits.bytes().all(|byte| byte.is_ascii_digit());
        digits.parse::<u16>().ok().filter(|_| is_number)
    };
    let minutes = |time: &str| {
        let (hours, minutes) = time.split_once(':')?;
        let (hours, minutes) = (number(hours)?, number(minutes)?);
        (hours < 24 && minutes < 60).then_some(hours * 60 + minutes)
    };
    let (from, until) = (minutes(&hours.from), minutes(&hours.until));
    let mut rules = Validator::default();
    rules.require(from.is_some(), "from", "must be a time such as 22:00");
    rules.require(until.is_some(), "until", "must be a time such as 07:00");
    rules.require(from.is_none() || from != until, "until", "must differ from the beginning");
    rules.require(UTC_OFFSETS.contains(&hours.utc_offset), "utc_offset", "must be within -720 and 840");
    rules.finish()?;
    let (from, until) = (from.unwrap_or_default(), until.unwrap_or_default());
    Ok(QuietHours { from, until, utc_offset: hours.utc_offset })
}
