//! The commands for scripts: they sign in, send once, read, and say by their exit code what went wrong.

mod encrypted;
mod login;

use std::{
    fs,
    io::{BufRead, BufReader, Cursor},
    process::Stdio,
};

use client::{
    files::{Download, Upload, body_with},
    rest::HttpMethod,
};
use serde_json::Value;
use tokio::{
    io::{AsyncReadExt, duplex},
    sync::watch,
};

use crate::support::{CANARY, PASSWORD, Server, within};

/// A server, and a folder for its users' accounts.
struct Terminal {
    server: Server,
}

impl Terminal {
    fn start() -> Self {
        Self::start_with(&[])
    }

    fn start_with(variables: &[(&str, &str)]) -> Self {
        let mut server = Server::start(variables);
        let folder = server.folder().join("client");
        server.set_variable("ROOKERY_CLIENT_FOLDER", folder.to_str().unwrap());
        Self { server }
    }

    /// Exit code, standard output and standard error of a command.
    fn run(&self, arguments: &[&str], input: &str) -> (i32, String, String) {
        let output = self.server.output(arguments, input);
        let text = |bytes| String::from_utf8(bytes).unwrap();
        (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
    }

    fn done(&self, arguments: &[&str], input: &str) -> String {
        let (code, out, error) = self.run(arguments, input);
        assert_eq!((code, error.as_str()), (0, ""), "{arguments:?}");
        out.trim_end().to_owned()
    }

    fn sign_in(&self, name: &str) {
        let url = self.server.url();
        let said = self.done(&["login", url, "--name", name, "--register"], &format!("{PASSWORD}\n"));
        assert_eq!(said, format!("signed in as {name}@{}", url.strip_prefix("http://").unwrap()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_sends_messages_and_reads_them() {
    let terminal = Terminal::start();
    terminal.sign_in("ada");
    let bob = terminal.server.user("bob").await;
    let room = bob.create_room("Engine room").await.unwrap();
    let id = room.to_string();
    let ada = terminal.server.rest().sign_in("ada", PASSWORD).await.unwrap();
    ada.join(room).await.unwrap();

    let first = terminal.done(&["send", "engine room", &format!("{CANARY} \u{1b}[31mred")], "");
    let second = terminal.done(&["send", &id, "--reply", &first], "from a\npipe\n");
    assert!(second.parse::<u64>().unwrap() > first.parse::<u64>().unwrap());

    let history = terminal.done(&["history", "#Engine room"], "");
    assert!(history.contains(&format!(" ada: {CANARY} �[31mred\n")), "{history}");
    assert!(history.ends_with("from a\n    pipe"), "{history}");

    let json = terminal.done(&["history", &id, "--json", "--after", &first], "");
    let entry: Value = serde_json::from_str(&json).unwrap();
    assert_eq!((&entry["room"], &entry["from_name"]), (&id.into(), &"ada".into()));
    assert_eq!((&entry["kind"], &entry["body"]["text"]), (&"reply".into(), &"from a\npipe".into()));

    terminal.done(&["send", "@bob", "between us"], "");
    assert!(terminal.done(&["rooms"], "").contains("  bob"));
    terminal.server.assert_quiet(&[bob, ada]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_goes_on_after_a_restart_of_the_server() {
    let mut terminal = Terminal::start();
    terminal.sign_in("ada");
    let ada = terminal.server.rest().sign_in("ada", PASSWORD).await.unwrap();
    let room = ada.create_room("Log").await.unwrap().to_string();
    let mut tail = terminal.server.command(&["tail", "Log", "--after", "0", "--json"]).spawn().unwrap();
    let mut lines = BufReader::new(tail.stdout.take().unwrap()).lines();
    let mut next = move || loop {
        let entry: Value = serde_json::from_str(&lines.next().unwrap().unwrap()).unwrap();
        if entry["kind"] == "message" {
            return entry["body"]["text"].as_str().unwrap().to_owned();
        }
    };
    terminal.done(&["send", &room, "before"], "");
    assert_eq!(next(), "before");
    terminal.server.kill();
    // It is sent as soon as the server is there.
    let sending =
        terminal.server.command(&["send", &room, "meanwhile"]).stdin(Stdio::null()).spawn().unwrap();
    terminal.server.run();
    assert_eq!(next(), "meanwhile");
    assert!(sending.wait_with_output().unwrap().status.success());
    tail.kill().unwrap();
    tail.wait().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_with_the_check_value_of_another_log_is_told_so() {
    let terminal = Terminal::start();
    terminal.sign_in("ada");
    let ada = terminal.server.rest().sign_in("ada", PASSWORD).await.unwrap();
    ada.create_room("Log").await.unwrap();
    let seq = terminal.done(&["send", "Log", "after the snapshot"], "");
    let mut tail = terminal.server.command(&["tail", "Log", "--after", &seq, "--check", "1"]);
    let mut tail = tail.stderr(Stdio::piped()).spawn().unwrap();
    let said = BufReader::new(tail.stderr.take().unwrap());
    let line = within("the report", tokio::task::spawn_blocking(|| said.lines().next())).await;
    tail.kill().unwrap();
    tail.wait().unwrap();
    assert!(line.unwrap().unwrap().unwrap().contains("log was replaced"));
}

#[test]
fn a_command_that_writes_names_the_default_among_several_accounts() {
    let terminal = Terminal::start();
    terminal.sign_in("ada");
    terminal.sign_in("bob");
    let (code, _, notice) = terminal.run(&["send", "@ada", "hello"], "");
    assert!(code == 0 && notice.starts_with("rookery: using the account bob@"), "{notice}");
    assert_eq!(terminal.run(&["invite", "@ada", "nobody"], "").2.matches("using the account").count(), 1);
    terminal.done(&["send", "@ada", "hello", "--account", "bob"], "");
    terminal.done(&["rooms"], "");
}

#[test]
fn the_exit_code_says_what_went_wrong() {
    let mut terminal = Terminal::start();
    let (code, out, error) = terminal.run(&["rooms"], "");
    assert_eq!((code, out.as_str()), (3, ""));
    assert_eq!(error, "rookery: not signed in: run `rookery login URL`\n");
    terminal.sign_in("ada");
    assert_eq!(terminal.run(&["send", "nowhere", "hello"], "").0, 4);
    assert_eq!(terminal.run(&["send", "@nobody", "hello"], "").0, 4);
    assert_eq!(terminal.run(&["send", &"0".repeat(32), "hello"], "").0, 4);
    assert_eq!(terminal.run(&["send"], "").0, 2);
    let wrong = ["login", terminal.server.url(), "--name", "ada"];
    assert_eq!(terminal.run(&wrong, "another password\n").0, 3);
    terminal.server.kill();
    assert_eq!(terminal.run(&["rooms"], "").0, 5);
    assert_eq!(terminal.run(&["send", &"0".repeat(32), "hello", "--timeout", "1"], "").0, 5);
    assert_eq!(terminal.run(&["logout"], "").0, 5, "the sign-in is still valid");
    terminal.server.run();
    terminal.done(&["logout"], "");
    assert_eq!(terminal.run(&["rooms"], "").0, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_sends_a_file_and_saves_it_again() {
    let terminal = Terminal::start();
    terminal.sign_in("ada");
    let ada = terminal.server.rest().sign_in("ada", PASSWORD).await.unwrap();
    let room = ada.create_room("Plans").await.unwrap().to_string();
    let folder = terminal.server.folder().join("files");
    fs::create_dir(&folder).unwrap();
    let (plan, saved) = (folder.join("plan.txt"), folder.join("saved"));
    fs::write(&plan, "Our plan").unwrap();
    let (plan, to) = (plan.to_str().unwrap(), saved.to_str().unwrap());

    let seq = terminal.done(&["send", &room, "Look:", "--file", plan], "");
    let history = terminal.done(&["history", &room], "");
    assert!(history.ends_with(" ada: Look:\n    [plan.txt, 8 B]"), "{history}");
    for name in ["plan.txt", "plan (2).txt"] {
        let path = terminal.done(&["download", &room, &seq, "--to", to], "");
        assert_eq!(path, saved.join(name).to_str().unwrap());
        assert_eq!(fs::read(path).unwrap(), b"Our plan");
    }
    let without = terminal.done(&["send", &room, "nothing"], "");
    assert_eq!(terminal.run(&["download", &room, &without], "").0, 4);
    assert_eq!(terminal.run(&["send", &room, "--file", to], "").0, 1, "a folder is no file");
    let photo = terminal.server.write_file("home.tiff", "II*\0");
    let (code, _, warning) = terminal.run(&["send", &room, "--file", photo.to_str().unwrap()], "");
    assert!(code == 0 && warning.contains("home.tiff may show where it was taken"), "{warning}");
    terminal.server.assert_quiet(&[ada]);
}

#[tokio::test(flavor = "multi_thread")]
async fn files_arrive_whole_although_the_server_is_killed_on_the_way() {
    let mut server = Server::start(&[]);
    let ada = server.user("ada").await;
    let room = ada.create_room("Films").await.unwrap();
    let film: Vec<u8> = (0..5_000_000_u32).map(|at| (at % 251) as u8).collect();
    let (tell, mut sent) = watch::channel(0);
    let mut upload = Upload::new(room, "film.bin", film.len() as u64, Cursor::new(film.clone()))
        .on_progress(move |bytes| _ = tell.send(bytes));
    let rest = ada.clone();
    let uploading = tokio::spawn(async move { upload.finish(&rest).await });
    within("the first part", sent.changed()).await.unwrap();
    server.kill();
    server.run();
    let file = within("the upload", uploading).await.unwrap().unwrap();
    let body =
        serde_json::json!({ "kind": "message", "body": body_with("", std::slice::from_ref(&file)).unwrap() });
    let path = format!("/v1/rooms/{room}/entries");
    let answer = ada.call(HttpMethod::POST, &path, Some(body)).await.unwrap();
    let seq = answer.body["seq"].as_u64().unwrap();

    let (mut writer, mut reader) = duplex(64 * 1024);
    let rest = ada.clone();
    let saving = tokio::spawn(async move {
        let mut download = Download::new(room, seq, file.id);
        download.finish(&rest, &mut writer).await
    });
    let mut saved = vec![0; 1_000_000];
    within("the beginning", reader.read_exact(&mut saved)).await.unwrap();
    server.kill();
    server.run();
    within("the rest", reader.read_to_end(&mut saved)).await.unwrap();
    assert_eq!(saving.await.unwrap().unwrap(), film.len() as u64);
    assert!(saved == film);
}
