//! After any sequence of changes, a bot reads and writes nothing that its owner can't.

use std::collections::BTreeSet;

use operations::Principal;
use proptest::{prelude::*, sample::select, test_runner::RngSeed};
use protocol::{RoomId, entry::Visibility};
use serde_json::json;
use store::traits::members::MemberState;

use super::{act, bot_of, id, public_room, read, say};
use crate::support::rest::{RestServer, SignedInUser, server};

#[derive(Debug, Clone, Copy)]
enum Step {
    /// The administrator does this to the owner.
    ToOwner(&'static str),
    /// The administrator does this to the bot.
    ToBot(&'static str),
    ByOwner(&'static str),
    ByBot(&'static str),
    /// The administrator sets this field of the room.
    Room(&'static str, &'static str),
    Block(bool),
    Erase,
}

fn step() -> impl Strategy<Value = Step> {
    let settings = vec![
        ("visibility", "public"),
        ("visibility", "private"),
        ("history", "all"),
        ("history", "since_joined"),
    ];
    prop_oneof![
        12 => select(vec!["invite", "invite", "kick", "ban", "unban", "unban", "mute", "unmute"]).prop_map(Step::ToOwner),
        5 => Just(Step::ToBot("invite")),
        8 => select(vec!["join", "join", "join", "leave"]).prop_map(Step::ByOwner),
        8 => Just(Step::ByBot("join")),
        6 => select(settings).prop_map(|(field, value)| Step::Room(field, value)),
        2 => any::<bool>().prop_map(Step::Block),
        1 => Just(Step::Erase),
    ]
}

async fn readable(server: &RestServer, reader: &SignedInUser, room: RoomId) -> BTreeSet<u64> {
    let page = read(server, reader, room).await.json();
    page["entries"].as_array().into_iter().flatten().map(|entry| entry["seq"].as_u64().unwrap()).collect()
}

async fn check(steps: Vec<Step>) {
    let server = server().await;
    let (ann, owner) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let (room, bot) = (public_room(&server, &ann).await, bot_of(&server, &owner, "parrot").await);
    let direct = async |by| id(&server.put(&format!("/v1/direct/{}", ann.id)).by(by).send().await.json());
    let (direct_of_owner, direct_of_bot) = (direct(&owner).await, direct(&bot).await);
    let writes = async |by, room| say(&server, by, room).await.status == 201;
    let block = format!("/v1/me/blocks/{}", owner.id);
    for step in steps {
        // A step may be refused.
        match step {
            Step::ToOwner(action) => _ = server.moderate(&ann, room, owner.id, action).await,
            Step::ToBot(action) => _ = server.moderate(&ann, room, bot.id, action).await,
            Step::ByOwner(action) => _ = act(&server, &owner, room, action).await,
            Step::ByBot(action) => _ = act(&server, &bot, room, action).await,
            Step::Room(field, value) => server.change_room(&ann, room, json!({ field: value })).await,
            Step::Block(true) => _ = server.put(&block).by(&ann).send().await,
            Step::Block(false) => _ = server.delete(&block).by(&ann).send().await,
            Step::Erase => {
                server.operations.deletion.erase_user(Principal::Operator, owner.id, &()).await.unwrap()
            }
        }
        let of_bot = readable(&server, &bot, room).await;
        assert!(of_bot.is_subset(&readable(&server, &owner, room).await), "after {step:?}");
        if writes(&bot, room).await && !writes(&owner, room).await {
            // Only in a public room that the owner has not joined.
            assert_eq!(
                server.store.room(room).await.unwrap().unwrap().visibility,
                Visibility::Public,
                "after {step:?}"
            );
            let member = server.store.member(room, owner.id).await.unwrap();
            assert!(
                member.is_none_or(|member| !member.is_joined()
                    && member.state != MemberState::Banned
                    && member.muted_until.is_none()),
                "after {step:?}"
            );
        }
        assert_eq!(
            writes(&bot, direct_of_bot).await,
            writes(&owner, direct_of_owner).await,
            "after {step:?}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_bot_reads_and_writes_no_more_than_its_owner(steps in prop::collection::vec(step(), 1..30)) {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(check(steps));
    }
}
