//! Mails that nobody waits for, and whose loss nobody would notice: invitations, and links to imported accounts.
//!
//! Such a mail is stored, encrypted because of its link, until the mail server has accepted or refused it. If its server stops or crashes
//! first, the next server sends it, or another one of the cluster. So it may be sent twice.

use std::time::Duration;

use actors::PeerId;
use protocol::Millis;
use serde::{Deserialize, Serialize};
use store::{
    StoreError,
    rules::programs::integrations::RecordId,
    traits::{
        accounts::SERVER_INVITES,
        documents::{Lifetime, Record},
        kinds::kind,
    },
};
use tokio::time::sleep;

use super::{Accounts, MailedLink, server_invites::InviteDetails};
use crate::{
    audit::Action,
    credentials::vault::Sealed,
    error::Error,
    mail::{Mail, Receipt},
    principal::{OPERATOR, Principal},
};

/// The parent of all stored mails. The server on which it is placed sends those of servers that are gone.
const SLOT: u128 = 0;
/// As long as an invitation is valid by default.
const LIFETIME: Millis = 7 * 24 * 60 * 60_000;
/// The pause after a failure of the store.
const RETRY_PAUSE: Duration = Duration::from_secs(5);

/// Its JSON is a stored format.
#[derive(Clone, Serialize, Deserialize)]
struct StoredMail {
    id: RecordId,
    link: MailedLink,
    /// The recipient, the subject and the text.
    content: Sealed,
    stored_at: Millis,
    /// The node of a cluster in whose queue it is.
    holder: Option<PeerId>,
}

impl Record for StoredMail {
    kind! {
        name: "stored_mail", owner: Server, retention: Expiring, since: V0_5, other_users: IdsStay,
        restore: AsInBackup("the work is checked again before it is done"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (SLOT, self.id.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.stored_at, until: self.stored_at + LIFETIME })
    }
}

impl Accounts {
    /// Queues a mail, and stores it unless servers of 0.4.0 may still run.
    pub(super) async fn send_stored(&self, link: MailedLink, mail: Mail) -> Result<(), Error> {
        let content = self.credentials.vault().await?.seal(
            OPERATOR,
            &(&mail.to, &mail.subject, &mail.text),
            &*self.random,
        );
        let (id, stored_at) = (RecordId::from_u128(self.random.bits()), self.clock.now());
        let stored = StoredMail { id, link, content, stored_at, holder: self.rooms.this_node() };
        // First, so that the search for abandoned mails leaves it alone.
        self.links.mailer()?.held().insert(id);
        match self.store.records().create(&stored).await {
            Ok(_) | Err(StoreError::NotFinalised(_)) => {}
            Err(error) => {
                self.release_mail(id);
                return Err(error.into());
            }
        }
        self.queue_stored(stored, mail)
    }

    fn release_mail(&self, id: RecordId) {
        self.mailer.iter().for_each(|mailer| _ = mailer.held().remove(&id));
    }

    fn queue_stored(&self, stored: StoredMail, mail: Mail) -> Result<(), Error> {
        let (this, to) = (self.this.clone(), mail.to.clone());
        let receipt = Receipt::new(move |is_sent| {
            let Some(operations) = this.upgrade() else { return };
            operations.tasks.clone().spawn(async move {
                if let Err(error) = operations.finish_stored(&stored, &to, is_sent).await {
                    tracing::warn!(%error, "can't record what has become of a mail: it will be sent again");
                }
                operations.release_mail(stored.id);
            });
        });
        self.links.mailer()?.send(Mail { receipt, ..mail });
        Ok(())
    }

    async fn finish_stored(&self, stored: &StoredMail, to: &str, is_sent: bool) -> Result<(), Error> {
        if !is_sent {
            tracing::warn!("an invitation could not be mailed: the activity log names its recipient");
            let subject = match stored.link {
                MailedLink::Invitation(invite) => {
                    let fail = |details: Option<InviteDetails>| {
                        Some(InviteDetails { mail_failed: true, ..details? })
                    };
                    self.store.records().change((0, invite.as_u128()), fail).await?;
                    invite.to_string()
                }
                MailedLink::ImportedAccount(user) => {
                    self.forget_claim_mail(user, stored.stored_at).await?;
                    user.to_string()
                }
            };
            self.audit.record(Principal::Operator.action(Action::MailFailed, subject).with_detail(to)).await;
        }
        Ok(self.store.records::<StoredMail>().delete(stored.key()).await.map(drop)?)
    }

    /// Sends the mails of servers that are gone, now and whenever the cluster changes.
    pub(crate) async fn resume_stored_mails(&self) {
        let mut changes = self.rooms.servers().cluster_changes();
        while self.mailer.is_some() {
            changes.mark_unchanged();
            if let Err(error) = self.resume_abandoned_mails().await {
                tracing::warn!(%error, "stored mails wait for the database");
                sleep(RETRY_PAUSE).await;
            } else if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn resume_abandoned_mails(&self) -> Result<(), Error> {
        if !self.rooms.is_home(SLOT) {
            return Ok(());
        }
        let (others, holder) = (self.rooms.other_nodes(), self.rooms.this_node());
        for listed in self.store.records::<StoredMail>().list_all(SLOT).await? {
            let is_held = listed.holder.is_some_and(|node| others.contains(&node));
            if is_held || self.links.mailer()?.held().contains(&listed.id) {
                continue;
            }
            let content = self.credentials.vault().await?.open(OPERATOR, &listed.content);
            let Some((to, subject, text)) = content else {
                self.finish_stored(&listed, "", false).await?;
                continue;
            };
            if !self.is_still_wanted(listed.link).await? {
                self.store.records::<StoredMail>().delete(listed.key()).await?;
            } else if let Some(stored) =
                self.store.records().change(listed.key(), |now| Some(StoredMail { holder, ..now? })).await?
            {
                self.links.mailer()?.held().insert(stored.id);
                self.queue_stored(stored, Mail { to, subject, text, ..Mail::default() })?;
            }
        }
        Ok(())
    }

    async fn is_still_wanted(&self, link: MailedLink) -> Result<bool, Error> {
        match link {
            MailedLink::Invitation(invite) => {
                let invite = self.store.invite(SERVER_INVITES, invite).await?;
                Ok(invite
                    .is_some_and(|one| !one.revoked && one.uses == 0 && self.clock.now() < one.expires_at))
            }
            MailedLink::ImportedAccount(user) => match self.store.user(user).await? {
                Some(account) if !account.is_closed() => self.has_mailed_claim_link(account).await,
                Some(_) | None => Ok(false),
            },
        }
    }
}
