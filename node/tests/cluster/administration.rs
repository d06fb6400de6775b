//! What an administrator does on one server holds on the others, and is in the activity log.

use std::collections::BTreeSet;

use client::Rest;
use protocol::RoomId;
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::{
    nodes::Nodes,
    support::{
        POLL,
        administrators::{ask, done},
        browser::get,
        on,
        programs::{create_bot, create_hook, say},
        within,
    },
};

const NONE: Value = Value::Null;

/// The administrator on the first server, and a member on the second.
struct Team {
    nodes: Nodes,
    boss: Rest,
    ann: Rest,
    /// Ann's room, which the third server owns.
    room: RoomId,
}

impl Team {
    async fn new() -> Self {
        let nodes = Nodes::three().await;
        let (boss, ann) = (nodes.servers[0].administrator("boss").await, nodes.servers[1].user("ann").await);
        loop {
            let room = ann.create_room("ovens").await.unwrap();
            if Nodes::owner(room, 3) == 2 {
                return Self { nodes, boss, ann, room };
            }
        }
    }

    /// Sends a request of the administrator. `ROOM` and `ANN` in its path stand for their ids.
    async fn act(&self, request: &str, body: Value) -> Value {
        let request = request
            .replace("ROOM", &self.room.to_string())
            .replace("ANN", &self.ann.session().user.id.to_string());
        done(&self.boss, &request, body).await
    }

    async fn register(&self, name: &str, url: &Value) -> u16 {
        let mut parts = url.as_str().unwrap().rsplit('/');
        let body = json!({ "name": name, "invite": { "secret": parts.next(), "room": parts.next() } });
        ask(&self.nodes.servers[1].rest(), "POST /v1/accounts", body).await.status
    }

    async fn change_settings(&self) {
        assert_eq!(get(&self.ann, "/v1/me").await["permissions"]["create_rooms"], true);
        self.act(
            "PATCH /v1/admin/settings",
            json!({ "registration": "invited", "room_creators": "administrators" }),
        )
        .await;
        // Only the message from the first server makes the second one read the settings for this.
        within("the new permissions", async {
            while get(&self.ann, "/v1/me").await["permissions"]["create_rooms"] == true {
                sleep(POLL).await;
            }
        })
        .await;
        assert!(self.ann.create_room("another").await.is_err());
        let link = self.act("POST /v1/invites", json!({ "rooms": [self.room] })).await;
        assert_eq!(self.register("bob", &link["url"]).await, 201);
        assert_eq!(self.act("GET /v1/admin/rooms/ROOM", NONE).await["member_count"], 2);
        self.act(&format!("DELETE /v1/admin/invites/{}", link["id"].as_str().unwrap()), NONE).await;
        assert_eq!(self.register("eve", &link["url"]).await, 410);
    }

    async fn moderate(&self) {
        let (room, message) = (self.room, json!({ "kind": "message", "body": { "text": "hello" } }));
        let seq = say(&self.ann, room, &mut Random(1)).await;
        for request in [
            format!("DELETE /v1/reports/ROOM/{seq}"),
            format!("POST /v1/admin/reports/ROOM/{seq}/delete-message"),
        ] {
            done(&self.ann, &format!("POST /v1/rooms/{room}/entries/{seq}/report"), NONE).await;
            self.act(&request, NONE).await;
        }
        assert_eq!(self.ann.log(room).await.unwrap()[seq as usize - 1].body, None);
        for (archived, status) in [(true, 403), (false, 201)] {
            self.act("PUT /v1/admin/rooms/ROOM/archived", json!({ "archived": archived })).await;
            assert_eq!(
                ask(&self.ann, &format!("POST /v1/rooms/{room}/entries"), message.clone()).await.status,
                status
            );
        }
    }

    async fn switch_integrations(&self) {
        let elsewhere = self.nodes.servers[1].rest();
        let bot = elsewhere.clone().with_token(&create_bot(&self.ann, "timer").await.0);
        let hook = create_hook(&self.ann, self.room).await.replace(self.nodes.servers[1].url(), "POST ");
        for (switched_off, status) in [(true, 403), (false, 200)] {
            for item in self.act("GET /v1/admin/integrations", NONE).await["items"].as_array().unwrap() {
                let request = format!("PUT /v1/admin/integrations/{}", item["id"].as_str().unwrap());
                self.act(&request, json!({ "switched_off": switched_off })).await;
            }
            let posted = ask(&elsewhere, &hook, json!({ "text": "hot" })).await;
            assert_eq!([ask(&bot, "GET /v1/me", NONE).await.status, posted.status], [status; 2]);
        }
    }

