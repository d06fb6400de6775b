//! The rights and protections that one database holds, in a form that can be compared and printed. A secret appears as a fingerprint.
//!
//! **A new right or protection** gets a fact here. Then a restore that does not repeat it reports it.

use std::collections::BTreeMap;

use protocol::{Millis, RoomId, UserId, entry::Role};
use serde::Serialize;
use serde_json::{Value, json};
use store::{
    Store,
    rules::{
        notifications::{devices::Devices, fcm::FcmCredentials},
        people::account_policy::{Exemption, Issued},
        programs::{
            backends::{Backend, BackendId, ExternalIdentity},
            bots::{BotToken, owner_of},
            feed::FeedWebhook,
            integrations::{Command, HookState, IncomingHook, OutgoingHook},
            staff::Staff,
        },
        read_marks::receipts::ReceiptConsent,
        reading::reader::RoomMembers,
    },
    traits::{
        accounts::{AccountState, SERVER_INVITES, UserRecord},
        documents::{DocumentKey, Record, Records},
        emails::{LinkPurpose, confirmed_email},
        kinds::{Kind, SLOTS},
        members::{MemberRecord, MemberState, RoomRecord},
    },
};

use super::{
    logs::{NEWCOMER, SharedHead, member_in},
    members::mute_of,
    uses_left,
};
use crate::{
    directory::unclaimed::UnclaimedAccount,
    error::Error,
    link_previews::PreviewSetting,
    principal::OPERATOR,
    room_management::by_administrators::ArchiveLock,
    server_rights::settings::{AdministrationRecord, Settings},
    sign_in::second_factor::record::SecondFactors,
};

/// What a fact is about.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subject {
    pub(super) user: Option<UserId>,
    /// `rookery admin` prints it as `difference`, so it is a public name.
    pub(super) name: &'static str,
    /// Tells several of a kind apart.
    pub(super) id: Option<String>,
}

/// Facts that are null or false are left out.
#[derive(Default)]
pub(super) struct Facts(pub(super) BTreeMap<Subject, Value>);

impl Facts {
    fn add(&mut self, user: Option<UserId>, name: &'static str, id: Option<String>, value: impl Serialize) {
        let value = json!(value);
        if !value.is_null() && value != false {
            self.0.insert(Subject { user, name, id }, value);
        }
    }

    fn set(&mut self, user: Option<UserId>, name: &'static str, value: impl Serialize) {
        self.add(user, name, None, value);
    }

    fn item(&mut self, user: Option<UserId>, name: &'static str, id: impl ToString, value: impl Serialize) {
        self.add(user, name, Some(id.to_string()), value);
    }

    /// Whether the account exists, and its state.
    pub(super) fn of_existence(account: Option<&UserRecord>) -> Self {
        let mut facts = Self::default();
        if let Some(&UserRecord { user, state, .. }) = account {
            let state = if state == AccountState::Erasing { AccountState::Erased } else { state };
            facts.set(Some(user), "account", state);
        }
        facts
    }

    /// Whether the room exists, and its visibility.
    pub(super) fn of_visibility(record: Option<&RoomRecord>) -> Self {
        let mut facts = Self::default();
        facts.set(None, "room", record.map(|record| record.visibility));
        facts
    }
}

/// One of the two databases.
#[derive(Clone, Copy)]
pub(super) struct Database<'a> {
    pub(super) store: &'a dyn Store,
    pub(super) now: Millis,
}

impl<'a> Database<'a> {
    pub(super) async fn server(self) -> Result<Facts, Error> {
        let (mut facts, document) = (Facts::default(), self.administration().await?);
        for user in document.administrators {
            facts.set(Some(user), "administrator", true);
        }
        let setup_link = document.setup_link.filter(|link| self.now < link.expires_at);
        facts.set(None, "setup_link", setup_link.map(|link| fingerprint(link.hash)));
        let Settings {
            name: _,
            colour: _,
            logo: _,
            second_factor_since: _,
            registration,
            inviters,
            room_creators,
            bot_creators,
            default_rooms,
            default_rooms_for_api,
            second_factor,
            sso_required_since,
            call_url,
        } = document.settings;
        facts.item(None, "setting", "registration", registration);
        facts.item(None, "setting", "call_url", call_url);
        facts.item(None, "setting", "inviters", inviters);
        facts.item(None, "setting", "room_creators", room_creators);
        facts.item(None, "setting", "bot_creators", bot_creators);
        facts.item(None, "setting", "default_rooms", default_rooms);
        facts.item(None, "setting", "default_rooms_for_api", default_rooms_for_api);
        facts.item(None, "setting", "second_factor", second_factor);
        facts.item(None, "setting", "require_sso", sso_required_since.is_some());
        self.add_invitations(&mut facts, SERVER_INVITES, |_| true).await?;
        self.add_backends(&mut facts).await?;
        for (hash, user) in self.store.all_mail_links().await? {
            if let Some(link) = self.store.mail_link(hash, self.now).await? {
                let name = match link.purpose {
                    LinkPurpose::ConfirmEmail => "confirmation_link",
                    LinkPurpose::ResetPassword => "reset_link",
                };
                facts.item(Some(user), name, fingerprint(hash), true);
            }
        }
        Ok(facts)
    }

