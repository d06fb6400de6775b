//! The commands in encrypted rooms.

use std::{fs, thread};

use client::rest::HttpMethod;
use serde_json::{Value, json};

use super::Terminal;
use crate::support::{CANARY, PASSWORD};

#[test]
fn somebody_with_new_keys_reads_what_follows_and_older_messages_after_comparing_numbers() {
    let terminal = Terminal::start();
    let run = |name: &str, command: &[&str], input: &str| {
        terminal.run(&[command, &["--account", name]].concat(), input)
    };
    let done = |name: &str, command: &[&str], input: &str| {
        terminal.done(&[command, &["--account", name]].concat(), input)
    };
    terminal.sign_in("ada");
    terminal.sign_in("bob");
    done("ada", &["send", "@bob", "clear"], "");
    done("bob", &["send", "@ada", "clear, too"], "");
    assert!(done("bob", &["keys", "create"], "yes\n").contains("Your recovery code"));
    assert_eq!(done("bob", &["keys", "create"], ""), "This device has your keys.");

    let (code, question, _) = run("ada", &["encrypt", "@bob"], "no\n");
    assert!(
        code == 1 && ["beta", "link previews", "@bob"].iter().all(|part| question.contains(part)),
        "{question}"
    );
    assert!(!done("ada", &["rooms", "--json"], "").contains("encrypted"));
    done("ada", &["encrypt", "@bob"], "yes\nyes\n");
    thread::scope(|scope| {
        (0..4).for_each(|_| _ = scope.spawn(|| done("bob", &["send", "@ada", CANARY], "")))
    });
    assert_eq!(done("ada", &["history", "@bob"], "").matches(CANARY).count(), 4);
    let file = terminal.server.write_file("plan.txt", CANARY);
    let seq = done("ada", &["send", "@bob", "--file", file.to_str().unwrap()], "");
    let folder = terminal.server.folder().join("saved");
    let saved = done("bob", &["download", "@ada", &seq, "--to", folder.to_str().unwrap()], "");
    assert!(saved.ends_with("plan.txt") && fs::read_to_string(&saved).unwrap() == CANARY, "{saved}");

    assert_eq!(run("bob", &["logout"], "no\n").0, 1, "no other device has his keys");
    terminal.done(&["login", terminal.server.url(), "--name", "bob"], &format!("{PASSWORD}\nyes\n"));
    let (code, history, notice) = run("bob", &["history", "@ada"], "");
    assert_eq!((code, history.lines().count(), notice.lines().count()), (7, 2, 1), "{history}{notice}");
    assert_eq!(run("bob", &["send", "@ada", "locked"], "").0, 7);
    assert!(run("bob", &["keys", "recover"], "abcd\n").2.contains("typing error"));
    done("bob", &["keys", "reset"], "yes\nyes\n");
    assert!(run("bob", &["send", "@ada", "outside"], "").2.contains("a member has to let you in"));

    assert!(done("ada", &["trust", "@bob", "bob"], "yes\n").contains("@bob has new keys"));
    done("ada", &["send", "@bob", "welcome back"], "");
    let history = done("bob", &["history", "@ada"], "");
    assert!(history.ends_with("welcome back") && !history.contains(CANARY), "{history}");
    let digits = |text: String| text.chars().filter(char::is_ascii_digit).collect::<String>();
    let number = digits(done("bob", &["trust", "@ada", "ada"], "yes\n"));
    assert_eq!(
        (digits(done("ada", &["trust", "@bob", "bob"], "yes\nyes\n")), 60),
        (number.clone(), number.len())
    );
    assert_eq!(done("bob", &["history", "@ada"], "").matches(CANARY).count(), 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_outlast_a_restore_also_with_a_newer_recovery_code_than_the_backup() {
    let mut terminal = Terminal::start();
    terminal.sign_in("ada");
    terminal.done(&["encrypt", "notes", "--create"], "yes\nyes\n");
    terminal.done(&["send", "notes", CANARY], "");
    let backup = terminal.server.folder().join("backup.db");
    terminal.server.admin(&["backup", backup.to_str().unwrap()], "");
    terminal.done(&["keys", "reset"], "yes\nyes\n");
    terminal.server.signal("TERM");
    terminal.server.ended().await;
    fs::remove_dir_all(terminal.server.data()).unwrap();
    terminal.server.admin(&["restore", backup.to_str().unwrap()], "");
    terminal.server.run();

    assert_eq!(terminal.run(&["history", "notes"], "").1, "", "nobody is signed in");
    assert!(terminal.run(&["logout"], "no\n").1.contains("`rookery login` would keep them"));
    terminal.done(&["login", terminal.server.url(), "--name", "ada"], &format!("{PASSWORD}\n"));
    assert!(terminal.done(&["history", "notes"], "").contains(CANARY));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_that_may_only_write_finds_out_whether_a_room_is_encrypted() {
    let terminal = Terminal::start();
    terminal.sign_in("ada");
    let ada = terminal.server.rest().sign_in("ada", PASSWORD).await.unwrap();
    let ask = async |method, path: &str, body| ada.fetch::<Value>(method, path, body).await.unwrap();
    let text = |value: Value, field: &str| value[field].as_str().unwrap().to_owned();
    let private = json!({ "name": "notes", "visibility": "private" });
    let room = text(ask(HttpMethod::POST, "/v1/rooms", Some(private)).await, "id");
    let bot = text(ask(HttpMethod::POST, "/v1/bots", Some(json!({ "name": "clerk" }))).await, "id");
    ask(HttpMethod::PUT, &format!("/v1/bots/{bot}/rooms/{room}"), None).await;
    let grant = Some(json!({ "scopes": ["write"] }));
    let token = text(ask(HttpMethod::POST, &format!("/v1/bots/{bot}/tokens"), grant).await, "token");
    let (clerk, id) =
        (terminal.server.rest().sign_in_with_token(&token).await.unwrap(), room.parse().unwrap());
    let send = ["send", &room, "hello", "--server", terminal.server.url(), "--token", &token];

    let head = ada.log(id).await.unwrap().last().unwrap().seq;
    assert!(!clerk.is_encrypted(id).await.unwrap());
    assert_eq!(terminal.done(&send, ""), (head + 1).to_string(), "the question adds no entry");
    terminal.done(&["encrypt", "notes"], "yes\nyes\n");
    assert!(clerk.is_encrypted(id).await.unwrap());
    assert_eq!(terminal.run(&send, "").0, 7);
}
