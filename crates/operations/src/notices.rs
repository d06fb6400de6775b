//! Notices: direct messages from the server. As ordinary messages, they reach every client, and cause notifications and mails.

use std::sync::Arc;

use actors::{
    Rooms,
    rooms::{NewEntry, NewRoom, RoomCommand, direct_room},
};
use protocol::{
    Body, ErrorCode, Kind, RoomId, Seq, UserId, WriterId,
    entry::{Durability, HistoryAccess, Visibility},
};
use serde::Serialize;
use serde_json::json;
use store::{
    Store,
    rules::programs::{bots::bot_id, integrations::RecordId},
    traits::{
        accounts::{AccountKind, UserRecord},
        emails::confirmed_email,
        notifications::MAX_BROWSERS,
    },
};
use telemetry::TraceContext;

use crate::{
    directory::Directory,
    error::{Error, may_succeed_later},
    mail,
    mail::Mailer,
    policy::Policy,
    server_rights::ServerRights,
    validate::DISPLAY_NAMES,
};

/// The author of all notices. Clients trust the field `notice` only in its messages.
pub const NOTICES_BOT: UserId = bot_id(0);
/// No user can choose a name with a colon.
const BOT_NAME: &str = "rookery:notices";

/// The field `notice` of the message, from which clients write the text in their own language. `by` is the name of an administrator,
/// and absent for the operator. An erasure deletes the notices that name its user in `by`, `to` or `user`.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Notice {
    Report,
    ResetLink {
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<String>,
    },
    SuspensionAhead {
        #[serde(flatten)]
        pausing: Pausing,
        days: u64,
    },
    Suspended {
        #[serde(flatten)]
        pausing: Pausing,
    },
    Unlinked {
        user: String,
        provider: String,
    },
    GroupsOmitted {
        user: String,
        provider: String,
    },
    /// The new account `user` is similar `to` an older one.
    SimilarAccount {
        user: String,
        to: String,
        provider: String,
    },
    SsoRequired {
        days: u64,
    },
    PushLimit {
        limit: usize,
    },
    Reminder {
        room: RoomId,
        #[serde(skip_serializing_if = "Option::is_none")]
        seq: Option<Seq>,
        #[serde(skip_serializing_if = "Option::is_none")]
        note: Option<String>,
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        repeats: bool,
    },
    /// A scheduled message was refused.
    NotSent {
        room: RoomId,
        id: RecordId,
        code: ErrorCode,
    },
    SecondFactorAdded,
    SecondFactorReset {
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<String>,
    },
    HandOver {
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<String>,
        to: String,
    },
    HandOverReceived {
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<String>,
        user: String,
        has_integrations: bool,
        secrets_replaced: bool,
    },
}

/// What pauses while a user is suspended.
#[derive(Serialize)]
pub(crate) struct Pausing {
    pub(crate) user: String,
    /// The names of their bots.
    pub(crate) bots: Vec<String>,
    /// The number of their outgoing webhooks.
    pub(crate) webhooks: u64,
    pub(crate) commands: u64,
}

impl Pausing {
    fn text(&self) -> String {
        let counts = [(self.webhooks, "outgoing webhook"), (self.commands, "command")]
            .into_iter()
            .filter(|(count, _)| *count > 0);
        let parts = self
            .bots
            .iter()
            .map(|bot| format!("the bot `{bot}`"))
            .chain(counts.map(|(count, noun)| counted(count, noun)));
        format!(
            "{}. Administrators can exempt these, or hand them over.",
            parts.collect::<Vec<_>>().join(", ")
        )
    }
}

