//! Sealed messages. Unlike MLS's own, they open in any order, more than once, and on a device that has joined later.

use protocol::{
    Body, Entry, Kind, RoomId, Seq, UserId,
    encryption::{PLACEHOLDER, SealedFile},
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::{
    attachments,
    bytes::{Array, Bytes, KeyId, Signature, decode, encode},
    crypto::{Secret, hash, is_signed},
    error::{Error, require},
    group::OwnDevice,
    identity::Certificate,
    room_key::RoomKey,
};

const FORMAT: u8 = 1;
/// Contents are padded to a multiple of this, so that "yes" and "no" have the same size.
const PADDING: usize = 128;
/// Fields of which the server gets a copy, for unread counts and threads. No edit changes them.
const READABLE: [&str; 3] = ["mentions", "thread", "also_in_room"];
/// The field of a sealed edit that has its [`Original`].
const ORIGINAL: &str = "$original";

/// Names a message independently of where the server has put it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MessageId {
    pub(crate) author: [u8; 16],
    pub(crate) id: [u8; 16],
}

/// What the author signs, together with the room key's id.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Content {
    pub(crate) author: Certificate,
    pub(crate) id: [u8; 16],
    pub(crate) kind: Kind,
    pub(crate) target: Option<Seq>,
    /// `None` if the target is not sealed, or the author could not read it.
    pub(crate) target_id: Option<MessageId>,
    /// The newest message that the author had read.
    pub(crate) after: Option<(Seq, MessageId)>,
    /// JSON, as in other rooms.
    pub(crate) body: String,
}

/// What no edit changes of a message. Edits repeat it, because outside the log the newest one stands for its message.
#[derive(Serialize, Deserialize)]
pub(crate) struct Original {
    kind: Kind,
    target: Option<Seq>,
    readable: Map<String, Value>,
}

impl Original {
    pub(crate) fn of(message: &Entry, body: Option<&Body>) -> Self {
        let readable = body.into_iter().flat_map(|body| readable(body.as_json())).collect();
        Self { kind: message.kind.clone(), target: message.target, readable }
    }

    /// The JSON that is sealed for an edit with this body.
    pub(crate) fn add_to(&self, edit: &str) -> String {
        let mut fields: Map<String, Value> = serde_json::from_str(edit).unwrap_or_default();
        fields.insert(ORIGINAL.to_owned(), json!(self));
        Value::Object(fields).to_string()
    }
}

/// The body of an entry, as the server sees it.
#[derive(Deserialize)]
pub(crate) struct SealedBody {
    pub(crate) sealed: Bytes,
    pub(crate) commit: u64,
    pub(crate) key: KeyId,
}

impl SealedBody {
    fn envelope(&self) -> Result<Envelope, Error> {
        require(self.sealed.first() == Some(&FORMAT), "it has the format of a later version")?;
        decode(&self.sealed)
    }

    pub(crate) fn message_key(&self, key: &RoomKey, author: UserId) -> Result<Secret, Error> {
        Ok(message_key(key, author, self.envelope()?.salt))
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Envelope {
    format: u8,
    pub(crate) salt: [u8; 16],
    /// A hash of the message's key. A ciphertext alone could be made to open under two keys.
    commitment: [u8; 32],
    pub(crate) ciphertext: Bytes,
}

/// Opens one message, and no other: somebody who copies the salt is another author.
pub(crate) fn message_key(key: &RoomKey, author: UserId, salt: [u8; 16]) -> Secret {
    key.secret.derive("message key", &(author, salt))
}

impl Content {
    pub(crate) fn message_id(&self) -> MessageId {
        MessageId { author: self.author.identity.user.to_bytes(), id: self.id }
    }

    pub(crate) fn seal(
        &self,
        room: RoomId,
        commit: u64,
        key: &RoomKey,
        me: &OwnDevice,
        files: &[SealedFile],
    ) -> Result<Body, Error> {
        let mut plain = encode(&(self, me.secret.sign("message", &(key.id(room), self))));
        plain.resize(plain.len().next_multiple_of(PADDING), 0);
        let Array(salt) = me.random.array();
        let secret = message_key(key, self.author.identity.user, salt);
        let commitment = hash("message key", &secret).0;
        let envelope = Envelope {
            format: FORMAT,
            salt,
            commitment,
            ciphertext: secret.seal("message", &plain, &me.random),
        };
        let mut body = json!({ "sealed": Bytes(encode(&envelope)), "commit": commit, "key": key.id(room) });
        if self.kind != Kind::Reaction {
            body["text"] = PLACEHOLDER.into();
        }
        if self.kind.is_message() {
            readable(&self.body).for_each(|(name, value)| body[name] = value);
        }
        if !files.is_empty() {
            body["files"] = json!(files);
        }
        Body::new(&body).map_err(|_| Error::TooLarge)
    }

    /// Checks the device's signature. The caller checks its certificate, and the message's place.
    pub(crate) fn open(sealed: &SealedBody, key: &RoomKey, from: UserId) -> Result<Self, Error> {
        Self::open_with(sealed, &sealed.message_key(key, from)?, from)
    }

    /// The same with the key of this one message.
    pub(crate) fn open_with(sealed: &SealedBody, secret: &Secret, from: UserId) -> Result<Self, Error> {
        let envelope = sealed.envelope()?;
        require(hash("message key", secret).0 == envelope.commitment, "it has another author or key")?;
        let plain =
            secret.open("message", &envelope.ciphertext).ok_or_else(|| Error::invalid("it is damaged"))?;
        let (content, signature): (Self, Signature) = decode(&plain)?;
        let is_authentic = content.author.identity.user == from
            && is_signed(&content.author.keys.signing, "message", &(sealed.key, &content), &signature);
        require(is_authentic, "its author has not signed it")?;
        Ok(content)
    }

    /// The body. That of an edit which stands for the message `edited` gets the readable fields of its [`Original`].
    pub(crate) fn body(&self, edited: Option<&Entry>) -> Result<Body, Error> {
        let body = serde_json::from_str(&self.body).map_err(|_| Error::invalid("its content is no body"))?;
        let body = attachments::reveal(body);
        if self.kind != Kind::Edit {
            return Ok(body);
        }
        let mut fields: Map<String, Value> = body.parse().unwrap_or_default();
        let signed = fields.remove(ORIGINAL).and_then(|original| Original::deserialize(original).ok());
        if let Some(edited) = edited {
            let original = signed.unwrap_or_else(|| Original::of(edited, edited.body.as_ref()));
            let is_in_place = (&original.kind, original.target) == (&edited.kind, edited.target);
            require(is_in_place, "its author gave it another kind or target")?;
            fields.retain(|name, _| !READABLE.contains(&name.as_str()));
            fields.extend(original.readable);
        }
        Body::new(&fields.into()).map_err(Error::invalid)
    }
}

fn readable(body: &str) -> impl Iterator<Item = (String, Value)> {
    let fields: Map<String, Value> = serde_json::from_str(body).unwrap_or_default();
    fields.into_iter().filter(|(name, value)| READABLE.contains(&name.as_str()) && !value.is_null())
}
