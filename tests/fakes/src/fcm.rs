//! The HTTP v1 API of Firebase Cloud Messaging and Google's token service, for one project with one service account.
//!
//! It follows <https://firebase.google.com/docs/reference/fcm/rest/v1/ErrorCode> and RFC 7523, and was never compared with the real
//! services. The beginning of a registration token says how FCM knows it: `uninstalled`, `malformed`, `foreign` (of another project) or
//! `apple` (the project lacks a key for Apple's service). All other tokens work.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard},
};

use bytes::Bytes;
use data_encoding::{BASE64, BASE64URL_NOPAD};
use http::{HeaderValue, Request, Response, header::RETRY_AFTER};
use ring::signature::{KeyPair, RSA_PKCS1_2048_8192_SHA256, RsaKeyPair, UnparsedPublicKey};
use serde_json::{Value, json};

/// The path of the token service.
pub const TOKEN_PATH: &str = "/oauth/token";
/// The project's id.
pub const PROJECT: &str = "shop-1234";
/// The service account.
pub const ACCOUNT: &str = "chat@shop-1234.example";

/// Made for these tests with `openssl genpkey`. No real service knows it.
const KEY: &str = include_str!("../fixtures/service-account.pem");
const MAX_PAYLOAD_BYTES: usize = 4_096;
const MAX_TTL_S: u64 = 28 * 24 * 60 * 60;
const HOUR_S: u64 = 60 * 60;

/// The service account's key file.
pub fn key_file() -> Value {
    json!({
        "type": "service_account", "project_id": PROJECT, "client_email": ACCOUNT, "private_key_id": "key-1", "private_key": KEY,
    })
}

/// The service account's key, in PKCS #8.
pub fn private_key() -> Vec<u8> {
    BASE64.decode(String::from_iter(KEY.lines().filter(|line| !line.starts_with('-'))).as_bytes()).unwrap()
}

/// A failure of one request.
#[derive(Debug, Clone, Copy)]
pub struct Fault {
    /// The HTTP status.
    pub status: u16,
    /// FCM's error code.
    pub code: &'static str,
    /// The header `Retry-After`, in seconds.
    pub retry_after: Option<u32>,
}

/// What the services know. A test may change it.
#[derive(Default)]
pub struct FcmState {
    /// The messages that FCM has accepted.
    pub accepted: Vec<Value>,
    /// How many requests FCM has received.
    pub attempts: usize,
    /// How many requests the token service has received.
    pub token_requests: usize,
    /// The access tokens that have not expired.
    pub access_tokens: Vec<String>,
    /// The `expires_in` of new access tokens. Default: an hour.
    pub token_lifetime_s: Option<u64>,
    /// Whether the service account has another key than that in [`key_file`].
    pub has_other_key: bool,
    /// How the next requests to FCM fail.
    pub faults: VecDeque<Fault>,
    /// How many of the next requests to the token service get 503.
    pub token_outages: usize,
}

/// Both services.
#[derive(Default)]
pub struct FakeFcm(Mutex<FcmState>);

impl FakeFcm {
    /// What the services know.
    pub fn state(&self) -> MutexGuard<'_, FcmState> {
        self.0.lock().unwrap()
    }

    /// `None` for a path of neither service. `now` is in seconds since 1970.
    pub fn respond(&self, request: &Request<Bytes>, now: u64) -> Option<Response<Bytes>> {
        let path = request.uri().path();
        if path == TOKEN_PATH {
            return Some(self.state().grant(request, now));
        }
        let project = path.strip_prefix("/v1/projects/")?.strip_suffix("/messages:send")?;
        Some(self.state().send(project, request))
    }
}

impl FcmState {
    fn grant(&mut self, request: &Request<Bytes>, now: u64) -> Response<Bytes> {
        self.token_requests += 1;
        if self.token_outages > 0 {
            self.token_outages -= 1;
            return response(503, &json!({ "error": "temporarily_unavailable" }));
        }
        if let Err(reason) = self.check_assertion(request, now) {
            return response(400, &json!({ "error": "invalid_grant", "error_description": reason }));
        }
        let (token, lifetime) =
            (format!("access-{}", self.token_requests), self.token_lifetime_s.unwrap_or(HOUR_S));
        self.access_tokens.push(token.clone());
        response(200, &json!({ "access_token": token, "token_type": "Bearer", "expires_in": lifetime }))
    }

