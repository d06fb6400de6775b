//! All kinds of [documents](crate::traits::documents), and who owns them. Erasing a user and deleting a room follow from
//! this table: see [`crate::rules::removal::ownership`]. A [`Record`](crate::traits::documents::Record) can't be stored without a line in it.

/// Lists of the whole server are spread over so many parents, from 0.
pub const SLOTS: u128 = 16;

/// Who owns the documents of a kind, and where their keys name the owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// The parent is a user.
    User,
    /// The parent is a room.
    Room,
    /// The parent is a user and the id is a room. The document is deleted with either.
    UserAndRoom,
    /// The parent is a room and the id is a user. The document is deleted with either.
    RoomAndUser,
    /// The parent is the [`commit_parent`](crate::rules::encryption::commit_parent) of an encrypted room.
    Commit,
    /// The id is a user, and the parent is that id modulo [`SLOTS`], so that all users with such a document can be listed.
    ListedUser,
    /// The document belongs to the server. Its parent is less than [`SLOTS`].
    Server,
    /// The key names no owner. Only for documents that expire.
    Nobody,
}

/// How long the documents of a kind are kept, unless their owner is deleted first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    /// Until they are deleted.
    Permanent,
    /// Until their [`Lifetime`](crate::traits::documents::Lifetime) is over.
    Expiring,
}

macro_rules! kinds {
    ($($kind:ident = $name:literal, $owner:ident, $retention:ident;)*) => {
        /// A kind of document.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Kind {
            $(#[doc = concat!("Stored as `", $name, "`.")] $kind,)*
        }

        impl Kind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind),*];

            /// The name in the database. It is a stored format.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)* }
            }

            /// Who owns the documents.
            pub const fn owner(self) -> Owner {
                match self { $(Self::$kind => Owner::$owner,)* }
            }

            /// How long the documents are kept.
            pub const fn retention(self) -> Retention {
                match self { $(Self::$kind => Retention::$retention,)* }
            }
        }
    };
}

kinds! {
    Bot = "bot", User, Permanent;
    OwnedBot = "owned_bot", User, Permanent;
    DeletedBot = "deleted_bot", User, Permanent;
    BotToken = "bot_token", User, Permanent;
    Exemption = "exemption", User, Permanent;
    Position = "position", UserAndRoom, Permanent;
    UnfinishedMessage = "unfinished_message", Nobody, Expiring;
    Scheduled = "scheduled", User, Permanent;
    Drafts = "drafts", UserAndRoom, Permanent;
    QuietTimes = "quiet_times", User, Permanent;
    ProfileDetails = "profile_details", User, Permanent;
    InboxEntry = "inbox_entry", User, Expiring;
    InboxStates = "inbox_states", UserAndRoom, Expiring;
    ReceiptConsent = "receipt_consent", ListedUser, Permanent;
    ErasedMessages = "erased_messages", Room, Permanent;

    IncomingHook = "incoming_hook", Room, Permanent;
    OutgoingHook = "outgoing_hook", Room, Permanent;
    ListedHook = "listed_hook", Server, Permanent;
    Command = "command", Room, Permanent;
    CommandRun = "command_run", Nobody, Expiring;
    ArchiveLock = "archive_lock", Room, Permanent;
    OwnArchival = "own_archival", Room, Permanent;
    PreviewSetting = "preview_setting", Room, Permanent;
    Preview = "preview", Nobody, Expiring;
    PreviewPicture = "preview_picture", Nobody, Expiring;

    KeyBox = "key_box", User, Permanent;
    KeyOwner = "key_owner", ListedUser, Permanent;
    KeyPackages = "key_packages", User, Permanent;
    KeyApproval = "key_approval", User, Expiring;
    KeyBackup = "key_backup", RoomAndUser, Permanent;
    KeyCheck = "key_check", Server, Permanent;
    OwedKeys = "owed_keys", UserAndRoom, Permanent;
    Commit = "commit", Commit, Permanent;
    CommitGroup = "commit_group", Commit, Permanent;
    CommitSummary = "commit_summary", Commit, Permanent;
    ReportedKeys = "reported_keys", Room, Expiring;
    ReportedFiles = "reported_files", Nobody, Expiring;

    Backend = "backend", Server, Permanent;
    Staff = "staff", ListedUser, Permanent;
    ExternalIdentity = "external_identity", User, Permanent;
    IdentityOwner = "identity_owner", Server, Permanent;
    ProviderAccess = "provider_access", ListedUser, Permanent;
    ProviderUptime = "provider_uptime", Server, Permanent;
    SecondFactors = "second_factors", User, Permanent;
    Confirmation = "confirmation", User, Expiring;
    DeviceCodeGuesses = "device_code_guesses", User, Expiring;
    PendingSignIn = "pending_sign_in", Nobody, Expiring;
    UserDetails = "user_details", User, Permanent;
    RoomDetails = "room_details", Room, Permanent;
    FeedRoom = "feed_room", Server, Permanent;
    FeedPage = "feed_page", Nobody, Expiring;
    ReportReason = "report_reason", User, Expiring;
    FeedEnd = "feed_end", Server, Permanent;
    FeedCursors = "feed_cursors", Server, Permanent;
    FeedWebhook = "feed_webhook", Server, Permanent;
    FcmCredentials = "fcm_credentials", Server, Permanent;
    PushDevices = "push_devices", User, Expiring;
    PushDeviceOwner = "push_device_owner", Nobody, Expiring;

    ServerHeartbeat = "server_heartbeat", Nobody, Expiring;
    ServerRun = "server_run", Server, Permanent;
    Job = "job", Server, Permanent;
    UnsentNotifications = "unsent_notifications", Server, Expiring;
    StoredMail = "stored_mail", Server, Expiring;
    PendingPurge = "pending_purge", Server, Permanent;
    Restore = "restore", Server, Permanent;
    ResumedSession = "resumed_session", Server, Permanent;
    Administration = "administration", Server, Permanent;
    InviteDetails = "invite_details", Server, Permanent;
    ResetLink = "reset_link", ListedUser, Permanent;
    ListedBot = "listed_bot", ListedUser, Permanent;
    DailyUsage = "daily_usage", Server, Expiring;
    StorageUsage = "storage_usage", Server, Permanent;
    UserGroup = "user_group", Server, Permanent;
    CustomEmoji = "custom_emoji", Server, Permanent;
    EmojiPicture = "emoji_picture", Server, Permanent;

    ImportedId = "imported_id", Server, Permanent;
    UnclaimedAccount = "unclaimed_account", ListedUser, Permanent;
    ImportedUser = "imported_user", User, Permanent;
    ImportedAddress = "imported_address", Server, Permanent;
    ImportExclusion = "import_exclusion", Room, Permanent;
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_stored_kind_is_declared_once() {
        let names: BTreeSet<_> = Kind::ALL.iter().map(|kind| kind.name()).collect();
        assert_eq!(names.len(), Kind::ALL.len());
        for line in include_str!("../../fixtures/bf25a94f/documents.txt").lines() {
            assert!(names.contains(line.split_once(' ').unwrap().0), "{line}");
        }
    }

    #[test]
    fn documents_without_an_owner_expire() {
        for kind in Kind::ALL.iter().filter(|kind| kind.owner() == Owner::Nobody) {
            assert_eq!(kind.retention(), Retention::Expiring, "{kind:?}");
        }
    }
}
