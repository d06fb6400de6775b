//! The user's keys on this device: making, recovering and replacing them, and keeping the key box up to date.

use protocol::{DeviceId, ErrorCode, Incarnation, Millis};
use serde::{Deserialize, Serialize};

use super::{Device, TRIES, too_many_races};
use crate::{
    api::{DeviceKeys, Identity, KeyBox, NewKeyBox, OwnKeys, Package, Packages, PublicKey},
    contacts::Contacts,
    crypto::Secret,
    error::{Error, require},
    group::OwnDevice,
    host::{Host, Request},
    key_box::PersonSecrets,
    provider::Stored,
    recovery_code::RecoveryCode,
    status::AccountStatus,
};

/// Key packages that the server should have: a device can be added to so many rooms while it is offline. In further ones it joins
/// by itself.
const PACKAGES: usize = 20;
/// Key packages whose secrets are kept, since the server hands some out for commits that then lose their race. The oldest go first.
const KEPT_PACKAGES: usize = 100;
const PACKAGE_LIFETIME: Millis = 90 * 24 * 3_600_000;

#[derive(Serialize, Deserialize)]
pub(super) struct Account {
    pub(super) device: Secret,
    /// The newest that this device has opened, with what it held. It stays while the device is locked.
    opened: Option<(KeyBox, PersonSecrets)>,
    is_locked: bool,
    /// Those of the key box, and what is still to be added to it.
    pub(super) contacts: Contacts,
    pub(super) backup_keys: Vec<Secret>,
    /// The user has vouched for this root key, so its key box may take the place of the opened one.
    expected_root: Option<PublicKey>,
    /// Root keys that this device has replaced. A server that shows one has gone back in time.
    replaced_roots: Vec<PublicKey>,
    /// Until the user has saved them. There are several if it is unknown which key box the server has taken.
    recovery_codes: Vec<(PublicKey, String)>,
}

/// The next version of the key box.
pub(super) struct KeyBoxDraft {
    identity: Identity,
    /// The device stores them only once it is in the key box: otherwise nobody would replace them when it is lost.
    secrets: PersonSecrets,
    devices: Vec<DeviceKeys>,
}

impl Account {
    pub(super) fn key_box(&self) -> Result<&KeyBox, Error> {
        self.unlocked().map(|(key_box, _)| key_box)
    }

    pub(super) fn draft(&self) -> Result<KeyBoxDraft, Error> {
        self.unlocked().map(|(key_box, secrets)| KeyBoxDraft::new(key_box, secrets))
    }

    /// Whether this device knows something that the key box lacks.
    pub(super) fn has_news(&self) -> bool {
        self.unlocked().is_ok_and(|(_, stored)| {
            stored.contacts != self.contacts || stored.backup_keys != self.backup_keys
        })
    }

    /// The user has vouched for this key box, by the recovery code or by the six digits.
    pub(super) fn expect(&mut self, key_box: &KeyBox) {
        self.expected_root = Some(key_box.identity.root);
        self.replaced_roots.retain(|root| *root != key_box.identity.root);
    }

    fn unlocked(&self) -> Result<&(KeyBox, PersonSecrets), Error> {
        self.opened.as_ref().filter(|_| !self.is_locked).ok_or(Error::Locked)
    }

    fn root(&self) -> Option<PublicKey> {
        self.opened.as_ref().map(|(key_box, _)| key_box.identity.root)
    }

    /// Whether the server has lost a change of the key box, or pretends to.
    fn is_ahead_of(&self, stored: Option<&KeyBox>) -> bool {
        let Some((own, _)) = &self.opened else { return false };
        stored.is_none_or(|stored| {
            stored.is_older_than(own) || self.replaced_roots.contains(&stored.identity.root)
        })
    }

    /// Takes over the server's key box. The device is locked if that is of unknown keys, or not sealed for it.
    fn open(&mut self, stored: &KeyBox) {
        let root = stored.identity.root;
        let is_made_here = self.recovery_codes.iter().any(|(made, _)| *made == root);
        let is_known = is_made_here || [self.root(), self.expected_root].contains(&Some(root));
        let secrets = stored.open(&self.device).filter(|_| is_known);
        self.is_locked = secrets.is_none();
        let Some(secrets) = secrets else { return };
        self.replaced_roots.extend(self.root().filter(|old| is_made_here && *old != root));
        PersonSecrets { contacts: self.contacts, backup_keys: self.backup_keys, .. } =
            self.merged(secrets.clone());
        self.opened = Some((stored.clone(), secrets));
        self.expected_root = None;
    }

