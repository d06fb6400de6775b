//! Whole tables, and copies that rely on them.

use std::sync::Arc;

use rookery_store::{
    Inventory, Store, StoreError,
    drivers::memory::MemoryStore,
    rules::{
        programs::{
            backends::{Backend, BackendId},
            integrations::RecordId,
        },
        recovery::copy::copy,
    },
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        documents::{DocumentKey, Lifetime},
        paging::Pager,
    },
};

use crate::support::account;

pub(super) async fn the_users_of_backends_are_listed_and_counted(store: Arc<dyn Store>) {
    let shop = Backend {
        id: BackendId(1),
        name: "shop".into(),
        created_at: 0,
        salt: RecordId::from_u128(1),
        keys: Vec::new(),
        unread_after_s: 1,
        message_hook: None,
        read_receipts: false,
        push: Default::default(),
    };
    for name in ["a", "b", "c"] {
        let state = if name == "b" { AccountState::Disabled } else { AccountState::Active };
        let account = UserRecord { state, kind: AccountKind::BackendUser, ..account(shop.user(name), name) };
        store.create_user(&account).await.unwrap();
    }
    let (mut names, mut pager) = (Vec::new(), Pager::default());
    while pager.has_more() {
        names.extend(
            pager
                .advance(store.all_users(pager.cursor(), 2).await.unwrap())
                .into_iter()
                .map(|user| user.name),
        );
    }
    names.sort();
    assert_eq!(names, ["a", "b", "c"]);
    assert_eq!(store.row_counts().await.unwrap().accounts, 3);
    let first = store.all_users(None, 1).await.unwrap();
    assert_eq!(first.next, Some(first.items[0].user.to_string()), "a cursor has to fit into a URL");
    for foreign in ["null", "undefined", "AAAA", "1", &"null".repeat(12)] {
        let page = store.all_users(Some(foreign), 1).await;
        assert!(matches!(page, Err(StoreError::Invalid(_))), "{foreign}: {page:?}");
    }
}

pub(super) async fn a_copied_document_keeps_its_remaining_time(store: Arc<dyn Store>) {
    const DAY: u64 = 24 * 60 * 60_000;
    let (source, back): (&dyn Store, _) = (&MemoryStore::new(), MemoryStore::new());
    for id in 0..102 {
        let (key, until) =
            (DocumentKey { kind: "feed_page", parent: id % 3, id }, if id == 0 { DAY } else { 30 * DAY });
        source.replace_document(key, None, "{}", Some(Lifetime { from: 0, until })).await.unwrap();
    }
    copy(source, &*store, 29 * DAY, &mut ()).await.unwrap();
    copy(&*store, &back, 29 * DAY, &mut ()).await.unwrap();
    let documents = back.all_documents(None, 0).await.unwrap().items;
    assert_eq!(documents.len(), 101, "all but the expired one");
    assert!(
        documents.iter().all(|one| one.expires_at.unwrap().abs_diff(30 * DAY) < DAY / 24),
        "{documents:?}"
    );
}

pub(super) async fn a_store_is_not_copied_onto_itself(store: Arc<dyn Store>) {
    assert!(matches!(copy(&*store, &*store, 0, &mut ()).await, Err(StoreError::Invalid(_))));
}
