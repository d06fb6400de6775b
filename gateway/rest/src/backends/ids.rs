//! The product's own ids in paths and bodies.

use serde::{Deserialize, Deserializer, de::Error as _};
use serde_json::Value;
use store::rules::programs::backends::{ExternalId, InvalidId};

/// An id in a path.
#[derive(Deserialize)]
#[serde(try_from = "String")]
pub(super) struct PathId(pub(super) ExternalId);

impl TryFrom<String> for PathId {
    type Error = InvalidId;

    fn try_from(text: String) -> Result<Self, InvalidId> {
        ExternalId::new(text).map(Self)
    }
}

/// An id in JSON: a text or an integer.
pub(super) struct JsonId(pub(super) ExternalId);

impl<'de> Deserialize<'de> for JsonId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let id = ExternalId::from_json(&Value::deserialize(deserializer)?);
        id.map(Self).map_err(|error| D::Error::custom(format!("an id {error}")))
    }
}

pub(super) fn all(ids: Option<Vec<JsonId>>) -> Vec<ExternalId> {
    ids.into_iter().flatten().map(|JsonId(id)| id).collect()
}
