//! Writes to the activity log. If that fails, the action still counts, and the failure is logged.

use std::net::IpAddr;

use protocol::UserId;
use store::audit::AuditRecord;

use crate::rest::context::RestContext;

/// An entry of the activity log.
pub(crate) struct AuditEntry {
    actor: Option<UserId>,
    action: &'static str,
    subject: String,
    address: Option<IpAddr>,
    detail: String,
}

impl AuditEntry {
    /// An action of a user.
    pub(crate) fn by(actor: UserId, action: &'static str) -> Self {
        Self { actor: Some(actor), ..Self::by_anonymous(action) }
    }

    /// An action of a client that is not signed in.
    pub(crate) fn by_anonymous(action: &'static str) -> Self {
        Self { actor: None, action, subject: String::new(), address: None, detail: String::new() }
    }

    /// The user, room or device that it was done to.
    pub(crate) fn on(mut self, subject: impl ToString) -> Self {
        self.subject = subject.to_string();
        self
    }

    /// The address of the client.
    pub(crate) fn from(mut self, address: IpAddr) -> Self {
        self.address = Some(address);
        self
    }

    /// Further information, short.
    pub(crate) fn with_detail(mut self, detail: impl Into<String>) -> Self {
        self.detail = detail.into();
        self
    }
}

impl RestContext {
    /// Writes an entry to the activity log.
    pub(crate) async fn audit(&self, entry: AuditEntry) {
        if entry.actor.is_none() && self.rates.anonymous_audit.take(&()).is_err() {
            tracing::warn!(
                action = entry.action,
                "too many actions of clients that are not signed in: one is missing from the activity log"
            );
            return;
        }
        let record = AuditRecord {
            at: self.clock.now(),
            actor: entry.actor,
            action: entry.action.to_owned(),
            subject: entry.subject,
            address: entry.address.map(|address| address.to_string()),
            detail: entry.detail,
        };
        if let Err(error) = self.store.record(&record).await {
            tracing::error!(%error, action = record.action, subject = record.subject, "an action is missing from the activity log");
        }
    }
}
