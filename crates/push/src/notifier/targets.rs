//! The browsers and apps that get a user's notifications.

use std::collections::HashSet;

use protocol::{DeviceId, UserId};
use store::{
    rules::{
        notifications::devices::{AppOptions, Devices, PushAddress, PushDevice},
        programs::{
            backends::{Backend, BackendId},
            integrations::RecordId,
        },
    },
    traits::{
        documents::Records,
        notifications::{MAX_BROWSERS, PushSubscription},
    },
};

use super::{LookupError, Notifier};

/// Where one notification goes.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) user: UserId,
    pub(super) id: RecordId,
    pub(super) address: PushAddress,
    pub(super) app: AppOptions,
    /// The login session that the subscription belongs to. A backend's user has none.
    session: Option<DeviceId>,
}

impl Target {
    fn of_session(subscription: PushSubscription) -> Self {
        let PushSubscription { id, user, device, endpoint, public_key, secret, .. } = subscription;
        let address = PushAddress::WebPush { endpoint, public_key, secret };
        Self {
            user,
            id: RecordId::from_bytes(id),
            address,
            app: AppOptions::default(),
            session: Some(device),
        }
    }

    /// The host of a browser's push service.
    pub(super) fn host(&self) -> Option<&str> {
        match &self.address {
            PushAddress::WebPush { endpoint, .. } => endpoint.split('/').nth(2),
            PushAddress::Fcm(_) => None,
        }
    }
}

impl Notifier {
    pub(super) async fn targets(&self, user: UserId) -> Result<Vec<Target>, LookupError> {
        match BackendId::of_user(user) {
            Some(backend) => self.valid_devices(backend, user).await,
            None => self.valid_subscriptions(user).await,
        }
    }

    async fn valid_devices(&self, backend: BackendId, user: UserId) -> Result<Vec<Target>, LookupError> {
        let now = self.clock.now();
        let mut devices = Devices(&*self.store).of(user, now).await?;
        if !devices.is_empty() {
            // Not this node's copy, which may still have a revoked key.
            let backend = Records::<Backend>::new(&*self.store).get(Backend::key_of(backend)).await?;
            devices
                .retain(|device| backend.as_ref().is_some_and(|backend| backend.may_notify(device.key, now)));
        }
        let target =
            |PushDevice { address, app, .. }| Target { user, id: address.id(), address, app, session: None };
        Ok(devices.into_iter().map(target).collect())
    }

    /// The user's newest subscriptions, one for each browser, even if it has subscribed in several sessions. Deletes those whose
    /// sign-in has expired, or whose browser has another user by now.
    async fn valid_subscriptions(&self, user: UserId) -> Result<Vec<Target>, LookupError> {
        let (mut valid, mut browsers) = (Vec::new(), HashSet::new());
        for subscription in self.store.push_subscriptions(user).await?.into_iter().take(MAX_BROWSERS) {
            let sign_in = self.store.sign_in(subscription.device).await?;
            let expires_at = sign_in.filter(|sign_in| sign_in.user == user).map(|sign_in| sign_in.expires_at);
            if Devices(&*self.store).is_taken_from(user, RecordId::from_bytes(subscription.id)).await? {
                self.delete(&Target::of_session(subscription)).await;
            } else if expires_at.is_some_and(|at| at > self.clock.now()) {
                valid.extend(browsers.insert(subscription.id).then(|| Target::of_session(subscription)));
            } else if expires_at.is_none_or(|at| self.clock.trusted_now().is_some_and(|now| at <= now)) {
                self.delete(&Target::of_session(subscription)).await;
            }
        }
        Ok(valid)
    }

    pub(super) async fn delete(&self, &Target { user, id, session, .. }: &Target) {
        let deleted = match session {
            Some(session) => self.store.delete_push_subscription(user, session, id.to_bytes()).await,
            None => Devices(&*self.store).remove(user, id).await,
        };
        if let Err(error) = deleted {
            tracing::warn!(user.id = %user, %error, "a subscription that has ended was not deleted");
        }
    }
}
