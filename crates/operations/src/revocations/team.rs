//! Repeats changes of user groups, custom emoji and drafts, so that nothing returns that somebody has deleted.

use protocol::{RoomId, UserId};
use store::traits::{
    documents::{Record, Records},
    kinds::Kind,
};

use super::Comparison;
use crate::{
    error::Error,
    team::{CustomEmoji, UserGroup},
};

impl Comparison<'_> {
    pub(super) async fn repeat_for_team(&mut self) -> Result<(), Error> {
        for store in [&*self.restored.store, self.replaced] {
            for emoji in Records::<CustomEmoji>::new(store).list(0).await? {
                self.copy_document(Kind::EmojiPicture, emoji.picture_key()).await?;
            }
        }
        for key in self.keys_in_either(Kind::CustomEmoji, 0).await? {
            self.mirror("custom_emoji", Kind::CustomEmoji, key).await?;
        }
        for key in self.keys_in_either(Kind::UserGroup, 0).await? {
            self.mirror_user_group(key).await?;
        }
        Ok(())
    }

    async fn mirror_user_group(&mut self, key: (u128, u128)) -> Result<(), Error> {
        let records = self.restored.records::<UserGroup>();
        let mut later = Records::<UserGroup>::new(self.replaced).get(key).await?;
        if let Some(group) = &mut later {
            group.members.retain(|member| !self.lost.contains(member));
        }
        match later {
            _ if later == records.get(key).await? => return Ok(()),
            Some(group) => _ = records.change(group.key(), |_| Some(group.clone())).await?,
            None => _ = records.delete(key).await?,
        }
        self.count("user_groups");
        Ok(())
    }

    /// Drafts in rooms that are newer than the backup stay lost with their rooms.
    pub(super) async fn mirror_drafts(&mut self, user: UserId) -> Result<(), Error> {
        for key @ (_, room) in self.keys_in_either(Kind::Drafts, user.as_u128()).await? {
            if !self.except.contains(&room)
                && self.restored.store.room(RoomId::from_u128(room)).await?.is_some()
            {
                self.mirror("drafts", Kind::Drafts, key).await?;
            }
        }
        Ok(())
    }
}
