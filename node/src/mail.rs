//! Sends mails to users through the configured mail server, one after the other.
//!
//! A mail that the mail server can't take now is tried again later; others pass it meanwhile. Invitations are also stored.
//! Other mails wait only in memory: after a crash, people ask for another one. Digests use a connection of their own, so they delay no other mail.

mod backlog;
mod message;
mod smtp;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, UNIX_EPOCH},
};

use actors::{Clock, SecureRandom};
use anyhow::{Context, Result};
use lettre::{Address, Message};
use operations::{
    digest::Digests,
    mail::{Mail, MailAddress, MailCounters, MailFailure, Mailer},
};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_util::sync::CancellationToken;

use self::{
    backlog::Backlog,
    smtp::{MailServer, SmtpError},
};
use crate::{
    config::{Config, Sender},
    context::NodeContext,
    settings,
};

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

/// Starts the task that sends digests.
///
/// # Errors
/// As [`start`].
pub(crate) fn start_digests(node: &NodeContext, mailer: &Mailer, digests: Digests) -> Result<()> {
    let client = MailClient::new(node, mailer.counters().clone(), mailer.takes_utf8().clone())?;
    let stop = node.stop.clone();
    node.tasks.spawn(async move {
        let client = &client;
        digests.run(|mail| async move { Box::pin(client.send(&mail)).await }, stop).await;
    });
    Ok(())
}

/// Makes one attempt to send a mail, past the queue.
///
/// # Errors
/// The reason why the mail server has not accepted it.
pub(crate) async fn send_now(node: &NodeContext, counters: Arc<MailCounters>, mail: &Mail) -> Result<()> {
    let client = MailClient::new(node, counters, Arc::default())?;
    let message = client.compose(mail).context("this address can't get mail")?;
    let sent = timeout(TEST_TIMEOUT, Box::pin(client.deliver(&message))).await;
    Ok(sent.unwrap_or(Err(SmtpError::Timeout))?)
}

/// Fails if [`start`] would.
pub(crate) fn check(config: &Config) -> Result<()> {
    MailServer::new(&config.mail, &settings::public_url(&config.listen), Arc::default()).map(drop)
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
        let mut backlog = Backlog::default();
        let is_over = async {
            stop.cancelled().await;
            sleep(LAST_SENDS).await;
        };
        let send_all = async {
            while !stop.is_cancelled() {
                self.send_next(&mut backlog, &mut mails, &stop).await;
            }
            receive(&mut backlog, &mut mails);
            let (stored, others): (Vec<_>, Vec<_>) =
                backlog.into_mails().partition(|mail| mail.receipt.is_expected());
            stored.into_iter().for_each(|_| self.counters.waiting.leave());
            for mail in others {
                if self.send(&mail).await != Err(MailFailure::Temporary) {
                    self.counters.waiting.leave();
                }
            }
        };
        tokio::select! {
            () = Box::pin(send_all) => {}
            () = is_over => {}
        }
        if let unsent @ 1.. = self.counters.waiting.get() {
            self.counters.give_up(unsent, "the server stops");
        }
    }

    /// Sends the most urgent mail, or waits until there may be one.
    async fn send_next(
        &self,
        backlog: &mut Backlog,
        mails: &mut mpsc::Receiver<Mail>,
        stop: &CancellationToken,
    ) {
        receive(backlog, mails);
        let Some(next) = backlog.take(Instant::now()) else {
            let due = backlog.next_due();
            return tokio::select! {
                () = stop.cancelled() => {}
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
                Some(mail) = mails.recv() => backlog.add(mail, Instant::now()),
            };
        };
        if self.send(&next.mail).await != Err(MailFailure::Temporary) {
            self.counters.waiting.leave();
            return;
        }
        let receipt = next.mail.receipt.clone();
        if !backlog.retry(next, Instant::now()) {
            self.counters.give_up(1, "the mail server is not available");
            receipt.report(false);
        }
    }

    fn compose(&self, mail: &Mail) -> Option<Message> {
        let date = UNIX_EPOCH + Duration::from_millis(self.clock.now());
        message::compose(mail, address(&mail.to)?, &self.sender, date, self.random.bits())
    }

    async fn deliver(&self, message: &Message) -> Result<(), SmtpError> {
        let sent = self.smtp.send(message.envelope(), &message.formatted()).await;
        // A mail server that refuses one recipient works.
        self.counters
            .is_failing
            .store(sent.as_ref().is_err_and(|error| !error.is_final()), Ordering::Relaxed);
        sent
    }

    /// Makes one attempt, and counts a final result.
    async fn send(&self, mail: &Mail) -> Result<(), MailFailure> {
        let sent = self.try_send(mail).await;
        match sent {
            Ok(()) => self.counters.sent.add(1),
            Err(MailFailure::Final) => self.counters.failed.add(1),
            Err(MailFailure::Temporary) => return sent,
        }
        mail.receipt.report(sent.is_ok());
        sent
    }

    async fn try_send(&self, mail: &Mail) -> Result<(), MailFailure> {
        let Some(message) = self.compose(mail) else {
            tracing::warn!(subject = mail.subject, "a mail has an invalid recipient");
            return Err(MailFailure::Final);
        };
        self.deliver(&message).await.map_err(|error| {
            tracing::warn!(%error, subject = mail.subject, "a mail could not be sent");
            if error.is_final() { MailFailure::Final } else { MailFailure::Temporary }
        })
    }
}

fn receive(backlog: &mut Backlog, mails: &mut mpsc::Receiver<Mail>) {
    while let Ok(mail) = mails.try_recv() {
        backlog.add(mail, Instant::now());
    }
}

/// The recipient's address. Earlier releases have stored some that can't get mail.
fn address(email: &str) -> Option<Address> {
    let MailAddress { local, domain } = MailAddress::parse(email).ok()?;
    // The check that users' addresses have passed is the only one.
    Some(Address::new_dangerous(local, domain))
}
