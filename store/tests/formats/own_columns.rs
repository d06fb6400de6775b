//! What 0.3.0 stores beyond [`later_additions`](super::later_additions): the state of accounts and rooms in columns of its own, finished
//! conversions, and the index of the timeline.

use protocol::{
    RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use rookery_store::{
    Store,
    traits::{
        accounts::{AccountKind, AccountState, NewUser, UserRecord},
        log_index::{BucketLayout, Change, ChangeList, Place},
        members::{DerivedUpdates, RoomRecord},
        updates::Conversion,
    },
};

use super::contents::NOW;

const KIM: UserId = UserId::from_u128(0x8140_0000_0000_0000_0000_0000_0000_000b);
const NEWS: RoomId = RoomId::from_u128(0xcf00_0000_0000_0000_0000_0000_0000_000c);

fn account() -> UserRecord {
    UserRecord {
        user: KIM,
        name: "kim".to_owned(),
        display_name: "kim".to_owned(),
        full_name: None,
        email: None,
        colour: "#123456".to_owned(),
        password_hash: "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aGFzaA".to_owned(),
        kind: AccountKind::Guest,
        protected: true,
        state: AccountState::Suspended,
        created_at: NOW,
        avatar: None,
    }
}

fn room() -> RoomRecord {
    let permissions = r#"{"post":"admins","pin":"members","invite":"members","mention_all":"admins"}"#;
    RoomRecord {
        room: NEWS,
        visibility: Visibility::Private,
        durability: Durability::Durable,
        history: HistoryAccess::All,
        name: "News".to_owned(),
        topic: String::new(),
        slow_mode_s: 7,
        archived: true,
        permissions: serde_json::from_str(permissions).unwrap(),
        created_at: NOW,
        created_by: KIM,
        joined: 0,
        deleted: false,
        applied_seq: 1,
        avatar: None,
        encryption: None,
    }
}

/// The creation of the room, a message, and one change of each kind to it.
fn timeline() -> (BucketLayout, ChangeList) {
    let mut layout = BucketLayout::empty(0);
    for place in [Place::Event, Place::Room, Place::Nowhere, Place::Thread, Place::Nowhere, Place::Nowhere] {
        layout.push(place);
    }
    let changes =
        (3..).zip([Change::Edit, Change::Reply, Change::ReplacedReaction, Change::Reaction]).collect();
    (layout, ChangeList { target: 2, bucket: 0, changes })
}

/// Writes everything.
pub(crate) async fn write(store: &dyn Store) {
    assert_eq!(store.create_user(&account()).await, Ok(NewUser::Created));
    store.put_derived(NEWS, &DerivedUpdates { room: Some(room()), ..Default::default() }).await.unwrap();
    let (layout, changes) = timeline();
    store.put_timeline(NEWS, &layout, &[changes]).await.unwrap();
    store.set_converted(Conversion::AccountStates, true).await.unwrap();
}

/// Checks everything that [`write`] has written.
pub(crate) async fn assert_read(store: &dyn Store) {
    assert_eq!(store.user(KIM).await, Ok(Some(account())));
    assert_eq!(store.room(NEWS).await, Ok(Some(room())));
    let (layout, changes) = timeline();
    assert_eq!(store.timeline_layouts(NEWS, 0, 0).await.unwrap(), [layout]);
    assert_eq!(store.timeline_changes(NEWS, &[changes.target]).await.unwrap(), [changes]);
    assert_eq!(store.is_converted(Conversion::AccountStates).await, Ok(true));
}

/// Continues with the data: where an order or a condition decides, the old rows take part in it.
pub(crate) async fn go_on(store: &dyn Store) {
    assert_eq!(store.change_state(KIM, AccountState::Suspended, AccountState::Active).await, Ok(true));
    let mut shorter = BucketLayout::empty(0);
    shorter.push(Place::Event);
    store.put_timeline(NEWS, &shorter, &[]).await.unwrap();
    assert_eq!(
        store.timeline_layouts(NEWS, 0, 0).await.unwrap(),
        [timeline().0],
        "the position never goes back"
    );
}
