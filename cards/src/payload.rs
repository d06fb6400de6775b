//! Finds the JSON in a request. The body decides, because senders often name the wrong content type, or none.

use crate::json::Json;

/// Why a request posts nothing. It is displayed as the word that Slack answers with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PayloadError {
    /// Neither a JSON object, nor a form with one in its field `payload`.
    #[error("invalid_payload")]
    InvalidPayload,
    /// There is nothing to show.
    #[error("no_text")]
    NoText,
}

/// The object that is the body, or the field `payload` of a form. Discord's senders call that field `payload_json`.
pub(crate) fn read(content_type: Option<&str>, body: &[u8]) -> Result<Json, PayloadError> {
    let text = decode(body);
    object(&text)
        .or_else(|| object(&form_field(&text)?))
        // `curl --data` does not encode, so an ampersand in the text ends the field too early.
        .or_else(|| object(text.strip_prefix("payload=")?))
        .or_else(|| object(multipart_field(content_type?, &text)?))
        .ok_or(PayloadError::InvalidPayload)
}

/// The body as text, without a byte order mark. It is UTF-8, unless that mark says UTF-16.
pub(crate) fn decode(body: &[u8]) -> String {
    encoding_rs::UTF_8.decode(body).0.trim().to_owned()
}

fn object(text: &str) -> Option<Json> {
    Json::parse(text.trim_start_matches('\u{feff}')).filter(|json| matches!(json, Json::Object(_)))
}

fn form_field(form: &str) -> Option<String> {
    let (_, value) = form_urlencoded::parse(form.as_bytes())
        .find(|(name, _)| name == "payload" || name == "payload_json")?;
    Some(value.into_owned())
}

/// Whether the body is a multipart form with a file beside its payload, as Discord accepts it.
pub(crate) fn has_file(content_type: Option<&str>, body: &[u8]) -> bool {
    let Some(delimiter) = content_type.and_then(delimiter) else { return false };
    parts(&decode(body), &delimiter).any(|(head, _)| head.contains(" filename=") && !is_payload(head))
}

/// What `curl --form` and PHP's arrays of fields send.
fn multipart_field<'a>(content_type: &str, form: &'a str) -> Option<&'a str> {
    parts(form, &delimiter(content_type)?).find(|(head, _)| is_payload(head)).map(|(_, value)| value)
}

fn delimiter(content_type: &str) -> Option<String> {
    let boundary = content_type.split_once("boundary=")?.1.split(';').next()?.trim().trim_matches('"');
    Some(format!("--{boundary}"))
}

/// The head and the value of each part.
fn parts<'a>(form: &'a str, delimiter: &str) -> impl Iterator<Item = (&'a str, &'a str)> {
    form.split(delimiter).filter_map(|part| part.split_once("\r\n\r\n"))
}

fn is_payload(head: &str) -> bool {
    [" name=\"payload\"", " name=\"payload_json\"", " name=payload"].iter().any(|name| head.contains(name))
}
