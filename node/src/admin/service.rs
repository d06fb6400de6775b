//! Carries out admin commands. Commands that change something are recorded in the activity log.

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom, users::SignOutScope};
use anyhow::{Context, Result, bail};
use gateway::{auth::Auth, file_service::FileAccess, key_service::KeyService, rest::MessageSearch};
use protocol::{CloseCode, RoomId, UserId, limits};
use search::IndexerHandle;
use serde_json::{Value, json};
use store::{
    Store,
    accounts::{NewUser, UserRecord},
    audit::AuditRecord,
    bots::OwnedBot,
    documents::Records,
    paging::Pager,
};
use tokio::sync::mpsc;

use super::request::{AdminRequest, OutputLine};
use crate::{
    clock_check::ClockCheck, cluster_view::ClusterView, config::Config, context::NodeContext,
    metrics::Metrics, settings,
};

/// Output lines queued for the client. When the queue is full, reading from the database waits.
pub(crate) const OUTPUT_QUEUE: usize = 64;
/// Items read from the database at once.
pub(super) const PAGE: usize = 200;
/// Minimum length of a user name, the same as in the REST API.
const NAME_CHARS_LEAST: usize = 3;
const COLOUR: &str = "#0061a4";

/// Runs admin commands. Cheap to clone.
#[derive(Clone)]
pub(crate) struct AdminService {
    pub(crate) config: Arc<Config>,
    pub(crate) store: Arc<dyn Store>,
    pub(crate) auth: Arc<Auth>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) clock_check: Arc<ClockCheck>,
    pub(crate) random: Arc<dyn SecureRandom>,
    /// Only the owner of a room may change its log, so such commands go through it.
    pub(crate) rooms: Rooms,
    /// People's files.
    pub(crate) files: FileAccess,
    /// Has to forget what is erased. `None` without search.
    pub(crate) search: Option<IndexerHandle>,
    /// `None` for commands without a server.
    pub(crate) cluster: Option<ClusterView>,
    /// `None` for commands without a server.
    pub(crate) metrics: Option<Arc<Metrics>>,
}

/// Takes the output of a command.
pub(crate) type OutputSender = mpsc::Sender<OutputLine>;

impl AdminService {
    /// The service without what only a running server has.
    pub(crate) fn new(
        node: &NodeContext,
        clock_check: Arc<ClockCheck>,
        auth: Arc<Auth>,
        rooms: Rooms,
        files: FileAccess,
        search: Option<MessageSearch>,
    ) -> Self {
        let NodeContext { config, store, clock, random, .. } = node.clone();
        let search = search.map(|search| search.indexer);
        Self {
            config,
            store,
            auth,
            clock,
            clock_check,
            random,
            rooms,
            files,
            search,
            cluster: None,
            metrics: None,
        }
    }

    /// Carries out a command; sends its output, and at last whether it succeeded.
    pub(crate) async fn serve(&self, request: AdminRequest, output: OutputSender) {
        let end = match self.carry_out(request, &output).await {
            Ok(()) => OutputLine::Done(true),
            Err(error) => OutputLine::Error(format!("{error:#}")),
        };
        // The client may have disconnected.
        let _ = output.send(end).await;
    }

