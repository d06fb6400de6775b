//! The ids of Mattermost's posts, which have none in the export.

use serde_json::json;

use crate::format::{Id, Message};

/// The two parts of such an id. Both are a stored format.
#[derive(Debug, Clone, Copy)]
pub struct PostId<'a> {
    /// The time and the author. They never change, but several posts may share them.
    pub stem: &'a str,
    /// A hash of the content, which an edit changes.
    pub fingerprint: u32,
}

impl<'a> PostId<'a> {
    /// For a post whose id is only the stem so far.
    pub(crate) fn of(post: &'a Message) -> Self {
        let parent = post.reply_to.as_ref().and_then(PostId::parse).map(|parent| parent.stem);
        let hash = blake3::hash(json!([post.text, post.files, parent]).to_string().as_bytes());
        let start = hash.as_bytes().first_chunk().expect("a hash has 32 bytes");
        Self { stem: &post.id, fingerprint: u32::from_be_bytes(*start) }
    }

    /// The reverse of [`Self::to_id`].
    pub fn parse(id: &'a Id) -> Option<Self> {
        let (stem, fingerprint) = id.rsplit_once(' ')?;
        Some(Self { stem, fingerprint: u32::from_str_radix(fingerprint, 16).ok()? })
    }

    /// The id of the message. Those of one stem sort by their fingerprints.
    pub fn to_id(self) -> Id {
        Id(format!("{} {:08x}", self.stem, self.fingerprint))
    }
}
