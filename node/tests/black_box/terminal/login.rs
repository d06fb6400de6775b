//! `rookery login` and `rookery admin` for accounts whose password is not enough.

use std::{
    fs,
    io::{BufRead, BufReader},
    os::unix::fs::PermissionsExt,
    process::Stdio,
};

use serde_json::{Value, json};

use super::Terminal;
use crate::support::{
    PASSWORD,
    administrators::done,
    sign_in::{TestProvider, add_totp},
    until,
};

#[tokio::test(flavor = "multi_thread")]
async fn a_script_gives_its_code_after_the_password_until_the_operator_resets_the_factor() {
    let terminal = Terminal::start();
    let code = add_totp(&terminal.server.user("ada").await).await;
    let login = ["login", terminal.server.url(), "--name", "ada"];
    let (_, _, error) = terminal.run(&login, &format!("{PASSWORD}\n"));
    assert!(
        error.contains("in the line after the password") && error.contains("needs a second factor"),
        "{error}"
    );
    terminal.done(&login, &format!("{PASSWORD}\r\n{code}\r\n"));
    terminal.done(&["rooms"], "");
    terminal.server.admin(&["reset-second-factor", "ada"], "");
    terminal.done(&login, &format!("{PASSWORD}\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn without_passwords_users_approve_a_code_and_the_operator_can_let_an_administrator_in() {
    let provider = TestProvider::start();
    let mut terminal =
        Terminal::start_with(&[&provider.variables()[..], &[("AUTH__PASSWORDS", "false")]].concat());
    let (opener, opened) = (
        terminal.server.write_file("xdg-open", "#!/bin/sh\necho \"$1\" >\"$0.url\"\n"),
        terminal.server.folder().join("xdg-open.url"),
    );
    fs::set_permissions(&opener, fs::Permissions::from_mode(0o755)).unwrap();
    terminal.server.set_variable("PATH", opener.parent().unwrap().to_str().unwrap());
    let server = &terminal.server;
    let ada = provider.sign_in("ada", server, server).await;
    for (way, method, suffix, result) in
        [("--device-code", "DELETE", "", "denied"), ("--browser", "POST", "/approval", "signed in as ada@")]
    {
        let mut login = server.command(&["login", server.url(), way]).stderr(Stdio::piped()).spawn().unwrap();
        let mut said = BufReader::new(login.stderr.take().unwrap()).lines().map(Result::unwrap);
        let prompt = said.next().unwrap();
        let code = &prompt.split_once("the code ").unwrap().1[..9];
        if way == "--browser" {
            let url = format!("{}/#/device/{code}\n", server.url());
            until("the browser", || fs::read_to_string(&opened).is_ok_and(|found| found == url)).await;
        }
        done(&ada, &format!("{method} /v1/device-codes/{code}{suffix}"), Value::Null).await;
        let output =
            said.collect::<String>() + &String::from_utf8(login.wait_with_output().unwrap().stdout).unwrap();
        assert!(output.contains(result), "{output}");
        assert_eq!(opened.exists(), way == "--browser");
    }
    terminal.done(&["rooms"], "");
    provider.control("down", json!({ "is_down": true })).await;
    assert!(server.admin_error(&["sign-in-link", "ada"], "").contains("appoint"));
    server.admin(&["appoint", "ada"], "");
    let link = server.admin(&["sign-in-link", "ada"], "").remove(0);
    let token = link["url"].as_str().unwrap().split_once("/#/sign-in/").unwrap().1;
    assert_eq!(
        done(&server.rest(), "POST /v1/sessions/token", json!({ "token": token })).await["user"]["name"],
        "ada"
    );
    server.admin(&["unlink", "ada"], "");
    assert_eq!(terminal.run(&["rooms"], "").0, 3);
}
