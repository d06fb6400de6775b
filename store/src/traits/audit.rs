//! The audit log: sign-ins, changes of rooms and roles, and actions of administrators. Never message contents, tokens
//! or passwords.

use std::collections::HashMap;

use async_trait::async_trait;
use protocol::{Millis, RoomId, UserId};

use crate::{Accounts, Listing, StoreError, traits::accounts::UserRecord};

/// Most records that a search examines for one page. This keeps a reader of the embedded store busy for about 20 ms.
const MAX_EXAMINED: usize = 5_000;
/// By how much the clocks of servers may differ: a day.
const CLOCK_DIFFERENCE: Millis = 24 * 60 * 60_000;

/// An action in the audit log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditRecord {
    /// Time of the action.
    pub at: Millis,
    /// The user who did it; `None` for operators and before sign-in.
    pub actor: Option<UserId>,
    /// The kind of action, such as `account.created` or `session.refused`.
    pub action: String,
    /// The object of the action, as id or name.
    pub subject: String,
    /// The client's IP address, if known.
    pub address: Option<String>,
    /// Further details in a few words.
    pub detail: String,
}

/// The audit log.
#[async_trait]
pub trait Audit: Send + Sync {
    /// Adds a record.
    async fn record(&self, record: &AuditRecord) -> Result<(), StoreError>;

    /// All records, newest first.
    async fn audit(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<AuditRecord>, StoreError>;

    /// Deletes records from before `at`, oldest first. Records of the same day may stay. Returns `true` if there may be
    /// more: call it again.
    async fn delete_audit_before(&self, at: Millis) -> Result<bool, StoreError>;

    /// Replaces each record by what [`Redaction::apply`] makes of it.
    async fn redact_audit(&self, redaction: &Redaction) -> Result<(), StoreError>;
}

/// Removes the personal data of erased users from the log. What they have done stays, under their ids.
#[derive(Debug)]
pub struct Redaction {
    /// The users by what a record may call them, in lower case: id, name and e-mail address.
    users: HashMap<String, UserId>,
    /// Records before this time can't be about them.
    pub(crate) since: Millis,
}

impl Redaction {
    /// For these accounts.
    pub fn of(accounts: &[UserRecord]) -> Self {
        let names = |account: &UserRecord| {
            let (user, names) = (
                account.user,
                [Some(account.user.to_string()), Some(account.name.clone()), account.email.clone()],
            );
            names.into_iter().flatten().map(move |name| (name.to_lowercase(), user))
        };
        let since = accounts.iter().map(|account| account.created_at).min().unwrap_or(Millis::MAX);
        Self {
            users: accounts.iter().flat_map(names).collect(),
            since: since.saturating_sub(CLOCK_DIFFERENCE),
        }
    }

    /// The record without their IP addresses, device names and user names; `None` if it has none of these.
    pub fn apply(&self, record: &AuditRecord) -> Option<AuditRecord> {
        let find = |text: &str| self.users.get(&text.to_lowercase()).copied();
        let (is_actor, subject) =
            (record.actor.is_some_and(|actor| find(&actor.to_string()).is_some()), find(&record.subject));
        let mut redacted = record.clone();
        if is_actor || record.actor.is_none() && subject.or(find(&record.detail)).is_some() {
            redacted.address = None;
        }
        match (record.action.as_str(), subject) {
            ("session.created" | "session.device_approved", _) if is_actor => redacted.detail.clear(),
            ("account.renamed", Some(_)) => redacted.detail.clear(),
            ("invite.created" | "mail.failed", _) if subject.or(find(&record.detail)).is_some() => {
                redacted.detail.clear()
            }
            ("session.refused", Some(user)) => redacted.subject = user.to_string(),
            _ => {}
        }
        Some(redacted).filter(|redacted| redacted != record)
    }
}

/// A search in the audit log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AuditQuery {
    /// The start of the action's name, such as `session.`. Empty for all.
    pub action: String,
    /// Ids and names that the record must mention as actor, subject or in the details, at least one of them. Empty for
    /// all.
    pub about: Vec<String>,
    /// Only records that also mention this room.
    pub room: Option<RoomId>,
    /// Only records from this time on.
    pub since: Millis,
    /// Only records before this time.
    pub until: Millis,
    /// Leaves out who has reported the messages of this user.
    pub without_reports_of: Option<UserId>,
}

impl Default for AuditQuery {
    fn default() -> Self {
        Self {
            action: String::new(),
            about: Vec::new(),
            room: None,
            since: 0,
            until: Millis::MAX,
            without_reports_of: None,
        }
    }
}

impl AuditQuery {
    /// Whether the search finds this record.
    pub fn matches(&self, act: &AuditRecord) -> bool {
        (self.since..self.until).contains(&act.at)
            && act.action.starts_with(&self.action)
            && (self.about.is_empty() || self.about.iter().any(|one| mentions(act, one)))
            && self
                .without_reports_of
                .is_none_or(|author| act.action != "message.reported" || act.subject != author.to_string())
            && self.room.is_none_or(|room| mentions(act, &room.to_string()))
    }

    /// Matching records, newest first, at most `limit`. A page may have fewer or none although there is a next one,
    /// because the search examines a limited number of records per page.
    ///
    /// # Errors
    /// Those of the store; [`StoreError::Invalid`] for a cursor of another list.
    pub async fn find<S: Audit + ?Sized>(
        &self,
        store: &S,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<AuditRecord>, StoreError> {
        let (mut cursor, mut examined) = (cursor.map(str::to_owned), 0);
        loop {
            let Listing { mut items, next } = store.audit(cursor.as_deref(), limit).await?;
            examined += items.len();
            // All following records are older.
            let is_over = items.last().is_none_or(|act| act.at < self.since);
            items.retain(|act| self.matches(act));
            let next = next.filter(|_| !is_over);
            if next.is_none() || !items.is_empty() || examined >= MAX_EXAMINED {
                return Ok(Listing { items, next });
            }
            cursor = next;
        }
    }
}

/// The names under which the audit log mentions somebody: id and name of a user, whichever of them is given. Other
/// texts are returned as they are.
///
/// # Errors
/// When the store is unavailable.
pub async fn audit_names_of<S: Accounts + ?Sized>(store: &S, one: &str) -> Result<Vec<String>, StoreError> {
    let user = match one.parse::<UserId>() {
        Ok(id) => store.user(id).await?,
        Err(_) => store.user_by_name(one).await?,
    };
    Ok(user.map_or_else(|| vec![one.to_owned()], |user| vec![user.user.to_string(), user.name]))
}

/// Compares whole words, because ids and names also appear within the details.
fn mentions(act: &AuditRecord, one: &str) -> bool {
    act.subject == one
        || act.actor.is_some_and(|actor| actor.to_string() == one)
        || act.detail.split(' ').any(|word| word == one)
}
