//! Mails to users: their texts, and the queue from which the node sends them.
//!
//! Except for mails about unread messages, the texts hold nothing that users choose freely: only the names of accounts and of the
//! server, which have no line breaks, and links to this server.

pub(crate) mod address;
pub(crate) mod recipients;

use std::{
    collections::HashSet,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use protocol::ErrorCode;
use store::rules::programs::integrations::RecordId;
use telemetry::metrics::{Counter, Gauge, LastEvent};
use tokio::sync::mpsc;

pub use self::address::{AddressError, MailAddress};
use crate::error::Error;

/// Mails that wait to be sent, with those that are tried again later. Further ones are dropped: without its mail server, the
/// server must not fill its memory. Digests don't use this queue.
const QUEUE: usize = 1_000;
/// Further places, only for [awaited](Mail::is_awaited) mails.
const RESERVED: usize = 1_000;

/// A mail in plain text.
#[derive(Clone, Default)]
pub struct Mail {
    /// The recipient's address.
    pub to: String,
    /// The subject.
    pub subject: String,
    /// The text, with `\n` at the end of each line.
    pub text: String,
    /// A link that ends such mails when a program sends `POST` to it (RFC 8058).
    pub unsubscribe: Option<String>,
    /// Whether its recipient has just asked for it, so that it goes before other mails.
    pub is_awaited: bool,
    /// For a stored mail, which has to learn its outcome.
    pub receipt: Receipt,
}

/// Takes the outcome of a mail, once.
#[derive(Clone, Default)]
pub struct Receipt(Arc<Mutex<Option<Report>>>);

type Report = Box<dyn FnOnce(bool) + Send>;

impl Receipt {
    pub(crate) fn new(report: impl FnOnce(bool) + Send + 'static) -> Self {
        Self(Arc::new(Mutex::new(Some(Box::new(report)))))
    }

    /// Whether the mail is stored, so that the next server sends it if this one stops.
    pub fn is_expected(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    /// Reports that the mail server has accepted the mail, or that the mail is given up.
    pub fn report(&self, is_sent: bool) {
        if let Some(report) = self.0.lock().unwrap_or_else(PoisonError::into_inner).take() {
            report(is_sent);
        }
    }
}

/// Why a mail was not sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MailFailure {
    /// The mail server may take it later.
    Temporary,
    /// It will never take it.
    Final,
}

/// Without the text, which has a secret link.
impl std::fmt::Debug for Mail {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Mail").field("subject", &self.subject).finish_non_exhaustive()
    }
}

/// Counts since the server started.
#[derive(Debug, Default)]
pub struct MailCounters {
    /// Mails that wait, with those that are tried again later.
    pub waiting: Gauge,
    /// Mails that the mail server has accepted.
    pub sent: Counter,
    /// Mails that it has refused.
    pub failed: Counter,
    /// Mails that were given up: too many were waiting, or the mail server was not available in time.
    pub dropped: Counter,
    /// When one was last given up.
    pub last_drop: LastEvent,
    /// Whether the last attempt has failed.
    pub is_failing: AtomicBool,
}

impl MailCounters {
    /// Records that so many of the waiting mails will never be sent.
    pub fn give_up(&self, count: u64, reason: &str) {
        tracing::warn!(count, reason, "mails are given up");
        (0..count).for_each(|_| self.waiting.leave());
        self.dropped.add(count);
        self.last_drop.note();
    }
}

/// Queues mails. Cheap to clone.
#[derive(Clone)]
pub struct Mailer {
    queue: mpsc::Sender<Mail>,
    counters: Arc<MailCounters>,
    takes_utf8: Arc<AtomicBool>,
    held: Arc<Mutex<HashSet<RecordId>>>,
}

impl Mailer {
    /// A queue, and its other end for the task that sends the mails.
    pub fn new() -> (Self, mpsc::Receiver<Mail>) {
        let (queue, mails) = mpsc::channel(QUEUE + RESERVED);
        (Self { queue, counters: Arc::default(), takes_utf8: Arc::default(), held: Arc::default() }, mails)
    }

