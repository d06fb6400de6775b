//! Serves the built web client. The program that starts the gateway contains its files, so a change to them does not compile this crate.

use std::{collections::HashMap, io::Write, sync::OnceLock};

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use data_encoding::HEXLOWER;
use flate2::{Compression, write::GzEncoder};
use http::{HeaderMap, HeaderValue, StatusCode, header};

/// The content security policy: the application may load its own files and run WebAssembly, but no inline code. It may also
/// connect to the sockets of other servers, where `/v1/gateway` may send it.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; \
    img-src 'self' data: blob:; media-src 'self' blob:; font-src 'self'; connect-src 'self'; manifest-src 'self'; \
    worker-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
/// The part of the policy that these sockets are added to.
const CONNECT: &str = "connect-src 'self'";
/// Sockets in the policy, at most: some 3 KB of a header, which proxies still accept. A page that is sent to another
/// one fails to connect and tries again.
const SOCKETS: usize = 64;
/// The files of `<rookery-chat>`. Any page may load them, so that the element can tell its developer what else is missing.
const EMBEDDED: &str = "/embed/";
/// For files with a hash in their name, which never change.
const FOREVER: &str = "public, max-age=31536000, immutable";
/// For other files: browsers ask each time, and mostly get 304.
const REVALIDATE: &str = "no-cache";

/// A file of the web client.
#[derive(Debug)]
pub struct Asset {
    /// Its path, which begins with `/`.
    pub path: &'static str,
    /// Its content type.
    pub kind: &'static str,
    /// Its content.
    pub bytes: &'static [u8],
}

/// A file, and what is sent of it.
struct Served {
    asset: &'static Asset,
    plain: Content,
    /// `None` if that would save next to nothing.
    compressed: Option<Content>,
}

/// Bytes with their entity tag.
struct Content {
    bytes: Bytes,
    tag: HeaderValue,
}

impl Content {
    fn new(bytes: Bytes) -> Self {
        let digest = HEXLOWER.encode(&blake3::hash(&bytes).as_bytes()[..16]);
        let tag = HeaderValue::try_from(format!("\"{digest}\"")).expect("hexadecimal digits are visible");
        Self { bytes, tag }
    }
}

/// The files of the web client. They are compressed at the first request.
pub(crate) struct WebClient {
    assets: &'static [Asset],
    served: OnceLock<HashMap<&'static str, Served>>,
}

impl WebClient {
    pub(crate) const fn new(assets: &'static [Asset]) -> Self {
        Self { assets, served: OnceLock::new() }
    }

    fn get(&self, path: &str) -> Option<&Served> {
        let serve = |asset: &'static Asset| {
            let plain = Content::new(Bytes::from_static(asset.bytes));
            (asset.path, Served { asset, plain, compressed: compress(asset.bytes).map(Content::new) })
        };
        self.served.get_or_init(|| self.assets.iter().map(serve).collect()).get(path)
    }
}

fn compress(bytes: &[u8]) -> Option<Bytes> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).ok()?;
    let compressed = encoder.finish().ok()?;
    (compressed.len() < bytes.len() / 10 * 9).then(|| compressed.into())
}

/// What the application may load besides its own files.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Sources<'a> {
    /// URLs of sockets.
    pub(crate) sockets: &'a [String],
    /// The origin of people's files, if it is another one.
    pub(crate) files: Option<&'a str>,
}

/// Serves the file at this path; `/` is the application.
pub(crate) fn serve(
    client: &WebClient,
    path: &str,
    headers: &HeaderMap,
    sources: Sources<'_>,
) -> Option<Response> {
    let path = if path == "/" { "/index.html" } else { path };
    let served = client.get(path)?;
    let compressed = served.compressed.as_ref().filter(|_| takes_gzip(headers));
    let content = compressed.unwrap_or(&served.plain);
    let (status, body) = match is_known(headers, content.tag.to_str().unwrap_or_default()) {
        true => (StatusCode::NOT_MODIFIED, Body::empty()),
        false => (StatusCode::OK, Body::from(content.bytes.clone())),
    };
    let lifetime = if is_hashed(path) { FOREVER } else { REVALIDATE };
    let mut response = (status, body).into_response();
    let answer = response.headers_mut();
    answer.insert(header::CONTENT_TYPE, HeaderValue::from_static(served.asset.kind));
    answer.insert(header::CACHE_CONTROL, HeaderValue::from_static(lifetime));
    answer.insert(header::CONTENT_SECURITY_POLICY, policy(sources));
    answer.insert(header::ETAG, content.tag.clone());
    answer.insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    if path.starts_with(EMBEDDED) {
        answer.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    }
    if compressed.is_some() && status == StatusCode::OK {
        answer.insert(header::CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    }
    Some(response)
}

/// Whether the client accepts gzip. A quality of 0 says that it does not.
pub(crate) fn takes_gzip(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|coding| {
        let (name, quality) = coding.split_once(';').unwrap_or((coding, ""));
        let quality = quality.trim().strip_prefix("q=").map_or(Ok(1.0), str::parse::<f32>);
        name.trim().eq_ignore_ascii_case("gzip") && quality.is_ok_and(|quality| quality > 0.0)
    })
}

