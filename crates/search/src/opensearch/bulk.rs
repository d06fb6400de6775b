//! Changes of many documents, in requests that OpenSearch and the proxies before it take.

use protocol::Seq;
use serde_json::{Value, json};

use super::client::{BulkOutcome, Client};
use crate::index::IndexError;

/// Bytes of one request, unless it has a single operation. nginx takes no more by default.
const MAX_BYTES: usize = 1024 * 1024;
/// Operations in one request.
const MAX_OPERATIONS: usize = 1_000;

/// The change of one document, as the lines of a request. It changes nothing if the document has a higher version.
pub(super) struct Operation {
    id: String,
    action: String,
    /// Empty for a deletion.
    source: String,
}

impl Operation {
    pub(super) fn index(id: String, version: Seq, source: &Value) -> Self {
        Self::new("index", id, version, format!("{source}\n"))
    }

    pub(super) fn delete(id: String, version: Seq) -> Self {
        Self::new("delete", id, version, String::new())
    }

    fn new(action: &str, id: String, version: Seq, source: String) -> Self {
        let action = json!({ action: { "_id": id, "version": version, "version_type": "external_gte" } });
        Self { id, action: format!("{action}\n"), source }
    }

    /// The same message without what its author has written; `None` if this is no message.
    fn without_content(&self) -> Option<Self> {
        let mut source: Value = serde_json::from_str(&self.source).ok()?;
        *source.get_mut("text")? = json!("");
        source["mentions"] = json!([]);
        Some(Self { id: self.id.clone(), action: self.action.clone(), source: format!("{source}\n") })
    }
}

/// Carries out all operations. A request that is refused is halved, until it is taken or has only the operation that is at fault.
pub(super) async fn write(
    client: &Client,
    index: &str,
    mut operations: &[Operation],
) -> Result<(), IndexError> {
    let mut halves: Vec<&[Operation]> = Vec::new();
    loop {
        let batch = halves.pop().unwrap_or_else(|| next_batch(&mut operations));
        if batch.is_empty() {
            return Ok(());
        }
        match (client.bulk(index, body(batch)).await?, batch) {
            (BulkOutcome::Done, _) => {}
            (BulkOutcome::Refused(reason), [operation]) => {
                leave_out(client, index, operation, &reason).await?
            }
            (BulkOutcome::Refused(_), _) => {
                let (first, second) = batch.split_at(batch.len() / 2);
                halves.extend([second, first]);
            }
        }
    }
}

/// Writes a refused message without its content, so that it does not stop all later ones. If that is refused too, the fault is not in
/// the message, and going on would leave out all of them.
async fn leave_out(
    client: &Client,
    index: &str,
    refused: &Operation,
    reason: &str,
) -> Result<(), IndexError> {
    let id = &refused.id;
    if let Some(empty) = refused.without_content()
        && client.bulk(index, body(&[empty])).await? == BulkOutcome::Done
    {
        tracing::warn!(document = id, reason, "OpenSearch refuses a message: its words will not be found");
        return Ok(());
    }
    Err(IndexError::Unavailable(format!("OpenSearch has refused {id} in the index of {index}: {reason}")))
}

/// Takes the operations of the next request.
fn next_batch<'a>(operations: &mut &'a [Operation]) -> &'a [Operation] {
    let mut bytes = 0;
    let fitting = operations.iter().take(MAX_OPERATIONS).take_while(|operation| {
        let is_first = bytes == 0;
        bytes += operation.action.len() + operation.source.len();
        is_first || bytes <= MAX_BYTES
    });
    let batch;
    (batch, *operations) = operations.split_at(fitting.count());
    batch
}

fn body(batch: &[Operation]) -> String {
    batch.iter().flat_map(|operation| [operation.action.as_str(), operation.source.as_str()]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batches(sizes: &[usize]) -> Vec<usize> {
        let operation = |bytes: &usize| Operation::index("id".to_owned(), 1, &json!("a".repeat(*bytes)));
        let operations: Vec<Operation> = sizes.iter().map(operation).collect();
        let mut rest = &operations[..];
        std::iter::from_fn(|| Some(next_batch(&mut rest).len()).filter(|count| *count > 0)).collect()
    }

    #[test]
    fn a_request_is_limited_in_operations_and_in_bytes() {
        assert_eq!(batches(&[1; 2_001]), [1_000, 1_000, 1]);
        assert_eq!(batches(&[400_000; 5]), [2, 2, 1]);
        assert_eq!(batches(&[1, 2 * MAX_BYTES, 1]), [1, 1, 1]);
    }
}
