//! How requests are read, tried on every operation of the OpenAPI document: arrays, `null` and empty values.

use http::Method;
use operations::Principal;
use serde_json::{Value, json};

use crate::support::rest::{RestServer, SignedInUser, TestResponse, server};

/// A server with an administrator who owns a room and a bot.
struct Fixture {
    server: RestServer,
    api: Value,
    room: String,
    bot: String,
    /// The API key of a backend.
    key: String,
}

impl Fixture {
    async fn new() -> Self {
        let server = server().await;
        let ann = server.sign_up("ann").await;
        server.operations.administrators.appoint(Principal::Operator, ann.id).await.unwrap();
        let room = server.create_room(&ann, json!({ "name": "Birds", "visibility": "public" })).await;
        let bot = server.post("/v1/bots").by(&ann).json(json!({ "name": "robin" })).send().await;
        let bot = bot.expect(201).json()["id"].as_str().unwrap().to_owned();
        let api = server.get("/v1/openapi.json").send().await.expect(200).json();
        let key = server.backend("shop").await.key;
        Self { server, bot, api, room: room.to_string(), key }
    }

    /// Each operation with its method, and its path with values for the parameters.
    fn operations(&self) -> Vec<(Method, String, &Value)> {
        let mut operations = Vec::new();
        for (path, item) in entries(&self.api["paths"]) {
            let value = |part| match part {
                "{room}" => self.room.as_str(),
                "{bot}" => self.bot.as_str(),
                "{seq}" => "1",
                _ if str::starts_with(part, '{') => ID,
                _ => part,
            };
            let path = path.split('/').map(value).collect::<Vec<_>>().join("/");
            for (method, operation) in entries(item) {
                operations.push((method.to_uppercase().parse().unwrap(), path.clone(), operation));
            }
        }
        operations
    }

    /// The operations that take JSON, with the schema of their body.
    fn bodies(&self) -> Vec<(Method, String, &Value)> {
        let mut bodies = self.operations();
        // Those that answer in plain words take Slack's or GitHub's format, by the rules of these.
        bodies.retain(|(_, _, operation)| operation["responses"]["200"]["content"]["text/plain"].is_null());
        for (_, _, operation) in &mut bodies {
            *operation = &operation["requestBody"]["content"]["application/json"]["schema"];
        }
        bodies.retain(|(_, _, schema)| schema.is_object());
        assert!(bodies.len() >= 30, "only {} operations take JSON", bodies.len());
        bodies
    }

    /// The schema behind a reference or a choice with null.
    fn resolve<'a>(&'a self, schema: &'a Value) -> &'a Value {
        match (schema["$ref"].as_str(), schema["oneOf"].get(0)) {
            (Some(reference), _) => self.api.pointer(&reference[1..]).unwrap(),
            (None, Some(first)) => self.resolve(first),
            (None, None) => schema,
        }
    }

    /// A value of the schema, with only the required fields.
    fn example(&self, schema: &Value) -> Value {
        let schema = self.resolve(schema);
        if let Some(example) = schema.get("example").or(schema["enum"].get(0)) {
            return example.clone();
        }
        match kind(schema) {
            "object" => entries(&schema["properties"])
                .filter(|(name, _)| is_required(schema, name))
                .map(|(name, field)| (name.clone(), self.example(field)))
                .collect(),
            "array" => json!([]),
            "string" => json!(ID),
            "integer" => json!(1),
            "boolean" => json!(true),
            other => panic!("no example for {other}"),
        }
    }

    /// Values of the schema that have `array` in the place of one object.
    fn with_array(&self, schema: &Value, array: &Value) -> Vec<Value> {
        let schema = self.resolve(schema);
        let mut values = Vec::new();
        if kind(schema) == "array" {
            values.extend(self.with_array(&schema["items"], array).into_iter().map(|item| json!([item])));
        }
        if kind(schema) == "object" {
            values.push(array.clone());
        }
        // The body of a message may hold anything.
        for (name, field) in entries(&schema["properties"]).filter(|_| schema["additionalProperties"] != true)
        {
            for inner in self.with_array(field, array) {
                let mut value = self.example(schema);
                value[name] = inner;
                values.push(value);
            }
        }
        values
    }

    async fn send(&self, user: &SignedInUser, method: &Method, path: &str, body: &Value) -> TestResponse {
        let token = if path.starts_with("/v1/backend/") { &self.key } else { &user.token };
        self.server.request(method.clone(), path).token(token).json(body.clone()).send().await
    }
}

/// Fits as an id, a name and a password.
const ID: &str = "0123456789abcdef0123456789abcdef";

fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn kind(schema: &Value) -> &str {
    schema["type"].as_str().or(schema["type"][0].as_str()).unwrap_or_default()
}

fn is_required(schema: &Value, field: &str) -> bool {
    schema["required"].as_array().is_some_and(|required| required.contains(&json!(field)))
}

/// Why the request is invalid, if it is.
fn complaint(response: TestResponse) -> Option<String> {
    assert!(!response.status.is_server_error(), "{}", response.text);
    (response.status == 400).then_some(response.text)
}

#[tokio::test]
async fn an_array_is_no_object_in_any_place_of_any_request() {
    let fixture = Fixture::new().await;
    let ann = fixture.server.sign_in("ann").await;
    for (method, path, schema) in fixture.bodies() {
        for array in [json!([]), json!([null]), json!([ID, ID])] {
            for body in fixture.with_array(schema, &array) {
                let complaint = complaint(fixture.send(&ann, &method, &path, &body).await);
                assert!(complaint.is_some_and(|text| text.contains("an object")), "{method} {path} {body}");
            }
        }
    }
}

