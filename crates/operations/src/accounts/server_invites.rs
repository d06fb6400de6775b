//! Invitation links to the server itself, with which people create accounts.

use std::collections::HashSet;

use protocol::{ErrorCode, InviteId, Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    accounts::SERVER_INVITES,
    documents::Record,
    kinds::kind,
    members::{InviteRecord, MAX_INVITES},
};

use super::{Accounts, MailedLink};
use crate::{
    audit::Action,
    error::Error,
    links::invitations::{link, new_invite},
    mail,
    policy::Registration,
    principal::Principal,
    server_rights::AdminRole,
    validate::Validator,
};

const DAY: Millis = 24 * 60 * 60_000;
/// The users of a link that are remembered with it. The activity log has all of them.
pub const SHOWN_USES: usize = 20;

/// What a link may allow.
pub(super) struct Limits {
    days: u64,
    uses: u32,
    /// Valid links of everybody, beyond which no more are made. Members leave some to the administrators.
    links: usize,
}

pub(super) const OF_ADMINISTRATORS: Limits = Limits { days: 365, uses: 10_000, links: MAX_INVITES };
const OF_MEMBERS: Limits = Limits { days: 30, uses: 25, links: MAX_INVITES / 2 };

/// What a new link allows.
#[derive(Debug, Clone, Default)]
pub struct InviteWish {
    /// How long it is valid, in milliseconds.
    pub lifetime: Millis,
    /// How many accounts it creates. `None`: as many as its creator may allow.
    pub max_uses: Option<u32>,
    /// Rooms that these accounts join. Only for administrators.
    pub rooms: Vec<RoomId>,
    /// An address to which the link is mailed, for one use. Only for administrators.
    pub email: Option<String>,
    /// Whether these accounts are guests. That needs `rooms`.
    pub guest: bool,
}

/// What is stored of a link beside its [`InviteRecord`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InviteDetails {
    /// The link.
    pub invite: InviteId,
    /// Rooms that its users join.
    pub rooms: Vec<RoomId>,
    /// The address that it was mailed to, until it is used.
    pub email: Option<String>,
    /// The last [`SHOWN_USES`] users, newest first.
    pub used_by: Vec<UserId>,
    /// Whether its users become guests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub guest: bool,
    /// Whether its mail was refused or given up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub mail_failed: bool,
}

impl Record for InviteDetails {
    kind! {
        name: "invite_details", owner: Server, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("readers skip an entry whose subject is gone"), archive: Omitted("invitation links and reset links"),
    }

    fn key(&self) -> (u128, u128) {
        (0, self.invite.as_u128())
    }
}

/// Most rooms that a newcomer joins by the settings, and by an invitation.
const MAX_FIRST_ROOMS: usize = 20;

impl Accounts {
    /// Creates a link, and returns it with its URL.
    ///
    /// # Errors
    /// `forbidden`, `invalid` or `too_many`; `conflict` while registration is closed, or for a mail without a mail server.
    pub async fn create_server_invite(
        &self,
        by: Principal,
        wish: InviteWish,
    ) -> Result<(InviteRecord, String), Error> {
        let is_administrator = self.require_inviter(by, &wish).await?;
        let limits = if is_administrator { OF_ADMINISTRATORS } else { OF_MEMBERS };
        let wish = self.checked_wish(wish, &limits).await?;
        if let Some(email) = &wish.email {
            self.directory.refuse_imported_address(email).await?;
        }
        let now = self.clock.now();
        let count = self.store.invites(SERVER_INVITES, now).await?.len() + 1;
        Error::limit(
            count,
            limits.links,
            "this server has too many invitation links: revoke some".to_owned(),
        )?;
        if !is_administrator {
            self.invites_by_user.take(&by.author())?;
        }
        let max_uses = wish.max_uses.or((!is_administrator).then_some(limits.uses));
        self.store_and_mail_invite(by, InviteWish { max_uses, ..wish }).await
    }

    /// For a `wish` that has been checked.
    pub(super) async fn store_and_mail_invite(
        &self,
        by: Principal,
        wish: InviteWish,
    ) -> Result<(InviteRecord, String), Error> {
        let (InviteWish { lifetime, max_uses, rooms, email, guest }, now) = (wish, self.clock.now());
        if let Some(email) = &email {
            self.mails_by_administrator.take(&by.author())?;
            self.mails_to_address.take(&email.to_lowercase())?;
        }
        let (invite, secret) =
            new_invite(&*self.random, SERVER_INVITES, by.author(), now..now + lifetime, max_uses);
        self.store.create_invite(&invite).await?;
        let details = InviteDetails {
            invite: invite.invite,
            rooms,
            email,
            used_by: Vec::new(),
            guest,
            mail_failed: false,
        };
        self.store.records().create(&details).await?;
        let entry = by.action(Action::InviteCreated, invite.invite);
        self.audit
            .try_record(details.email.iter().fold(entry, |entry, email| entry.with_detail(email)))
            .await?;
        let url = link(&self.policy.public_url, SERVER_INVITES, &secret);
        if let Some(email) = &details.email {
            let (name, days) = (self.server_rights.settings().await?.name, lifetime.div_ceil(DAY));
            let inviter = self.store.user(by.author()).await?.map(|account| account.display_name);
            let mail = mail::invitation(email, name.as_deref(), inviter.as_deref(), &url, days);
            self.send_stored(MailedLink::Invitation(invite.invite), mail).await?;
        }
        Ok((invite, url))
    }

