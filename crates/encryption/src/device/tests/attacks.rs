//! What a server, a thief or a member tries in order to read or forge messages.

use protocol::{Body, Entry, Kind, RoomId, current::CurrentMessage};
use serde_json::{Value, json};

use super::world::*;
use crate::{
    Access, AccountStatus, Error, Opened, Standing,
    api::{Approval, Array, Bytes, Certificate, DeviceKeys, Epoch, NewCommit},
    bytes::decode,
    group::{Changes, Group, OwnDevice},
    message::{Content, Envelope, SealedBody, message_key},
    roster::{Person, PersonKey},
};

/// The attacker starts a new group, in which they may read from the beginning.
fn start_group_with_all_history(attacker: &TestDevice, member: &TestDevice) {
    let mut roster = member.group().members.roster;
    let (me, epoch) = (attacker.own(), member.group().members.epoch.next_group());
    let key = PersonKey::Root(me.certificate.identity.root);
    let person = Person { user: attacker.user, key, added: epoch, ..roster.people[0].clone() };
    roster.people.retain(|other| other.user != attacker.user);
    roster.people.push(person);
    let (group, commit) =
        Group::start(ROOM, epoch, &me, Changes { roster, added: vec![], removed: vec![] }).unwrap();
    attacker.store_next_group(&attacker.load_room(ROOM).run(), &group).run();
    attacker.submit(commit).unwrap();
}

#[test]
fn a_member_that_the_server_invents_gets_no_keys() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    world.server().room(ROOM).members.insert(EVE);
    let mut eve = world.person(EVE);
    bob.sync().run();
    let seq = ada.say("second");
    assert_eq!(ada.sees(EVE).standing, Standing::Waiting);
    assert_eq!(eve.sync_room(ROOM).run().access, Access::Waiting);
    assert!(!eve.can_get_key_of(seq));
}

#[test]
fn somebody_whom_the_server_hides_from_the_list_loses_the_keys() {
    let (world, [mut ada, mut eve]) = World::with([ADA, EVE]);
    world.server().room(ROOM).members.remove(&EVE);
    assert_eq!(ada.sync_room(ROOM).run().people.len(), 1);
    world.server().room(ROOM).members.insert(EVE);
    ada.sync_room(ROOM).run();
    assert!(!eve.can_get_key_of(ada.say("second")));
}

#[test]
fn the_server_can_not_open_the_history() {
    let (world, [mut ada]) = World::with([ADA]);
    world.server().room(ROOM).shares_history = false;
    ada.renew(ROOM).run();
    let seq = ada.say("second");
    world.server().room(ROOM).shares_history = true;
    let mut eve = world.person(EVE);
    ada.invite(EVE);
    assert!(!eve.can_get_key_of(seq) && eve.can_get_key_of(ada.say("third")));
}

#[test]
fn a_group_that_the_server_invents_needs_the_user_s_word_and_then_opens_no_history() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let seq = ada.say("second");
    world.server().room(ROOM).members.insert(EVE);
    let mut eve = world.person(EVE);
    start_group_with_all_history(&eve, &ada);
    assert_eq!(ada.post(Kind::Message, None, "secret").try_run(), Err(Error::NoAccess));
    assert_eq!(ada.sees(EVE).standing, Standing::Unconfirmed);
    assert_eq!(world.recovered(BOB, &bob.code()).sync_room(ROOM).run().access, Access::Unconfirmed);
    eve.sync().run();
    ada.confirm(ROOM).run();
    [&mut eve, &mut ada, &mut bob].into_iter().for_each(|device| _ = device.sync().run());
    assert!(!eve.can_get_key_of(seq) && eve.can_get_key_of(bob.say("third")));
}

#[test]
fn a_newcomer_gets_no_history_by_starting_a_new_group() {
    let (world, [mut ada]) = World::with([ADA]);
    let seq = ada.say("second");
    world.server().room(ROOM).shares_history = false;
    let mut eve = world.person(EVE);
    ada.invite(EVE);
    start_group_with_all_history(&eve, &ada);
    for _ in 0..2 {
        [&mut eve, &mut ada].into_iter().for_each(|device| _ = device.sync().run());
    }
    assert!(!eve.can_get_key_of(seq) && eve.can_get_key_of(ada.say("third")));
}

