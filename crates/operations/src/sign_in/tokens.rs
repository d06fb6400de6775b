//! Tokens that sign a user in once: after they have set up a required second factor, and in the operator's link for an administrator.

use protocol::{ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::accounts::UserRecord;

use super::{NewDevice, SignIns};
use crate::{
    audit::Action,
    credentials::sign_ins::SignInTokens,
    error::Error,
    links::account_state,
    principal::Principal,
    sessions::pending::{Step, StepSecret},
};

/// How long a session from the operator's link counts as confirmed. Its provider may be down, and can't confirm anything.
const CONFIRMED: Millis = 60 * 60_000;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SignInToken {
    user: UserId,
    /// A new password makes the token invalid.
    account_state: [u8; 32],
    is_from_operator: bool,
}

impl Step for SignInToken {
    const NAME: &'static str = "sign-in link";
    const LIFETIME: Millis = 15 * 60_000;
}

impl SignIns {
    /// Creates a link for the operator that signs an administrator in without password, second factor or provider. Returns its URL
    /// and when it expires.
    ///
    /// # Errors
    /// `conflict` for other users, unless they have no other way in because passwords are off and they are not linked.
    pub async fn create_sign_in_link(&self, user: UserId) -> Result<(String, Millis), Error> {
        let account = self.directory.enabled_person(user).await?;
        if !self.may_use_sign_in_link(user).await? {
            let reason = format!("{} is no administrator: run `rookery admin appoint` first", account.name);
            return Err(Error::new(ErrorCode::Conflict, reason));
        }
        self.audit.try_record(Principal::Operator.action(Action::AccountSignInLinkCreated, user)).await?;
        let secret = StepSecret::random(&*self.random);
        let token = SignInToken { user, account_state: account_state(&account), is_from_operator: true };
        let expires_at = self.sessions.store_step(secret.bytes(), token).await?;
        Ok((format!("{}/#/sign-in/{}", self.policy.public_url, secret.text()), expires_at))
    }

    /// Signs in with a token, and uses it up.
    ///
    /// # Errors
    /// `not_found` or `disabled`.
    pub async fn sign_in_with_token(
        &self,
        secret: &str,
        device: NewDevice<'_>,
    ) -> Result<SignInTokens, Error> {
        let token: SignInToken = self.sessions.finish_step(self.sessions.pending(secret).await?).await?;
        let account = self
            .store
            .user(token.user)
            .await?
            .filter(|account| account_state(account) == token.account_state);
        let account = account.ok_or_else(SignInToken::unknown)?;
        if !token.is_from_operator {
            self.directory.refuse_linked(token.user).await?;
            return self.start_session_without_provider(account, device).await;
        }
        if !account.is_closed() && !self.may_use_sign_in_link(token.user).await? {
            return Err(SignInToken::unknown());
        }
        let account = self.account_states.lift_suspension(Principal::Operator, account).await?;
        let tokens = self.start_session(account, device).await?;
        self.sessions.note_confirmation(token.user, tokens.device, CONFIRMED).await?;
        self.provider_sessions.note_session_without_provider(token.user, tokens.device).await?;
        Ok(tokens)
    }

    async fn may_use_sign_in_link(&self, user: UserId) -> Result<bool, Error> {
        let has_other_way = self.policy.passwords || self.directory.is_linked(user).await?;
        Ok(!has_other_way || self.server_rights.permissions(user).await?.administration.is_some())
    }

    pub(super) async fn create_sign_in_token(&self, account: &UserRecord) -> Result<String, Error> {
        let token = SignInToken {
            user: account.user,
            account_state: account_state(account),
            is_from_operator: false,
        };
        Ok(self.sessions.begin_step(token).await?.text())
    }
}
