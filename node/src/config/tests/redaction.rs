//! No error or warning shows a secret.

use super::*;

#[test]
fn a_mistake_near_a_secret_is_named_without_the_secret() {
    for (text, named) in [
        ("[sso.staff]\nclient_secret = my~canary", "line 2"),
        ("[sso.staff]\nclient_secret = \"a\\qcanary\"", "line 2"),
        ("[mail]\npassword = 'a'\npassword = 'canary'", "line 3"),
        ("mail = { password = 'canary', port = }", "line 1"),
        ("mail.pasword = 'canary'", "mail.pasword"),
        ("mail.password = ['canary']", "password"),
        ("mial.password = 'canary'", "mial"),
        ("mail = 'canary'", "is a section"),
        ("admin.token = 'canary'", "token_file"),
        ("sso.staff.secret_in_body = 'my-canary'", "secret_in_body"),
        ("sso.staff.secret_in_body = 'My-canary'", "secret_in_body"),
        ("sso.staff.trust_email = 'Maybe'", "\"Maybe\""),
        ("telemetry.endpoint = 'https://me:canary@otlp.example'", "https://(secret)@otlp.example"),
    ] {
        let error = refusal(text, &[]);
        assert!(error.contains(named) && !error.contains("canary"), "{error}");
    }
}

#[test]
fn no_key_shows_the_credentials_of_a_url() {
    for (key, _) in default_keys() {
        let name = format!("ROOKERY__{}", key.replace('.', "__"));
        for url in ["https://me:\"/@canary@a.example/?token=canary ", "me:canary@a.example"] {
            let shown = match load("", &[(&name, url)]) {
                Ok(config) => format!("{:?} {:?}", config.warnings, config.chosen),
                Err(error) => format!("{error:#}"),
            };
            assert!(!shown.contains("canary"), "{key}: {shown}");
        }
    }
}
