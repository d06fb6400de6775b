//! Finds the JSON in a request. The body decides, because senders often name the wrong content type, or none.

mod multipart;

use percent_encoding::percent_decode_str;

use crate::{charset, json::Json};

/// The fields of a form that hold the whole payload as JSON.
const PAYLOAD_FIELDS: [&str; 2] = ["payload", "payload_json"];
/// The fields of Discord's forms that hold a text or a setting, and the one in which browsers name their encoding.
const TEXT_FIELDS: [&str; 10] = [
    "content",
    "username",
    "avatar_url",
    "thread_name",
    "thread_id",
    "applied_tags",
    "flags",
    "tts",
    "wait",
    "_charset_",
];
/// The fields of Discord's forms that hold JSON.
const JSON_FIELDS: [&str; 5] = ["embeds", "components", "poll", "attachments", "allowed_mentions"];

/// A message, and what else its request contains.
pub(crate) struct Request {
    pub(crate) message: Json,
    /// The names of the uploaded files.
    pub(crate) files: Vec<String>,
    /// Whether a field of the form is missing from `message`.
    pub(crate) is_incomplete: bool,
}

impl From<Json> for Request {
    fn from(message: Json) -> Self {
        Self { message, files: Vec::new(), is_incomplete: false }
    }
}

/// Why a request posts nothing. It is displayed as the word that Slack answers with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PayloadError {
    /// Neither a JSON object, nor a form with a payload, a `content` or a file.
    #[error("invalid_payload")]
    InvalidPayload,
    /// There is nothing to show.
    #[error("no_text")]
    NoText,
}

/// The object that is the body, or the field `payload` of a form. Discord's senders call that field `payload_json`.
pub(crate) fn read(content_type: Option<&str>, body: &[u8]) -> Result<Json, PayloadError> {
    let text = decode(content_type, body);
    object(&text)
        .or_else(|| object(&form_field(content_type, &text)?))
        // `curl --data` does not encode, so an ampersand in the text ends the field too early.
        .or_else(|| object(text.strip_prefix("payload=").or(text.strip_prefix("payload_json="))?))
        .or_else(|| object(&multipart_field(content_type?, body)?))
        .ok_or(PayloadError::InvalidPayload)
}

/// Like [`read`], but also accepts Discord's forms, which have a `content` or files instead of a payload.
pub(crate) fn read_request(content_type: Option<&str>, body: &[u8]) -> Result<Request, PayloadError> {
    let (fields, files) = form(content_type.unwrap_or_default(), body);
    let has_content = fields.iter().any(|(name, value)| name == "content" && !value.is_empty());
    let has_payload = fields.iter().any(|(name, _)| PAYLOAD_FIELDS.contains(&name.as_str()));
    match read(content_type, body) {
        Ok(message) => Ok(Request { message, files, is_incomplete: has_content }),
        Err(error) if has_payload || (!has_content && files.is_empty()) => Err(error),
        Err(_) => Ok(request_of(fields, files)),
    }
}

/// The fields and the file names of a body that is declared as a form. Any plain text would pass for a form without that check.
fn form(content_type: &str, body: &[u8]) -> (Vec<(String, String)>, Vec<String>) {
    let text = decode(Some(content_type), body);
    // `curl --data` declares JSON as a form, too.
    if content_type.to_ascii_lowercase().contains("x-www-form-urlencoded") && !text.starts_with('{') {
        return (form_fields(Some(content_type), &text).collect(), Vec::new());
    }
    let (mut fields, mut files) = (Vec::new(), Vec::new());
    for part in multipart::parts(content_type, body).unwrap_or_default() {
        match part.filename.as_deref().filter(|_| !PAYLOAD_FIELDS.contains(&part.name.as_str())) {
            // Browsers send this for an input without a chosen file.
            Some("") if part.value.is_empty() => {}
            Some(name) => files.push(name.to_owned()),
            None => fields.push((part.name, part.value)),
        }
    }
    (fields, files)
}

/// An unknown field counts as left out, because it may be the rest of a text with an unencoded ampersand.
fn request_of(fields: Vec<(String, String)>, files: Vec<String>) -> Request {
    let (mut members, mut is_incomplete) = (Vec::<(String, Json)>::new(), false);
    for (name, value) in fields {
        let value = match name.as_str() {
            name if members.iter().any(|(earlier, _)| earlier == name) => None,
            name if TEXT_FIELDS.contains(&name) => Some(Json::Scalar(value)),
            name if JSON_FIELDS.contains(&name) => Json::parse(&value),
            _ => None,
        };
        is_incomplete |= value.is_none();
        members.extend(value.map(|value| (name, value)));
    }
    Request { message: Json::Object(members), files, is_incomplete }
}

/// The body as text, without a byte order mark.
pub(crate) fn decode(content_type: Option<&str>, body: &[u8]) -> String {
    charset::decode(content_type, body).trim().to_owned()
}

fn object(text: &str) -> Option<Json> {
    Json::parse(text.trim_start_matches('\u{feff}')).filter(|json| matches!(json, Json::Object(_)))
}

fn form_field(content_type: Option<&str>, form: &str) -> Option<String> {
    form_fields(content_type, form)
        .find(|(name, _)| PAYLOAD_FIELDS.contains(&name.as_str()))
        .map(|(_, value)| value)
}

/// The names and values of a URL-encoded form. Its escapes stand for bytes in the declared charset.
fn form_fields(content_type: Option<&str>, form: &str) -> impl Iterator<Item = (String, String)> {
    let declared = charset::declared(content_type);
    let unescape = move |text: &str| {
        let bytes: Vec<u8> = percent_decode_str(&text.replace('+', " ")).collect();
        charset::decode_as(declared, &bytes).0.into_owned()
    };
    form.split('&').filter(|field| !field.is_empty()).map(move |field| {
        let (name, value) = field.split_once('=').unwrap_or((field, ""));
        (unescape(name), unescape(value))
    })
}

/// What `curl --form` and PHP's arrays of fields send.
fn multipart_field(content_type: &str, form: &[u8]) -> Option<String> {
    let mut parts = multipart::parts(content_type, form)?.into_iter();
    parts.find(|part| PAYLOAD_FIELDS.contains(&part.name.as_str())).map(|part| part.value)
}
