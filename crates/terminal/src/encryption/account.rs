//! How this device gets its user's keys.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::encryption::{AccountStatus, EncryptionError};
use tokio::time::{sleep, timeout};

use super::{KeysAction, Steps};
use crate::exit_status::Failure;

/// Between two looks at what the other device has done.
const POLL: Duration = Duration::from_millis(500);
/// The server forgets a request for keys after this time.
const APPROVAL: Duration = Duration::from_secs(10 * 60);

const READY: &str = "This device has your keys.";
const NO_KEYS: &str = "You have no keys for encrypted rooms (beta) yet.";
const LOCKED: &str = "This device does not have your keys yet.";
const RESET: &str = "Make new keys and a new recovery code? The old code stops working, and your other devices have to be \
    confirmed again.\n\nIn each encrypted room, a member has to let you in again. You get older messages back only after you have \
    compared safety numbers with a member.";

impl Steps<'_> {
    pub(super) async fn keys(&self, action: Option<KeysAction>) -> Result<()> {
        let action = match action {
            Some(action) => action,
            None => self.choose_action().await?,
        };
        let status = self.account().await?;
        match (action, status) {
            (KeysAction::Status, AccountStatus::Ready { devices, .. }) => {
                return self.dialog.tell(&format!("{READY}\n\n{}", self.device_list(&devices).await?)).await;
            }
            (KeysAction::Status, AccountStatus::NoKeys) => return self.dialog.tell(NO_KEYS).await,
            (KeysAction::Status, _) => return self.dialog.tell(LOCKED).await,
            (KeysAction::Create, _) => self.require_keys().await?,
            (_, AccountStatus::NoKeys) => {
                bail!("you have no keys yet: use {}", self.dialog.command("keys create"))
            }
            (KeysAction::Approve, AccountStatus::Ready { requests, .. }) => {
                return self.approve(&requests).await;
            }
            (KeysAction::SignOut, AccountStatus::Ready { devices, .. }) => {
                return self.sign_out(&devices).await;
            }
            (KeysAction::Approve | KeysAction::SignOut, _) => return Err(self.locked().into()),
            (KeysAction::Request | KeysAction::Recover, AccountStatus::Ready { .. }) => {}
            (KeysAction::Request, _) => self.request().await?,
            (KeysAction::Recover, _) => self.recover().await?,
            (KeysAction::Reset, _) => self.reset().await?,
        }
        let rooms = self
            .device()
            .await?
            .sync()
            .await
            .context("this device has your keys, but not yet those of all rooms")?;
        let is_waiting = rooms.iter().any(|room| room.awaits_keys);
        let rest = if is_waiting { " Some messages appear once another member is online." } else { "" };
        self.dialog.tell(&format!("{READY}{rest}")).await
    }

    async fn choose_action(&self) -> Result<KeysAction> {
        self.show_recovery_code().await?;
        let (text, choices): (_, &[_]) = match self.account().await? {
            AccountStatus::NoKeys => (NO_KEYS, &[(KeysAction::Create, "Make keys and a recovery code")]),
            AccountStatus::Ready { .. } => (
                READY,
                &[
                    (KeysAction::Approve, "Confirm a new device"),
                    (KeysAction::SignOut, "Sign out a lost device"),
                    (KeysAction::Status, "List my devices"),
                    (KeysAction::Reset, "I have no recovery code: make new keys"),
                ],
            ),
            AccountStatus::Locked | AccountStatus::Waiting { .. } | AccountStatus::Approved => (
                LOCKED,
                &[
                    (KeysAction::Request, "Confirm it on another device"),
                    (KeysAction::Recover, "Enter my recovery code"),
                    (KeysAction::Reset, "I have lost both: make new keys"),
                ],
            ),
        };
        self.dialog.choose(text, choices).await
    }

    /// Makes the user's first keys if need be; fails if only other devices have them.
    pub(super) async fn require_keys(&self) -> Result<()> {
        let status = match self.account().await? {
            AccountStatus::NoKeys => self.device().await?.create_keys().await?,
            status => status,
        };
        ensure!(matches!(status, AccountStatus::Ready { .. }), self.locked());
        self.show_recovery_code().await
    }

    fn locked(&self) -> Failure {
        Failure::NoKeys(format!(
            "this device does not have your keys yet: use {}",
            self.dialog.command("keys")
        ))
    }

    /// Shows the code, unless the user has ever said that it is saved.
    pub(super) async fn show_recovery_code(&self) -> Result<()> {
        let AccountStatus::Ready { recovery_code: Some(code), .. } = self.account().await? else {
            return Ok(());
        };
        let text = format!(
            "Your recovery code:\n\n    {code}\n\nIt opens your encrypted rooms if you lose all your devices. Nobody can restore it, and \
             a new password does not replace it.\n\nHave you saved it? It is not shown again."
        );
        ensure!(
            self.dialog.agrees(&text).await?,
            "save your recovery code first: {} shows it",
            self.dialog.command("keys")
        );
        Ok(self.device().await?.forget_recovery_code().await?)
    }

    async fn request(&self) -> Result<()> {
        self.device().await?.request_approval().await?;
        let text = "On a device that has your keys, confirm this one. In a terminal, use /keys or `rookery keys approve` there.";
        self.dialog.tell(text).await?;
        timeout(APPROVAL, self.wait_for_approval())
            .await
            .ok()
            .context("no device has confirmed this one")??;
        self.dialog.confirm("Keys have arrived. Has your other device accepted the six digits?").await?;
        self.device().await?.finish_approval().await?;
        Ok(())
    }

    async fn wait_for_approval(&self) -> Result<()> {
        let mut shown = None;
        loop {
            sleep(POLL).await;
            let status = self.device().await?.account().await;
            match status {
                Ok(AccountStatus::Waiting { digits: Some(digits) }) if shown.as_ref() != Some(&digits) => {
                    self.dialog.tell(&format!("Type these digits on your other device: {digits}")).await?;
                    shown = Some(digits);
                }
                Ok(AccountStatus::Waiting { .. }) | Err(EncryptionError::Unavailable(_)) => {}
                Ok(AccountStatus::Approved | AccountStatus::Ready { .. }) => return Ok(()),
                Ok(AccountStatus::Locked | AccountStatus::NoKeys) => {
                    bail!("the request has ended: begin again")
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    async fn recover(&self) -> Result<()> {
        let code = self
            .dialog
            .ask_secret("Enter your recovery code. It does not leave this device.", "Recovery code")
            .await?;
        self.device().await?.recover(&code).await?;
        Ok(())
    }

    async fn reset(&self) -> Result<()> {
        self.dialog.confirm(RESET).await?;
        self.device().await?.reset_keys().await?;
        self.show_recovery_code().await
    }
}
