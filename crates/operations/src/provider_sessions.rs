//! What identity providers have confirmed of a linked account: its sessions there, the devices that depend on each, and the rights that
//! they have granted. One document has all of this for a user.

mod availability;
pub(crate) mod observations;
pub mod reauthentication;
pub(crate) mod uptime;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use actors::{Clock, SecureRandom};
use identity::oidc::{Login, Provider, UserInfoResult};
use protocol::{DeviceId, Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::{
    Store, StoreError,
    traits::{
        accounts::{SignIn, UserRecord},
        documents::{Record, Records},
        kinds::{SLOTS, kind},
    },
};

use self::observations::ProviderObservations;
use crate::{
    credentials::{CredentialService, vault::Sealed},
    directory::Directory,
    error::Error,
    sessions::Sessions,
};

/// Most sessions at providers of one user. With a further one, the devices of the oldest have to sign in again.
const MAX_SESSIONS: usize = 20;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ProviderAccess {
    pub(crate) user: UserId,
    /// Oldest first.
    pub(crate) sessions: Vec<ProviderSession>,
    /// When a server last began to check them.
    pub(crate) checked_at: Millis,
    /// What each issuer that admits the user grants.
    pub(crate) wanted: BTreeMap<String, Grants>,
    /// The sum of that, when it was last carried out.
    pub(crate) applied: Grants,
    /// The part of it that the user did not have before, and that can therefore be taken away.
    pub(crate) owned: Grants,
    /// What each issuer has last said of the user.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) profiles: BTreeMap<String, ProviderProfile>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) grace: GracePeriod,
    /// When devices of the user were last signed out from elsewhere.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) signed_out_at: Option<Millis>,
    /// Only for an account that is not linked.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) link_request: Option<LinkRequest>,
}

/// The user was asked to link their account, because single sign-on is required.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LinkRequest {
    /// When the requirement was switched on.
    pub(crate) required_since: Millis,
    /// The longest uptime of any provider when the user was asked.
    pub(crate) uptime: Millis,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ProviderProfile {
    pub(crate) name: Option<String>,
    pub(crate) email: Option<String>,
    /// The user's groups that make them an administrator.
    pub(crate) admin_groups: Vec<String>,
    pub(crate) omits_groups: bool,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GracePeriod {
    /// The uptime of each issuer when it last confirmed the user. It is missing from a sign-in until the next check.
    pub(crate) since: BTreeMap<String, Millis>,
    pub(crate) is_warned: bool,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ProviderSession {
    /// Empty for a session from the operator's link.
    pub(crate) issuer: String,
    pub(crate) subject: String,
    /// Its id at the provider. If the provider has no such ids, all devices share the newest credential: Dex revokes the earlier ones.
    pub(crate) sid: Option<String>,
    /// The ids of earlier sessions whose devices have joined this one for the same reason.
    pub(crate) earlier_sids: Vec<String>,
    /// By the provider's clock.
    pub(crate) issued_at: Millis,
    pub(crate) credential: Option<Sealed>,
    /// When the provider last vouched for it.
    pub(crate) confirmed_at: Millis,
    pub(crate) devices: Vec<DeviceId>,
    /// The most that the UserInfo endpoint has said in this session.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) user_info: UserInfoLevel,
    /// Checks since the last confirmation that suggest a disabled user.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) doubts: u32,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum UserInfoLevel {
    #[default]
    Nothing,
    Subject,
    Profile,
}

impl UserInfoLevel {
    /// `None` if the result says nothing about the user.
    pub(crate) const fn of(result: UserInfoResult) -> Option<Self> {
        match result {
            UserInfoResult::Refused => Some(Self::Nothing),
            UserInfoResult::NoProfile => Some(Self::Subject),
            UserInfoResult::Profile => Some(Self::Profile),
            UserInfoResult::RateLimited(_) | UserInfoResult::Unavailable | UserInfoResult::NotOffered => None,
        }
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Record for ProviderAccess {
    kind! {
        name: "provider_access", owner: ListedUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("accounts"), archive: Omitted("links to identity providers"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128() % SLOTS, self.user.as_u128())
    }
}

impl ProviderAccess {
    pub(crate) fn none(user: UserId) -> Self {
        Self { user, ..Self::default() }
    }

    /// Adds a session, or renews the same one. A resumed device leaves its earlier session.
    fn add(&mut self, mut new: ProviderSession) {
        self.release(&new.devices);
        self.grace = GracePeriod::default();
        for same in self.sessions.extract_if(.., |old| old.issuer == new.issuer && old.sid == new.sid) {
            new.devices.extend(same.devices);
            new.earlier_sids.extend(same.earlier_sids);
        }
        self.sessions.push(new);
    }

    /// Lets the devices of the session at this place join the newest one of its issuer, unless it is the newest itself.
    pub(crate) fn join_newest(&mut self, place: usize) {
        let old = self.sessions[place].clone();
        let Some(newest) =
            self.sessions[place + 1..].iter_mut().rfind(|session| session.issuer == old.issuer)
        else {
            return;
        };
        newest.devices.extend(old.devices);
        newest.earlier_sids.extend(old.sid.into_iter().chain(old.earlier_sids));
        newest.earlier_sids.truncate(MAX_SESSIONS);
        self.sessions.remove(place);
    }

    /// Forgets devices, and the sessions that have no others.
    pub(crate) fn release(&mut self, devices: &[DeviceId]) {
        self.sessions.retain_mut(|session| {
            session.devices.retain(|device| !devices.contains(device));
            !session.devices.is_empty()
        });
    }

    pub(crate) fn devices(&self) -> impl Iterator<Item = DeviceId> {
        self.sessions.iter().flat_map(|session| session.devices.iter().copied())
    }
}

/// Whether an account is linked, and no provider vouches for it at present. It may be disabled there.
pub(crate) async fn lacks_provider_session(
    store: &dyn Store,
    account: &UserRecord,
) -> Result<bool, StoreError> {
    let key = ProviderAccess::none(account.user).key();
    Ok(account.protected
        && Records::<ProviderAccess>::new(store)
            .get(key)
            .await?
            .is_some_and(|access| access.sessions.is_empty() && access.link_request.is_none()))
}

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Grants {
    pub(crate) administrator: bool,
    pub(crate) rooms: BTreeSet<RoomId>,
}

/// What identity providers have confirmed.
pub struct ProviderSessions {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) provider_observations: ProviderObservations,
}

impl ProviderSessions {
    /// Lets `device` depend on the same session at a provider as `approver`. `false` if the account is linked, and there is none.
    pub(crate) async fn share_provider_session(
        &self,
        user: UserId,
        approver: DeviceId,
        device: DeviceId,
    ) -> Result<bool, Error> {
        if !self.directory.is_linked(user).await? {
            return Ok(true);
        }
        let access = self.change_access(user, |access| {
            access.release(&[device]);
            let shared = access.sessions.iter_mut().find(|session| session.devices.contains(&approver));
            shared.into_iter().for_each(|session| session.devices.push(device));
        });
        Ok(access.await?.devices().any(|listed| listed == device))
    }

    /// Lists a session of a linked account that no provider vouches for, so that it lasts only for a day.
    pub(crate) async fn note_session_without_provider(
        &self,
        user: UserId,
        device: DeviceId,
    ) -> Result<(), Error> {
        if !self.directory.is_linked(user).await? {
            return Ok(());
        }
        let (sid, confirmed_at) = (Some(device.to_string()), self.clock.now());
        let session =
            ProviderSession { sid, confirmed_at, devices: vec![device], ..ProviderSession::default() };
        self.add_session(user, session).await
    }

    pub(crate) async fn note_provider_session(
        &self,
        user: UserId,
        device: DeviceId,
        provider: &Provider,
        login: &Login,
    ) -> Result<(), Error> {
        let session = ProviderSession {
            issuer: provider.settings.issuer.clone(),
            subject: login.claims.subject().to_owned(),
            sid: login.claims.session().map(str::to_owned),
            earlier_sids: Vec::new(),
            issued_at: login.claims.issued_at(),
            credential: Some(self.credentials.vault().await?.seal(user, &login.credential, &*self.random)),
            confirmed_at: self.clock.now(),
            devices: vec![device],
            user_info: UserInfoLevel::of(login.user_info).unwrap_or_default(),
            doubts: 0,
        };
        self.add_session(user, session).await
    }

    /// A trial sign-in may have revoked the credential of the user's own session, so its credential takes that one's place.
    pub(crate) async fn note_new_credential(
        &self,
        user: UserId,
        provider: &Provider,
        login: &Login,
    ) -> Result<(), Error> {
        let is_same = |session: &ProviderSession| {
            session.issuer == provider.settings.issuer
                && session.subject == login.claims.subject()
                && session.sid.as_deref() == login.claims.session()
        };
        match self
            .provider_access(user)
            .await?
            .sessions
            .into_iter()
            .find(is_same)
            .and_then(|mut session| session.devices.pop())
        {
            Some(device) => self.note_provider_session(user, device, provider, login).await,
            None => Ok(()),
        }
    }

    /// Lets the devices of the chosen sessions expire, except `kept`. They are forgotten last, so a failure can be repeated.
    pub(crate) async fn end_provider_sessions(
        &self,
        user: UserId,
        is_chosen: impl Fn(&ProviderSession) -> bool + Send + Sync,
        kept: Option<DeviceId>,
        reason: &str,
    ) -> Result<(), Error> {
        let chosen = self.provider_access(user).await?.sessions.into_iter().filter(is_chosen);
        let devices: Vec<DeviceId> = chosen.flat_map(|session| session.devices).collect();
        let expiring: Vec<DeviceId> =
            devices.iter().copied().filter(|device| Some(*device) != kept).collect();
        self.sessions.expire_devices(user, &expiring, reason).await?;
        self.change_access(user, |access| access.release(&devices)).await.map(drop)
    }

    /// Lets the sessions expire that were created until this time, and depend on no provider although the account is linked.
    pub(crate) async fn expire_strays(&self, user: UserId, created_until: Millis) -> Result<(), Error> {
        let (sessions, now) = (self.store.sign_ins(user).await?, self.clock.now());
        let listed: Vec<DeviceId> = self.provider_access(user).await?.devices().collect();
        let is_stray = |one: &&SignIn| {
            one.expires_at > now && one.created_at <= created_until && !listed.contains(&one.device)
        };
        let strays: Vec<DeviceId> = sessions.iter().filter(is_stray).map(|one| one.device).collect();
        if !strays.is_empty() && self.directory.is_linked(user).await? {
            self.sessions.expire_devices(user, &strays, "the account signs in through a provider").await?;
        }
        Ok(())
    }

    pub(crate) async fn provider_access(&self, user: UserId) -> Result<ProviderAccess, Error> {
        let none = ProviderAccess::none(user);
        Ok(self.store.records().get(none.key()).await?.unwrap_or(none))
    }

    /// Returns the document after the change. `change` is called again if another change came first.
    pub(crate) async fn change_access(
        &self,
        user: UserId,
        mut change: impl FnMut(&mut ProviderAccess) + Send,
    ) -> Result<ProviderAccess, Error> {
        let mut after = ProviderAccess::none(user);
        let key = after.key();
        let apply = |stored: Option<ProviderAccess>| {
            let before = stored.unwrap_or_else(|| ProviderAccess::none(user));
            after.clone_from(&before);
            change(&mut after);
            (after != before).then(|| after.clone())
        };
        self.store.records().change(key, apply).await?;
        Ok(after)
    }

    pub(crate) async fn delete_access(&self, user: UserId) -> Result<(), Error> {
        self.store.records::<ProviderAccess>().delete(ProviderAccess::none(user).key()).await?;
        Ok(())
    }

    async fn add_session(&self, user: UserId, session: ProviderSession) -> Result<(), Error> {
        let sessions = self.change_access(user, |access| access.add(session.clone())).await?.sessions;
        let surplus = &sessions[..sessions.len().saturating_sub(MAX_SESSIONS)];
        if surplus.is_empty() {
            return Ok(());
        }
        self.end_provider_sessions(
            user,
            |session| surplus.contains(session),
            None,
            "too many sessions at providers",
        )
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn devices_whose_refresh_token_was_replaced_join_the_newest_session_of_their_issuer() {
        let mut access = ProviderAccess::none(UserId::from_u128(1));
        for (device, issuer) in [(1, "dex"), (2, "dex"), (3, "other")] {
            let (subject, earlier_sids, issued_at, credential, confirmed_at) = Default::default();
            let (issuer, sid, devices) =
                (issuer.to_owned(), Some(device.to_string()), vec![DeviceId::from_u128(device)]);
            access.add(ProviderSession {
                user_info: UserInfoLevel::Profile,
                doubts: 0,
                issuer,
                subject,
                sid,
                earlier_sids,
                issued_at,
                credential,
                confirmed_at,
                devices,
            });
        }
        for _ in 0..2 {
            access.join_newest(0);
            let left: Vec<_> = access
                .sessions
                .iter()
                .map(|session| (session.earlier_sids.concat(), session.devices.len()))
                .collect();
            assert_eq!(left, [("1".to_owned(), 2), (String::new(), 1)]);
        }
    }
}
