//! Settings of the REST API, from the configuration.

use std::time::Duration;

use protocol::limits::Rate;

/// Settings of the REST API.
#[derive(Debug, Clone)]
pub struct RestSettings {
    /// The public URL of this server, without a slash at the end. Invitation links begin with it, and its pages may use
    /// cookies. It has a path where a proxy serves this server under a prefix. Default `http://127.0.0.1:8080`.
    pub public_url: String,
    /// Other origins whose pages may read responses (CORS), like `https://chat.example` or `https://*.shop.example`. Those without a
    /// wildcard may also use cookies. Default none.
    pub allowed_origins: Vec<String>,
    /// The URL with which addresses of files begin, without a slash at the end. Default none: they are paths on this server.
    pub files_url: Option<String>,
    /// Whether browsers send the refresh cookie over HTTPS only. Without HTTPS they ignore such cookies; some make an
    /// exception for loopback, others don't. Default no.
    pub secure_cookies: bool,
    /// The public key with which browsers subscribe to notifications, in base64url. Default none: the server sends no
    /// notifications.
    pub push_key: Option<String>,
    /// Whether this server sends notifications through Firebase Cloud Messaging. Default: no.
    pub has_fcm: bool,
    /// Timeout of a request. Default 30 s.
    pub request_timeout: Duration,
    /// `GET` requests of signed-in users that run at once. Default 64.
    pub concurrent_reads: usize,
    /// How long further ones wait before they are refused. It is a part of `request_timeout`. Default 20 s.
    pub read_wait: Duration,
    /// All requests from one address. Default 100 a second, 400 at once.
    pub per_address: Rate,
    /// New accounts and sign-ins from one address. Default 2 a second, 60 at once.
    pub per_stranger: Rate,
    /// All requests of one user. Default 20 a second, 100 at once.
    pub per_user: Rate,
    /// Requests to one incoming webhook. Default 10 a second, 100 at once.
    pub per_hook: Rate,
}

impl RestSettings {
    /// The path in front of all public addresses, such as `/chat`; mostly empty.
    pub(crate) fn path_prefix(&self) -> &str {
        split_url(&self.public_url).1
    }

    /// What the addresses of files begin with.
    pub(crate) fn files_prefix(&self) -> &str {
        self.files_url.as_deref().unwrap_or(self.path_prefix())
    }
}

impl Default for RestSettings {
    fn default() -> Self {
        Self {
            public_url: "http://127.0.0.1:8080".into(),
            allowed_origins: Vec::new(),
            files_url: None,
            secure_cookies: false,
            push_key: None,
            has_fcm: false,
            request_timeout: Duration::from_secs(30),
            concurrent_reads: 64,
            read_wait: Duration::from_secs(20),
            per_address: Rate { per_second: 100, burst: 400 },
            per_stranger: Rate { per_second: 2, burst: 60 },
            per_user: Rate { per_second: 20, burst: 100 },
            per_hook: Rate { per_second: 10, burst: 100 },
        }
    }
}

/// The origin and the path of a URL without a slash at its end, such as `https://chat.example` and `/team`. Most have no path.
pub fn split_url(url: &str) -> (&str, &str) {
    let authority = url.find("://").map_or(0, |at| at + 3);
    url.split_at(url[authority..].find('/').map_or(url.len(), |at| authority + at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_its_origin_and_its_path() {
        assert_eq!(split_url("https://chat.example"), ("https://chat.example", ""));
        assert_eq!(split_url("http://[::1]:8080/a/b"), ("http://[::1]:8080", "/a/b"));
    }
}
