//! Names everything that a server stores and an archive does not. A new kind of document does not compile until it is named here.

use std::collections::BTreeSet;

use store::traits::kinds::Kind;

/// What the tables other than that of documents have.
const IN_TABLES: [&str; 11] = [
    "passwords and login sessions",
    "whether e-mail addresses are confirmed",
    "users' status texts, colours and last visits",
    "users' preferences, such as saved messages",
    "the users whom users have blocked",
    "settings of notifications, push subscriptions and mails about unread messages",
    "read marks, and which threads users follow",
    "earlier versions of messages, and the notices of joins and of changes to rooms",
    "reports of messages, and the activity log",
    "invitation links and reset links",
    "the server's signing keys",
];

pub(super) fn all() -> BTreeSet<&'static str> {
    Kind::ALL.iter().copied().filter_map(of_documents).chain(IN_TABLES).collect()
}

/// `None` for what an archive has, and for a server's own bookkeeping, which means nothing elsewhere.
const fn of_documents(kind: Kind) -> Option<&'static str> {
    Some(match kind {
        Kind::Bot | Kind::OwnedBot | Kind::BotToken | Kind::Exemption | Kind::Position => {
            "the owners, tokens and positions of bots"
        }
        Kind::IncomingHook | Kind::OutgoingHook | Kind::Command => "webhooks and commands",
        Kind::UnfinishedMessage => "the text of messages that are still being streamed",
        Kind::Scheduled => "scheduled messages and reminders",
        Kind::Drafts => "drafts",
        Kind::QuietTimes => "settings of notifications, push subscriptions and mails about unread messages",
        Kind::InboxEntry | Kind::InboxStates => "inboxes, and the states of their items",
        Kind::ReceiptConsent => "users' consent to read receipts",
        Kind::ArchiveLock | Kind::OwnArchival => "who may make an archived room writable",
        Kind::PreviewSetting | Kind::Preview | Kind::PreviewPicture => {
            "link previews, and whether rooms allow them"
        }
        Kind::KeyBox
        | Kind::KeyPackages
        | Kind::KeyApproval
        | Kind::KeyBackup
        | Kind::Commit
        | Kind::CommitGroup
        | Kind::CommitSummary => "encryption keys, and that a room is encrypted",
        Kind::ReportedKeys | Kind::ReportedFiles | Kind::ReportReason => {
            "reports of messages, and the activity log"
        }
        Kind::Backend | Kind::Staff | Kind::FeedPage | Kind::FeedWebhook => {
            "the API keys, staff, hooks and feeds of backends"
        }
        Kind::FcmCredentials | Kind::PushDevices | Kind::PushDeviceOwner => {
            "backends' credentials for push notifications, and the devices of their users"
        }
        Kind::ExternalIdentity | Kind::IdentityOwner | Kind::ProviderAccess => "links to identity providers",
        Kind::SecondFactors => "passkeys, authenticator apps and recovery codes",
        Kind::Administration => "the server's settings, name and logo",
        Kind::InviteDetails | Kind::ResetLink | Kind::UnclaimedAccount => "invitation links and reset links",
        Kind::DailyUsage | Kind::StorageUsage => "statistics of usage",
        Kind::ImportedId | Kind::ImportedUser | Kind::ImportExclusion => "what earlier imports remember",
        Kind::UserDetails
        | Kind::ProfileDetails
        | Kind::RoomDetails
        | Kind::UserGroup
        | Kind::CustomEmoji
        | Kind::EmojiPicture
        | Kind::DeletedBot
        | Kind::ErasedMessages
        | Kind::ListedHook
        | Kind::CommandRun
        | Kind::KeyOwner
        | Kind::KeyCheck
        | Kind::OwedKeys
        | Kind::ProviderUptime
        | Kind::Confirmation
        | Kind::DeviceCodeGuesses
        | Kind::PendingSignIn
        | Kind::FeedRoom
        | Kind::FeedEnd
        | Kind::FeedCursors
        | Kind::ServerHeartbeat
        | Kind::ServerRun
        | Kind::StoredMail
        | Kind::Job
        | Kind::UnsentNotifications
        | Kind::PendingPurge
        | Kind::Restore
        | Kind::ResumedSession
        | Kind::ListedBot
        | Kind::ImportedAddress => return None,
    })
}
