//! Writes user groups and custom emoji.

use archive::{
    ArchiveError,
    format::{Emoji, Record, UserGroup},
};

use super::{Export, ExportScope};
use crate::error::Error;

impl Export<'_> {
    /// A user's archive has their groups, without the other members.
    pub(super) async fn write_user_groups(&mut self) -> Result<(), Error> {
        if !matches!(self.scope, ExportScope::Server | ExportScope::User(_)) {
            return Ok(());
        }
        let only = self.only_user();
        for group in self.operations.team.user_groups().await? {
            if only.is_none_or(|own| group.members.contains(&own)) {
                let members = group.members.into_iter().filter(|user| only.is_none_or(|own| own == *user));
                let members = members.map(|user| self.name(user)).collect();
                let group = UserGroup { name: group.name, description: group.description, members };
                self.write(&Record::UserGroup(group)).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn write_emoji(&mut self) -> Result<(), Error> {
        if self.scope != ExportScope::Server {
            return Ok(());
        }
        for emoji in self.operations.team.custom_emoji().await? {
            let Some(found) = self.operations.team.emoji_picture(emoji.picture).await? else {
                self.notes.left_out("a custom emoji without a picture", &emoji.name);
                continue;
            };
            let name = format!("{}.{}", emoji.name, found.media_type.trim_start_matches("image/"));
            let (picture, file) =
                self.writer.add_file(&name, found.bytes.len() as u64).map_err(ArchiveError::Write)?;
            file.write_all(&found.bytes).map_err(ArchiveError::Write)?;
            self.write(&Record::Emoji(Emoji { name: emoji.name, picture })).await?;
        }
        Ok(())
    }
}
