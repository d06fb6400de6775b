//! Shows the sockets of one user, on all servers of the cluster.

use std::{collections::HashMap, sync::Arc, time::Duration};

use actors::Users;
use anyhow::{Context, Result, anyhow, bail};
use cluster::NodeName;
use futures_util::{FutureExt, future::join_all};
use gateway::session::reports::{ClosedSocket, SocketError, SocketReport, SocketReports, UserSockets};
use operations::inspection::names::Names;
use protocol::{CloseCode, RoomId, Seq, UserId};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::service::{AdminService, OutputSender, send_item};
use crate::{cluster_view::ClusterView, times::readable_time};

/// How long the database may take to add names and positions. Without them the rest is still shown: a slow database may be
/// the reason for the question.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// The answer of one server, with its name if it has one.
type Answer = (Option<String>, Result<UserSockets>);

/// Lets other servers ask this one.
pub(crate) fn answer_other_servers(users: &Users, reports: &Arc<SocketReports>) {
    let reports = Arc::clone(reports);
    users.set_socket_reporter(Box::new(move |users, user| {
        let reports = Arc::clone(&reports);
        async move { serde_json::to_vec(&reports.of(&users, user).await).ok() }.boxed()
    }));
}

impl AdminService {
    /// Sends a line for each open socket, then for each that has closed lately, and last which servers have answered.
    pub(super) async fn sockets(&self, user: &str, output: &OutputSender) -> Result<()> {
        let cluster = self.cluster()?;
        // An id needs no database.
        let user = match user.parse() {
            Ok(id) => id,
            Err(_) => self.find(user).await?.user,
        };
        let (mut answers, mut not_asked) = (Vec::new(), Vec::new());
        for (node, answer) in ask_all(cluster, user).await {
            match answer {
                Ok(sockets) => answers.push((node, sockets)),
                Err(error) => not_asked.push(json!({ "node": node, "reason": format!("{error:#}") })),
            }
        }
        if cluster.cluster.as_ref().is_some_and(|cluster| cluster.view().isolated) {
            let reason = "this server is cut off from most others, and may not know all of them";
            not_asked.push(json!({ "node": null, "reason": reason }));
        }
        let all = || answers.iter().map(|(_, sockets)| sockets);
        let lookups = timeout(LOOKUP_TIMEOUT, self.look_up(user, all().collect())).await;
        let lookups = match lookups {
            Ok(Ok(lookups)) if lookups.names.user(user).is_none() => bail!("there is no user {user}"),
            Ok(Ok(lookups)) => lookups,
            Ok(Err(_)) | Err(_) => Lookups::default(),
        };
        for (node, sockets) in &answers {
            for socket in &sockets.open {
                send_item(output, lookups.open(node.as_deref(), socket)).await?;
            }
        }
        for (node, sockets) in &answers {
            for socket in &sockets.closed {
                send_item(output, lookups.closed(node.as_deref(), socket)).await?;
            }
        }
        let summary = json!({
            "user": user, "name": lookups.names.user(user),
            "open": all().map(|sockets| sockets.open.len() + sockets.unreported).sum::<usize>(),
            "not_shown": all().map(|sockets| sockets.unreported).sum::<usize>(),
            "asked": answers.iter().filter_map(|(node, _)| node.as_deref()).collect::<Vec<_>>(),
            "not_asked": not_asked,
        });
        send_item(output, summary).await
    }

    async fn look_up(&self, user: UserId, all: Vec<&UserSockets>) -> Result<Lookups> {
        let (mut behind, mut rooms) = (Vec::new(), Vec::new());
        for sockets in all {
            for socket in &sockets.open {
                behind.extend(socket.rooms_behind.iter().map(|(room, _)| *room));
                rooms.extend(socket.errors.iter().filter_map(|error| error.room));
            }
            for socket in &sockets.closed {
                rooms.extend(socket.errors.iter().filter_map(|error| error.room));
            }
        }
        behind.sort_unstable();
        behind.dedup();
        rooms.extend(&behind);
        let names = self.inspection.names([user].into(), rooms.into_iter().collect()).await?;
        let heads = self.inspection.heads(&behind).await?;
        Ok(Lookups { names, heads: behind.into_iter().zip(heads).collect() })
    }
}

/// Asks this server and all others at once.
async fn ask_all(view: &ClusterView, user: UserId) -> Vec<Answer> {
    let members = view.cluster.as_ref().map(cluster::Cluster::view);
    let me = members.as_ref().map(|members| members.me.clone());
    let mut others: Vec<NodeName> = Vec::new();
    if let Some(members) = &members {
        others.extend(
            members.members.iter().map(|member| member.name.clone()).filter(|name| *name != members.me),
        );
    }
    let mut asking = Vec::new();
    for node in &others {
        asking.push(ask_other(&view.users, node, user));
    }
    let (own, mut answers) = tokio::join!(view.socket_reports.of(&view.users, user), join_all(asking));
    answers.push((me.map(|me| me.id().to_owned()), Ok(own)));
    for node in members.iter().flat_map(|members| &members.lost) {
        answers.push((Some(node.id().to_owned()), Err(anyhow!("it sends no more heartbeats"))));
    }
    answers.sort_by(|one, other| one.0.cmp(&other.0));
    answers
}

async fn ask_other(users: &Users, node: &NodeName, user: UserId) -> Answer {
    let report = users.socket_report_of(node.peer(), user).await.map_err(anyhow::Error::from);
    let sockets =
        report.and_then(|report| serde_json::from_slice(&report).context("its answer can't be read"));
    (Some(node.id().to_owned()), sockets)
}

/// What the database adds to the reports.
#[derive(Default)]
struct Lookups {
    names: Names,
    heads: HashMap<RoomId, Seq>,
}

impl Lookups {
    fn open(&self, node: Option<&str>, socket: &SocketReport) -> Value {
        let behind = socket.rooms_behind.iter().map(|(room, at)| {
            let entries = self.heads.get(room).map(|head| head.saturating_sub(*at));
            json!({ "room": room, "room_name": self.names.room(*room), "entries": entries })
        });
        json!({
            "state": "open", "node": node, "session": socket.session, "device": socket.device,
            "connected": readable_time(socket.connected_at),
            "round_trip_ms": socket.round_trip_us.map(|us| us as f64 / 1_000.0),
            "ping_unanswered_ms": socket.ping_unanswered_ms, "outbox_bytes": socket.outbox_bytes,
            "unanswered_sends": socket.unanswered_sends, "oldest_send_ms": socket.oldest_send_ms,
            "open_rooms": socket.open_rooms, "rooms_behind": behind.collect::<Vec<_>>(),
            "errors": self.errors(&socket.errors),
        })
    }

    fn closed(&self, node: Option<&str>, socket: &ClosedSocket) -> Value {
        let reason = match socket.close_code {
            Some(code) => CloseCode::from_code(code).map(CloseCode::reason),
            None => Some("the client left, or the connection broke"),
        };
        json!({
            "state": "closed", "node": node, "session": socket.session, "device": socket.device,
            "connected": readable_time(socket.connected_at), "closed": readable_time(socket.closed_at),
            "close_code": socket.close_code, "reason": reason, "errors": self.errors(&socket.errors),
        })
    }

    fn errors(&self, errors: &[SocketError]) -> Vec<Value> {
        let shown = |&SocketError { at, code, room, times }: &SocketError| {
            let room_name = room.and_then(|room| self.names.room(room));
            json!({ "time": readable_time(at), "code": code, "room": room, "room_name": room_name, "times": times })
        };
        errors.iter().rev().map(shown).collect()
    }
}
