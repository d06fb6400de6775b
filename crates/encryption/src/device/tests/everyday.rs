//! What people do, with a server that is honest.

use protocol::{Body, Kind, RoomId, current::CurrentMessage};
use serde_json::json;

use super::world::*;
use crate::{Access, AccountStatus, Draft, Error, Opened, SignOutProgress, Standing, device::seen::PAGE};

const YEAR: u64 = 365 * 24 * 3_600_000;

#[test]
fn a_confirmed_device_reads_everything_with_nobody_else_online() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    bob.renew(ROOM).run();
    bob.say("second");
    let mut phone = ada.approved();
    phone.say("third");
    for device in [&mut phone, &mut ada, &mut bob] {
        assert_eq!(device.reads(), ["first", "second", "third"]);
    }
    assert_eq!(world.groups(), 1);
}

#[test]
fn the_recovery_code_leaves_the_device_once_it_is_saved() {
    let mut ada = World::new(0).person(ADA);
    let code = ada.code();
    let has_code = |ada: &TestDevice| {
        String::from_utf8_lossy(&ada.host.records.lock().unwrap()["account"]).contains(&code)
    };
    assert!(has_code(&ada));
    ada.forget_recovery_code().run();
    assert!(!has_code(&ada));
}

#[test]
fn somebody_who_had_no_keys_when_invited_reads_from_the_invitation_on() {
    let (world, [mut ada]) = World::with([ADA]);
    world.server().room(ROOM).shares_history = false;
    ada.invite(BOB);
    ada.say("second");
    assert_eq!(ada.sees(BOB).standing, Standing::NoKeys);
    let mut bob = world.person(BOB);
    assert_eq!(bob.sync_room(ROOM).run().access, Access::Waiting);
    ada.sync().run();
    assert_eq!(bob.reads(), ["(withheld)", "second"]);
}

#[test]
fn a_device_whose_key_packages_have_run_out_reads_what_was_written_to_it() {
    let (world, [mut ada]) = World::with([ADA]);
    let mut bob = world.person(BOB);
    world.server().now += YEAR;
    ada.invite(BOB);
    ada.say("second");
    assert_eq!(bob.reads(), ["first", "second"]);
}

#[test]
fn a_member_who_was_away_for_a_year_keeps_nobody_out_and_reads_newest_first() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let sent: Vec<_> = (0..20).map(|n| (ada.renew(ROOM).run(), ada.say(&n.to_string())).1).collect();
    world.server().now += YEAR;
    let mut cy = world.person(CY);
    ada.invite(CY);
    for (n, seq) in sent.into_iter().enumerate().rev() {
        assert_eq!([bob.shows(world.entry(seq)), cy.shows(world.entry(seq))], [n.to_string(), n.to_string()]);
    }
}

#[test]
fn who_is_invited_again_reads_as_the_history_setting_says() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    world.server().room(ROOM).shares_history = false;
    world.server().room(ROOM).remove(BOB);
    ada.say("second");
    world.server().room(ROOM).shares_history = true;
    ada.open_history(ROOM).run();
    ada.say("third");
    ada.invite(BOB);
    assert_eq!(bob.reads(), ["first", "(withheld)", "third"]);
}

#[test]
fn a_device_from_an_old_backup_joins_again_in_place_of_its_leaf() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let mut old = ada.copy();
    ada.renew(ROOM).run();
    ada.say("second");
    old.say("third");
    assert_eq!([old.reads(), bob.reads()], [["first", "second", "third"]; 2]);
    assert_eq!((bob.group().members.devices.len(), world.groups()), (2, 1));
}

#[test]
fn a_device_gets_over_the_loss_of_any_record_but_its_own_key() {
    for lost in ["room", "group", "packages", "seen"] {
        let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
        let mut records = ada.host.records.lock().unwrap();
        records
            .iter_mut()
            .filter(|(name, _)| name.starts_with(lost))
            .for_each(|(_, record)| record.truncate(9));
        drop(records);
        ada.renew(ROOM).run();
        ada.say("second");
        assert_eq!([ada.reads(), bob.reads()], [["first", "second"]; 2], "{lost}");
        assert_eq!(world.groups(), 1);
    }
}