    pub(super) async fn has_active_administrator(self) -> Result<bool, Error> {
        let accounts = self.store.users(&self.administration().await?.administrators).await?;
        Ok(accounts.iter().any(UserRecord::may_act))
    }

    async fn add_backends(self, facts: &mut Facts) -> Result<(), Error> {
        let staff = Staff::all(self.store).await?;
        for backend in self.records::<Backend>().list(0).await? {
            let name = &backend.name;
            for key in backend.valid_keys(self.now) {
                facts.item(None, "api_key", key.id, json!({ "backend": name, "scopes": key.scopes }));
            }
            let hook = backend.message_hook.as_ref();
            let hook = hook.map(|hook| fingerprint((&hook.receiver, hook.accepts_on_failure)));
            facts.item(None, "message_hook", name, hook);
            let webhook = self.records::<FeedWebhook>().get(Backend::key_of(backend.id)).await?;
            facts.item(None, "feed_webhook", name, webhook.map(|webhook| fingerprint(webhook.receiver)));
            let credentials = self.records::<FcmCredentials>().get(Backend::key_of(backend.id)).await?;
            facts.item(None, "fcm_credentials", name, credentials.map(|set| fingerprint(set.sealed_key)));
            facts.item(None, "read_receipts", name, backend.read_receipts);
            for one in &staff {
                facts.item(Some(one.user), "staff", name, one.backends.contains(&backend.id));
            }
        }
        Ok(())
    }

    pub(super) async fn account(self, account: &UserRecord) -> Result<Facts, Error> {
        let (mut facts, user, id) =
            (Facts::of_existence(Some(account)), Some(account.user), account.user.as_u128());
        facts.set(user, "kind", account.kind);
        facts.set(user, "name", &account.name);
        if !account.kind.is_person() {
            return self.add_bot(&mut facts, account.user).await.map(|()| facts);
        }
        let password = Some(&account.password_hash).filter(|hash| !hash.is_empty());
        facts.set(user, "password", password.map(fingerprint));
        facts.set(user, "email", confirmed_email(self.store, account).await?);
        let factors = self.records::<SecondFactors>().get((id, 0)).await?;
        facts.set(user, "second_factor", factors.filter(SecondFactors::has_any).map(fingerprint));
        facts.set(user, "claim_link", self.document(UnclaimedAccount::KIND, (id % SLOTS, id)).await?);
        let consent = self.document(ReceiptConsent::KIND, (id % SLOTS, id)).await?;
        facts.set(user, "read_receipts", consent.is_some());
        for identity in self.records::<ExternalIdentity>().list(id).await? {
            facts.item(user, "identity", identity.issuer, identity.subject);
        }
        if BackendId::of_user(account.user).is_some() {
            for device in Devices(self.store).of(account.user, self.now).await? {
                facts.item(user, "push_device", fingerprint(device.address), true);
            }
        }
        for other in self.store.blocked_by(account.user).await? {
            facts.item(user, "block", other, true);
        }
        for exemption in self.records::<Exemption>().list(id).await? {
            facts.item(user, "exemption", exemption.id, true);
        }
        Ok(facts)
    }

    async fn add_bot(self, facts: &mut Facts, bot: UserId) -> Result<(), Error> {
        let Some(owner) = owner_of(self.store, bot).await? else { return Ok(()) };
        let works = Issued::Bot(bot).is_valid(self.store, owner).await?;
        facts.set(Some(bot), "bot", json!({ "owner": owner, "works": works }));
        let sessions = self.store.sign_ins(bot).await?;
        for token in self.records::<BotToken>().list(bot.as_u128()).await? {
            if sessions.iter().any(|session| session.device == token.id && self.now < session.expires_at) {
                facts.item(Some(bot), "bot_token", token.id, token.scopes);
            }
        }
        Ok(())
    }