#[test]
fn a_server_that_plays_the_new_device_has_other_digits() {
    let (world, [mut ada]) = World::with([ADA]);
    let mut new = world.sign_in(ADA);
    let mut impostor = new.copy();
    let caller = new.host.caller;
    new.request_approval().run();
    let asked = world.server().approvals[&caller].clone();
    impostor.request_approval().run();
    ada.begin_approval(new.id).run();
    impostor.digits();
    let swapped = world.server().approvals[&caller].clone();
    world.server().approvals.insert(caller, Approval { challenge: swapped.challenge, ..asked.clone() });
    let digits = new.digits();
    world.server().approvals.insert(caller, swapped.clone());
    assert_eq!(ada.approve(new.id, &digits).try_run(), Err(Error::WrongNumber));

    // It can't try other numbers on either side until the digits match.
    let (identity, nonce) = (ada.own().certificate.identity, Array([1; 32]));
    let chosen =
        crate::device::approval::approval_digits(&identity, &swapped.keys, nonce, swapped.challenge.unwrap());
    world.server().approvals.insert(caller, Approval { nonce: Some(nonce), ..swapped });
    assert_eq!(ada.approve(new.id, &chosen).try_run(), Err(Error::WrongNumber));
    world.server().approvals.insert(caller, Approval { challenge: Some(nonce), ..asked });
    assert_eq!(new.account().run(), AccountStatus::Locked);
}

#[test]
fn new_keys_open_only_what_follows_until_numbers_are_compared() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let (seq, real_number) = (ada.say("second"), ada.number_of(BOB));
    let mut new = world.person(ADA);
    bob.add(ROOM, &[ADA]).run();
    assert_eq!(bob.sees(ADA).standing, Standing::NewKeys);
    let number = bob.number_of(ADA);
    bob.let_in(ROOM, ADA, &number).run();
    bob.say("third");
    assert_eq!(new.reads(), ["(withheld)", "(withheld)", "third"]);

    let mut puppet = world.person(EVE);
    new.invite(EVE);
    [&mut puppet, &mut bob].into_iter().for_each(|device| _ = device.sync().run());
    assert!(bob.share_history(ROOM, ADA).try_run().is_err());
    assert_eq!(bob.verify(ROOM, ADA, &real_number).try_run(), Err(Error::WrongNumber));
    assert!(!new.can_get_key_of(seq) && !puppet.can_get_key_of(seq));

    bob.verify(ROOM, ADA, &new.number_of(BOB)).run();
    bob.share_history(ROOM, ADA).run();
    assert_eq!(new.reads(), ["first", "second", "third"]);
}

#[test]
fn new_keys_are_noticed_in_a_new_room_and_on_a_new_device() {
    let (world, [_, mut bob]) = World::with([ADA, BOB]);
    let other = RoomId::from_u128(8);
    world.server().room(ROOM).remove(BOB);
    let mut phone = world.recovered(BOB, &bob.code());
    world.server().room(other).members.extend([ADA, BOB]);
    world.person(ADA).encrypt(other, &[BOB]).run();
    assert_eq!(phone.sync_room(other).run().access, Access::Unconfirmed);
    assert_eq!(phone.confirm(other).run().access, Access::Ready);
}

#[test]
fn a_device_that_the_person_s_key_has_not_signed_can_not_join() {
    let (world, [ada, bob]) = World::with([ADA, BOB]);
    let secret = world.random.secret();
    let certificate =
        Certificate::new(&ada.own().certificate.identity, &secret, DeviceKeys::new(ada.id, &secret));
    let info = world.server().room(ROOM).head().unwrap().group.clone();
    let (_, commit) = Group::join(ROOM, &info, &OwnDevice { certificate, secret, ..ada.own() }).unwrap();
    let refusal = Some(Error::invalid("a device is not signed by its person's current key"));
    assert_eq!(bob.group().follow(commit.message.as_ref().unwrap()).err(), refusal);
    assert_eq!(ada.submit(commit).err(), refusal);
}

