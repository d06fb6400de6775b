//! Exchanges the tokens that backends sign for access tokens. Nothing is stored for such a session.

use std::net::IpAddr;

use protocol::ErrorCode;
use store::traits::accounts::UserRecord;

use super::{BackendCaller, Backends, users::UserChange};
use crate::{credentials::backend_tokens::BackendAccess, error::Error, validate::Validator};

impl Backends {
    /// Signs in the user of a token, who is created if necessary, and gets the token's name and picture.
    ///
    /// # Errors
    /// `unauthenticated` or `expired`; `disabled`, also if the user is erased.
    pub async fn exchange_token(
        &self,
        address: IpAddr,
        token: &str,
    ) -> Result<(UserRecord, BackendAccess), Error> {
        let token = self.credentials.verify_backend_token(token).await?;
        let caller = BackendCaller { backend: token.backend.clone().into(), key: token.key, address };
        // Users choose their names and pictures, and one that is not allowed here must not keep them out.
        let is_allowed = |name: &String| {
            Validator::check(|rules| rules.display_name(&Validator::label(Some(name), None))).is_ok()
        };
        let change = UserChange {
            name: token.claims.name.clone().filter(is_allowed),
            picture: token
                .claims
                .picture
                .clone()
                .filter(|url| Validator::check(|rules| rules.picture(url)).is_ok()),
            ..UserChange::default()
        };
        let disabled = || Error::new(ErrorCode::Disabled, "the account is disabled");
        let account = self.create_user(&caller, &token.claims.subject, None).await?;
        if account.is_none_or(|account| !account.may_act()) {
            return Err(disabled());
        }
        let account = self.put_user(&caller, &token.claims.subject, change).await?.account;
        self.usage.counter.note_active(account.user, self.clock.now());
        Ok((account, self.credentials.access_token_for(&token).await?))
    }
}
