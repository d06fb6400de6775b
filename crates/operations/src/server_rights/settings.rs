//! The settings that administrators change while the servers run, and who these administrators are. All of it is one document, so
//! that a compare-and-set decides who uses the setup link, and that the last administrator stays.

use std::sync::{Arc, Mutex, PoisonError};

use protocol::{FileId, Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{accounts::AccountKind, documents::Record, kinds::kind};

use crate::policy::{Allowed, Registration};

/// Who needs a second factor besides their password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SecondFactorRule {
    /// Nobody.
    #[default]
    Optional,
    /// The administrators of the server, and the accounts in `admin.accounts`.
    Administrators,
    /// All users.
    Everybody,
}

/// What administrators have chosen. Its JSON is a stored format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The name of the server.
    pub name: Option<String>,
    /// Its colour, as `#rrggbb`.
    pub colour: Option<String>,
    /// Its logo, which is stored as the picture of the account that sends notices.
    pub logo: Option<FileId>,
    /// Who may create an account.
    pub registration: Registration,
    /// Whose invitation links create accounts.
    pub inviters: Allowed,
    /// Who may create rooms, other than direct rooms and group conversations.
    pub room_creators: Allowed,
    /// Who may create bots.
    pub bot_creators: Allowed,
    /// The rooms that newcomers join.
    pub default_rooms: Vec<RoomId>,
    /// Whether accounts join these rooms even if their client does not ask for it.
    pub default_rooms_for_api: bool,
    /// Who needs a second factor.
    pub second_factor: SecondFactorRule,
    /// When that was last changed.
    pub second_factor_since: Millis,
    /// Since when everybody but guests has to sign in through an identity provider.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sso_required_since: Option<Millis>,
    /// The URL of a call at the meeting service, with `{room}` in place of its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call_url: Option<String>,
}

impl Settings {
    /// Whether such accounts have to sign in through an identity provider.
    pub fn requires_provider_of(&self, kind: AccountKind) -> bool {
        self.sso_required_since.is_some() && kind == AccountKind::Member
    }
}

/// The link with which the first administrator creates their account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SetupLink {
    pub(crate) hash: [u8; 32],
    pub(crate) expires_at: Millis,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct AdministrationRecord {
    /// The appointed administrators, without those of `admin.accounts`.
    pub(crate) administrators: Vec<UserId>,
    pub(crate) setup_link: Option<SetupLink>,
    pub(crate) settings: Settings,
    /// Whether the list of all bots includes those that earlier releases have created.
    pub(crate) are_bots_listed: bool,
    /// Whether an administrator has saved the settings, even without a change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_set_up: bool,
    /// Whether an administrator has chosen who may register. Without a choice, the settings say `open`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_registration_chosen: bool,
    /// Whether a requirement of single sign-on holds without a provider. It does not on a server that had none when it was updated to 0.5.0,
    /// because its users sign in with passwords.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_sso_binding: bool,
    /// From when messages expire one by one, and not only in whole buckets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) expiry_begins_at: Option<Millis>,
    /// The configured limit of age for which retention was last started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) applied_age_limit: Option<u32>,
}

impl AdministrationRecord {
    pub(crate) const KEY: (u128, u128) = (0, 0);

    /// Whether nobody has decided about the settings yet. Version 0.2.0 did not record that.
    pub(crate) fn needs_setup(&self) -> bool {
        !self.is_set_up
            && Settings { default_rooms: Vec::new(), logo: None, ..self.settings.clone() }
                == Settings::default()
    }
}

impl Record for AdministrationRecord {
    kind! {
        name: "administration", owner: Server, retention: Permanent, since: V0_3, other_users: RemovedByErasure,
        restore: Custom("server"), archive: Omitted("the server's settings, name and logo"),
    }

    fn key(&self) -> (u128, u128) {
        Self::KEY
    }
}

/// This server's copy of the document, with the [version](actors::Servers::settings_version) from before it was read.
#[derive(Default)]
pub(crate) struct AdministrationCache(Mutex<Option<(u64, Arc<AdministrationRecord>)>>);

impl AdministrationCache {
    pub(crate) fn get(&self) -> Option<(u64, Arc<AdministrationRecord>)> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set(&self, version: u64, document: Arc<AdministrationRecord>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((version, document));
    }
}