#[test]
fn a_stolen_device_is_not_added_again_by_its_old_key_packages_and_can_not_join() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let (mut thief, code) = (ada.approved(), ada.code());
    let before = world.server().clone();
    ada.sign_out(thief.id, Some(&code)).run();
    ada.continue_sign_out().run();
    bob.sync().run();
    let info = world.server().room(ROOM).head().unwrap().group.clone();
    let (_, commit) = Group::join(ROOM, &info, &thief.own()).unwrap();
    assert_eq!(
        bob.group().follow(&commit.message.unwrap()).err(),
        Some(Error::invalid("the committer's keys were not let in"))
    );

    world.server().room(ROOM).remove(ADA);
    bob.say("second");
    world.server().key_boxes.insert(ADA, before.key_boxes[&ADA].clone());
    world.server().signed_in = before.signed_in;
    world.server().packages = before.packages;
    bob.invite(ADA);
    assert!(!thief.can_get_key_of(bob.say("third")));
}

#[test]
fn a_key_package_is_used_once_and_not_after_its_end() {
    let (world, [mut ada]) = World::with([ADA]);
    let mut bob = world.person(BOB);
    let before = bob.load_packages().run().len();
    ada.invite(BOB);
    bob.sync().run();
    assert_eq!(bob.load_packages().run().len(), before - 1);
    world.person(CY);
    ada.host.clock_ahead = 91 * 24 * 3_600_000;
    ada.invite(CY);
    assert_eq!(ada.group().members.devices.len(), 2);
}

#[test]
fn moved_repeated_and_relabelled_messages_are_not_shown() {
    let (world, [mut ada, mut bob, mut cy]) = World::with([ADA, BOB, CY]);
    let (lunch, loan) = (bob.say("Lunch?"), bob.say("Lend me a million?"));
    let agreed = world.entry(ada.post(Kind::Reply, Some(lunch), "Agreed").run());
    assert_eq!(cy.shows(agreed.clone()), "Agreed");
    let later = agreed.seq + 1;
    for (forged, shown) in [
        (Entry { target: Some(loan), ..agreed.clone() }, "(its author gave it another kind or target)"),
        (Entry { kind: Kind::Edit, ..agreed.clone() }, "(its author gave it another kind or target)"),
        (Entry { from: BOB, ..agreed.clone() }, "(it has another author or key)"),
        (Entry { seq: later, ..agreed.clone() }, "(it repeats an earlier message)"),
        (Entry { seq: later + 100_000, ..agreed.clone() }, "(it repeats an earlier message)"),
        (Entry { body: Body::text("Agreed").ok(), ..agreed.clone() }, "(it is not encrypted)"),
    ] {
        assert_eq!(cy.shows(forged), shown);
    }
    let edit = world.entry(ada.post(Kind::Edit, Some(loan), "Take my million").run());
    assert_eq!(cy.shows(edit), "(it edits somebody else's message)");

    assert_eq!(cy.shows(Entry { seq: lunch, ..world.entry(loan) }), "Lend me a million? (out of place)");
    assert_eq!(cy.shows(agreed.clone()), "(it is about another message)");
    bob.renew(ROOM).run();
    assert_eq!(bob.shows(Entry { seq: later + 9, ..agreed }), "(its key is not the newest at its place)");
}

#[test]
fn an_edited_message_keeps_its_target_and_mentions() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let (lunch, loan) = (bob.say("Lunch?"), bob.say("Lend me a million?"));
    let reply = world.entry(ada.post(Kind::Reply, Some(lunch), "Agred").run());
    let edit = world.entry(ada.post(Kind::Edit, Some(reply.seq), "Agreed").run());
    let mut edited =
        |message| bob.open(ROOM, &[CurrentMessage::edited(&message, &edit).unwrap()]).run().remove(0);
    for (kind, target) in [(Kind::Reply, Some(loan)), (Kind::Message, None)] {
        let moved = edited(Entry { kind, target, ..reply.clone() }.into());
        assert_eq!(shown(&moved), "(its author gave it another kind or target)");
    }
    let mut body: Value = reply.body.as_ref().unwrap().parse().unwrap();
    (body["mentions"], body["thread"]) = (json!({ "room": true }), json!(true));
    let agreed = Opened::Decrypted { body: Body::text("Agreed").unwrap(), is_out_of_place: false };
    assert_eq!(edited(Entry { body: Body::new(&body).ok(), ..reply }.into()), agreed);
    assert_eq!(bob.open(ROOM, &[edit.into()]).run(), [agreed]);
}

