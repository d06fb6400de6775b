//! The cookies of the web client: the refresh token, and the proof that this browser was signed in before. Scripts can't
//! read them.
//!
//! Over HTTPS a name begins with `__Host-`: then browsers accept the cookie only from this very host, and neither other
//! hosts of the domain nor unencrypted pages can replace it.
//!
//! Browsers send cookies with this prefix to all paths of the host. A server under a path shares the host with others, and uses
//! only the names without it: its cookies are sent to its own path, and it ignores those of a server at the root.
//!
//! Browsers also send cookies to all ports of the host. So a server on a port of its own keeps the refresh token in a further
//! cookie, whose name has that port, and which no other server replaces.

use http::{HeaderMap, HeaderValue, header};
use operations::credentials::sign_ins::SignInTokens;
use protocol::Millis;

use crate::settings::RestSettings;

/// The name of the cookie with the refresh token.
pub(crate) const REFRESH: &str = "rookery_refresh";
/// The name of the cookie with the proof.
const DEVICE: &str = "rookery_device";
/// The prefix of both names over HTTPS.
const HOST_ONLY: &str = "__Host-";
/// The browser sends cookies without the prefix only to this path of the server. Those with it need the path `/`.
const PATH: &str = "/v1/sessions";

/// The refresh tokens in the cookies, the one to prefer first. There are two different ones if only one cookie was
/// replaced.
pub(crate) fn refresh_tokens<'a>(headers: &'a HeaderMap, settings: &RestSettings) -> Vec<&'a str> {
    let mut tokens: Vec<_> =
        refresh_names(headers, settings).filter_map(|name| value(headers, &name)).collect();
    tokens.dedup();
    tokens
}

/// The names of the refresh token's cookies. The first has the port in the request's `Host` header, if there is one.
fn refresh_names(request: &HeaderMap, settings: &RestSettings) -> impl Iterator<Item = String> + use<> {
    let name = full_name(REFRESH, settings);
    let host = request.get(header::HOST).and_then(|host| host.to_str().ok());
    let port = host.and_then(|host| host.rsplit_once(':')?.1.parse::<u16>().ok());
    port.map(|port| format!("{name}_{port}")).into_iter().chain([name])
}

/// The proof that this browser was signed in before, if it has one.
pub(crate) fn device_proof<'a>(headers: &'a HeaderMap, settings: &RestSettings) -> Option<&'a str> {
    value(headers, &full_name(DEVICE, settings))
}

/// The name with the prefix, if this server uses HTTPS and has the host for itself.
fn full_name(name: &str, settings: &RestSettings) -> String {
    let is_host_only = settings.secure_cookies && settings.path_prefix().is_empty();
    format!("{}{name}", if is_host_only { HOST_ONLY } else { "" })
}

