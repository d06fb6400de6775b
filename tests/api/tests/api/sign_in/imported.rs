//! Every way in, against every kind and state of imported account. None creates a second account.

use std::collections::HashMap;

use archive::ArchiveInput;
use operations::{Principal::Operator, archives::import::ImportOptions, file_service::FileAccess};
use rookery_gateway_rest::RestSettings;
use serde_json::{Value, json};
use store::traits::accounts::UserRecord;
use tokio::sync::watch;

use super::{provider::TestProvider, server_of};
use crate::{
    rest_mail::{secret, secret_of},
    support::{
        administrators::{column, invite_in},
        eventually_async,
        rest::{PASSWORD, RestServer, SignedInUser, TestResponse, lenient, server, server_with},
    },
};

#[derive(Debug, Clone, Copy, PartialEq)]
enum State {
    Unclaimed,
    /// With a link that the operator has passed on, so that the address is not confirmed.
    Claimed,
    ClaimedByMail,
    DeactivatedInSource,
    DisabledHere,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Way {
    Provider,
    /// With `claim_imported`.
    TrustedProvider,
    /// The same, with an address that the provider has not verified.
    UnverifiedAddress,
    /// The provider has no address, but the same user name.
    ProviderWithoutAddress,
    Registration,
    RegistrationByName,
    /// It was mailed before the import.
    EarlierInvitation,
    Invitation,
    InvitationList,
    GuestInvitationList,
    ForgottenPassword,
}

const STATES: [State; 5] =
    [State::Unclaimed, State::Claimed, State::ClaimedByMail, State::DeactivatedInSource, State::DisabledHere];
const WAYS: [Way; 11] = [
    Way::Provider,
    Way::TrustedProvider,
    Way::UnverifiedAddress,
    Way::ProviderWithoutAddress,
    Way::Registration,
    Way::RegistrationByName,
    Way::EarlierInvitation,
    Way::Invitation,
    Way::InvitationList,
    Way::GuestInvitationList,
    Way::ForgottenPassword,
];

/// `own account`, or a part of what the user is told.
fn expected(way: Way, state: State, kind: &str) -> &'static str {
    use State::{Claimed, ClaimedByMail, Unclaimed};
    match (way, state) {
        (Way::TrustedProvider | Way::InvitationList, Unclaimed) => "own account",
        (Way::GuestInvitationList, Unclaimed) if kind == "guest" => "own account",
        (Way::InvitationList | Way::GuestInvitationList, _) => "has_account",
        (Way::ForgottenPassword, Unclaimed) => "ask an administrator to send you a new one",
        (Way::ForgottenPassword, ClaimedByMail) => "/#/reset-password/",
        (Way::ForgottenPassword, _) => "no mail",
        (_, Unclaimed) => "claim_account",
        (Way::RegistrationByName, _) => "already taken",
        (Way::Registration | Way::EarlierInvitation | Way::Invitation, Claimed | ClaimedByMail) => {
            "can sign in to"
        }
        (_, Claimed | ClaimedByMail) => "link_account",
        (Way::Registration | Way::EarlierInvitation | Way::Invitation, _) => "an administrator can enable",
        _ => "disabled",
    }
}

async fn import(server: &RestServer, users: impl Iterator<Item = Value>) {
    let (folder, header) =
        (tempfile::tempdir().unwrap(), json!({ "type": "archive", "version": 1, "source": "test" }));
    let path = folder.path().join("rookery.jsonl");
    std::fs::write(
        &path,
        String::from_iter([header].into_iter().chain(users).map(|line| line.to_string() + "\n")),
    )
    .unwrap();
    let options = ImportOptions {
        input: ArchiveInput::Path(path),
        scratch: folder.path().to_owned(),
        is_dry_run: false,
        source: None,
        mapping: Vec::new(),
        is_private: false,
        fetcher: None,
        plan: None,
        allows_more_readers: false,
        writes_plan: false,
        opened: Vec::new(),
        included: Vec::new(),
    };
    server
        .operations
        .archives
        .import(options, &FileAccess::off(), watch::channel(Default::default()).0)
        .await
        .unwrap();
}

fn user(name: &str, kind: &str, disabled: bool) -> Value {
    json!({ "type": "user", "id": name, "name": name, "email": format!("{name}@Example.org"), "kind": kind, "disabled": disabled })
}

async fn account(server: &RestServer, name: &str) -> UserRecord {
    server.store.user_by_name(name).await.unwrap().unwrap()
}

async fn claim(server: &RestServer, token: &str) -> TestResponse {
    server.put("/v1/account-claim").json(json!({ "token": token, "new_password": PASSWORD })).send().await
}

async fn printed_link(server: &RestServer, name: &str) -> String {
    let (url, _) = server.operations.accounts.create_claim_link(&account(server, name).await).await.unwrap();
    url.rsplit('/').next().unwrap().to_owned()
}

