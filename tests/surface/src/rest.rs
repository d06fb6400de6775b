//! What an OpenAPI document promises. The names of its schemas may change; the fields that operations take and answer may not.

use std::collections::BTreeMap;

use crate::{Lines, NEEDS};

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
    // A schema that both sides send has lines for both directions.
    promises.retain(|line| !(line.contains(" answers ") && line.contains(NEEDS)));
    promises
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
