//! The released kinds that other crates declare. The fixtures have documents of them, which a store lists only if it knows their kind.

macro_rules! foreign {
    ($($name:literal $owner:ident $retention:ident,)*) => {$(
        const _: () = {
            rookery_store::kind! {
                name: $name, owner: $owner, retention: $retention, since: V0_3, other_users: Absent,
                restore: AsInBackup("these tests restore nothing"), archive: Internal,
            }
            _ = KIND;
        };
    )*};
}

foreign! {
    "scheduled" User Permanent,
    "drafts" UserAndRoom Permanent,
    "profile_details" User Permanent,
    "preview_setting" Room Permanent,
    "archive_lock" Room Permanent,
    "own_archival" Room Permanent,
    "key_box" User Permanent,
    "key_packages" User Permanent,
    "key_approval" User Expiring,
    "key_backup" RoomAndUser Permanent,
    "commit" Commit Permanent,
    "commit_group" Commit Permanent,
    "commit_summary" Commit Permanent,
    "reported_keys" Room Expiring,
    "identity_owner" Server Permanent,
    "provider_access" ListedUser Permanent,
    "provider_uptime" Server Permanent,
    "second_factors" User Permanent,
    "confirmation" User Expiring,
    "device_code_guesses" User Expiring,
    "pending_sign_in" Nobody Expiring,
    "server_heartbeat" Nobody Expiring,
    "job" Server Permanent,
    "unsent_notifications" Server Expiring,
    "pending_purge" Server Permanent,
    "administration" Server Permanent,
    "invite_details" Server Permanent,
    "reset_link" ListedUser Permanent,
    "daily_usage" Server Expiring,
    "storage_usage" Server Permanent,
    "user_group" Server Permanent,
    "custom_emoji" Server Permanent,
    "emoji_picture" Server Permanent,
    "imported_id" Server Permanent,
    "unclaimed_account" ListedUser Permanent,
    "imported_user" User Permanent,
    "imported_address" Server Permanent,
    "import_exclusion" Room Permanent,
}
