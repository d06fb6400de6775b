//! The sections of identity providers.

use super::*;

const STAFF: &str =
    "[sso.staff]\nissuer = \"https://id.example\"\nclient_id = \"chat\"\nclient_secret = \"canary\"\n";

#[test]
fn three_lines_make_a_provider_and_the_environment_can_add_another() {
    let variables = [
        ("ROOKERY__SSO__MY_DEX__ISSUER", "http://localhost:5556/dex"),
        ("ROOKERY__SSO__MY_DEX__CLIENT_ID", "007"),
        ("ROOKERY__SSO__MY_DEX__CLIENT_SECRET", "canary"),
        ("ROOKERY__SSO__MY_DEX__GROUPS", "Staff, Guests"),
    ];
    let config = load(STAFF, &variables).unwrap();
    let providers = config
        .sso
        .providers()
        .map(|(name, one)| format!("{name} {} {} {:?}", one.client_id, one.groups_claim, one.groups));
    assert_eq!(
        providers.collect::<Vec<_>>(),
        [r#"my_dex 007 groups ["Staff", "Guests"]"#, "staff chat groups []"]
    );
    assert!(config.warnings.is_empty() && !format!("{config:?}").contains("canary"), "{config:?}");
}

#[test]
fn a_provider_without_issuer_or_secret_gets_a_warning() {
    for (missing, part) in [("https://id.example", "no effect"), ("canary", "public client")] {
        names_all(&load(&STAFF.replace(missing, ""), &[]).unwrap().warnings.concat(), &["sso.staff", part]);
    }
}

#[test]
fn mistakes_in_a_provider_are_named() {
    for (text, parts) in [
        (format!("{STAFF}domain = []"), ["sso.staff.domain", "domains"]),
        (format!("{STAFF}domains = [\"@example.com\"]"), ["sso.staff.domains", "@example.com"]),
        (format!("{STAFF}rooms = [\"staff=general\"]"), ["sso.staff.rooms", "GROUP=ROOM_ID"]),
        (STAFF.replace("https", "http"), ["sso.staff.issuer", "this machine only"]),
        (
            STAFF.replace(".example", ".example/.well-known/openid-configuration"),
            ["sso.staff.issuer", "without"],
        ),
        (STAFF.replace("chat", ""), ["sso.staff.client_id", "empty"]),
        (STAFF.replace("sso.staff", "sso"), ["unknown key", "[sso.NAME]"]),
        (STAFF.replace("sso.staff", "sso.my-idp"), ["sso.my-idp", "a to z"]),
        (STAFF.to_owned() + &STAFF.replace("staff", "again"), ["sso.staff.issuer", "sso.again"]),
        ("[auth]\npasswords = false".to_owned(), ["auth.passwords", "nobody could sign in"]),
    ] {
        names_all(&refusal(&text, &[]), &parts);
    }
}
