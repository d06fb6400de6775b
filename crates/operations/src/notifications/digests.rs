//! Who gets mails about unread messages. [`crate::digest`] writes them.

use protocol::{ErrorCode, UserId};
use store::traits::emails::{DIGEST_NEVER, Digest, DigestChoice};

use crate::{credentials::secret::EndSecret, error::Error, notifications::Notifications};

impl Notifications {
    /// A user's choice; `None` if this server sends no such mails.
    pub async fn digest_choice(&self, user: UserId) -> Result<Option<DigestChoice>, Error> {
        if !self.sends_digests() {
            return Ok(None);
        }
        Ok(Some(self.store.digest(user).await?.map_or(DigestChoice::Off, |digest| digest.choice)))
    }

    /// Changes that choice. The mails need a confirmed address.
    pub async fn choose_digest(&self, user: UserId, choice: DigestChoice) -> Result<(), Error> {
        if !self.sends_digests() {
            return Err(Error::new(ErrorCode::NotFound, "no such route"));
        }
        let account = self.directory.own_record(user).await?;
        if choice != DigestChoice::Off && !self.directory.has_confirmed_email(&account).await? {
            return Err(Error::new(ErrorCode::Forbidden, "confirm your e-mail address first"));
        }
        // The same secret as before, so that the links in earlier mails stay valid.
        let known = self.store.digest(user).await?;
        let secret = known.map_or_else(|| *EndSecret::random(&*self.random).bytes(), |known| known.secret);
        // Switching the mails off and on does not bring the next one sooner.
        let next_at = match choice {
            DigestChoice::Off => DIGEST_NEVER,
            DigestChoice::Rooms | DigestChoice::Messages => self.clock.now() + self.policy.digest_interval,
        };
        Ok(self.store.put_digest(&Digest { user, choice, secret, next_at }).await?)
    }

    /// Ends the mails with the secret of their link. `false` if it is wrong.
    pub async fn end_digest(&self, user: UserId, secret: &EndSecret) -> Result<bool, Error> {
        // Compared by hashes, so that the time says nothing about the secret.
        let is_right = |digest: &Digest| EndSecret::from_bytes(digest.secret).hash() == secret.hash();
        let Some(digest) = self.store.digest(user).await?.filter(is_right) else { return Ok(false) };
        self.store.put_digest(&Digest { choice: DigestChoice::Off, next_at: DIGEST_NEVER, ..digest }).await?;
        Ok(true)
    }

    fn sends_digests(&self) -> bool {
        self.mailer.is_some() && self.policy.digest_interval > 0
    }
}
