//! Sends files to whoever has their address.

use std::ops::Range;

use axum::{
    Extension,
    body::Body,
    extract::{RawQuery, State},
    response::{IntoResponse, Response},
};
use files::{Variant, is_shown_in_place};
use gateway::request::ConnectionAbort;
use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use operations::file_service::{addresses::Size, key_of};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use protocol::ErrorCode;
use store::traits::files::FileState;

use crate::{
    context::{Rest, Routes},
    extract::Path,
    problem::Problem,
    routes::{Access, Permission, route},
    schema, web,
};

/// The type of thumbnails.
const THUMBNAIL_TYPE: &str = "image/webp";
/// The longest name under which a file is saved, in bytes. File systems take 255, of which browsers need some for a number and an
/// ending of their own; and proxies limit the headers of a response.
const SAVED_NAME_BYTES: usize = 200;
/// The longest ending that stays when a name is cut, in bytes.
const EXTENSION_BYTES: usize = 20;
/// What a browser may do with a file that it opens as a page of its own: show it.
const POLICY: &str = "sandbox; default-src 'none'; img-src 'self'; media-src 'self'; style-src 'unsafe-inline'; \
    frame-ancestors 'none'";

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(download), Access::of(Permission::Proof).transfer())
}

/// Open a file by its address, from `POST /v1/rooms/{room}/links`. Supports ranges.
#[utoipa::path(get, path = "/v1/files/{token}/{name}", tag = "files", operation_id = "download_file",
    params(("token" = String, Path), ("name" = String, Path, description = "Has no effect"),
        ("download" = Option<String>, Query, description = "Browsers save the file instead of showing it")),
    responses(
        (status = 200, description = "The file; `Content-Type` has its type",
            body = inline(schema::Binary), content_type = "application/octet-stream"),
        (status = 206, description = "The part that `Range` names",
            body = inline(schema::Binary), content_type = "application/octet-stream"),
        (status = 304, description = "The file has the tag that `If-None-Match` names"),
        (status = 416, description = "`Range` is outside the file")),
    security(()))]
async fn download(
    State(rest): State<Rest>,
    Path((token, _)): Path<(String, String)>,
    RawQuery(query): RawQuery,
    abort: Option<Extension<ConnectionAbort>>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let not_found = || Problem::new(ErrorCode::NotFound, "this address has ended, or the file was deleted");
    let now = rest.clock.now();
    let files = rest.file_service()?;
    let target = files.addresses.target(&token, now).ok_or_else(not_found)?;
    let file = files.file(target.file).await?.ok_or_else(not_found)?;
    if !rest.file_grants.is_grant_valid(target.grant, file.room).await? {
        return Err(not_found());
    }
    let FileState::Ready(content) = &file.state else { return Err(not_found()) };
    let (variant, size) = match target.size {
        Size::Original => (Variant::Original, Some(file.size)),
        // Small enough to be sent whole.
        Size::Preview => (Variant::Large, None),
        Size::Thumbnail => (Variant::Small, None),
    };
    let tag = format!("\"{}-{}\"", file.file, target.size as u8);
    let mut answer = AnswerHeaders(HeaderMap::new());
    answer.set(header::ETAG, &tag);
    answer.set(
        header::CACHE_CONTROL,
        format!("private, max-age={}, immutable", (target.expires_at - now) / 1000),
    );
    answer.set(header::CONTENT_SECURITY_POLICY, POLICY);
    answer.set(header::ACCEPT_RANGES, if size.is_some() { "bytes" } else { "none" });
    if web::is_known(&headers, &tag) {
        return Ok((StatusCode::NOT_MODIFIED, answer.0).into_response());
    }
    let range = match size.map_or(Requested::All, |size| Requested::of(&headers, &tag, size)) {
        Requested::All => None,
        Requested::Part(range) => Some(range),
        Requested::BeyondEnd => {
            answer.set(header::CONTENT_RANGE, format!("bytes */{}", file.size));
            return Ok((StatusCode::RANGE_NOT_SATISFIABLE, answer.0).into_response());
        }
    };
    let permit = files.downloading.admit(target.user).await?;
    let opened = files.storage.read(key_of(content.key), variant, range.clone()).await?;
    let media_type = if opened.variant == Variant::Original { &content.media_type } else { THUMBNAIL_TYPE };
    let is_saved =
        query.is_some_and(|query| query.split('&').any(|part| part.split('=').next() == Some("download")));
    let shown = if is_shown_in_place(media_type) && !is_saved { "inline" } else { "attachment" };
    answer.set(header::CONTENT_TYPE, media_type);
    answer.set(header::CONTENT_DISPOSITION, disposition(shown, &file.name));
    answer.set(header::CONTENT_LENGTH, (opened.range.end - opened.range.start).to_string());
    let mut status = StatusCode::OK;
    if range.is_some() {
        let (first, last) = (opened.range.start, opened.range.end - 1);
        answer.set(header::CONTENT_RANGE, format!("bytes {first}-{last}/{}", opened.size));
        status = StatusCode::PARTIAL_CONTENT;
    }
    let abort = abort.map(|Extension(ConnectionAbort(abort))| abort);
    Ok((status, answer.0, Body::from_stream(files.send(opened, permit, abort))).into_response())
}