fn counted(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

impl Notice {
    /// `None` for a notice that is never mailed.
    const fn mail_subject(&self) -> Option<&'static str> {
        match self {
            Self::SecondFactorAdded => Some("A second factor was added to your account"),
            Self::SecondFactorReset { .. } => Some("Your second factors were removed"),
            Self::SuspensionAhead { .. } => Some("Sign in to keep your bots and webhooks working"),
            Self::Suspended { .. } => Some("Your bots and webhooks are paused"),
            Self::GroupsOmitted { .. } => Some("Your groups could not be checked"),
            Self::SsoRequired { .. } => Some("Link your account to single sign-on"),
            _ => None,
        }
    }

    fn text(&self, public_url: &str) -> String {
        let who = |by: &Option<String>| {
            by.as_ref().map_or("The operator of this server".to_owned(), |name| {
                format!("The administrator `{name}`")
            })
        };
        match self {
            Self::Report => format!("A message was reported. Review it at {public_url}/#/admin/reports"),
            Self::Reminder { note: Some(note), .. } => format!("Reminder: {note}\n\n{public_url}/#/later"),
            Self::Reminder { .. } => format!("You have asked for a reminder: {public_url}/#/later"),
            Self::NotSent { .. } => {
                format!("A message that you scheduled could not be sent. Its text is at {public_url}/#/later")
            }
            Self::ResetLink { by } => format!(
                "{} has created a link to reset your password. Whoever opens it within 24 hours can take over your account. If you \
                 did not ask for it, change your password now: that makes the link invalid.",
                who(by)
            ),
            Self::SecondFactorReset { by } => {
                format!(
                    "{} has removed your passkeys, your authenticator app and your recovery codes. Set them up again.",
                    who(by)
                )
            }
            Self::SecondFactorAdded => {
                "A passkey or an authenticator app was added to your account. If that was not you, tell an \
                 administrator now."
                    .to_owned()
            }
            Self::HandOverReceived { by, user, has_integrations, secrets_replaced } => {
                let advice = match (has_integrations, secrets_replaced) {
                    (false, _) => "",
                    (true, true) => {
                        " The tokens of the bots are revoked, and outgoing webhooks and commands are switched off. Create new \
                         ones where they are still needed, and check that the senders of incoming webhooks have their current URLs."
                    }
                    (true, false) => {
                        " The previous owner can still read with the old tokens, outgoing webhooks and commands. Replace \
                         them, and renew the URLs of incoming webhooks."
                    }
                };
                format!(
                    "{} has handed the rooms, bots and webhooks of `{user}` over to you.{advice}",
                    who(by)
                )
            }
            Self::SuspensionAhead { pausing, days } => format!(
                "The account `{}` will be suspended unless its user signs in within {}. That will pause: {}",
                pausing.user,
                counted(*days, "day"),
                pausing.text()
            ),
            Self::Suspended { pausing } => format!(
                "The account `{}` is suspended until its user signs in again. That has paused: {}",
                pausing.user,
                pausing.text()
            ),
            Self::Unlinked { user, provider } => format!(
                "`{user}` has unlinked their account from {provider}, so removing them there no longer ends their access. You \
                 can require single sign-on at {public_url}/#/admin/settings"
            ),
            Self::GroupsOmitted { user, provider } => format!(
                "{provider} leaves out the groups of `{user}`, because they are too many. So this user has nothing that groups \
                 grant. The provider's administrator can send only the groups that are assigned to this application."
            ),
            Self::SimilarAccount { user, to, provider } => format!(
                "The new account `{user}` from {provider} may belong to the same person as `{to}`. If so, erase the new account. \
                 They can then link the old one."
            ),
            Self::PushLimit { limit } => format!(
                "Notifications reach only the {limit} browsers in which you have opened this chat last. Sign out those that you no \
                 longer use."
            ),
            Self::SsoRequired { days } => format!(
                "This server now requires single sign-on. Link your account in your settings within {}. Otherwise you will be \
                 signed out, and your bots, outgoing webhooks and commands will pause.",
                counted(*days, "day")
            ),
            Self::HandOver { by, to } => {
                format!("{} has handed your rooms, bots and webhooks over to `{to}`.", who(by))
            }
        }
    }
}

/// Sends direct messages from the server.
pub struct Notices {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) mailer: Option<Mailer>,
    pub(crate) policy: Policy,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
}