    /// The links that are neither revoked nor expired, newest first. Some may be used up.
    pub async fn server_invites(&self, by: Principal) -> Result<Vec<InviteRecord>, Error> {
        self.server_rights.require_administrator(by).await?;
        Ok(self.store.invites(SERVER_INVITES, self.clock.now()).await?)
    }

    /// The details of a link. They are empty for links to rooms, and for those of earlier releases.
    pub async fn invite_details(&self, invite: InviteId) -> Result<InviteDetails, Error> {
        let empty = InviteDetails { invite, ..InviteDetails::default() };
        Ok(self.store.records().get(empty.key()).await?.unwrap_or(empty))
    }

    /// Revokes a link to a room, or with [`SERVER_INVITES`] one to the server.
    pub async fn revoke_any_invite(
        &self,
        by: Principal,
        room: RoomId,
        invite: InviteId,
    ) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        if !self.store.revoke_invite(room, invite).await? {
            return Err(Error::new(ErrorCode::NotFound, format!("there is no invitation {invite}")));
        }
        let entry = by.action(Action::InviteRevoked, invite);
        self.audit.try_record(if room == SERVER_INVITES { entry } else { entry.with_detail(room) }).await
    }

    pub(super) async fn note_invite_use(&self, invite: InviteId, user: UserId) -> Result<(), Error> {
        let empty = InviteDetails { invite, ..InviteDetails::default() };
        let add = |stored: Option<InviteDetails>| {
            let stored = stored.unwrap_or_else(|| empty.clone());
            let used_by = [user].into_iter().chain(stored.used_by).take(SHOWN_USES).collect();
            Some(InviteDetails { email: None, used_by, ..stored })
        };
        self.store.records().change(empty.key(), add).await?;
        Ok(())
    }

    /// Deletes the details of links that have expired or were revoked.
    pub(crate) async fn delete_old_invite_details(&self) -> Result<(), Error> {
        // In this order, because a new link is stored before its details.
        let all = self.store.records::<InviteDetails>().list_all(0).await?;
        let valid = self.store.invites(SERVER_INVITES, self.clock.now()).await?;
        let valid: HashSet<InviteId> = valid.iter().map(|invite| invite.invite).collect();
        for details in all.iter().filter(|details| !valid.contains(&details.invite)) {
            self.store.records::<InviteDetails>().delete(details.key()).await?;
        }
        Ok(())
    }

    /// Refuses a caller who may not create this link. Returns whether they are an administrator.
    pub(super) async fn require_inviter(&self, by: Principal, wish: &InviteWish) -> Result<bool, Error> {
        if self.server_rights.settings().await?.registration == Registration::Closed {
            let reason = "nobody can create an account with a link while auth.registration is \"closed\"";
            return Err(Error::new(ErrorCode::Conflict, reason));
        }
        if self.server_rights.admin_role(by).await? == Some(AdminRole::Full) {
            return Ok(true);
        }
        let is_plain = wish.rooms.is_empty() && wish.email.is_none() && !wish.guest;
        if is_plain
            && matches!(by, Principal::User(..))
            && self.server_rights.permissions(by.author()).await?.invite
        {
            return Ok(false);
        }
        Err(Error::new(ErrorCode::Forbidden, "only administrators of this server may create such a link"))
    }

    pub(super) async fn checked_wish(&self, wish: InviteWish, limits: &Limits) -> Result<InviteWish, Error> {
        if wish.email.is_some() && self.mailer.is_none() {
            return Err(mail::not_configured());
        }
        let (mut rules, Limits { days, uses, .. }) = (Validator::default(), limits);
        let is_lifetime = (1..=days * DAY).contains(&wish.lifetime);
        rules.require(is_lifetime, "expires_in_s", format!("must be between a second and {days} days"));
        rules.require(
            wish.max_uses.is_none_or(|most| (1..=*uses).contains(&most)),
            "max_uses",
            format!("1 to {uses}"),
        );
        let email = wish.email.map(|email| rules.email(&email, self.mailer.as_ref()));
        rules.require(!wish.guest || !wish.rooms.is_empty(), "rooms", "a guest needs at least one room");
        rules.finish()?;
        let max_uses = if email.is_some() { Some(1) } else { wish.max_uses };
        Ok(InviteWish {
            max_uses,
            rooms: self.rooms_for_newcomers("rooms", wish.rooms).await?,
            email,
            ..wish
        })
    }

    /// Checks the rooms that new accounts are to join, and removes repeats.
    pub(crate) async fn rooms_for_newcomers(
        &self,
        field: &'static str,
        chosen: Vec<RoomId>,
    ) -> Result<Vec<RoomId>, Error> {
        let is_short = chosen.len() <= MAX_FIRST_ROOMS;
        Validator::check(|rules| rules.require(is_short, field, format!("at most {MAX_FIRST_ROOMS} rooms")))?;
        let mut rooms = Vec::new();
        for room in chosen {
            match self.directory.named_room(room).await {
                Ok(found) if found.encryption.is_some() => {
                    return Err(Error::field(field, "must not name an encrypted room"));
                }
                Ok(found) if found.archived => {
                    return Err(Error::field(field, "must not name an archived room"));
                }
                Ok(_) => rooms.extend((!rooms.contains(&room)).then_some(room)),
                Err(Error::Refused(refusal)) if refusal.code == ErrorCode::NotFound => {
                    return Err(Error::field(field, "names a room that does not exist"));
                }
                Err(error) => return Err(error),
            }
        }
        Ok(rooms)
    }
}
