//! Preferences.

use std::sync::Arc;

use futures_util::future::join_all;
use rookery_store::{
    Store,
    traits::preferences::{MAX_PREFERENCES, PreferenceChanges, PreferenceValues},
};

use crate::support::{ALICE, BOB, account};

fn changes(pairs: &[(&str, Option<&str>)]) -> PreferenceChanges {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), value.map(str::to_owned))).collect()
}

fn values(pairs: &[(&str, &str)]) -> PreferenceValues {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

pub(crate) async fn preferences_change_by_name_and_go_with_the_account(store: Arc<dyn Store>) {
    store.create_user(&account(ALICE, "alice")).await.unwrap();
    let first = changes(&[("theme", Some("\"dark\"")), ("order", Some("[2,1]")), ("absent", None)]);
    for user in [ALICE, BOB] {
        store.change_preferences(user, &first).await.unwrap().unwrap();
    }
    let second = changes(&[("theme", None), ("order", Some("[1]")), ("emoji", Some("\"🚢\""))]);
    let after = values(&[("emoji", "\"🚢\""), ("order", "[1]")]);
    assert_eq!(store.change_preferences(ALICE, &second).await.unwrap(), Some(after.clone()));
    assert_eq!(store.preferences(ALICE).await.unwrap(), after);
    assert!(store.erase_profile(ALICE).await.unwrap());
    assert_eq!(store.preferences(ALICE).await.unwrap(), values(&[]));
    assert_eq!(store.preferences(BOB).await.unwrap(), values(&[("order", "[2,1]"), ("theme", "\"dark\"")]));
}

pub(crate) async fn the_limit_of_preferences_holds_for_devices_that_write_at_once(store: Arc<dyn Store>) {
    let many = (3..MAX_PREFERENCES).map(|number| (format!("saved.{number}"), Some("1".to_owned())));
    store.change_preferences(ALICE, &many.collect()).await.unwrap().unwrap();
    let each: Vec<_> = ["a", "b", "c", "d", "e"].map(|name| changes(&[(name, Some("1"))])).into();
    let answers = join_all(each.iter().map(|change| store.change_preferences(ALICE, change))).await;
    assert_eq!(answers.into_iter().filter_map(Result::unwrap).count(), 3);
    let full = store.preferences(ALICE).await.unwrap();
    assert_eq!(full.len(), MAX_PREFERENCES);

    let beyond = changes(&[("saved.3", Some("2")), ("new", Some("1"))]);
    assert_eq!(store.change_preferences(ALICE, &beyond).await.unwrap(), None);
    assert_eq!(store.preferences(ALICE).await.unwrap(), full, "nothing is changed");
    let instead = changes(&[("saved.3", None), ("new", Some("1"))]);
    assert!(store.change_preferences(ALICE, &instead).await.unwrap().unwrap().contains_key("new"));
}
