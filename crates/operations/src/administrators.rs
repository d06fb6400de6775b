//! Appoints and removes the administrators of the server.

use std::sync::Arc;

use actors::{Clock, Users};
use identity::oidc::Provider;
use protocol::{ErrorCode, UserId};
use store::{
    Store,
    traits::{
        accounts::{SERVER_INVITES, UserRecord},
        members::revoke_invites_of,
    },
};

use crate::{
    audit::{Action, Audit},
    directory::Directory,
    error::Error,
    links::Links,
    policy::Policy,
    principal::Principal,
    provider_sessions::ProviderSessions,
    server_rights::ServerRights,
};

/// Most administrators. Each of them is notified of each report.
const MAX_ADMINISTRATORS: usize = 100;

/// Appoints and removes administrators.
pub struct Administrators {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) policy: Policy,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) provider_sessions: Arc<ProviderSessions>,
    pub(crate) links: Arc<Links>,
}

impl Administrators {
    /// The appointed administrators, and then the accounts in `admin.accounts`.
    pub async fn all(&self, by: Principal) -> Result<Vec<UserRecord>, Error> {
        self.server_rights.require_administrator(by).await?;
        let appointed = &self.server_rights.administration().await?.administrators;
        let configured = self.policy.administrators.iter().filter(|user| !appointed.contains(user));
        Ok(self.store.users(&appointed.iter().chain(configured).copied().collect::<Vec<_>>()).await?)
    }

    /// Makes a user an administrator. A setup link is invalid from then on.
    pub async fn appoint(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.unrestricted_person(user).await?;
        self.server_rights
            .change_administration(|document| {
                document.setup_link = None;
                if !document.administrators.contains(&user) {
                    document.administrators.push(user);
                }
                let rule = format!("a server has at most {MAX_ADMINISTRATORS} administrators");
                Error::limit(document.administrators.len(), MAX_ADMINISTRATORS, rule)
            })
            .await?;
        self.users.profile_changed(user);
        self.audit.try_record(by.action(Action::AdministratorAppointed, user)).await
    }

    /// Takes the role from an administrator, and revokes their invitations to the server and the reset links that they have created.
    ///
    /// # Errors
    /// `conflict` for the last one, for a role that a group grants, and for an account that only `admin.accounts` names.
    pub async fn remove_administrator(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.person(user).await?;
        if self.server_rights.administration().await?.administrators.contains(&user) {
            self.refuse_granted_role(user).await?;
            self.remove_role(by, user, false).await
        } else if self.policy.administrators.contains(&user) {
            Err(Error::new(
                ErrorCode::Conflict,
                "the operator has to remove this account from admin.accounts",
            ))
        } else {
            Ok(())
        }
    }

    /// The operator can disable any account, and appoint another administrator afterwards.
    pub(crate) async fn remove_role_before_disabling(
        &self,
        by: Principal,
        user: UserId,
    ) -> Result<(), Error> {
        if self.server_rights.administration().await?.administrators.contains(&user) {
            self.remove_role(by, user, matches!(by, Principal::Operator)).await?;
        }
        Ok(())
    }

    /// Those whose account is not active, or was never stored.
    pub(crate) async fn inactive_administrators(&self) -> Result<Vec<UserId>, Error> {
        let mut administrators = self.server_rights.administration().await?.administrators.clone();
        let accounts = self.store.users(&administrators).await?;
        administrators
            .retain(|user| !accounts.iter().any(|account| account.user == *user && account.may_act()));
        Ok(administrators)
    }

    /// Refuses if no active administrator would be left without this user.
    pub(crate) async fn require_other_administrator(&self, user: UserId) -> Result<(), Error> {
        let (all, inactive) =
            (self.server_rights.administration().await?, self.inactive_administrators().await?);
        let has_other = all.administrators.iter().any(|other| *other != user && !inactive.contains(other));
        has_other.then_some(()).ok_or_else(last_administrator)
    }

    pub(crate) async fn remove_role(
        &self,
        by: Principal,
        user: UserId,
        may_be_last: bool,
    ) -> Result<(), Error> {
        let inactive = self.inactive_administrators().await?;
        self.server_rights
            .change_administration(|document| {
                document.administrators.retain(|administrator| *administrator != user);
                if may_be_last || document.administrators.iter().any(|other| !inactive.contains(other)) {
                    return Ok(());
                }
                Err(last_administrator())
            })
            .await?;
        self.users.profile_changed(user);
        revoke_invites_of(&*self.store, SERVER_INVITES, user, self.clock.now()).await?;
        self.links.delete_reset_links(|link| link.created_by == user).await?;
        self.audit.try_record(by.action(Action::AdministratorRemoved, user)).await
    }

    /// Refuses a user whose groups make them an administrator as `conflict`: the next check would give a removed role back.
    async fn refuse_granted_role(&self, user: UserId) -> Result<(), Error> {
        let access = self.provider_sessions.provider_access(user).await?;
        for Provider { settings, .. } in self.providers.iter() {
            let is_granted = access.wanted.get(&settings.issuer).is_some_and(|grants| grants.administrator);
            let profile = access.profiles.get(&settings.issuer);
            let mut groups = settings.admin_groups.clone();
            groups.retain(|group| profile.is_none_or(|profile| profile.admin_groups.contains(group)));
            if is_granted && !groups.is_empty() {
                let reason = format!(
                    "the group {} at {} grants this role: remove the user from it there",
                    groups.join(", "),
                    settings.label
                );
                return Err(Error::new(ErrorCode::Conflict, reason));
            }
        }
        Ok(())
    }
}

fn last_administrator() -> Error {
    Error::new(ErrorCode::Conflict, "this is the last administrator: appoint another one first")
}
