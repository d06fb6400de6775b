//! Changes the settings of the server.

use protocol::{FileId, Millis, RoomId, limits};

use super::Administration;
use crate::{
    audit::Action,
    error::Error,
    notices::NOTICES_BOT,
    policy::{Allowed, Registration},
    principal::Principal,
    server_rights::settings::{SecondFactorRule, Settings},
    validate::Validator,
};

/// New values for the fields of [`Settings`]. `None` keeps a value, and an empty text removes it.
#[derive(Debug, Clone, Default)]
#[expect(missing_docs, reason = "`Settings` describes the fields")]
pub struct SettingsChange {
    pub name: Option<String>,
    pub colour: Option<String>,
    pub registration: Option<Registration>,
    pub inviters: Option<Allowed>,
    pub room_creators: Option<Allowed>,
    pub bot_creators: Option<Allowed>,
    pub default_rooms: Option<Vec<RoomId>>,
    pub default_rooms_for_api: Option<bool>,
    pub second_factor: Option<SecondFactorRule>,
    pub require_sso: Option<bool>,
    pub call_url: Option<String>,
}

impl SettingsChange {
    /// Returns the names of the settings that have changed.
    fn apply(self, to: &mut Settings, now: Millis) -> Vec<&'static str> {
        fn set<T: PartialEq>(setting: &mut T, new: Option<T>) -> bool {
            new.filter(|new| new != setting).map(|new| *setting = new).is_some()
        }
        let unless_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        let sso_since =
            self.require_sso.map(|is_required| is_required.then(|| to.sso_required_since.unwrap_or(now)));
        let changes = [
            ("name", set(&mut to.name, self.name.map(unless_empty))),
            ("colour", set(&mut to.colour, self.colour.map(unless_empty))),
            ("registration", set(&mut to.registration, self.registration)),
            ("inviters", set(&mut to.inviters, self.inviters)),
            ("room_creators", set(&mut to.room_creators, self.room_creators)),
            ("bot_creators", set(&mut to.bot_creators, self.bot_creators)),
            ("default_rooms", set(&mut to.default_rooms, self.default_rooms)),
            ("default_rooms_for_api", set(&mut to.default_rooms_for_api, self.default_rooms_for_api)),
            ("second_factor", set(&mut to.second_factor, self.second_factor)),
            ("require_sso", set(&mut to.sso_required_since, sso_since)),
            ("call_url", set(&mut to.call_url, self.call_url.map(unless_empty))),
        ];
        changes.into_iter().filter_map(|(name, has_changed)| has_changed.then_some(name)).collect()
    }
}

impl Administration {
    /// Changes the settings on all servers, and returns them.
    ///
    /// # Errors
    /// `invalid`, also for another value of a setting that the configuration fixes; `conflict` for a restriction that some servers
    /// would not enforce, and for a setting that they would drop.
    pub async fn change_settings(&self, by: Principal, change: SettingsChange) -> Result<Settings, Error> {
        self.server_rights.require_administrator(by).await?;
        let mut change = self.checked_change(change)?;
        if let Some(rooms) = change.default_rooms.take() {
            change.default_rooms = Some(self.accounts.rooms_for_newcomers("default_rooms", rooms).await?);
        }
        let mut changed = Vec::new();
        self.server_rights
            .change_administration(|document| {
                if change.registration.is_some() {
                    document.settings.registration = self.server_rights.registration_in(document);
                    document.is_registration_chosen = true;
                }
                changed = change.clone().apply(&mut document.settings, self.clock.now());
                document.is_set_up = true;
                document.is_sso_binding |= change.require_sso == Some(true);
                if changed.contains(&"second_factor") {
                    document.settings.second_factor_since = self.clock.now();
                }
                Ok(())
            })
            .await?;
        if !changed.is_empty() {
            self.audit.try_record(by.action(Action::SettingsChanged, changed.join(" "))).await?;
        }
        self.server_rights.settings().await
    }

    /// Creates the account that a logo has to be stored for.
    pub async fn prepare_logo(&self, by: Principal) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.notices.create_notices_bot().await
    }

    /// Sets or removes the logo, which is a picture of [`NOTICES_BOT`].
    pub async fn set_logo(&self, by: Principal, logo: Option<FileId>) -> Result<(), Error> {
        self.prepare_logo(by).await?;
        let before = self.store.set_avatar(NOTICES_BOT, logo).await?;
        self.server_rights
            .change_administration(|document| {
                document.settings.logo = logo;
                Ok(())
            })
            .await?;
        if let Some(before) = before {
            self.store.put_file_checks(&[before.as_u128()], self.clock.now()).await?;
        }
        self.audit.try_record(by.action(Action::SettingsChanged, "logo")).await
    }

    /// Normalises the texts, and leaves out what the configuration fixes.
    fn checked_change(&self, mut change: SettingsChange) -> Result<SettingsChange, Error> {
        let mut rules = Validator::default();
        change.name = change.name.map(|name| rules.line("name", &name, limits::ROOM_NAME_CHARS));
        change.colour =
            change.colour.map(|colour| if colour.is_empty() { colour } else { rules.colour(&colour) });
        change.call_url = change.call_url.map(|template| rules.call_url(&template));
        if let Some(fixed) = self.policy.registration {
            let is_kept = change.registration.take().is_none_or(|new| new == fixed);
            rules.require(is_kept, "registration", "is fixed by auth.registration in the configuration");
        }
        if let Some(fixed) = self.policy.bot_creators {
            let is_kept = change.bot_creators.take().is_none_or(|new| new == fixed);
            rules.require(is_kept, "bot_creators", "is fixed by bots.creators in the configuration");
        }
        rules.require(
            change.require_sso != Some(true) || !self.providers.is_empty(),
            "require_sso",
            "needs an identity provider in the configuration",
        );
        rules.finish().map(|()| change)
    }
}
