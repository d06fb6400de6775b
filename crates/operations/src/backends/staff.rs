//! The [staff](store::rules::programs::staff) of backends. Administrators name them; the backend and their colleagues add them to its rooms.

use std::collections::BTreeMap;

use actors::rooms::AdminCommand;
use protocol::{ErrorCode, RoomId, UserId, entry::Role};
use store::{
    rules::programs::{
        backends::{Backend, BackendId, ExternalId, RoomDetails},
        staff::Staff,
    },
    traits::{accounts::UserRecord, documents::Record, members::revoke_invites_of, paging::joined_rooms},
};

use super::{Backends, members::refuse_owner};
use crate::{
    audit::Action,
    directory::refuse_backend_user,
    error::Error,
    jobs::job::Job,
    principal::{Principal, SignedIn},
    room_access::{RoomAccess, require_joined},
};

impl Backends {
    /// Makes an account staff of a backend.
    ///
    /// # Errors
    /// `not_found`; `conflict` for a disabled account, and for the user of a backend.
    pub async fn add_staff(&self, by: Principal, name: &str, user: UserId) -> Result<(), Error> {
        let backend = self.administered_backend(by, name).await?;
        self.directory.enabled_person(user).await?;
        let add = |stored: Option<Staff>| {
            let mut staff = stored.unwrap_or(Staff::none(user));
            staff.known_to.insert(backend);
            staff.backends.insert(backend).then_some(staff)
        };
        self.store.records().change(Staff::none(user).key(), add).await?;
        self.audit.try_record(by.action(Action::StaffAdded, user).with_detail(name)).await
    }

    /// Ends that, and removes the account from all rooms of the backend, also if an import or an administrator has added it.
    pub async fn remove_staff(&self, by: Principal, name: &str, user: UserId) -> Result<(), Error> {
        let backend = self.administered_backend(by, name).await?;
        self.directory.person(user).await?;
        refuse_backend_user(user)?;
        let remove = |stored: Option<Staff>| {
            let mut staff = stored?;
            staff.backends.remove(&backend).then_some(staff)
        };
        let removal = async {
            self.store.records().change(Staff::none(user).key(), remove).await?;
            let recorded =
                self.audit.try_record(by.action(Action::StaffRemoved, user).with_detail(name)).await;
            self.dismiss_former_staff(backend, user).await.and(recorded)
        };
        self.jobs.run_now(Job::DismissStaff { backend, user }, Box::pin(removal)).await
    }

    /// Removes an account from the rooms of a backend, unless it is staff.
    pub(crate) async fn dismiss_former_staff(&self, backend: BackendId, user: UserId) -> Result<(), Error> {
        // A conditional write decides a removal whose outcome was unknown. After a mere read, it could still take effect.
        let staff =
            self.store.records().change(Staff::none(user).key(), |stored: Option<Staff>| stored).await?;
        if staff.is_some_and(|staff| staff.backends.contains(&backend)) {
            return Ok(());
        }
        for joined in
            joined_rooms(&*self.store, user, |one| BackendId::of_room(one.room.room) == Some(backend)).await?
        {
            self.backend_events
                .tell_backend_if_unattended(&joined.room, Some(user), joined.room.applied_seq.into())
                .await?;
            match self.unassign(backend, joined.room.room, user).await {
                // The room is deleted.
                Err(Error::Refused(refusal)) if refusal.code == ErrorCode::NotFound => {}
                // An administrator has made the account the only owner.
                Err(Error::Refused(refusal)) if refusal.code == ErrorCode::Conflict => {
                    let (room, owner) = (joined.room.room, backend.system_user());
                    self.rooms.administer(room, owner, AdminCommand::Add(owner)).await?;
                    self.rooms
                        .administer(room, owner, AdminCommand::SetRole { user: owner, role: Role::Owner })
                        .await?;
                    self.unassign(backend, room, user).await?;
                }
                removed => removed?,
            }
        }
        Ok(())
    }

    /// The staff of each backend by name, including those who can't sign in.
    pub async fn all_staff(&self) -> Result<BTreeMap<BackendId, Vec<UserRecord>>, Error> {
        let listed: BTreeMap<_, _> =
            Staff::all(&*self.store).await?.into_iter().map(|staff| (staff.user, staff.backends)).collect();
        let mut accounts = self.store.users(&Vec::from_iter(listed.keys().copied())).await?;
        accounts.sort_by(|one, other| one.name.cmp(&other.name));
        let mut grouped: BTreeMap<BackendId, Vec<UserRecord>> = BTreeMap::new();
        for account in accounts {
            listed[&account.user]
                .iter()
                .for_each(|backend| grouped.entry(*backend).or_default().push(account.clone()));
        }
        Ok(grouped)
    }

    /// The staff of a backend who can sign in.
    pub async fn active_staff(&self, backend: BackendId) -> Result<Vec<UserRecord>, Error> {
        Ok(self
            .all_staff()
            .await?
            .remove(&backend)
            .into_iter()
            .flatten()
            .filter(UserRecord::may_act)
            .collect())
    }

