//! Shows and removes a user's ways to sign in.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, sign_in::methods::SignInMethods};
use protocol::Millis;
use serde::Serialize;
use store::rules::programs::{backends::ExternalIdentity, integrations::RecordId};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Confirmation, MaybeJson, Path},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(show), Access::of(Permission::SignedIn).for_guests())
        .add(route!(remove_totp), Access::of(Permission::SignedIn).for_guests())
        .add(route!(remove_passkey), Access::of(Permission::SignedIn).for_guests())
        .add(route!(renew_recovery_codes), Access::of(Permission::SignedIn).for_guests())
        .add(route!(unlink), Access::of(Permission::SignedIn).for_guests())
}

/// The ways in which a user can sign in.
#[derive(Serialize, ToSchema)]
#[schema(as = SignInMethods)]
pub(crate) struct MethodsView {
    /// Whether the account has a password, and is not linked to a provider.
    password: bool,
    /// The providers that it is linked to.
    identities: Vec<LinkedIdentity>,
    /// Whether it has an authenticator app.
    totp: bool,
    /// Its passkeys, oldest first.
    passkeys: Vec<PasskeyView>,
    /// The number of unused recovery codes.
    recovery_codes: usize,
    /// Whether it has to keep a second factor.
    second_factor_required: bool,
}

/// The link of an account to an identity provider.
#[derive(Serialize, ToSchema)]
struct LinkedIdentity {
    /// The provider's name in paths. Absent if it is no longer configured.
    #[serde(skip_serializing_if = "Option::is_none")]
    provider: Option<String>,
    /// Its name for people.
    label: String,
    /// Its issuer URL.
    issuer: String,
    /// The e-mail address or the name of the user there, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    account: Option<String>,
}

/// A passkey.
#[derive(Serialize, ToSchema)]
#[schema(as = Passkey)]
struct PasskeyView {
    /// Its id.
    #[schema(value_type = String)]
    id: RecordId,
    /// What its user calls it.
    name: String,
    /// When it was added, in milliseconds since 1970.
    created_at: Millis,
    /// When it was last used, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_used_at: Option<Millis>,
}

impl MethodsView {
    pub(crate) fn new(rest: &Rest, methods: SignInMethods) -> Self {
        let identity = |(ExternalIdentity { issuer, .. }, account)| {
            let settings = rest.directory.provider_of(&issuer).map(|provider| &provider.settings);
            let label = settings.map_or(&issuer, |settings| &settings.label).clone();
            LinkedIdentity {
                provider: settings.map(|settings| settings.name.clone()),
                label,
                issuer,
                account,
            }
        };
        let passkeys = methods.passkeys.into_iter();
        Self {
            password: methods.password,
            identities: methods.identities.into_iter().map(identity).collect(),
            totp: methods.totp,
            passkeys: passkeys
                .map(|one| PasskeyView {
                    id: one.id,
                    name: one.name,
                    created_at: one.created_at,
                    last_used_at: one.last_used_at,
                })
                .collect(),
            recovery_codes: methods.recovery_codes,
            second_factor_required: methods.second_factor_required,
        }
    }
}

/// New recovery codes.
#[derive(Serialize, ToSchema)]
struct RecoveryCodes {
    /// Each of them replaces the second factor once. They are shown only now.
    recovery_codes: Vec<String>,
}

/// Get the ways in which you can sign in.
#[utoipa::path(get, path = "/v1/me/sign-in", tag = "sign-in", operation_id = "get_sign_in_methods",
    responses((status = 200, body = MethodsView)))]
async fn show(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<MethodsView>, Problem> {
    Ok(Answer(MethodsView::new(&rest, rest.sign_in.sign_in_methods(caller.into(), caller.user).await?)))
}

/// Remove your authenticator app. Your recovery codes are removed with your last second factor.
#[utoipa::path(delete, path = "/v1/me/totp", tag = "sign-in", request_body = Option<Confirmation>, responses((status = 204)))]
async fn remove_totp(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<Confirmation>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.remove_totp(caller, request.password.as_deref()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Remove one of your passkeys.
#[utoipa::path(delete, path = "/v1/me/passkeys/{passkey}", tag = "sign-in", params(("passkey" = String, Path)),
    request_body = Option<Confirmation>, responses((status = 204)))]
async fn remove_passkey(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(passkey): Path<RecordId>,
    MaybeJson(request): MaybeJson<Confirmation>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.remove_passkey(caller, passkey, request.password.as_deref()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Replace your recovery codes.
#[utoipa::path(post, path = "/v1/me/recovery-codes", tag = "sign-in", request_body = Option<Confirmation>,
    responses((status = 200, body = RecoveryCodes)))]
async fn renew_recovery_codes(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<Confirmation>,
) -> Result<Answer<RecoveryCodes>, Problem> {
    Ok(Answer(RecoveryCodes {
        recovery_codes: rest.sign_in.renew_recovery_codes(caller, request.password.as_deref()).await?,
    }))
}

/// Unlink your account from a provider. You lose the role and the rooms that its groups have granted.
#[utoipa::path(delete, path = "/v1/me/identities/{provider}", tag = "sign-in", operation_id = "unlink_provider",
    params(("provider" = String, Path)), request_body = Option<Confirmation>, responses((status = 204)))]
async fn unlink(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(provider): Path<String>,
    MaybeJson(request): MaybeJson<Confirmation>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.unlink_own(caller, &provider, request.password.as_deref()).await?;
    Ok(StatusCode::NO_CONTENT)
}