    /// Queues a mail, or drops it if too many are waiting.
    pub(crate) fn send(&self, mail: Mail) {
        self.counters.waiting.enter();
        let places = if mail.is_awaited { QUEUE + RESERVED } else { QUEUE };
        let receipt = mail.receipt.clone();
        // The task that sends the mails takes them out of the channel while they still wait.
        if self.counters.waiting.get() > places as u64 || self.queue.try_send(mail).is_err() {
            self.counters.give_up(1, "too many mails are waiting");
            receipt.report(false);
        }
    }

    /// The stored mails that are in the queue.
    pub(crate) fn held(&self) -> MutexGuard<'_, HashSet<RecordId>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How many more mails the queue accepts now.
    pub(crate) fn free_places(&self) -> usize {
        QUEUE.saturating_sub(self.counters.waiting.get() as usize)
    }

    /// Whether the mail server has said that it takes addresses that are not ASCII. The task that sends the mails sets it.
    pub fn takes_utf8(&self) -> &Arc<AtomicBool> {
        &self.takes_utf8
    }

    /// Whether the mail server takes mails to this address.
    pub(crate) fn check(&self, to: &MailAddress<'_>) -> Result<(), AddressError> {
        let is_taken = to.local.is_ascii() || self.takes_utf8.load(Ordering::Relaxed);
        if is_taken { Ok(()) } else { Err(AddressError::NotAscii) }
    }

    /// Counters for metrics, which the task that sends the mails keeps up to date.
    pub fn counters(&self) -> &Arc<MailCounters> {
        &self.counters
    }
}

/// An account name for a reader who does not know its owner. Mail programs make links of names such as `bank.example`, but not of
/// `bank[.]example`.
pub(crate) fn without_link(name: &str) -> String {
    name.replace('.', "[.]")
}

/// Asks to confirm an address of the account `name`. `server` is the public URL of this server.
pub(crate) fn confirm_email(to: &str, name: &str, server: &str, link: &str) -> Mail {
    // Anybody can have this mail sent to any address.
    let name = without_link(name);
    let text = format!(
        "Somebody wants to use this address for the account {name}\n\
         at {server}\n\n\
         If that was you, open this link within 24 hours:\n\n\
         {link}\n\n\
         If not, ignore this mail: without the link, the address is not used.\n"
    );
    Mail {
        to: to.to_owned(),
        subject: "Confirm your e-mail address".into(),
        text,
        is_awaited: true,
        ..Mail::default()
    }
}

/// Has the link to choose a new password.
pub(crate) fn reset_password(to: &str, name: &str, server: &str, link: &str) -> Mail {
    let text = format!(
        "Somebody has asked for a new password for your account {name}\n\
         at {server}\n\n\
         If that was you, open this link within 30 minutes:\n\n\
         {link}\n\n\
         It works once. Your new password signs out all your devices.\n\n\
         If it wasn't you, ignore this mail: your password stays as it is.\n"
    );
    Mail {
        to: to.to_owned(),
        subject: "Choose a new password".into(),
        text,
        is_awaited: true,
        ..Mail::default()
    }
}

/// Tells the owner of an account that an administrator can take it over.
pub(crate) fn reset_link_created(to: &str, name: &str, server: &str) -> Mail {
    let text = format!(
        "An administrator has created a link to reset the password of your account {name}\n\
         at {server}\n\n\
         Whoever opens it within 24 hours can take over your account.\n\n\
         If you have asked for it, there is nothing to do. If not, change your password now: that makes the link invalid.\n"
    );
    Mail {
        to: to.to_owned(),
        subject: "A link to reset your password was created".into(),
        text,
        ..Mail::default()
    }
}

/// Has a link with which one account can be created within so many `days`. `inviter` is an administrator's display name.
pub(crate) fn invitation(
    to: &str,
    server_name: Option<&str>,
    inviter: Option<&str>,
    link: &str,
    days: u64,
) -> Mail {
    let inviter = inviter.unwrap_or("An administrator");
    let place = place_of(server_name);
    let time = if days == 1 { "a day".to_owned() } else { format!("{days} days") };
    let text = format!(
        "{inviter} has invited you to {place}.\n\n\
         To create your account, open this link within {time}:\n\n\
         {link}\n\n\
         It works once. If you don't want an account, ignore this mail.\n"
    );
    Mail {
        to: to.to_owned(),
        subject: format!("{inviter} has invited you to {place}"),
        text,
        ..Mail::default()
    }
}

