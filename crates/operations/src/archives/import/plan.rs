//! Applies the operator's [plan](archive::plan) to the records of an archive, before anything changes. `draft` writes a plan.

mod draft;

use std::collections::{HashMap, HashSet};

use archive::{
    format::{Id, Room, RoomKind, User, UserKind},
    plan::{Decision, Decisions, Subject},
};
use protocol::{
    RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use store::traits::{
    accounts::{AccountKind, UserRecord},
    members::RoomRecord,
};

use super::{
    Import, Mapping,
    collisions::{Collisions, folded},
};
use crate::{archives::invalid, error::Error, validate::Validator};

/// The values of the column `becomes`.
const MEMBER: &str = "member";
const GUEST: &str = "guest";
const DISABLED: &str = "disabled";
const PUBLIC: &str = "public";
const PRIVATE: &str = "private";
const CONVERSATION: &str = "conversation";
const EXISTING: &str = "existing";
const SKIP: &str = "skip";
/// Problems that one refusal lists.
const LISTED: usize = 20;

/// What the operator has decided, as far as the records of the archive can't say it.
#[derive(Default)]
pub(super) struct Choices {
    pub(super) people: HashMap<Id, PersonChoice>,
    /// The existing rooms that get the messages of these.
    pub(super) rooms: HashMap<Id, RoomRecord>,
    pub(super) skipped: HashSet<Id>,
    /// The rooms whose history is to be opened.
    pub(super) opened: HashSet<Id>,
    /// How many users have each user name and each address under the plan, in lower case.
    uses: HashMap<String, usize>,
}

/// What replaces the values of the source.
#[derive(Clone, Default)]
pub(super) struct PersonChoice {
    pub(super) name: Option<String>,
    pub(super) email: Option<String>,
}

/// What the check of a plan finds.
#[derive(Default)]
struct Findings {
    problems: Vec<String>,
    /// Where the plan gives a history more readers.
    wider: Vec<String>,
}

impl Import<'_> {
    /// Adds the plan's existing accounts to those of `--map`.
    pub(super) fn add_planned_mapping(&mut self) {
        for (subject, decision) in self.options.plan.iter().flatten() {
            if let Subject::Person(id) = subject
                && decision.becomes == EXISTING
            {
                self.options
                    .mapping
                    .push((id.0.clone(), decision.existing.trim_start_matches('@').to_owned()));
            }
        }
    }

    /// Without a plan, the rooms that an earlier one has left out stay out.
    pub(super) async fn apply_plan(
        &mut self,
        collisions: &Collisions,
        mapping: &Mapping,
    ) -> Result<(), Error> {
        let Some(mut decisions) = self.options.plan.clone() else {
            for id in Vec::from_iter(self.archive.rooms.keys().cloned()) {
                if self.assigned_id(&["skipped room", &id]).await?.is_some() {
                    self.choices.skipped.insert(id);
                }
            }
            return Ok(());
        };
        let mut findings = Findings::default();
        self.count_uses(&decisions);
        for user in Vec::from_iter(self.archive.users.values().filter(|user| self.is_person(user)).cloned()) {
            // A renamed user of Mattermost may have had their name as their id when the plan was written.
            let subjects = [user.id.clone(), Id::new(&user.name)].map(Subject::Person);
            if let Some(decision) = findings.take(&mut decisions, &subjects) {
                let checked =
                    self.decide_person(user, &decision, (collisions, mapping), &mut findings.wider).await;
                findings.add(&decision, checked)?;
            }
        }
        for room in Vec::from_iter(self.archive.rooms.values().filter(|room| self.is_planned(room)).cloned())
        {
            if let Some(decision) = findings.take(&mut decisions, &[Subject::Room(room.id.clone())]) {
                let checked = self.decide_room(room, &decision, collisions, &mut findings.wider).await;
                findings.add(&decision, checked)?;
            }
        }
        let unknown =
            decisions.iter().map(|(subject, one)| format!("row {}: the archive has no {subject}", one.row));
        findings.problems.extend(unknown);
        self.conclude(&findings)
    }

    fn count_uses(&mut self, decisions: &Decisions) {
        let unchanged = Decision::default();
        for user in self.archive.users.values() {
            let row =
                [&*user.id, &*user.name].iter().find_map(|id| decisions.get(&Subject::Person(Id::new(id))));
            let Decision { becomes, new_name, new_email, .. } = row.unwrap_or(&unchanged);
            let name = (becomes != EXISTING).then_some((new_name.trim_start_matches('@'), &user.name));
            for (new, source) in name.into_iter().chain([(&**new_email, &user.email)]) {
                let value = if new.is_empty() { source.trim() } else { new };
                *self.choices.uses.entry(value.to_lowercase()).or_default() += 1;
            }
        }
    }

    /// Whether a room has a row. A conversation without messages does not arrive anyway.
    fn is_planned(&self, room: &Room) -> bool {
        self.is_channel(room) || room.backend.is_some() || self.archive.staging.rooms().contains_key(&room.id)
    }

    fn conclude(&self, Findings { problems, wider }: &Findings) -> Result<(), Error> {
        if !problems.is_empty() {
            return Err(invalid(format!("the plan is wrong, and nothing was changed:{}", listed(problems))));
        }
        if !wider.is_empty() && !self.options.allows_more_readers && !self.options.is_dry_run {
            return Err(invalid(format!(
                "the plan gives history more readers than it had. Check that with --dry-run, and confirm it with --allow-more-readers:{}",
                listed(wider)
            )));
        }
        for change in wider {
            self.archive
                .notes
                .note("the plan gives history more readers, which needs --allow-more-readers", change);
        }
        Ok(())
    }

    async fn decide_person(
        &mut self,
        mut user: User,
        decision: &Decision,
        (collisions, mapping): (&Collisions, &Mapping),
        wider: &mut Vec<String>,
    ) -> Result<(), Error> {
        let (assigned, name) = (self.assigned_id(&["user", &user.id]).await?, user.name.clone());
        let [shown_name, shown_email, _] = &decision.originals;
        refuse_edited_kind(decision, draft::kind_of(user.disabled, user.kind == UserKind::Guest))?;
        refuse_edited("name", shown_name.split(" (").next().unwrap_or_default(), &name)?;
        refuse_edited("email", shown_email, user.email.trim())?;
        let (mut gains, suggested) = (Vec::new(), collisions.accounts.get(&user.id));
        match &*decision.becomes {
            EXISTING => {
                let account = self.operations.directory.existing_user(mapping[&user.id]).await?;
                let is_proven = suggested
                    .is_some_and(|(found, is_confirmed)| *is_confirmed && found.user == account.user);
                if !is_proven || user.disabled && !account.is_closed() {
                    gains.push(format!(
                        "the existing account {} reads the rooms and conversations of the archive's {name}",
                        account.name
                    ));
                }
            }
            becomes @ (MEMBER | GUEST | DISABLED) => {
                if mapping.contains_key(&user.id) || assigned.is_some_and(|id| id.is_chosen) {
                    return Err(invalid(format!(
                        "{name} has an existing account, from --map or from an import that has to be undone first"
                    )));
                }
                if assigned.is_none() {
                    refuse_unused(decision, suggested.map(|(account, _)| &*account.name))?;
                }
                if user.disabled && becomes != DISABLED {
                    gains.push(format!("{name} is deactivated in the source, but not here"));
                }
                if user.kind == UserKind::Guest && becomes == MEMBER {
                    gains.push(format!("the guest {name} becomes a member"));
                }
                user.kind = match becomes {
                    MEMBER => UserKind::Member,
                    GUEST => UserKind::Guest,
                    _ => user.kind,
                };
                user.disabled = becomes == DISABLED;
                let account = match assigned {
                    Some(id) => self.operations.store.user(id.user()).await?,
                    None => None,
                };
                let choice = self.checked_choice(decision, assigned.map(|id| id.user())).await?;
                let present = account
                    .as_ref()
                    .map_or(user.email.trim(), |one| one.email.as_deref().unwrap_or_default());
                if let Some(email) = choice
                    .email
                    .as_ref()
                    .filter(|new| !present.is_empty() && !new.eq_ignore_ascii_case(present))
                {
                    wider.push(format!(
                        "the link to the account of {name} goes to {email} instead of {present}"
                    ));
                }
                if account.is_some_and(|one| {
                    one.is_closed() && !user.disabled || one.kind == AccountKind::Guest && becomes == MEMBER
                }) {
                    self.archive.notes.note(
                        "a plan neither enables an account nor makes it a member: an administrator does that",
                        &name,
                    );
                }
                self.choices.people.insert(user.id.clone(), choice);
                self.archive.users.insert(user.id.clone(), user);
            }
            _ => return Err(unknown(decision, &[MEMBER, GUEST, DISABLED, EXISTING])),
        }
        wider.extend(gains.into_iter().filter(|_| assigned.is_none()));
        Ok(())
    }

    /// A name or an address that somebody else has is more likely a slipped row than a decision.
    async fn checked_choice(&self, decision: &Decision, own: Option<UserId>) -> Result<PersonChoice, Error> {
        let filled = |cell: &str| Some(cell.to_owned()).filter(|cell| !cell.is_empty());
        let choice = Validator::check(|rules| PersonChoice {
            name: filled(decision.new_name.trim_start_matches('@')).map(|name| rules.user_name(&name)),
            email: filled(&decision.new_email).map(|email| rules.email(&email, None)),
        })?;
        let (operations, is_other) = (self.operations, |account: &UserRecord| Some(account.user) != own);
        let is_shared =
            |value: &str| self.choices.uses.get(&value.to_lowercase()).is_some_and(|count| *count > 1);
        if let Some(name) = &choice.name
            && (is_shared(name) || operations.store.user_by_name(name).await?.as_ref().is_some_and(is_other))
        {
            return Err(invalid(format!("the name {name} is taken")));
        }
        if let Some(email) = &choice.email
            && (is_shared(email)
                || operations.store.user_by_email(email).await?.as_ref().is_some_and(is_other)
                || operations.directory.imported_with_address(email).await?.iter().any(is_other))
        {
            return Err(invalid(format!("{email} is the address of somebody else")));
        }
        Ok(choice)
    }

    async fn decide_room(
        &mut self,
        mut room: Room,
        decision: &Decision,
        collisions: &Collisions,
        wider: &mut Vec<String>,
    ) -> Result<(), Error> {
        let (assigned, name) = (self.assigned_id(&["room", &room.id]).await?, room.name.clone());
        if self.is_channel(&room) {
            refuse_edited("name", &decision.originals[0], name.trim())?;
        }
        refuse_edited_kind(decision, self.kind_in_source(&room))?;
        if !decision.new_email.is_empty() {
            return Err(invalid("a room has no e-mail address"));
        }
        match &*decision.becomes {
            SKIP => _ = self.choices.skipped.insert(room.id),
            becomes if !self.is_channel(&room) => {
                if becomes != self.fixed_kind(&room) {
                    return Err(unknown(decision, &[self.fixed_kind(&room), SKIP]));
                }
            }
            EXISTING => {
                let existing = existing_room(&decision.existing, collisions)?;
                if assigned.is_some_and(|id| id.room() != existing.room) {
                    return Err(invalid(format!(
                        "{name} is in another room, from an import that has to be undone first"
                    )));
                }
                wider.extend(self.readers_of_merge(&room, &existing).await?);
                self.choices.rooms.insert(room.id, existing);
            }
            becomes @ (PUBLIC | PRIVATE) => {
                if assigned.is_some_and(|id| id.is_chosen) {
                    return Err(invalid(format!(
                        "{name} is in an existing room, from an import that has to be undone first"
                    )));
                }
                if room.kind == RoomKind::Private && becomes == PUBLIC {
                    wider.push(format!("the private room {name} becomes public"));
                }
                room.kind = if becomes == PUBLIC { RoomKind::Public } else { RoomKind::Private };
                if !decision.new_name.is_empty() {
                    room.name = Validator::check(|rules| rules.room_name(&decision.new_name))?;
                }
                match assigned {
                    Some(id) => self.note_unchanged(&room, decision, id.room()).await?,
                    None => refuse_unused(
                        decision,
                        collisions.rooms.get(&room.id).map(|found| handle_of(found, collisions)).as_deref(),
                    )?,
                }
                self.archive.rooms.insert(room.id.clone(), room);
            }
            _ => return Err(unknown(decision, &[PUBLIC, PRIVATE, EXISTING, SKIP])),
        }
        Ok(())
    }

    /// What a conversation or a backend's room becomes, unless it is skipped.
    fn fixed_kind(&self, room: &Room) -> &'static str {
        if self.backend(room.backend.as_ref()).is_some() { PRIVATE } else { CONVERSATION }
    }

    async fn note_unchanged(&self, room: &Room, decision: &Decision, local: RoomId) -> Result<(), Error> {
        let Some(record) = self.operations.store.room(local).await?.filter(|record| !record.deleted) else {
            return Ok(());
        };
        if room.kind == RoomKind::Public && record.visibility != Visibility::Public
            || !decision.new_name.is_empty() && room.name != record.name
        {
            self.archive.notes.note(
                "a room is imported already, so the plan neither renames it nor makes it public",
                &record.name,
            );
        }
        Ok(())
    }

    /// Who gains by merging two rooms. Nobody does if both are open to everybody, and neither has a guest.
    async fn readers_of_merge(&self, room: &Room, existing: &RoomRecord) -> Result<Option<String>, Error> {
        let members = self.roster(existing.room).await?.into_iter().flat_map(|roster| roster.members);
        let members = Vec::from_iter(members.filter(|member| member.is_joined()).map(|member| member.user));
        let is_guest = |id| self.archive.users.get(id).is_some_and(|user| user.kind == UserKind::Guest);
        let is_open = room.kind == RoomKind::Public
            && has_open_history(room)
            && !room.members.iter().any(|member| is_guest(&member.user))
            && (existing.visibility, existing.history) == (Visibility::Public, HistoryAccess::All)
            && !self
                .operations
                .store
                .users(&members)
                .await?
                .iter()
                .any(|account| account.kind.is_restricted());
        Ok((!is_open).then(|| {
            format!("the readers of {} and of the existing room {} read both", room.name, existing.name)
        }))
    }

    /// Checks `--open`.
    pub(super) fn choose_opened(&mut self) -> Result<(), Error> {
        for wanted in &self.options.opened {
            let room = self.room_named("--open", wanted)?;
            if !self.is_channel(room) || !self.public_in_source.contains(&room.id) || !has_open_history(room)
            {
                return Err(invalid(format!("--open {wanted}: its history was not public in the source")));
            }
            let id = room.id.clone();
            self.archive.rooms.entry(id.clone()).and_modify(|room| room.kind = RoomKind::Public);
            self.choices.opened.insert(id);
        }
        Ok(())
    }

    /// The room of the archive that the value of an option means.
    pub(super) fn room_named(&self, option: &str, wanted: &str) -> Result<&Room, Error> {
        let is_meant = |room: &&Room| *room.id == *wanted || folded(&self.label_of(room)) == folded(wanted);
        match Vec::from_iter(self.archive.rooms.values().filter(is_meant))[..] {
            [room] => Ok(room),
            [] => Err(invalid(format!("{option} {wanted}: the archive has no room with this id or name"))),
            _ => Err(invalid(format!(
                "{option} {wanted}: several rooms of the archive have this name: use the id"
            ))),
        }
    }
}

