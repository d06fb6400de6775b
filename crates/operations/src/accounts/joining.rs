//! The steps that every new member and guest passes, whether they register, come through a provider, or are created by the operator.
//!
//! ```text
//!   store the account, and count its invitation ──▶ activity log ──▶ first rooms ──▶ confirmed e-mail address
//! ```
//!
//! A room counts the users who join it with a link. The uses of links to the server are counted here.

use actors::rooms::{AdminCommand, RoomCommand};
use protocol::{ErrorCode, InviteId, RoomId, UserId};
use store::traits::{
    accounts::{AccountKind, SERVER_INVITES, UserRecord},
    emails::EmailConfirmation,
    members::{DerivedUpdates, InviteRecord},
};

use super::{Accounts, server_invites::InviteDetails};
use crate::{
    audit::Action,
    error::{Error, may_succeed_later},
    jobs::job::Job,
    links::invitations::invalid_invite,
    policy::Registration,
    principal::{OPERATOR, Principal},
};

/// The preference that is `true` until a newcomer has dismissed their client's welcome.
const WELCOME: &str = "welcome";

/// An invitation link with which an account can be created.
pub struct Invitation {
    /// The link.
    pub record: InviteRecord,
    /// What its users get.
    pub details: InviteDetails,
}

/// What a new account uses up.
#[derive(Clone, Copy)]
pub(crate) enum Entrance<'a> {
    /// Nothing: registration is open, or a provider or the operator vouches for the user.
    Free,
    /// The setup link with this secret.
    Setup(&'a str),
    /// An invitation. If it `is_needed`, there is no account without it.
    Invited { invitation: &'a Invitation, is_needed: bool },
}

pub(crate) struct Newcomer<'a> {
    pub(crate) account: UserRecord,
    pub(crate) entrance: Entrance<'a>,
    /// The provider that they have come through.
    pub(crate) issuer: Option<&'a str>,
    /// An address that this provider has verified.
    pub(crate) verified_email: Option<String>,
    pub(crate) joins_default_rooms: bool,
}

impl Accounts {
    /// The invitation with this secret, if an account can be created with it now. Otherwise `invite_invalid`.
    pub async fn invite_for_new_account(&self, room: RoomId, secret: &str) -> Result<Invitation, Error> {
        self.invitation_of(self.links.valid_invite(room, secret).await?).await
    }

    async fn invitation_of(&self, invite: InviteRecord) -> Result<Invitation, Error> {
        let room = invite.room;
        let is_room = self.store.room(room).await?.is_some_and(|room| !room.deleted);
        let document = self.server_rights.administration().await?;
        let registration = self.server_rights.settings_in(&document).registration;
        let is_allowed = match invite.created_by {
            OPERATOR => registration != Registration::Closed,
            // Nobody needs this link for an account, and the room decides whom it admits.
            _ if is_room && registration == Registration::Open => true,
            creator => self.server_rights.permissions_in(&document, creator).invite,
        };
        if !is_allowed || !(is_room || room == SERVER_INVITES) {
            return Err(invalid_invite());
        }
        Ok(Invitation { details: self.invite_details(invite.invite).await?, record: invite })
    }

