//! Commands about the cluster: its nodes, where rooms and users are placed, updates, and draining this node.

use anyhow::{Context, Result, bail};
use cluster::NodeName;
use operations::{Principal::Operator, audit::Action};
use protocol::RoomId;
use serde_json::{Value, json};

use super::service::{AdminService, OutputSender, PAGE, send_item};
use crate::cluster_view::ClusterView;

impl AdminService {
    pub(super) async fn nodes(&self, output: &OutputSender) -> Result<()> {
        let cluster = self.cluster()?;
        let update = json!(cluster.finalisation.status().await);
        for mut node in cluster.snapshot().nodes() {
            node["update"] = update.clone();
            send_item(output, node).await?;
        }
        Ok(())
    }

    /// Waits for a `change` to the update, and shows the state after it.
    pub(super) async fn change_update(
        &self,
        change: impl Future<Output = Result<()>>,
        output: &OutputSender,
    ) -> Result<()> {
        change.await?;
        send_item(output, json!(self.cluster()?.finalisation.status().await)).await
    }

    pub(super) async fn place(&self, room: RoomId, output: &OutputSender) -> Result<()> {
        let cluster = self.cluster()?;
        self.directory.rooms(&[room]).await?.first().with_context(|| format!("there is no room {room}"))?;
        let home = cluster.home(room.as_u128());
        let line = json!({
            "room": room, "node": home.node, "here": home.is_here, "active_here": cluster.rooms.is_active(room),
        });
        send_item(output, line).await
    }

    /// Lists the rooms that are active on this server.
    pub(super) async fn active_rooms(&self, output: &OutputSender) -> Result<()> {
        let rooms = self.cluster()?.rooms.all_active();
        for page in rooms.chunks(PAGE) {
            let ids: Vec<RoomId> = page.iter().map(|(room, _)| *room).collect();
            let heads = self.inspection.heads(&ids).await?;
            for ((room, epoch), head) in page.iter().zip(heads) {
                send_item(output, json!({ "room": room, "head": head, "epoch": epoch })).await?;
            }
        }
        Ok(())
    }

    /// The number of users on each node; or, for one user, the node that manages the connections.
    pub(super) async fn users(&self, user: Option<&str>, output: &OutputSender) -> Result<()> {
        let cluster = self.cluster()?;
        let Some(user) = user else { return self.count_users(cluster, output).await };
        let user = self.find(user).await?;
        let home = cluster.home(user.user.as_u128());
        let line = json!({
            "user": user.user, "name": user.shown_name(), "node": home.node, "here": home.is_here,
        });
        send_item(output, line).await
    }

    async fn count_users(&self, cluster: &ClusterView, output: &OutputSender) -> Result<()> {
        for node in cluster.snapshot().nodes() {
            let told = ["node", "this", "sessions", "users"];
            let line: Value = told.iter().map(|key| ((*key).to_owned(), node[key].clone())).collect();
            send_item(output, line).await?;
        }
        Ok(())
    }

    /// Starts draining: the server stops as after SIGTERM, and hands its rooms over first.
    pub(super) async fn drain(&self, node: Option<&str>, output: &OutputSender) -> Result<()> {
        let cluster = self.cluster()?;
        let snapshot = cluster.snapshot();
        if let Some(node) = node {
            only_me(node, snapshot.me())?;
        }
        let name = snapshot.me().map(NodeName::to_string);
        self.audit
            .try_record(Operator.action(
                Action::NodeDrained,
                name.as_deref().unwrap_or("this server, which belongs to no cluster"),
            ))
            .await?;
        send_item(output, json!({ "node": name, "state": "draining" })).await?;
        cluster.stop.cancel();
        Ok(())
    }

    /// Fails for commands without a server.
    pub(super) fn cluster(&self) -> Result<&ClusterView> {
        self.cluster.as_ref().context("this command needs a running server: run it without --offline")
    }
}

/// Refuses the name of another node: each node is drained by itself.
fn only_me(asked: &str, me: Option<&NodeName>) -> Result<()> {
    match me {
        None => bail!("this server belongs to no cluster and has no name: run `drain` without a name"),
        Some(me) if asked == me.id() || asked == me.to_string() => Ok(()),
        Some(me) => bail!("this server is {me}, not {asked}: run the command with the --config of {asked}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_drains_itself_only() {
        let me = NodeName::new("a", 7).unwrap();
        for asked in ["a", "a.7"] {
            only_me(asked, Some(&me)).unwrap();
        }
        for asked in ["b", "a.6", ""] {
            assert!(only_me(asked, Some(&me)).unwrap_err().to_string().contains("a.7, not"), "{asked}");
        }
        assert!(only_me("a", None).unwrap_err().to_string().contains("no cluster"));
    }
}
