//! Nodes whose files hold the same secrets in different encodings are one cluster.

use std::fs;

use client::rest::HttpMethod;

use crate::{
    nodes::Nodes,
    support::{until, windows_text},
    workload::Workload,
};

const SECRET: &str = "0123456789abcdef0123456789abcdef\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_with_the_same_secrets_in_other_encodings_work_together_and_reload_on_sighup() {
    let mut files = [windows_text::utf8(SECRET), windows_text::utf16(SECRET), SECRET.into()].into_iter();
    let own = [("CLUSTER__SECRET_FILE", "secret"), ("AUTH__SEAL_SECRET_FILE", "secret")];
    let nodes = Nodes::three_adjusted(&own, |server| {
        fs::write(server.folder().join("secret"), files.next().unwrap()).unwrap();
    })
    .await;
    let token = nodes.servers[0].user("visitor").await.session().access_token.clone();
    let mut workload = Workload::start(&nodes).await;
    for (place, server) in nodes.servers.iter().enumerate() {
        let answer = server.rest().with_token(&token).call(HttpMethod::GET, "/v1/rooms", None).await;
        assert_eq!(answer.unwrap().status, 200);
        server.signal("HUP");
        until("the reload", || !nodes.logged(place, &["reloaded the TLS certificate", "links"]).is_empty())
            .await;
    }
    for _ in 0..6 {
        workload.send_everywhere().await;
    }
    workload.finish(&nodes).await;
    for place in 0..3 {
        assert_eq!(nodes.logged(place, &["\"ERROR\""]), [""; 0]);
    }
}
