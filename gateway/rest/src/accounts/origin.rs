//! Which pages may use the cookies.

use http::{HeaderMap, header};
use protocol::ErrorCode;

use crate::{
    extract::{is_json_declared, not_json},
    problem::Problem,
    settings::{RestSettings, split_url},
};

/// Requires that a request with the cookie comes from a page of an allowed origin and declares JSON: together they keep
/// other sites from using the cookie.
pub(crate) fn require_own_page(headers: &HeaderMap, settings: &RestSettings) -> Result<(), Problem> {
    if !is_allowed(headers, settings) {
        return Err(foreign_origin());
    }
    if is_json_declared(headers) { Ok(()) } else { Err(not_json()) }
}

/// Refuses to set the cookie for pages of other origins. Requests without an origin come from programs, not pages.
pub(crate) fn refuse_foreign_page(headers: &HeaderMap, settings: &RestSettings) -> Result<(), Problem> {
    let refused = headers.contains_key(header::ORIGIN) && !is_allowed(headers, settings);
    if refused { Err(foreign_origin()) } else { Ok(()) }
}

fn foreign_origin() -> Problem {
    Problem::new(ErrorCode::Forbidden, "this origin is not allowed")
}

/// Whether the request comes from a page of an allowed origin. `null` and a missing origin are not allowed.
fn is_allowed(headers: &HeaderMap, settings: &RestSettings) -> bool {
    let Some(origin) = headers.get(header::ORIGIN).and_then(|origin| origin.to_str().ok()) else {
        return false;
    };
    origin == split_url(&settings.public_url).0
        || settings.allowed_origins.iter().any(|allowed| allowed == origin)
        || is_same(origin, host(headers))
}

/// Whether the origin is the host that the client connects to. An attacker could point a name of their own at this
/// server (DNS rebinding) and pass; but the browser sends them no cookie, because it belongs to another name.
fn is_same(origin: &str, host: &str) -> bool {
    let authority = origin.strip_prefix("https://").or_else(|| origin.strip_prefix("http://"));
    !host.is_empty() && authority.is_some_and(|authority| authority.eq_ignore_ascii_case(host))
}

fn host(headers: &HeaderMap) -> &str {
    headers.get(header::HOST).and_then(|host| host.to_str().ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn headers(origin: Option<&str>, host: &str) -> HeaderMap {
        let mut headers = HeaderMap::new();
        headers.insert(header::HOST, HeaderValue::from_str(host).unwrap());
        if let Some(origin) = origin {
            headers.insert(header::ORIGIN, HeaderValue::from_str(origin).unwrap());
        }
        headers
    }

    fn settings() -> RestSettings {
        RestSettings {
            public_url: "https://chat.example/rookery".into(),
            allowed_origins: vec!["https://app.example".into()],
            ..RestSettings::default()
        }
    }

    #[test]
    fn only_exact_origins_are_allowed() {
        for origin in ["https://chat.example", "https://app.example", "http://10.0.0.1:8080"] {
            assert!(is_allowed(&headers(Some(origin), "10.0.0.1:8080"), &settings()), "{origin}");
        }
        for origin in [
            "null",
            "https://chat.example.evil",
            "https://evil-chat.example",
            "http://chat.example",
            "https://chat.example:444",
            "http://10.0.0.1",
            "ftp://10.0.0.1:8080",
        ] {
            assert!(!is_allowed(&headers(Some(origin), "10.0.0.1:8080"), &settings()), "{origin}");
        }
        assert!(!is_allowed(&headers(None, "10.0.0.1:8080"), &settings()), "no origin proves nothing");
    }
}