impl Findings {
    /// A missing row may be meant as `skip`, or the plan may be that of an older export.
    fn take(&mut self, decisions: &mut Decisions, subjects: &[Subject]) -> Option<Decision> {
        let found = subjects.iter().find_map(|subject| decisions.remove(subject));
        if found.is_none() {
            self.problems.push(format!(
                "{} has no row: keep all rows, or write a new plan for this archive",
                subjects[0]
            ));
        }
        found
    }

    fn add(&mut self, decision: &Decision, checked: Result<(), Error>) -> Result<(), Error> {
        match checked {
            Err(error @ (Error::Refused(_) | Error::Fields { .. })) => {
                self.problems.push(format!("row {}: {error}", decision.row));
                Ok(())
            }
            result => result,
        }
    }
}

fn has_open_history(room: &Room) -> bool {
    room.history != Some(HistoryAccess::SinceJoined)
        && room.members.iter().all(|member| member.reads_from.is_none())
}

/// Refuses a change in a column that only informs. An `original` that a spreadsheet may have changed is not compared.
fn refuse_edited(column: &str, cell: &str, original: &str) -> Result<(), Error> {
    let is_comparable = is_plain(original) || original.is_empty() && column == "email";
    if cell.is_empty() || !is_comparable || cell.eq_ignore_ascii_case(original) {
        return Ok(());
    }
    Err(invalid(format!(
        "`{column}` is {cell:?}, but the archive has {original:?}: put a change into `new_{column}`"
    )))
}

