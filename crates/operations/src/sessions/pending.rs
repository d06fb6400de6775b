//! Steps of a sign-in that wait for the client's next request. They are in the store, so that request may reach any server. The client
//! has a secret, of which only a hash is stored.

use protocol::{ErrorCode, Millis};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use store::traits::{
    documents::{Lifetime, Record},
    kinds::kind,
};

use super::Sessions;
use crate::{credentials::secret::RandomSecret, error::Error};

/// The secret that a client continues with.
pub(crate) type StepSecret = RandomSecret<32>;

/// What the server remembers between two requests.
pub(crate) trait Step: Serialize + DeserializeOwned + Clone + Send + Sync {
    /// What clients call it in errors. It is part of the key, so a secret works only for its own kind of step.
    const NAME: &'static str;
    /// How long it can be continued.
    const LIFETIME: Millis;

    fn unknown() -> Error {
        Error::new(
            ErrorCode::NotFound,
            format!("this {} is unknown, has expired or was used: begin again", Self::NAME),
        )
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Pending<T> {
    key: (u128, u128),
    pub(crate) lifetime: Lifetime,
    pub(crate) step: T,
}

impl<T: Step> Pending<T> {
    fn key_of(secret: &[u8]) -> (u128, u128) {
        let hash = blake3::Hasher::new().update(T::NAME.as_bytes()).update(&[0]).update(secret).finalize();
        let half = |start: usize| u128::from_be_bytes(std::array::from_fn(|at| hash.as_bytes()[start + at]));
        (half(0), half(16))
    }
}

impl<T: Step> Record for Pending<T> {
    kind! {
        name: "pending_sign_in", owner: Nobody, retention: Expiring, since: V0_3, other_users: IdsStay,
        restore: SingleUse("sign_in_steps"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        self.key
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

/// A lifetime that begins now.
pub(crate) const fn lifetime_from(now: Millis, duration: Millis) -> Lifetime {
    Lifetime { from: now, until: now + duration }
}

/// Whether a lifetime includes this time. What was made while a clock was far ahead must not last until then.
pub(crate) const fn is_within(Lifetime { from, until }: Lifetime, now: Millis) -> bool {
    now < until && from <= now + (until - from)
}

impl Sessions {
    /// Stores a step under a new secret.
    pub(crate) async fn begin_step<T: Step>(&self, step: T) -> Result<StepSecret, Error> {
        let secret = StepSecret::random(&*self.random);
        self.store_step(secret.bytes(), step).await.map(|_| secret)
    }

    /// Stores a step under this secret, and returns when it expires.
    pub(crate) async fn store_step<T: Step>(&self, secret: &[u8], step: T) -> Result<Millis, Error> {
        let lifetime = lifetime_from(self.clock.now(), T::LIFETIME);
        if self.store.records().create(&Pending { key: Pending::<T>::key_of(secret), lifetime, step }).await?
        {
            return Ok(lifetime.until);
        }
        Err(Error::new(ErrorCode::Unavailable, format!("can't create a {}: try again", T::NAME)))
    }

    /// The step with the secret that a client has sent, or `not_found`.
    pub(crate) async fn pending<T: Step>(&self, secret: &str) -> Result<Pending<T>, Error> {
        self.pending_under(StepSecret::parse(secret).ok_or_else(T::unknown)?.bytes()).await
    }

    pub(crate) async fn pending_under<T: Step>(&self, secret: &[u8]) -> Result<Pending<T>, Error> {
        let found = self.store.records::<Pending<T>>().get(Pending::<T>::key_of(secret)).await?;
        found.filter(|pending| is_within(pending.lifetime, self.clock.now())).ok_or_else(T::unknown)
    }

    /// Changes a step, unless it was used meanwhile or `change` returns `None`.
    pub(crate) async fn change_step<T: Step>(
        &self,
        pending: &Pending<T>,
        change: impl Fn(T) -> Option<T> + Send + Sync,
    ) -> Result<(), Error> {
        let apply = |stored: Option<Pending<T>>| {
            stored.and_then(|stored| Some(Pending { step: change(stored.step)?, ..stored }))
        };
        self.store.records().change(pending.key, apply).await?.map(drop).ok_or_else(T::unknown)
    }

    /// Uses a step up. Of several requests at once, one succeeds.
    pub(crate) async fn finish_step<T: Step>(&self, pending: Pending<T>) -> Result<T, Error> {
        self.store
            .records::<Pending<T>>()
            .delete(pending.key)
            .await?
            .then_some(pending.step)
            .ok_or_else(T::unknown)
    }
}
