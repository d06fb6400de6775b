//! The documents that describe REST and the socket, without their descriptions.
//!
//! Required fields count differently by direction: a field that the server always sends must stay, while a field that
//! clients must send may become optional, but never the other way round.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::Lines;

/// Who sends the data that a schema describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum By {
    Client,
    Server,
}

/// Schema keywords that limit a value.
const LIMITS: [&str; 10] = [
    "minLength",
    "maxLength",
    "minimum",
    "maximum",
    "exclusiveMinimum",
    "minItems",
    "maxItems",
    "maxProperties",
    "pattern",
    "format",
];

/// Lists the operations of an OpenAPI document and the fields that they use.
pub fn openapi(document: &Value) -> Lines {
    let mut reader = Reader::new(document);
    for (path, item) in entries(&document["paths"]) {
        for (method, operation) in entries(item).filter(|(_, operation)| operation.is_object()) {
            reader.operation(&format!("{} {path}", method.to_uppercase()), operation);
        }
    }
    reader.finish()
}

/// Lists the names in an OpenAPI document from which generators make methods and types.
pub fn openapi_names(document: &Value) -> Lines {
    let mut names: Lines =
        entries(&document["components"]["schemas"]).map(|(name, _)| format!("schema {name}")).collect();
    for (path, item) in entries(&document["paths"]) {
        for (method, operation) in entries(item) {
            names.extend(
                operation["operationId"]
                    .as_str()
                    .map(|name| format!("{} {path} is {name}", method.to_uppercase())),
            );
        }
    }
    names
}

/// Lists the messages of an AsyncAPI document, whose names begin with who sends them: `client.` or `server.`.
pub fn asyncapi(document: &Value) -> Lines {
    let mut reader = Reader::new(document);
    for (name, channel) in entries(&document["channels"]) {
        reader.say(format!("channel {name} at {}", word(&channel["address"])));
        for (place, schema) in entries(&channel["bindings"]["ws"]).filter(|(_, schema)| schema.is_object()) {
            reader.schema(&format!("channel {name} {place}"), schema, By::Client);
        }
        for close in items(&channel["x-close-codes"]) {
            let [code, name, then] = ["code", "name", "come_back"].map(|key| word(&close[key]));
            reader.say(format!("close code {code} {name}, then {then}"));
        }
    }
    for operation in entries(&document["operations"]).map(|(_, operation)| operation) {
        for (asked, answer) in items(&operation["messages"]).flat_map(|asked| {
            items(&operation["reply"]["messages"])
                .map(move |answer| (last(&asked["$ref"]), last(&answer["$ref"])))
        }) {
            reader.say(format!("{asked} is answered {answer}"));
        }
    }
    for (name, message) in entries(&document["components"]["messages"]) {
        let by = if name.starts_with("client.") { By::Client } else { By::Server };
        reader.schema(name, &message["payload"], by);
    }
    reader.finish()
}

/// Collects lines, including those of referenced schemas.
struct Reader<'a> {
    document: &'a Value,
    lines: Lines,
    /// Referenced schemas that are listed already, by name and sender.
    met: BTreeSet<(String, By)>,
}

impl<'a> Reader<'a> {
    fn new(document: &'a Value) -> Self {
        Self { document, lines: Lines::new(), met: BTreeSet::new() }
    }

    fn say(&mut self, line: String) {
        self.lines.insert(line);
    }

    fn operation(&mut self, name: &str, operation: &Value) {
        self.say(name.to_owned());
        for parameter in items(&operation["parameters"]) {
            let what = format!("{} {}", word(&parameter["in"]), word(&parameter["name"]));
            if parameter["required"] == true {
                self.say(format!("{name} needs {what}"));
            }
            self.schema(&format!("{name} {what}"), &parameter["schema"], By::Client);
        }
        let body = &operation["requestBody"];
        if body["required"] == true {
            self.say(format!("{name} needs a body"));
        }
        for (media, content) in entries(&body["content"]) {
            self.schema(&format!("{name} takes {media}"), &content["schema"], By::Client);
        }
        for (status, response) in entries(&operation["responses"]) {
            self.say(format!("{name} answers {status}"));
            for (media, content) in entries(&response["content"]) {
                self.schema(&format!("{name} answers {status} {media}"), &content["schema"], By::Server);
            }
            for (header, _) in entries(&response["headers"]) {
                self.say(format!("{name} answers {status} with {header}"));
            }
        }
        let security = operation.get("security").unwrap_or(&self.document["security"]);
        let ways = items(security)
            .map(|way| entries(way).map(|(scheme, _)| scheme.as_str()).collect::<Vec<_>>().join(" and "));
        for way in ways.collect::<Vec<_>>() {
            let way = if way.is_empty() { "nothing" } else { &way };
            self.say(format!("{name} is open with {way}"));
        }
    }

    fn schema(&mut self, path: &str, schema: &Value, by: By) {
        if let Some(reference) = schema["$ref"].as_str() {
            let name = reference.rsplit('/').next().unwrap_or_default().to_owned();
            self.say(format!("{path}: {name}"));
            if self.met.insert((name.clone(), by)) {
                let target = self.document.pointer(reference.trim_start_matches('#')).unwrap_or(&Value::Null);
                self.schema(&name, target, by);
            }
            return;
        }
        let kind = match &schema["type"] {
            Value::Array(types) => types.iter().map(word).collect::<Vec<_>>().join(" or "),
            one => word(one),
        };
        self.say(format!("{path}: {kind}"));
        if schema["properties"].is_object() {
            // `needs` lines refer to this one.
            self.say(path.to_owned());
        }
        for constant in items(&schema["enum"]).chain(schema.get("const")) {
            self.say(format!("{path} may be {}", word(constant)));
        }
        for limit in LIMITS.into_iter().filter(|&limit| !schema[limit].is_null()) {
            self.say(format!("{path} {limit} {}", word(&schema[limit])));
        }
        for required in items(&schema["required"]) {
            let verb = if by == By::Client { "needs" } else { "always has" };
            self.say(format!("{path} {verb} {}", word(required)));
        }
        for (name, field) in entries(&schema["properties"]) {
            self.schema(&format!("{path}.{name}"), field, by);
        }
        self.schema_if_any(&format!("{path}[]"), &schema["items"], by);
        self.schema_if_any(&format!("{path}[key]"), &schema["propertyNames"], by);
        self.schema_if_any(&format!("{path}[value]"), &schema["additionalProperties"], by);
        for choice in ["oneOf", "anyOf", "allOf"].into_iter().flat_map(|key| items(&schema[key])) {
            self.schema(path, choice, by);
        }
    }

    fn schema_if_any(&mut self, path: &str, schema: &Value, by: By) {
        if schema.is_object() {
            self.schema(path, schema, by);
        }
    }

    fn finish(self) -> Lines {
        self.lines
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn word(value: &Value) -> String {
    match value {
        Value::Null => "anything".to_owned(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

fn last(reference: &Value) -> &str {
    reference.as_str().and_then(|reference| reference.rsplit('/').next()).unwrap_or_default()
}