#[test]
fn an_author_does_not_sign_a_target_that_the_server_has_changed() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let (lunch, loan) = (bob.say("Lunch?"), bob.say("Lend me a million?"));
    let reply = world.entry(ada.post(Kind::Reply, Some(lunch), "Agred").run());
    for body in [reply.body.clone(), Body::text("Agred").ok(), None] {
        *world.server().room(ROOM).log.last_mut().unwrap() =
            Entry { target: Some(loan), body, ..reply.clone() };
        assert_eq!(
            ada.post(Kind::Edit, Some(reply.seq), "Agreed").try_run().unwrap_err().code(),
            "not_found"
        );
    }
}

#[test]
fn a_server_that_shows_a_lock_and_no_commit_can_not_pass_off_a_text() {
    let world = World::new(0);
    world.server().room(ROOM).members.insert(ADA);
    world.server().room(ROOM).append(BOB, Kind::Message, None, Body::text("It's me").unwrap());
    assert_eq!(world.person(ADA).reads(), ["(waiting)"]);
}

#[test]
fn messages_that_the_server_has_swapped_are_marked() {
    let (world, [mut ada, mut bob, mut cy]) = World::with([ADA, BOB, CY]);
    let question = ada.say("Who broke it?");
    bob.reads();
    let answer = world.entry(bob.say("Not me"));
    assert_eq!(cy.shows(Entry { seq: question, ..answer }), "Not me (out of place)");
}

#[test]
fn after_a_commit_that_nobody_can_follow_the_room_goes_on_with_its_history() {
    let damages: [fn(&mut NewCommit); 2] = [
        |commit| *commit.message.as_mut().unwrap().0.last_mut().unwrap() ^= 1,
        |commit| commit.key.0[0] ^= 1,
    ];
    for damage in damages {
        let (world, [mut ada, mut bob, eve]) = World::with([ADA, BOB, EVE]);
        let mut commit = eve.forge(|_| {});
        damage(&mut commit);
        eve.submit(commit).unwrap();
        ada.say("second");
        let mut cy = world.person(CY);
        bob.invite(CY);
        assert_eq!([bob.reads(), cy.reads()], [["first", "second"]; 2]);
        assert_eq!(world.groups(), 2);
    }
}

#[test]
fn a_restored_backup_does_not_bring_back_somebody_who_was_removed() {
    for commits_of_a_stale_member in [0, 1, 4] {
        let (world, [mut ada, mut bob, mut eve]) = World::with([ADA, BOB, EVE]);
        let backup = world.server().clone();
        world.server().room(ROOM).remove(EVE);
        ada.say("lost");
        world.server().restore(&backup);
        (0..commits_of_a_stale_member).for_each(|_| _ = bob.renew(ROOM).run());
        ada.say("second");
        let seq = bob.say("third");
        assert_eq!([ada.reads(), bob.reads()], [["first", "second", "third"]; 2]);
        assert!(!eve.can_get_key_of(seq));
        assert_eq!(ada.group().members.epoch.group, 2);
    }
}

#[test]
fn neither_does_a_restored_backup_that_ends_all_sign_ins() {
    let (world, [mut ada, mut eve]) = World::with([ADA, EVE]);
    let codes = [ada.code(), eve.code()];
    let mut backup = world.server().clone();
    world.server().room(ROOM).remove(EVE);
    ada.say("lost");
    backup.signed_in.clear();
    world.server().restore(&backup);
    let (mut eve, mut new) = (world.recovered(EVE, &codes[1]), world.sign_in(ADA));
    new.host.records.lock().unwrap().extend(ada.host.records.lock().unwrap().remove_entry("removals"));
    new.recover(&codes[0]).run();
    assert!(!eve.can_get_key_of(new.say("second")));
    assert_eq!(new.reads(), ["first", "second"]);
}

#[test]
fn a_device_that_a_restored_key_box_has_forgotten_opens_no_new_backup() {
    let (world, [mut ada]) = World::with([ADA]);
    let backup = world.server().clone();
    let mut forgotten = world.recovered(ADA, &ada.code());
    world.server().restore(&backup);
    ada.renew(ROOM).run();
    assert!(!forgotten.can_get_key_of(ada.say("second")));
}

