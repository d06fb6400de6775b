//! Creates accounts, and lets users change their own.
//!
//! * [`joining`]: what every new user passes; [`registration`], with [`server_invites`] and [`invite_lists`]; `setup`: the first administrator;
//! * `emails`, `password_reset` and `reset_links`; `stored_mails`: mails that outlast a restart;
//! * [`claims`]: people take over imported accounts, with [`claim_mails`].

pub mod claim_mails;
pub mod claims;
mod emails;
pub mod invite_lists;
pub mod joining;
mod password_reset;
pub mod registration;
mod reset_links;
pub mod server_invites;
mod setup;
mod stored_mails;

use std::sync::{Arc, Weak};

use actors::{Clock, Rooms, SecureRandom, Users, users::SignOutScope};
use identity::oidc::Provider;
use protocol::{CloseCode, ErrorCode, InviteId, UserId, limits};
use serde::{Deserialize, Serialize};
use store::{
    Store,
    traits::{
        accounts::{AccountKind, ProfileChange, UserRecord},
        people::StatusText,
    },
};
use tokio::sync::Mutex;
use tokio_util::task::TaskTracker;

use self::joining::{Entrance, Newcomer};
use crate::{
    account_states::AccountStates,
    administrators::Administrators,
    audit::{Action, Audit},
    credentials::CredentialService,
    directory::{Directory, account_deleted, refuse_backend_user},
    error::Error,
    jobs::JobQueue,
    key_store::KeyStore,
    links::Links,
    mail::Mailer,
    notices::Notices,
    policy::Policy,
    principal::{Principal, SignedIn},
    profiles::{DetailsChange, Profiles},
    rate_limits::KeyedRateLimiter,
    server_rights::ServerRights,
    sessions::Sessions,
    usage::Usage,
    validate::Validator,
};

/// What a mail has a link to.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum MailedLink {
    Invitation(InviteId),
    ImportedAccount(UserId),
}

/// Creates accounts, and lets users change their own.
pub struct Accounts {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) mailer: Option<Mailer>,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) tasks: TaskTracker,
    pub(crate) policy: Policy,
    pub(crate) keys: KeyStore,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) notices: Arc<Notices>,
    pub(crate) profiles: Arc<Profiles>,
    pub(crate) usage: Arc<Usage>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) links: Arc<Links>,
    pub(crate) administrators: Arc<Administrators>,
    pub(crate) account_states: Arc<AccountStates>,
    /// For work that outlasts its request.
    pub(crate) this: Weak<Self>,
    /// Held while an account is created with an invitation to the server, so that its uses are counted exactly.
    pub(crate) server_invites: Mutex<()>,
    /// Requests for a password reset, by the client's network.
    pub(crate) mails_by_network: KeyedRateLimiter,
    /// Mails to confirm an e-mail address, by the user who asks.
    pub(crate) mails_by_user: KeyedRateLimiter,
    /// The same, by the recipient. Password resets don't count, because that would reveal whether an account has this address.
    pub(crate) mails_to_address: KeyedRateLimiter,
    /// Mails to reset a password, by the account.
    pub(crate) resets_of_user: KeyedRateLimiter,
    /// Invitations and test mails that an administrator sends, by that user.
    pub(crate) mails_by_administrator: KeyedRateLimiter,
    /// Links to the server, by the user who creates them. Administrators have no such limit.
    pub(crate) invites_by_user: KeyedRateLimiter,
}

impl Accounts {
    /// Creates an account for somebody else, whoever may register.
    ///
    /// # Errors
    /// `forbidden`, `invalid` or `taken`.
    pub async fn create_account(
        &self,
        by: Principal,
        name: &str,
        password: &str,
    ) -> Result<UserRecord, Error> {
        self.server_rights.require_administrator(by).await?;
        let name = Validator::check(|rules| {
            rules.password_length("password", password);
            rules.user_name(name)
        })?;
        let account = self.directory.new_record(UserId::from_u128, name, password).await?;
        let newcomer = Newcomer {
            account,
            entrance: Entrance::Free,
            issuer: None,
            verified_email: None,
            joins_default_rooms: false,
        };
        Box::pin(self.admit(by, newcomer)).await
    }

    /// Changes the caller's profile, and returns it.
    pub async fn update_profile(
        &self,
        caller: SignedIn,
        change: ProfileChange,
        details: DetailsChange,
    ) -> Result<UserRecord, Error> {
        let change = Validator::check(|rules| ProfileChange {
            display_name: change.display_name.map(|name| rules.display_name(&name)),
            full_name: change.full_name.map(|name| rules.full_name(&name)),
            colour: change.colour.map(|colour| rules.colour(&colour)),
        })?;
        self.profiles.change_profile_details(caller.user, details).await?;
        let account = self.store.update_profile(caller.user, &change).await?;
        self.users.profile_changed(caller.user);
        account.ok_or_else(account_deleted)
    }

    /// Sets the caller's status text. An empty text removes it.
    pub async fn set_status_text(
        &self,
        caller: SignedIn,
        StatusText { text, until }: StatusText,
    ) -> Result<(), Error> {
        let mut rules = Validator::default();
        let text = rules.status_text(&text);
        let is_later = until.is_none_or(|until| until > self.clock.now() && until <= limits::MAX_COUNTER);
        rules.require(is_later, "until", "must be in the future");
        rules.finish()?;
        let status = Some(StatusText { text, until }).filter(|status| !status.text.is_empty());
        self.store.set_status_text(caller.user, status.as_ref()).await?;
        self.users.profile_changed(caller.user);
        Ok(())
    }

    /// Changes the caller's password, and signs out their other devices.
    pub async fn change_password(&self, caller: SignedIn, old: &str, new: &str) -> Result<(), Error> {
        Validator::check(|rules| rules.password("new_password", new))?;
        self.credentials
            .check_password(&self.directory.own_record(caller.user).await?, old, caller.device)
            .await?;
        if !self.store.set_password(caller.user, &self.credentials.hash_password(new).await?).await? {
            return Err(account_deleted());
        }
        self.sessions
            .revoke_sessions(caller.user, SignOutScope::AllExcept(Some(caller.device)), CloseCode::SignedOut)
            .await?;
        self.audit.record(caller.action(Action::AccountPasswordChanged, caller.user)).await;
        Ok(())
    }

    /// Makes an account a guest, or an ordinary one again. A guest stays in their rooms, and loses their links and the tokens of their bots.
    ///
    /// # Errors
    /// `conflict` for an administrator, and for the user of a backend.
    pub async fn set_guest(&self, by: Principal, user: UserId, is_guest: bool) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.person(user).await?;
        refuse_backend_user(user)?;
        if is_guest && self.server_rights.permissions(user).await?.administration.is_some() {
            return Err(Error::new(ErrorCode::Conflict, "an administrator can't be a guest"));
        }
        self.account_states
            .change_kind(user, if is_guest { AccountKind::Guest } else { AccountKind::Member })
            .await?;
        let action = if is_guest { Action::AccountRestricted } else { Action::AccountUnrestricted };
        self.audit.try_record(by.action(action, user)).await
    }
}
