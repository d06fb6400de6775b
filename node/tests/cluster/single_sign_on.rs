//! A sign-in at a provider may begin and end on different servers, and the provider signs its users out on all of them.

use std::collections::BTreeMap;

use protocol::{CloseCode, Encoding};
use serde_json::json;

use crate::{
    nodes::Nodes,
    support::{browser::get, end, on, sign_in::TestProvider, socket},
};

#[tokio::test(flavor = "multi_thread")]
async fn a_logout_and_a_disabled_user_close_connections_on_any_server() {
    let provider = TestProvider::start();
    let (variables, mut public_url) =
        ([&provider.variables()[..], &[("AUTH__PROVIDER_CHECK_S", "2")]].concat(), None);
    let nodes = Nodes::three_adjusted(&variables, |server| server.share_public_url(&mut public_url)).await;
    let [first, second, third] = &nodes.servers[..] else { panic!("three servers") };
    for (name, action, body) in
        [("ann", "end-session", json!({ "browser": "ann" })), ("bob", "disable", json!({ "sub": "bob" }))]
    {
        let user = provider.sign_in(name, first, second).await;
        let (mut connection, _) = socket(&on(third, &user), Encoding::Json, BTreeMap::new()).await;
        provider.control(action, body).await;
        assert_eq!(end(&mut connection).await.0, Some(CloseCode::SignedOut.code()), "{action}");
        let state = get(&first.rest(), &format!("/v1/sessions/{}/state", user.session().device)).await;
        assert_eq!(state["state"], "expired", "{action}");
    }
}
