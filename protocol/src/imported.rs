//! Entries that an import has added. They are history: they are never unread, notify nobody, and bots don't answer them.

use serde::Deserialize;
use serde_json::Value;

use crate::{Body, Entry, Millis};

/// The field of a body that marks an imported entry: `"imported": {"at": …}`. Only the server writes it, and no edit changes it.
pub const IMPORTED: &str = "imported";

/// When an imported entry was written in the system that it comes from. The entry's own `at` may be later, because that never
/// decreases in a log.
///
/// ```
/// use rookery_protocol::{Body, imported::original_time};
/// use serde_json::json;
///
/// assert_eq!(original_time(&Body::new(&json!({ "text": "Hello", "imported": { "at": 7 } })).unwrap()), Some(7));
/// assert_eq!(original_time(&Body::text("imported").unwrap()), None);
/// ```
pub fn original_time(body: &Body) -> Option<Millis> {
    #[derive(Deserialize)]
    struct Fields {
        imported: Mark,
    }
    #[derive(Deserialize)]
    struct Mark {
        at: Millis,
    }
    // Most bodies have no such field, and need not be parsed.
    body.as_json()
        .contains("\"imported\":{")
        .then(|| body.parse().ok())?
        .map(|fields: Fields| fields.imported.at)
}

/// The body without anything that a reader could take for the mark; `None` if it has nothing of that kind.
pub fn without_mark(body: &Body) -> Option<Body> {
    // JSON can spell a name with escapes.
    let may_have = body.as_json().contains(IMPORTED) || body.as_json().contains("\\u00");
    let mut fields: Value = may_have.then(|| body.parse().ok())??;
    let mark = fields.as_object_mut()?.remove(IMPORTED)?;
    (mark["at"].is_number() || mark[0].is_number())
        .then(|| Body::new(&fields).unwrap_or_else(|_| Body::empty()))
}

impl Entry {
    /// Whether an import has added it. That is not known of an entry without its body.
    pub fn is_imported(&self) -> bool {
        self.body.as_ref().and_then(original_time).is_some()
    }

    /// The time to show: the [`original_time`] of an imported entry, and otherwise `at`.
    pub fn written_at(&self) -> Millis {
        self.body.as_ref().and_then(original_time).unwrap_or(self.at)
    }
}