fn value<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a str> {
    // Cookies of other applications in the same line may have any bytes.
    let pairs =
        headers.get_all(header::COOKIE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs
        .filter_map(|pair| std::str::from_utf8(pair).ok()?.trim().split_once('='))
        .find_map(|(name, value)| (name == wanted && !value.is_empty()).then_some(value))
}

/// Adds the headers that keep these tokens for `lifetime_ms`.
pub(crate) fn set(
    headers: &mut HeaderMap,
    request: &HeaderMap,
    settings: &RestSettings,
    tokens: &SignInTokens,
    lifetime_ms: Millis,
) {
    let seconds = lifetime_ms / 1000;
    set_refresh(headers, request, settings, &tokens.refresh_token, seconds);
    let name = full_name(DEVICE, settings);
    headers.append(header::SET_COOKIE, cookie(settings, &name, &tokens.device_proof, seconds));
}

/// Adds the headers that delete the refresh token. The proof stays, for the next sign-in.
pub(crate) fn delete(headers: &mut HeaderMap, request: &HeaderMap, settings: &RestSettings) {
    set_refresh(headers, request, settings, "", 0);
}

fn set_refresh(
    headers: &mut HeaderMap,
    request: &HeaderMap,
    settings: &RestSettings,
    token: &str,
    seconds: u64,
) {
    for name in refresh_names(request, settings) {
        headers.append(header::SET_COOKIE, cookie(settings, &name, token, seconds));
    }
}

fn cookie(settings: &RestSettings, name: &str, value: &str, seconds: u64) -> HeaderValue {
    let path =
        if name.starts_with(HOST_ONLY) { "/".to_owned() } else { settings.path_prefix().to_owned() + PATH };
    let secure = if settings.secure_cookies { "; Secure" } else { "" };
    let text = format!("{name}={value}; Path={path}; Max-Age={seconds}; HttpOnly; SameSite=Strict{secure}");
    HeaderValue::try_from(text).expect("tokens are base64url, hexadecimal and a dot")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(line: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(header::COOKIE, HeaderValue::from_static(line))])
    }

    /// Settings of a server with this public URL.
    fn at(public_url: &str) -> RestSettings {
        let secure_cookies = public_url.starts_with("https://");
        RestSettings { public_url: public_url.to_owned(), secure_cookies, ..RestSettings::default() }
    }

    #[test]
    fn the_refresh_token_is_only_taken_from_the_protected_cookie_over_https() {
        let tokens = |line| {
            let headers = headers(line);
            refresh_tokens(&headers, &at("https://chat.example")).join(" ")
        };
        assert_eq!(tokens(""), "");
        assert_eq!(tokens("a=b; __Host-rookery_refresh=x.y; c=d"), "x.y");
        assert_eq!(tokens("rookery_refresh=x"), "");
        assert_eq!(tokens("rookery_refresh=x; __Host-rookery_refresh=y"), "y");
    }

    #[test]
    fn a_server_on_a_port_prefers_the_cookie_that_no_other_server_of_the_host_replaces() {
        let mut request = headers("rookery_refresh=b; rookery_refresh_8081=a; rookery_refresh_8082=b");
        request.insert(header::HOST, HeaderValue::from_static("chat.lan:8081"));
        assert_eq!(refresh_tokens(&request, &at("http://chat.lan:8081")), ["a", "b"]);
    }

    #[test]
    fn cookies_of_other_applications_may_have_any_bytes() {
        let line = HeaderValue::from_bytes(b"town=K\xf6ln; rookery_refresh=x; name=Zo\xc3\xab").unwrap();
        let headers = HeaderMap::from_iter([(header::COOKIE, line)]);
        assert_eq!(refresh_tokens(&headers, &at("http://chat.lan")), ["x"]);
    }

    #[test]
    fn a_server_under_a_path_ignores_the_cookies_of_the_one_at_the_root() {
        let settings = at("https://example.com/chat");
        let both =
            headers("__Host-rookery_refresh=a; __Host-rookery_device=b; rookery_refresh=c; rookery_device=d");
        assert_eq!(refresh_tokens(&both, &settings), ["c"]);
        assert_eq!(device_proof(&both, &settings), Some("d"));
        assert_eq!(device_proof(&headers("__Host-rookery_device=b"), &settings), None);
    }

    #[test]
    fn the_prefix_is_used_only_where_browsers_accept_it() {
        let lines = |public_url| {
            let mut headers = HeaderMap::new();
            delete(&mut headers, &HeaderMap::new(), &at(public_url));
            let lines =
                headers.get_all(header::SET_COOKIE).iter().map(|line| line.to_str().unwrap().to_owned());
            lines.collect::<Vec<_>>()
        };
        assert_eq!(
            lines("http://chat.lan"),
            ["rookery_refresh=; Path=/v1/sessions; Max-Age=0; HttpOnly; SameSite=Strict"]
        );
        assert_eq!(
            lines("https://chat.example"),
            ["__Host-rookery_refresh=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict; Secure",]
        );
        assert_eq!(
            lines("https://example.com/chat"),
            ["rookery_refresh=; Path=/chat/v1/sessions; Max-Age=0; HttpOnly; SameSite=Strict; Secure"]
        );
    }
}
