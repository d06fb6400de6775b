//! Finds or creates an account for each user of an archive, and a placeholder for each id that has no record.

use std::collections::{BTreeSet, HashMap, HashSet};

use archive::{
    Format,
    format::{Id, User, UserKind},
    plan::Subject,
};
use protocol::{
    UserId,
    limits::{DISPLAY_NAME_CHARS, USER_NAME_CHARS},
};
use store::{
    fold,
    rules::programs::{
        backends::{Backend, ExternalId, OwnData, UserDetails},
        bots::bot_id,
    },
    traits::accounts::{AccountKind, AccountState, NewUser, UserRecord},
};

use super::{Import, Mapping};
use crate::{archives::invalid, error::Error, profiles::DetailsChange, validate::Validator};

/// The display name of an author without a record.
pub(super) const PLACEHOLDER_NAME: &str = "Deleted user";

/// The accounts for the ids of an archive. An id that is missing belongs to a record that was left out.
#[derive(Default)]
pub(super) struct People {
    accounts: HashMap<Id, Person>,
    /// The user names that differ here, by the archive's name in lower case.
    pub(super) renamed: HashMap<String, String>,
    /// The accounts by their user names here.
    pub(super) named: HashMap<String, UserId>,
    /// The accounts that this run has created, apart from those of backends.
    pub(super) created: HashSet<UserId>,
}

#[derive(Clone, Copy)]
pub(super) struct Person {
    pub(super) user: UserId,
    pub(super) kind: AccountKind,
    pub(super) state: AccountState,
}

impl People {
    pub(super) fn contains(&self, user: UserId) -> bool {
        self.accounts.values().any(|person| person.user == user)
    }

    pub(super) fn get(&self, id: &Id) -> Option<Person> {
        self.accounts.get(id).copied()
    }
}

pub(super) const fn is_erased(state: AccountState) -> bool {
    matches!(state, AccountState::Erasing | AccountState::Erased)
}

/// The user names of an archive, which no changed name may take, and those that this run has given.
pub(super) struct Names {
    wanted: HashSet<String>,
    given: HashSet<String>,
}

impl Names {
    pub(super) fn give(&mut self, name: &str) {
        self.given.insert(name.to_owned());
    }
}

