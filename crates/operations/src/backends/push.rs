//! Push notifications for a backend's users: their devices, and the backend's credentials for Firebase Cloud Messaging (FCM).

use protocol::{ErrorCode, UserId};
use ring::signature::RsaKeyPair;
use rustls::pki_types::{PrivatePkcs8KeyDer, pem::PemObject};
use serde_json::Value;
use store::rules::{
    notifications::{
        devices::{AppOptions, Devices, PushAddress, PushDevice},
        fcm::FcmCredentials,
    },
    programs::{
        backends::{Backend, BackendId},
        integrations::RecordId,
    },
};

use super::{BackendCaller, Backends};
use crate::{audit::Action, credentials::identity::Identity, error::Error, validate::Validator};

/// Most bytes of a project's id, a service account's address, and a key's id.
const NAME_BYTES: usize = 256;

impl Backends {
    /// Registers a device of a backend's user. Any other user who had it gets no more notifications there.
    ///
    /// # Errors
    /// `forbidden` for other users.
    pub async fn register_device(
        &self,
        caller: Identity,
        address: PushAddress,
        app: AppOptions,
    ) -> Result<PushDevice, Error> {
        let (user, refusal) =
            (caller.user, || Error::new(ErrorCode::Forbidden, "only the users of a backend can do this"));
        let (backend, key) = BackendId::of_user(user).zip(caller.api_key).ok_or_else(refusal)?;
        if self.credentials.backend(backend).await?.is_some_and(|backend| !backend.push.is_used) {
            let set = |backend: &mut Backend| {
                backend.push.is_used = true;
                Ok(())
            };
            self.change_backend(backend, set).await?;
            self.rooms.servers().distribute_settings().await;
        }
        let (devices, new) =
            (Devices(&*self.store), PushDevice { address, key, registered_at: self.clock.now(), app });
        devices.register(user, &new).await?;
        // Disabling or erasing the user may have overtaken this request.
        if self.store.user(user).await?.is_none_or(|account| account.is_closed()) {
            devices.remove_all(user).await?;
            return Err(Error::new(ErrorCode::Disabled, "the account is disabled"));
        }
        Ok(new)
    }

    /// The devices of a backend's user that get notifications, the most recent first.
    pub async fn push_devices(&self, user: UserId) -> Result<Vec<PushDevice>, Error> {
        let Some(backend) = BackendId::of_user(user) else { return Ok(Vec::new()) };
        let (backend, now) = (self.credentials.backend(backend).await?, self.clock.now());
        let mut devices = Devices(&*self.store).of(user, now).await?;
        devices.retain(|device| backend.as_ref().is_some_and(|backend| backend.may_notify(device.key, now)));
        Ok(devices)
    }

    /// Replaces the backend's credentials with those in the key file of a service account. The file's URLs are ignored.
    ///
    /// # Errors
    /// `invalid`.
    pub async fn set_fcm_credentials(
        &self,
        caller: &BackendCaller,
        key_file: &Value,
    ) -> Result<FcmCredentials, Error> {
        let account = Validator::check(|rules| ServiceAccount::read(key_file, rules))?;
        let new = FcmCredentials {
            backend: caller.id,
            version: RecordId::from_u128(self.random.bits()),
            project_id: account.project_id.to_owned(),
            client_email: account.client_email.to_owned(),
            private_key_id: Some(account.private_key_id.to_owned()).filter(|id| !id.is_empty()),
            sealed_key: self.credentials.seal_fcm_key(caller.id, &account.private_key).await?,
            created_at: self.clock.now(),
            last_failure: None,
        };
        self.store.records().change(Backend::key_of(caller.id), |_| Some(new.clone())).await?;
        self.audit.record(caller.principal().action(Action::FcmCredentialsSet, &caller.name)).await;
        Ok(new)
    }

    /// A backend's credentials, if it has any.
    pub async fn fcm_credentials(&self, backend: BackendId) -> Result<Option<FcmCredentials>, Error> {
        Ok(self.store.records().get(Backend::key_of(backend)).await?)
    }

    /// Deletes the backend's credentials, if it has any. The devices stay registered.
    pub async fn delete_fcm_credentials(&self, caller: &BackendCaller) -> Result<(), Error> {
        if self.store.records::<FcmCredentials>().delete(Backend::key_of(caller.id)).await? {
            self.audit.record(caller.principal().action(Action::FcmCredentialsDeleted, &caller.name)).await;
        }
        Ok(())
    }

    /// Unregisters all browsers and apps of a user.
    pub async fn remove_devices(&self, backend: &Backend, user: &str) -> Result<(), Error> {
        Ok(Devices(&*self.store).remove_all(backend.user(user)).await?)
    }
}

/// What the server needs of a key file. Not `Debug`, because it is secret.
struct ServiceAccount<'a> {
    project_id: &'a str,
    client_email: &'a str,
    private_key_id: &'a str,
    /// In PKCS #8.
    private_key: Vec<u8>,
}

impl<'a> ServiceAccount<'a> {
    /// No error quotes the file.
    fn read(file: &'a Value, rules: &mut Validator) -> Self {
        let [project_id, client_email, private_key_id, pem] =
            ["project_id", "client_email", "private_key_id", "private_key"]
                .map(|name| file[name].as_str().unwrap_or_default());
        let is_name =
            |text: &str| text.len() <= NAME_BYTES && text.bytes().all(|byte| byte.is_ascii_graphic());
        let is_project = is_name(project_id)
            && project_id.starts_with(|first: char| first.is_ascii_alphanumeric())
            && project_id.chars().all(|one| one.is_ascii_alphanumeric() || "-.:".contains(one));
        let der = PrivatePkcs8KeyDer::from_pem_slice(pem.as_bytes());
        let private_key = der.map(|der| der.secret_pkcs8_der().to_vec()).unwrap_or_default();
        let is_key = RsaKeyPair::from_pkcs8(&private_key).is_ok();
        rules.require(is_project, "project_id", "must be the id of a Firebase project");
        let is_email = is_name(client_email) && client_email.contains('@');
        rules.require(is_email, "client_email", "must be the address of a service account");
        rules.require(
            is_name(private_key_id),
            "private_key_id",
            "must have at most 256 visible ASCII characters",
        );
        rules.require(is_key, "private_key", "must be an RSA key of 2,048 to 4,096 bits, as PKCS #8 in PEM");
        Self { project_id, client_email, private_key_id, private_key }
    }
}
