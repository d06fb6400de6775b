//! Refuses the fields of a request that would have no effect.
//!
//! A resource can be sent back as it was read. So a request that has all required fields of a resource may have that resource's other
//! fields too, with their present values. The OpenAPI document says which resources a route stands for.

use std::{collections::HashSet, sync::LazyLock};

use axum::{
    Router,
    body::{Body, to_bytes},
    extract::{MatchedPath, Request},
};
use gateway::ClientAddress;
use http::{HeaderValue, Method, Uri, header::AUTHORIZATION};
use protocol::{ErrorCode, input};
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::Value;
use tower::ServiceExt;

use crate::{
    problem::{FieldProblem, Problem},
    routes::{Permission, Route},
};

/// Most fields that an error names.
const MAX_NAMES: usize = 20;
/// Longer names are cut.
const NAME_CHARS: usize = 64;
/// More than any resource has.
const RESOURCE_BYTES: usize = 1024 * 1024;

/// Fields that change when people write, read, join or sign in.
const ACTIVITY: [&str; 5] = ["devices", "mentions", "online", "rooms", "unread"];

/// Made for the first request with an unknown field.
static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| crate::openapi::finish(&crate::all_routes().router.into_openapi()));

/// The names that lead to a field.
type FieldPath = Vec<String>;

/// The names of the fields that some request can set.
static SETTABLE: LazyLock<HashSet<&str>> = LazyLock::new(|| {
    let operations = values(&DOCUMENT["paths"]).flat_map(values);
    let bodies =
        operations.map(|operation| &operation["requestBody"]["content"]["application/json"]["schema"]);
    let properties = bodies
        .flat_map(|body| parts(body, &["allOf", "oneOf"]))
        .filter_map(|part| part["properties"].as_object());
    properties.flat_map(|fields| fields.keys().map(String::as_str)).collect()
});

/// The routes of the API, from which a request's resource is read. Each request has them as an extension.
#[derive(Clone)]
pub(crate) struct Resources(pub(crate) Router);

/// What the check needs from the head of a request.
pub(crate) struct Operation {
    method: Method,
    route: Option<MatchedPath>,
    uri: Uri,
    authorization: Option<HeaderValue>,
    source: Option<(Resources, ClientAddress)>,
}

impl Operation {
    pub(crate) fn of(request: &Request) -> Self {
        let extensions = request.extensions();
        Self {
            method: request.method().clone(),
            route: extensions.get().cloned(),
            uri: request.uri().clone(),
            authorization: request.headers().get(AUTHORIZATION).cloned(),
            source: extensions.get().cloned().zip(extensions.get().copied()),
        }
    }

    /// Reads a JSON object by the rules of [`input`].
    pub(crate) async fn parse<T: DeserializeOwned + Send>(self, json: &[u8]) -> Result<T, Problem> {
        let (value, unknown) = {
            let mut reader = serde_json::Deserializer::from_slice(json);
            let read = with_unknown(&mut reader).and_then(|read| reader.end().map(|()| read));
            read.map_err(|error| Problem::new(ErrorCode::Invalid, error.to_string()))?
        };
        if !unknown.is_empty() {
            Box::pin(self.check(unknown, json)).await?;
        }
        Ok(value)
    }

    async fn check(self, unknown: Vec<FieldPath>, json: &[u8]) -> Result<(), Problem> {
        let sent: Value = serde_json::from_slice(json).unwrap_or_default();
        let resources =
            Vec::from_iter(self.resources().filter(|resource| has_required_fields(&sent, resource)));
        let (mut read_only, unknown): (Vec<_>, Vec<_>) =
            unknown.into_iter().partition(|path| resources.iter().any(|resource| has_field(resource, path)));
        refuse("unknown fields", "is not known here", &unknown)?;
        if let Some(present) = self.read_resource().await {
            read_only.retain(|path| is_changed(path, &sent, &present));
            refuse("fields that this request can't change", "differs from its present value", &read_only)?;
        }
        Ok(())
    }