fn refuse_edited_kind(
    Decision { originals: [.., cell], .. }: &Decision,
    original: &str,
) -> Result<(), Error> {
    if cell.is_empty() || cell.eq_ignore_ascii_case(original) {
        return Ok(());
    }
    Err(invalid(format!(
        "`in_source` is {cell:?}, but the archive has {original:?}: put a change into `becomes`, and {original:?} or nothing here"
    )))
}

/// Whether spreadsheets leave a text as it is.
fn is_plain(text: &str) -> bool {
    text.is_ascii() && text.starts_with(|first: char| first.is_ascii_alphabetic())
}

/// The operator has typed something into `existing`, but has not chosen it.
fn refuse_unused(decision: &Decision, suggested: Option<&str>) -> Result<(), Error> {
    if decision.existing.is_empty() || suggested == Some(&decision.existing) {
        return Ok(());
    }
    Err(invalid(format!(
        "`existing` is {:?}, but `becomes` is {}: empty the first, or make the second {EXISTING}",
        decision.existing, decision.becomes
    )))
}

fn existing_room(cell: &str, collisions: &Collisions) -> Result<RoomRecord, Error> {
    let by_id = |id: RoomId| collisions.by_name.values().flatten().find(|room| room.room == id);
    let room =
        match (cell.parse().ok().and_then(by_id), collisions.by_name.get(&folded(cell)).map(Vec::as_slice)) {
            (Some(room), _) | (None, Some([room])) => room,
            (None, Some(_)) => {
                return Err(invalid(format!(
                    "several rooms are named {cell:?}: use the id from `rookery admin list-rooms`"
                )));
            }
            (None, None) => return Err(invalid(format!("this server has no room {cell:?}"))),
        };
    if room.encryption.is_some() || room.durability == Durability::Ephemeral {
        return Err(invalid(format!("{} is encrypted, or stores no messages", room.name)));
    }
    Ok(room.clone())
}

/// How a plan names an existing room: by its name, unless that is ambiguous, or a spreadsheet may change it.
fn handle_of(room: &RoomRecord, collisions: &Collisions) -> String {
    let is_unique = collisions.by_name.get(&folded(&room.name)).is_some_and(|all| all.len() == 1);
    if is_plain(&room.name) && is_unique { room.name.clone() } else { room.room.to_string() }
}

fn unknown(decision: &Decision, allowed: &[&str]) -> Error {
    invalid(format!("`becomes` is {:?}, but has to be one of: {}", decision.becomes, allowed.join(", ")))
}

fn listed(lines: &[String]) -> String {
    let more = lines.len().checked_sub(LISTED + 1).map(|more| format!("and {} more", more + 1));
    lines
        .iter()
        .take(LISTED)
        .chain(&more)
        .flat_map(|line| {
            [
                "
  ", line,
            ]
        })
        .collect()
}
