//! Custom emoji: pictures that clients show for `:name:`. The pictures are small, and are documents instead of files, so every copy of
//! the database has them.

use cards::slack::exported;
use data_encoding::BASE64;
use files::SmallPicture;
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};
use store::{
    StoreError,
    rules::programs::integrations::RecordId,
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
    },
};

use super::{Team, key_of};
use crate::{audit::Action, error::Error, principal::Principal, validate::Validator};

/// Most emoji of a server. Clients load all names at once.
const MAX_EMOJI: usize = 2_000;
/// Most characters of a name.
const NAME_CHARS: usize = 64;
/// Most bytes of a stored picture. Only animations come near it, because they are not made smaller.
const PICTURE_BYTES: usize = 128 * 1024;

/// A custom emoji. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CustomEmoji {
    /// What is between the colons, in lower case.
    pub name: String,
    /// The random id of its picture.
    pub picture: RecordId,
}

impl Record for CustomEmoji {
    kind! {
        name: "custom_emoji", owner: Server, retention: Permanent, since: V0_4, other_users: Absent,
        restore: Mirror("custom_emoji"), archive: Carried,
    }

    fn key(&self) -> (u128, u128) {
        key_of(&self.name)
    }
}

impl CustomEmoji {
    /// A name in lower case. Webhooks and imports replace the names of standard emoji, so those could not show a picture.
    pub(crate) fn checked_name(name: &str) -> Result<String, Error> {
        let name = name.to_ascii_lowercase();
        let is_shaped = (1..=NAME_CHARS).contains(&name.len())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "_+-".contains(c));
        Validator::check(|rules| {
            let shape = format!("must have 1 to {NAME_CHARS} characters: a to z, 0 to 9, _ + and -");
            rules.require(is_shaped, "name", shape);
        })?;
        if exported::reaction(&name) != format!(":{name}:") {
            return Err(Error::new(ErrorCode::Taken, "a standard emoji has this name"));
        }
        Ok(name)
    }
}

/// The picture of a custom emoji. Its JSON is a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct EmojiPicture {
    id: RecordId,
    media_type: String,
    base64: String,
}

impl Record for EmojiPicture {
    kind! {
        name: "emoji_picture", owner: Server, retention: Permanent, since: V0_4, other_users: Absent,
        restore: MirrorUncounted, archive: Carried,
    }

    fn key(&self) -> (u128, u128) {
        picture_key(self.id)
    }
}

impl EmojiPicture {
    /// The longer side to which still pictures are reduced, in pixels.
    pub const SIDE: u32 = 128;
}

fn picture_key(id: RecordId) -> (u128, u128) {
    (id.as_u128() % SLOTS, id.as_u128())
}

impl Team {
    /// All custom emoji, by name.
    pub async fn custom_emoji(&self) -> Result<Vec<CustomEmoji>, Error> {
        let mut all = self.store.records::<CustomEmoji>().list(0).await?;
        all.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(all)
    }

    /// The picture with this id, unless its emoji was deleted.
    pub async fn emoji_picture(&self, id: RecordId) -> Result<Option<SmallPicture>, Error> {
        let Some(found) = self.store.records::<EmojiPicture>().get(picture_key(id)).await? else {
            return Ok(None);
        };
        let bytes = BASE64
            .decode(found.base64.as_bytes())
            .map_err(|_| StoreError::Corrupt("the picture of an emoji can't be read".to_owned()))?;
        Ok(Some(SmallPicture { media_type: found.media_type, bytes }))
    }

    /// Adds an emoji.
    ///
    /// # Errors
    /// `invalid`, `taken`, `too_large`, `too_many`.
    pub async fn add_emoji(
        &self,
        by: Principal,
        name: &str,
        picture: SmallPicture,
    ) -> Result<CustomEmoji, Error> {
        self.server_rights.require_administrator(by).await?;
        let emoji = self.create_emoji(CustomEmoji::checked_name(name)?, picture).await?;
        self.audit.try_record(by.action(Action::EmojiCreated, &emoji.name)).await?;
        Ok(emoji)
    }

    /// The name is stored first and deleted last, so a crash leaves no picture that administrators can't see and delete.
    pub(crate) async fn create_emoji(
        &self,
        name: String,
        picture: SmallPicture,
    ) -> Result<CustomEmoji, Error> {
        if picture.bytes.len() > PICTURE_BYTES {
            let rule = format!("an animated emoji may have {} KiB at most", PICTURE_BYTES / 1024);
            return Err(Error::new(ErrorCode::TooLarge, rule));
        }
        let emoji = CustomEmoji { name, picture: RecordId::from_u128(self.random.bits()) };
        let rule = format!("a server can have {MAX_EMOJI} custom emoji");
        if !self.quotas.create_within_limit(&emoji, |all| Error::limit(all.len(), MAX_EMOJI, rule)).await? {
            return Err(Error::new(ErrorCode::Taken, "an emoji has this name"));
        }
        let base64 = BASE64.encode(&picture.bytes);
        let picture = EmojiPicture { id: emoji.picture, media_type: picture.media_type, base64 };
        if let Err(error) = self.store.records().create(&picture).await {
            self.remove_emoji(&emoji).await?;
            return Err(error.into());
        }
        Ok(emoji)
    }

    /// Deletes an emoji. Messages and reactions then show its name.
    ///
    /// # Errors
    /// `not_found`.
    pub async fn delete_emoji(&self, by: Principal, name: &str) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let found = self.store.records::<CustomEmoji>().get(key_of(&name.to_ascii_lowercase())).await?;
        let emoji = found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such emoji"))?;
        self.remove_emoji(&emoji).await?;
        self.audit.try_record(by.action(Action::EmojiDeleted, emoji.name)).await
    }

    async fn remove_emoji(&self, emoji: &CustomEmoji) -> Result<(), Error> {
        self.store.records::<EmojiPicture>().delete(picture_key(emoji.picture)).await?;
        self.store.records().delete_if(emoji.key(), |stored: CustomEmoji| stored == *emoji).await?;
        Ok(())
    }
}
