//! What all ways to sign in share: the device that a request describes, and the response.

use std::net::IpAddr;

use axum::{
    Json as Answer,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, StatusCode};
use operations::{
    credentials::{resumption::Resumable, sign_ins::SignInTokens},
    sign_in::NewDevice,
    validate::Validator,
};
use protocol::{DeviceId, Millis};
use serde::Serialize;
use utoipa::ToSchema;

use crate::{
    accounts::{cookies, origin},
    context::Rest,
    problem::Problem,
    server_views::ServerInfo,
    views::OwnProfile,
};

/// The `client` whose refresh token is set as a cookie.
const WEB: &str = "web";

/// A sign-in and its tokens.
#[derive(Serialize, ToSchema)]
#[schema(as = Session)]
pub(crate) struct SignInResponse {
    /// The user who signed in.
    pub(super) user: OwnProfile,
    /// The name, logo and colour of the server.
    pub(super) server: ServerInfo,
    /// The id of this sign-in. Each sign-in is a device of its own, unless it resumes an earlier one.
    #[schema(value_type = String)]
    pub(super) device: DeviceId,
    /// Proves who you are: in the header `Authorization: Bearer`, and in the WebSocket frame `identify`.
    pub(super) access_token: String,
    /// When the access token expires, in milliseconds since 1970.
    pub(super) expires_at: Millis,
    /// For the next refresh. Absent for clients that signed in with `web`: their cookie holds it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) refresh_token: Option<String>,
    /// For the next sign-in on this device. Absent for clients that signed in with `web`: a cookie holds it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) device_proof: Option<String>,
}

/// Declares the body of a request to sign in: these fields, and those of the device. `#[serde(flatten)]` would bypass the rules of
/// [`protocol::input`].
macro_rules! sign_in_request {
    ($(#[$meta:meta])* struct $name:ident { $($fields:tt)* }) => {
        $(#[$meta])*
        #[derive(serde::Deserialize, utoipa::ToSchema)]
        struct $name {
            $($fields)*
            /// With `web`, the refresh token is set as a cookie. Otherwise it is in the response body.
            client: Option<String>,
            /// The name of this device in the list of devices.
            device_label: Option<String>,
            /// Earlier sessions whose encryption keys this client has; the first 10 count. If one of them is this user's and has expired
            /// or was ended by a restore, the response has that `device` again.
            #[schema(value_type = Option<Vec<String>>)]
            resume: Option<Vec<protocol::DeviceId>>,
        }

        impl $name {
            fn device<'a>(&'a self, rest: &'a Rest, headers: &'a http::HeaderMap) -> Result<SigningIn<'a>, Problem> {
                let resume = self.resume.as_deref().unwrap_or_default();
                SigningIn::new(rest, headers, self.client.as_deref(), self.device_label.as_deref(), resume)
            }
        }
    };
}

pub(crate) use sign_in_request;

/// A client that signs in.
pub(crate) struct SigningIn<'a> {
    rest: &'a Rest,
    headers: &'a HeaderMap,
    has_cookie: bool,
    label: String,
    resume: &'a [DeviceId],
}

impl<'a> SigningIn<'a> {
    pub(crate) fn new(
        rest: &'a Rest,
        headers: &'a HeaderMap,
        client: Option<&str>,
        label: Option<&str>,
        resume: &'a [DeviceId],
    ) -> Result<Self, Problem> {
        Ok(Self {
            rest,
            headers,
            has_cookie: wants_cookie(rest, headers, client)?,
            label: Validator::label(label, client),
            resume,
        })
    }

    pub(crate) fn at(&self, address: IpAddr) -> NewDevice<'_> {
        NewDevice {
            address,
            label: &self.label,
            proof: cookies::device_proof(self.headers, &self.rest.settings),
            resumable: Resumable { devices: self.resume, has_cookie: self.has_cookie },
        }
    }

    pub(crate) async fn response(&self, tokens: SignInTokens) -> Response {
        sign_in_response(self.rest, self.headers, StatusCode::OK, tokens, self.has_cookie).await
    }
}

/// The response to a sign-in or refresh.
pub(super) async fn sign_in_response(
    rest: &Rest,
    request: &HeaderMap,
    status: StatusCode,
    tokens: SignInTokens,
    web: bool,
) -> Response {
    let lifetime = tokens.refresh_expires_at.saturating_sub(rest.clock.now());
    let mut set_cookies = HeaderMap::new();
    if web {
        cookies::set(&mut set_cookies, request, &rest.settings, &tokens, lifetime);
    }
    let (settings, permissions) = rest.server_rights.displayed_settings(tokens.user.user).await;
    let body = SignInResponse {
        device: tokens.device,
        access_token: tokens.access_token,
        expires_at: tokens.access_expires_at,
        refresh_token: (!web).then_some(tokens.refresh_token),
        device_proof: (!web).then_some(tokens.device_proof),
        user: OwnProfile::new(tokens.user, permissions),
        server: ServerInfo::from(&settings),
    };
    let mut response = (status, Answer(body)).into_response();
    response.headers_mut().extend(set_cookies);
    response
}

/// Whether the refresh token is set as a cookie. Pages of other sites may not ask for that.
pub(super) fn wants_cookie(rest: &Rest, headers: &HeaderMap, client: Option<&str>) -> Result<bool, Problem> {
    let web = client == Some(WEB);
    if web {
        origin::refuse_foreign_page(headers, &rest.settings)?;
    }
    Ok(web)
}
