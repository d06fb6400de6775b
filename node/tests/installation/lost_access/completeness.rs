//! A new state or kind of account, a new issued thing or a new kind of document does not compile until it has its place in the table.

use protocol::UserId;
use store::{
    rules::{people::account_policy::Issued, programs::integrations::RecordId},
    traits::{
        accounts::{AccountKind, AccountState},
        kinds::Kind,
    },
};

use super::table::{Holding, Loss, Origin, expected};

/// Whether the user's account has this state after the loss.
pub(super) fn leads_to_state(loss: Loss, state: AccountState) -> bool {
    let suspended = matches!(loss, Loss::Suspended | Loss::NoLongerAdmitted | Loss::GracePeriodOver);
    let disabled = matches!(loss, Loss::Disabled | Loss::DisabledByBackend);
    let erased = matches!(loss, Loss::Erased | Loss::ErasedByBackend);
    match state {
        AccountState::Active => !(suspended || disabled || erased),
        AccountState::Suspended => suspended,
        AccountState::Disabled => disabled,
        AccountState::Erasing | AccountState::Erased => erased,
        // Only for bots.
        AccountState::Deleted => false,
    }
}

/// Whether the user's account is of this kind after the loss.
pub(super) fn leads_to_kind(loss: Loss, kind: AccountKind) -> bool {
    match kind {
        AccountKind::Member => loss != Loss::MadeGuest && loss.origin() != Origin::Backend,
        AccountKind::Guest => loss == Loss::MadeGuest,
        AccountKind::BackendUser => loss.origin() == Origin::Backend,
        AccountKind::Bot | AccountKind::RoomBot | AccountKind::System => false,
    }
}

const fn issued_as(issued: Issued) -> &'static [Holding] {
    match issued {
        Issued::Bot(_) => &[Holding::BotToken, Holding::BotHistory],
        Issued::OutgoingWebhook(_) => &[Holding::OutgoingWebhook],
        Issued::Command(_) => &[Holding::Command],
        Issued::Invitation => &[Holding::RoomInvitation, Holding::ServerInvitation],
        Issued::ResetLink => &[Holding::IssuedResetLink],
    }
}

/// The holdings through which a document grants access.
const fn granted_by(kind: Kind) -> &'static [Holding] {
    match kind {
        Kind::Bot | Kind::OwnedBot | Kind::BotToken => &[Holding::BotToken],
        Kind::Staff => &[Holding::Assignment, Holding::CustomerRoom],
        Kind::Scheduled => &[Holding::ScheduledMessage],
        Kind::PushDevices | Kind::PushDeviceOwner => &[Holding::PushSubscription, Holding::PushApp],
        Kind::UnfinishedMessage => &[Holding::BotStream],
        Kind::Exemption => &[Holding::ExemptBotToken, Holding::ExemptWebhook, Holding::ExemptCommand],
        Kind::IncomingHook => &[Holding::IncomingWebhook],
        Kind::OutgoingHook => &[Holding::OutgoingWebhook],
        Kind::Command => &[Holding::Command],
        Kind::CommandRun => &[Holding::LateAnswer],
        Kind::ExternalIdentity | Kind::IdentityOwner | Kind::SecondFactors | Kind::Backend => {
            &[Holding::Login]
        }
        Kind::ProviderAccess | Kind::Confirmation | Kind::ResumedSession => {
            &[Holding::AccessToken, Holding::RefreshToken]
        }
        Kind::PendingSignIn => {
            &[Holding::ApprovedDeviceCode, Holding::SetupToken, Holding::SignInLink, Holding::ExportLink]
        }
        Kind::Administration => &[Holding::AdministratorRole],
        Kind::InviteDetails => &[Holding::ServerInvitation],
        Kind::ResetLink => &[Holding::IssuedResetLink, Holding::ReceivedResetLink],
        // Its user has never had access. `black_box/import.rs` tests when its link ends.
        Kind::UnclaimedAccount => &[],
        // These grant no access to a user.
        Kind::DeletedBot
        | Kind::Position
        | Kind::InboxEntry
        | Kind::InboxStates
        | Kind::Drafts
        | Kind::QuietTimes
        | Kind::ProfileDetails
        | Kind::UnsentNotifications
        | Kind::ServerRun
        | Kind::StoredMail
        | Kind::ListedHook
        | Kind::ArchiveLock
        | Kind::OwnArchival
        | Kind::ReceiptConsent
        | Kind::ReportReason
        | Kind::ErasedMessages
        | Kind::PreviewSetting
        | Kind::Preview
        | Kind::PreviewPicture
        | Kind::KeyBox
        | Kind::KeyOwner
        | Kind::KeyPackages
        | Kind::KeyApproval
        | Kind::KeyBackup
        | Kind::KeyCheck
        | Kind::OwedKeys
        | Kind::Commit
        | Kind::CommitGroup
        | Kind::CommitSummary
        | Kind::ReportedKeys
        | Kind::ReportedFiles
        | Kind::ProviderUptime
        | Kind::DeviceCodeGuesses
        | Kind::UserDetails
        | Kind::RoomDetails
        | Kind::UserGroup
        | Kind::CustomEmoji
        | Kind::EmojiPicture
        | Kind::FeedRoom
        | Kind::FeedPage
        | Kind::FeedEnd
        | Kind::FeedCursors
        | Kind::FeedWebhook
        | Kind::FcmCredentials
        | Kind::ServerHeartbeat
        | Kind::Job
        | Kind::PendingPurge
        | Kind::Restore
        | Kind::ImportedId
        | Kind::ImportedUser
        | Kind::ImportedAddress
        | Kind::ImportExclusion
        | Kind::ListedBot
        | Kind::DailyUsage
        | Kind::StorageUsage => &[],
    }
}

#[test]
fn everything_issued_pauses_during_a_suspension() {
    let (bot, hook) = (UserId::from_u128(1), RecordId::from_u128(1));
    let all = [
        Issued::Bot(bot),
        Issued::OutgoingWebhook(hook),
        Issued::Command(bot),
        Issued::Invitation,
        Issued::ResetLink,
    ];
    for &holding in all.into_iter().flat_map(issued_as) {
        assert_eq!(expected(Loss::Suspended, holding), Some(false), "{holding:?}");
        assert_eq!(expected(Loss::SuspendedAndBack, holding), Some(true), "{holding:?}");
    }
}

#[test]
fn all_access_that_a_document_grants_can_be_lost() {
    for &holding in Kind::ALL.iter().copied().flat_map(granted_by) {
        assert!(Loss::ALL.iter().any(|&loss| expected(loss, holding) == Some(false)), "{holding:?}");
    }
}

#[test]
fn every_holding_works_in_the_control() {
    for &holding in Holding::ALL {
        let control = if holding == Holding::PushApp { Loss::NothingAtBackend } else { Loss::Nothing };
        assert_eq!(expected(control, holding), Some(true), "{holding:?}");
    }
}