impl Import<'_> {
    /// The accounts that the operator has chosen.
    pub(super) async fn checked_mapping(&self) -> Result<Mapping, Error> {
        let mut mapping = Mapping::new();
        for (theirs, ours) in &self.options.mapping {
            let row = self.options.plan.as_ref().and_then(|plan| plan.get(&Subject::Person(Id::new(theirs))));
            let place = row
                .filter(|row| row.existing.ends_with(ours))
                .map_or(format!("--map {theirs}={ours}"), |row| {
                    format!("row {} of the plan, with the existing account {ours:?}", row.row)
                });
            let wrong = |reason: &str| Err(invalid(format!("{place}: {reason}")));
            let by_name = || {
                self.archive.users.values().filter(|user| user.name.eq_ignore_ascii_case(theirs)).collect()
            };
            let user =
                match self.archive.users.get(&Id::new(theirs)).map_or_else(by_name, |user| vec![user])[..] {
                    [user] if self.backend(user.backend.as_ref()).is_none() => user,
                    [_] => return wrong("the users of a backend are found by their ids"),
                    [] => return wrong("the archive has no user with this id or name"),
                    _ => return wrong("several users of the archive have this name: use the id"),
                };
            let account = self.account_named(ours).await?;
            let Some(account) =
                account.filter(|one| matches!(one.kind, AccountKind::Member | AccountKind::Guest))
            else {
                return wrong("this server has no member or guest with this id or name");
            };
            let earlier = self.assigned_id(&["user", &user.id]).await?.map(|id| id.user());
            if mapping
                .insert(user.id.clone(), account.user)
                .or(earlier)
                .is_some_and(|other| other != account.user)
            {
                return wrong(
                    "this user already has another account, from another --map, or from an import that `import --undo` removes",
                );
            }
        }
        Ok(mapping)
    }

    /// An account by its id, by its name, or by the name under which an earlier import of Mattermost had it.
    pub(super) async fn account_named(&self, name: &str) -> Result<Option<UserRecord>, Error> {
        let store = &self.operations.store;
        if let Ok(id) = name.parse() {
            return Ok(store.user(id).await?);
        }
        match (store.user_by_name(name).await?, self.assigned_id(&["user", &name.to_lowercase()]).await?) {
            (None, Some(id)) if self.archive.format == Format::Mattermost => {
                Ok(store.user(id.user()).await?)
            }
            (found, _) => Ok(found),
        }
    }

    pub(super) async fn add_people(&self, mapping: &Mapping) -> Result<People, Error> {
        // First, so that an interrupted import has them even if it is repeated without the mapping.
        for (id, user) in mapping {
            self.assign_id(&["user", id], user.as_u128(), true).await?;
        }
        for (name, user) in &self.renamed {
            self.assign_id(&["user", name], user.as_u128(), false).await?;
        }
        let (users, mut people) = (&self.archive.users, People::default());
        let chosen = self.choices.people.values().filter_map(|choice| choice.name.clone());
        let mut names = Names {
            wanted: users.values().map(|user| user.name.to_lowercase()).collect(),
            given: chosen.collect(),
        };
        let placeholders = self.placeholders();
        self.progress.send_modify(|progress| progress.accounts_left = users.len() + placeholders.len());
        for user in users.values().chain(&placeholders) {
            self.progress.send_modify(|progress| progress.accounts_left -= 1);
            let account = match self.backend(user.backend.as_ref()) {
                Some(backend) => self.backend_account(backend, user).await?,
                None => Some(
                    self.account(user, mapping.get(&user.id).copied(), &mut names, &mut people.created)
                        .await?,
                ),
            };
            let Some(account) = account else { continue };
            if !user.name.is_empty() && account.kind != AccountKind::BackendUser {
                people.renamed.entry(user.name.to_lowercase()).or_insert(account.shown_name());
                people
                    .named
                    .extend((!is_erased(account.state)).then(|| (account.name.clone(), account.user)));
            }
            people.accounts.insert(
                user.id.clone(),
                Person { user: account.user, kind: account.kind, state: account.state },
            );
        }
        people.renamed.retain(|theirs, ours| theirs != ours);
        Ok(people)
    }

    pub(super) fn placeholders(&self) -> Vec<User> {
        let mut ids = BTreeSet::new();
        for room in self.archive.rooms.values() {
            let authors =
                self.archive.staging.rooms().get(&room.id).into_iter().flat_map(|staged| &staged.authors);
            let named = room.members.iter().map(|member| &member.user).chain(authors);
            ids.extend(named.filter(|id| !self.archive.users.contains_key(id)));
        }
        ids.into_iter()
            .map(|id| User { id: id.clone(), kind: UserKind::Placeholder, ..User::default() })
            .collect()
    }

    async fn account(
        &self,
        user: &User,
        mapped: Option<UserId>,
        names: &mut Names,
        created: &mut HashSet<UserId>,
    ) -> Result<UserRecord, Error> {
        let bits = self.operations.random.bits();
        let random = if kind_of(user).is_person() { bits } else { bot_id(bits).as_u128() };
        let id = self
            .assign_id(&["user", &user.id], mapped.map_or(random, UserId::as_u128), mapped.is_some())
            .await?;
        let account = match self.operations.store.user(id.user()).await? {
            Some(account) => {
                self.totals.borrow_mut().existing_users += 1;
                Box::pin(self.correct_account(user, account, id.is_chosen, names)).await?
            }
            None => {
                created.insert(id.user());
                self.new_account(user, id.user(), names).await?
            }
        };
        if !is_erased(account.state) {
            self.remember(user, account.user).await?;
        }
        Ok(account)
    }

    async fn new_account(&self, user: &User, id: UserId, names: &mut Names) -> Result<UserRecord, Error> {
        let (operations, account) = (self.operations, self.profile_of(user, id));
        self.totals.borrow_mut().users += 1;
        if self.is_person(user) && !self.options.is_dry_run {
            operations.directory.offer_account(id, user.administrator).await?;
            if user.disabled {
                operations.directory.note_disabled_by_import(id).await?;
            }
            if let Some(email) = &account.email {
                operations.directory.list_imported_address(id, email).await?;
            }
        }
        let account = self.create_account(user, account, names).await?;
        self.add_picture(user, id).await?;
        self.add_details(user, id).await?;
        let note =
            |text, theirs: &str| self.archive.notes.note(text, format_args!("{theirs} is {}", account.name));
        if user.kind == UserKind::Placeholder {
            note("a user without a record gets a disabled account", &user.id);
        } else if !user.name.is_empty() && !self.wanted_name(user).eq_ignore_ascii_case(&account.name) {
            note("a user name is changed, because it is taken or not allowed", &user.name);
        }
        if self.is_person(user) && !user.email.trim().is_empty() && account.email.is_none() {
            self.archive.notes.left_out("an invalid e-mail address", &account.name);
        }
        if user.administrator && !user.disabled {
            let text = "an administrator of the source gets that role only on a server without one, or by `rookery admin appoint`";
            self.archive.notes.note(text, &account.name);
        }
        Ok(account)
    }

    async fn add_details(&self, user: &User, account: UserId) -> Result<(), Error> {
        if self.options.is_dry_run || (user.title.is_empty() && user.time_zone.is_empty()) {
            return Ok(());
        }
        let change =
            DetailsChange { title: Some(user.title.clone()), time_zone: Some(user.time_zone.clone()) };
        match self.operations.profiles.change_profile_details(account, change).await {
            Err(error @ Error::Fields { .. }) => {
                self.archive
                    .notes
                    .left_out(&format!("the job title and time zone of a user: {error}"), &user.name);
                Ok(())
            }
            result => result,
        }
    }

    /// The account for a record, without a user name.
    pub(super) fn profile_of(&self, user: &User, id: UserId) -> UserRecord {
        let is_placeholder = user.kind == UserKind::Placeholder;
        let chosen_email = self.choices.people.get(&user.id).and_then(|choice| choice.email.clone());
        UserRecord {
            display_name: shown_name_of(user),
            full_name: Some(Validator::shortened(&user.full_name, DISPLAY_NAME_CHARS))
                .filter(|name| !name.is_empty()),
            email: chosen_email.or_else(|| Validator::check(|rules| rules.email(&user.email, None)).ok()),
            kind: kind_of(user),
            state: if user.disabled || is_placeholder {
                AccountState::Disabled
            } else {
                AccountState::Active
            },
            ..self.operations.directory.blank_record(id, String::new())
        }
    }

    fn wanted_name<'a>(&'a self, user: &'a User) -> &'a str {
        self.choices.people.get(&user.id).and_then(|choice| choice.name.as_deref()).unwrap_or(&user.name)
    }

    /// The valid user names that no other user of this import has or wants, the best first.
    pub(super) fn name_candidates(&self, user: &User, names: &Names) -> Vec<String> {
        let wanted = self.wanted_name(user);
        let base = [wanted, &shown_name_of(user)].into_iter().map(user_name).find(|name| !name.is_empty());
        let is_chosen = |name: &String| {
            name == wanted && self.choices.people.get(&user.id).is_some_and(|one| one.name.is_some())
        };
        let is_free = |name: &String| {
            !names.given.contains(name)
                && (!names.wanted.contains(name) || user.name.eq_ignore_ascii_case(name))
                && Validator::check(|rules| rules.user_name(name)).is_ok()
        };
        let all = candidates(base.as_deref().unwrap_or("user"), self.hash(&["name", &user.id]));
        all.filter(|name| is_chosen(name) || is_free(name)).collect()
    }

    async fn create_account(
        &self,
        user: &User,
        mut account: UserRecord,
        names: &mut Names,
    ) -> Result<UserRecord, Error> {
        let store = &self.operations.store;
        for name in self.name_candidates(user, names) {
            names.give(&name);
            account.name = name;
            let is_free = if self.options.is_dry_run {
                store.user_by_name(&account.name).await?.is_none()
            } else {
                store.create_user(&account).await? == NewUser::Created
            };
            if is_free {
                return Ok(account);
            }
            // Another import of the same archive may have been faster.
            if let Some(account) = store.user(account.user).await? {
                return Ok(account);
            }
        }
        Err(invalid(format!("no user name is free for {:?}", user.name)))
    }

    async fn backend_account(&self, backend: &Backend, user: &User) -> Result<Option<UserRecord>, Error> {
        let operations = self.operations;
        if user.kind == UserKind::System {
            return Ok(operations.store.user(backend.id.system_user()).await?);
        }
        let own = OwnData { data: user.data.clone(), trusted: user.trusted.clone() };
        let Some(id) = self.external_id(user.external_id.as_ref().unwrap_or(&user.id), &own) else {
            return Ok(None);
        };
        let local = backend.user(&id);
        if operations.store.user(local).await?.is_some() {
            self.totals.borrow_mut().existing_users += 1;
        } else {
            self.totals.borrow_mut().users += 1;
            if self.options.is_dry_run {
                return Ok(Some(UserRecord {
                    kind: AccountKind::BackendUser,
                    ..operations.directory.blank_record(local, String::new())
                }));
            }
            let picture =
                user.picture.clone().filter(|url| Validator::check(|rules| rules.picture(url)).is_ok());
            let details = UserDetails { user: local, picture, own, is_bot: user.kind == UserKind::Bot };
            if details != UserDetails::empty(local) {
                operations.store.records().create(&details).await?;
            }
            operations.backends.create_user(backend, &id, display_name_of(user).as_deref()).await?;
            self.add_details(user, local).await?;
        }
        if user.disabled && !self.options.is_dry_run {
            operations.account_states.disable(local).await?;
        }
        Ok(operations.store.user(local).await?)
    }

    /// Applies the rules of the backends' API to a user or room, and reports one that breaks them.
    pub(super) fn external_id(&self, id: &Id, own: &OwnData) -> Option<ExternalId> {
        let checked = Validator::check(|rules| {
            rules.own_data("data", own.data.as_ref());
            rules.own_data("trusted", own.trusted.as_ref());
        });
        let checked = checked
            .and_then(|()| ExternalId::new(id.0.clone()).map_err(|rule| invalid(format!("id: {rule}"))));
        checked
            .inspect_err(|rule| {
                self.archive.notes.left_out(&format!("a backend's user or room: {rule}"), &id.0)
            })
            .ok()
    }
}

