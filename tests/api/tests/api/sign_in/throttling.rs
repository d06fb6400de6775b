//! Sign-ins from an office in which many passwords were mistyped.

use futures_util::future::join_all;

use crate::support::rest::server;

#[tokio::test]
async fn simultaneous_successes_neither_wait_for_each_other_nor_prolong_the_delay() {
    let server = server().await;
    let names = ["ann", "bob", "cleo", "dan"];
    for name in names {
        server.sign_up(name).await;
    }
    let mut typos = 0;
    while server.try_password(&format!("typo{typos}"), None).await.status == 401 {
        typos += 1;
        assert!(typos <= 31);
    }
    server.try_password("ann", None).await.refused("rate_limited");
    server.clock.advance(1_000);
    for _ in 0..2 {
        join_all(names.map(|name| server.sign_in(name))).await;
    }
    let guesses = join_all(["one", "two", "three"].map(|name| server.try_password(name, None))).await;
    let mut statuses: Vec<u16> = guesses.iter().map(|guess| guess.status.as_u16()).collect();
    statuses.sort_unstable();
    assert_eq!(statuses, [401, 429, 429], "simultaneous failures still count");
}
