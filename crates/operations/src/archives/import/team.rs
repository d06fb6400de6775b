//! Adds the user groups and custom emoji of an archive. Those whose names exist here stay, but a group gains the new accounts.

use std::collections::BTreeSet;

use archive::format;
use store::traits::documents::Record;

use super::{
    Import,
    files::{FILES_ARE_OFF, PICTURE_BYTES, lasting},
};
use crate::{
    error::Error,
    team::{
        emoji::{CustomEmoji, EmojiPicture},
        groups::UserGroup,
    },
};

/// Why a record is left out.
type Outcome = Result<(), String>;

impl Import<'_> {
    pub(super) async fn add_user_groups(&self) -> Result<(), Error> {
        let existing = self.operations.team.user_groups().await?;
        for group in self.archive.user_groups.values() {
            let outcome = match existing.iter().find(|one| one.name.eq_ignore_ascii_case(&group.name)) {
                Some(here) => self.extend_user_group(here, group).await,
                None => self.add_user_group(group).await,
            };
            if let Err(reason) = refusal(outcome)? {
                self.archive.notes.left_out(&format!("a user group: {reason}"), &group.name);
            }
        }
        Ok(())
    }

    /// An undone import leaves its groups without its accounts. Older accounts are not added, because somebody may have removed them.
    async fn extend_user_group(&self, here: &UserGroup, group: &format::UserGroup) -> Result<Outcome, Error> {
        self.archive
            .notes
            .note("a user group exists here, and gains only the members whose accounts are new", &group.name);
        let users = group.members.iter().filter_map(|id| self.people.get(id)).map(|person| person.user);
        let new = Vec::from_iter(users.filter(|user| self.people.created.contains(user)));
        if self.options.is_dry_run || new.is_empty() {
            return Ok(Ok(()));
        }
        let (accounts, mut outcome) = (self.operations.store.users(&new).await?, Ok(()));
        let extend = |stored: Option<UserGroup>| {
            let mut stored = stored?;
            stored.members.extend(accounts.iter().filter(|one| UserGroup::accepts(one)).map(|one| one.user));
            stored.checked().map_err(|error| outcome = Err(error)).ok()
        };
        self.operations.store.records().change(here.key(), extend).await?;
        outcome.map(Ok)
    }

    async fn add_user_group(&self, group: &format::UserGroup) -> Result<Outcome, Error> {
        let members: BTreeSet<_> =
            group.members.iter().filter_map(|id| self.people.get(id)).map(|person| person.user).collect();
        let (name, description) = (group.name.clone(), group.description.clone());
        let mut new = UserGroup { name, description, members }.checked()?;
        if !self.options.is_dry_run {
            let accounts = self.operations.store.users(&Vec::from_iter(new.members)).await?;
            new.members = accounts.iter().filter(|one| UserGroup::accepts(one)).map(|one| one.user).collect();
            if new.members.len() < group.members.len() {
                self.archive.notes.left_out("members of a user group who have no account here", &group.name);
            }
            self.operations.team.create_user_group(&new).await?;
        }
        Ok(Ok(()))
    }

    pub(super) async fn add_custom_emoji(&self) -> Result<(), Error> {
        let existing = self.operations.team.custom_emoji().await?;
        for emoji in self.archive.emoji.values() {
            if existing.iter().any(|one| one.name.eq_ignore_ascii_case(&emoji.name)) {
                self.archive.notes.note("a custom emoji exists here, and keeps its picture", &emoji.name);
            } else if let Err(reason) = refusal(self.add_emoji(emoji).await)? {
                self.archive.notes.left_out(&format!("a custom emoji: {reason}"), &emoji.name);
            }
        }
        Ok(())
    }

    async fn add_emoji(&self, emoji: &format::Emoji) -> Result<Outcome, Error> {
        let (name, mut bytes) = (CustomEmoji::checked_name(&emoji.name)?, Vec::new());
        Ok(match (self.copy(&emoji.picture, PICTURE_BYTES, &mut bytes), &self.files) {
            (Err(error), _) => Err(error.to_string()),
            (Ok(()), None) => Err(FILES_ARE_OFF.to_owned()),
            (Ok(()), Some(_)) if self.options.is_dry_run => Ok(()),
            (Ok(()), Some(files)) => {
                match files.storage.small_picture(bytes.into(), EmojiPicture::SIDE).await {
                    Ok(picture) => self.operations.team.create_emoji(name, picture).await.map(|_| Ok(()))?,
                    Err(error) => Err(lasting(&error.into())?),
                }
            }
        })
    }
}

/// A record that breaks a rule is left out. An outage stops the import.
fn refusal(result: Result<Outcome, Error>) -> Result<Outcome, Error> {
    match result {
        Err(error @ Error::Fields { .. }) => Ok(Err(error.to_string())),
        Err(Error::Refused(refusal)) if !refusal.code.is_transient() => Ok(Err(refusal.message.to_string())),
        other => other,
    }
}