fn place_of(server_name: Option<&str>) -> String {
    server_name.map_or("a Rookery chat server".to_owned(), |name| format!("the chat of {name}"))
}

/// Has the link that claims the imported account `name`.
pub(crate) fn claim_account(to: &str, server_name: Option<&str>, name: &str, link: &str) -> Mail {
    let place = place_of(server_name);
    let text = format!(
        "Your rooms and messages have moved to {place}.\n\n\
         To take over your account {name}, open this link within 14 days:\n\n\
         {link}\n\n\
         It works once. Don't pass it on: whoever opens it can read your messages.\n"
    );
    Mail { to: to.to_owned(), subject: format!("Take over your account in {place}"), text, ..Mail::default() }
}

/// Answers a request for a new password if the account `name` is imported, and has never had one.
pub(crate) fn unclaimed_account(to: &str, name: &str, server: &str) -> Mail {
    let text = format!(
        "Somebody has asked for a new password for your account {name}\n\
         at {server}\n\n\
         This account was imported from another chat, and has no password yet.\n\
         You take it over with a link. If you have not got one, or it has expired,\n\
         ask an administrator to send you a new one.\n"
    );
    Mail {
        to: to.to_owned(),
        subject: "Your account is waiting for you".into(),
        text,
        is_awaited: true,
        ..Mail::default()
    }
}

/// Repeats a notice for a user who may be unable to sign in and read it.
pub(crate) fn notice(to: &str, name: &str, server: &str, subject: &str, notice: &str) -> Mail {
    let text = format!(
        "This concerns your account {name}\nat {server}\n\n{}\n",
        notice.replace('`', "").replace(". ", ".\n")
    );
    Mail { to: to.to_owned(), subject: subject.to_owned(), text, ..Mail::default() }
}

/// Shows an administrator that mail works.
pub(crate) fn test(to: &str, server: &str) -> Mail {
    let text = format!("An administrator has sent this mail to test the settings of {server}\n");
    Mail { to: to.to_owned(), subject: "Test mail".into(), text, ..Mail::default() }
}

/// The refusal of an administrator's request that needs mail.
pub(crate) fn not_configured() -> Error {
    Error::new(ErrorCode::Conflict, "this server sends no mail: the operator has to set mail.server")
}

/// Tells the old address of an account that it has a new one, or none any more.
pub(crate) fn email_changed(to: &str, name: &str, server: &str) -> Mail {
    let text = format!(
        "This address no longer belongs to the account {name}\n\
         at {server}\n\n\
         If you have changed or removed it yourself, there is nothing to do.\n\n\
         If not, somebody else knows your password: change it now, and tell the people who run the server.\n"
    );
    Mail { to: to.to_owned(), subject: "Your e-mail address was changed".into(), text, ..Mail::default() }
}

/// Lists rooms with unread messages. `end` is the secret part of the link that ends these mails.
pub(crate) fn digest(to: &str, server: &str, rooms: &[String], end: &str) -> Mail {
    let rooms = rooms.join("\n");
    let text = format!(
        "You have unread messages at {server}\n\n\
         {rooms}\n\
         To get no more such mails, open this link:\n\
         {server}/#/end-digest/{end}\n"
    );
    let unsubscribe = Some(format!("{server}/v1/digest-end/{end}"));
    Mail { to: to.to_owned(), subject: "Unread messages".into(), text, unsubscribe, ..Mail::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_does_not_fit_into_the_queue_is_dropped_and_counted() {
        let (mailer, mut mails) = Mailer::new();
        let mail = email_changed("ann@example.org", "ann", "https://chat.example");
        mailer.send(mail.clone());
        assert!(mails.try_recv().is_ok(), "it is tried again later");
        for _ in 0..QUEUE {
            mailer.send(mail.clone());
        }
        assert_eq!(mails.len(), QUEUE - 1);
        let counters = mailer.counters();
        assert_eq!((counters.waiting.get(), counters.dropped.get()), (QUEUE as u64, 1));
        mailer.send(reset_password("ann@example.org", "ann", "https://chat.example", "link"));
        assert_eq!((mails.len(), counters.dropped.get()), (QUEUE, 1), "an awaited mail still has a place");
    }
}