#[tokio::test]
async fn null_and_empty_values_are_absent_in_every_optional_field() {
    let fixture = Fixture::new().await;
    for (method, path, schema) in fixture.bodies() {
        // One of the operations signs out.
        let ann = fixture.server.sign_in("ann").await;
        let (schema, least) = (fixture.resolve(schema), fixture.example(schema));
        let expected = complaint(fixture.send(&ann, &method, &path, &least).await);
        for (name, field) in entries(&schema["properties"]).filter(|(name, _)| !is_required(schema, name)) {
            let empty = match kind(fixture.resolve(field)) {
                "object" => json!({}),
                "array" => json!([]),
                _ => json!(""),
            };
            for value in [Value::Null, empty] {
                let mut body = least.clone();
                body[name] = value;
                // Wrong passwords are counted for each device.
                let ann = fixture.server.sign_in("ann").await;
                let complaint = complaint(fixture.send(&ann, &method, &path, &body).await);
                assert_eq!(complaint, expected, "{method} {path} {body}");
            }
        }
    }
}

#[tokio::test]
async fn an_optional_body_may_be_null() {
    let fixture = Fixture::new().await;
    let is_optional = |body: &Value| body.is_object() && body["required"] != true;
    let mut operations = fixture.operations();
    operations.retain(|(_, _, operation)| is_optional(&operation["requestBody"]));
    assert!(!operations.is_empty());
    for (method, path, _) in operations {
        let ann = fixture.server.sign_in("ann").await;
        let expected = complaint(fixture.send(&ann, &method, &path, &json!({})).await);
        assert_eq!(complaint(fixture.send(&ann, &method, &path, &Value::Null).await), expected, "{path}");
    }
}

#[tokio::test]
async fn an_empty_query_parameter_is_absent() {
    let fixture = Fixture::new().await;
    let ann = fixture.server.sign_in("ann").await;
    let mut tried = 0;
    for (method, path, operation) in fixture.operations() {
        let parameters = operation["parameters"].as_array().into_iter().flatten();
        let (required, optional): (Vec<_>, Vec<_>) =
            parameters.filter(|one| one["in"] == "query").partition(|one| one["required"] == true);
        let least: String =
            required.iter().map(|one| format!("&{}=1", one["name"].as_str().unwrap())).collect();
        let ask = async |more: &str| {
            let request = fixture.server.request(method.clone(), &format!("{path}?{least}{more}"));
            request.by(&ann).send().await.text
        };
        for name in optional.iter().map(|one| one["name"].as_str().unwrap()) {
            let is_empty_list = path == "/v1/me/rooms" && name == "ids";
            assert_eq!(ask(&format!("&{name}=")).await != ask("").await, is_empty_list, "{path} {name}");
            tried += 1;
        }
    }
    assert!(tried >= 30, "only {tried} parameters");
    let none = fixture.server.get(&format!("/v1/rooms/{}/messages?seqs=", fixture.room)).by(&ann);
    assert_eq!(none.send().await.expect(200).json(), json!({ "items": [] }));
}

#[tokio::test]
async fn an_empty_text_still_removes_a_topic_and_a_body_stays_as_it_was_sent() {
    let fixture = Fixture::new().await;
    let ann = fixture.server.sign_in("ann").await;
    let path = format!("/v1/rooms/{}", fixture.room);
    for (sent, topic) in [(json!("Rooks"), Some("Rooks")), (Value::Null, Some("Rooks")), (json!(""), None)] {
        let change = json!({ "name": "", "topic": sent });
        let room = fixture.send(&ann, &Method::PATCH, &path, &change).await.expect(200).json();
        assert_eq!((&room["name"], &room["topic"]), (&json!("Birds"), &json!(topic)));
    }
    let path = format!("{path}/entries");
    let body = json!({ "text": "Hello", "mentions": null, "emoji": "", "files": [], "own": [{ "a": null }] });
    let entry = json!({ "kind": "message", "body": body, "target": null, "writer": "", "n": null });
    fixture.send(&ann, &Method::POST, &path, &entry).await.expect(201);
    let page = fixture.server.get(&format!("{path}?limit=1")).by(&ann).send().await.expect(200).json();
    assert_eq!(page["entries"][0]["body"], body);
}

#[tokio::test]
async fn json_may_begin_with_a_byte_order_mark() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let request = server.post("/v1/rooms").by(&ann).header("content-type", "application/json");
    let room = request.raw("\u{feff}{\"name\":\"Größe\",\"visibility\":\"public\"}").send().await;
    assert_eq!(room.expect(201).json()["name"], "Größe");
}

#[tokio::test]
async fn a_resource_is_sent_back_with_changes_that_take_effect_or_are_refused() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let bob = server.new_member(&ann, room, "bob").await;
    let (of_ann, of_room) = (format!("/v1/admin/users/{}", ann.id), format!("/v1/rooms/{room}"));
    for (by, method, path, field, value) in [
        (&boss, Method::PATCH, of_ann.as_str(), "state", json!("disabled")),
        (&ann, Method::PATCH, &of_room, "encrypted", json!(true)),
        (&ann, Method::PUT, "/v1/me/notifications", "paused_until", json!(1)),
    ] {
        let mut read = server.get(path).by(by).send().await.expect(200).json();
        server.send_message(&bob, room, "Meanwhile").await;
        server.sign_in("ann").await;
        let send = |resource| server.request(method.clone(), path).by(by).json(resource).send();
        let unchanged = send(read.clone()).await;
        assert!(unchanged.status.is_success(), "{path}: {}", unchanged.text);
        read[field] = value;
        assert_eq!(send(read).await.refused("invalid").fields(), [field]);
    }
    let refused = server.post(&format!("{of_room}/invites?max_uses=1")).by(&ann).send().await;
    assert_eq!(refused.refused("invalid").fields(), ["max_uses"]);
}