    async fn carry_out(&self, request: AdminRequest, output: &OutputSender) -> Result<()> {
        match request {
            AdminRequest::CreateUser { name, password } => self.create_user(&name, &password.0, output).await,
            AdminRequest::ResetPassword { user, password } => self.reset_password(&user, &password.0).await,
            AdminRequest::Disable { user } => self.set_disabled(&user, true).await,
            AdminRequest::Enable { user } => self.set_disabled(&user, false).await,
            AdminRequest::Revoke { user } => self.revoke(&user).await,
            AdminRequest::ListUsers { prefix } => self.list_users(&prefix, output).await,
            AdminRequest::CreateInvite { max_uses, days } => self.create_invite(max_uses, days, output).await,
            AdminRequest::ListInvites => self.list_invites(output).await,
            AdminRequest::RevokeInvite { invite } => self.revoke_invite(invite).await,
            AdminRequest::ListRooms => self.list_rooms(output).await,
            AdminRequest::ExportRoom { room } => self.export(room, output).await,
            AdminRequest::SetOwner { room, user } => self.set_owner(room, &user, output).await,
            AdminRequest::SetRetention { room, max_age_days, max_entries, default } => {
                let policy = (!default).then(|| settings::retention(max_age_days, max_entries));
                self.set_retention(room, policy, output).await
            }
            AdminRequest::Retain { room } => self.retain(room, output).await,
            AdminRequest::ConfirmTime { today } => self.confirm_time(&today, output).await,
            AdminRequest::EraseUser { user, yes } => self.erase_user(&user, yes, output).await,
            AdminRequest::CopyStore { .. } | AdminRequest::Backup { .. } | AdminRequest::Restore { .. } => {
                bail!("this command opens the database itself: run it with `rookery admin`")
            }
            AdminRequest::Files { limit } => self.files(limit, output).await,
            AdminRequest::ExpireSessions => self.expire_sessions(output).await,
            AdminRequest::CleanFiles => self.clean_files(output).await,
            AdminRequest::Audit(filter) => self.audit(filter, output).await,
            AdminRequest::Activity { room, filter } => self.activity(room.as_deref(), filter, output).await,
            AdminRequest::Sockets { user } => self.sockets(&user, output).await,
            AdminRequest::Nodes => self.nodes(output).await,
            AdminRequest::Where { room } => self.place(room, output).await,
            AdminRequest::Rooms => self.active_rooms(output).await,
            AdminRequest::Users { user } => self.users(user.as_deref(), output).await,
            AdminRequest::Profile { seconds, draws, .. } => self.profile(seconds, draws, output).await,
            AdminRequest::SupportBundle => self.support_bundle(output).await,
            AdminRequest::Drain { node } => self.drain(node.as_deref(), output).await,
        }
    }

