//! Every kind of document is read and written as the releases have stored it.

use std::collections::BTreeSet;

use store::{
    bots::{Bot, BotToken, OwnedBot, Position},
    documents::Record,
    encryption::{KeyCheck, KeyOwner},
    integrations::{
        CachedPreview, Command, CommandRun, IncomingHook, ListedHook, OutgoingHook, PreviewPicture,
        PreviewSetting,
    },
};

use crate::key_service::records::{
    CommitRecord, DevicePackages, GroupRecord, PendingApproval, RoomBackup, SummaryRecord, UserKeys,
};

/// A line for each document: its kind, parent, id and content.
const DOCUMENTS: &str = include_str!("../../../store/fixtures/8844b0a6/documents.txt");

fn kind_of(line: &str) -> &str {
    line.split_once(' ').unwrap().0
}

/// Returns the kind that it has checked.
fn assert_unchanged<R: Record>() -> &'static str {
    for line in DOCUMENTS.lines().filter(|line| kind_of(line) == R::KIND.name()) {
        let record: R = serde_json::from_str(line.splitn(4, ' ').last().unwrap()).unwrap();
        let ((parent, id), content) = (record.key(), serde_json::to_string(&record).unwrap());
        assert_eq!(format!("{} {parent:032x} {id:032x} {content}", R::KIND.name()), line);
    }
    R::KIND.name()
}

#[test]
fn documents_of_release_8844b0a6_keep_their_keys_and_contents() {
    let checked = BTreeSet::from([
        assert_unchanged::<Bot>(),
        assert_unchanged::<BotToken>(),
        assert_unchanged::<CachedPreview>(),
        assert_unchanged::<Command>(),
        assert_unchanged::<CommandRun>(),
        assert_unchanged::<CommitRecord>(),
        assert_unchanged::<DevicePackages>(),
        assert_unchanged::<GroupRecord>(),
        assert_unchanged::<IncomingHook>(),
        assert_unchanged::<KeyCheck>(),
        assert_unchanged::<KeyOwner>(),
        assert_unchanged::<ListedHook>(),
        assert_unchanged::<OutgoingHook>(),
        assert_unchanged::<OwnedBot>(),
        assert_unchanged::<PendingApproval>(),
        assert_unchanged::<Position>(),
        assert_unchanged::<PreviewPicture>(),
        assert_unchanged::<PreviewSetting>(),
        assert_unchanged::<RoomBackup>(),
        assert_unchanged::<SummaryRecord>(),
        assert_unchanged::<UserKeys>(),
    ]);
    assert_eq!(checked, DOCUMENTS.lines().map(kind_of).collect());
}
