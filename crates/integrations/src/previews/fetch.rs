//! Fetches a page and its picture.

use std::io::Read;

use bytes::Bytes;
use files::{Dimensions, FileStorage};
use flate2::read::GzDecoder;
use http::{HeaderMap, Request, Response, header};
use outbound::{GuardedClient, RequestError};
use protocol::UserId;
use store::rules::programs::integrations::PagePreview;
use url::Url;

use super::domains::BlockedDomains;
use crate::USER_AGENT;

const MAX_REDIRECTS: usize = 5;
/// Bytes of a page that are read. Some have most of a megabyte of scripts before their title.
const PAGE_BYTES: usize = 1024 * 1024;
/// The largest picture that is read.
const PICTURE_BYTES: usize = 5 * 1024 * 1024;
/// The longer side of its copy in pixels, and the most bytes of that.
const COPY_SIDE: u32 = 640;
const COPY_BYTES: usize = 128 * 1024;
/// Characters of a picture's name.
const NAME_CHARS: usize = 100;

/// A preview, and its picture as WebP.
pub(super) struct Found {
    pub(super) preview: PagePreview,
    pub(super) picture: Option<(Vec<u8>, Dimensions)>,
}

pub(super) enum FetchError {
    /// The address can't or may not be reached, or has nothing to show.
    NoPreview,
    /// This server has too many requests. It says nothing about the address.
    Busy,
}

#[derive(PartialEq, Eq)]
enum Content {
    Page,
    Picture,
    Other,
}

pub(super) struct Fetcher<'a> {
    pub(super) client: &'a GuardedClient,
    pub(super) blocked: &'a BlockedDomains,
    pub(super) user: UserId,
    pub(super) pictures: Option<&'a FileStorage>,
}

impl Fetcher<'_> {
    pub(super) async fn preview(&self, url: Url) -> Result<Found, FetchError> {
        let (url, response) = self.get(url, most_bytes).await?;
        if content(response.headers()) == Content::Picture {
            let picture = self.shrink(response).await.ok_or(FetchError::NoPreview)?;
            let name = url.path_segments().and_then(|mut path| path.rfind(|name| !name.is_empty()));
            let title = name.or(url.host_str()).unwrap_or_default().chars().take(NAME_CHARS).collect();
            return Ok(Found {
                preview: PagePreview { title, text: None, site: None, picture: None },
                picture: Some(picture),
            });
        }
        let parse = move || cards::page::parse(content_type(response.headers()), &unpacked(&response));
        let page = tokio::task::spawn_blocking(parse).await.ok().flatten().ok_or(FetchError::NoPreview)?;
        let picture = match page.picture.and_then(|picture| url.join(&picture).ok()) {
            Some(url) if self.pictures.is_some() => self.picture(url).await,
            Some(_) | None => None,
        };
        Ok(Found {
            preview: PagePreview { title: page.title, text: page.text, site: page.site, picture: None },
            picture,
        })
    }

    async fn picture(&self, url: Url) -> Option<(Vec<u8>, Dimensions)> {
        // Whatever its type: buckets often have none for pictures.
        self.shrink(self.get(url, |_| PICTURE_BYTES + 1).await.ok()?.1).await
    }

    async fn shrink(&self, response: Response<Bytes>) -> Option<(Vec<u8>, Dimensions)> {
        let bytes = Some(response.into_body()).filter(|bytes| bytes.len() <= PICTURE_BYTES)?;
        self.pictures?.thumbnail(bytes, COPY_SIDE).await.ok().filter(|(webp, _)| webp.len() <= COPY_BYTES)
    }

    /// The response at the end of the redirects, with its address. Each address is checked like the first.
    async fn get(
        &self,
        mut next: Url,
        most_bytes: fn(&HeaderMap) -> usize,
    ) -> Result<(Url, Response<Bytes>), FetchError> {
        let mut cookies = String::new();
        for _ in 0..=MAX_REDIRECTS {
            let url = self.blocked.admit(next).ok_or(FetchError::NoPreview)?;
            let mut request = Request::get(url.as_str())
                .header(header::USER_AGENT, USER_AGENT)
                .header(header::ACCEPT, "text/html, image/webp, image/png, image/jpeg, image/gif, */*;q=0.1")
                .header(header::ACCEPT_ENCODING, "identity");
            if !cookies.is_empty() {
                request = request.header(header::COOKIE, &cookies);
            }
            let request = request.body(Bytes::new()).map_err(|_| FetchError::NoPreview)?;
            let response = match self.client.send_for_start(self.user, request, most_bytes).await {
                Ok(response) if response.status().is_success() => return Ok((url, response)),
                Ok(response) if response.status().is_redirection() => response,
                Err(RequestError::Busy) => return Err(FetchError::Busy),
                Ok(_) | Err(_) => break,
            };
            let location = response.headers().get(header::LOCATION).ok_or(FetchError::NoPreview)?;
            next =
                url.join(&String::from_utf8_lossy(location.as_bytes())).map_err(|_| FetchError::NoPreview)?;
            // Some sites redirect until their cookie comes back.
            cookies =
                if next.origin() == url.origin() { cookies_of(response.headers()) } else { String::new() };
        }
        Err(FetchError::NoPreview)
    }
}

fn cookies_of(headers: &HeaderMap) -> String {
    let cookies = headers
        .get_all(header::SET_COOKIE)
        .iter()
        .filter_map(|cookie| cookie.to_str().ok()?.split(';').next());
    cookies.collect::<Vec<_>>().join("; ")
}

/// The beginning of a page. Some sites compress it although they were asked not to.
fn unpacked(response: &Response<Bytes>) -> Bytes {
    if response.headers().get(header::CONTENT_ENCODING).is_none_or(|encoding| encoding != "gzip") {
        return response.body().clone();
    }
    let mut page = Vec::new();
    // A page that was cut off ends with an error.
    let _ = GzDecoder::new(&response.body()[..]).take(PAGE_BYTES as u64).read_to_end(&mut page);
    page.into()
}

fn most_bytes(headers: &HeaderMap) -> usize {
    match content(headers) {
        Content::Page => PAGE_BYTES,
        Content::Picture => PICTURE_BYTES + 1,
        Content::Other => 0,
    }
}

fn content(headers: &HeaderMap) -> Content {
    let kind = content_type(headers).unwrap_or("text/html").to_ascii_lowercase();
    match kind.split(';').next().unwrap_or_default().trim() {
        "text/html" | "application/xhtml+xml" => Content::Page,
        kind if kind.starts_with("image/") => Content::Picture,
        _ => Content::Other,
    }
}

fn content_type(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::CONTENT_TYPE)?.to_str().ok()
}
