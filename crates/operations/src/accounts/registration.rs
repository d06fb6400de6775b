//! Creates the account of a client that is not signed in.

use std::{net::IpAddr, sync::Arc};

use protocol::{ErrorCode, RoomId, UserId};
use store::traits::accounts::{SERVER_INVITES, UserRecord};

use super::{
    Accounts,
    joining::{Entrance, Invitation, Newcomer},
};
use crate::{
    credentials::sign_ins::SignInTokens, error::Error, policy::Registration, principal::Principal,
    validate::Validator,
};

/// What somebody has entered to create their own account. Not `Debug`, because of the password.
pub struct NewAccount<'a> {
    /// The name to sign in with.
    pub name: &'a str,
    /// The password.
    pub password: &'a str,
    /// An e-mail address, which gets a link to confirm it.
    pub email: Option<&'a str>,
    /// The name that others see. Default: `name`.
    pub display_name: Option<&'a str>,
    /// The full name.
    pub full_name: Option<&'a str>,
    /// The room and the secret of an invitation link.
    pub invite: Option<(RoomId, &'a str)>,
    /// The secret of the setup link.
    pub setup_token: Option<&'a str>,
    /// Whether the client asks for the rooms that newcomers join.
    pub joins_default_rooms: bool,
}

impl Accounts {
    /// Creates an account for a client that is not signed in, and signs it in as the device `label`.
    ///
    /// # Errors
    /// `forbidden` or `invite_invalid` by the [`Registration`]; `invalid`; `taken`.
    pub async fn register(
        self: &Arc<Self>,
        address: IpAddr,
        new: NewAccount<'_>,
        label: &str,
    ) -> Result<SignInTokens, Error> {
        self.server_rights.require_passwords()?;
        let invitation = match new.setup_token {
            Some(token) => self.check_setup_link(token).await.map(|()| None)?,
            None => self.check_registration(new.invite).await?,
        };
        let entrance = match (new.setup_token, &invitation) {
            (Some(token), _) => Entrance::Setup(token),
            (None, Some(invitation)) => Entrance::Invited { invitation, is_needed: true },
            (None, None) => Entrance::Free,
        };
        let account = self.checked_account(&new).await?;
        let (by, entered_email) = (Principal::User(account.user, address), account.email.clone());
        let newcomer = Newcomer {
            account,
            entrance,
            issuer: None,
            verified_email: None,
            joins_default_rooms: new.joins_default_rooms,
        };
        let account = Box::pin(self.admit(by, newcomer)).await?;
        let invited_email = invitation.and_then(|invitation| invitation.details.email).unwrap_or_default();
        self.ask_new_user_to_confirm(
            &account,
            entered_email.filter(|email| !email.eq_ignore_ascii_case(&invited_email)),
        );
        self.usage.counter.note_active(account.user, self.clock.now());
        Ok(self.credentials.create_sign_in(account, label).await?)
    }

    /// Refuses a client that may not register. Returns the invitation that it uses, if any.
    async fn check_registration(&self, link: Option<(RoomId, &str)>) -> Result<Option<Invitation>, Error> {
        let (settings, refused) = (self.server_rights.settings().await?, |reason: &str| {
            Err(Error::new(ErrorCode::Forbidden, reason))
        });
        let invitation = match (settings.registration, link) {
            (Registration::Closed, _) => return refused("this server accepts no new accounts"),
            (Registration::Invited, None) => return refused("a new account needs an invitation link"),
            (Registration::Invited, Some((room, secret))) => {
                Some(self.invite_for_new_account(room, secret).await?)
            }
            // The client joins a room with its link afterwards.
            (Registration::Open, _) => {
                self.invitation_if_valid(link.filter(|(room, _)| *room == SERVER_INVITES)).await?
            }
        };
        if settings.sso_required_since.is_some()
            && !invitation.as_ref().is_some_and(|invitation| invitation.details.guest)
        {
            return refused("this server requires single sign-on: sign in through its identity provider");
        }
        Ok(invitation)
    }

    async fn checked_account(&self, new: &NewAccount<'_>) -> Result<UserRecord, Error> {
        let mut rules = Validator::default();
        let name = rules.user_name(new.name);
        rules.password("password", new.password);
        let email = new.email.map(|email| rules.email(email, self.mailer.as_ref()));
        let display_name = new.display_name.map_or_else(|| name.clone(), |name| rules.display_name(name));
        let full_name = new.full_name.map(|name| rules.full_name(name)).filter(|name| !name.is_empty());
        rules.finish()?;
        let account = self.directory.new_record(UserId::from_u128, name, new.password).await?;
        Ok(UserRecord { email, display_name, full_name, ..account })
    }
}
