//! Indexes and queries in the language of OpenSearch. Words are folded and divided before they get there.

use std::cmp::Reverse;

use protocol::{RoomId, Seq, UserId};
use serde_json::{Value, json};

use super::first_place;
use crate::{
    index::{IndexQuery, Place},
    query::Term,
};

/// The longest beginning of a word that is indexed by itself, in UTF-16 code units.
const PREFIX_UNITS: usize = 5;
/// Rooms whose first entry a search names. Each takes two of the 1,024 clauses that OpenSearch allows.
pub(super) const MAX_FIRST_ENTRIES: usize = 200;

pub(super) fn messages_index() -> Value {
    json!({
        // Late writes do no harm, and rooms can be indexed again at once.
        "settings": { "gc_deletes": "0s" },
        "mappings": {
            "dynamic": false,
            "properties": {
                "room": { "type": "keyword" },
                "seq": { "type": "long" },
                "place": { "type": "long" },
                "from": { "type": "keyword" },
                "mentions": { "type": "keyword" },
                "everybody": { "type": "boolean" },
                "file": { "type": "boolean" },
                "link": { "type": "boolean" },
                "text": {
                    "type": "text", "analyzer": "whitespace", "norms": false,
                    "index_prefixes": { "min_chars": 1, "max_chars": PREFIX_UNITS },
                },
            },
        },
    })
}

pub(super) fn rooms_index() -> Value {
    json!({ "settings": { "gc_deletes": "0s" }, "mappings": { "dynamic": false, "properties": { "upto": { "type": "long" } } } })
}

/// The messages of a room before an entry.
pub(super) fn below(room: RoomId, first: Seq) -> Value {
    json!({ "bool": { "filter": [{ "term": { "room": room } }, { "range": { "seq": { "lt": first } } }] } })
}

pub(super) fn by_author(room: RoomId, author: UserId) -> Value {
    json!({ "bool": { "filter": [{ "term": { "room": room } }, { "term": { "from": author } }] } })
}

/// With more than [`MAX_FIRST_ENTRIES`], it also finds messages that the query does not reach.
pub(super) fn search(query: &IndexQuery, after: Option<Place>, limit: usize) -> Value {
    let mut filter = vec![json!({ "terms": { "room": query.rooms } })];
    filter.extend(query.terms.iter().map(term));
    filter.extend((!query.from.is_empty()).then(|| json!({ "terms": { "from": query.from } })));
    filter.extend(query.mentions.map(|user| {
        json!({ "bool": { "should": [{ "term": { "mentions": user } }, { "term": { "everybody": true } }] } })
    }));
    filter.extend(query.has_file.map(|has| json!({ "term": { "file": has } })));
    filter.extend(query.has_link.map(|has| json!({ "term": { "link": has } })));
    filter.extend(query.since.map(|at| json!({ "range": { "place": { "gte": first_place(at) } } })));
    filter.extend(query.until.map(|at| json!({ "range": { "place": { "lt": first_place(at) } } })));
    filter.extend(after.map(|place| json!({ "range": { "place": { "lt": place.0 } } })));
    let mut must_not: Vec<Value> = query.excluded.iter().map(term).collect();
    must_not.extend((!query.not_from.is_empty()).then(|| json!({ "terms": { "from": query.not_from } })));
    let mut first: Vec<(RoomId, Seq)> = query.first.iter().map(|(room, first)| (*room, *first)).collect();
    first.sort_unstable_by_key(|(_, first)| Reverse(*first));
    must_not.extend(first.into_iter().take(MAX_FIRST_ENTRIES).map(|(room, first)| below(room, first)));
    json!({
        "size": limit,
        "sort": [{ "place": "desc" }],
        "track_total_hits": false,
        "_source": ["room", "seq", "edit", "place"],
        "query": { "bool": { "filter": filter, "must_not": must_not } },
    })
}

fn term(term: &Term) -> Value {
    match (&term.words[..], term.is_prefix) {
        ([word], true) => json!({ "prefix": { "text": { "value": word } } }),
        ([word], false) => json!({ "term": { "text": { "value": word } } }),
        // For a longer beginning, OpenSearch would try only the first words of the whole index that have it.
        ([before @ .., last], true) => {
            let mut units = 0;
            let is_indexed = |c: &char| {
                units += c.len_utf16();
                units <= PREFIX_UNITS
            };
            let beginning: String = last.chars().take_while(is_indexed).collect();
            let phrase =
                json!({ "match_phrase_prefix": { "text": format!("{} {beginning}", before.join(" ")) } });
            json!({ "bool": { "filter": [phrase, { "prefix": { "text": { "value": last } } }] } })
        }
        (words, _) => json!({ "match_phrase": { "text": words.join(" ") } }),
    }
}
