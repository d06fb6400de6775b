//! Profiles. Their status texts, job titles and time zones cost further reads, so long lists of users don't have them.

use std::{collections::BTreeSet, sync::Arc};

use actors::{Clock, Users};
use futures_util::future::try_join_all;
use protocol::{FileId, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{
    Store, StoreError,
    rules::{
        calendar::Zone,
        programs::{
            backends::{Backend, BackendId, UserDetails},
            bots::Bot,
        },
    },
    traits::{
        accounts::{AccountKind, UserRecord},
        documents::{Record, Records},
        kinds::kind,
        people::StatusText,
    },
};

use crate::{error::Error, file_service::avatars::release_avatar, validate::Validator};

/// What a user has added to their profile. Its JSON is a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProfileDetails {
    user: UserId,
    /// The job title.
    pub title: Option<String>,
    /// From this, clients show the user's local time.
    pub zone: Option<Zone>,
}

impl ProfileDetails {
    const fn none(user: UserId) -> Self {
        Self { user, title: None, zone: None }
    }
}

impl Record for ProfileDetails {
    kind! {
        name: "profile_details", owner: User, retention: Permanent, since: V0_4, other_users: Absent,
        restore: Mirror("profiles"), archive: Carried,
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }
}

/// Changes to [`ProfileDetails`]. `None` keeps a value, and an empty text removes it.
pub struct DetailsChange {
    /// The job title.
    pub title: Option<String>,
    /// The name of the time zone.
    pub time_zone: Option<String>,
}

/// An account with what answers about a few users add to it.
pub struct FullProfile {
    /// The account.
    pub account: UserRecord,
    /// What the user wants others to know now.
    pub status: Option<StatusText>,
    /// Only for bots.
    pub bot: Option<Bot>,
    /// Only for the users of backends.
    pub backend_details: Option<UserDetails>,
}

/// Reads and changes profiles.
pub struct Profiles {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
}

impl Profiles {
    /// The details of a user's profile.
    pub async fn profile_details(&self, user: UserId) -> Result<ProfileDetails, Error> {
        let none = ProfileDetails::none(user);
        Ok(self.store.records().get(none.key()).await?.unwrap_or(none))
    }

    pub(crate) async fn change_profile_details(
        &self,
        user: UserId,
        change: DetailsChange,
    ) -> Result<(), Error> {
        let title = Validator::check(|rules| change.title.map(|title| rules.title(&title)))?;
        let zone = match change.time_zone.as_deref() {
            None => None,
            Some("") => Some(None),
            Some(name) => Some(Some(Validator::time_zone(name)?)),
        };
        let apply = |stored: Option<ProfileDetails>| {
            let is_stored = stored.is_some();
            let old = stored.unwrap_or(ProfileDetails::none(user));
            let title = title.clone().or(old.title).filter(|title| !title.is_empty());
            let zone = zone.clone().unwrap_or(old.zone);
            (is_stored || title.is_some() || zone.is_some()).then_some(ProfileDetails { user, title, zone })
        };
        if title.is_some() || zone.is_some() {
            self.store.records().change(ProfileDetails::none(user).key(), apply).await?;
        }
        Ok(())
    }

    /// The profiles of a few users, as others see them. Those who don't exist are left out.
    pub async fn of(&self, users: &[UserId]) -> Result<Vec<FullProfile>, Error> {
        Ok(full_profiles(&*self.store, users, self.clock.now()).await?)
    }

    /// The same for one account.
    pub async fn as_seen_by_others(&self, account: UserRecord) -> Result<FullProfile, Error> {
        let mut profile = [self.own(account).await?];
        hide_unchecked_statuses(&*self.store, &mut profile).await?;
        let [profile] = profile;
        Ok(profile)
    }

    /// The profile of an account, as its user sees it.
    pub async fn own(&self, account: UserRecord) -> Result<FullProfile, Error> {
        let status = self.store.status_texts(&[account.user]).await?.pop().flatten();
        Ok(complete(&*self.store, account, status, self.clock.now()).await?)
    }

    /// Sets or removes the picture of an account.
    pub async fn set_avatar(&self, user: UserId, avatar: Option<FileId>) -> Result<(), Error> {
        let before = self.store.set_avatar(user, avatar).await?;
        self.users.profile_changed(user);
        Ok(release_avatar(&*self.store, before, self.clock.now()).await?)
    }
}

/// As [`Profiles::of`], for the gateway.
pub async fn full_profiles(
    store: &dyn Store,
    users: &[UserId],
    now: Millis,
) -> Result<Vec<FullProfile>, StoreError> {
    let accounts = store.users(users).await?;
    let statuses = store.status_texts(&Vec::from_iter(accounts.iter().map(|account| account.user))).await?;
    let reads =
        accounts.into_iter().zip(statuses).map(|(account, status)| complete(store, account, status, now));
    let mut profiles = try_join_all(reads).await?;
    hide_unchecked_statuses(store, &mut profiles).await?;
    Ok(profiles)
}

async fn complete(
    store: &dyn Store,
    account: UserRecord,
    status: Option<StatusText>,
    now: Millis,
) -> Result<FullProfile, StoreError> {
    let (mut bot, mut backend_details) = (None, None);
    if !account.kind.is_person() {
        bot = Records::new(store).get((account.user.as_u128(), 0)).await?;
    } else if account.kind == AccountKind::BackendUser {
        backend_details = Some(UserDetails::of(store, account.user).await?);
    }
    let status = status.filter(|status| status.until.is_none_or(|until| until > now));
    Ok(FullProfile { account, status, bot, backend_details })
}

/// A backend's message hook does not see status texts, so they would be a way around it.
async fn hide_unchecked_statuses(store: &dyn Store, profiles: &mut [FullProfile]) -> Result<(), StoreError> {
    let backend_of =
        |profile: &FullProfile| profile.status.as_ref().and(BackendId::of_user(profile.account.user));
    for id in BTreeSet::from_iter(profiles.iter().filter_map(backend_of)) {
        let backend = Records::<Backend>::new(store).get(Backend::key_of(id)).await?;
        if backend.is_some_and(|backend| backend.message_hook.is_some()) {
            for profile in profiles.iter_mut().filter(|profile| backend_of(profile) == Some(id)) {
                profile.status = None;
            }
        }
    }
    Ok(())
}
