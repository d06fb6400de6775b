//! The embedded store is copied while it is in use, and restored from the copy.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use protocol::DeviceId;
use rookery_store::{
    Accounts, Audit, Documents, RoomLog, StoreError,
    drivers::sqlite::{
        SqliteOptions, SqliteStore, Synchronous,
        backup::{CopyProgress, back_up, duplicate},
        restore::Staging,
    },
    traits::{
        accounts::{SignIn, SigningKey, TokenFamily},
        documents::DocumentKey,
    },
};
use rookery_test_support::{Random, add_stray_copies};

use crate::support::{ALICE, ROOM, account, fill, owner_of};

const MINUTE: u64 = 60_000;
const NOW: u64 = 1_000_000 * MINUTE;

fn open(folder: &Path) -> SqliteStore {
    SqliteStore::open(folder, SqliteOptions::default()).unwrap()
}

/// The names of the files in a folder.
fn files(folder: &Path) -> Vec<String> {
    let names = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut names: Vec<String> = names.collect();
    names.sort();
    names
}

fn back_up_quietly(folder: &Path, to: &Path) -> Result<(), StoreError> {
    back_up(folder, to, NOW, &mut |_| ()).map(drop)
}

/// Returns when the backup was made.
fn restore_quietly(from: &Path, folder: &Path, at: u64) -> Result<Option<u64>, StoreError> {
    let staging = Staging::for_empty(folder)?;
    staging.copy_from(from, &mut |_| ())?;
    let restored = staging.prepare(from, at)?;
    staging.finish().map(|()| restored.made_at)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_has_all_that_was_acknowledged_before_it_while_appends_go_on() {
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let store = Arc::new(open(folder.path()));
    let mut random = Random(1);
    let owner = fill(&*store, owner_of(&*store, ROOM).await, 20_000, &mut random).await;
    let before = owner.head();
    let (stop, mut stopped) = tokio::sync::oneshot::channel();
    let appending = tokio::spawn({
        let store = Arc::clone(&store);
        async move {
            let mut owner = owner;
            while stopped.try_recv().is_err() {
                owner = fill(&*store, owner, 50, &mut random).await;
            }
            owner.head()
        }
    });
    let file = other.path().join("copy.db");
    let copying = tokio::task::spawn_blocking({
        let (folder, file) = (folder.path().to_owned(), file.clone());
        move || {
            let mut last = CopyProgress { copied: 0, total: 0 };
            back_up(&folder, &file, NOW, &mut |progress| last = progress).map(|_| last)
        }
    });
    let last = copying.await.unwrap().unwrap();
    stop.send(()).unwrap();
    let after = appending.await.unwrap();
    assert!(last.total > 0 && last.copied == last.total, "{last:?}");
    assert_eq!(files(other.path()), ["copy.db"], "nothing else is left");
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);

    let restored = tempfile::tempdir().unwrap();
    assert_eq!(restore_quietly(&file, restored.path(), NOW + MINUTE), Ok(Some(NOW)));
    let copy = open(restored.path());
    let rows = copy.rows_after(ROOM, 0, u64::MAX, usize::MAX).await.unwrap();
    assert!((before..=after).contains(&(rows.len() as u64)), "{before} ≤ {} ≤ {after}", rows.len());
    assert_eq!(rows, store.rows_after(ROOM, 0, rows.len() as u64, usize::MAX).await.unwrap());
    let continued = fill(&copy, owner_of(&copy, ROOM).await, 10, &mut Random(2)).await;
    assert_eq!(continued.head(), rows.len() as u64 + 10);
}