    /// `other` is the same room in `other_store`.
    pub(super) async fn room(
        self,
        roster: &RoomMembers,
        other_store: &dyn Store,
        other: &RoomMembers,
        shared: SharedHead,
    ) -> Result<Facts, Error> {
        let (record, room, key) = (&roster.room, roster.room.room, (roster.room.room.as_u128(), 0));
        let mut facts = Facts::of_visibility(Some(record));
        facts.set(None, "history", record.history);
        facts.set(None, "permissions", record.permissions);
        facts.set(None, "slow_mode_s", record.slow_mode_s);
        facts.set(None, "encrypted", record.encryption.is_some());
        let is_locked = self.document(ArchiveLock::KIND, key).await?.is_some();
        let archived = if is_locked { "by_administrator" } else { "by_member" };
        facts.set(None, "archived", record.archived.then_some(archived));
        let previews = self.records::<PreviewSetting>().get(key).await?;
        facts.set(None, "link_previews", previews.is_none_or(|setting| setting.enabled));
        let retention = self.store.retention_policy(room).await?;
        let limits =
            retention.map(|of| json!({ "max_age_days": of.max_age_days, "max_entries": of.max_entries }));
        facts.set(None, "retention", limits);
        facts.set(None, "oldest_entry", shared.limit(self.store.retention_state(room).await?.first()));
        facts.set(None, "deleted_messages", shared.count_deleted(self.store, other_store, room).await?);
        facts.set(None, "reads_from", shared.first_readable(roster, NEWCOMER));
        for member in &roster.members {
            let user = Some(member.user);
            facts.set(user, "member", membership(member));
            facts.set(user, "blocked", member.blocked);
            let until = |until| if until == Millis::MAX { json!("forever") } else { json!(until) };
            facts.set(user, "muted", mute_of(member, self.now).map(until));
            if member.is_joined() && member_in(other, member.user).is_joined() {
                facts.set(user, "reads_from", shared.first_readable(roster, member.joined_seq));
            }
        }
        self.add_invitations(&mut facts, room, |user| member_in(roster, user).administers()).await?;
        self.add_integrations(&mut facts, roster).await.map(|()| facts)
    }

    async fn add_integrations(self, facts: &mut Facts, roster: &RoomMembers) -> Result<(), Error> {
        let room = roster.room.room.as_u128();
        let described = |created_by: UserId, secret: String, works: bool| json!({ "created_by": created_by, "secret": secret, "works": works });
        for hook in self.records::<IncomingHook>().list(room).await? {
            let hook_facts = described(hook.created_by, fingerprint(hook.hash), !hook.switched_off);
            facts.item(None, "incoming_webhook", hook.bot, hook_facts);
        }
        for hook in self.records::<OutgoingHook>().list(room).await? {
            let works = !hook.switched_off
                && hook.state == HookState::Active
                && member_in(roster, hook.created_by).administers()
                && Issued::OutgoingWebhook(hook.id).is_valid(self.store, hook.created_by).await?;
            let hook_facts = described(hook.created_by, fingerprint(hook.receiver), works);
            facts.item(None, "outgoing_webhook", hook.id, hook_facts);
        }
        for command in self.records::<Command>().list(room).await? {
            let works = !command.switched_off
                && Issued::Command(command.bot).is_valid(self.store, command.created_by).await?;
            let mut command_facts = described(command.created_by, fingerprint(command.receiver), works);
            command_facts["bot"] = json!(command.bot);
            facts.item(None, "command", command.name, command_facts);
        }
        Ok(())
    }

    /// The links that work, with the uses that they have left.
    async fn add_invitations(
        self,
        facts: &mut Facts,
        room: RoomId,
        may_invite: impl Fn(UserId) -> bool,
    ) -> Result<(), Error> {
        for invite in self.store.invites(room, self.now).await? {
            let (by, uses) = (invite.created_by, uses_left(&invite));
            if uses != Some(0)
                && may_invite(by)
                && (by == OPERATOR || Issued::Invitation.is_valid(self.store, by).await?)
            {
                facts.item(None, "invitation", invite.invite, json!({ "created_by": by, "uses_left": uses }));
            }
        }
        Ok(())
    }

    async fn administration(self) -> Result<AdministrationRecord, Error> {
        Ok(self.records().get(AdministrationRecord::KEY).await?.unwrap_or_default())
    }

    /// The fingerprint of a document.
    async fn document(self, kind: Kind, (parent, id): (u128, u128)) -> Result<Option<String>, Error> {
        Ok(self.store.document(DocumentKey { kind: kind.name, parent, id }).await?.map(fingerprint))
    }

    fn records<R: Record>(self) -> Records<'a, R> {
        Records::new(self.store)
    }
}

fn membership(member: &MemberRecord) -> Option<&'static str> {
    Some(match (member.state, member.role) {
        (MemberState::Joined, Role::Owner) => "owner",
        (MemberState::Joined, Role::Admin) => "admin",
        (MemberState::Joined, Role::Member) => "member",
        (MemberState::Invited, _) => "invited",
        (MemberState::Kicked, _) => "removed",
        (MemberState::Banned, _) => "banned",
        (MemberState::Left, _) => return None,
    })
}

/// Only for values with a random part, so that the fingerprint can't confirm a guess.
fn fingerprint(secret: impl Serialize) -> String {
    blake3::hash(json!(secret).to_string().as_bytes()).to_hex()[..12].to_owned()
}
