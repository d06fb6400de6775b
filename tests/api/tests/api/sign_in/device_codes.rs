//! A program signs in with a code that its user approves.

use operations::Policy;
use serde_json::{Value, json};

use super::{MINUTE, nth_server, server_of};
use crate::support::rest::{PASSWORD, RestServer, SignedInUser, TestResponse, signed_in};

impl RestServer {
    /// A new device of this user.
    pub(super) async fn approved_by(&self, person: &SignedInUser) -> SignedInUser {
        let (code, path) = self.new_code().await;
        self.post(&format!("{path}/approval")).by(person).send().await.expect(204);
        signed_in(&self.poll(&code).await.expect(200))
    }

    /// The code, and its path for the user.
    async fn new_code(&self) -> (Value, String) {
        let code =
            self.post_json("/v1/device-codes", json!({ "device_label": "Laptop" })).await.expect(201).json();
        let path = format!(
            "/v1/device-codes/{}",
            code["user_code"].as_str().unwrap().to_lowercase().replace('-', "%20")
        );
        (code, path)
    }

    async fn poll(&self, code: &Value) -> TestResponse {
        self.post_json(
            "/v1/sessions/device",
            json!({ "device_code": code["device_code"], "device_label": "Another" }),
        )
        .await
    }
}

#[tokio::test]
async fn a_program_signs_in_once_after_its_user_has_confirmed_and_approved() {
    let server = server_of(Vec::new()).await;
    let (ann, eve) = (server.sign_up("ann").await, server.sign_up("eve").await);
    server.clock.advance(6 * MINUTE);
    let (code, path) = server.new_code().await;
    let approve = async |person, password: Option<&str>| {
        server.post(&format!("{path}/approval")).by(person).json(json!({ "password": password })).send().await
    };
    let shown = server.get(&path).by(&ann).send().await.expect(200).json();
    assert_eq!([&shown["label"], &shown["address"]], ["Laptop", "192.0.2.1"]);
    assert_eq!(approve(&ann, None).await.fields(), ["password"]);
    server.poll(&code).await.expect(202);
    approve(&ann, Some(PASSWORD)).await.expect(204);
    approve(&eve, Some(PASSWORD)).await.refused("not_found");
    let program = signed_in(&server.poll(&code).await.expect(200));
    assert_eq!(
        (program.id, server.store.sign_in(program.device).await.unwrap().unwrap().label),
        (ann.id, "Laptop".to_owned())
    );
    server.poll(&code).await.refused("not_found");
}

#[tokio::test]
async fn a_code_is_useless_after_a_denial_ten_minutes_or_the_sign_out_of_its_approver() {
    let server = server_of(Vec::new()).await;
    let ann = server.sign_up("ann").await;
    let (denied, orphaned, late) =
        (server.new_code().await, server.new_code().await, server.new_code().await);
    server.delete(&denied.1).by(&ann).send().await.expect(204);
    server.post(&format!("{}/approval", orphaned.1)).by(&ann).send().await.expect(204);
    server.delete("/v1/sessions").by(&ann).send().await.expect(204);
    server.poll(&denied.0).await.refused("not_found");
    server.poll(&orphaned.0).await.refused("not_found");
    server.poll(&late.0).await.expect(202);
    server.clock.advance(10 * MINUTE);
    server.poll(&late.0).await.refused("not_found");
}

#[tokio::test]
async fn guesses_of_user_codes_are_limited_on_all_servers_together() {
    let first = server_of(Vec::new()).await;
    let eve = first.sign_up("eve").await;
    let second = nth_server(1, first.store.clone(), Vec::new(), Policy::default()).await;
    let (_, own) = first.new_code().await;
    for server in [&first, &second, &first, &second, &first] {
        server.get(&own).by(&eve).send().await.expect(200);
        server.get("/v1/device-codes/BBBB-BBBB").by(&eve).send().await.refused("not_found");
    }
    second.get(&own).by(&eve).send().await.refused("rate_limited");
}
