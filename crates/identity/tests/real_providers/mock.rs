//! A provider on loopback whose responses the test chooses. It signs with ES512.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
};

use axum::{Json, Router, extract::State, response::IntoResponse};
use data_encoding::BASE64URL_NOPAD;
use http::{HeaderMap, StatusCode, Uri};
use openidconnect::url::Url;
use outbound::{GuardedClient, OutboundSettings};
use p521::ecdsa::{Signature, SigningKey, signature::Signer};
use rookery_identity::oidc::{
    Attempt, Login, OidcError, Provider, ProviderSettings, Renewal, outbound_settings,
};
use serde_json::{Value, json};
use tokio::net::TcpListener;

pub(crate) const NOW: u64 = 9_000_000;
pub(crate) const DISCOVERY: &str = "/.well-known/openid-configuration";
const ATTEMPT: Attempt = Attempt { secret: [1; 32], asks_again: true, is_confirmation: false };

/// The response and the last request for each path.
#[derive(Default)]
struct Script {
    responses: HashMap<&'static str, (u16, Value)>,
    requests: HashMap<String, (HeaderMap, String)>,
}

pub(crate) struct Mock {
    pub(crate) provider: Provider,
    pub(crate) header: Value,
    /// The number of the key that signs.
    pub(crate) key: u8,
    script: Arc<Mutex<Script>>,
}

impl Mock {
    /// Admits the group `chat` of `example.com`.
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let script = Arc::default();
        tokio::spawn(
            axum::serve(listener, Router::new().fallback(serve).with_state(Arc::clone(&script)))
                .into_future(),
        );
        let document = json!({
            "issuer": issuer, "authorization_endpoint": format!("{issuer}/authorize"), "jwks_uri": format!("{issuer}/keys"),
            "token_endpoint": format!("{issuer}/token"), "userinfo_endpoint": format!("{issuer}/userinfo"),
            "response_types_supported": ["code"], "subject_types_supported": ["public"], "registration_endpoint": "",
            "id_token_signing_alg_values_supported": ["ES512", "none"],
        });
        let settings = ProviderSettings {
            issuer,
            client_id: "us".into(),
            client_secret: "a+b".into(),
            redirect_uri: "http://localhost/callback".into(),
            domains: vec!["example.com".into()],
            groups: vec!["chat".into()],
            groups_claim: "groups".into(),
            ..ProviderSettings::default()
        };
        let client = GuardedClient::new(&outbound_settings(&OutboundSettings::default())).unwrap();
        let mock = Self {
            provider: Provider::new(settings, client),
            header: json!({ "alg": "ES512" }),
            key: 1,
            script,
        };
        mock.respond(DISCOVERY, 200, document);
        mock.respond("/userinfo", 200, json!({ "sub": "7", "name": "Ann" }));
        mock.publish(&[1]);
        mock
    }

    pub(crate) fn respond(&self, path: &'static str, status: u16, body: Value) {
        self.script.lock().unwrap().responses.insert(path, (status, body));
    }

    pub(crate) fn request(&self, path: &str) -> (HeaderMap, String) {
        self.script.lock().unwrap().requests[path].clone()
    }

    /// Publishes these keys, without ids and without leading zeros.
    pub(crate) fn publish(&self, keys: &[u8]) {
        let jwk = |number: &u8| {
            let point = key(*number).verifying_key().to_sec1_point(false);
            let (x, y) = point.as_bytes()[1..].split_at(66);
            let [x, y] = [x, y].map(|bytes| encode(bytes.strip_prefix(&[0]).unwrap_or(bytes)));
            json!({ "kty": "EC", "crv": "P-521", "alg": "ES512", "use": "sig", "x": x, "y": y })
        };
        self.respond("/keys", 200, json!({ "keys": keys.iter().map(jwk).collect::<Vec<_>>() }));
    }

    /// A token for an admitted user, with these changes.
    pub(crate) fn token(&self, changes: Value) -> String {
        let usual = json!({
            "iss": self.provider.settings.issuer, "aud": "us", "sub": "7", "iat": 9_000, "exp": 9_600,
            "email": "ann@example.com", "email_verified": true, "groups": ["chat"],
        });
        let signed = [&self.header, &merged(usual, changes)].map(|part| encode(part.to_string())).join(".");
        let signature: Signature = key(self.key).sign(signed.as_bytes());
        format!("{signed}.{}", encode(signature.to_bytes()))
    }

    pub(crate) async fn authorization(&self) -> HashMap<String, String> {
        let url = self.provider.authorization_url(&ATTEMPT).await.unwrap();
        Url::parse(&url).unwrap().query_pairs().into_owned().collect()
    }

    pub(crate) async fn sign_in(&self, changes: Value) -> Result<Login, OidcError> {
        self.sign_in_with("first", changes).await
    }

    pub(crate) async fn sign_in_with(&self, refresh: &str, changes: Value) -> Result<Login, OidcError> {
        let query = self.authorization().await;
        self.issue(refresh, &self.token(merged(json!({ "nonce": query["nonce"] }), changes)));
        self.provider.finish(&ATTEMPT, &format!("code=1&state={}", query["state"]), NOW).await
    }

    pub(crate) fn issue(&self, refresh: &str, id: &str) {
        let tokens =
            json!({ "access_token": "a", "expires_in": "3599", "refresh_token": refresh, "id_token": id });
        self.respond("/token", 200, tokens);
    }

    pub(crate) async fn renew(&self, login: &Login) -> Result<Option<Renewal>, OidcError> {
        self.provider.renew("7", login.credential.clone(), NOW).await
    }
}

async fn serve(
    State(script): State<Arc<Mutex<Script>>>,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> impl IntoResponse {
    assert_eq!(headers["user-agent"], concat!("Rookery/", env!("CARGO_PKG_VERSION")));
    let mut script = script.lock().unwrap();
    script.requests.insert(uri.path().into(), (headers, body));
    let (status, body) = script.responses[uri.path()].clone();
    (StatusCode::from_u16(status).unwrap(), [("retry-after", "7")], Json(body))
}

pub(crate) fn merged(mut object: Value, mut changes: Value) -> Value {
    object.as_object_mut().unwrap().append(changes.as_object_mut().unwrap());
    object
}

pub(crate) fn encode(bytes: impl AsRef<[u8]>) -> String {
    BASE64URL_NOPAD.encode(bytes.as_ref())
}

fn key(number: u8) -> SigningKey {
    SigningKey::from_slice(&[&[0][..], &[number; 65]].concat()).unwrap()
}
