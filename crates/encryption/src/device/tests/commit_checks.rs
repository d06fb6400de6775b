//! Commits and key boxes that the server refuses.

use super::world::*;
use crate::{
    api::{Epoch, NewCommit, NewKeyBox, SealedForDevice},
    group::{Changes, Group},
    server::check_key_box,
};

const MISFIT: &str = "the commit does not fit the room's members and their devices";

#[track_caller]
fn refusal(device: &TestDevice, commit: NewCommit) -> String {
    device.submit(commit).unwrap_err().to_string()
}

#[test]
fn a_member_can_take_nothing_from_others_and_no_history_for_themselves() {
    let (world, [mut ada]) = World::with([ADA]);
    world.server().room(ROOM).shares_history = false;
    let mut eve = world.person(EVE);
    ada.invite(EVE);
    eve.sync().run();
    let refused = |change: &dyn Fn(&mut Changes)| refusal(&eve, eve.forge(change));
    let (first, next) = (Epoch { group: 1, epoch: 1 }, Epoch { group: 1, epoch: 3 });
    assert_eq!(refused(&|changes| changes.removed.push(0)), MISFIT);
    assert_eq!(refused(&|changes| changes.roster.people[0].generation = 9), "somebody's keys are replaced");
    assert_eq!(refused(&|changes| changes.roster.people[0].reads_from = next), "somebody loses history");
    assert_eq!(
        refused(&|changes| changes.roster.history_from = Some(first)),
        "history opens only from now on"
    );
    let reads_all = |changes: &mut Changes| {
        let eve = &mut changes.roster.people[1];
        (eve.reads_from, eve.entitled_from) = (first, first);
    };
    assert_eq!(refused(&reads_all), "the committer shares history that they don't have");
    let removes_ada = |changes: &mut Changes| {
        changes.removed.push(0);
        changes.roster.remove(next, |person| person.user == ADA);
    };
    assert_eq!(refused(&removes_ada), MISFIT);
}

#[test]
fn a_room_needs_a_commit_until_one_has_removed_who_is_gone() {
    let (world, [mut ada, eve]) = World::with([ADA, EVE]);
    world.server().sign_out(eve.host.caller);
    assert_eq!(refusal(&ada, ada.forge(|_| {})), MISFIT);
    ada.approved();
    assert!(world.server().room(ROOM).needs_commit);
}

#[test]
fn a_commit_has_no_keys_for_a_device_that_was_signed_out_meanwhile() {
    let (world, [ada, bob]) = World::with([ADA, BOB]);
    world.server().sign_out(bob.host.caller);
    let mut commit = ada.forge(|changes| changes.removed.push(1));
    commit.shared_keys.push(SealedForDevice { device: bob.id, sealed: Default::default() });
    assert_eq!(refusal(&ada, commit), "the commit has keys for a device or a person who is gone");
}

#[test]
fn the_parts_of_a_commit_belong_together_and_to_its_sender() {
    let (_, [ada, eve]) = World::with([ADA, EVE]);
    assert_eq!(refusal(&eve, ada.forge(|_| {})), "the commit is another device's");
    assert!(eve.submit(NewCommit { group_info: eve.forge(|_| {}).group_info, ..eve.forge(|_| {}) }).is_err());
    for group in [1, u64::MAX] {
        let changes = Changes { roster: eve.group().members.roster, added: vec![], removed: vec![] };
        let (_, start) = Group::start(ROOM, Epoch { group, epoch: 1 }, &eve.own(), changes).unwrap();
        assert_eq!(refusal(&eve, start), "a new group has a higher number, and begins at epoch 1");
    }
}

#[test]
fn damaged_commits_are_refused() {
    let (_, [ada, _]) = World::with([ADA, BOB]);
    let right = ada.forge(|_| {});
    // Only members can check the tag that ends a commit.
    for place in (0..right.message.as_ref().unwrap().len() - 32).step_by(17) {
        let (mut flipped, mut cut) = (right.clone(), right.clone());
        flipped.message.as_mut().unwrap().0[place] ^= 1;
        cut.message.as_mut().unwrap().0.truncate(place);
        assert!(ada.submit(flipped).is_err() && ada.submit(cut).is_err(), "{place}");
    }
    ada.submit(right).unwrap();
}

#[test]
fn a_key_box_is_its_user_s_own_and_newer_than_the_stored_one() {
    let (world, [ada, bob]) = World::with([ADA, BOB]);
    let key_box = world.server().key_boxes[&ADA].clone();
    let mut new = NewKeyBox { replaces: None, key_box: key_box.clone() };
    assert_eq!(check_key_box(ADA, ada.id, None, &new), Ok(true));
    assert!(
        check_key_box(BOB, ada.id, None, &new).is_err() && check_key_box(ADA, bob.id, None, &new).is_err()
    );
    assert!(check_key_box(ADA, ada.id, Some(&key_box), &new).unwrap_err().is_conflict());
    new.replaces = Some(key_box.version);
    assert!(check_key_box(ADA, ada.id, Some(&key_box), &new).is_err());
    new.key_box.version += 1;
    assert!(check_key_box(ADA, ada.id, Some(&key_box), &new).is_err());
}
