//! Named lists of users, such as `@design`. A group grants no access.

use std::collections::BTreeSet;

use protocol::{ErrorCode, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    accounts::{AccountKind, UserRecord},
    documents::Record,
    kinds::{ListsUsers, forget, kind},
};

use super::{Team, key_of};
use crate::{
    audit::Action, directory::is_being_erased, error::Error, principal::Principal, validate::Validator,
};

/// Most groups of a server. Clients load all of them at once.
const MAX_GROUPS: usize = 200;
/// Most members of a group.
const MAX_MEMBERS: usize = 200;
/// Most characters of a description.
const DESCRIPTION_CHARS: usize = 100;
/// Names with which clients mention everybody.
const RESERVED: [&str; 4] = ["room", "here", "channel", "everyone"];

/// A user group. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserGroup {
    /// What follows the `@`, in lower case.
    pub name: String,
    /// What the group is; may be empty.
    pub description: String,
    /// Its members. Disabled accounts stay, and erased ones are removed.
    pub members: BTreeSet<UserId>,
}

impl Record for UserGroup {
    kind! {
        name: "user_group", owner: Server, retention: Permanent, since: V0_4, other_users: Removed(forget::<UserGroup>),
        restore: Mirror("user_groups"), archive: Carried,
    }

    fn key(&self) -> (u128, u128) {
        key_of(&self.name)
    }
}

impl ListsUsers for UserGroup {
    fn remove(&mut self, users: &BTreeSet<UserId>) -> bool {
        self.members.extract_if(.., |member| users.contains(member)).count() > 0
    }
}

impl UserGroup {
    /// Whether this account can be a member.
    pub(crate) fn accepts(account: &UserRecord) -> bool {
        matches!(account.kind, AccountKind::Member | AccountKind::Guest) && !is_being_erased(account)
    }

    /// Checks the group by itself, and normalises its texts.
    pub(crate) fn checked(self) -> Result<Self, Error> {
        Validator::check(|rules| {
            // The markup of messages finds only what could be a user name, and cuts punctuation off its end.
            let name = rules.user_name(&self.name);
            let is_word = name.trim_matches(['_', '.', '-']) == name;
            rules.require(is_word, "name", "must begin and end with a letter or digit");
            rules.require(!RESERVED.contains(&name.as_str()), "name", "already mentions everybody");
            rules.require(
                self.members.len() <= MAX_MEMBERS,
                "members",
                format!("at most {MAX_MEMBERS} users"),
            );
            let description = rules.line("description", &self.description, DESCRIPTION_CHARS);
            Self { name, description, members: self.members }
        })
    }
}

impl Team {
    /// All groups, by name.
    pub async fn user_groups(&self) -> Result<Vec<UserGroup>, Error> {
        let mut groups = self.store.records::<UserGroup>().list(0).await?;
        groups.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(groups)
    }

    /// Creates a group, or replaces the one with its name.
    ///
    /// # Errors
    /// `invalid`; `taken` if a new group has the name of a user; `too_many`.
    pub async fn set_user_group(&self, by: Principal, group: UserGroup) -> Result<UserGroup, Error> {
        self.server_rights.require_administrator(by).await?;
        let group = group.checked()?;
        let accounts = self.store.users(&Vec::from_iter(group.members.iter().copied())).await?;
        if accounts.len() != group.members.len() || !accounts.iter().all(UserGroup::accepts) {
            return Err(Error::field("members", "must be existing accounts of members or guests"));
        }
        let replace =
            async || self.store.records().change(group.key(), |old| old.map(|_| group.clone())).await;
        // The second attempt is for a group that another request has created meanwhile.
        if replace().await?.is_none() && !self.create_user_group(&group).await? && replace().await?.is_none()
        {
            return Err(Error::new(ErrorCode::Conflict, "this group was deleted meanwhile"));
        }
        self.audit.try_record(by.action(Action::UserGroupSet, &group.name)).await?;
        Ok(group)
    }

    /// Stores a checked group; `false` if its name has one.
    pub(crate) async fn create_user_group(&self, group: &UserGroup) -> Result<bool, Error> {
        if self.store.user_by_name(&group.name).await?.is_some() {
            return Err(Error::new(ErrorCode::Taken, "a user has this name"));
        }
        let rule = format!("a server can have {MAX_GROUPS} user groups");
        self.quotas.create_within_limit(group, |all| Error::limit(all.len(), MAX_GROUPS, rule)).await
    }

    /// Deletes a group. Messages keep their mentions.
    ///
    /// # Errors
    /// `not_found`.
    pub async fn delete_user_group(&self, by: Principal, name: &str) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let name = name.to_ascii_lowercase();
        if !self.store.records::<UserGroup>().delete(key_of(&name)).await? {
            return Err(Error::new(ErrorCode::NotFound, "no such user group"));
        }
        self.audit.try_record(by.action(Action::UserGroupDeleted, name)).await
    }
}
