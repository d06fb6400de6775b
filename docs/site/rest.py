"""Writes the REST reference from the OpenAPI document: a page for each tag, and a page with the schemas."""

import json
import re
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlencode

from references import NOTICE, page, prose, table
from samples import UNQUOTED, Json, Samples, alternatives, path_value, referenced

OVERVIEW = "docs/reference/rest.md"
FOLDER = OVERVIEW.removesuffix(".md")
# For each security scheme: what a request needs, and the option with which curl sends that.
CREDENTIALS = {
    "access_token": ("access token", '-H "Authorization: Bearer $TOKEN"'),
    "api_key": ("API key of a backend", '-H "Authorization: Bearer $API_KEY"'),
    "refresh_cookie": ("refresh cookie", ""),  # Only browsers have it. The examples send the token in the body.
    "": ("none", ""),
}
CONSTRAINTS = {
    "default": "Default",
    "minimum": "Minimum",
    "maximum": "Maximum",
    "minLength": "Minimum length",
    "maxLength": "Maximum length",
    "maxItems": "Maximum items",
    "pattern": "Pattern",
}
INTRODUCTION = """\
Most requests need the header `Authorization: Bearer TOKEN`, with a user's [access token](../build/protocol.md#sign-in-and-refresh-tokens),
a [bot's token](../build/integrations.md#bots) or a [backend's API key](../build/embedding.md#keys-and-scopes). An error has the media type
`application/problem+json` and one of the [error codes](protocol.md#error-codes). Every server publishes its OpenAPI document at
`/v1/openapi.json`."""
EXAMPLES = """\
The example requests are shell commands, which leave out most optional fields. Set their variables before you run them. Names such as `ada`,
`shop` and `order-1042` are samples, and so are the values in the example responses.

| variable | value |
| --- | --- |
| `$SERVER` | The server's URL, such as `http://127.0.0.1:8080`. |
| `$TOKEN`, `$API_KEY` | Your access token, or your backend's API key. |
| `$PASSWORD` | Your own password. |
| `$ROOM`, `$USER_ID`, `$SEQ` | The ids of a room and of another user, and the sequence number of a message in that room. |
| `$FILE` | The path of a file to upload. |
| `$LINK_TOKEN` | The last part of the link that the operation is about. |
| `$RECEIVER_URL` | The URL of your program that receives a webhook or command. |
| others | The value that the table of parameters or fields describes, usually from an earlier response. |"""


def type_name(schema: Json) -> str:
    if name := referenced(schema):
        return f"[{name}](schemas.md#{name.lower()})"
    if "enum" in schema:
        return " or ".join(f"`{json.dumps(value)}`" for value in schema["enum"])
    if "allOf" in schema:
        return " and ".join(map(type_name, schema["allOf"]))
    if options := alternatives(schema):
        return " or ".join(dict.fromkeys(map(type_name, options)))
    if schema.get("type") == "array" and schema.get("items"):
        return f"array of {type_name(schema['items'])}"
    if schema.get("type") == "object" and isinstance(schema.get("additionalProperties"), dict):
        return f"map of {type_name(schema['additionalProperties'])}"
    return str(schema.get("type", "any"))


def described(schema: Json) -> str:
    """The description and the constraints. The description of an optional reference is inside its `oneOf`."""
    text = next((one["description"] for one in (schema, *alternatives(schema)) if "description" in one), "")
    # No number of the API is negative.
    keys = (key for key in CONSTRAINTS if key in schema and (key, schema[key]) != ("minimum", 0))
    return prose(" ".join([text, *(f"{CONSTRAINTS[key]}: `{json.dumps(schema[key])}`." for key in keys)]))


def row(name: str, is_required: bool, schema: Json) -> list[str]:
    return [f"`{name}`" + (" *required*" if is_required else ""), type_name(schema), described(schema)]


def first_sentence(text: str) -> str:
    return prose(text).partition(". ")[0].removesuffix(".")


def indented(value: Any) -> str:
    return json.dumps(value, indent=2, ensure_ascii=False)


def credentials(operation: Json) -> list[tuple[str, str]]:
    return [CREDENTIALS[next(iter(option), "")] for option in operation["security"] or [{}]]


def quoted(text: str) -> str:
    return f'"{text}"' if "$" in text else f"'{text}'"


def json_option(value: Any) -> str:
    """A body with variables is a here-document, which needs no escapes."""
    text = json.dumps(value, ensure_ascii=False)
    for variable in UNQUOTED:
        text = text.replace(f'"{variable}"', variable)
    return f"-d @- <<EOF\n{text}\nEOF" if "$" in text else f"-d '{text}'"