const fn kind_of(user: &User) -> AccountKind {
    match user.kind {
        UserKind::Member => AccountKind::Member,
        UserKind::Guest | UserKind::Placeholder => AccountKind::Guest,
        UserKind::Bot | UserKind::System => AccountKind::RoomBot,
    }
}

fn shown_name_of(user: &User) -> String {
    let fallback = if user.kind == UserKind::Placeholder { PLACEHOLDER_NAME } else { "User" };
    display_name_of(user).unwrap_or_else(|| fallback.to_owned())
}

fn display_name_of(user: &User) -> Option<String> {
    let allowed = |name: &String| {
        Validator::check(|rules| rules.display_name(&Validator::shortened(name, DISPLAY_NAME_CHARS))).ok()
    };
    [&user.display_name, &user.full_name, &user.name].into_iter().find_map(allowed)
}

/// With only the characters of user names.
fn user_name(text: &str) -> String {
    let folded = if text.is_ascii() { text.to_ascii_lowercase() } else { fold(text) };
    let words = folded.split(|char: char| !char.is_ascii_alphanumeric() && !"_.-".contains(char));
    Vec::from_iter(words.filter(|word| !word.is_empty())).join("-")
}

/// `ada`, `ada-2` to `ada-9`, and then names with parts of a hash. A dry run arrives at the same ones.
fn candidates(base: &str, hash: u128) -> impl Iterator<Item = String> {
    let numbers = (2..10).chain((0..4).map(move |part| (hash >> (32 * part)) as u32));
    let endings = [String::new()].into_iter().chain(numbers.map(|number| format!("-{number:x}")));
    endings.map(move |ending| format!("{}{ending}", &base[..base.len().min(USER_NAME_CHARS - ending.len())]))
}
