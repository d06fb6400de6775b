//! Sends mails to users through the configured mail server, one after the other.
//!
//! A mail that the mail server can't take now is tried again later; others pass it meanwhile. What waits is only in memory:
//! after a crash, people ask for another mail.

mod message;
mod smtp;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, UNIX_EPOCH},
};

use actors::{Clock, SecureRandom};
use anyhow::{Context, Result};
use lettre::{Address, address::Envelope};
use operations::mail::{Mail, MailAddress, MailCounters, Mailer};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_util::sync::CancellationToken;

use self::smtp::{MailServer, SmtpError};
use crate::{
    config::{Config, Sender},
    context::NodeContext,
    settings,
};

/// Pauses before further tries. Together they are shorter than the shortest time for which a link in a mail is valid.
const PAUSES: [Duration; 4] =
    [Duration::from_secs(1), Duration::from_secs(30), Duration::from_secs(120), Duration::from_secs(600)];
/// When the server stops, the mails that wait are sent within this time.
const LAST_SENDS: Duration = Duration::from_secs(3);

/// Time limit for a mail that a request waits for. It is shorter than that of the request.
const TEST_TIMEOUT: Duration = Duration::from_secs(20);

/// Starts the task that sends mails; `None` without a mail server.
///
/// # Errors
/// When a file of the configuration can't be read.
pub(crate) fn start(node: &NodeContext) -> Result<Option<Mailer>> {
    if node.config.mail.server.is_empty() {
        return Ok(None);
    }
    let (mailer, mails) = Mailer::new();
    let client = MailClient::new(node, mailer.counters().clone(), mailer.takes_utf8().clone())?;
    node.tasks.spawn(client.run(mails, node.stop.clone()));
    Ok(Some(mailer))
}

/// Makes one attempt to send a mail, past the queue.
///
/// # Errors
/// The reason why the mail server has not accepted it.
pub(crate) async fn send_now(node: &NodeContext, counters: Arc<MailCounters>, mail: &Mail) -> Result<()> {
    let client = MailClient::new(node, counters, Arc::default())?;
    let (envelope, message) = client.compose(mail).context("this address can't get mail")?;
    let sent = timeout(TEST_TIMEOUT, Box::pin(client.deliver(&envelope, &message))).await;
    Ok(sent.unwrap_or(Err(SmtpError::Timeout))?)
}

/// Fails if [`start`] would.
pub(crate) fn check(config: &Config) -> Result<()> {
    MailServer::new(&config.mail, &settings::public_url(&config.listen), Arc::default()).map(drop)
}

/// A mail that is tried again later.
struct Waiting {
    mail: Mail,
    /// How often it was tried.
    tries: usize,
}

struct MailClient {
    smtp: MailServer,
    sender: Sender,
    counters: Arc<MailCounters>,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
}

impl MailClient {
    fn new(node: &NodeContext, counters: Arc<MailCounters>, takes_utf8: Arc<AtomicBool>) -> Result<Self> {
        let NodeContext { config, clock, random, .. } = node;
        let smtp = MailServer::new(&config.mail, &settings::public_url(&config.listen), takes_utf8)?;
        Ok(Self {
            smtp,
            sender: config.mail.sender()?,
            counters,
            clock: clock.clone(),
            random: random.clone(),
        })
    }

    async fn run(self, mut mails: mpsc::Receiver<Mail>, stop: CancellationToken) {
        // A wrong setting shows when the server starts, and not when somebody needs a mail.
        match stop.run_until_cancelled(self.smtp.check()).await {
            Some(Ok(())) => tracing::info!("the mail server accepts connections"),
            Some(Err(error)) => tracing::warn!(%error, "the mail server does not accept connections"),
            None => {}
        }
        let mut later: BTreeMap<Instant, Vec<Waiting>> = BTreeMap::new();
        loop {
            let due = later.first_key_value().map(|(at, _)| *at);
            let next = tokio::select! {
                biased;
                () = stop.cancelled() => break,
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    later.pop_first().map(|(_, waiting)| waiting).unwrap_or_default()
                }
                mail = mails.recv() => match mail {
                    Some(mail) => vec![Waiting { mail, tries: 0 }],
                    None => break,
                },
            };
            for mut waiting in next {
                let is_over = async {
                    stop.cancelled().await;
                    sleep(LAST_SENDS).await;
                };
                let pause = tokio::select! {
                    sent = self.send(&waiting.mail) => match sent {
                        Ok(()) => continue,
                        Err(Failure::Final) => None,
                        Err(Failure::Temporary) => PAUSES.get(waiting.tries).copied(),
                    },
                    () = is_over => None,
                };
                waiting.tries += 1;
                match pause {
                    Some(pause) => later.entry(Instant::now() + pause).or_default().push(waiting),
                    None => self.give_up(&waiting.mail),
                }
            }
        }
        let last = async {
            let waiting = later.into_values().flatten().map(|waiting| waiting.mail);
            for mail in waiting.chain(std::iter::from_fn(|| mails.try_recv().ok())) {
                if self.send(&mail).await.is_err() {
                    self.give_up(&mail);
                }
            }
        };
        if timeout(LAST_SENDS, last).await.is_err() {
            tracing::warn!("some mails were not sent before the server stopped");
        }
    }

    fn compose(&self, mail: &Mail) -> Option<(Envelope, String)> {
        let to = address(&mail.to)?;
        let date = UNIX_EPOCH + Duration::from_millis(self.clock.now());
        let message = message::compose(mail, &to, &self.sender, date, self.random.bits());
        Some((Envelope::new(Some(self.sender.address.clone()), vec![to]).ok()?, message))
    }

    async fn deliver(&self, envelope: &Envelope, message: &str) -> Result<(), SmtpError> {
        let sent = self.smtp.send(envelope, message.as_bytes()).await;
        // A mail server that refuses one recipient works.
        self.counters
            .is_failing
            .store(sent.as_ref().is_err_and(|error| !error.is_final()), Ordering::Relaxed);
        sent
    }

    async fn send(&self, mail: &Mail) -> Result<(), Failure> {
        let (envelope, message) = self.compose(mail).ok_or(Failure::Final)?;
        if let Err(error) = self.deliver(&envelope, &message).await {
            tracing::warn!(%error, subject = mail.subject, "a mail could not be sent");
            return Err(if error.is_final() { Failure::Final } else { Failure::Temporary });
        }
        self.counters.sent.add(1);
        self.counters.waiting.leave();
        Ok(())
    }

    fn give_up(&self, mail: &Mail) {
        tracing::warn!(subject = mail.subject, "a mail is given up");
        self.counters.failed.add(1);
        self.counters.waiting.leave();
    }
}

/// Why a mail was not sent.
enum Failure {
    /// The mail server may take it later.
    Temporary,
    /// It will never take it.
    Final,
}

/// The recipient's address. Earlier releases have stored some that can't get mail.
fn address(email: &str) -> Option<Address> {
    let MailAddress { local, domain } = MailAddress::parse(email).ok()?;
    // The check that users' addresses have passed is the only one.
    Some(Address::new_dangerous(local, domain))
}
