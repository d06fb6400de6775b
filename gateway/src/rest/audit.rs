//! Writes to the activity log. If that fails, the action still counts, and the failure is logged.

use std::net::IpAddr;

use protocol::UserId;
use store::audit::AuditRecord;

use crate::rest::{context::RestContext, extract::SignedIn};

/// An entry of the activity log. Its subject is the user, room or device that the action was done to.
pub(crate) struct AuditEntry(AuditRecord);

impl AuditEntry {
    /// An action of a user, or of a client that is not signed in.
    pub(crate) fn new(actor: Option<UserId>, address: IpAddr, action: &str, subject: impl ToString) -> Self {
        let (action, subject, address) = (action.to_owned(), subject.to_string(), Some(address.to_string()));
        Self(AuditRecord { at: 0, actor, action, subject, address, detail: String::new() })
    }

    /// Further information, short.
    pub(crate) fn with_detail(mut self, detail: impl ToString) -> Self {
        self.0.detail = detail.to_string();
        self
    }
}

impl SignedIn {
    /// An action of the caller.
    pub(crate) fn action(self, action: &str, subject: impl ToString) -> AuditEntry {
        AuditEntry::new(Some(self.user), self.address, action, subject)
    }
}

impl RestContext {
    /// Writes an entry to the activity log, with the current time.
    pub(crate) async fn audit(&self, AuditEntry(entry): AuditEntry) {
        if entry.actor.is_none() && self.rates.anonymous_audit.take(&()).is_err() {
            tracing::warn!(
                action = entry.action,
                "too many actions of clients that are not signed in: one is missing from the activity log"
            );
            return;
        }
        let record = AuditRecord { at: self.clock.now(), ..entry };
        if let Err(error) = self.store.record(&record).await {
            tracing::error!(%error, action = record.action, subject = record.subject, "an action is missing from the activity log");
        }
    }
}