    async fn change_room(&self) {
        let (boss, path) = (self.boss.session().user.id, format!("/v1/rooms/{}", self.room));
        self.act(&format!("PUT /v1/admin/rooms/ROOM/members/{boss}"), NONE).await;
        assert_eq!(self.act("POST /v1/admin/users/ANN/hand-over", json!({ "to": boss })).await["bots"], 1);
        assert_eq!(get(&self.ann, &path).await["role"], "member");
        self.act("PUT /v1/admin/rooms/ROOM/owner", json!({ "user": self.ann.session().user.id })).await;
        assert_eq!(get(&self.ann, &path).await["role"], "owner");
        self.act("PUT /v1/admin/rooms/ROOM/retention", json!({ "retention": { "max_age_days": 9 } })).await;
        let shown = get(&on(&self.nodes.servers[1], &self.boss), &path.replace("/v1", "/v1/admin")).await;
        assert_eq!(shown["retention"]["max_age_days"], 9);
        self.act("POST /v1/admin/rooms/ROOM/delete", json!({})).await;
        assert_eq!(ask(&self.ann, &format!("GET {path}"), NONE).await.status, 404);
    }

    async fn change_account(&self) {
        let elsewhere = self.nodes.servers[1].rest();
        for (administrator, status) in [(true, 200), (false, 403)] {
            self.act("PUT /v1/admin/users/ANN/role", json!({ "administrator": administrator })).await;
            assert_eq!(ask(&self.ann, "GET /v1/admin/users?q=ann", NONE).await.status, status);
        }
        self.act("PATCH /v1/admin/users/ANN", json!({ "name": "anna" })).await;
        self.act("POST /v1/admin/users/ANN/sign-out", NONE).await;
        assert_eq!(ask(&self.ann, "GET /v1/me", NONE).await.status, 401);
        for (action, status) in [("disable", 403), ("enable", 200)] {
            self.act(&format!("POST /v1/admin/users/ANN/{action}"), NONE).await;
            assert_eq!(ask(&elsewhere, "POST /v1/sessions", json!({ "name": "anna" })).await.status, status);
        }
        self.act("POST /v1/admin/users/ANN/reset-link", json!({})).await;
        self.act("DELETE /v1/admin/users/ANN/reset-link", NONE).await;
        let link = self.act("POST /v1/admin/users/ANN/reset-link", json!({})).await["url"].take();
        let reset = json!({ "token": link.as_str().unwrap().rsplit('/').next(), "new_password": "a brand new password" });
        done(&elsewhere, "PUT /v1/password-reset", reset).await;
        self.act("POST /v1/admin/users/ANN/erase", json!({})).await;
        let boss = on(&self.nodes.servers[1], &self.boss);
        assert_eq!(get(&boss, "/v1/admin/users").await["items"][0]["erased"], true);
        assert_eq!(get(&boss, "/v1/admin/users?q=anna").await["items"], json!([]));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_action_holds_on_another_server_and_is_logged_with_its_author() {
    let mut team = Team::new().await;
    team.change_settings().await;
    team.moderate().await;
    team.switch_integrations().await;
    team.change_room().await;
    team.change_account().await;

    let log =
        get(&on(&team.nodes.servers[2], &team.boss), "/v1/activity?about=boss&limit=100").await["items"]
            .take();
    let own = log.as_array().unwrap().iter().filter(|entry| entry["actor_name"] == "boss");
    let logged: BTreeSet<&str> = own.map(|entry| entry["action"].as_str().unwrap()).collect();
    let expected = "account.created account.disabled account.enabled account.erased account.handed_over account.renamed \
        account.reset_link_created account.reset_link_revoked administrator.appointed administrator.removed hook.renewed integration.switched_off \
        integration.switched_on invite.created invite.revoked member.added message.deleted report.dismissed report.message_deleted room.archived \
        room.deleted room.owner_set room.retention_set room.unarchived session.all_ended settings.changed";
    assert_eq!(logged, expected.split(' ').collect());

    let answers = |health: &Value| {
        health["servers"]
            .as_array()
            .unwrap()
            .iter()
            .map(|server| server["answered"] == true)
            .collect::<Vec<_>>()
    };
    assert_eq!(answers(&team.act("GET /v1/admin/health", NONE).await), [true; 3]);
    team.nodes.servers[2].kill();
    let health = team.act("GET /v1/admin/health", NONE).await;
    let silent =
        health["problems"].as_array().unwrap().iter().find(|problem| problem["code"] == "server_unreachable");
    assert_eq!((answers(&health), &silent.unwrap()["server"]), (vec![true, true, false], &json!("node-2")));
}