    /// The same for a user who may get in without it.
    pub(crate) async fn invitation_if_valid(
        &self,
        link: Option<(RoomId, &str)>,
    ) -> Result<Option<Invitation>, Error> {
        let Some((room, secret)) = link else { return Ok(None) };
        match self.invite_for_new_account(room, secret).await {
            Ok(invitation) => Ok(Some(invitation)),
            Err(Error::Refused(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The newest valid invitation that was mailed to this address.
    pub(crate) async fn invitation_mailed_to(&self, email: &str) -> Result<Option<Invitation>, Error> {
        let mut mailed = self.store.records::<InviteDetails>().list_all(0).await?;
        mailed.retain(|details| details.email.as_ref().is_some_and(|to| to.eq_ignore_ascii_case(email)));
        let mut links = self.store.invites(SERVER_INVITES, self.clock.now()).await?;
        links.retain(|link| mailed.iter().any(|details| details.invite == link.invite));
        for link in links {
            let checked = async {
                self.invitation_of(self.links.valid_invite_by_hash(SERVER_INVITES, link.secret_hash).await?)
                    .await
            };
            match checked.await {
                Err(Error::Refused(_)) => {}
                result => return result.map(Some),
            }
        }
        Ok(None)
    }

    /// Creates the account, and returns it.
    ///
    /// # Errors
    /// `taken` for its name; `invite_invalid` if other users have used its link up meanwhile; those of
    /// [`Directory::refuse_imported_address`](crate::directory::Directory::refuse_imported_address).
    pub(crate) async fn admit(&self, by: Principal, newcomer: Newcomer<'_>) -> Result<UserRecord, Error> {
        let Newcomer { mut account, entrance, issuer, mut verified_email, joins_default_rooms } = newcomer;
        let (user, mut invite) = (account.user, None);
        let invited_email = match entrance {
            Entrance::Invited { invitation, .. } => invitation.details.email.as_ref(),
            Entrance::Free | Entrance::Setup(_) => None,
        };
        for email in account.email.iter().chain(invited_email) {
            self.directory.refuse_imported_address(email).await?;
        }
        match entrance {
            Entrance::Free => self.directory.store_account(&account).await?,
            Entrance::Setup(token) => self.store_first_administrator(by, &account, token).await?,
            Entrance::Invited { invitation: Invitation { record, details }, is_needed } => {
                // Otherwise a user who was disabled would come back with an unused invitation.
                if let Some(email) = details.email.as_ref().filter(|_| is_needed)
                    && self.store.user_by_email(email).await?.is_some()
                {
                    return Err(Error::new(
                        ErrorCode::InviteInvalid,
                        "the invited address already has an account: sign in instead",
                    ));
                }
                account.kind = if details.guest { AccountKind::Guest } else { account.kind };
                (invite, verified_email) = (Some(record.invite), verified_email.or(details.email.clone()));
                self.store_invited(&account, record, is_needed).await?;
            }
        }
        let (entry, detail) = (
            by.action(Action::AccountCreated, user),
            issuer.map(str::to_owned).into_iter().chain(invite.map(|id| id.to_string())),
        );
        match by {
            Principal::Operator => self.audit.try_record(entry).await?,
            Principal::User(..) | Principal::Anonymous(_) => {
                self.audit.record(entry.with_detail(detail.collect::<Vec<_>>().join(" "))).await
            }
        }
        self.join_first_rooms(user, invite, joins_default_rooms).await;
        // A client that registers an account knows that the account is new.
        if issuer.is_some() || matches!(by, Principal::Operator) {
            self.mark_as_newcomer(user).await;
        }
        // If another account has confirmed the address, this one does not get it.
        if let Some(email) = verified_email
            && self.store.confirm_email(user, &email).await? == EmailConfirmation::Confirmed
        {
            account.email = Some(email);
        }
        Ok(account)
    }

    /// Lets the user's first client show its welcome. The account works without that, so a failure is only logged.
    pub(super) async fn mark_as_newcomer(&self, user: UserId) {
        let change = [(WELCOME.to_owned(), Some("true".to_owned()))].into();
        if let Err(error) = self.store.change_preferences(user, &change).await {
            tracing::warn!(%error, "a new user will see no welcome");
        }
    }

    /// Adds a user who already has an account to the rooms of a link to the server. That counts as a use if any room is new to them.
    pub(crate) async fn accept_as_existing_user(
        &self,
        user: UserId,
        Invitation { record, details }: &Invitation,
    ) -> Result<(), Error> {
        let mut rooms = Vec::new();
        for &room in &details.rooms {
            rooms.extend(self.store.member(room, user).await?.is_none().then_some(room));
        }
        if rooms.is_empty() || self.invite_details(record.invite).await?.used_by.contains(&user) {
            return Ok(());
        }
        self.use_server_invite(record, user, self.admit_to_rooms(user, rooms)).await
    }

    /// Makes a new user a member of the rooms of their invitation, and of those for all newcomers. After a failure, a job goes on.
    async fn join_first_rooms(&self, user: UserId, invite: Option<InviteId>, wants_defaults: bool) {
        if self.first_rooms(user, invite, wants_defaults).await.is_ok_and(|rooms| rooms.is_empty()) {
            return;
        }
        let work = Box::pin(self.admit_to_first_rooms(user, invite, wants_defaults));
        if let Err(error) =
            self.jobs.run_now(Job::JoinFirstRooms { user, invite, wants_defaults }, work).await
        {
            tracing::warn!(%error, "a new user could not join their first rooms yet");
        }
    }

    pub(crate) async fn admit_to_first_rooms(
        &self,
        user: UserId,
        invite: Option<InviteId>,
        wants_defaults: bool,
    ) -> Result<(), Error> {
        self.admit_to_rooms(user, self.first_rooms(user, invite, wants_defaults).await?).await
    }

    async fn admit_to_rooms(&self, user: UserId, rooms: Vec<RoomId>) -> Result<(), Error> {
        for room in rooms {
            match self.rooms.administer(room, user, AdminCommand::Admit).await {
                Err(refusal) if may_succeed_later(&refusal) => return Err(refusal.into()),
                // The room was deleted or encrypted after it was chosen.
                Ok(_) | Err(_) => {}
            }
        }
        Ok(())
    }

    async fn first_rooms(
        &self,
        user: UserId,
        invite: Option<InviteId>,
        wants_defaults: bool,
    ) -> Result<Vec<RoomId>, Error> {
        let settings = self.server_rights.settings().await?;
        let is_member = self.directory.existing_user(user).await?.kind == AccountKind::Member;
        let mut rooms = if is_member && (wants_defaults || settings.default_rooms_for_api) {
            settings.default_rooms
        } else {
            Vec::new()
        };
        if let Some(invite) = invite {
            rooms.extend(self.invite_details(invite).await?.rooms);
        }
        Ok(rooms)
    }

    async fn store_invited(
        &self,
        account: &UserRecord,
        invite: &InviteRecord,
        is_needed: bool,
    ) -> Result<(), Error> {
        if invite.room == SERVER_INVITES {
            return self.use_server_invite(invite, account.user, self.directory.store_account(account)).await;
        }
        self.directory.store_account(account).await?;
        match self
            .rooms
            .command(invite.room, account.user, RoomCommand::Join { invite: Some(invite.clone()) })
            .await
        {
            Ok(_) => {}
            Err(refusal) if is_needed && refusal.code == ErrorCode::InviteInvalid => {
                // Other users have used the link up meanwhile, so this account should not exist.
                self.account_states.disable(account.user).await?;
                return Err(refusal.into());
            }
            Err(refusal) => {
                tracing::warn!(code = ?refusal.code, "a new user could not join the room of the invitation yet");
            }
        }
        Ok(())
    }

    /// Runs `entry` if the link has a use left, and counts that. This server counts exactly; several may each accept the last use.
    async fn use_server_invite(
        &self,
        link: &InviteRecord,
        user: UserId,
        entry: impl Future<Output = Result<(), Error>>,
    ) -> Result<(), Error> {
        let _turn = self.server_invites.lock().await;
        let InviteRecord { invite, uses, .. } =
            self.links.valid_invite_by_hash(SERVER_INVITES, link.secret_hash).await?;
        entry.await?;
        let counted =
            DerivedUpdates { invites: vec![(invite, uses.saturating_add(1))], ..DerivedUpdates::default() };
        self.store.put_derived(SERVER_INVITES, &counted).await?;
        if let Err(error) = self.note_invite_use(invite, user).await {
            tracing::warn!(%error, "a new user is missing from the list of those who have used an invitation");
        }
        Ok(())
    }
}
