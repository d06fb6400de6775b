//! Members by name, and pages with counts.

use actors::rooms::{NewEntry, RoomCommand};
use futures_util::future::join_all;
use operations::Principal;
use protocol::{Body, Kind, RoomId, Seq, UserId, WriterId};
use serde_json::{Value, json};
use store::traits::accounts::UserRecord;
use telemetry::TraceContext;

use crate::{
    rest_current::{get, post},
    support::rest::{RestServer, SignedInUser, server},
};

/// Accounts like this user's, called `user1000`, `user1001`, … in the order of their ids.
async fn crowd(server: &RestServer, like: &SignedInUser, size: u128) -> Vec<UserId> {
    let like = server.store.user(like.id).await.unwrap().unwrap();
    let mut users = Vec::new();
    for n in 1_000..1_000 + size {
        let (user, name) = (UserId::from_u128(n), format!("user{n}"));
        server
            .store
            .create_user(&UserRecord { user, display_name: name.clone(), name, ..like.clone() })
            .await
            .unwrap();
        users.push(user);
    }
    users
}

/// These users join, and react to the message if there is one.
async fn arrive(server: &RestServer, room: RoomId, users: &[UserId], target: Option<Seq>) {
    let one = |&user: &UserId| async move {
        server.actors.rooms.command(room, user, RoomCommand::Join { invite: None }).await.unwrap();
        if target.is_some() {
            let (writer, body) =
                (WriterId::from_bytes(user.to_bytes()), Body::new(&json!({ "emoji": "👍" })).unwrap());
            let entry = NewEntry {
                user,
                writer,
                n: 1,
                kind: Kind::Reaction,
                target,
                body,
                trace: TraceContext::default(),
                seen: Default::default(),
            };
            server.actors.rooms.post(room, entry).await.unwrap();
        }
    };
    for some in users.chunks(50) {
        join_all(some.iter().map(one)).await;
    }
}

fn each(list: &Value, pointer: &str) -> Vec<Value> {
    list.as_array().into_iter().flatten().filter_map(|item| item.pointer(pointer).cloned()).collect()
}

#[tokio::test]
async fn with_counts_2000_joins_and_reactions_at_most_double_the_first_page() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let users = crowd(&server, &ann, 2_000).await;
    let mut bytes = Vec::new();
    // A small room; all after one message; some after each message.
    for (size, at_once) in [(3, 3), (2_000, 2_000), (2_000, 34)] {
        let room = server
            .create_room(&ann, json!({ "name": format!("By {at_once}"), "visibility": "public" }))
            .await;
        server.join(&bob, room).await;
        let (mut groups, mut messages) = (users[..size].chunks(at_once), Vec::new());
        for n in 0..60 {
            messages.push(
                server
                    .send_message(&ann, room, &format!("The office on floor {n} is closed on Friday"))
                    .await,
            );
            arrive(&server, room, groups.next().unwrap_or_default(), messages.last().copied()).await;
        }
        post(&server, &bob, room, ("reaction", messages[0]), json!({ "emoji": "👍" })).await;
        let path = format!("/v1/rooms/{room}/timeline");
        let page = get(&server, &bob, &format!("{path}?limit=100&events=true&counts=true")).await;
        let sum = |list: &str, pointer| {
            each(&page[list], pointer).iter().filter_map(Value::as_u64).sum::<u64>() as usize
        };
        assert_eq!(page["older"], Value::Null);
        assert_eq!(sum("items", "/reactions/0/count"), size + 1);
        assert_eq!(sum("runs", "/joined") + each(&page["items"], "/body/change").len(), size + 2);
        assert!(each(&each(&page["items"], "/reactions/0/users")[0], "/user").contains(&json!(bob.id)));
        bytes.push(page.to_string().len());
        for (query, listed) in [("", at_once + 1), ("&reactors=2", 3)] {
            let page = get(&server, &bob, &format!("{path}?after=0&limit=1{query}")).await;
            assert_eq!(each(&page["items"][0]["reactions"][0]["users"], "/user").len(), listed);
        }
    }
    eprintln!("bytes of the pages: {bytes:?}");
    assert!(bytes.iter().all(|large| *large <= 2 * bytes[0]), "{bytes:?}");
}

#[tokio::test]
async fn a_search_of_members_is_bounded_and_shows_a_guest_nothing_of_other_accounts() {
    let server = server().await;
    let (ann, guest) = (server.sign_up("ann").await, server.sign_up("gus").await);
    let room = server.create_room(&ann, json!({ "name": "All", "visibility": "public" })).await;
    arrive(&server, room, &crowd(&server, &ann, 1_300).await[250..], None).await;
    server.join(&guest, room).await;
    server.operations.accounts.set_guest(Principal::Operator, guest.id, true).await.unwrap();
    let guest = server.sign_in("gus").await;
    let path = format!("/v1/rooms/{room}/members");
    let find = async |user: &SignedInUser, query: &str| {
        let page = get(&server, user, &format!("{path}?limit=1&{query}")).await;
        json!([each(&page["items"], "/user/name"), page["next"]])
    };
    assert_eq!(find(&ann, "q=user2299").await, json!([["user2299"], null]));
    assert_eq!(find(&ann, "q=user").await, json!([[], "@user1199"]));
    assert_eq!(find(&ann, "q=user&cursor=@user1199").await[0], json!(["user1250"]));
    let after = UserId::from_u128(2_249);
    for query in ["q=user10", "q=nobody", "q=user2299"] {
        assert_eq!(find(&guest, query).await, json!([[], after]));
    }
    assert_eq!(find(&guest, &format!("q=user2299&cursor={after}")).await, json!([["user2299"], null]));
    assert_eq!(find(&guest, "names=user1000,User2299.,nobody,ann").await, json!([["user2299", "ann"], null]));
    for (query, status) in [
        ("q=user&cursor=@user", 400),
        ("q=a&names=ann", 400),
        (&format!("names={}", ["ann"; 51].join(",")), 400),
        ("names=ann&state=banned", 403),
    ] {
        server.get(&format!("{path}?{query}")).by(&guest).send().await.expect(status);
    }
}

#[tokio::test]
async fn a_unique_display_name_stands_for_the_user_of_a_backend() {
    let server = server().await;
    let shop = server.backend("shop").await;
    for (id, name) in [(1, "Zoë O'Neil"), (2, "Sam"), (3, "Sam"), (4, "Zoe Outside")] {
        shop.done(&format!("PUT users/{id}"), json!({ "name": name })).await;
    }
    let path = format!("/v1/rooms/{}/members", shop.room("order", &["1", "2", "3"]).await);
    let (sam, outsider) = (shop.sign_in("2").await, shop.sign_in("4").await);
    for query in ["names=zoe.oneil.,sam,zoe.outside", "q=zoe"] {
        let path = format!("{path}?{query}");
        assert_eq!(each(&get(&server, &sam, &path).await["items"], "/user/display_name"), ["Zoë O'Neil"]);
        server.get(&path).by(&outsider).send().await.expect(404);
    }
}