/// Headers of a response.
struct AnswerHeaders(HeaderMap);

impl AnswerHeaders {
    fn set(&mut self, name: HeaderName, value: impl AsRef<str>) {
        let value = HeaderValue::from_str(value.as_ref()).expect("it is made of printable characters");
        self.0.insert(name, value);
    }
}

/// The part of a file that a client wants.
#[derive(Debug, PartialEq, Eq)]
enum Requested {
    All,
    Part(Range<u64>),
    BeyondEnd,
}

impl Requested {
    /// Several ranges, invalid ones, and those of another version are answered with the whole file, as RFC 9110 allows.
    fn of(headers: &HeaderMap, tag: &str, size: u64) -> Self {
        let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let range =
            text(header::RANGE).and_then(|range| range.strip_prefix("bytes=")?.trim().split_once('-'));
        let Some((first, last)) = range.filter(|_| text(header::IF_RANGE).is_none_or(|known| known == tag))
        else {
            return Self::All;
        };
        let range = match (first.parse::<u64>(), last.parse::<u64>()) {
            (Ok(first), Ok(last)) if first <= last => first..last.saturating_add(1).min(size),
            (Ok(first), Err(_)) if last.is_empty() => first..size,
            (Err(_), Ok(length)) if first.is_empty() => size.saturating_sub(length)..size,
            _ => return Self::All,
        };
        if range.start < range.end { Self::Part(range) } else { Self::BeyondEnd }
    }
}

/// The value of `Content-Disposition`. Old clients get the name in ASCII, others as it is (RFC 6266).
pub(crate) fn disposition(shown: &str, name: &str) -> String {
    let dot = name.rfind('.').filter(|dot| name.len() - dot <= EXTENSION_BYTES);
    let (stem, extension) = name.split_at(dot.unwrap_or(name.len()));
    let name =
        &format!("{}{extension}", &stem[..stem.floor_char_boundary(SAVED_NAME_BYTES - extension.len())]);
    let is_plain = |c: char| c == ' ' || c.is_ascii_graphic() && !matches!(c, '"' | '\\' | '%');
    let plain: String = name.chars().map(|c| if is_plain(c) { c } else { '_' }).collect();
    format!("{shown}; filename=\"{plain}\"; filename*=UTF-8''{}", utf8_percent_encode(name, NON_ALPHANUMERIC))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_is_clipped_and_anything_odd_is_the_whole_file() {
        let of = |range: &str, known: Option<&str>| {
            let mut headers = HeaderMap::from_iter([(header::RANGE, range.parse().unwrap())]);
            headers.extend(known.map(|known| (header::IF_RANGE, known.parse().unwrap())));
            Requested::of(&headers, "\"a\"", 1_000)
        };
        for (range, part) in [
            ("bytes=0-0", 0..1),
            ("bytes=0-999", 0..1_000),
            ("bytes=900-", 900..1_000),
            ("bytes=900-5000", 900..1_000),
            ("bytes=-100", 900..1_000),
            ("bytes=-5000", 0..1_000),
        ] {
            assert_eq!(of(range, None), Requested::Part(part), "{range}");
        }
        for range in ["bytes=1000-", "bytes=5000-6000", "bytes=-0"] {
            assert_eq!(of(range, None), Requested::BeyondEnd, "{range}");
        }
        for range in ["bytes=5-1", "bytes=0-1,5-6", "bytes=", "bytes=-", "lines=1-2", "bytes=a-b"] {
            assert_eq!(of(range, None), Requested::All, "{range}");
        }
        assert_eq!(of("bytes=0-0", Some("\"a\"")), Requested::Part(0..1));
        assert_eq!(of("bytes=0-0", Some("\"b\"")), Requested::All, "of another version");
    }

    #[test]
    fn names_arrive_in_every_script_and_can_not_add_parameters() {
        let value = disposition("attachment", "план \"1\"; a=b.pdf");
        assert_eq!(
            value,
            "attachment; filename=\"____ _1_; a=b.pdf\"; \
             filename*=UTF-8''%D0%BF%D0%BB%D0%B0%D0%BD%20%221%22%3B%20a%3Db%2Epdf"
        );
    }
}
