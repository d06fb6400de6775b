//! A device that has the user's keys hands them to a new one, after the user has carried six digits from there to here.
//!
//! The digits are a hash of both sides' keys and random numbers. The new device commits to its number before it learns the other's,
//! so a server in between has one chance in a million for each time that the user begins.

use protocol::DeviceId;
use serde::{Deserialize, Serialize};

use super::{Device, account::Account};
use crate::{
    api::{Approval, Array, DeviceKeys, Identity, OwnKeys},
    crypto::{digits, hash},
    error::Error,
    host::Host,
    status::AccountStatus,
};

/// The new device's side.
#[derive(Serialize, Deserialize)]
struct OwnRequest {
    nonce: Array<32>,
    identity: Identity,
    /// Only the first one is answered.
    challenge: Option<Array<32>>,
}

fn commitment(keys: &DeviceKeys, nonce: Array<32>) -> Array<32> {
    hash("approval commitment", &(keys, nonce))
}

pub(super) fn approval_digits(
    identity: &Identity,
    keys: &DeviceKeys,
    nonce: Array<32>,
    challenge: Array<32>,
) -> String {
    digits("approval digits", &(identity, keys, nonce, challenge), 6)
}

fn approval_of(own: &OwnKeys, device: DeviceId) -> Result<&Approval, Error> {
    let approval = own.approvals.iter().find(|approval| approval.keys.device == device);
    approval.ok_or_else(|| Error::invalid("the other device does not ask for the keys any more"))
}

/// On the new device.
impl<H: Host> Device<H> {
    /// Asks the user's other devices for the keys, at the user's request. [`Self::account`] tells how far it is.
    pub async fn request_approval(&mut self) -> Result<AccountStatus, Error> {
        let mut account = self.load_account().await?;
        if let Some(key_box) =
            self.refresh(&mut account).await?.key_box.filter(|_| account.key_box().is_err())
        {
            let (keys, nonce) = (DeviceKeys::new(self.id, &account.device), self.random.array());
            self.store_account(&account).await?;
            self.store("request", &Some(OwnRequest { nonce, identity: key_box.identity, challenge: None }))
                .await?;
            self.put_approval(&Approval {
                commitment: commitment(&keys, nonce),
                keys,
                challenge: None,
                nonce: None,
            })
            .await?;
        }
        self.account().await
    }

    /// Takes the keys, once the user says that their other device has accepted the digits. Without that, the keys could be the
    /// server's. Call [`Self::sync`] afterwards.
    pub async fn finish_approval(&mut self) -> Result<AccountStatus, Error> {
        let mut account = self.load_account().await?;
        let own = self.refresh(&mut account).await?;
        if let (AccountStatus::Approved, Some(key_box)) =
            (self.locked_status(&account, &own).await?, &own.key_box)
        {
            account.expect(key_box);
            self.store_account(&account).await?;
            self.store("request", &None::<OwnRequest>).await?;
        }
        self.account().await
    }

    pub(super) async fn locked_status(
        &self,
        account: &Account,
        own: &OwnKeys,
    ) -> Result<AccountStatus, Error> {
        let Some(key_box) = &own.key_box else { return Ok(AccountStatus::NoKeys) };
        let request: Option<OwnRequest> = self.load("request").await?.flatten();
        let Some(mut request) = request.filter(|request| request.identity == key_box.identity) else {
            return Ok(AccountStatus::Locked);
        };
        let keys = DeviceKeys::new(self.id, &account.device);
        if request.challenge.is_some() && key_box.has(&keys) {
            return Ok(AccountStatus::Approved);
        }
        let Ok(approval) = approval_of(own, self.id) else { return Ok(AccountStatus::Locked) };
        let Some(challenge) = approval.challenge else { return Ok(AccountStatus::Waiting { digits: None }) };
        if *request.challenge.get_or_insert(challenge) != challenge {
            return Ok(AccountStatus::Locked);
        }
        self.store("request", &Some(&request)).await?;
        if approval.nonce.is_none() {
            self.put_approval(&Approval { nonce: Some(request.nonce), ..approval.clone() }).await?;
        }
        Ok(AccountStatus::Waiting {
            digits: Some(approval_digits(&request.identity, &keys, request.nonce, challenge)),
        })
    }

    async fn put_approval(&self, approval: &Approval) -> Result<(), Error> {
        self.send("PUT", "/v1/me/keys/approvals".to_owned(), approval).await.map(drop)
    }
}

/// On the device that has the keys.
impl<H: Host> Device<H> {
    /// Makes the new device show its digits, at the user's request.
    pub async fn begin_approval(&mut self, device: DeviceId) -> Result<(), Error> {
        let own = self.refresh(&mut self.load_account().await?).await?;
        let asked = approval_of(&own, device)?;
        let begun: Option<Approval> = self.load("approval").await?;
        if begun == Some(Approval { nonce: None, ..asked.clone() }) {
            return Ok(());
        }
        let approval = Approval { challenge: Some(self.random.array()), nonce: None, ..asked.clone() };
        self.store("approval", &approval).await?;
        self.put_approval(&approval).await
    }

    /// Gives the new device the keys, and with them all that this one can read.
    ///
    /// # Errors
    /// [`Error::WrongNumber`] unless the digits are those that it shows.
    pub async fn approve(&mut self, device: DeviceId, digits: &str) -> Result<(), Error> {
        let mut account = self.load_account().await?;
        let own = self.refresh(&mut account).await?;
        let (Some(Approval { keys, commitment: promised, challenge: Some(challenge), .. }), Some(nonce)) =
            (self.load("approval").await?, approval_of(&own, device)?.nonce)
        else {
            return Err(Error::WrongNumber);
        };
        let typed: String = digits.chars().filter(char::is_ascii_digit).collect();
        let right = approval_digits(&account.key_box()?.identity, &keys, nonce, challenge);
        if keys.device != device || promised != commitment(&keys, nonce) || typed != right {
            return Err(Error::WrongNumber);
        }
        self.sync().await?;
        self.change_key_box(|account, _| Ok(Some(account.draft()?.with(keys.clone())))).await
    }
}
