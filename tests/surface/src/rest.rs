//! What an OpenAPI document promises. The names of its schemas may change; the fields that operations take and answer may not.

use std::collections::BTreeMap;

use crate::{Lines, NEEDS};

/// What released documents say and their servers never did, as parts of lines.
const MISTAKES: [&str; 10] = [
    // The fields of a new room.
    "POST /v1/rooms/{room}/invites takes application/json.name",
    "POST /v1/rooms/{room}/invites takes application/json.topic",
    "POST /v1/rooms/{room}/invites takes application/json.visibility",
    "POST /v1/rooms/{room}/invites takes application/json.durability",
    "POST /v1/rooms/{room}/invites takes application/json.history",
    // Bytes as a list of numbers.
    "octet-stream: array",
    "octet-stream[]",
    // Health checks take no token.
    "GET /healthz/live is open with access_token",
    "GET /healthz/ready is open with access_token",
    "GET /healthz/started is open with access_token",
];

/// The lines of [`crate::documents::openapi`], with the lines of each schema in every place that refers to it.
pub fn promises(lines: &Lines) -> Lines {
    let mut schemas: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut open = Vec::new();
    for line in lines {
        let (name, rest) = line.split_at(line.find([' ', '.', ':', '[']).unwrap_or(line.len()));
        if rest.starts_with(" /") {
            open.push(line.clone());
        } else {
            schemas.entry(name).or_default().push(rest);
        }
    }
    let mut promises = Lines::new();
    while let Some(line) = open.pop() {
        assert!(line.len() < 1_000, "a schema contains itself: {line}");
        let Some((place, kind)) = line.split_once(": ") else {
            promises.insert(line);
            continue;
        };
        match schemas.get(kind) {
            Some(schema) => open.extend(schema.iter().map(|rest| format!("{place}{rest}"))),
            None => {
                // A choice is written in two ways: as a list of types, or as `anything` with a line for each.
                let kinds = kind.split(" or ").filter(|&kind| kind != "anything");
                promises.extend(kinds.map(|kind| format!("{place}: {kind}")));
            }
        }
    }
    // `null` stood for a body that may be left out, which `needs a body` covers.
    promises.retain(|line| !is_mistake(line) && !line.ends_with("takes application/json: null"));
    // A schema that both sides send has lines for both directions.
    promises.retain(|line| !(line.contains(" answers ") && line.contains(NEEDS)));
    promises
}

fn is_mistake(line: &str) -> bool {
    MISTAKES.iter().any(|mistake| line.contains(mistake))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schema_may_get_another_name_and_a_field_may_not() {
        let of = |schema: &str, field: &str| {
            promises(&Lines::from([
                format!("GET /rooms answers 200 application/json: {schema}"),
                format!("{schema}.{field}: string"),
            ]))
        };
        assert_eq!(of("Room", "name"), of("Channel", "name"));
        assert_ne!(of("Room", "name"), of("Room", "title"));
    }
}
