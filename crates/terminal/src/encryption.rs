//! What people do about encryption, as dialogs: `account` for their own keys, `devices` for their other devices, `rooms` for who can
//! read a room. No question is asked while the keys are locked.

mod account;
mod devices;
mod rooms;

use anyhow::Result;
use clap::ValueEnum;
use client::encryption::{Access, AccountStatus, DeviceGuard, Encryption};
use protocol::RoomId;

use crate::{accounts::Account, dialog::Dialog, exit_status::Failure, session::Session};

/// What to do with the user's keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum KeysAction {
    /// Say whether this device has your keys, and list your devices.
    Status,
    /// Make your first keys and your recovery code.
    Create,
    /// Get your keys from another device, with six digits.
    Request,
    /// Give your keys to a new device that asks for them.
    Approve,
    /// Get your keys with your recovery code, which is read from standard input.
    Recover,
    /// Sign out a lost device.
    SignOut,
    /// Make new keys and a new recovery code.
    Reset,
}

/// A dialog that the user has asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Task {
    /// Without an action, it offers those that fit.
    Keys(Option<KeysAction>),
    Encrypt(RoomId),
    /// Creates an encrypted private room with this name.
    Create(String),
    Invite(RoomId, String),
    /// Lists who has the room's keys, or is about one person.
    Trust(RoomId, Option<String>),
}

struct Steps<'a> {
    session: &'a Session,
    dialog: &'a Dialog,
}

impl Task {
    /// Returns the room that it has created, if any.
    pub(crate) async fn run(self, session: &Session, dialog: &Dialog) -> Result<Option<RoomId>> {
        let steps = Steps { session, dialog };
        match self {
            Self::Keys(action) => steps.keys(action).await?,
            Self::Encrypt(room) => steps.encrypt(room).await?,
            Self::Create(name) => return steps.create_room(&name).await.map(Some),
            Self::Invite(room, name) => steps.invite(room, &name).await?,
            Self::Trust(room, name) => steps.trust(room, name.as_deref()).await?,
        }
        Ok(None)
    }
}

impl Steps<'_> {
    async fn device(&self) -> Result<DeviceGuard> {
        Ok(self.session.encryption()?.device().await?)
    }

    async fn account(&self) -> Result<AccountStatus> {
        Ok(self.device().await?.account().await?)
    }
}

/// Why a command lacks keys of a room, and what helps.
pub(crate) async fn missing_keys(session: &Session, room: RoomId) -> Result<Failure> {
    let mut device = session.encryption()?.device().await?;
    let reason = match device.account().await? {
        AccountStatus::NoKeys => "you have no keys yet: use `rookery keys`",
        AccountStatus::Ready { .. } => match device.sync_room(room).await?.access {
            Access::Ready => "some messages appear only once another member is online",
            Access::Unconfirmed => "you have to check who can read it: use `rookery trust ROOM`",
            Access::Waiting | Access::NotEncrypted => "a member has to let you in",
        },
        _ => "this device does not have your keys yet: use `rookery keys`",
    };
    Ok(Failure::NoKeys(format!("the room is encrypted, and {reason}")))
}

/// Asks before the keys of this device are deleted, if no other device has them. Returns whether it has any.
pub(crate) async fn confirm_losing_keys(session: &Session) -> Result<bool> {
    let steps = Steps { session, dialog: &Dialog::Console };
    // A sign-in that does not work any more must not keep anybody from the next one.
    let Ok(AccountStatus::Ready { devices, .. }) = steps.account().await else { return Ok(false) };
    // Only this device has the code.
    steps.show_recovery_code().await?;
    if steps.sign_ins().await?.iter().any(|one| !one.current && devices.contains(&one.device)) {
        return Ok(true);
    }
    let warning = "This deletes your keys here, and no other device has them. You will need your recovery code to read your \
        encrypted rooms. Go on?";
    steps.dialog.confirm(warning).await.map(|()| true)
}

/// Asks before keys are deleted that have outlasted their session.
pub(crate) async fn confirm_losing_kept_keys(account: &Account) -> Result<()> {
    if Encryption::stored_devices(account.key_folder()).is_empty() {
        return Ok(());
    }
    let warning = "Your session has expired. This deletes your keys here; `rookery login` would keep them. You will need your \
        recovery code or another device to read your encrypted rooms. Go on?";
    Dialog::Console.confirm(warning).await
}