struct Office {
    server: RestServer,
    boss: SignedInUser,
    room: Value,
    providers: [TestProvider; 2],
    earlier: HashMap<String, Value>,
}

impl Office {
    async fn reach(&self, state: State, name: &str) {
        let (server, id) = (&self.server, account(&self.server, name).await.user);
        match state {
            State::Unclaimed | State::DeactivatedInSource => {}
            State::Claimed => _ = claim(server, &printed_link(server, name).await).await.expect(204),
            State::ClaimedByMail => {
                server.administer(&self.boss, "POST claim-mails", json!({ "users": [id] })).await.expect(200);
                claim(server, &secret_of(&server.mails().await[0], "claim")).await.expect(204);
            }
            State::DisabledHere => {
                server.operations.administration.disable_account(Operator, id).await.unwrap()
            }
        }
    }

    async fn go(&self, way: Way, name: &str) -> String {
        let (server, email) = (&self.server, format!("{name}@example.org"));
        let register = |mut request: Value| {
            request["password"] = PASSWORD.into();
            server.post_json("/v1/accounts", request)
        };
        let response = match way {
            Way::Provider | Way::TrustedProvider | Way::UnverifiedAddress | Way::ProviderWithoutAddress => {
                let provider = &self.providers[usize::from(way != Way::Provider)];
                let claims = match way {
                    Way::ProviderWithoutAddress => json!({ "preferred_username": name, "email": null }),
                    _ => {
                        json!({ "preferred_username": "other", "email": email, "email_verified": way != Way::UnverifiedAddress })
                    }
                };
                provider.account(name, claims).await;
                provider.try_sign_in(server, name).await
            }
            Way::Registration => register(json!({ "name": "other", "email": email })).await,
            Way::RegistrationByName => register(json!({ "name": name })).await,
            Way::EarlierInvitation => {
                register(json!({ "name": "other", "invite": self.earlier[name] })).await
            }
            Way::Invitation => {
                server.post("/v1/invites").by(&self.boss).json(json!({ "email": email })).send().await
            }
            Way::InvitationList | Way::GuestInvitationList => {
                let list = json!({ "recipients": email, "guest": way == Way::GuestInvitationList, "rooms": [self.room] });
                let outcome = server.administer(&self.boss, "POST invite-lists", list).await;
                let Some(mail) = server.mails().await.pop() else { return outcome.text };
                claim(server, &secret_of(&mail, "claim")).await.expect(204);
                server.post_json("/v1/sessions", json!({ "name": email, "password": PASSWORD })).await
            }
            Way::ForgottenPassword => {
                server.clock.advance(60_000);
                server.post_json("/v1/password-reset", json!({ "name": email })).await.expect(204);
                return server.mails().await.pop().map_or("no mail".to_owned(), |mail| mail.text);
            }
        };
        if response.json()["user"]["name"] == name { "own account".to_owned() } else { response.text }
    }
}

#[tokio::test]
async fn each_way_in_leads_to_the_imported_account_or_says_how_to_get_there() {
    let providers = [TestProvider::start("staff").await, TestProvider::start("trusted").await];
    let server =
        server_of(vec![providers[0].plain(), providers[1].with(|settings| settings.claim_imported = true)])
            .await;
    let (boss, room) = (server.administrator("boss").await, json!(server.ann_and_room().await.1));
    let mut office = Office { server, boss, room, providers, earlier: HashMap::new() };
    let cases = WAYS.iter().flat_map(|way| {
        STATES.iter().flat_map(move |state| ["member", "guest"].map(|kind| (*way, *state, kind)))
    });
    let cases = Vec::from_iter(cases.enumerate().map(|(number, case)| (format!("user{number}"), case)));
    for (name, _) in cases.iter().filter(|(_, (way, ..))| *way == Way::EarlierInvitation) {
        let request = office
            .server
            .post("/v1/invites")
            .by(&office.boss)
            .json(json!({ "email": format!("{name}@example.org") }));
        office.earlier.insert(name.clone(), invite_in(&request.send().await.expect(201).json()["url"]));
    }
    let server = &office.server;
    server.mails().await;
    import(
        server,
        cases.iter().map(|(name, (_, state, kind))| user(name, kind, *state == State::DeactivatedInSource)),
    )
    .await;

    let count = async || {
        server
            .store
            .all_users(None, 1_000)
            .await
            .unwrap()
            .items
            .iter()
            .filter(|one| one.kind.is_person())
            .count()
    };
    let before = count().await;
    for (name, case @ (way, state, kind)) in &cases {
        office.reach(*state, name).await;
        let result = office.go(*way, name).await;
        assert!(result.contains(expected(*way, *state, kind)), "{case:?}: {result}");
        assert_eq!(count().await, before, "{case:?}");
        assert_eq!(account(server, name).await.kind.is_restricted(), *kind == "guest", "{case:?}");
    }
}

