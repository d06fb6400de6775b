//! A new state or kind of account, a new issued thing or a new kind of document fails this test until it has its place in the table.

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
fn granted_by(kind: &Kind) -> &'static [Holding] {
    match kind.name {
        "bot" | "owned_bot" | "bot_token" => &[Holding::BotToken],
        "staff" => &[Holding::Assignment, Holding::CustomerRoom],
        "scheduled" => &[Holding::ScheduledMessage],
        "push_devices" | "push_device_owner" => &[Holding::PushSubscription, Holding::PushApp],
        "unfinished_message" => &[Holding::BotStream],
        "exemption" => &[Holding::ExemptBotToken, Holding::ExemptWebhook, Holding::ExemptCommand],
        "incoming_hook" => &[Holding::IncomingWebhook],
        "outgoing_hook" => &[Holding::OutgoingWebhook],
        "command" => &[Holding::Command],
        "command_run" => &[Holding::LateAnswer],
        "external_identity" | "identity_owner" | "second_factors" | "backend" => &[Holding::Login],
        "provider_access" | "confirmation" | "resumed_session" => {
            &[Holding::AccessToken, Holding::RefreshToken]
        }
        "pending_sign_in" => {
            &[Holding::ApprovedDeviceCode, Holding::SetupToken, Holding::SignInLink, Holding::ExportLink]
        }
        "administration" => &[Holding::AdministratorRole],
        "invite_details" => &[Holding::ServerInvitation],
        "reset_link" => &[Holding::IssuedResetLink, Holding::ReceivedResetLink],
        // Its user has never had access. `black_box/import.rs` tests when its link ends.
        "unclaimed_account" => &[],
        // These grant no access to a user.
        "deleted_bot"
        | "position"
        | "inbox_entry"
        | "inbox_states"
        | "drafts"
        | "quiet_times"
        | "profile_details"
        | "unsent_notifications"
        | "server_run"
        | "stored_mail"
        | "listed_hook"
        | "archive_lock"
        | "own_archival"
        | "receipt_consent"
        | "report_reason"
        | "erased_messages"
        | "preview_setting"
        | "preview"
        | "preview_picture"
        | "key_box"
        | "key_owner"
        | "key_packages"
        | "key_approval"
        | "key_backup"
        | "key_check"
        | "owed_keys"
        | "commit"
        | "commit_group"
        | "commit_summary"
        | "reported_keys"
        | "reported_files"
        | "provider_uptime"
        | "device_code_guesses"
        | "user_details"
        | "room_details"
        | "user_group"
        | "custom_emoji"
        | "emoji_picture"
        | "feed_room"
        | "feed_page"
        | "feed_end"
        | "feed_cursors"
        | "feed_webhook"
        | "fcm_credentials"
        | "server_heartbeat"
        | "job"
        | "pending_purge"
        | "restore"
        | "imported_id"
        | "imported_user"
        | "imported_address"
        | "import_exclusion"
        | "listed_bot"
        | "daily_usage"
        | "storage_usage" => &[],
        other => panic!("say here whether a document of the kind {other} grants access"),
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
    for &holding in Kind::all().iter().flat_map(granted_by) {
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
