//! Tells a backend which fields of its request the server does not know. They are not refused, because programs may send whole objects.
//!
//! The guard puts an [`IgnoredFields`] into the request, the JSON extractors fill it, and the guard adds it to the response.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use axum::{
    body::{Body, to_bytes},
    response::Response,
};
use http::{HeaderValue, header};
use protocol::ErrorCode;
use serde::{
    Deserializer,
    de::{self, DeserializeOwned, IgnoredAny, Visitor, value},
};
use serde_json::json;

use super::problem::Problem;

/// The field of the response.
pub(super) const FIELD: &str = "ignored_fields";
/// The header of the response, which those without a body have too.
const HEADER: &str = "ignored-fields";
/// Most names in one response.
const MAX_NAMES: usize = 20;
/// Longer names are cut.
const NAME_CHARS: usize = 64;

/// The unknown fields of one request, without those of nested objects.
#[derive(Clone, Default)]
pub(super) struct IgnoredFields(Arc<OnceLock<Vec<String>>>);

impl IgnoredFields {
    /// Notes the fields of the object `json` that a `T` does not have.
    pub(super) fn find<T: DeserializeOwned>(&self, json: &[u8]) {
        let mut known = None;
        _ = T::deserialize(FieldNames(&mut known));
        let Some(known) = known else { return };
        let sent: BTreeMap<String, IgnoredAny> = serde_json::from_slice(json).unwrap_or_default();
        let unknown = sent.into_keys().filter(|name| !known.contains(&name.as_str())).take(MAX_NAMES);
        _ = self.0.set(unknown.map(|name| name.chars().take(NAME_CHARS).collect()).collect());
    }

    pub(super) fn names(&self) -> &[String] {
        self.0.get().map_or(&[], Vec::as_slice)
    }

    pub(super) async fn add_to(&self, response: Response) -> Result<Response, Problem> {
        let (mut head, body) = response.into_parts();
        let printable = |name: &String| name.replace(|one: char| !one.is_ascii_graphic() || one == ',', "?");
        let listed = Vec::from_iter(self.names().iter().map(printable)).join(", ");
        head.headers.insert(HEADER, HeaderValue::try_from(listed).expect("the names are printable ASCII"));
        if head.headers.get(header::CONTENT_TYPE).is_none_or(|kind| kind != "application/json") {
            return Ok(Response::from_parts(head, body));
        }
        let failed = |_| Problem::new(ErrorCode::Internal, "the response could not be read");
        let bytes = to_bytes(body, usize::MAX).await.map_err(failed)?;
        // Parsing the object would change the order of its fields, and the numbers in the backend's own data.
        let Some(fields) = bytes.strip_suffix(b"}") else {
            return Ok(Response::from_parts(head, bytes.into()));
        };
        let comma = if fields == b"{" { "" } else { "," };
        let added = format!("{comma}\"{FIELD}\":{}}}", json!(self.names()));
        head.headers.remove(header::CONTENT_LENGTH);
        Ok(Response::from_parts(head, Body::from([fields, added.as_bytes()].concat())))
    }
}

/// Asks a derived `Deserialize` for the names of its fields. A struct with `#[serde(flatten)]` has none.
struct FieldNames<'a>(&'a mut Option<&'static [&'static str]>);

impl<'de> Deserializer<'de> for FieldNames<'_> {
    type Error = value::Error;

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, value::Error> {
        Err(de::Error::custom("there is no value"))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, value::Error> {
        *self.0 = Some(fields);
        self.deserialize_any(visitor)
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct
        newtype_struct seq tuple tuple_struct map enum identifier ignored_any
    }
}
