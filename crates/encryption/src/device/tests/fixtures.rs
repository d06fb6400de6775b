//! Pins our own formats. `client-web/test/integration/mls.test.ts` gets the same known answers with other code.

use protocol::Kind;
use serde_json::{Value, from_value, json};

use super::world::*;
use crate::{
    api::{Array, Bytes, Certificate, DeviceKeys, Epoch, Identity, KeyBox},
    contacts::Contacts,
    crypto::{Random, Secret},
    device::approval::approval_digits,
    group::OwnDevice,
    key_box::PersonSecrets,
    message::{Content, MessageId},
    recovery_code::RecoveryCode,
    room_key::RoomKey,
};

fn answers() -> Value {
    let random = Random::seeded([0; 32]);
    let (code, person, secret) = (RecoveryCode::new(&random), Secret([1; 32]), Secret([2; 32]));
    let (identity, other) =
        (Identity::new(ADA, &code.secret(ADA), 1, &person), Identity::new(BOB, &secret, 1, &person));
    let keys = DeviceKeys::new(protocol::DeviceId::from_u128(9), &secret);
    let me = OwnDevice {
        certificate: Certificate::new(&identity, &person, keys.clone()),
        secret,
        random: random.clone(),
    };
    let secrets = PersonSecrets {
        signing: person,
        backup_keys: vec![Secret([3; 32])],
        contacts: Contacts::default(),
        incarnation: None,
    };
    let [first, second] =
        [1, 2].map(|epoch| RoomKey { epoch: Epoch { group: 1, epoch }, secret: random.secret() });
    let (target, nonce, challenge) =
        (MessageId { author: BOB.to_bytes(), id: [4; 16] }, random.array(), random.array());
    let content = Content {
        author: me.certificate.clone(),
        id: [5; 16],
        kind: Kind::Reply,
        target: Some(300),
        target_id: Some(target),
        after: Some((300, target)),
        body: json!({ "text": "Grüße 👋" }).to_string(),
    };
    json!({
        "code": code.to_string(),
        "other": other,
        "safety_number": identity.safety_number(BOB, other.root),
        "nonce": nonce,
        "challenge": challenge,
        "digits": approval_digits(&identity, &keys, nonce, challenge),
        "key_box": KeyBox::new(identity, 1, vec![keys], &secrets, &random),
        "room": ROOM,
        "second_key": Array(second.secret.0),
        "last_key": second.seal_last(&first, &random),
        "message": content.seal(ROOM, 1, &first, &me, &[]).unwrap(),
    })
}

#[test]
fn our_formats_give_the_known_answers() {
    assert_eq!(
        answers(),
        serde_json::from_str::<Value>(include_str!("../../../fixtures/known-answers.json")).unwrap()
    );
}

/// Ada's device has missed Bob's commit and his message.
#[test]
fn what_a_device_and_the_server_have_stored_opens() {
    let stored: Value = serde_json::from_str(include_str!("../../../fixtures/stored-1.json")).unwrap();
    let world = World::new(1);
    let mut server = world.server();
    (server.signed_in, server.key_boxes) = from_value(stored["accounts"].clone()).unwrap();
    let room = server.room(ROOM);
    (room.members, room.log, room.commits, room.backups) = from_value(stored["room"].clone()).unwrap();
    let caller = *server.signed_in.first().unwrap();
    drop(server);
    let mut ada = TestHost { caller, ..world.sign_in(ADA).host }.device();
    let records: Vec<(String, Bytes)> = from_value(stored["records"].clone()).unwrap();
    ada.host.records.lock().unwrap().extend(records.into_iter().map(|(name, record)| (name, record.0)));
    assert_eq!(ada.reads(), ["first", "second"]);
    assert_eq!(ada.sync_room(ROOM).run().commit, 2, "it has not joined again");
    assert_eq!(world.recovered(BOB, stored["code"].as_str().unwrap()).reads(), ["first", "second"]);
}
