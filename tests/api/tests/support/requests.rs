//! Requests to a [`RestServer`], and what tests ask of their responses.

use std::net::IpAddr;

use axum::body::Body;
use http::{HeaderMap, Method, Request, StatusCode, header};
use http_body_util::BodyExt;
use rookery_gateway::ClientAddress;
use serde_json::Value;
use tower::ServiceExt;

use super::rest::{RestServer, SignedInUser};

const HOST: &str = "chat.test";

/// A request that is being built.
pub struct TestRequest<'a> {
    server: &'a RestServer,
    request: http::request::Builder,
    body: Body,
    address: IpAddr,
}

/// The response to it.
pub struct TestResponse {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub bytes: bytes::Bytes,
    pub text: String,
}

impl TestResponse {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("no JSON: {} {}", self.status, self.text))
    }

    pub fn code(&self) -> String {
        match serde_json::from_str::<Value>(&self.text) {
            Ok(body) => body["code"].as_str().unwrap_or_default().to_owned(),
            Err(_) => String::new(),
        }
    }

    pub fn fields(&self) -> Vec<String> {
        let body = self.json();
        let fields = body["fields"].as_array().cloned().unwrap_or_default();
        fields.iter().map(|field| field["field"].as_str().unwrap().to_owned()).collect()
    }

    #[track_caller]
    pub fn expect(self, status: u16) -> Self {
        assert_eq!(self.status.as_u16(), status, "{}", self.text);
        self
    }

    #[track_caller]
    pub fn refused(self, code: &str) -> Self {
        assert_eq!(self.code(), code, "{} {}", self.status, self.text);
        assert_eq!(self.headers[header::CONTENT_TYPE], "application/problem+json");
        self
    }

    /// The refresh token of the cookie that is set.
    pub fn cookie(&self) -> Option<String> {
        let line = self.headers.get(header::SET_COOKIE)?.to_str().unwrap();
        Some(line.strip_prefix("__Host-rookery_refresh=")?.split(';').next()?.to_owned())
    }
}

impl TestRequest<'_> {
    pub fn by(self, person: &SignedInUser) -> Self {
        self.token(&person.token)
    }

    pub fn token(self, token: &str) -> Self {
        self.header("authorization", &format!("Bearer {token}"))
    }

    pub fn header(mut self, name: &str, value: &str) -> Self {
        self.request = self.request.header(name, value);
        self
    }

    pub fn json(mut self, body: Value) -> Self {
        self.request = self.request.header(header::CONTENT_TYPE, "application/json");
        self.body = Body::from(body.to_string());
        self
    }

    pub fn raw(mut self, body: impl Into<Body>) -> Self {
        self.body = body.into();
        self
    }

    pub fn from(mut self, address: &str) -> Self {
        self.address = address.parse().unwrap();
        self
    }

    /// Sends those of the fields that the route knows, so that a test can use one body for several routes.
    pub async fn send_known(self, mut fields: Value) -> TestResponse {
        let head = self.request.body(()).unwrap();
        let send = |fields| {
            let mut request = Request::builder().method(head.method()).uri(head.uri());
            request.headers_mut().unwrap().clone_from(head.headers());
            Self { server: self.server, request, body: Body::empty(), address: self.address }
                .json(fields)
                .send()
        };
        let response = send(fields.clone()).await;
        if !response.text.contains("unknown fields") {
            return response;
        }
        response.fields().iter().for_each(|name| _ = fields.as_object_mut().unwrap().remove(name));
        send(fields).await
    }

    pub async fn send(self) -> TestResponse {
        let mut request = self.request.body(self.body).unwrap();
        request.extensions_mut().insert(ClientAddress(self.address));
        let response = self.server.router.clone().oneshot(request).await.unwrap();
        let (parts, body) = response.into_parts();
        let bytes = body.collect().await.unwrap().to_bytes();
        let text = String::from_utf8_lossy(&bytes).into_owned();
        TestResponse { status: parts.status, headers: parts.headers, bytes, text }
    }
}

impl RestServer {
    pub fn request(&self, method: Method, path: &str) -> TestRequest<'_> {
        let request = Request::builder().method(method).uri(path).header(header::HOST, HOST);
        TestRequest { server: self, request, body: Body::empty(), address: IpAddr::from([192, 0, 2, 1]) }
    }

    pub fn get(&self, path: &str) -> TestRequest<'_> {
        self.request(Method::GET, path)
    }

    pub fn post(&self, path: &str) -> TestRequest<'_> {
        self.request(Method::POST, path)
    }

    pub fn put(&self, path: &str) -> TestRequest<'_> {
        self.request(Method::PUT, path)
    }

    pub fn patch(&self, path: &str) -> TestRequest<'_> {
        self.request(Method::PATCH, path)
    }

    pub fn delete(&self, path: &str) -> TestRequest<'_> {
        self.request(Method::DELETE, path)
    }
}
