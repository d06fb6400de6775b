//! Finds, shows and renames the accounts of people.

use axum::{Json as Answer, extract::State};
use operations::{
    AdminRole, SignedIn,
    administration::{AccountDetails, AccountSummary, PeopleFilter},
};
use protocol::{Millis, UserId, entry::Role};
use serde::{Deserialize, Serialize};
use store::traits::{
    accounts::{AccountKind, AccountState},
    members::UserRoom,
};
use utoipa::{IntoParams, ToSchema};

use super::views::{RoomName, SearchQuery};
use crate::{
    context::{Rest, Routes},
    extract::{Json, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, DeviceView, Items, Profile, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Administrator))
        .add(route!(count), Access::of(Permission::Administrator))
        .add(route!(show), Access::of(Permission::Administrator))
        .add(route!(rename), Access::of(Permission::Administrator))
        .add(route!(list_administrators), Access::of(Permission::Administrator))
}

/// An account, as administrators see it.
#[derive(Serialize, ToSchema)]
struct AdminAccount {
    /// What all users see.
    user: Profile,
    /// The full name.
    #[serde(skip_serializing_if = "Option::is_none")]
    full_name: Option<String>,
    /// The e-mail address, which may be unconfirmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// When the account was created, in milliseconds since 1970.
    created_at: Millis,
    /// When its last connection has closed, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_visit: Option<Millis>,
    /// Whether the user is connected, and not invisible.
    online: bool,
    /// Whether the account is erased.
    erased: bool,
    /// Its kind.
    #[schema(value_type = schema::AccountKind)]
    kind: AccountKind,
    /// Its state.
    #[schema(value_type = schema::AccountState)]
    state: AccountState,
    /// The user's role on the server, if they have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::AdminRole>)]
    administration: Option<AdminRole>,
}

impl From<AccountSummary> for AdminAccount {
    fn from(AccountSummary { mut account, last_visit, is_online, role }: AccountSummary) -> Self {
        Self {
            full_name: account.full_name.take(),
            email: account.email.take(),
            created_at: account.created_at,
            last_visit,
            online: is_online,
            erased: account.is_erased(),
            kind: account.kind,
            state: account.state,
            administration: role,
            user: account.into(),
        }
    }
}

/// An account with what belongs to it.
#[derive(Serialize, ToSchema)]
#[schema(as = AccountDetails)]
struct AccountDetailsView {
    #[serde(flatten)]
    account: AdminAccount,
    /// Its rooms, without direct rooms and group conversations.
    rooms: Vec<AccountRoom>,
    /// Its devices that are signed in.
    devices: Vec<DeviceView>,
    /// Its bots.
    bots: Vec<Profile>,
}

/// A room of an account.
#[derive(Serialize, ToSchema)]
struct AccountRoom {
    #[serde(flatten)]
    room: RoomName,
    /// The user's role in it.
    #[schema(value_type = schema::Role)]
    role: Role,
}

/// Which accounts to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct AccountFilter {
    /// Default: members and guests.
    #[param(value_type = Option<schema::AccountKind>)]
    kind: Option<AccountKind>,
    /// Default: any.
    #[param(value_type = Option<schema::AccountState>)]
    state: Option<AccountState>,
}

/// Where to go on counting.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct CountQuery {
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// The number of accounts with one kind and state.
#[derive(Serialize, ToSchema)]
struct AccountCount {
    /// Their kind.
    #[schema(value_type = schema::AccountKind)]
    kind: AccountKind,
    /// Their state.
    #[schema(value_type = schema::AccountState)]
    state: AccountState,
    /// Their number.
    count: u64,
}

/// New names of an account. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct AccountRename {
    /// The name to sign in with. Others can take the old one afterwards.
    name: Option<String>,
    /// The name that others see.
    display_name: Option<String>,
}

/// List all people, disabled ones too, by name.
///
/// `q` is the beginning of the name or of a word in the display name, or a whole confirmed e-mail address. A page may hold fewer
/// items than `limit`, and still have a next page.
#[utoipa::path(get, path = "/v1/admin/users", tag = "administration", operation_id = "list_accounts",
    params(SearchQuery, AccountFilter), responses((status = 200, body = Items<AdminAccount>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<SearchQuery>,
    Query(AccountFilter { kind, state }): Query<AccountFilter>,
) -> Result<Answer<Items<AdminAccount>>, Problem> {
    let filter = PeopleFilter { text: query.q.as_deref().unwrap_or_default(), kind, state };
    let found = rest
        .administration
        .find_people(caller.into(), filter, query.cursor.as_deref(), page_size(query.limit))
        .await?;
    Ok(Answer(Items { items: found.items.into_iter().map(AdminAccount::from).collect(), next: found.next }))
}

/// Count people by kind and state. A page covers 10,000 accounts: add the pages up.
#[utoipa::path(get, path = "/v1/admin/user-counts", tag = "administration", operation_id = "count_accounts",
    params(CountQuery), responses((status = 200, body = Items<AccountCount>)))]
async fn count(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<CountQuery>,
) -> Result<Answer<Items<AccountCount>>, Problem> {
    let page = rest.administration.count_people(caller.into(), query.cursor).await?;
    let items = page.items.into_iter().map(|((kind, state), count)| AccountCount { kind, state, count });
    Ok(Answer(Items { items: items.collect(), next: page.next }))
}

/// Get an account with its rooms, devices and bots.
#[utoipa::path(get, path = "/v1/admin/users/{user}", tag = "administration", operation_id = "get_account",
    params(("user" = String, Path)), responses((status = 200, body = AccountDetailsView)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<Answer<AccountDetailsView>, Problem> {
    let AccountDetails { summary, rooms, devices, bots } =
        rest.administration.account_details(caller.into(), user).await?;
    let room = |UserRoom { room, member }| AccountRoom { room: room.into(), role: member.role };
    Ok(Answer(AccountDetailsView {
        account: summary.into(),
        rooms: rooms.into_iter().map(room).collect(),
        devices: devices
            .into_iter()
            .map(|session| DeviceView::new(session, caller.device, rest.clock.now()))
            .collect(),
        bots: bots.into_iter().map(Profile::from).collect(),
    }))
}

/// Rename an account.
#[utoipa::path(patch, path = "/v1/admin/users/{user}", tag = "administration", operation_id = "rename_account",
    params(("user" = String, Path)), request_body = AccountRename, responses((status = 200, body = AdminAccount)))]
async fn rename(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<AccountRename>,
) -> Result<Answer<AdminAccount>, Problem> {
    let account = rest
        .administration
        .rename_account(caller.into(), user, request.name.as_deref(), request.display_name.as_deref())
        .await?;
    Ok(Answer(rest.administration.summarise_account(account).await?.into()))
}

/// List the administrators of the server, and the accounts in `admin.accounts`.
#[utoipa::path(get, path = "/v1/admin/administrators", tag = "administration", operation_id = "list_administrators",
    responses((status = 200, body = All<AdminAccount>)))]
async fn list_administrators(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<Answer<All<AdminAccount>>, Problem> {
    let accounts =
        rest.administration.summarise_accounts(rest.administrators.all(caller.into()).await?).await?;
    Ok(Answer(All { items: accounts.into_iter().map(AdminAccount::from).collect() }))
}