class Api:
    def __init__(self, document: Json) -> None:
        self.document = document
        self.schemas: Json = document["components"]["schemas"]
        self.samples = Samples(self.schemas)
        self.request_samples = Samples(self.schemas, for_requests=True)
        self.tags = {tag["name"]: f"{tag['description']}." for tag in document["tags"]}
        self.operations: dict[str, list[Json]] = {tag: [] for tag in self.tags}
        for path, methods in document["paths"].items():
            for method, operation in methods.items():
                route = {"method": method.upper(), "path": path, "security": document["security"], "parameters": []}
                self.operations[operation["tags"][0]].append(route | operation)

    def field_rows(self, schema: Json, prefix: str = "") -> Iterator[list[str]]:
        """The fields of an object, including those of nested objects that have no name of their own."""
        for part in schema.get("allOf", []):
            yield from self.field_rows(self.samples.resolved(part), prefix)
        required = schema.get("required", [])
        for name, field in sorted(schema.get("properties", {}).items(), key=lambda item: item[0] not in required):
            yield row(prefix + name, name in required, field)
            yield from self.field_rows(field, f"{prefix}{name}.")
            yield from self.field_rows(field.get("items") or {}, f"{prefix}{name}[].")

    def fields(self, schema: Json) -> Iterator[str]:
        yield table(["field", "type", "description"], list(self.field_rows(schema)))
        for part in (schema, *map(self.samples.resolved, schema.get("allOf", []))):
            for number, option in enumerate(part.get("oneOf", []), 1):
                yield f"Variant {number}: {type_name(option)}. {described(option)}"
                yield from self.fields(option)

    def curl(self, operation: Json) -> str:
        """The example request, as a shell command. `rest_examples.py` runs it."""
        path, query, options = operation["path"], {}, [credentials(operation)[0][1]]
        for parameter in operation["parameters"]:
            name = parameter["name"]
            value = self.request_samples.of(parameter["schema"], name)
            if parameter["in"] == "path":
                path = path.replace(f"{{{name}}}", path_value(operation["path"], name))
            elif parameter.get("required") and parameter["in"] == "query":
                query[name] = value
            elif parameter.get("required"):
                options.append(f"-H {quoted(f'{name}: {value}')}")
        if content := operation.get("requestBody", {}).get("content"):
            media_type, body = next(iter(content.items()))
            value = self.request_samples.request(operation["operationId"], body.get("schema", {}))
            options.append(f"-H 'Content-Type: {media_type}'")
            if media_type.endswith("json"):
                options.append(json_option(value))
            elif media_type.endswith("urlencoded"):
                options.append(f"-d {quoted(urlencode(value, safe='$'))}")
            else:
                options.append('--data-binary "@$FILE"')
        method = {"GET": "", "HEAD": "--head "}.get(operation["method"], f"-X {operation['method']} ")
        url = f"$SERVER{path}?{urlencode(query, safe='$')}".removesuffix("?")
        return " \\\n  ".join([f'curl {method}"{url}"', *filter(None, options)])

    def operation(self, operation: Json) -> Iterator[str]:
        anchor = operation["operationId"]
        title = re.sub(r"\b(api|totp|sso)\b", lambda word: word[0].upper(), anchor.replace("_", " ").capitalize())
        # With the route in the heading, a search for the route finds it.
        yield f"## {title} `{operation['method']} {operation['path']}` {{#{anchor} .operation data-toc-label='{title}'}}"
        yield prose(operation["summary"])
        yield operation.get("description", "")
        yield f"Authentication: {' or '.join(name for name, _ in credentials(operation))}. Operation id: `{anchor}`."
        parameters = [[*row(one["name"], one.get("required", False), one["schema"] | one), one["in"]] for one in operation["parameters"]]
        yield table(["parameter", "type", "description", "in"], parameters)
        request = operation.get("requestBody", {})
        for media_type, body in request.get("content", {}).items():
            yield f"The {'' if request.get('required') else 'optional '}request body is `{media_type}`. {described(request)}"
            yield from self.fields(self.samples.resolved(body.get("schema", {})))
        yield f'```sh title="Example request"\n{self.curl(operation)}\n```'
        yield from self.responses(operation["responses"])

    def responses(self, responses: Json) -> Iterator[str]:
        rows, successes = [], []
        for status, response in responses.items():
            content = response.get("content", {})
            bodies = (type_name(body.get("schema", {})) if kind.endswith("json") else f"`{kind}`" for kind, body in content.items())
            headers = (f" Header `{name}`. {described(header)}" for name, header in response.get("headers", {}).items())
            rows.append([status.replace("default", "other"), ", ".join(bodies), described(response) + "".join(headers)])
            if status.startswith("2") and "application/json" in content:
                successes.append(content["application/json"].get("schema", {}))
        yield table(["status", "body", "description"], rows)
        if successes and (value := self.samples.of(successes[0])):
            yield f'```json title="Example response"\n{indented(value)}\n```'

    def summary(self) -> str:
        """The page in the repository: a list of all operations."""
        blocks = ["This page lists the operations. The site that `make docs` builds adds their parameters, fields and examples."]
        for tag, operations in self.operations.items():
            rows = [[f"`{one['method']} {one['path']}`", first_sentence(one["summary"])] for one in operations]
            blocks += [f"## {tag.capitalize()}", self.tags[tag], table(["request", "purpose"], rows)]
        return page("# REST API", NOTICE.format("the server's OpenAPI document"), INTRODUCTION, *blocks)

    def pages(self) -> dict[str, str]:
        """The pages of the site, by source."""
        groups = [[f"[{tag.capitalize()}](rest/{tag}.md)", text] for tag, text in self.tags.items()]
        overview = page(
            "# REST API",
            f'{INTRODUCTION} You can also <a href="openapi.json">download it here</a>.',
            EXAMPLES,
            table(["page", "contents"], [*groups, ["[Schemas](rest/schemas.md)", "The fields of all objects."]]),
        )
        schemas = []
        for name, schema in self.schemas.items():
            schemas += [f"## {name}", described(schema), page(*self.fields(schema)).strip() or f"Type: {type_name(schema)}."]
        pages = {OVERVIEW: overview, f"{FOLDER}/schemas.md": page("# REST schemas", *schemas)}
        for tag, operations in self.operations.items():
            blocks = (block for operation in operations for block in self.operation(operation))
            pages[f"{FOLDER}/{tag}.md"] = page(f"# REST: {tag}", self.tags[tag], *blocks)
        return pages
