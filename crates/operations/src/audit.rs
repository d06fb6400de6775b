//! The activity log: who did what, when, and from which IP address.

mod room_changes;

use std::sync::Arc;

use actors::{Clock, Rooms};
use protocol::ErrorCode;
use store::{Store, traits::audit::AuditRecord};
use tokio_util::task::TaskTracker;

use crate::{
    error::Error,
    principal::{Principal, SignedIn},
    rate_limits::KeyedRateLimiter,
};

macro_rules! actions {
    ($($action:ident = $name:literal, $meaning:literal;)*) => {
        /// What the activity log records.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Action {
            $(#[doc = $meaning] $action,)*
        }

        impl Action {
            /// The names and meanings of all actions. A test compares them with the manual.
            pub const ALL: &[(&str, &str)] = &[$(($name, $meaning)),*];

            /// The name in the log. It is public.
            pub const fn name(self) -> &'static str {
                Self::ALL[self as usize].0
            }
        }
    };
}

actions! {
    AccountCreated = "account.created", "An account was created.";
    AccountPasswordChanged = "account.password_changed", "A user changed their password.";
    AccountPasswordResetRequested = "account.password_reset_requested", "A link to reset a password was mailed.";
    AccountPasswordReset = "account.password_reset", "A password was set with such a link, or by the operator.";
    AccountEmailConfirmed = "account.email_confirmed", "A user confirmed an e-mail address.";
    AccountEmailRemoved = "account.email_removed", "A user removed their e-mail address.";
    AccountDisabled = "account.disabled", "An account was disabled.";
    AccountEnabled = "account.enabled", "An account was enabled again.";
    AccountSuspended = "account.suspended", "An account was suspended.";
    AccountUnsuspended = "account.unsuspended", "A suspension was lifted.";
    AccountErased = "account.erased", "The erasure of an account began.";
    AccountRenamed = "account.renamed", "An administrator changed the user name or display name of an account.";
    AccountResetLinkCreated = "account.reset_link_created", "An administrator created a link to reset a password.";
    AccountResetLinkRevoked = "account.reset_link_revoked", "Such a link was revoked.";
    AccountHandedOver = "account.handed_over", "The rooms, bots and webhooks of a user were given to another user.";
    AccountRestricted = "account.restricted", "An account became a guest.";
    AccountUnrestricted = "account.unrestricted", "A guest became an ordinary account.";
    AccountSecondFactorAdded = "account.second_factor_added", "A user added a passkey or an authenticator app.";
    AccountSecondFactorRemoved = "account.second_factor_removed", "A user removed a passkey or their authenticator app.";
    AccountSecondFactorReset = "account.second_factor_reset", "An administrator removed all second factors of a user.";
    AccountRecoveryCodesCreated = "account.recovery_codes_created", "A user replaced their recovery codes.";
    AccountLinked = "account.linked", "An account was linked to an identity provider.";
    AccountUnlinked = "account.unlinked", "Such a link was removed.";
    AccountSignInLinkCreated = "account.sign_in_link_created", "The operator created a link that signs a user in.";
    AccountClaimLinkCreated = "account.claim_link_created", "A link to claim an imported account was created or mailed.";
    AccountClaimed = "account.claimed", "A user claimed an imported account.";
    AccountExported = "account.exported", "A user downloaded their own data.";
    ArchiveImported = "archive.imported", "An import began.";
    ArchiveImportUndone = "archive.import_undone", "The operator began to undo an import.";
    ArchiveExported = "archive.exported", "An export began.";
    AdministratorAppointed = "administrator.appointed", "A user became an administrator of the server.";
    AdministratorRemoved = "administrator.removed", "A user is no longer an administrator of the server.";
    SetupLinkCreated = "setup_link.created", "A link for the first administrator was created.";
    SettingsChanged = "settings.changed", "Settings of the server were changed.";
    UserGroupSet = "user_group.set", "A user group was created or changed.";
    UserGroupDeleted = "user_group.deleted", "A user group was deleted.";
    EmojiCreated = "emoji.created", "A custom emoji was added.";
    EmojiDeleted = "emoji.deleted", "A custom emoji was deleted.";
    SessionCreated = "session.created", "A user signed in.";
    SessionRefused = "session.refused", "A sign-in failed.";
    SessionEnded = "session.ended", "A device was signed out.";
    SessionAllEnded = "session.all_ended", "All devices of a user were signed out.";
    SessionAllExpired = "session.all_expired", "All sessions were expired after a restore.";
    SessionDeviceApproved = "session.device_approved", "A user approved a device code.";
    SessionExpired = "session.expired", "Sessions of a user were expired because of their identity provider, or for lack of a second factor.";
    SessionTokenReused = "session.token_reused", "A replaced refresh token was used again, and its session was revoked.";
    RoomCreated = "room.created", "A room was created.";
    RoomChanged = "room.changed", "The settings of a room were changed.";
    RoomEncrypted = "room.encrypted", "A room was encrypted.";
    RoomDeleted = "room.deleted", "A room was deleted.";
    RoomOwnerSet = "room.owner_set", "A room was given to a new owner.";
    RoomArchived = "room.archived", "A room was archived.";
    RoomUnarchived = "room.unarchived", "An archived room was made writable again.";
    RoomExported = "room.exported", "The operator printed the entries of a room.";
    RoomRetentionSet = "room.retention_set", "The retention of a room was set.";
    RoomsRetained = "rooms.retained", "Retention was applied on command.";
    RoomsPurged = "rooms.purged", "Deleted rooms were purged on command.";
    MemberAdded = "member.added", "An administrator of the server added a user to a room.";
    MemberInvited = "member.invited", "A user was invited to a private room.";
    MemberJoined = "member.joined", "A user joined a private room.";
    MemberLeft = "member.left", "A user left a private room.";
    MemberRole = "member.role", "A member got another role.";
    MemberKicked = "member.kicked", "A member was removed.";
    MemberBanned = "member.banned", "A user was banned.";
    MemberUnbanned = "member.unbanned", "A ban was lifted.";
    MemberMuted = "member.muted", "A member was muted.";
    MemberUnmuted = "member.unmuted", "A mute was lifted.";
    MessageReported = "message.reported", "A message was reported.";
    MessageDeleted = "message.deleted", "The message of another user was deleted.";
    ReportClosed = "report.closed", "The reports of a message were closed for the administrators of its room.";
    ReportDismissed = "report.dismissed", "The reports of a message were closed for the administrators of the server.";
    ReportMessageDeleted = "report.message_deleted", "An administrator of the server deleted a reported message.";
    InviteCreated = "invite.created", "An invitation link was created.";
    InviteRevoked = "invite.revoked", "An invitation link was revoked.";
    BotCreated = "bot.created", "A bot was created.";
    BotDeleted = "bot.deleted", "A bot was deleted.";
    BotTokenCreated = "bot.token_created", "A bot got a token.";
    BotTokenRevoked = "bot.token_revoked", "A token of a bot was revoked.";
    BotRestored = "bot.restored", "The bot of a webhook or command may write in its room again.";
    KeyCreated = "key.created", "A backend got an API key.";
    KeyRevoked = "key.revoked", "An API key was revoked.";
    StaffAdded = "staff.added", "An account became staff of a backend.";
    StaffRemoved = "staff.removed", "An account is no longer staff of a backend.";
    MessageHookSet = "message_hook.set", "A backend set its message hook.";
    MessageHookDeleted = "message_hook.deleted", "A backend deleted its message hook.";
    BackendHooksDeleted = "backend_hooks.deleted", "An administrator deleted the webhook and the message hook of a backend.";
    FcmCredentialsSet = "fcm_credentials.set", "A backend set its credentials for FCM.";
    FcmCredentialsDeleted = "fcm_credentials.deleted", "A backend deleted its credentials for FCM.";
    HookCreated = "hook.created", "An incoming webhook was created.";
    HookRenewed = "hook.renewed", "An incoming webhook got a new URL.";
    HookDeleted = "hook.deleted", "An incoming webhook was deleted.";
    OutgoingHookCreated = "outgoing_hook.created", "An outgoing webhook was created.";
    OutgoingHookDeleted = "outgoing_hook.deleted", "An outgoing webhook was deleted.";
    CommandCreated = "command.created", "A command was created.";
    CommandDeleted = "command.deleted", "A command was deleted.";
    IntegrationSwitchedOff = "integration.switched_off", "A bot, webhook or command was switched off.";
    IntegrationSwitchedOn = "integration.switched_on", "A bot, webhook or command was switched on again.";
    IntegrationExempted = "integration.exempted", "A bot, webhook or command may keep working while its owner is suspended.";
    IntegrationExemptionRemoved = "integration.exemption_removed", "Such an exemption was removed.";
    MailTested = "mail.tested", "A test mail was sent.";
    MailFailed = "mail.failed", "The mail with an invitation was refused or given up.";
    StorageMeasured = "storage.measured", "The files of all users were counted.";
    FilesCleaned = "files.cleaned", "Files that the database does not name were deleted.";
    NodeDrained = "node.drained", "A server was told to stop.";
    NodeStopConfirmed = "node.stop_confirmed", "The operator confirmed that a server of the previous release has stopped.";
    UpdateHeld = "update.held", "The automatic finalisation of an update was switched off.";
    UpdateResumed = "update.resumed", "The automatic finalisation was switched on again.";
    UpdateFinalised = "update.finalised", "An update was finalised.";
    TimeConfirmed = "time.confirmed", "The operator confirmed the date.";
}