    fn check_assertion(&self, request: &Request<Bytes>, now: u64) -> Result<(), &'static str> {
        let form = String::from_utf8_lossy(request.body()).replace("%3A", ":");
        let field = |name: &str| form.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
        require(header(request, "content-type") == "application/x-www-form-urlencoded", "no form")?;
        require(
            field("grant_type") == Some("urn:ietf:params:oauth:grant-type:jwt-bearer"),
            "wrong grant type",
        )?;
        let (signed, signature) =
            field("assertion").and_then(|jwt| jwt.rsplit_once('.')).ok_or("no assertion")?;
        let decode = |part: &str| BASE64URL_NOPAD.decode(part.as_bytes()).unwrap();
        let mut key = RsaKeyPair::from_pkcs8(&private_key()).unwrap().public_key().as_ref().to_vec();
        // This byte is in the modulus.
        key[100] ^= u8::from(self.has_other_key);
        let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, key);
        require(key.verify(signed.as_bytes(), &decode(signature)).is_ok(), "wrong signature")?;
        let parts = signed.split_once('.').unwrap();
        let [head, claims] =
            [parts.0, parts.1].map(|part| serde_json::from_slice::<Value>(&decode(part)).unwrap());
        require(head["alg"] == "RS256" && claims["iss"] == ACCOUNT, "unknown account")?;
        require(
            claims["aud"] == format!("https://{}{TOKEN_PATH}", header(request, "host")),
            "wrong audience",
        )?;
        require(claims["scope"] == "https://www.googleapis.com/auth/firebase.messaging", "wrong scope")?;
        let [issued, expires] = ["iat", "exp"].map(|name| claims[name].as_u64().unwrap_or(0));
        require(issued <= now + 60 && now < expires && expires <= issued + HOUR_S, "wrong times")
    }

    fn send(&mut self, project: &str, request: &Request<Bytes>) -> Response<Bytes> {
        self.attempts += 1;
        let bearer = header(request, "authorization").strip_prefix("Bearer ");
        if !self.access_tokens.iter().any(|token| Some(token.as_str()) == bearer) {
            return error(401, "UNAUTHENTICATED", &json!([]));
        }
        if project != PROJECT {
            return error(403, "PERMISSION_DENIED", &json!([]));
        }
        if let Some(Fault { status, code, retry_after }) = self.faults.pop_front() {
            let mut response = fcm_error(status, code, None);
            response
                .headers_mut()
                .extend(retry_after.map(|seconds| (RETRY_AFTER, HeaderValue::from(seconds))));
            return response;
        }
        let message = serde_json::from_slice::<Value>(request.body()).unwrap()["message"].take();
        if let Err(field) = check_message(&message) {
            return fcm_error(400, "INVALID_ARGUMENT", Some(field));
        }
        match message["token"]
            .as_str()
            .xor(message["fid"].as_str())
            .unwrap_or_default()
            .split('-')
            .next()
            .unwrap()
        {
            "" | "malformed" => fcm_error(400, "INVALID_ARGUMENT", Some("message.token")),
            "uninstalled" => fcm_error(404, "UNREGISTERED", None),
            "foreign" => fcm_error(403, "SENDER_ID_MISMATCH", None),
            "apple" => fcm_error(401, "THIRD_PARTY_AUTH_ERROR", None),
            _ => {
                self.accepted.push(message);
                response(200, &json!({ "name": format!("projects/{PROJECT}/messages/{}", self.attempts) }))
            }
        }
    }
}

/// The error is the invalid field.
fn check_message(message: &Value) -> Result<(), &'static str> {
    let is_reserved = |key: &str| {
        ["from", "message_type"].contains(&key) || key.starts_with("google") || key.starts_with("gcm")
    };
    let mut data = message["data"].as_object().into_iter().flatten();
    require(data.all(|(key, value)| value.is_string() && !is_reserved(key)), "message.data")?;
    let ttl = message["android"]["ttl"].as_str().and_then(|ttl| ttl.strip_suffix('s')?.parse::<u64>().ok());
    require(ttl.is_some_and(|seconds| seconds <= MAX_TTL_S), "message.android.ttl")?;
    let mut headers = message["apns"]["headers"].as_object().into_iter().flatten();
    require(headers.all(|(_, value)| value.is_string()), "message.apns.headers")?;
    // Keys count too. Counting the JSON is a little stricter than that.
    let parts = [&message["data"], &message["notification"], &message["apns"]["payload"]];
    require(parts.map(|part| part.to_string().len()).iter().sum::<usize>() <= MAX_PAYLOAD_BYTES, "message")
}

fn require(holds: bool, otherwise: &'static str) -> Result<(), &'static str> {
    holds.then_some(()).ok_or(otherwise)
}

fn header<'a>(request: &'a Request<Bytes>, name: &str) -> &'a str {
    request.headers().get(name).map_or("", |value| value.to_str().unwrap())
}

fn fcm_error(status: u16, code: &str, field: Option<&str>) -> Response<Bytes> {
    let mut details =
        vec![json!({ "@type": "type.googleapis.com/google.firebase.fcm.v1.FcmError", "errorCode": code })];
    details.extend(field.map(|field| {
        json!({ "@type": "type.googleapis.com/google.rpc.BadRequest", "fieldViolations": [{ "field": field }] })
    }));
    let general = match status {
        401 => "UNAUTHENTICATED",
        403 => "PERMISSION_DENIED",
        404 => "NOT_FOUND",
        429 => "RESOURCE_EXHAUSTED",
        _ => code,
    };
    error(status, general, &json!(details))
}

fn error(status: u16, name: &str, details: &Value) -> Response<Bytes> {
    response(
        status,
        &json!({ "error": { "code": status, "message": "It failed.", "status": name, "details": details } }),
    )
}

fn response(status: u16, body: &Value) -> Response<Bytes> {
    Response::builder().status(status).body(body.to_string().into()).unwrap()
}
