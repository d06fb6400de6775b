//! The body of a request to FCM.
//!
//! It has a `notification`, because iOS starts no closed app for data alone. An app can ask for data alone on Android. The server does not know the user's language, so title and
//! body have only names and the message's text.

use protocol::Millis;
use serde_json::{Value, json};
use store::rules::notifications::devices::AppOptions;

use crate::{
    payload::{Payload, Urgency},
    web_push::TTL,
};

/// Most bytes of `notification` and `data` as JSON. FCM and Apple accept 4,096 bytes, of which the platforms' own fields need some.
const MAX_CONTENT_BYTES: usize = 3_600;

pub(super) fn request(address: &str, app: AppOptions, payload: &Payload, now: Millis) -> Value {
    let (android_priority, apple_priority) = match payload.urgency {
        Urgency::High => ("HIGH", "10"),
        Urgency::Normal => ("NORMAL", "5"),
    };
    let mut message = content(payload, app);
    message[if app.has_installation_id { "fid" } else { "token" }] = json!(address);
    // With the same tag or collapse id, a notification replaces the earlier one of its room.
    message["android"] = json!({
        "priority": android_priority,
        "ttl": format!("{}s", TTL.as_secs()),
        "notification": { "tag": payload.room, "default_sound": true },
    });
    message["apns"] = json!({
        "headers": {
            "apns-priority": apple_priority,
            "apns-expiration": (now / 1_000 + TTL.as_secs()).to_string(),
            "apns-collapse-id": payload.room,
        },
        "payload": { "aps": { "sound": "default" } },
    });
    if app.is_data_only {
        let take =
            |object: &mut Value| object.as_object_mut().and_then(|fields| fields.remove("notification"));
        take(&mut message["android"]);
        message["apns"]["payload"]["aps"]["alert"] = json!(take(&mut message));
    }
    json!({ "message": message })
}

/// Shortens the text until the content fits.
fn content(payload: &Payload, app: AppOptions) -> Value {
    let (data, mut text) = (data(payload), payload.text.as_deref().unwrap_or_default());
    loop {
        let shown = notification(payload, text);
        let mut content = json!({ "notification": shown, "data": data });
        for (name, value) in shown.as_object().into_iter().flatten().filter(|_| app.is_data_only) {
            content["data"][name] = value.clone();
        }
        if text.is_empty() || content.to_string().len() <= MAX_CONTENT_BYTES {
            return content;
        }
        text = &text[..text.floor_char_boundary(text.len() * 3 / 4)];
    }
}

fn notification(Payload { room_name, from_name, .. }: &Payload, text: &str) -> Value {
    match (room_name.as_str(), text) {
        ("", "") => json!({ "title": from_name }),
        ("", text) => json!({ "title": from_name, "body": text }),
        (room, "") => json!({ "title": room, "body": from_name }),
        (room, text) => json!({ "title": room, "body": format!("{from_name}: {text}") }),
    }
}

/// FCM accepts only strings as values, and reserves the key `from`.
fn data(payload: &Payload) -> Value {
    let fields = [
        ("type", Some(payload.kind.to_owned())),
        ("user", Some(payload.user.to_string())),
        ("room", Some(payload.room.to_string())),
        ("external_room", payload.external_room.clone()),
        ("seq", Some(payload.seq.to_string())),
        ("at", Some(payload.at.to_string())),
        ("sender", Some(payload.from.to_string())),
        ("is_mentioned", Some(payload.is_mentioned.to_string())),
        ("thread", payload.thread.map(|root| root.to_string())),
    ];
    fields.into_iter().filter_map(|(key, value)| Some((key, value?))).collect()
}