    /// Adds staff to a room, by their user name or id. Without a `role`, a member keeps theirs.
    ///
    /// # Errors
    /// `not_found` for all other accounts, as if they did not exist; `conflict` if the account can't sign in.
    pub async fn put_staff_member(
        &self,
        backend: &Backend,
        room: &ExternalId,
        staff: &str,
        role: Option<Role>,
        unread: bool,
    ) -> Result<(), Error> {
        refuse_owner(role)?;
        let (room, user) = (
            self.directory.named_room(backend.room(room)).await?.room,
            self.known_staff(backend.id, staff).await?,
        );
        self.assign(backend.id, room, backend.id.system_user(), user, role, unread).await
    }

    /// Removes staff from a room, if they are a member.
    pub async fn remove_staff_member(
        &self,
        backend: &Backend,
        room: &ExternalId,
        staff: &str,
    ) -> Result<(), Error> {
        self.unassign(backend.id, backend.room(room), self.known_staff(backend.id, staff).await?).await
    }

    /// Adds a colleague to the caller's room, who finds its messages unread, and becomes a moderator of it if the caller is one.
    pub async fn bring_in_colleague(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        colleague: UserId,
    ) -> Result<(), Error> {
        let backend = self.require_staff(&access).await?;
        let role = self.is_moderator(access.id(), caller.user).await?.then_some(Role::Admin);
        self.assign(backend, access.id(), caller.user, colleague, role, true).await
    }

    /// Refuses everybody but the members who are staff of the room's backend, and returns that.
    pub async fn require_staff(&self, access: &RoomAccess) -> Result<BackendId, Error> {
        require_joined(access.member.state)?;
        match BackendId::of_room(access.id()) {
            Some(backend) if self.is_staff(backend, access.member.user).await? => Ok(backend),
            Some(_) | None => {
                Err(Error::new(ErrorCode::Forbidden, "only the staff of this room's backend may do this"))
            }
        }
    }

    /// Refuses the [moderators](RoomDetails::moderators) of a backend's room, because the backend decides who has access.
    pub async fn refuse_agent(&self, room: RoomId, user: UserId) -> Result<(), Error> {
        if self.is_moderator(room, user).await? {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "agents can bring only colleagues into a backend's room",
            ));
        }
        Ok(())
    }

    async fn is_moderator(&self, room: RoomId, user: UserId) -> Result<bool, Error> {
        let is_listed = self
            .directory
            .room_details(room)
            .await?
            .is_some_and(|details| details.moderators.contains(&user));
        Ok(is_listed && self.room_access.of(room, user).await?.member.role == Role::Admin)
    }

    async fn set_moderator(&self, room: RoomId, user: UserId, is_moderator: bool) -> Result<(), Error> {
        let change = |stored: Option<RoomDetails>| {
            let mut details = stored?;
            let moderators = &mut details.moderators;
            let is_changed = if is_moderator { moderators.insert(user) } else { moderators.remove(&user) };
            is_changed.then_some(details)
        };
        Ok(self.store.records().change(RoomDetails::key_of(room), change).await.map(drop)?)
    }

    async fn assign(
        &self,
        backend: BackendId,
        room: RoomId,
        by: UserId,
        user: UserId,
        role: Option<Role>,
        unread: bool,
    ) -> Result<(), Error> {
        if !self.is_staff(backend, user).await? {
            return Err(no_staff());
        }
        if !self.directory.person(user).await?.may_act() {
            return Err(Error::new(ErrorCode::Conflict, "this account is disabled or suspended"));
        }
        // The restriction is stored before the role and removed after it, so a crash leaves no unrestricted administrator.
        if role == Some(Role::Admin) {
            self.set_moderator(room, user, true).await?;
        }
        self.add_to_backend_room(room, by, user, unread).await?;
        if let Some(role) = role {
            self.rooms.administer(room, backend.system_user(), AdminCommand::SetRole { user, role }).await?;
        }
        if role == Some(Role::Member) {
            self.set_moderator(room, user, false).await?;
        }
        // A removal from the staff may have listed the account's rooms meanwhile.
        if !self.is_staff(backend, user).await? {
            return self.unassign(backend, room, user).await.and(Err(no_staff()));
        }
        Ok(())
    }

    async fn unassign(&self, backend: BackendId, room: RoomId, user: UserId) -> Result<(), Error> {
        self.rooms.administer(room, backend.system_user(), AdminCommand::Remove(user)).await?;
        self.set_moderator(room, user, false).await?;
        Ok(revoke_invites_of(&*self.store, room, user, self.clock.now()).await?)
    }

    async fn is_staff(&self, backend: BackendId, user: UserId) -> Result<bool, Error> {
        Ok(Staff::of(&*self.store, user).await?.backends.contains(&backend))
    }

    async fn known_staff(&self, backend: BackendId, name_or_id: &str) -> Result<UserId, Error> {
        let user = match name_or_id.parse() {
            Ok(user) => user,
            Err(_) => self.store.user_by_name(name_or_id).await?.ok_or_else(no_staff)?.user,
        };
        Staff::of(&*self.store, user).await?.known_to.contains(&backend).then_some(user).ok_or_else(no_staff)
    }

    pub(super) async fn administered_backend(&self, by: Principal, name: &str) -> Result<BackendId, Error> {
        self.server_rights.require_administrator(by).await?;
        let backend = self.credentials.backend_named(name).await?;
        Ok(backend.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such backend"))?.id)
    }
}

fn no_staff() -> Error {
    Error::new(
        ErrorCode::NotFound,
        "no such staff: an administrator of the server has to name the account first",
    )
}
