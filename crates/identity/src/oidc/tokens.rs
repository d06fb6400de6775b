//! Calls the token endpoint, and tells its refusals from its outages.

use data_encoding::BASE64;
use http::{
    Request, StatusCode,
    header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE},
};
use openidconnect::{
    AsyncHttpClient, HttpRequest, HttpResponse,
    core::{CoreClientAuthMethod, CoreProviderMetadata},
    url::form_urlencoded,
};
use serde_json::Value;

use super::{
    Attempt, ERROR_CHARS, OidcError, Provider, ProviderSettings, causes, forms, transport::retry_after,
    unavailable,
};
use crate::Millis;

/// A successful response. The ID token is still text, so that a fault in it does not lose the refresh token.
pub(super) struct Tokens {
    pub(super) access: String,
    /// Of the access token; 0 if unknown.
    pub(super) lifetime: Millis,
    pub(super) refresh: Option<String>,
    pub(super) id: Option<String>,
}

impl Provider {
    pub(super) async fn exchange_code(
        &self,
        metadata: &CoreProviderMetadata,
        attempt: &Attempt,
        code: &str,
    ) -> Result<Tokens, OidcError> {
        let verifier = attempt.verifier();
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("code_verifier", verifier.secret()),
            ("redirect_uri", &self.settings.redirect_uri),
        ];
        self.exchange(self.token_request(metadata, &grant)?).await
    }

    pub(super) async fn exchange_refresh_token(
        &self,
        metadata: &CoreProviderMetadata,
        token: &str,
    ) -> Result<Tokens, OidcError> {
        let grant = [("grant_type", "refresh_token"), ("refresh_token", token)];
        self.exchange(self.token_request(metadata, &grant)?).await
    }

    async fn exchange(&self, request: HttpRequest) -> Result<Tokens, OidcError> {
        let response = self.transport.call(request).await.map_err(|error| outage(&causes(&error)))?;
        let body: Value = serde_json::from_slice(response.body()).unwrap_or_default();
        let text = |field: &str| forms::text(&body[field]).map(str::to_owned);
        let access = text("access_token").filter(|_| response.status().is_success());
        Ok(Tokens {
            access: access.ok_or_else(|| error_of(&response, &body))?,
            lifetime: forms::seconds(&body["expires_in"]).unwrap_or_default(),
            refresh: text("refresh_token"),
            id: text("id_token"),
        })
    }

    /// Authenticates the client as in RFC 6749, section 2.3.1.
    fn token_request(
        &self,
        metadata: &CoreProviderMetadata,
        grant: &[(&str, &str)],
    ) -> Result<HttpRequest, OidcError> {
        let ProviderSettings { client_id, client_secret, secret_in_body, .. } = &self.settings;
        let url = metadata.token_endpoint().ok_or_else(|| outage("the provider names none"))?;
        let accepts_basic = metadata
            .token_endpoint_auth_methods_supported()
            .is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        let mut request = Request::post(url.url().as_str())
            .header(ACCEPT, "application/json")
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs(grant);
        if client_secret.is_empty() {
            form.append_pair("client_id", client_id);
        } else if *secret_in_body || !accepts_basic {
            form.append_pair("client_id", client_id).append_pair("client_secret", client_secret);
        } else {
            let encode = |text: &String| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
            let pair = [client_id, client_secret].map(encode).join(":");
            request = request.header(AUTHORIZATION, format!("Basic {}", BASE64.encode(pair.as_bytes())));
        }
        request.body(form.finish().into_bytes()).map_err(unavailable)
    }
}

/// The status counts first: Auth0's rate limit is 429 with `access_denied`, and Dex fails with 500 and `invalid_request`.
fn error_of(response: &HttpResponse, body: &Value) -> OidcError {
    let status = response.status();
    if status == StatusCode::TOO_MANY_REQUESTS {
        return OidcError::RateLimited(retry_after(response));
    }
    let Some(code) = forms::text(&body["error"]) else { return outage(&format!("{status} without a token")) };
    let reason =
        forms::text(&body["error_description"]).map_or(code.to_owned(), |text| format!("{code}: {text}"));
    let reason: String = reason.chars().take(ERROR_CHARS).collect();
    let is_refusal =
        matches!(code, "invalid_grant" | "invalid_request" | "access_denied" | "interaction_required");
    match code {
        _ if status.is_server_error() && is_refusal => {
            OidcError::Failed(format!("the token endpoint has failed: {status}: {reason}"))
        }
        _ if status.is_server_error() || status == StatusCode::REQUEST_TIMEOUT => {
            outage(&format!("{status}: {reason}"))
        }
        // Dex reports a revoked refresh token as `invalid_request`.
        "invalid_request" if reason.contains("claimed by another client") => OidcError::Replaced,
        "invalid_client" | "unauthorized_client" => OidcError::Unavailable(format!(
            "the provider does not accept client_id and client_secret, or it needs secret_in_body: {reason}"
        )),
        _ if is_refusal => OidcError::Refused(format!("the provider has refused: {reason}")),
        _ => outage(&reason),
    }
}

fn outage(reason: &str) -> OidcError {
    OidcError::Unavailable(format!("the token endpoint has failed: {reason}"))
}
