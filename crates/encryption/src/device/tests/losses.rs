//! Ordinary events after which people still read their history.

use super::{model_server::ModelServer, world::*};
use crate::{
    Access, AccountStatus, Error, Standing, api::Identity, bytes::decode, crypto::Secret,
    device::sharing::RECOVERY_LABEL, recovery_code::RecoveryCode, room_key::RoomKey,
};

/// The epochs whose keys the commits of the room have sealed to this secret.
fn epochs_for(world: &World, user: protocol::UserId, secret: &Secret) -> Vec<u64> {
    let commits = world.server().room(ROOM).commits.clone();
    let sealed = commits.into_iter().filter_map(|(_, checked)| checked.commit.recovery_keys(user));
    let keys =
        sealed.filter_map(|sealed| decode::<Vec<RoomKey>>(&secret.decrypt(RECOVERY_LABEL, &sealed)?).ok());
    keys.flatten().map(|key| key.epoch.epoch).collect()
}

/// A restore signs everybody out, and then these devices resume their sessions.
fn restore(world: &World, backup: &ModelServer, resumed: &[&TestDevice]) {
    world.server().restore(backup);
    world.server().signed_in = resumed.iter().map(|device| device.host.caller).collect();
}

#[test]
fn the_recovery_code_opens_what_was_written_by_somebody_who_has_left_since() {
    for is_signed_out_first in [true, false] {
        let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
        let code = ada.code();
        if is_signed_out_first {
            world.server().sign_out(ada.host.caller);
        }
        bob.renew(ROOM).run();
        bob.say("second");
        world.server().room(ROOM).remove(BOB);
        world.server().sign_out(ada.host.caller);
        assert_eq!(world.recovered(ADA, &code).reads(), ["first", "second"]);
    }
}

#[test]
fn without_keys_for_the_recovery_code_only_the_newest_messages_wait_for_another_member() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let code = ada.code();
    world.server().sign_out(ada.host.caller);
    bob.say("second");
    world.server().room(ROOM).drop_recovery_keys();
    let mut new = world.sign_in(ADA);
    assert_eq!(new.create_keys().run(), AccountStatus::Locked);
    assert_eq!(new.reads(), ["(waiting)"; 2]);
    assert_eq!(new.recover(&bob.code()).try_run(), Err(Error::WrongCode));
    new.recover(&code).run();
    new.say("third");
    assert_eq!(new.reads(), ["first", "(waiting)", "third"]);
    bob.sync().run();
    assert_eq!(new.reads(), ["first", "second", "third"]);
    assert_eq!(bob.sees(ADA).standing, Standing::Member);
}

#[test]
fn the_recovery_code_gets_only_the_epochs_that_its_user_may_read() {
    for (shares_history, first) in [(true, "first"), (false, "(withheld)")] {
        let (world, [mut ada]) = World::with([ADA]);
        let mut bob = world.person(BOB);
        let code = bob.code();
        world.server().sign_out(bob.host.caller);
        world.server().room(ROOM).shares_history = shares_history;
        ada.invite(BOB);
        ada.say("second");
        world.server().room(ROOM).remove(BOB);
        ada.say("third");
        let expected: &[u64] = if shares_history { &[2, 1] } else { &[2] };
        assert_eq!(epochs_for(&world, BOB, &RecoveryCode::parse(&code).unwrap().secret(BOB)), expected);
        world.server().room(ROOM).shares_history = false;
        ada.invite(BOB);
        assert_eq!(world.recovered(BOB, &code).reads(), [first, "second", "(withheld)"]);
    }
}

#[test]
fn a_recovery_key_that_the_server_invents_gets_nothing() {
    let (world, [mut ada, _]) = World::with([ADA, BOB]);
    let invented = world.random.secret();
    let real = world.server().key_boxes[&BOB].identity.clone();
    world.server().key_boxes.get_mut(&BOB).unwrap().identity =
        Identity { recovery: invented.encryption_key(), ..real };
    ada.renew(ROOM).run();
    world.server().key_boxes.get_mut(&BOB).unwrap().identity = Identity::new(BOB, &invented, 1, &invented);
    ada.renew(ROOM).try_run().unwrap_err();
    assert_eq!(epochs_for(&world, BOB, &invented), [0; 0]);
}

#[test]
fn after_a_new_recovery_code_the_device_reads_and_shares_the_open_history() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    ada.reset_keys().run();
    assert_eq!(
        (ada.sync_room(ROOM).run().access, bob.sees(ADA).standing),
        (Access::Waiting, Standing::NewKeys)
    );
    assert_eq!(ada.reads(), ["first"]);
    let number = bob.number_of(ADA);
    bob.let_in(ROOM, ADA, &number).run();
    ada.say("second");

    let mut cy = world.person(CY);
    ada.invite(CY);
    // Eve has no keys yet.
    ada.invite(EVE);
    let mut eve = world.person(EVE);
    ada.sync().run();
    assert_eq!([cy.reads(), eve.reads()], [["first", "second"]; 2]);
}

#[test]
fn kept_keys_go_neither_to_people_with_new_keys_nor_into_a_closed_history() {
    let (world, [mut ada, _]) = World::with([ADA, BOB]);
    world.server().room(ROOM).remove(BOB);
    ada.reset_keys().run();
    ada.say("second");
    let mut bob = world.person(BOB);
    ada.invite(BOB);
    let number = ada.number_of(BOB);
    ada.let_in(ROOM, BOB, &number).run();
    world.server().room(ROOM).shares_history = false;
    let mut cy = world.person(CY);
    ada.invite(CY);
    assert_eq!([bob.reads(), cy.reads()], [["(withheld)"; 2]; 2]);
}

#[test]
fn a_device_with_a_newer_recovery_code_than_the_restored_server_still_reads() {
    let (world, [mut ada]) = World::with([ADA]);
    let backup = world.server().clone();
    ada.reset_keys().run();
    ada.sync().run();
    restore(&world, &backup, &[&ada]);
    ada.say("second");
    assert_eq!([ada.reads(), world.recovered(ADA, &ada.code()).reads()], [["first", "second"]; 2]);
}

#[test]
fn a_resumed_device_that_was_removed_reads_what_it_had_and_nothing_new() {
    let (world, [mut phone]) = World::with([ADA]);
    let mut laptop = phone.approved();
    let backup = world.server().clone();
    phone.sign_out(laptop.id, None).run();
    restore(&world, &backup, &[&phone, &laptop]);
    let second = phone.say("second");
    assert_eq!(laptop.account().run(), AccountStatus::Locked);
    assert_eq!(laptop.reads(), ["first", "(waiting)"]);
    assert!(!laptop.can_get_key_of(second));
}
