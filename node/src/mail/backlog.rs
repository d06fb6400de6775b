//! The order in which waiting mails are sent: first those that somebody waits for.

use std::time::Duration;

use operations::mail::Mail;
use tokio::time::Instant;

/// Pauses before further tries. Together they are shorter than the shortest time for which a link in a mail is valid.
const PAUSES: [Duration; 4] =
    [Duration::from_secs(1), Duration::from_secs(30), Duration::from_secs(120), Duration::from_secs(600)];

/// A mail that is not sent yet.
pub(super) struct Waiting {
    pub(super) mail: Mail,
    /// How often it was tried.
    tries: usize,
    due: Instant,
}

/// In the order of arrival. [`Mailer`](operations::mail::Mailer) limits their number.
#[derive(Default)]
pub(super) struct Backlog(Vec<Waiting>);

impl Backlog {
    pub(super) fn add(&mut self, mail: Mail, now: Instant) {
        self.0.push(Waiting { mail, tries: 0, due: now });
    }

    /// Puts a mail back after a failure. Returns `false` if that was its last try.
    pub(super) fn retry(&mut self, Waiting { mail, tries, .. }: Waiting, now: Instant) -> bool {
        let Some(pause) = PAUSES.get(tries) else { return false };
        self.0.push(Waiting { mail, tries: tries + 1, due: now + *pause });
        true
    }

    pub(super) fn next_due(&self) -> Option<Instant> {
        self.0.iter().map(|waiting| waiting.due).min()
    }

    /// The most urgent of the mails that are due.
    pub(super) fn take(&mut self, now: Instant) -> Option<Waiting> {
        let due = self.0.iter().enumerate().filter(|(_, waiting)| waiting.due <= now);
        let (index, _) = due.min_by_key(|(_, waiting)| !waiting.mail.is_awaited)?;
        Some(self.0.remove(index))
    }

    /// All mails, due or not, the most urgent first.
    pub(super) fn into_mails(mut self) -> impl Iterator<Item = Mail> {
        self.0.sort_by_key(|waiting| !waiting.mail.is_awaited);
        self.0.into_iter().map(|waiting| waiting.mail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backlog(subjects: &[&str], now: Instant) -> Backlog {
        let mut backlog = Backlog::default();
        for subject in subjects {
            let is_awaited = subject.starts_with("reset");
            backlog.add(Mail { subject: (*subject).to_owned(), is_awaited, ..Mail::default() }, now);
        }
        backlog
    }

    #[test]
    fn awaited_mails_pass_the_others() {
        let (now, subjects) = (Instant::now(), ["invitation", "reset 1", "notice", "reset 2"]);
        let (mut running, stopping) = (backlog(&subjects, now), backlog(&subjects, now));
        let expected = ["reset 1", "reset 2", "invitation", "notice"];
        let taken = std::iter::from_fn(|| running.take(now));
        assert_eq!(Vec::from_iter(taken.map(|waiting| waiting.mail.subject)), expected);
        assert_eq!(Vec::from_iter(stopping.into_mails().map(|mail| mail.subject)), expected);
    }

    #[test]
    fn a_failed_mail_lets_others_pass_until_its_tries_are_used_up() {
        let mut now = Instant::now();
        let mut backlog = backlog(&["reset"], now);
        for pause in PAUSES {
            let failed = backlog.take(now).unwrap();
            assert!(backlog.retry(failed, now));
            assert!(backlog.take(now).is_none());
            now += pause;
            assert_eq!(backlog.next_due(), Some(now));
        }
        let failed = backlog.take(now).unwrap();
        assert!(!backlog.retry(failed, now));
    }
}
