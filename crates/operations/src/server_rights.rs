//! Who administers the server, and what its settings allow everybody else.
//!
//! Every decision reads the settings from the store, so a change holds on all servers at once. Only what clients display comes from a
//! copy in memory, because each page load needs it.

pub(crate) mod settings;

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use actors::Rooms;
use identity::oidc::Provider;
use protocol::{ErrorCode, UserId};
use serde::Serialize;
use store::{Store, rules::programs::bots::is_bot, traits::accounts::UserRecord};

use self::settings::{AdministrationCache, AdministrationRecord, SecondFactorRule, Settings};
use crate::{
    error::Error,
    policy::{Allowed, Policy, Registration},
    principal::Principal,
};

/// The rights of an administrator of the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum AdminRole {
    /// An account in `admin.accounts`: reads the activity log, reads and closes reports, and manages bots.
    Limited,
    /// An appointed administrator, or the operator.
    Full,
}

/// What a user may do on this server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Permissions {
    /// `None` for users who administer nothing.
    pub administration: Option<AdminRole>,
    /// Whether their invitation links create accounts.
    pub invite: bool,
    /// Whether they may create rooms.
    pub create_rooms: bool,
    /// Whether they may create bots.
    pub create_bots: bool,
    /// Whether their password must not be enough to sign in.
    pub second_factor_required: bool,
    /// Whether they are an administrator of a server that nobody has set up yet.
    pub needs_setup: bool,
}

impl Permissions {
    /// Those of a restricted user.
    pub const NONE: Self = Self {
        administration: None,
        invite: false,
        create_rooms: false,
        create_bots: false,
        second_factor_required: false,
        needs_setup: false,
    };

    /// Whether the account with these permissions has to set up a second factor.
    pub const fn lacks_second_factor(self, account: &UserRecord) -> bool {
        self.second_factor_required && !account.protected && !account.password_hash.is_empty()
    }
}

/// The settings of the server, and the rights that follow from them.
pub struct ServerRights {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) policy: Policy,
    pub(crate) administration_cache: AdministrationCache,
    /// [`Policy::is_reachable_by_others`], or a request has come through a proxy that the configuration does not name.
    pub(crate) is_reachable_by_others: AtomicBool,
}

impl ServerRights {
    /// The settings that apply: those of the configuration, and otherwise the stored ones.
    pub async fn settings(&self) -> Result<Settings, Error> {
        Ok(self.settings_in(&*self.administration().await?))
    }

    /// What a user may do.
    pub async fn permissions(&self, user: UserId) -> Result<Permissions, Error> {
        Ok(self.permissions_in(&*self.administration().await?, user))
    }

    /// The settings and a user's permissions, for display. They may be outdated for a moment, or while the store is unavailable.
    pub async fn displayed_settings(&self, user: UserId) -> (Settings, Permissions) {
        let document = match self.administration_cache.get() {
            Some((version, copy)) if version == self.rooms.servers().settings_version() => copy,
            outdated => self.administration().await.unwrap_or_else(|_| outdated.unwrap_or_default().1),
        };
        (self.settings_in(&document), self.permissions_in(&document, user))
    }

    /// `None` for everybody but the operator and the administrators of the server.
    pub async fn admin_role(&self, who: Principal) -> Result<Option<AdminRole>, Error> {
        Ok(match who {
            Principal::Operator => Some(AdminRole::Full),
            Principal::User(user, _) => self.permissions(user).await?.administration,
            Principal::Anonymous(_) => None,
        })
    }

    /// Refuses everybody with less than this role as `forbidden`.
    pub async fn require_role(&self, who: Principal, least: AdminRole) -> Result<(), Error> {
        let refusal = || Error::new(ErrorCode::Forbidden, "only administrators of this server may do this");
        (self.admin_role(who).await? >= Some(least)).then_some(()).ok_or_else(refusal)
    }

    /// The same for [`AdminRole::Full`].
    pub async fn require_administrator(&self, who: Principal) -> Result<(), Error> {
        self.require_role(who, AdminRole::Full).await
    }

    pub(crate) async fn administration(&self) -> Result<Arc<AdministrationRecord>, Error> {
        let version = self.rooms.servers().settings_version();
        let document: Arc<AdministrationRecord> =
            Arc::new(self.store.records().get(AdministrationRecord::KEY).await?.unwrap_or_default());
        self.administration_cache.set(version, Arc::clone(&document));
        Ok(document)
    }

    /// Changes the document, unless `change` fails. `change` is called again if another change came first.
    pub(crate) async fn change_administration(
        &self,
        mut change: impl FnMut(&mut AdministrationRecord) -> Result<(), Error> + Send,
    ) -> Result<(), Error> {
        let mut outcome = Ok(());
        let apply = |stored: Option<AdministrationRecord>| {
            let before = stored.unwrap_or_default();
            let mut after = before.clone();
            outcome = change(&mut after);
            (outcome.is_ok() && after != before).then_some(after)
        };
        let stored = self.store.records().change(AdministrationRecord::KEY, apply).await;
        // After an error, the change may have been stored.
        if !matches!(stored, Ok(None)) {
            self.rooms.servers().settings_changed();
        }
        stored?;
        outcome
    }

    pub(crate) fn settings_in(&self, document: &AdministrationRecord) -> Settings {
        let stored = document.settings.clone();
        Settings {
            registration: self.policy.registration.unwrap_or_else(|| self.registration_in(document)),
            bot_creators: self.policy.bot_creators.unwrap_or(stored.bot_creators),
            sso_required_since: stored
                .sso_required_since
                .filter(|_| document.is_sso_binding || !self.providers.is_empty()),
            ..stored
        }
    }

    /// Who may register, unless the configuration decides.
    pub(crate) fn registration_in(&self, document: &AdministrationRecord) -> Registration {
        let needs_choice = self.is_reachable_by_others.load(Relaxed) && !document.is_registration_chosen;
        match document.settings.registration {
            Registration::Open if needs_choice => Registration::Invited,
            stored => stored,
        }
    }

    /// Notes that a request has come through a proxy or a tunnel, so that strangers can reach this server.
    pub fn note_proxied_request(&self) {
        self.is_reachable_by_others.store(true, Relaxed);
    }

    pub(crate) fn permissions_in(&self, document: &AdministrationRecord, user: UserId) -> Permissions {
        let (settings, is_appointed) = (self.settings_in(document), document.administrators.contains(&user));
        let configured = self.policy.administrators.contains(&user).then_some(AdminRole::Limited);
        let administration = is_appointed.then_some(AdminRole::Full).or(configured);
        let allows = |allowed| allowed == Allowed::Everybody || is_appointed;
        let is_required = match settings.second_factor {
            SecondFactorRule::Optional => false,
            SecondFactorRule::Administrators => administration.is_some(),
            SecondFactorRule::Everybody => !is_bot(user),
        };
        Permissions {
            administration,
            needs_setup: is_appointed && document.needs_setup(),
            second_factor_required: is_required && self.policy.passwords,
            invite: settings.registration != Registration::Closed && allows(settings.inviters),
            create_rooms: allows(settings.room_creators),
            create_bots: allows(settings.bot_creators) || administration.is_some(),
        }
    }

    pub(crate) fn require_passwords(&self) -> Result<(), Error> {
        let refusal = || {
            Error::new(
                ErrorCode::Forbidden,
                "this server has no passwords: users sign in through its identity provider",
            )
        };
        self.policy.passwords.then_some(()).ok_or_else(refusal)
    }
}
