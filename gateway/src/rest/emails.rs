//! Your own e-mail address. It counts once you have confirmed it by the link in a mail: then you can sign in and reset your
//! password with it.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use protocol::{ErrorCode, UserId};
use serde::{Deserialize, Serialize};
use store::{
    accounts::UserRecord,
    emails::{DigestChoice, EmailConfirmation, LinkPurpose, confirmed_email},
};
use tracing::Instrument;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    mail,
    rest::{
        audit::AuditEntry,
        context::Rest,
        extract::{AnonymousClient, Json, SignedIn},
        mail_links::valid_link,
        problem::Problem,
        schema,
        validate::Validator,
    },
};

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new().routes(routes!(email, change_email)).routes(routes!(confirm))
}

/// Your e-mail address.
#[derive(Serialize, ToSchema)]
struct EmailState {
    /// The address. Absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// Whether you have confirmed it by the link in a mail.
    confirmed: bool,
    /// The mails about unread messages that you have chosen. Absent if the server sends none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::DigestChoice>)]
    digest: Option<DigestChoice>,
}

/// A new e-mail address.
#[derive(Deserialize, ToSchema)]
struct NewEmail {
    /// The address. An empty text removes the one that you have.
    email: String,
    /// Your password. Not needed to get another mail for the address that you have.
    password: Option<String>,
}

/// The secret of a link in a mail.
#[derive(Deserialize, ToSchema)]
struct EmailConfirmationRequest {
    /// The last part of the link.
    token: String,
}

/// Get your e-mail address, and whether it is confirmed.
///
/// Servers that send no mail answer `not_found`.
#[utoipa::path(get, path = "/v1/me/email", tag = "accounts", operation_id = "get_email",
    responses((status = 200, body = EmailState)))]
async fn email(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<EmailState>, Problem> {
    rest.mailer()?;
    state_of(&rest, caller.user).await
}

/// Change your e-mail address, or get another mail to confirm it.
///
/// A new address gets a mail with a link. It replaces the old one when you open the link; the response has the address that
/// counts until then. Servers that send no mail answer `not_found`.
#[utoipa::path(put, path = "/v1/me/email", tag = "accounts", request_body = NewEmail,
    responses((status = 200, body = EmailState)))]
async fn change_email(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<NewEmail>,
) -> Result<Answer<EmailState>, Problem> {
    rest.mailer()?;
    let is_removal = request.email.trim().is_empty();
    let mut rules = Validator::default();
    let email = if is_removal { String::new() } else { rules.email(&request.email, rest.mailer.as_ref()) };
    rules.finish()?;
    let user = rest.own_record(caller.user).await?;
    let is_known = user.email.as_ref() == Some(&email);
    if !is_known {
        let Some(password) = &request.password else {
            return Err(Problem::field("password", "is needed for another address"));
        };
        rest.auth.check_password(&user, password, caller.device).await?;
    }
    if is_removal {
        let old = confirmed_email(&*rest.store, &user).await?;
        rest.store.remove_email(caller.user).await?;
        tell_old_address(&rest, &user, old)?;
        rest.audit(caller.action("account.email_removed", caller.user)).await;
    } else if !is_known || confirmed_email(&*rest.store, &user).await?.is_none() {
        rest.rates.mails_by_user.take(&caller.user)?;
        rest.rates.mails_to_address.take(&email.to_lowercase())?;
        send_confirmation(&rest, &user, &email).await?;
    }
    state_of(&rest, caller.user).await
}

/// Confirm an e-mail address with the secret of the link that was mailed to it.
#[utoipa::path(put, path = "/v1/email-confirmation", tag = "accounts", operation_id = "confirm_email",
    request_body = EmailConfirmationRequest, responses((status = 204)), security(()))]
async fn confirm(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<EmailConfirmationRequest>,
) -> Result<StatusCode, Problem> {
    rest.mailer()?;
    let link = valid_link(&rest, &request.token, LinkPurpose::ConfirmEmail).await?;
    let user = &link.user;
    let old = confirmed_email(&*rest.store, user).await?.filter(|old| !old.eq_ignore_ascii_case(&link.email));
    // The link is used up last, so that an interrupted request can be repeated with it.
    match rest.store.confirm_email(user.user, &link.email).await? {
        EmailConfirmation::Confirmed => {}
        EmailConfirmation::Taken => {
            return Err(Problem::new(ErrorCode::Taken, "another account has confirmed this address"));
        }
        EmailConfirmation::NoAccount => {
            return Err(Problem::new(ErrorCode::NotFound, "this account no longer exists"));
        }
    }
    link.take(&rest).await?;
    tell_old_address(&rest, user, old)?;
    rest.audit(AuditEntry::new(Some(user.user), address, "account.email_confirmed", user.user)).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Asks a new user to confirm their address, in the background: the account exists also if that fails.
pub(crate) fn welcome(rest: &Rest, user: &UserRecord) {
    let Some(email) = user.email.clone().filter(|_| rest.mailer.is_some()) else { return };
    // Otherwise somebody could fill a stranger's mailbox by creating accounts.
    if rest.rates.mails_to_address.take(&email.to_lowercase()).is_err() {
        return;
    }
    let (work, user) = (rest.clone(), user.clone());
    let send = async move {
        if send_confirmation(&work, &user, &email).await.is_err() {
            tracing::warn!("a new user was not asked to confirm an e-mail address");
        }
    };
    rest.tasks.spawn(send.in_current_span());
}

async fn send_confirmation(rest: &Rest, user: &UserRecord, email: &str) -> Result<(), Problem> {
    let link = rest.create_mail_link(LinkPurpose::ConfirmEmail, user, email).await?;
    rest.mailer()?.send(mail::confirm_email(email, &user.name, &rest.settings.public_url, &link));
    Ok(())
}

fn tell_old_address(rest: &Rest, user: &UserRecord, old: Option<String>) -> Result<(), Problem> {
    if let Some(old) = old {
        rest.mailer()?.send(mail::email_changed(&old, &user.name, &rest.settings.public_url));
    }
    Ok(())
}

async fn state_of(rest: &Rest, user: UserId) -> Result<Answer<EmailState>, Problem> {
    let user = rest.own_record(user).await?;
    let confirmed = confirmed_email(&*rest.store, &user).await?.is_some();
    let digest = match rest.sends_digests() {
        true => Some(rest.store.digest(user.user).await?.map_or(DigestChoice::Off, |digest| digest.choice)),
        false => None,
    };
    Ok(Answer(EmailState { email: user.email, confirmed, digest }))
}