    /// These secrets, with what only this device knows.
    fn merged(&self, mut secrets: PersonSecrets) -> PersonSecrets {
        let stored = std::mem::replace(&mut secrets.contacts, self.contacts.clone());
        secrets.contacts.merge(&stored);
        let own: Vec<_> =
            self.backup_keys.iter().filter(|key| !secrets.backup_keys.contains(key)).cloned().collect();
        secrets.backup_keys.extend(own);
        secrets
    }
}

impl KeyBoxDraft {
    fn new(key_box: &KeyBox, secrets: &PersonSecrets) -> Self {
        let devices = key_box.devices.iter().map(|device| device.keys.clone()).collect();
        Self { identity: key_box.identity.clone(), secrets: secrets.clone(), devices }
    }

    pub(super) fn with(mut self, keys: DeviceKeys) -> Self {
        self.devices.retain(|other| other.device != keys.device);
        self.devices.push(keys);
        self
    }
}

/// The user's keys.
impl<H: Host> Device<H> {
    /// Asks the server whether the user has keys, and continues an approval of this device.
    pub async fn account(&mut self) -> Result<AccountStatus, Error> {
        let mut account = self.load_account().await?;
        let own = self.refresh(&mut account).await?;
        let Ok(key_box) = account.key_box() else { return self.locked_status(&account, &own).await };
        let code = account.recovery_codes.iter().find(|(root, _)| *root == key_box.identity.root);
        let asking = own.approvals.iter().map(|approval| &approval.keys);
        let asking = asking.filter(|keys| !key_box.has(keys));
        Ok(AccountStatus::Ready {
            recovery_code: code.map(|(_, code)| code.clone()),
            devices: key_box.devices.iter().map(|device| device.keys.device).collect(),
            requests: asking.map(|keys| keys.device).collect(),
        })
    }

    /// Makes the user's first keys and recovery code. Does nothing if there are keys.
    pub async fn create_keys(&mut self) -> Result<AccountStatus, Error> {
        self.change_key_box(|account, own| Ok(own.key_box.is_none().then(|| self.new_keys(account)))).await?;
        self.account().await
    }

    /// Makes new keys and a new recovery code, at the user's request. Their other devices are locked, and in each room a member
    /// has to let them in again. What this device can read stays readable, and it still gives that history to people whom the user invites.
    pub async fn reset_keys(&mut self) -> Result<AccountStatus, Error> {
        self.change_key_box(|account, _| Ok(Some(self.new_keys(account)))).await?;
        self.account().await
    }

    /// Deletes the recovery code from this device, once the user has saved it.
    pub async fn forget_recovery_code(&mut self) -> Result<(), Error> {
        let mut account = self.load_account().await?;
        let root = account.root();
        let saved = account.recovery_codes.iter().position(|(made, _)| Some(*made) == root);
        account.recovery_codes.drain(..saved.map_or(0, |index| index + 1));
        self.store_account(&account).await
    }

    /// Gets the user's keys with their recovery code, and the room keys that were sealed to it. Call [`Self::sync`] afterwards.
    ///
    /// # Errors
    /// [`Error::MistypedCode`] or [`Error::WrongCode`].
    pub async fn recover(&mut self, code: &str) -> Result<AccountStatus, Error> {
        let code = RecoveryCode::parse(code)?.secret(self.user);
        let own = self.refresh(&mut self.load_account().await?).await?;
        if own.key_box.is_none_or(|stored| stored.identity.root != code.signing_key()) {
            return Err(Error::WrongCode);
        }
        // First: once the device has the keys, nobody asks for the code again.
        Box::pin(self.recover_rooms(&code)).await?;
        self.change_key_box(|account, own| {
            let stored = own.key_box.as_ref().filter(|stored| stored.identity.root == code.signing_key());
            let (stored, secrets) =
                stored.and_then(|stored| Some((stored, stored.open(&code)?))).ok_or(Error::WrongCode)?;
            account.expect(stored);
            Ok(Some(KeyBoxDraft::new(stored, &secrets).with(DeviceKeys::new(self.id, &account.device))))
        })
        .await?;
        self.account().await
    }

