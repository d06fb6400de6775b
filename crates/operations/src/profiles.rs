//! The job title and the time zone in a profile. They cost a read for each user, so lists of users don't have them.

use std::sync::Arc;

use protocol::UserId;
use serde::{Deserialize, Serialize};
use store::{
    Store,
    rules::calendar::Zone,
    traits::{documents::Record, kinds::kind},
};

use crate::{error::Error, validate::Validator};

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

/// The details of profiles.
pub struct Profiles {
    pub(crate) store: Arc<dyn Store>,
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
}