#[test]
fn signing_out_a_lost_device_counts_its_rooms() {
    let (world, [mut phone]) = World::with([ADA]);
    let (mut laptop, code) = (phone.approved(), phone.code());
    for room in (100..106).map(RoomId::from_u128) {
        world.server().room(room).members.insert(ADA);
        laptop.encrypt(room, &[]).run();
    }
    phone.sign_out(laptop.id, Some(&code)).run();
    for done in [5, 7, 7] {
        assert_eq!(phone.continue_sign_out().run(), SignOutProgress { done, rooms: 7 });
    }
    assert!(!laptop.can_get_key_of(phone.say("second")));
    assert_eq!(world.recovered(ADA, &code).reads(), ["first", "second"]);
}

#[test]
fn new_keys_on_the_same_device_keep_its_history_for_the_next_one() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    ada.reset_keys().run();
    let number = bob.number_of(ADA);
    bob.let_in(ROOM, ADA, &number).run();
    ada.say("second");
    assert_eq!(world.recovered(ADA, &ada.code()).reads(), ["first", "second"]);
    assert_eq!(world.groups(), 1);
}

#[test]
fn a_room_goes_on_after_everybody_has_lost_everything() {
    let (world, _) = World::with([ADA, BOB]);
    let (mut ada, mut bob) = (world.person(ADA), world.person(BOB));
    ada.restart(ROOM, &[BOB]).run();
    let number = ada.number_of(BOB);
    ada.let_in(ROOM, BOB, &number).run();
    bob.say("second");
    assert_eq!(ada.reads(), ["(withheld)", "second"]);
    let (first, _) = ada.read_log().run()[0];
    assert_eq!(ada.post(Kind::Edit, Some(first), "edited").try_run().unwrap_err().code(), "not_found");
    assert_eq!(world.sign_in(ADA).post(Kind::Edit, Some(first), "edited").try_run(), Err(Error::Locked));
}

#[test]
fn an_edited_message_opens_by_itself_and_the_server_reads_only_its_mentions() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let body = |text| Body::new(&json!({ "text": text, "mentions": { "users": [BOB] } })).unwrap();
    let draft = Draft { id: "1".into(), kind: Kind::Message, target: None, body: body("at eight") };
    let sealed = ada.seal(ROOM, &draft, false).run();
    assert!(sealed.as_json().contains(&BOB.to_string()) && !sealed.as_json().contains("at eight"));
    let seq = world.server().post(ada.host.caller, ROOM, Kind::Message, None, sealed).unwrap();
    ada.renew(ROOM).run();
    let edit = ada.post(Kind::Edit, Some(seq), "at nine").run();
    let current = CurrentMessage::from(world.entry(seq)).edited(&world.entry(edit)).unwrap();
    assert_eq!(
        bob.open(ROOM, &[current]).run(),
        [Opened::Decrypted { body: body("at nine"), is_out_of_place: false }]
    );
}

#[test]
fn eleven_thousand_bytes_of_text_fit() {
    let (_, [mut ada]) = World::with([ADA]);
    ada.say(&"x".repeat(11_000));
    assert_eq!(ada.post(Kind::Message, None, &"x".repeat(12_000)).try_run(), Err(Error::TooLarge));
}

#[test]
fn a_writer_renews_a_key_that_has_served_for_long() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    (0..PAGE).for_each(|_| _ = world.server().room(ROOM).append(ADA, Kind::Room, None, Body::empty()));
    ada.say("second");
    assert_eq!(ada.reads(), bob.reads());
    ada.say("third");
    bob.say("fourth");
    assert_eq!(bob.sync_room(ROOM).run().commit, 2);
}

