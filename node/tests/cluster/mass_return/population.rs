//! Writes accounts, sign-ins and rooms with the store's own methods. No server takes part, and no password is hashed.

use std::{
    future::ready,
    sync::Arc,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use actors::{Clock, SecureRandom};
use futures_util::{StreamExt, stream};
use operations::credentials::{AuthSettings, CredentialService};
use protocol::{
    Body, Kind, Millis, UserId, WriterId,
    entry::{Durability, HistoryAccess, Visibility},
};
use rookery_test_cassandra::shared;
use serde_json::json;
use store::{
    Accounts,
    drivers::scylla::{ScyllaOptions, ScyllaStore},
    rules::owner::{self, AppendBatch, AppendResult},
    traits::{
        accounts::{AccountKind, AccountState, NewUser, UserRecord},
        log::Row,
        members::{DerivedUpdates, RoomRecord},
        updates::{Conversion, Updates},
    },
};

use super::layout::{Room, user};
use crate::support::{CANARY, PATIENCE, POLL, within};

/// Requests at the same time, which share the syncs of the database's commit log.
const AT_ONCE: usize = 64;
/// Access tokens outlast the test, so that nobody needs a refresh token.
const TOKEN_MS: Millis = 24 * 60 * 60 * 1_000;
/// Has written all messages, and is none of the people.
const AUTHOR: UserId = UserId::from_u128(1);
/// The speed of the database is measured with at least so many reads.
const LEAST_READS: usize = 500;

/// The clocks and the randomness of this machine.
struct Machine(Instant);

impl Clock for Machine {
    fn now(&self) -> Millis {
        now()
    }

    fn uptime(&self) -> Duration {
        self.0.elapsed()
    }
}

impl SecureRandom for Machine {
    fn bits(&self) -> u128 {
        random()
    }
}

#[expect(clippy::disallowed_methods, reason = "servers check tokens by their wall clock")]
fn now() -> Millis {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as Millis
}

fn random() -> u128 {
    u128::from(getrandom::u64().unwrap()) << 64 | u128::from(getrandom::u64().unwrap())
}

/// The keyspace of a cluster.
pub(crate) struct Database(Arc<ScyllaStore>);

impl Database {
    pub(crate) async fn open(keyspace: &str) -> Self {
        let options = ScyllaOptions {
            contact_points: vec![shared().unwrap().contact_points()[0].to_string()],
            keyspace: keyspace.to_owned(),
            connect_timeout: PATIENCE,
            conditional_timeout: PATIENCE,
            request_timeout: PATIENCE,
            ..ScyllaOptions::default()
        };
        Self(Arc::new(ScyllaStore::open(&options).await.unwrap()))
    }

    /// Waits for the conversions that follow the first start. One of them rewrites every account that it finds.
    pub(crate) async fn wait_for_conversions(&self) {
        within("the end of the conversions", async {
            for conversion in Conversion::ALL {
                while !self.0.is_converted(*conversion).await.unwrap() {
                    tokio::time::sleep(POLL).await;
                }
            }
        })
        .await;
    }

    /// Returns an access token for each person, signed with the key that the servers have stored.
    pub(super) async fn create_accounts(&self, people: usize) -> Vec<String> {
        let machine = Arc::new(Machine(Instant::now()));
        let settings = AuthSettings { access_ms: TOKEN_MS, ..AuthSettings::default() };
        let auth =
            &CredentialService::start(self.0.clone(), machine.clone(), machine, settings).await.unwrap();
        let create = |person| async move {
            let record = self.create_account(person).await;
            auth.create_sign_in(record, "test").await.unwrap().access_token
        };
        stream::iter(0..people).map(create).buffered(AT_ONCE).collect().await
    }

    /// Creates accounts without login sessions.
    pub(crate) async fn create_idle_accounts(&self, people: usize) {
        stream::iter(0..people)
            .map(|person| self.create_account(person))
            .buffer_unordered(AT_ONCE)
            .count()
            .await;
    }

    async fn create_account(&self, person: usize) -> UserRecord {
        let record = UserRecord {
            user: user(person),
            name: format!("person{person}"),
            display_name: format!("person{person}"),
            full_name: None,
            email: None,
            colour: "#336699".to_owned(),
            password_hash: String::new(),
            kind: AccountKind::Member,
            protected: false,
            state: AccountState::Active,
            created_at: now(),
            avatar: None,
        };
        assert_eq!(self.0.create_user(&record).await.unwrap(), NewUser::Created);
        record
    }

    /// Returns their number.
    pub(super) async fn create_rooms(&self, people: usize) -> usize {
        let rooms = stream::iter(Room::all(people)).map(|room| self.create_room(room, people));
        rooms.buffer_unordered(AT_ONCE).count().await
    }

    async fn create_room(&self, room: Room, people: usize) {
        let (id, at) = (room.id(), now());
        let record = RoomRecord {
            room: id,
            visibility: Visibility::Public,
            durability: Durability::Durable,
            history: HistoryAccess::All,
            name: "room".to_owned(),
            topic: String::new(),
            slow_mode_s: 0,
            archived: false,
            permissions: Default::default(),
            created_at: at,
            created_by: AUTHOR,
            joined: room.members(people).len() as u64,
            deleted: false,
            applied_seq: 1,
            avatar: None,
            encryption: None,
        };
        let created = json!({
            "created": true,
            "name": record.name,
            "visibility": record.visibility,
            "history": record.history,
            "durability": record.durability,
        });
        let ownership = owner::claim(&*self.0, id, &mut random).await.unwrap().ownership;
        let row = |seq| {
            let (kind, body) = if seq == 1 {
                (Kind::Room, Body::new(&created))
            } else {
                (Kind::Message, Body::text(CANARY))
            };
            let (epoch, writer, body) = (ownership.epoch(), WriterId::from_u128(0), Some(body.unwrap()));
            Row {
                seq,
                epoch,
                writer,
                n: 0,
                from: AUTHOR,
                at,
                kind,
                target: None,
                body,
                counts: None,
                keeps_mark: false,
            }
        };
        let rows = (1..=room.head()).map(row).collect();
        let derived = DerivedUpdates { room: Some(record), ..DerivedUpdates::default() };
        let appended = ownership.append(&*self.0, AppendBatch { rows, write_id: random(), derived }).await;
        assert!(matches!(appended, AppendResult::Committed(_)), "{appended:?}");
    }

    /// How many reads of one row the database answers while nothing else uses it.
    pub(super) async fn reads_per_second(&self, people: usize) -> f64 {
        let (count, begun) = (people.max(LEAST_READS), Instant::now());
        let reads = stream::iter(0..count).map(|number| self.0.user(user(number % people)));
        assert!(reads.buffer_unordered(AT_ONCE).all(|found| ready(found.unwrap().is_some())).await);
        count as f64 / begun.elapsed().as_secs_f64()
    }
}
