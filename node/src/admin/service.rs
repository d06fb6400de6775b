//! Translates admin commands into [`operations`], and their results into lines of JSON.

use std::{ops::Deref, sync::Arc};

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use operations::{Operations, Principal::Operator, Progress, audit::Action, file_service::FileAccess};
use protocol::{Millis, RoomId};
use serde::Serialize;
use serde_json::{Value, json};
use store::{
    rules::removal::retention::RetentionPolicy,
    traits::{
        accounts::{AccountKind, SERVER_INVITES, UserRecord},
        paging::Pager,
    },
};
use tokio::sync::mpsc;

use super::request::{AdminRequest, OutputLine};
use crate::{
    backups::Backups, clock_check::ClockCheck, cluster_view::ClusterView, context::NodeContext,
    finalisation::finalise_offline, metrics::Metrics, settings,
};

/// Output lines queued for the client. When the queue is full, reading from the database waits.
pub(crate) const OUTPUT_QUEUE: usize = 64;
/// Items read from the database at once.
pub(super) const PAGE: usize = 200;

/// Runs admin commands. Cheap to clone.
#[derive(Clone)]
pub(crate) struct AdminService {
    pub(crate) node: NodeContext,
    pub(crate) operations: Arc<Operations>,
    pub(crate) clock_check: Arc<ClockCheck>,
    pub(crate) backups: Arc<Backups>,
    /// People's files.
    pub(crate) files: FileAccess,
    /// `None` for commands without a server.
    pub(crate) cluster: Option<ClusterView>,
    /// `None` for commands without a server.
    pub(crate) metrics: Option<Arc<Metrics>>,
}

impl Deref for AdminService {
    type Target = Operations;

    fn deref(&self) -> &Operations {
        &self.operations
    }
}

/// Takes the output of a command.
pub(crate) type OutputSender = mpsc::Sender<OutputLine>;

impl AdminService {
    /// The service without what only a running server has.
    pub(crate) fn new(
        node: &NodeContext,
        clock_check: Arc<ClockCheck>,
        operations: Arc<Operations>,
        files: FileAccess,
    ) -> Self {
        let backups = Backups::new(node);
        Self { node: node.clone(), operations, clock_check, backups, files, cluster: None, metrics: None }
    }

    /// Carries out a command; sends its output, and at last whether it succeeded.
    pub(crate) async fn serve(&self, request: AdminRequest, output: OutputSender) {
        let end = match Box::pin(self.carry_out(request, &output)).await {
            Ok(()) => OutputLine::Done(true),
            Err(error) => OutputLine::Error(format!("{error:#}")),
        };
        // The client may have disconnected.
        let _ = output.send(end).await;
    }