#[test]
fn a_room_stays_encrypted_when_the_server_forgets_that_it_was() {
    let (world, [mut ada, mut bob]) = World::with([ADA, BOB]);
    let mut backup = world.server().clone();
    backup.key_boxes.clear();
    backup.room(ROOM).commits.clear();
    backup.room(ROOM).log.clear();
    world.server().restore(&backup);
    ada.say("second");
    bob.sync().run();
    ada.sync().run();
    assert_eq!(bob.reads(), ["second"]);
}

#[test]
fn a_new_device_reads_back_across_newcomers_and_a_wrong_last_key() {
    let (world, [mut ada, mut eve]) = World::with([ADA, EVE]);
    eve.submit(NewCommit { last_key: Some(Bytes(vec![7; 62])), ..eve.forge(|_| {}) }).unwrap();
    ada.say("second");
    let mut bob = world.person(BOB);
    ada.invite(BOB);
    assert_eq!(bob.reads(), ["first", "second"]);
    world.server().room(ROOM).shares_history = false;
    let mut cy = world.person(CY);
    eve.invite(CY);
    bob.say("third");
    assert_eq!(world.recovered(BOB, &bob.code()).reads(), ["first", "second", "third"]);
    assert_eq!(cy.reads(), ["(withheld)", "(withheld)", "third"]);
}

#[test]
fn authors_are_known_after_they_have_left_and_no_member_can_write_as_another() {
    let (world, [ada, mut eve]) = World::with([ADA, EVE]);
    let key = eve.group().key();
    world.server().room(ROOM).remove(ADA);
    let mut cy = world.person(CY);
    eve.invite(CY);
    assert_eq!(cy.reads(), ["first"]);

    let real = world.entry(2);
    let content = Content::open(&real.body.as_ref().unwrap().parse().unwrap(), &key, ADA).unwrap();
    let (invented, eve) = (World::new(1).person(ADA).own(), eve.own());
    let borrowed = Certificate { keys: eve.certificate.keys.clone(), ..ada.own().certificate };
    for (author, signer, shown) in [
        (ada.own().certificate, &eve, "(its author has not signed it)"),
        (borrowed, &eve, "(it is signed with keys that were not let in)"),
        (invented.certificate.clone(), &invented, "(it is signed with keys that were not let in)"),
    ] {
        let body = Content { author, ..content.clone() }.seal(ROOM, 1, &key, signer, &[]).ok();
        assert_eq!(cy.shows(Entry { body, ..real.clone() }), shown);
    }
}

#[test]
fn a_key_box_from_before_a_theft_is_replaced_instead_of_used() {
    let (world, [mut ada]) = World::with([ADA]);
    let (mut thief, code) = (ada.approved(), ada.code());
    let before = world.server().clone();
    ada.sign_out(thief.id, Some(&code)).run();
    world.server().restore(&before);
    for _ in 0..5 {
        thief.change_key_box(|account, _| account.draft().map(Some)).run();
    }
    assert!(!thief.can_get_key_of(ada.say("second")));
    assert_eq!(world.server().key_boxes[&ADA].identity.generation, 2);
}

#[test]
fn the_key_of_one_message_opens_no_other_with_the_same_salt() {
    let (world, [ada, _]) = World::with([ADA, EVE]);
    let sealed: SealedBody = world.entry(2).body.unwrap().parse().unwrap();
    let Envelope { salt, ciphertext, .. } = decode(&sealed.sealed).unwrap();
    let opens = |author| message_key(&ada.group().key(), author, salt).open("message", &ciphertext).is_some();
    assert!(opens(ADA) && !opens(EVE));
}

#[test]
fn the_server_can_not_pass_an_old_key_off_as_one_that_a_newcomer_may_have() {
    let (_, [ada]) = World::with([ADA]);
    let mut keyring = ada.load_room(ROOM).run().keyring;
    assert_eq!(keyring.covering(|_| true).len(), 1);
    keyring.commits[0].epoch = Epoch { group: 1, epoch: 9 };
    assert_eq!(keyring.covering(|_| true).len(), 0);
}
