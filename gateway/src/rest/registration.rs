//! Who may create an account.
//!
//! An invitation is a link to a room, or one to the server itself, which an administrator gets by `rookery admin
//! create-invite`. Either is used up by as many accounts as it allows. A room counts those who join it with the link, so
//! the new user joins at once. The links to the server are counted here.

use actors::{SecureRandom, rooms::RoomCommand};
use axum::{Json, extract::State};
use protocol::{ErrorCode, Millis, UserId};
use serde::Serialize;
use store::{
    Store, StoreError,
    accounts::{NewUser, SERVER_INVITES, UserRecord},
    members::{DerivedUpdates, InviteRecord},
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::{
    context::{Rest, RestContext},
    invites::{InviteLink, invalid_invite, link, new_invite, valid_invite},
    problem::{FieldProblem, Problem},
    settings::Registration,
};

/// How to get an account.
#[derive(Serialize, ToSchema)]
struct RegistrationInfo {
    /// `open`: everybody can create an account; `invited`: with an invitation link; `closed`: only administrators.
    registration: Registration,
    /// Whether this server sends mail, so that people can reset a forgotten password.
    mail: bool,
}

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new().routes(routes!(registration))
}

/// Get who may create an account on this server, and whether it sends mail.
#[utoipa::path(get, path = "/v1/registration", tag = "accounts", operation_id = "get_registration",
    responses((status = 200, body = RegistrationInfo)), security(()))]
async fn registration(State(rest): State<Rest>) -> Json<RegistrationInfo> {
    Json(RegistrationInfo { registration: rest.settings.registration, mail: rest.mailer.is_some() })
}

/// The invitation that the new account needs, if it needs one. Refuses those who may not create an account.
pub(crate) async fn needed_invite(
    rest: &Rest,
    shown: Option<InviteLink>,
) -> Result<Option<InviteLink>, Problem> {
    match rest.settings.registration {
        Registration::Open => Ok(None),
        Registration::Closed => {
            Err(Problem::new(ErrorCode::Forbidden, "this server accepts no new accounts"))
        }
        Registration::Invited => {
            let missing = || Problem::new(ErrorCode::Forbidden, "a new account needs an invitation link");
            let shown = shown.ok_or_else(missing)?;
            valid_invite(rest, shown.room, &shown.secret).await?;
            let is_room = rest.store.room(shown.room).await?.is_some_and(|room| !room.deleted);
            if is_room || shown.room == SERVER_INVITES { Ok(Some(shown)) } else { Err(invalid_invite()) }
        }
    }
}

/// Stores a new account, and counts it as a use of the invitation.
pub(crate) async fn create_account(
    rest: &Rest,
    user: &UserRecord,
    invite: Option<InviteLink>,
) -> Result<(), Problem> {
    match invite {
        None => store_account(rest, user).await,
        Some(link) if link.room == SERVER_INVITES => create_for_server(rest, user, &link).await,
        Some(link) => create_for_room(rest, user, &link).await,
    }
}

/// Stores a new account, unless its name is taken.
pub(crate) async fn store_account(rest: &RestContext, user: &UserRecord) -> Result<(), Problem> {
    match rest.store.create_user(user).await? {
        NewUser::Created => Ok(()),
        NewUser::NameTaken => {
            let message = "this name is already taken";
            let field = FieldProblem { field: "name", message: message.into() };
            Err(Problem::new(ErrorCode::Taken, message).with_fields(vec![field]))
        }
    }
}

/// One at a time, so that this server counts exactly. Several servers that are asked at the same moment may each accept an
/// account for the last use.
async fn create_for_server(rest: &Rest, user: &UserRecord, link: &InviteLink) -> Result<(), Problem> {
    let _one = rest.server_invites.lock().await;
    let invite = valid_invite(rest, link.room, &link.secret).await?;
    store_account(rest, user).await?;
    let invites = vec![(invite.invite, invite.uses.saturating_add(1))];
    rest.store.put_derived(SERVER_INVITES, &DerivedUpdates { invites, ..DerivedUpdates::default() }).await?;
    Ok(())
}

async fn create_for_room(rest: &Rest, user: &UserRecord, link: &InviteLink) -> Result<(), Problem> {
    let invite = valid_invite(rest, link.room, &link.secret).await?;
    store_account(rest, user).await?;
    let joined = rest.rooms.command(link.room, user.user, RoomCommand::Join { invite: Some(invite) }).await;
    match joined {
        Ok(_) => Ok(()),
        Err(refusal) if refusal.code == ErrorCode::InviteInvalid => {
            // Others were faster and have used it up: this account should not exist.
            rest.store.set_disabled(user.user, true).await?;
            Err(refusal.into())
        }
        Err(refusal) => {
            tracing::warn!(code = ?refusal.code, "a new user could not join the room of the invitation yet");
            Ok(())
        }
    }
}

/// Creates an invitation link to the server, and returns it with its URL.
///
/// # Errors
/// When the store is unavailable.
pub async fn create_server_invite(
    store: &dyn Store,
    random: &dyn SecureRandom,
    public_url: &str,
    now: Millis,
    expires_at: Millis,
    max_uses: u32,
) -> Result<(InviteRecord, String), StoreError> {
    let (invite, secret) =
        new_invite(random, SERVER_INVITES, UserId::from_u128(0), now..expires_at, Some(max_uses));
    store.create_invite(&invite).await?;
    Ok((invite, link(public_url, SERVER_INVITES, &secret)))
}
