//! Turns what the routes say about themselves into an OpenAPI document that validators and code generators accept.

use serde_json::{Map, Value, json};
use utoipa::openapi::OpenApi;

/// What precedes the name of a schema in a reference.
const SCHEMAS: &str = "#/components/schemas/";
/// The schema that utoipa makes of aliases such as `Seq` and `Millis`.
const NUMBER: &str = "u64";
/// Prefixes that utoipa gives the names of generic lists, and the suffixes that they get instead.
const LISTS: [(&str, &str); 2] = [("Items_", "Page"), ("All_", "List")];
/// Schemas that allow other fields. Some generators allow none unless the schema says so.
const OPEN: [&str; 3] = ["EntryRequestBody", "EntryBody", "MessageBody"];

/// The document as it is served.
pub(crate) fn finish(api: &OpenApi) -> Value {
    let mut document = json!(api);
    let Value::Object(derived) = document["components"]["schemas"].take() else { return document };
    let number = derived.get(NUMBER).cloned().unwrap_or_default();
    let named = derived.into_iter().filter(|(name, _)| name != NUMBER);
    let mut schemas: Map<String, Value> = named.map(|(name, schema)| finish_schema(name, schema)).collect();
    complete_bodies(&mut schemas);
    document["webhooks"] = webhooks();
    document["components"]["schemas"] = Value::Object(schemas.clone());
    rewrite_references(&mut document, &number);
    for operation in values(&mut document["paths"]).flat_map(values) {
        finish_operation(operation, &schemas);
    }
    document
}

fn values(object: &mut Value) -> impl Iterator<Item = &mut Value> {
    object.as_object_mut().into_iter().flat_map(Map::values_mut)
}

fn reference(name: &str) -> Value {
    json!({ "$ref": format!("{SCHEMAS}{name}") })
}

/// The name of the schema that this one refers to.
fn target(schema: &Value) -> Option<&str> {
    schema["$ref"].as_str()?.strip_prefix(SCHEMAS)
}

/// For a generic list such as `Items_Room`: the name of its items, and its own name in the document, `RoomPage`.
fn list_names(derived: &str) -> Option<(&str, String)> {
    LISTS.into_iter().find_map(|(prefix, suffix)| {
        derived.strip_prefix(prefix).map(|item| (item, format!("{item}{suffix}")))
    })
}

fn finish_schema(name: String, mut schema: Value) -> (String, Value) {
    if let Some((item, list)) = list_names(&name) {
        // With a copy of the item's schema, a generator would make another type for each list.
        schema["properties"]["items"]["items"] = reference(item);
        return (list, schema);
    }
    if OPEN.contains(&name.as_str()) {
        schema["additionalProperties"] = json!(true);
    }
    (name, schema)
}

/// A stored message has the fields of a new one, too. `EntryBody` names them all, without types.
fn complete_bodies(schemas: &mut Map<String, Value>) {
    let of = |name: &str| schemas.get(name).and_then(|schema| schema["properties"].as_object()).cloned();
    let typed: Map<String, Value> =
        ["EntryRequestBody", "MessageBody"].into_iter().filter_map(of).flatten().collect();
    let untyped = typed.iter().map(|(name, field)| {
        let description = field.get("description").unwrap_or(&field["oneOf"][0]["description"]);
        (name.clone(), json!({ "description": description }))
    });
    for (name, fields) in [("EntryBody", untyped.collect()), ("MessageBody", typed.clone())] {
        schemas.entry(name).and_modify(|schema| schema["properties"] = Value::Object(fields));
    }
}

/// The requests that the server sends to a backend.
fn webhooks() -> Value {
    let headers = [
        ("webhook-id", "The same in each attempt."),
        ("webhook-timestamp", "The time of this attempt, in seconds since 1970."),
        ("webhook-signature", "The signature, as Standard Webhooks defines it. Check it before you use the request."),
    ]
    .map(|(name, description)| {
        json!({ "name": name, "in": "header", "required": true, "description": description, "schema": { "type": "string" } })
    });
    let content = |schema| json!({ "application/json": { "schema": reference(schema) } });
    let post = |id: &str, summary: &str, schema, response: Value| {
        json!({ "post": {
            "operationId": id, "summary": summary, "tags": ["backends"], "security": [], "parameters": headers,
            "requestBody": { "required": true, "content": content(schema) }, "responses": { "200": response },
        } })
    };
    json!({
        "message_hook": post(
            "check_message",
            "Check a user's message before it is stored. The request may come several times.",
            "HookMessage",
            json!({ "description": "Your decision. Any status of success counts.", "content": content("HookVerdict") }),
        ),
        "feed": post(
            "receive_events",
            "Receive the events of all your rooms. The request is repeated until it succeeds.",
            "BackendFeed",
            json!({ "description": "You have handled the events. Any status of success counts." }),
        ),
    })
}

/// Gives references to lists their new names, and replaces references to [`NUMBER`] by `number`.
fn rewrite_references(value: &mut Value, number: &Value) {
    if let Some((_, list)) = target(value).and_then(list_names) {
        value["$ref"] = json!(format!("{SCHEMAS}{list}"));
    }
    let is_optional = value["oneOf"][1]["type"] == "null";
    let inner = if is_optional { &value["oneOf"][0] } else { &*value };
    if target(inner) == Some(NUMBER) {
        let mut replacement = number.clone();
        if is_optional {
            replacement["type"] = json!(["integer", "null"]);
        }
        if let Some(description) = inner.get("description").or(value.get("description")) {
            replacement["description"] = description.clone();
        }
        *value = replacement;
    }
    match value {
        Value::Object(fields) => fields.values_mut().for_each(|field| rewrite_references(field, number)),
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite_references(item, number)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

fn finish_operation(operation: &mut Value, schemas: &Map<String, Value>) {
    // A body that may be left out is not `required`. As a choice between an object and null, it would get a type of its own.
    if let Some(body) = operation.pointer_mut("/requestBody/content/application~1json/schema")
        && body["oneOf"][1]["type"] == "null"
    {
        *body = body["oneOf"][0].take();
    }
    for response in values(&mut operation["responses"]) {
        if response["description"].as_str().is_none_or(str::is_empty) {
            let body = target(&response["content"]["application/json"]["schema"]);
            let description = body.and_then(|name| schemas.get(name)?.get("description")).cloned();
            response["description"] = description.unwrap_or_else(|| json!("Done."));
        }
    }
    operation["responses"]["default"] = json!({
        "description": "An error; `code` says which",
        "content": { "application/problem+json": { "schema": reference("Problem") } },
    });
}
