//! Refuses the fields of a request that would have no effect.
//!
//! A resource can be sent back as it was read. So a request that has all required fields of a resource may have that resource's other
//! fields too. The OpenAPI document says which resources a route stands for.

use std::sync::LazyLock;

use axum::{
    body::Bytes,
    extract::{FromRequest, MatchedPath, Request},
};
use http::Method;
use protocol::{ErrorCode, input};
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::Value;

use crate::{
    extract::{is_json_declared, unreadable},
    problem::{FieldProblem, Problem},
    routes::Route,
};

/// Most fields that an error names.
const MAX_NAMES: usize = 20;
/// Longer names are cut.
const NAME_CHARS: usize = 64;

/// Made for the first request with an unknown field.
static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| crate::openapi::finish(&crate::all_routes().router.into_openapi()));

/// The names that lead to a field.
type FieldPath = Vec<String>;

/// The method and the route of a request.
pub(crate) struct Operation(Method, Option<MatchedPath>);

impl Operation {
    pub(crate) fn of(request: &Request) -> Self {
        Self(request.method().clone(), request.extensions().get().cloned())
    }

    /// Reads a JSON object by the rules of [`input`].
    pub(crate) fn parse<T: DeserializeOwned>(&self, json: &[u8]) -> Result<T, Problem> {
        let mut reader = serde_json::Deserializer::from_slice(json);
        let read = with_unknown(&mut reader).and_then(|read| reader.end().map(|()| read));
        let (value, unknown) = read.map_err(|error| Problem::new(ErrorCode::Invalid, error.to_string()))?;
        self.refuse(unknown, json).map(|()| value)
    }

    fn refuse(&self, mut unknown: Vec<FieldPath>, json: &[u8]) -> Result<(), Problem> {
        if unknown.is_empty() {
            return Ok(());
        }
        let sent: Value = serde_json::from_slice(json).unwrap_or_default();
        for resource in self.resources().filter(|resource| has_required_fields(&sent, resource)) {
            unknown.retain(|path| !has_field(resource, path));
        }
        let name = |path: &FieldPath| String::from_iter(path.join(".").chars().take(NAME_CHARS));
        let names = Vec::from_iter(unknown.iter().take(MAX_NAMES).map(name));
        if names.is_empty() {
            return Ok(());
        }
        let problem = Problem::new(ErrorCode::Invalid, format!("unknown fields: {}", names.join(", ")));
        let field = |name: String| FieldProblem { field: name.into(), message: "is not known here".into() };
        Err(problem.with_fields(names.into_iter().map(field).collect()))
    }

    /// The schemas of its own response, of what `GET` returns for its path, and of the items of the list above that.
    fn resources(&self) -> impl Iterator<Item = &'static Value> {
        let path = self.1.as_ref().map_or("", MatchedPath::as_str);
        let response = |path: &str, method: &str| {
            let responses = &DOCUMENT["paths"][path][method]["responses"];
            resolve(
                &responses.get("200").unwrap_or(&responses["201"])["content"]["application/json"]["schema"],
            )
        };
        let list =
            path.rsplit_once('/').filter(|(_, last)| last.starts_with('{')).map_or("", |(list, _)| list);
        let item = &response(list, "get")["properties"]["items"]["items"];
        [response(path, &self.0.as_str().to_lowercase()), response(path, "get"), item].into_iter()
    }
}

/// Reads an object by the rules of [`input`], and returns the fields that a `T` does not have.
pub(crate) fn with_unknown<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<(T, Vec<FieldPath>), D::Error> {
    let mut unknown = Vec::new();
    let mut note = |path: serde_ignored::Path<'_>| unknown.push(names_in(&path));
    let value = input::object(serde_ignored::Deserializer::new(deserializer, &mut note))?;
    Ok((value, unknown))
}

fn names_in(path: &serde_ignored::Path<'_>) -> FieldPath {
    use serde_ignored::Path::{Map, NewtypeStruct, NewtypeVariant, Root, Seq, Some};
    match path {
        Root => Vec::new(),
        Map { parent, key } => [names_in(parent), vec![key.clone()]].concat(),
        Seq { parent, .. } | Some { parent } | NewtypeStruct { parent } | NewtypeVariant { parent } => {
            names_in(parent)
        }
    }
}

/// Refuses the fields of a request to change something whose handler reads no body.
pub(crate) async fn refuse_unread_body(route: &Route, request: Request) -> Result<Request, Problem> {
    #[derive(Deserialize)]
    struct NoFields {}
    if route.has_body
        || route.access.is_transfer
        || route.method.is_safe()
        || !is_json_declared(request.headers())
    {
        return Ok(request);
    }
    let operation = Operation::of(&request);
    let (head, body) = request.into_parts();
    let json = Bytes::from_request(Request::from_parts(head.clone(), body), &()).await.map_err(unreadable)?;
    if !matches!(json.trim_ascii(), b"" | b"null") {
        operation.parse::<NoFields>(&json)?;
    }
    Ok(Request::from_parts(head, json.into()))
}

fn resolve(schema: &'static Value) -> &'static Value {
    let target = schema["$ref"].as_str().and_then(|pointer| DOCUMENT.pointer(pointer.strip_prefix('#')?));
    target.unwrap_or(schema)
}

/// A schema, and those that it consists of by these keywords.
fn parts(schema: &'static Value, keywords: &[&str]) -> Vec<&'static Value> {
    let schema = resolve(schema);
    let inner = keywords.iter().flat_map(|keyword| match &schema[keyword] {
        Value::Array(several) => several.as_slice(),
        Value::Null => &[],
        one => std::slice::from_ref(one),
    });
    inner.flat_map(|part| parts(part, keywords)).chain([schema]).collect()
}

fn has_required_fields(sent: &Value, schema: &'static Value) -> bool {
    let mut required =
        parts(schema, &["allOf"]).into_iter().filter_map(|part| part["required"].as_array()).flatten();
    required.all(|name| name.as_str().is_some_and(|name| sent.get(name).is_some()))
}

fn has_field(schema: &'static Value, path: &[String]) -> bool {
    let Some((name, rest)) = path.split_first() else { return true };
    let parts = parts(schema, &["allOf", "oneOf", "items"]);
    parts.into_iter().filter_map(|part| part["properties"].get(name)).any(|field| has_field(field, rest))
}