#[tokio::test]
async fn a_link_offers_the_provider_beside_a_password_but_not_to_another_imported_user() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    import(
        &server,
        [
            user("fern", "member", false),
            user("moss", "member", true),
            json!({ "type": "user", "id": 1, "name": "jo" }),
        ]
        .into_iter(),
    )
    .await;
    let link = json!({ "token": printed_link(&server, "fern").await });
    let claim_as = async |name: &str| {
        let preview = server.post_json("/v1/account-claim", link.clone()).await.expect(200).json();
        assert_eq!(preview["link_token"], Value::Null);
        provider.account(name, json!({ "email": format!("{name}@example.org") })).await;
        let mut request = provider.visit_in(name, &server, name, json!({ "reauthenticate": true })).await;
        request["link_token"] = preview["optional_link_token"].clone();
        server.post_json("/v1/sessions/sso", request).await
    };
    assert!(claim_as("moss").await.refused("forbidden").text.contains("for somebody else"));
    assert_eq!(claim_as("staff-7").await.expect(200).json()["user"]["name"], "fern");
    // The import has named the account jo-2.
    provider.account("jo", json!({ "preferred_username": "jo" })).await;
    provider.try_sign_in(&server, "jo").await.refused("taken");
    server.post_json("/v1/account-claim", link).await.expect(404);
}

#[tokio::test]
async fn administrators_see_who_is_missing_and_mail_each_link_once() {
    let (auth, rest) = lenient();
    let server =
        server_with(auth, RestSettings { per_stranger: RestSettings::default().per_stranger, ..rest }).await;
    let boss = server.administrator("boss").await;
    let people = (0..200).map(|number| user(&format!("user{number:03}"), "member", false));
    import(
        &server,
        people.chain([json!({ "type": "user", "id": 1, "name": "abe" }), user("gone", "member", true)]),
    )
    .await;
    let page = server.admin_get(&boss, "unclaimed-accounts?limit=2").await;
    assert_eq!(column(&page["items"], "/user/name"), ["abe", "user000"]);
    assert_eq!(
        [&page["total"], &page["not_mailed"], &page["next"]],
        [&json!(201), &json!(200), &json!("user000")]
    );

    let send = async || {
        column(
            &server.administer(&boss, "POST claim-mails", json!({})).await.expect(200).json()["items"],
            "/outcome",
        )
    };
    assert_eq!(send().await[..2], ["no_address", "mailed"]);
    let mails = server.mails().await;
    assert_eq!((mails.len(), send().await), (200, vec!["no_address".to_owned()]));
    // From one IP address, and within the default limits.
    for mail in &mails {
        server.post_json("/v1/account-claim", json!({ "token": secret_of(mail, "claim") })).await.expect(200);
    }

    let mut statuses = Vec::new();
    for guess in 0..100 {
        statuses.push(claim(&server, &format!("guess{guess}")).await.status);
    }
    assert!(statuses[0] == 404 && statuses[99] == 429, "invalid links count for the address: {statuses:?}");
    server.clock.advance(60_000);

    // A corrected address ends the link that has gone to the wrong one.
    let (wrong, mut corrected) =
        (mails.iter().find(|mail| mail.to.starts_with("user000")).unwrap(), user("user000", "member", false));
    corrected["email"] = "right@example.org".into();
    import(&server, [corrected].into_iter()).await;
    claim(&server, &secret_of(wrong, "claim")).await.expect(404);
    send().await;
    claim(&server, &secret(&server, "right@example.org", "claim").await).await.expect(204);
    assert_eq!(server.admin_get(&boss, "unclaimed-accounts").await["total"], 200);
}

#[tokio::test]
async fn the_addresses_of_earlier_imports_are_listed_after_the_update_and_erased_with_their_users() {
    let server = server().await;
    import(&server, [user("fern", "member", false)].into_iter()).await;
    let listed = async || {
        let mut all = server.store.all_documents(None, 0).await.unwrap().items;
        all.retain(|document| document.key.kind == "imported_address");
        all
    };
    server.store.delete_document(listed().await[0].key).await.unwrap();
    server.run_jobs();
    eventually_async("the address is listed", async || !listed().await.is_empty()).await;
    let request = json!({ "name": "other", "password": PASSWORD, "email": "fern@example.org" });
    assert_eq!(
        server.post_json("/v1/accounts", request).await.refused("taken").json()["next_step"],
        "claim_account"
    );
    server.operations.deletion.erase_user(Operator, account(&server, "fern").await.user, &()).await.unwrap();
    assert_eq!(listed().await, []);
}