#[tokio::test]
async fn a_restored_store_has_no_sign_ins_and_voids_what_clients_know() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| -> PathBuf { folder.path().join(name) };
    let store = open(&file("first"));
    store.create_user(&account(ALICE, "alice")).await.unwrap();
    let tokens = TokenFamily { current: [1; 32], previous: None, rotated_at: 0 };
    let sign_in = SignIn {
        device: DeviceId::from_u128(5),
        user: ALICE,
        label: String::new(),
        created_at: 1,
        last_used_at: 1,
        expires_at: u64::MAX,
        tokens,
    };
    store.create_sign_in(&sign_in).await.unwrap();
    let secret = b"the secret that signs tokens".to_vec();
    let key = SigningKey { key_id: "key".to_owned(), private: secret.clone(), created_at: 1 };
    store.put_signing_key(&key).await.unwrap();
    back_up_quietly(&file("first"), &file("backup")).unwrap();
    restore_quietly(&file("backup"), &file("second"), NOW).unwrap();
    restore_quietly(&file("backup"), &file("third"), NOW + 60 * MINUTE).unwrap();

    let copies = [open(&file("second")), open(&file("third"))];
    for copy in &copies {
        assert!(copy.user(ALICE).await.unwrap().is_some());
        let [session] = &copy.sign_ins(ALICE).await.unwrap()[..] else { panic!("expected one") };
        assert_eq!((session.expires_at, session.tokens.current, session.tokens.previous), (0, [0; 32], None));
        assert_eq!(copy.signing_keys().await.unwrap(), []);
        let acts = copy.audit(None, 10).await.unwrap().items;
        assert!(
            acts.iter().map(|act| act.action.as_str()).eq(["store.restored", "store.backed_up"]),
            "{acts:?}"
        );
    }
    let mut offsets = copies.iter().chain([&store]).map(RoomLog::incarnation_offset).collect::<Vec<_>>();
    offsets.dedup();
    assert_eq!((offsets.len(), offsets[2]), (3, 0), "each is another one");
    drop(copies);
    let bytes = fs::read(file("second").join("rookery.db")).unwrap();
    assert!(!bytes.windows(secret.len()).any(|part| part == secret), "the key is still in the file");
}

#[test]
fn nothing_is_overwritten_and_no_old_write_ahead_log_is_added() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| -> PathBuf { folder.path().join(name) };
    let refused = |result: Result<(), StoreError>, name: &str| {
        let error = result.unwrap_err();
        assert!(matches!(&error, StoreError::Invalid(text) if text.contains(name)), "{error}");
    };
    refused(back_up_quietly(&file("none"), &file("backup")), "none/rookery.db");
    drop(open(&file("data")));
    back_up_quietly(&file("data"), &file("backup")).unwrap();
    let first = fs::read(file("backup")).unwrap();
    refused(back_up_quietly(&file("data"), &file("backup")), "backup");
    assert_eq!(fs::read(file("backup")).unwrap(), first);
    fs::write(file("second.part"), "of a backup that was interrupted").unwrap();
    refused(back_up_quietly(&file("data"), &file("second")), "second.part");

    let restore = |from: &str, to: &str| restore_quietly(&file(from), &file(to), NOW).map(drop);
    refused(restore("backup", "data"), "data/rookery.db");
    fs::create_dir(file("new")).unwrap();
    fs::write(file("new/rookery.db-wal"), "of the database that was here").unwrap();
    refused(restore("backup", "new"), "new/rookery.db-wal");
    fs::remove_file(file("new/rookery.db-wal")).unwrap();
    let in_use = open(&file("data"));
    assert!(matches!(restore("backup", "data"), Err(StoreError::InUse(_))));
    drop(in_use);

    fs::write(file("empty"), "").unwrap();
    refused(restore("empty", "new"), "empty");
    fs::write(file("other"), "This is a text, and longer than the header of a database. ".repeat(20))
        .unwrap();
    assert!(matches!(restore("other", "new"), Err(StoreError::Corrupt(text)) if text.contains("other")));
    assert_eq!(files(&file("new")), ["rookery.lock"], "a failure leaves nothing");
    restore("backup", "new").unwrap();
}

#[tokio::test]
async fn deleted_text_is_neither_in_a_backup_nor_in_the_file_after_a_stop() {
    let folder = tempfile::tempdir().unwrap();
    let file = |name: &str| folder.path().join(name);
    let has_copy = |name| String::from_utf8_lossy(&fs::read(file(name)).unwrap()).contains("erasable");
    let options = || SqliteOptions { synchronous: Synchronous::Normal, ..SqliteOptions::default() };
    let open = || SqliteStore::open(&file("data"), options()).unwrap();
    let store = open();
    let key = |id: u32| DocumentKey { kind: "draft", parent: 0, id: id.into() };
    let text = |id: u32| ["kept", "erasable"][id as usize % 2].repeat(id as usize * 37 % 100);
    for id in 0..1_000 {
        assert!(store.replace_document(key(id), None, &text(id), None).await.unwrap());
    }
    drop(store);
    add_stray_copies(&file("data/rookery.db"), "erasable");
    let store = open();
    for id in (1..1_000).step_by(2) {
        assert!(store.delete_document(key(id)).await.unwrap());
    }
    duplicate(&file("data"), folder.path()).unwrap();
    assert!(has_copy("rookery.db"), "no stray copy is left");

    back_up_quietly(&file("data"), &file("backup")).unwrap();
    assert!(!has_copy("backup"));
    drop(store);
    assert!(!has_copy("data/rookery.db"));
}
