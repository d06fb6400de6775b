//! Takes access away.

use serde_json::{Value, from_value, json};

use super::{
    ADMINISTRATOR,
    attempts::Attempt,
    case::{Case, id, send, set_group, sign_in},
    completeness::{leads_to_kind, leads_to_state},
    table::{Holding, Loss},
};
use crate::{accounts::SHOP, installation::text};

impl Case<'_> {
    pub(super) async fn lose_access(&self) {
        let Self { site, name, user, colleague, room, .. } = self;
        let (member, customer) = (format!("/members/{}", id(user)), format!("/v1/backend/users/{name}"));
        match self.loss {
            Loss::Nothing | Loss::NothingAtProvider | Loss::NothingAtBackend => {}
            Loss::GracePeriodOver => {
                site.provider.control("disable", json!({ "sub": name })).await;
                self.await_suspension().await;
            }
            Loss::NoLongerAdmitted => {
                set_group(site, name, "alumni").await;
                self.await_suspension().await;
            }
            Loss::Suspended => {
                self.administer("POST /suspend", Value::Null).await;
                assert_eq!(site.admin(&format!("list-users {name}")).unwrap()["state"], "suspended");
            }
            Loss::SuspendedAndBack => {
                self.administer("POST /suspend", Value::Null).await;
                self.post(json!({ "text": "Meanwhile" })).await;
                sign_in(site, self.loss.origin(), name).await;
            }
            Loss::StaffRemoved => _ = site.admin(&format!("remove-staff shop {name}")),
            Loss::SignedOutBySelf => _ = send(user, "DELETE /v1/sessions", Value::Null).await,
            Loss::SignedOutByAdmin => _ = self.administer("POST /sign-out", Value::Null).await,
            Loss::PasswordReset => {
                let links = [Holding::ReceivedResetLink, Holding::MailedResetLink];
                let Some(Attempt::PasswordReset { token, .. }) =
                    links.iter().find_map(|link| self.attempts.get(link))
                else {
                    unreachable!()
                };
                let body = json!({ "token": token, "new_password": "another long password" });
                send(&site.server.rest(), "PUT /v1/password-reset", body).await;
            }
            Loss::ServerRoleRemoved => self.remove_server_role().await,
            Loss::MadeGuest => self.make_guest().await,
            Loss::GuestAndBack => {
                self.make_guest().await;
                self.administer("DELETE /guest", Value::Null).await;
            }
            Loss::Disabled => _ = self.administer("POST /disable", Value::Null).await,
            Loss::DisabledAndBack => self.disable_and_return().await,
            Loss::Erased => _ = self.administer("POST /erase", json!({})).await,
            Loss::HandedOver => _ = self.administer("POST /hand-over", json!({ "to": id(colleague) })).await,
            Loss::SecretsKept => {
                self.administer("POST /hand-over", json!({ "to": id(colleague), "replace_secrets": false }))
                    .await;
            }
            Loss::RoomRoleRemoved => {
                _ = self.in_room(colleague, &format!("PUT {member}/role"), json!({ "role": "member" })).await
            }
            Loss::Left => _ = self.in_room(user, "POST /leave", Value::Null).await,
            Loss::Kicked => _ = self.in_room(colleague, &format!("POST {member}/kick"), Value::Null).await,
            Loss::Banned => _ = self.in_room(colleague, &format!("POST {member}/ban"), json!({})).await,
            Loss::RemovedByAdmin => {
                _ = site.ask(ADMINISTRATOR, &format!("DELETE /v1/admin/rooms/{room}{member}")).await
            }
            Loss::RoomDeleted => _ = send(colleague, &format!("DELETE /v1/rooms/{room}"), Value::Null).await,
            Loss::RemovedByBackend => {
                _ = site.ask(SHOP, &format!("DELETE /v1/backend/rooms/{name}/members/{name}")).await
            }
            Loss::DisabledByBackend => {
                _ = site.send(SHOP, &format!("PUT {customer}"), json!({ "disabled": true })).await
            }
            Loss::ErasedByBackend => _ = site.ask(SHOP, &format!("DELETE {customer}")).await,
        }
    }

    /// Checks the kind and the state that administrators see.
    pub(super) async fn check_account(&self) {
        let mut details =
            self.site.ask(ADMINISTRATOR, &format!("GET /v1/admin/users/{}", id(&self.user))).await;
        let kind = from_value(details["kind"].take()).unwrap();
        let state = from_value(details["state"].take()).unwrap();
        if !leads_to_kind(self.loss, kind) || !leads_to_state(self.loss, state) {
            self.site.violations.add(format!("after {:?}, the account is {kind:?} and {state:?}", self.loss));
        }
    }

    async fn remove_server_role(&self) {
        self.administer("PUT /role", json!({ "administrator": false })).await;
    }

    async fn make_guest(&self) {
        self.remove_server_role().await;
        self.administer("PUT /guest", Value::Null).await;
    }

    async fn disable_and_return(&self) {
        self.administer("POST /disable", Value::Null).await;
        self.administer("POST /enable", Value::Null).await;
        let user = sign_in(self.site, self.loss.origin(), &self.name).await;
        let hooks = self.in_room(&user, "GET /outgoing-hooks", Value::Null).await;
        for hook in hooks["items"].as_array().unwrap().iter().filter(|hook| hook["state"] != "active") {
            self.in_room(&user, &format!("POST /outgoing-hooks/{}/resume", text(&hook["id"])), Value::Null)
                .await;
        }
    }

    /// The activity log shows a suspension when it is complete.
    async fn await_suspension(&self) {
        let check = async || {
            let log = self.site.ask(ADMINISTRATOR, "GET /v1/activity?action=account.suspended").await;
            let is_missing = !log.to_string().contains(&id(&self.user));
            Vec::from_iter(is_missing.then(|| format!("{:?} does not suspend the user", self.loss)))
        };
        self.site.violations.eventually(check).await;
    }
}