    /// Signs a lost device out; [`Self::continue_sign_out`] then removes it from the rooms. With the recovery code, the key that
    /// signs devices is replaced too, so that not even the server can help a thief back in.
    ///
    /// # Errors
    /// [`Error::MistypedCode`] or [`Error::WrongCode`], before anything is changed.
    pub async fn sign_out(&mut self, device: DeviceId, code: Option<&str>) -> Result<(), Error> {
        require(device != self.id, "a lost device is signed out from another one")?;
        let code = code.map(RecoveryCode::parse).transpose()?.map(|code| code.secret(self.user));
        let root = self.unlocked_account().await?.root();
        if code.as_ref().is_some_and(|code| Some(code.signing_key()) != root) {
            return Err(Error::WrongCode);
        }
        match self
            .host
            .request(Request { method: "DELETE", path: format!("/v1/sessions/{device}"), body: None })
            .await
        {
            Ok(_) | Err(Error::Refused { code: ErrorCode::NotFound, .. }) => {}
            Err(error) => return Err(error),
        }
        self.change_key_box(|account, _| {
            let mut draft = account.draft()?;
            draft.devices.retain(|keys| keys.device != device);
            if let Some(code) = &code {
                draft.secrets.signing = self.random.secret();
                draft.identity =
                    Identity::new(self.user, code, draft.identity.generation + 1, &draft.secrets.signing);
            }
            Ok(Some(draft))
        })
        .await
    }

    fn new_keys(&self, account: &mut Account) -> KeyBoxDraft {
        let (code, signing) = (RecoveryCode::new(&self.random), self.random.secret());
        let identity = Identity::new(self.user, &code.secret(self.user), 1, &signing);
        account.recovery_codes.push((identity.root, code.to_string()));
        let secrets = PersonSecrets {
            signing,
            backup_keys: Vec::new(),
            contacts: Contacts::default(),
            incarnation: None,
        };
        KeyBoxDraft { identity, secrets, devices: vec![DeviceKeys::new(self.id, &account.device)] }
    }
}

/// The key box.
impl<H: Host> Device<H> {
    pub(super) async fn load_account(&self) -> Result<Account, Error> {
        Ok(self.load("account").await?.unwrap_or_else(|| Account {
            device: self.random.secret(),
            opened: None,
            is_locked: true,
            contacts: Contacts::default(),
            backup_keys: Vec::new(),
            expected_root: None,
            replaced_roots: Vec::new(),
            recovery_codes: Vec::new(),
        }))
    }

    pub(super) async fn store_account(&self, account: &Account) -> Result<(), Error> {
        self.store("account", account).await
    }

    /// The account as the server has it now.
    pub(super) async fn unlocked_account(&self) -> Result<Account, Error> {
        let mut account = self.load_account().await?;
        self.refresh(&mut account).await?;
        account.key_box()?;
        Ok(account)
    }

    pub(super) fn me(&self, account: &Account) -> Result<OwnDevice, Error> {
        let certificate = account.key_box()?.certificate(self.id).ok_or(Error::Locked)?.clone();
        Ok(OwnDevice { certificate, secret: account.device.clone(), random: self.random.clone() })
    }

    /// Exchanges news with the server's key box, takes signed-out devices out of it, and refills the key packages.
    pub(super) async fn refresh(&self, account: &mut Account) -> Result<OwnKeys, Error> {
        for _ in 0..TRIES {
            let own: OwnKeys = self.get("/v1/me/keys".to_owned()).await?;
            let is_ahead = account.is_ahead_of(own.key_box.as_ref());
            if let Some(stored) = own.key_box.as_ref().filter(|stored| account.key_box() != Ok(stored)) {
                require(stored.is_valid_for(self.user), "the server has sent a forged key box")?;
                if !is_ahead {
                    account.open(stored);
                    self.store_account(account).await?;
                }
            }
            let Ok(draft) = account.draft() else { return Ok(own) };
            if is_ahead
                || account.has_news()
                || !draft.devices.iter().all(|keys| self.is_signed_in(keys, &own))
            {
                self.try_publish(account, &own, draft).await?;
            } else {
                self.refill_packages(account, own.packages).await?;
                return Ok(own);
            }
        }
        Err(too_many_races())
    }

