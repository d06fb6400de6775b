//! Asks users to prove again who they are before a grave action, which a stolen session must not be enough for. The request has the
//! password, or the device has shortly before used a passkey or an identity provider.

use protocol::{DeviceId, ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    documents::{Lifetime, Record},
    kinds::kind,
};

use super::{
    Sessions,
    pending::{is_within, lifetime_from},
};
use crate::{
    error::Error,
    principal::{Principal, SignedIn},
};

/// How long a confirmation counts, and how long a session counts as new.
pub(crate) const RECENT: Millis = 5 * 60_000;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Confirmation {
    user: UserId,
    device: DeviceId,
    lifetime: Lifetime,
}

impl Record for Confirmation {
    kind! {
        name: "confirmation", owner: User, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it ends within minutes"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.device.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

impl Sessions {
    /// Checks the password or, without one, that the caller's device has a confirmation.
    ///
    /// # Errors
    /// `invalid` with the field `password`; `rate_limited` after several wrong ones.
    pub async fn confirm(&self, caller: SignedIn, password: Option<&str>) -> Result<Principal, Error> {
        let Some(password) = password else {
            return self.require_confirmation(caller).await.map(|()| caller.into());
        };
        match self
            .credentials
            .check_password(&self.directory.own_record(caller.user).await?, password, caller.device)
            .await
        {
            Ok(()) => Ok(caller.into()),
            Err(refusal) if refusal.code == ErrorCode::Forbidden => Err(Error::field("password", "is wrong")),
            Err(refusal) => Err(refusal.into()),
        }
    }

    /// The same for what users often do right after signing in: then they are not asked again.
    pub(crate) async fn confirm_unless_new(
        &self,
        caller: SignedIn,
        password: Option<&str>,
    ) -> Result<(), Error> {
        let session = self.store.committed_sign_in(caller.device).await?;
        if password.is_none()
            && session.is_some_and(|one| is_within(lifetime_from(one.created_at, RECENT), self.clock.now()))
        {
            return Ok(());
        }
        self.confirm(caller, password).await.map(drop)
    }

    pub(crate) async fn require_confirmation(&self, caller: SignedIn) -> Result<(), Error> {
        match self
            .store
            .records::<Confirmation>()
            .get((caller.user.as_u128(), caller.device.as_u128()))
            .await?
        {
            Some(found) if is_within(found.lifetime, self.clock.now()) => Ok(()),
            Some(_) | None => Err(Error::field(
                "password",
                "is needed, unless you confirm with a passkey or your identity provider",
            )),
        }
    }

    /// Notes that the user of this device has just proved who they are.
    pub(crate) async fn note_confirmation(
        &self,
        user: UserId,
        device: DeviceId,
        duration: Millis,
    ) -> Result<(), Error> {
        let new = Confirmation { user, device, lifetime: lifetime_from(self.clock.now(), duration) };
        self.store.records().change(new.key(), |_| Some(new.clone())).await?;
        Ok(())
    }
}