    async fn carry_out(&self, request: AdminRequest, output: &OutputSender) -> Result<()> {
        match request {
            AdminRequest::SetupLink => send_link(output, self.accounts.create_setup_link().await?).await,
            AdminRequest::Appoint { user } => {
                Ok(self.administrators.appoint(Operator, self.find(&user).await?.user).await?)
            }
            AdminRequest::RemoveAdministrator { user } => {
                Ok(self.administrators.remove_administrator(Operator, self.find(&user).await?.user).await?)
            }
            AdminRequest::ListAdministrators => self.list_administrators(output).await,
            AdminRequest::ResetLink { user } => {
                send_link(
                    output,
                    self.accounts.create_reset_link(Operator, self.find(&user).await?.user).await?,
                )
                .await
            }
            AdminRequest::SignInLink { user } => {
                send_link(output, self.sign_in.create_sign_in_link(self.find(&user).await?.user).await?).await
            }
            AdminRequest::ResetSecondFactor { user } => {
                Ok(self.sign_in.reset_second_factor(Operator, self.find(&user).await?.user).await?)
            }
            AdminRequest::Unlink { user } => {
                Ok(self.sign_in.unlink(Operator, self.find(&user).await?.user).await?)
            }
            AdminRequest::Rename { user, name, display_name } => {
                let (user, name, display_name) =
                    (self.find(&user).await?.user, name.as_deref(), display_name.as_deref());
                send_item(
                    output,
                    shown(&self.administration.rename_account(Operator, user, name, display_name).await?),
                )
                .await
            }
            AdminRequest::HandOver(arguments) => self.hand_over_to(arguments, output).await,
            AdminRequest::TransferRoom { room, user } => {
                Ok(self.room_management.transfer_room(Operator, room, self.find(&user).await?.user).await?)
            }
            AdminRequest::AddMember { room, user } => {
                Ok(self.room_management.add_member(Operator, room, self.find(&user).await?.user).await?)
            }
            AdminRequest::ArchiveRoom { room, undo } => {
                Ok(self.room_management.set_archived(Operator, room, !undo).await?)
            }
            AdminRequest::DeleteRoom { room, yes: false } => {
                bail!("this permanently deletes room {room}: confirm with --yes")
            }
            AdminRequest::DeleteRoom { room, yes: true } => {
                Ok(self.deletion.delete_any_room(Operator, room).await?)
            }
            AdminRequest::PurgeRooms { yes: false, .. } => {
                bail!("afterwards, export-room can't print the messages: confirm with --yes")
            }
            AdminRequest::PurgeRooms { room, yes: true } => {
                send_item(output, json!({ "purged": self.deletion.purge_rooms(Operator, room).await? })).await
            }
            AdminRequest::CreateUser { name, password } => {
                let mut line = shown(&self.accounts.create_account(Operator, &name, &password.0).await?);
                if !self.policy.passwords {
                    line["warning"] =
                        "passwords are off: `rookery admin sign-in-link` lets this user in".into();
                }
                send_item(output, line).await
            }
            AdminRequest::ResetPassword { user, password } => Ok(self
                .administration
                .set_password(Operator, self.find(&user).await?.user, &password.0)
                .await?),
            AdminRequest::Disable { user } => self.disable_user(&user, output).await,
            AdminRequest::Suspend { user } => {
                Ok(self.account_states.suspend_account(Operator, self.find(&user).await?.user).await?)
            }
            AdminRequest::Enable { user } => self.enable_user(&user, output).await,
            AdminRequest::Revoke { user } => {
                Ok(self.administration.revoke_account(Operator, self.find(&user).await?.user).await?)
            }
            AdminRequest::ListUsers { prefix } => self.list_users(&prefix, output).await,
            AdminRequest::CreateInvite { max_uses, days, rooms, guest } => {
                self.create_invite(max_uses, days, rooms, guest, output).await
            }
            AdminRequest::ListInvites => self.list_invites(output).await,
            AdminRequest::RevokeInvite { invite } => {
                Ok(self.accounts.revoke_any_invite(Operator, SERVER_INVITES, invite).await?)
            }
            AdminRequest::MakeGuest { user, undo } => {
                Ok(self.accounts.set_guest(Operator, self.find(&user).await?.user, !undo).await?)
            }
            AdminRequest::CreateKey { backend, display_name, scopes, replaces } => {
                self.print_new_key(&backend, display_name, scopes, replaces.as_deref(), output).await
            }
            AdminRequest::ListKeys => self.list_keys(output).await,
            AdminRequest::RevokeKey { backend, key } => self.revoke_named_key(&backend, &key, output).await,
            AdminRequest::DeleteHooks { backend } => {
                Ok(self.backends.delete_backend_hooks(Operator, &backend).await?)
            }
            AdminRequest::AddStaff { backend, user } => {
                Ok(self.backends.add_staff(Operator, &backend, self.find(&user).await?.user).await?)
            }
            AdminRequest::RemoveStaff { backend, user } => {
                Ok(self.backends.remove_staff(Operator, &backend, self.find(&user).await?.user).await?)
            }
            AdminRequest::ListRooms => self.list_rooms(output).await,
            AdminRequest::ExportRoom { room } => self.export(room, output).await,
            AdminRequest::SetOwner { room, user } => self.set_owner(room, &user, output).await,
            AdminRequest::SetRetention { room, max_age_days, max_entries, default } => {
                let policy = (!default).then(|| settings::retention(max_age_days, max_entries));
                self.change_retention(room, policy, output).await
            }
            AdminRequest::Retain { room } => {
                Ok(self.deletion.apply_retention(Operator, room, &Printed(output)).await?)
            }
            AdminRequest::ConfirmTime { today } => self.confirm_time(&today, output).await,
            AdminRequest::EraseUser { user, yes } => self.erase(&user, yes, output).await,
            AdminRequest::CopyStore { .. }
            | AdminRequest::Backup(_)
            | AdminRequest::ListBackups { .. }
            | AdminRequest::Restore(_) => {
                bail!("this command opens the database itself: run it with `rookery admin`")
            }
            AdminRequest::DismissProblem { problem } => self.backups.set_problem(problem, false).await,
            AdminRequest::BackUpNow => self.back_up_now(output).await,
            AdminRequest::Import(arguments) => self.import_archive(arguments, output).await,
            AdminRequest::ClaimLinks { users, mail: false } => self.claim_links(&users, output).await,
            AdminRequest::ClaimLinks { users, mail: true } => self.mail_links(&users, output).await,
            AdminRequest::Export(arguments) => self.export_archive(arguments, output).await,
            AdminRequest::Files { limit } => self.files(limit, output).await,
            AdminRequest::ExpireSessions { .. } | AdminRequest::DiscardKeys { .. } => {
                bail!("stop all servers, and use --offline")
            }
            AdminRequest::CleanFiles => self.clean_files(output).await,
            AdminRequest::Audit(filter) => self.audit(filter, output).await,
            AdminRequest::Activity { room, filter } => self.activity(room.as_deref(), filter, output).await,
            AdminRequest::Sockets { user } => self.sockets(&user, output).await,
            AdminRequest::Nodes => self.nodes(output).await,
            AdminRequest::FinaliseUpdate if self.cluster.is_none() => {
                finalise_offline(&self.node, self).await
            }
            AdminRequest::FinaliseUpdate => {
                self.change_update(self.cluster()?.finalisation.finalise(), output).await
            }
            AdminRequest::HoldUpdate { undo } => {
                self.change_update(self.cluster()?.finalisation.hold(!undo), output).await
            }
            AdminRequest::ConfirmStopped { node } => {
                self.change_update(self.cluster()?.finalisation.confirm_stopped(&node), output).await
            }
            AdminRequest::Where { room } => self.place(room, output).await,
            AdminRequest::Rooms => self.active_rooms(output).await,
            AdminRequest::Users { user } => self.users(user.as_deref(), output).await,
            AdminRequest::Profile { seconds, .. } => self.profile(seconds, output).await,
            AdminRequest::SupportBundle => self.support_bundle(output).await,
            AdminRequest::Drain { node } => self.drain(node.as_deref(), output).await,
        }
    }

