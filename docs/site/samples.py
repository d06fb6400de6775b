"""Makes up the values of the REST reference's examples. Their structure comes from the schemas."""

from dataclasses import dataclass
from typing import Any

Json = dict[str, Any]

ID = "0194f3a27c5e7b1d8a46c09e5d3f21b7"
TIME_MS = 1_800_000_000_000
# Values by the name of a field, or by the last word of that name. Other strings are shown as a placeholder.
STRINGS = {
    **dict.fromkeys(["id", "ids", "room", "rooms", "user", "users", "from", "bot", "by", "file", "files", "writer", "lease", "device"], ID),
    **dict.fromkeys(["url", "uri", "endpoint"], "https://app.example/chat"),
    **dict.fromkeys(["email", "recipient", "recipients"], "ada@example.com"),
    "display_name": "Ada",
    "emoji": "👍",
    "kind": "message",
    "name": "ada",
    "password": "correct horse battery",
    "q": "hello",
    "seqs": "3,4",
    "text": "Hello",
    "topic": "News for everybody",
    "Tus-Resumable": "1.0.0",
}
NUMBERS = {"at": TIME_MS, "until": TIME_MS, "s": 3600, "ms": 1000, "bytes": 2048, "seq": 3, "head": 3, "Upload-Offset": 0}
# Examples include these fields even if they are optional.
USUAL = {"body", "display_name", "refresh_token", "text", "topic"}
# Request bodies by operation, where the schema alone gives no useful example.
REQUESTS: dict[str, Json] = {
    **{name: {"text": "Hello"} for name in ["answer_command", "post_slack_message", "post_to_hook"]},
    **{name: {} for name in ["create_device_code", "join_room"]},
    "create_api_key": {"display_name": "Shop", "password": STRINGS["password"]},
    "create_bot": {"name": "helper", "display_name": "Helper"},
    "create_command": {"name": "deploy", "url": "https://app.example/deploy"},
    "create_hook": {"name": "Alerts"},
    "create_scheduled": {"type": "message", "room": ID, "at": TIME_MS, "body": {"text": "Hello"}},
    "hand_over_account": {"to": ID, "password": STRINGS["password"]},
    "provider_logout": {"logout_token": "LOGOUT_TOKEN"},
    "put_backend_room": {"name": "Order 1042"},
    "put_backend_user": {"name": "Ada"},
    "report_message": {"reason": "Spam"},
    "send_test_mail": {"to": STRINGS["email"]},
    "set_server_role": {"administrator": True, "password": STRINGS["password"]},
    "transfer_room": {"user": ID, "password": STRINGS["password"]},
    "update_scheduled": {"at": TIME_MS},
}


def referenced(schema: Json) -> str:
    """The name of the schema that this one refers to, or an empty string."""
    return str(schema.get("$ref", "")).rpartition("/")[2]


def alternatives(schema: Json) -> list[Json]:
    """The choices of a `oneOf` or of a list of types."""
    if isinstance(schema.get("type"), list):
        return [schema | {"type": name} for name in schema["type"]]
    return list(schema.get("oneOf", []))


@dataclass
class Samples:
    schemas: Json

    def resolved(self, schema: Json) -> Json:
        return dict(self.schemas.get(referenced(schema), schema))

    def request(self, operation: str, schema: Json) -> Any:
        if operation not in REQUESTS:
            return self.of(schema)
        body, schema = REQUESTS[operation], self.resolved(schema)
        if not set(schema.get("required", [])) <= set(body) <= set(schema.get("properties", body)):
            raise ValueError(f"the example of {operation} no longer has the fields of its schema")
        return body

    def of(self, schema: Json, field: str = "", within: tuple[str, ...] = ()) -> Any:
        """A value for a field. `within` has the names of the enclosing schemas, which ends recursion."""
        if name := referenced(schema):
            return {} if name in within else self.of(self.schemas[name], field, (*within, name))
        if "example" in schema:
            return schema["example"]
        if "enum" in schema:
            return schema["enum"][0]
        if "allOf" in schema:
            return {key: value for part in schema["allOf"] for key, value in self.of(part, field, within).items()}
        if options := [option for option in alternatives(schema) if option.get("type") != "null"]:
            return self.of(options[0], field, within)
        last_word = field.rpartition("_")[2]
        match schema.get("type"):
            case "string" if field == "name" and within and "Room" in within[-1]:
                return "general"
            case "string":
                return STRINGS.get(field) or STRINGS.get(last_word) or field.upper()
            case "integer" | "number":
                return NUMBERS.get(last_word, 1)
            case "boolean":
                return False
            case "array":
                return [self.of(schema.get("items") or {}, field, within)]
        fields = schema.get("properties", {})
        shown = [*schema.get("required", []), *(name for name in fields if name in USUAL)]
        return {name: self.of(fields[name], name, within) for name in shown or list(fields)[:1]}