impl Notices {
    /// Sends a notice, once for each `id`.
    pub(crate) async fn send_notice(&self, to: UserId, id: u128, notice: &Notice) -> Result<(), Error> {
        self.post_notice(to, id, notice).await.map(drop)
    }

    /// The same. Returns the room and the entry of the notice, if it is stored.
    pub(crate) async fn post_notice(
        &self,
        to: UserId,
        id: u128,
        notice: &Notice,
    ) -> Result<Option<(RoomId, Seq)>, Error> {
        self.create_notices_bot().await?;
        let room = direct_room(NOTICES_BOT, to);
        let new = NewRoom {
            room,
            by: NOTICES_BOT,
            peer: Some(to),
            name: String::new(),
            topic: String::new(),
            visibility: Visibility::Direct,
            durability: Durability::Durable,
            history: HistoryAccess::All,
        };
        self.rooms.create(new).await?;
        // Otherwise it would count as a stranger's request.
        self.rooms.command(room, to, RoomCommand::Join { invite: None }).await?;
        let body = json!({ "text": notice.text(&self.policy.public_url), "notice": notice });
        let body = Body::new(&body).expect("a notice is a short object");
        let (writer, trace) = (WriterId::from_u128(id), TraceContext::NONE);
        let message = NewEntry {
            user: NOTICES_BOT,
            writer,
            n: 1,
            kind: Kind::Message,
            target: None,
            body,
            trace,
            seen: Default::default(),
        };
        match self.rooms.post(room, message).await {
            Err(refusal) if may_succeed_later(&refusal) => Err(refusal.into()),
            // The user has encrypted the room, or this is a repeat.
            Err(refusal) => Ok(refusal.seq.map(|seq| (room, seq))),
            Ok((seq, _)) => Ok(Some((room, seq))),
        }
    }

    /// Sends a user a notice about their own account, also by mail. Such mails have no messages, so suspended users get them, too.
    pub(crate) async fn tell_user(
        &self,
        account: &UserRecord,
        id: u128,
        notice: &Notice,
    ) -> Result<(), Error> {
        self.send_notice(account.user, id, notice).await?;
        if let Some((mailer, subject)) = self.mailer.as_ref().zip(notice.mail_subject())
            && !account.is_closed()
            && let Some(email) = confirmed_email(&*self.store, account).await?
        {
            let server = &self.policy.public_url;
            mailer.send(mail::notice(&email, &account.name, server, subject, &notice.text(server)));
        }
        Ok(())
    }

    /// Tells a user, once, that not all their browsers get notifications.
    pub async fn tell_of_push_limit(&self, user: UserId) -> Result<(), Error> {
        self.send_notice(
            user,
            u128::from_be_bytes(*b"push limit, once"),
            &Notice::PushLimit { limit: MAX_BROWSERS },
        )
        .await
    }

    /// Sends a notice about this user to all other administrators.
    pub(crate) async fn tell_administrators(
        &self,
        user: UserId,
        id: u128,
        notice: &Notice,
    ) -> Result<(), Error> {
        for &administrator in &self.server_rights.administration().await?.administrators {
            if administrator != user {
                self.send_notice(administrator, id, notice).await?;
            }
        }
        Ok(())
    }

    /// The user comes last, so that a repeat after a failure sends no second mail.
    pub(crate) async fn tell_user_and_administrators(
        &self,
        account: &UserRecord,
        id: u128,
        notice: &Notice,
    ) -> Result<(), Error> {
        self.tell_administrators(account.user, id, notice).await?;
        self.tell_user(account, id, notice).await
    }

    pub(crate) async fn create_notices_bot(&self) -> Result<(), Error> {
        if self.store.user(NOTICES_BOT).await?.is_some() {
            return Ok(());
        }
        let account =
            self.directory.new_bot_account(BOT_NAME.to_owned(), DISPLAY_NAMES[0].to_owned()).await?;
        self.directory
            .store_account(&UserRecord { user: NOTICES_BOT, kind: AccountKind::System, ..account })
            .await
    }
}