    /// What `GET` returns to the same caller; `None` if it fails.
    async fn read_resource(self) -> Option<Value> {
        let (Resources(routes), address) = self.source?;
        let request =
            Request::get(self.uri.path()).header(AUTHORIZATION, self.authorization?).extension(address);
        let Ok(response) = routes.oneshot(request.body(Body::empty()).ok()?).await;
        let body = response.status().is_success().then(|| response.into_body())?;
        serde_json::from_slice(&to_bytes(body, RESOURCE_BYTES).await.ok()?)
            .ok()
            .filter(|read: &Value| read.get("items").is_none())
    }

    /// The schemas of its own response, of what `GET` returns for its path, and of the items of the list above that.
    fn resources(&self) -> impl Iterator<Item = &'static Value> {
        let path = self.route.as_ref().map_or("", MatchedPath::as_str);
        let response = |path: &str, method: &str| {
            let responses = &DOCUMENT["paths"][path][method]["responses"];
            resolve(
                &responses.get("200").unwrap_or(&responses["201"])["content"]["application/json"]["schema"],
            )
        };
        let list =
            path.rsplit_once('/').filter(|(_, last)| last.starts_with('{')).map_or("", |(list, _)| list);
        let item = &response(list, "get")["properties"]["items"]["items"];
        [response(path, &self.method.as_str().to_lowercase()), response(path, "get"), item].into_iter()
    }
}

fn refuse(summary: &str, message: &'static str, fields: &[FieldPath]) -> Result<(), Problem> {
    let name = |path: &FieldPath| String::from_iter(path.join(".").chars().take(NAME_CHARS));
    let names = Vec::from_iter(fields.iter().take(MAX_NAMES).map(name));
    if names.is_empty() {
        return Ok(());
    }
    let problem = Problem::new(ErrorCode::Invalid, format!("{summary}: {}", names.join(", ")));
    Err(problem.with_fields(
        names.into_iter().map(|name| FieldProblem { field: name.into(), message: message.into() }).collect(),
    ))
}

/// Whether the caller has changed a field. The server itself advances counters and times, which no request can set, fields such
/// as `last` and `last_error`, and those of [`ACTIVITY`].
fn is_changed(path: &FieldPath, sent: &Value, present: &Value) -> bool {
    let [sent, present] =
        [sent, present].map(|resource| path.iter().fold(resource, |inner, name| &inner[name]));
    let name = path.last().map_or("", String::as_str);
    let advances = (sent.is_number() || present.is_number()) && !SETTABLE.contains(name)
        || name.starts_with("last")
        || ACTIVITY.contains(&name);
    sent != present && !advances
}

/// Refuses the unknown parameters in the query of a request that changes something. The URLs of webhooks may have those of other products.
pub(crate) fn refuse_unknown_parameters(route: &Route, uri: &Uri) -> Result<(), Problem> {
    let is_checked =
        !route.method.is_safe() && !matches!(route.access.permission, Permission::Anyone | Permission::Proof);
    let Some(query) = uri.query().filter(|_| is_checked) else { return Ok(()) };
    let known = DOCUMENT["paths"][&route.path][route.method.as_str().to_lowercase()]["parameters"].as_array();
    let is_known =
        |name: &str| known.into_iter().flatten().any(|known| known["in"] == "query" && known["name"] == name);
    let names = query
        .split('&')
        .filter_map(|pair| pair.split('=').next())
        .filter(|name| !name.is_empty() && !is_known(name));
    refuse(
        "unknown parameters",
        "is not known here",
        &Vec::from_iter(names.map(|name| vec![name.to_owned()])),
    )
}

fn values(object: &'static Value) -> impl Iterator<Item = &'static Value> {
    object.as_object().into_iter().flat_map(|fields| fields.values())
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