    async fn create_user(&self, name: &str, password: &str, output: &OutputSender) -> Result<()> {
        let name = name.to_ascii_lowercase();
        let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '_' | '.' | '-');
        if !(NAME_CHARS_LEAST..=limits::USER_NAME_CHARS).contains(&name.len()) || !name.chars().all(allowed) {
            bail!(
                "{name:?} is not a valid user name: expected {NAME_CHARS_LEAST} to {} characters of a to z, 0 to 9, _ . and -",
                limits::USER_NAME_CHARS
            );
        }
        let user = UserRecord {
            user: UserId::from_u128(self.random.bits()),
            display_name: name.clone(),
            name,
            full_name: None,
            email: None,
            colour: COLOUR.to_owned(),
            password_hash: self.hash(password).await?,
            disabled: false,
            created_at: self.clock.now(),
            avatar: None,
        };
        if self.store.create_user(&user).await? != NewUser::Created {
            bail!("the name {:?} is in use", user.name);
        }
        self.note("account.created", user.user).await?;
        send_item(output, shown(&user)).await
    }

    async fn reset_password(&self, user: &str, password: &str) -> Result<()> {
        let user = self.find(user).await?;
        let hash = self.hash(password).await?;
        self.store.set_password(user.user, &hash).await?;
        self.sign_out(user.user, CloseCode::SignedOut).await?;
        self.note("account.password_reset", user.user).await
    }

    async fn set_disabled(&self, user: &str, disabled: bool) -> Result<()> {
        let user = self.find(user).await?;
        if disabled {
            self.disable(user.user).await?;
        } else {
            if user.disabled {
                // An earlier release may have disabled the account, and left them.
                self.end_invites_of(user.user).await?;
            }
            self.store.set_disabled(user.user, false).await?;
        }
        self.note(if disabled { "account.disabled" } else { "account.enabled" }, user.user).await
    }

    /// Disables an account, and ends its sign-ins, its invitation links and the tokens of its bots.
    pub(super) async fn disable(&self, user: UserId) -> Result<()> {
        self.store.set_disabled(user, true).await?;
        self.sign_out(user, CloseCode::Disabled).await?;
        self.end_bot_tokens(user).await?;
        self.end_invites_of(user).await
    }

    async fn revoke(&self, user: &str) -> Result<()> {
        let user = self.find(user).await?;
        self.sign_out(user.user, CloseCode::SignedOut).await?;
        self.end_bot_tokens(user.user).await?;
        self.note("session.all_ended", user.user).await
    }

    async fn expire_sessions(&self, output: &OutputSender) -> Result<()> {
        if self.connected().is_some() {
            bail!("stop all servers, and use --offline");
        }
        let count = store::restores::expire_sessions(&*self.store, self.clock.now()).await?;
        self.note("session.all_expired", count).await?;
        send_item(output, json!({ "expired": count })).await
    }

    /// Whoever had the account may have given themselves a token.
    async fn end_bot_tokens(&self, owner: UserId) -> Result<()> {
        for owned in Records::<OwnedBot>::new(&*self.store).list(owner.as_u128()).await? {
            self.sign_out(owned.bot, CloseCode::SignedOut).await?;
        }
        Ok(())
    }

    /// Ends the sign-ins in the database first: otherwise a disconnected client could reconnect before that.
    pub(super) async fn sign_out(&self, user: UserId, code: CloseCode) -> Result<()> {
        self.auth.end_sign_ins(user, None).await?;
        if let Some(users) = self.connected() {
            users.sign_out(user, SignOutScope::AllExcept(None), code);
        }
        self.keys().announce_changes(user).await;
        Ok(())
    }

    pub(super) fn keys(&self) -> KeyService {
        KeyService::new(self.store.clone(), self.rooms.clone(), self.clock.clone())
    }

    async fn list_users(&self, prefix: &str, output: &OutputSender) -> Result<()> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for user in pager.advance(self.store.users_by_prefix(prefix, pager.cursor(), PAGE).await?) {
                send_item(output, shown(&user)).await?;
            }
        }
        Ok(())
    }

    async fn list_rooms(&self, output: &OutputSender) -> Result<()> {
        let mut pager = Pager::default();
        while pager.has_more() {
            let rooms = pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?);
            let ids: Vec<RoomId> = rooms.iter().map(|room| room.room).collect();
            let heads = self.store.heads(&ids).await?;
            for (room, head) in rooms.iter().zip(heads) {
                let line = json!({
                    "room": room.room, "name": room.name, "visibility": room.visibility,
                    "durability": room.durability, "joined": room.joined, "head": head, "deleted": room.deleted,
                });
                send_item(output, line).await?;
            }
        }
        Ok(())
    }

    async fn export(&self, room: RoomId, output: &OutputSender) -> Result<()> {
        let head = self.store.heads(&[room]).await?.first().copied().unwrap_or(0);
        if head == 0 && self.store.room(room).await?.is_none() {
            bail!("there is no room {room}");
        }
        let mut after = 0;
        while after < head {
            let rows = self.store.rows_after(room, after, head, PAGE).await?;
            let Some(last) = rows.last() else { return Ok(()) };
            after = last.seq;
            for row in &rows {
                // As the sender sees it, which includes writer id and counter.
                let line = serde_json::to_value(store::reader::to_entry(row, Some(row.from)))?;
                send_item(output, line).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn find(&self, user: &str) -> Result<UserRecord> {
        let found = match user.parse() {
            Ok(id) => self.store.user(id).await?,
            Err(_) => self.store.user_by_name(user).await?,
        };
        found.with_context(|| format!("there is no user {user:?}: expected a name or an id"))
    }

    async fn hash(&self, password: &str) -> Result<String> {
        if !limits::PASSWORD_BYTES.contains(&password.len()) {
            let (least, most) = (limits::PASSWORD_BYTES.start(), limits::PASSWORD_BYTES.end());
            bail!("the password has {} bytes: expected {least} to {most}", password.len());
        }
        Ok(self.auth.hash_password(password).await?)
    }

    pub(super) async fn note(&self, action: &str, subject: impl ToString) -> Result<()> {
        let act = AuditRecord {
            at: self.clock.now(),
            actor: None,
            action: action.to_owned(),
            subject: subject.to_string(),
            address: None,
            detail: "by the operator".to_owned(),
        };
        self.store
            .record(&act)
            .await
            .context("the command succeeded, but could not be recorded in the activity log")
    }
}

fn shown(user: &UserRecord) -> Value {
    json!({
        "user": user.user, "name": user.name, "display_name": user.display_name, "disabled": user.disabled,
        "created_at": user.created_at,
    })
}

pub(super) async fn send_item(output: &OutputSender, item: Value) -> Result<()> {
    output.send(OutputLine::Item(item)).await.context("the client has disconnected")
}