#[test]
fn a_key_package_that_the_server_hands_out_again_only_makes_messages_wait() {
    let (world, [mut ada]) = World::with([ADA]);
    let (mut bob, other) = (world.person(BOB), RoomId::from_u128(8));
    let packages = world.server().packages.clone();
    world.server().room(other).members.extend([ADA, BOB]);
    ada.encrypt(other, &[BOB]).run();
    bob.sync().run();
    world.server().packages = packages;
    ada.invite(BOB);
    assert_eq!(bob.reads(), ["(waiting)"]);
    ada.sync().run();
    assert_eq!(bob.reads(), ["first"]);
}

#[test]
fn a_clock_that_is_a_year_ahead_keeps_nobody_from_reading() {
    let (world, [mut ada]) = World::with([ADA]);
    let mut bob = world.person(BOB);
    ada.host.clock_ahead = YEAR;
    ada.invite(BOB);
    bob.say("second");
    assert_eq!([bob.reads(), ada.reads()], [["first", "second"]; 2]);
}

#[test]
fn a_device_beyond_the_limit_gets_the_keys_once_another_is_signed_out() {
    let world = World::new(0);
    let mut first = world.person(ADA);
    let code = first.code();
    (1..crate::api::MAX_DEVICES).for_each(|_| _ = world.recovered(ADA, &code));
    let mut last = world.sign_in(ADA);
    assert!(last.recover(&code).try_run().unwrap_err().to_string().contains("sign one out"));
    world.server().sign_out(first.host.caller);
    assert!(matches!(last.recover(&code).run(), AccountStatus::Ready { .. }));
}

#[test]
fn a_device_that_is_ahead_of_a_restored_server_answers_requests_for_keys() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let mut backup = world.server().clone();
    backup.room(ROOM).backups.clear();
    backup.room(ROOM).drop_recovery_keys();
    ada.renew(ROOM).run();
    world.server().restore(&backup);
    let mut new = world.recovered(BOB, &bob.code());
    assert_eq!(new.reads(), ["(waiting)"]);
    new.renew(ROOM).run();
    ada.sync().run();
    assert_eq!(new.reads(), ["first"]);
}

#[test]
fn a_message_from_before_the_switch_is_edited_twice() {
    let world = World::new(0);
    let (mut ada, mut bob) = (world.person(ADA), world.person(BOB));
    let body = |text| Body::new(&json!({ "text": text, "mentions": { "room": true } })).unwrap();
    world.server().room(ROOM).members.extend([ADA, BOB]);
    let seq = world.server().room(ROOM).append(ADA, Kind::Message, None, body("at eight"));
    ada.encrypt(ROOM, &[ADA, BOB]).run();
    for text in ["at nine", "at ten"] {
        ada.post(Kind::Edit, Some(seq), text).run();
        let current = world.server().room(ROOM).current(seq).unwrap();
        let expected = Opened::Decrypted { body: body(text), is_out_of_place: false };
        assert_eq!(bob.open(ROOM, &[current]).run(), [expected]);
    }
}

#[test]
fn after_new_keys_on_one_device_another_takes_only_the_new_recovery_code() {
    let (_, [mut phone, mut bob]) = World::with([ADA, BOB]);
    let (mut laptop, old_code) = (phone.approved(), phone.code());
    phone.reset_keys().run();
    let number = bob.number_of(ADA);
    bob.let_in(ROOM, ADA, &number).run();
    assert_eq!(laptop.account().run(), AccountStatus::Locked);
    assert_eq!(laptop.recover(&old_code).try_run(), Err(Error::WrongCode));
    laptop.recover(&phone.code()).run();
    laptop.say("second");
    assert_eq!([phone.reads(), laptop.reads(), bob.reads()], [["first", "second"]; 3]);
}

#[test]
fn a_second_device_that_sets_up_encryption_does_not_replace_the_keys() {
    let world = World::new(0);
    let (mut phone, mut laptop) = (world.sign_in(ADA), world.sign_in(ADA));
    assert_eq!(laptop.account().run(), AccountStatus::NoKeys);
    phone.create_keys().run();
    assert_eq!(laptop.create_keys().run(), AccountStatus::Locked);
    assert!(matches!(laptop.recover(&phone.code()).run(), AccountStatus::Ready { .. }));
}
