//! Finds the JSON in a request. The body decides, because senders often name the wrong content type, or none.

mod multipart;

use crate::json::Json;

/// The fields of a form that hold the whole payload as JSON.
const PAYLOAD_FIELDS: [&str; 2] = ["payload", "payload_json"];
/// The fields of Discord's forms that hold a text or a setting.
const TEXT_FIELDS: [&str; 9] =
    ["content", "username", "avatar_url", "thread_name", "thread_id", "applied_tags", "flags", "tts", "wait"];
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
    let text = decode(body);
    object(&text)
        .or_else(|| object(&form_field(&text)?))
        // `curl --data` does not encode, so an ampersand in the text ends the field too early.
        .or_else(|| object(text.strip_prefix("payload=").or(text.strip_prefix("payload_json="))?))
        .or_else(|| object(multipart_field(content_type?, &text)?))
        .ok_or(PayloadError::InvalidPayload)
}

/// Like [`read`], but also accepts Discord's forms, which have a `content` or files instead of a payload.
pub(crate) fn read_request(content_type: Option<&str>, body: &[u8]) -> Result<Request, PayloadError> {
    let (fields, files) = form(content_type.unwrap_or_default(), &decode(body));
    let has_content = fields.iter().any(|(name, value)| name == "content" && !value.is_empty());
    let has_payload = fields.iter().any(|(name, _)| PAYLOAD_FIELDS.contains(&name.as_str()));
    match read(content_type, body) {
        Ok(message) => Ok(Request { message, files, is_incomplete: has_content }),
        Err(error) if has_payload || (!has_content && files.is_empty()) => Err(error),
        Err(_) => Ok(request_of(fields, files)),
    }
}

/// The fields and the file names of a body that is declared as a form. Any plain text would pass for a form without that check.
fn form(content_type: &str, text: &str) -> (Vec<(String, String)>, Vec<String>) {
    // `curl --data` declares JSON as a form, too.
    if content_type.to_ascii_lowercase().contains("x-www-form-urlencoded") && !text.starts_with('{') {
        return (form_urlencoded::parse(text.as_bytes()).into_owned().collect(), Vec::new());
    }
    let (mut fields, mut files) = (Vec::new(), Vec::new());
    for part in multipart::parts(content_type, text) {
        match part.filename.filter(|_| !PAYLOAD_FIELDS.contains(&part.name)) {
            // Browsers send this for an input without a chosen file.
            Some("") if part.value.is_empty() => {}
            Some(name) => files.push(name.to_owned()),
            None => fields.push((part.name.to_owned(), part.value.to_owned())),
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

/// The body as text, without a byte order mark. It is UTF-8, unless that mark says UTF-16.
pub(crate) fn decode(body: &[u8]) -> String {
    encoding_rs::UTF_8.decode(body).0.trim().to_owned()
}

fn object(text: &str) -> Option<Json> {
    Json::parse(text.trim_start_matches('\u{feff}')).filter(|json| matches!(json, Json::Object(_)))
}

fn form_field(form: &str) -> Option<String> {
    let (_, value) =
        form_urlencoded::parse(form.as_bytes()).find(|(name, _)| PAYLOAD_FIELDS.contains(&name.as_ref()))?;
    Some(value.into_owned())
}

/// What `curl --form` and PHP's arrays of fields send.
fn multipart_field<'a>(content_type: &str, form: &'a str) -> Option<&'a str> {
    let mut parts = multipart::parts(content_type, form).into_iter();
    parts.find(|part| PAYLOAD_FIELDS.contains(&part.name)).map(|part| part.value)
}