/// Whether the browser has this version. It may list several, and proxies that compress files mark tags as weak.
pub(crate) fn is_known(headers: &HeaderMap, tag: &str) -> bool {
    let lines = headers.get_all(header::IF_NONE_MATCH).iter().filter_map(|line| line.to_str().ok());
    let mut known = lines.flat_map(|line| line.split(',')).map(str::trim);
    known.any(|known| known == "*" || known.strip_prefix("W/").unwrap_or(known) == tag)
}

fn policy(Sources { sockets, files }: Sources<'_>) -> HeaderValue {
    // Such characters would begin another rule of the policy.
    let is_source = |url: &&String| !url.contains([' ', ';', ',', '\'']);
    let named = sockets.iter().filter(is_source).take(SOCKETS);
    let connect = named.fold(CONNECT.to_owned(), |connect, url| connect + " " + url);
    let mut policy = POLICY.replace(CONNECT, &connect);
    if let Some(files) = files {
        // Small pictures are also fetched, to be there without a connection.
        for kind in ["img-src 'self'", "media-src 'self'", CONNECT] {
            policy = policy.replace(kind, &format!("{kind} {files}"));
        }
    }
    HeaderValue::try_from(policy).unwrap_or(HeaderValue::from_static(POLICY))
}

/// Whether the bundler put a hash of the content into the file's name: it does so for everything in `/assets/`.
fn is_hashed(path: &str) -> bool {
    path.starts_with("/assets/")
}

#[cfg(test)]
mod tests {
    use super::*;

    static CLIENT: WebClient = WebClient::new(&[Asset {
        path: "/index.html",
        kind: "text/html; charset=utf-8",
        bytes: &[b' '; 1_000],
    }]);

    #[test]
    fn only_the_files_of_the_web_client_are_served() {
        let response = serve(&CLIENT, "/", &HeaderMap::new(), Sources::default()).unwrap();
        assert_eq!(response.headers()[header::CONTENT_TYPE], "text/html; charset=utf-8");
        assert_eq!(response.headers()[header::CACHE_CONTROL], REVALIDATE);
        assert!(serve(&CLIENT, "/no/such/file", &HeaderMap::new(), Sources::default()).is_none());
        assert!(serve(&CLIENT, "/../Cargo.toml", &HeaderMap::new(), Sources::default()).is_none());
    }

    #[test]
    fn a_page_that_the_browser_has_is_not_sent_again() {
        let tag = serve(&CLIENT, "/", &HeaderMap::new(), Sources::default()).unwrap().headers()[header::ETAG]
            .clone();
        let tag = tag.to_str().unwrap();
        let status = |known: &str| {
            let headers = HeaderMap::from_iter([(header::IF_NONE_MATCH, known.parse().unwrap())]);
            serve(&CLIENT, "/", &headers, Sources::default()).unwrap().status()
        };
        for known in [tag, &format!("W/{tag}"), &format!("\"older\", W/{tag}"), "*"] {
            assert_eq!(status(known), StatusCode::NOT_MODIFIED, "{known}");
        }
        assert_eq!(status("\"older\""), StatusCode::OK);
    }

    #[test]
    fn the_application_may_connect_to_the_sockets_that_it_may_be_sent_to_and_no_others() {
        let policy = |sockets: &[&str]| {
            let sockets: Vec<_> = sockets.iter().map(|url| (*url).to_owned()).collect();
            let answer =
                serve(&CLIENT, "/", &HeaderMap::new(), Sources { sockets: &sockets, files: None }).unwrap();
            answer.headers()[header::CONTENT_SECURITY_POLICY].to_str().unwrap().to_owned()
        };
        assert_eq!(policy(&[]), POLICY);
        let named =
            policy(&["wss://a.example/v1/socket", "wss://b; script-src *", "wss://c.example/v1/socket"]);
        let expected = "connect-src 'self' wss://a.example/v1/socket wss://c.example/v1/socket;";
        assert!(named.contains(expected) && named.len() == POLICY.len() + 52, "{named}");
        assert_eq!(policy(&["wss://a.example"; 100]).matches("wss:").count(), SOCKETS);
    }

    #[test]
    fn browsers_that_can_unpack_files_get_fewer_bytes() {
        let served = |coding: &str| {
            let headers = HeaderMap::from_iter([(header::ACCEPT_ENCODING, coding.parse().unwrap())]);
            serve(&CLIENT, "/", &headers, Sources::default()).unwrap()
        };
        for coding in ["gzip", "br, GZIP;q=0.5", "deflate, gzip, zstd"] {
            assert_eq!(served(coding).headers()[header::CONTENT_ENCODING], "gzip", "{coding}");
        }
        let plain = served("br, gzip;q=0");
        assert!(!plain.headers().contains_key(header::CONTENT_ENCODING));
        assert_ne!(plain.headers()[header::ETAG], served("gzip").headers()[header::ETAG]);
    }

    #[test]
    fn pictures_and_sound_may_be_at_the_host_name_of_files() {
        let sockets = ["wss://a.example".to_owned()];
        let policy = policy(Sources { sockets: &sockets, files: Some("https://files.example") });
        let policy = policy.to_str().unwrap();
        for kind in ["img-src", "media-src", "connect-src"] {
            assert!(policy.contains(&format!("{kind} 'self' https://files.example ")), "{kind}: {policy}");
        }
        assert!(policy.contains(" wss://a.example;"), "{policy}");
    }

    #[test]
    fn hashed_files_are_kept_for_good() {
        assert!(is_hashed("/assets/index-B7x9.js"));
        assert!(!is_hashed("/index.html"));
    }
}
