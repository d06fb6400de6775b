//! Responses to queries. ScyllaDB always returns the old values of the columns in a condition, Cassandra only if the
//! condition was not met, and in another order. So columns are read by name.

use scylla::{deserialize::row::DeserializeRow, response::query_result::QueryResult, value::Row};

use super::errors;
use crate::StoreError;

const APPLIED: &str = "[applied]";

/// Whether the condition of a write was met.
///
/// # Errors
/// [`StoreError::Unknown`] if the response can't be interpreted.
pub(super) fn is_applied(result: QueryResult) -> Result<bool, StoreError> {
    let unknown = |what: &dyn std::fmt::Display| {
        StoreError::Unknown(format!("can't interpret the response to a conditional write: {what}"))
    };
    let rows = result.into_rows_result().map_err(|error| unknown(&error))?;
    let (place, _) = rows.column_specs().get_by_name(APPLIED).ok_or_else(|| unknown(&"has no [applied]"))?;
    let row: Row = rows.first_row().map_err(|error| unknown(&error))?;
    let value = row.columns.into_iter().nth(place).flatten();
    value.and_then(|value| value.as_boolean()).ok_or_else(|| unknown(&"[applied] is no boolean"))
}

/// All rows of a response.
pub(super) fn rows<R: for<'a> DeserializeRow<'a, 'a>>(result: QueryResult) -> Result<Vec<R>, StoreError> {
    let rows = result.into_rows_result().map_err(errors::corrupt)?;
    rows.rows::<R>().map_err(errors::corrupt)?.map(|row| row.map_err(errors::corrupt)).collect()
}

/// The first row of a response.
pub(super) fn first<R: for<'a> DeserializeRow<'a, 'a>>(result: QueryResult) -> Result<Option<R>, StoreError> {
    result.into_rows_result().map_err(errors::corrupt)?.maybe_first_row().map_err(errors::corrupt)
}
