//! Every kind of document is read and written as the releases have stored it.

use store::{
    rules::{
        encryption::{KeyCheck, KeyOwner, OwedKeys},
        notifications::{fcm::FcmCredentials, inbox::InboxRecord, quiet_times::QuietTimes},
        people::{account_policy::Exemption, evidence::ReportedFiles},
        programs::{
            backends::{Backend, ExternalIdentity, RoomDetails, UserDetails},
            bots::{Bot, BotToken, DeletedBot, ListedBot, OwnedBot, Position},
            feed::{FeedEnd, FeedPage, FeedRoom, FeedWebhook, ReportReason, StoredCursors},
            integrations::{
                CachedPreview, Command, CommandRun, IncomingHook, ListedHook, OutgoingHook, PreviewPicture,
            },
            staff::Staff,
            streamed::UnfinishedMessage,
        },
        read_marks::{item_states::ItemStates, receipts::ReceiptConsent, unread::erased::ErasedMessages},
        recovery::restores::{Restore, ResumedSession},
    },
    traits::documents::Record,
};

use crate::{
    accounts::server_invites::InviteDetails,
    archives::import::ids::{ImportExclusion, ImportedId},
    deletion::purge::PendingPurge,
    directory::{
        identities::IdentityOwner,
        imported::{ImportedAddress, ImportedUser},
        unclaimed::UnclaimedAccount,
    },
    drafts::RoomDrafts,
    jobs::job::StoredJob,
    key_store::records::{
        CommitRecord, DevicePackages, GroupRecord, PendingApproval, RoomBackup, SummaryRecord, UserKeys,
    },
    links::resets::ResetLink,
    profiles::ProfileDetails,
    provider_sessions::{ProviderAccess, uptime::ProviderUptime},
    reports::evidence::ReportedKeys,
    room_management::{archive::OwnArchival, by_administrators::ArchiveLock},
    scheduled::Scheduled,
    server_rights::settings::AdministrationRecord,
    sessions::{confirmation::Confirmation, pending::Pending},
    sign_in::{
        device_codes::{DeviceRequest, UserGuesses},
        second_factor::{passkeys::Challenge, record::SecondFactors, setup::Setup},
        sso::Authorization,
        tokens::SignInToken,
    },
    team::{
        emoji::{CustomEmoji, EmojiPicture},
        groups::UserGroup,
    },
    usage::{DailyUsage, storage::StorageUsage},
};

/// A line for each document: its kind, parent, id and content.
const DOCUMENTS: [&str; 4] = [
    include_str!("../../../store/fixtures/8844b0a6/documents.txt"),
    include_str!("../../../store/fixtures/1d93bf12/documents.txt"),
    include_str!("../../../store/fixtures/bf25a94f/documents.txt"),
    include_str!("../../../store/fixtures/652ede7e/documents.txt"),
];
/// The kinds whose types are private to other crates, which test them: `rookery`, `rookery-push` and `rookery-store`.
const TESTED_ELSEWHERE: [&str; 4] =
    ["server_heartbeat", "unsent_notifications", "push_devices", "push_device_owner"];