/// An entry of the activity log.
pub struct AuditEntry {
    by: Principal,
    action: Action,
    subject: String,
    detail: String,
}

impl AuditEntry {
    /// Adds short further information.
    pub fn with_detail(self, detail: impl ToString) -> Self {
        Self { detail: detail.to_string(), ..self }
    }
}

impl Principal {
    /// The entry for an action. Its `subject` is the user, room or device that the action was done to.
    pub fn action(self, action: Action, subject: impl ToString) -> AuditEntry {
        let detail = if matches!(self, Self::Operator) { "by the operator" } else { "" }.to_owned();
        AuditEntry { by: self, action, subject: subject.to_string(), detail }
    }
}

impl SignedIn {
    /// As [`Principal::action`].
    pub fn action(self, action: Action, subject: impl ToString) -> AuditEntry {
        Principal::from(self).action(action, subject)
    }
}

/// Writes the activity log.
pub struct Audit {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) tasks: TaskTracker,
    /// Records of clients that are not signed in, all together. Further ones are only logged as a warning.
    pub(crate) anonymous_records: KeyedRateLimiter,
}

impl Audit {
    /// Writes an entry. If that fails, the action still counts, and the failure is logged.
    pub async fn record(&self, entry: AuditEntry) {
        let (action, subject) = (entry.action.name(), entry.subject.clone());
        if matches!(entry.by, Principal::Anonymous(_)) && self.anonymous_records.take(&()).is_err() {
            tracing::warn!(
                action,
                "too many actions of clients that are not signed in: one is missing from the activity log"
            );
        } else if let Err(error) = self.store.record(&self.record_of(entry)).await {
            tracing::error!(%error, action, subject, "an action is missing from the activity log");
        }
    }

    /// Writes an entry for an administrator, who has to know if that fails.
    pub async fn try_record(&self, entry: AuditEntry) -> Result<(), Error> {
        self.store.record(&self.record_of(entry)).await.map_err(|error| {
            tracing::error!(%error, "an action is missing from the activity log");
            Error::new(
                ErrorCode::Unknown,
                "the command succeeded, but could not be recorded in the activity log",
            )
        })
    }

    fn record_of(&self, AuditEntry { by, action, subject, detail }: AuditEntry) -> AuditRecord {
        let (actor, address) = match by {
            Principal::Operator => (None, None),
            Principal::User(user, address) => (Some(user), Some(address.to_string())),
            Principal::Anonymous(address) => (None, Some(address.to_string())),
        };
        AuditRecord {
            at: self.clock.now(),
            actor,
            action: action.name().to_owned(),
            subject,
            address,
            detail,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_every_action() {
        let manual = include_str!("../../../docs/reference/activity-log.md");
        for (name, meaning) in Action::ALL {
            assert!(manual.contains(&format!("| `{name}` | {meaning} |")), "{name}");
        }
    }
}