    /// Stores what `change` makes of the present key box, if anything.
    pub(super) async fn change_key_box(
        &self,
        change: impl Fn(&mut Account, &OwnKeys) -> Result<Option<KeyBoxDraft>, Error>,
    ) -> Result<(), Error> {
        let mut account = self.load_account().await?;
        for _ in 0..TRIES {
            let own = self.refresh(&mut account).await?;
            let Some(draft) = change(&mut account, &own)? else { return Ok(()) };
            self.store_account(&account).await?;
            if self.try_publish(&mut account, &own, draft).await? {
                return Ok(());
            }
        }
        Err(too_many_races())
    }

    /// Stores this device's news in the key box, with a new backup key if the server was restored since the last one.
    pub(super) async fn prepare_backups(
        &self,
        account: &mut Account,
        incarnation: Incarnation,
    ) -> Result<(), Error> {
        let is_current = |draft: &KeyBoxDraft| draft.secrets.incarnation == Some(incarnation);
        if !account.has_news() && is_current(&account.draft()?) {
            return Ok(());
        }
        self.change_key_box(|account, _| {
            let mut draft = account.draft()?;
            if is_current(&draft) {
                return Ok(None);
            }
            draft.secrets.incarnation = Some(incarnation);
            draft.secrets.backup_keys.insert(0, self.random.secret());
            Ok(Some(draft))
        })
        .await?;
        *account = self.load_account().await?;
        account.key_box().map(drop)
    }

    async fn try_publish(
        &self,
        account: &mut Account,
        own: &OwnKeys,
        draft: KeyBoxDraft,
    ) -> Result<bool, Error> {
        let KeyBoxDraft { identity, secrets, mut devices } = draft;
        devices.retain(|keys| self.is_signed_in(keys, own));
        let mut secrets = account.merged(secrets);
        let earlier = || own.key_box.iter().chain(account.opened.as_ref().map(|(key_box, _)| key_box));
        let keeps_readers = |old: &KeyBox| {
            old.identity == identity && old.devices.iter().all(|old| devices.contains(&old.keys))
        };
        if secrets.backup_keys.is_empty() || !earlier().all(keeps_readers) {
            secrets.backup_keys.insert(0, self.random.secret());
        }
        let version = earlier().map(|old| old.version).max().unwrap_or(0).saturating_add(1);
        let key_box = KeyBox::new(identity, version, devices, &secrets, &self.random);
        let new = NewKeyBox { replaces: own.key_box.as_ref().map(|stored| stored.version), key_box };
        let is_stored = self.try_send("PUT", "/v1/me/keys".to_owned(), &new).await?;
        if is_stored {
            account.open(&new.key_box);
            self.store_account(account).await?;
        }
        Ok(is_stored)
    }

    fn is_signed_in(&self, keys: &DeviceKeys, own: &OwnKeys) -> bool {
        keys.device == self.id || own.signed_in.contains(&keys.device)
    }

    async fn refill_packages(&self, account: &Account, present: usize) -> Result<(), Error> {
        if present >= PACKAGES / 2 {
            return Ok(());
        }
        let me = self.me(account)?;
        let (mut packages, mut secrets) = (Vec::new(), self.load_packages().await?);
        for _ in present..PACKAGES {
            let (key_package, secret) = me.key_package()?;
            packages.push(Package::new(
                &me.certificate,
                &me.secret,
                key_package,
                self.host.now() + PACKAGE_LIFETIME,
            ));
            secrets.push(secret);
        }
        self.store_packages(&secrets[secrets.len().saturating_sub(KEPT_PACKAGES)..]).await?;
        match self.send("POST", "/v1/me/keys/packages".to_owned(), &Packages { packages }).await {
            // Perhaps this device's clock is wrong. It can do without packages.
            Ok(_) | Err(Error::Refused { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn load_packages(&self) -> Result<Vec<Stored>, Error> {
        Ok(self.load("packages").await?.unwrap_or_default())
    }

    pub(super) async fn store_packages(&self, secrets: &[Stored]) -> Result<(), Error> {
        self.store("packages", &secrets).await
    }
}