/// Whether a line can be read as this type, and is then written the same.
fn is_unchanged<R: Record>(line: &str) -> bool {
    serde_json::from_str(line.splitn(4, ' ').last().unwrap()).is_ok_and(|record: R| {
        // Backends of 0.4.0 have a list of the unknown fields of their requests, which is dropped.
        let dropped = line
            .split_once(r#","ignored_fields":["#)
            .and_then(|(start, rest)| Some((start, rest.split_once(']')?.1)));
        let line = dropped.map_or_else(|| line.to_owned(), |(start, end)| format!("{start}{end}"));
        let ((parent, id), content) = (record.key(), serde_json::to_string(&record).unwrap());
        format!("{} {parent:032x} {id:032x} {content}", R::KIND.name) == line
    })
}

#[test]
fn released_documents_keep_their_keys_and_contents() {
    let types = [
        is_unchanged::<AdministrationRecord>,
        is_unchanged::<ArchiveLock>,
        is_unchanged::<Backend>,
        is_unchanged::<Bot>,
        is_unchanged::<BotToken>,
        is_unchanged::<CachedPreview>,
        is_unchanged::<Command>,
        is_unchanged::<CommandRun>,
        is_unchanged::<CommitRecord>,
        is_unchanged::<Confirmation>,
        is_unchanged::<CustomEmoji>,
        is_unchanged::<DailyUsage>,
        is_unchanged::<DeletedBot>,
        is_unchanged::<DevicePackages>,
        is_unchanged::<EmojiPicture>,
        is_unchanged::<ErasedMessages>,
        is_unchanged::<Exemption>,
        is_unchanged::<ExternalIdentity>,
        is_unchanged::<FcmCredentials>,
        is_unchanged::<FeedEnd>,
        is_unchanged::<FeedPage>,
        is_unchanged::<FeedRoom>,
        is_unchanged::<FeedWebhook>,
        is_unchanged::<GroupRecord>,
        is_unchanged::<IdentityOwner>,
        is_unchanged::<ImportExclusion>,
        is_unchanged::<ImportedAddress>,
        is_unchanged::<ImportedId>,
        is_unchanged::<ImportedUser>,
        is_unchanged::<InboxRecord>,
        is_unchanged::<IncomingHook>,
        is_unchanged::<InviteDetails>,
        is_unchanged::<ItemStates>,
        is_unchanged::<KeyCheck>,
        is_unchanged::<KeyOwner>,
        is_unchanged::<ListedBot>,
        is_unchanged::<ListedHook>,
        is_unchanged::<OutgoingHook>,
        is_unchanged::<OwedKeys>,
        is_unchanged::<OwnArchival>,
        is_unchanged::<OwnedBot>,
        is_unchanged::<Pending<Authorization>>,
        is_unchanged::<Pending<Challenge>>,
        is_unchanged::<Pending<DeviceRequest>>,
        is_unchanged::<Pending<Setup>>,
        is_unchanged::<Pending<SignInToken>>,
        is_unchanged::<PendingApproval>,
        is_unchanged::<PendingPurge>,
        is_unchanged::<Position>,
        is_unchanged::<PreviewPicture>,
        is_unchanged::<crate::link_previews::PreviewSetting>,
        is_unchanged::<ProfileDetails>,
        is_unchanged::<ProviderAccess>,
        is_unchanged::<ProviderUptime>,
        is_unchanged::<QuietTimes>,
        is_unchanged::<ReceiptConsent>,
        is_unchanged::<ReportReason>,
        is_unchanged::<ReportedFiles>,
        is_unchanged::<ReportedKeys>,
        is_unchanged::<ResetLink>,
        is_unchanged::<Restore>,
        is_unchanged::<ResumedSession>,
        is_unchanged::<RoomBackup>,
        is_unchanged::<RoomDetails>,
        is_unchanged::<RoomDrafts>,
        is_unchanged::<Scheduled>,
        is_unchanged::<SecondFactors>,
        is_unchanged::<Staff>,
        is_unchanged::<StorageUsage>,
        is_unchanged::<StoredCursors>,
        is_unchanged::<StoredJob>,
        is_unchanged::<SummaryRecord>,
        is_unchanged::<UnclaimedAccount>,
        is_unchanged::<UnfinishedMessage>,
        is_unchanged::<UserDetails>,
        is_unchanged::<UserGroup>,
        is_unchanged::<UserGuesses>,
        is_unchanged::<UserKeys>,
    ];
    let is_here = |line: &&str| !TESTED_ELSEWHERE.contains(&line.split_once(' ').unwrap().0);
    let lines = || DOCUMENTS.into_iter().flat_map(str::lines).filter(is_here);
    for line in lines() {
        assert!(types.iter().any(|is_unchanged| is_unchanged(line)), "{line}");
    }
    assert_eq!(
        types.iter().position(|is_unchanged| !lines().any(is_unchanged)),
        None,
        "a type has no fixture"
    );
}