    async fn list_administrators(&self, output: &OutputSender) -> Result<()> {
        for summary in
            self.administration.summarise_accounts(self.administrators.all(Operator).await?).await?
        {
            let mut line = shown(&summary.account);
            line["role"] = json!(summary.role);
            send_item(output, line).await?;
        }
        Ok(())
    }

    async fn set_owner(&self, room: RoomId, user: &str, output: &OutputSender) -> Result<()> {
        let user = self.find(user).await?;
        self.room_management.set_room_owner(Operator, room, user.user).await?;
        send_item(output, json!({ "room": room, "owner": user.user, "name": user.name })).await
    }

    async fn change_retention(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
        output: &OutputSender,
    ) -> Result<()> {
        self.deletion.set_retention(Operator, room, policy).await?;
        let chosen = policy.map(|RetentionPolicy { max_age_days, max_entries }| {
            json!({ "max_age_days": max_age_days, "max_entries": max_entries })
        });
        send_item(output, json!({ "room": room, "retention": chosen })).await
    }

    async fn confirm_time(&self, today: &str, output: &OutputSender) -> Result<()> {
        self.clock_check.confirm(today).await?;
        self.audit.try_record(Operator.action(Action::TimeConfirmed, today)).await?;
        send_item(output, json!({ "confirmed": self.clock.now() })).await
    }

    async fn erase(&self, user: &str, is_confirmed: bool, output: &OutputSender) -> Result<()> {
        let user = self.find(user).await?.user;
        if !is_confirmed {
            bail!("this permanently erases everything that {user} has written: confirm with --yes");
        }
        Ok(self.deletion.erase_user(Operator, user, &Printed(output)).await?)
    }

    async fn list_users(&self, prefix: &str, output: &OutputSender) -> Result<()> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for user in pager.advance(self.inspection.accounts(prefix, pager.cursor()).await?) {
                if user.may_be_invited() {
                    send_item(output, shown(&user)).await?;
                }
            }
        }
        Ok(())
    }

    async fn list_rooms(&self, output: &OutputSender) -> Result<()> {
        let mut pager = Pager::default();
        while pager.has_more() {
            let rooms = pager.advance(self.inspection.rooms(pager.cursor()).await?);
            let ids: Vec<RoomId> = rooms.iter().map(|room| room.room).collect();
            let heads = self.inspection.heads(&ids).await?;
            for (room, head) in rooms.iter().zip(heads) {
                let line = json!({
                    "room": room.room, "name": room.name, "visibility": room.visibility,
                    "durability": room.durability, "joined": room.joined, "head": head, "deleted": room.deleted,
                    "archived": room.archived,
                });
                send_item(output, line).await?;
            }
        }
        Ok(())
    }

    async fn export(&self, room: RoomId, output: &OutputSender) -> Result<()> {
        let mut seqs = self.inspection.begin_export(room).await?;
        while !seqs.is_empty() {
            let entries = self.inspection.entries(room, &seqs).await?;
            let Some(last) = entries.last() else { break };
            seqs = last.seq + 1..=*seqs.end();
            for entry in &entries {
                send_item(output, json!(entry)).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn find(&self, user: &str) -> Result<UserRecord> {
        let found = self.inspection.find_account(user).await?;
        found.with_context(|| format!("there is no user {user:?}: expected a name or an id"))
    }
}

/// Sends the reports of a long operation as lines of output.
struct Printed<'a>(&'a OutputSender);

#[async_trait]
impl<T: Serialize + Send + 'static> Progress<T> for Printed<'_> {
    async fn report(&self, report: T) {
        // The operation goes on if the client has disconnected.
        _ = send_item(self.0, json!(report)).await;
    }
}

fn shown(user: &UserRecord) -> Value {
    let is_guest = user.kind == AccountKind::Guest;
    json!({
        "user": user.user, "name": user.shown_name(), "display_name": user.display_name, "disabled": user.is_closed(),
        "created_at": user.created_at, "guest": is_guest, "second_factor_or_provider": user.protected,
        "kind": user.kind, "state": user.state,
    })
}

async fn send_link(output: &OutputSender, (url, expires_at): (String, Millis)) -> Result<()> {
    send_item(output, json!({ "url": url, "expires_at": expires_at })).await
}

pub(super) async fn send_item(output: &OutputSender, item: Value) -> Result<()> {
    output.send(OutputLine::Item(item)).await.context("the client has disconnected")
}
