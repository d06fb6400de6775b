//! The credentials for FCM and the devices that 0.4.0 has stored for a backend still get its users their notifications.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use data_encoding::{BASE64URL_NOPAD, HEXUPPER};
use http::Response;
use ring::signature::{RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents};
use rookery_test_support::https::HttpsServer;
use serde_json::{Value, json};
use store::rules::notifications::devices::device_id;

use super::{
    assert_act, contains,
    integrations::{replace_receiver, text},
    prepare, set_clock_back,
    workday::RELEASE,
};
use crate::support::{
    Server,
    programs::{ask_until_done, backend_token_at},
    until,
};

const TOKEN_PATH: &str = "/token";

/// Gives a stored browser another endpoint, from which its id follows. Returns what has to be replaced in the expected responses.
fn move_browser(server: &Server, endpoints: [String; 2]) -> [[String; 2]; 2] {
    let [old, new] = endpoints.each_ref().map(|endpoint| device_id(endpoint).to_string());
    let db = rusqlite::Connection::open(server.data().join("rookery.db")).unwrap();
    let sql =
        "UPDATE document SET parent = unhex(?2), content = replace(content, ?1, ?2) WHERE parent = unhex(?1)";
    db.execute(sql, [&old, &new]).unwrap();
    db.execute("UPDATE document SET content = replace(content, ?1, ?2)", endpoints.each_ref()).unwrap();
    [endpoints, [old, new]]
}

/// The assertion in a request to the token service is signed by the RSA key with this modulus.
fn assert_signed(form: &str, modulus: &str) {
    let assertion = form.split('&').find_map(|field| field.strip_prefix("assertion=")).unwrap();
    let (signed, signature) = assertion.rsplit_once('.').unwrap();
    let key = RsaPublicKeyComponents { n: HEXUPPER.decode(modulus.as_bytes()).unwrap(), e: vec![1, 0, 1] };
    let signature = BASE64URL_NOPAD.decode(signature.as_bytes()).unwrap();
    key.verify(&RSA_PKCS1_2048_8192_SHA256, signed.as_bytes(), &signature).unwrap();
}

#[tokio::test]
async fn a_message_reaches_the_app_and_the_browser_of_a_backends_user() {
    let bodies = Arc::new(Mutex::new(BTreeMap::new()));
    let log = Arc::clone(&bodies);
    let service = HttpsServer::start(move |request| {
        let body = String::from_utf8_lossy(request.body()).into_owned();
        log.lock().unwrap().insert(request.uri().path().to_owned(), body);
        async { Response::new(json!({ "access_token": "granted", "expires_in": 3_600 }).to_string().into()) }
    })
    .await;
    let url = format!("https://{}", service.address);
    let (mut server, told) = prepare(
        RELEASE,
        &[
            ("OUTBOUND__NETWORKS", "127.0.0.1/32"),
            ("OUTBOUND__CA_FILE", service.ca_file.to_str().unwrap()),
            ("PUSH__FCM_URL", &url),
            ("PUSH__FCM_TOKEN_URL", &format!("{url}{TOKEN_PATH}")),
        ],
    );
    replace_receiver(&server, text(&told["integrations"]["receiver"]), &[]).await;
    let (push, key) = (&told["push"], text(&told["team"]["tokens"]["market"]));
    let endpoints =
        [text(&push["service"]), &url].map(|service| format!("{service}{}", text(&push["browser"])));
    let replacements = move_browser(&server, endpoints);
    let acts = replacements.iter().fold(push["acts"].to_string(), |acts, [old, new]| acts.replace(old, new));
    let now = set_clock_back(&mut server, &told);
    server.run();

    let token = json!({ "token": backend_token_at("market", key, text(&push["sub"]), now / 1_000) });
    let session = ask_until_done(&server, "", "POST /v1/sessions/external", &token).await;
    let caller = |name: &str| {
        server.rest().with_token(if name == "market" { key } else { text(&session["access_token"]) })
    };
    for act in serde_json::from_str::<Vec<Value>>(&acts).unwrap() {
        assert_act(&act, caller).await;
    }
    let send = format!("/v1/projects/{}/messages:send", text(&push["project"]));
    let has_arrived = |path: &str| bodies.lock().unwrap().contains_key(path);
    until("both notifications", || has_arrived(&send) && has_arrived(text(&push["browser"]))).await;
    let bodies = bodies.lock().unwrap();
    assert_signed(&bodies[TOKEN_PATH], text(&push["modulus"]));
    let sent: Value = serde_json::from_str(&bodies[&send]).unwrap();
    assert!(contains(&sent["message"], &json!({ "token": push["token"], "data": push["data"] })), "{sent}");
}
