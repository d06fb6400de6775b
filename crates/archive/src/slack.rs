//! Translates Slack's export: lists of users and rooms, and a folder for each room with a list of messages for each day.

mod text;

use std::collections::{BTreeMap, HashMap, HashSet};

use cards::{People, slack::exported};
use serde_json::{Value, json};

use self::text::{Channel, Texts};
use crate::{
    container::{garbled, is_of_system, normalise, packed_by_windows},
    format::{Attachment, Id, Member, MemberRole, Message, Reaction, Room, RoomKind, Time, User, UserKind},
    json::Fields,
    notes::Skipped,
};

pub(crate) const USER_FILES: [&str; 2] = ["users.json", "org_users.json"];
pub(crate) const ROOM_FILES: [(&str, RoomKind); 4] = [
    ("channels.json", RoomKind::Public),
    ("groups.json", RoomKind::Private),
    ("mpims.json", RoomKind::Group),
    ("dms.json", RoomKind::Direct),
];
/// Where slackdump and similar tools add the files, each as `ID/NAME`.
pub(crate) const UPLOADS_FOLDER: &str = "__uploads/";
/// Longest record of a user or a room, in MiB. A room's record lists all its members.
pub(crate) const RECORD_MIB: usize = 32;
/// Longest record of a message, in MiB. It is lower because the conversion makes several copies, and mentions grow into names.
pub(crate) const MESSAGE_MIB: usize = 4;
const SLACKBOT: &str = "USLACKBOT";
pub(crate) const NOTICES: Skipped = Skipped::Expected("notices of joins, topics, pins and the like");

/// Takes the users first, then the rooms, then the messages.
#[derive(Default)]
pub(crate) struct Slack {
    users: BTreeMap<String, User>,
    /// The user of each bot id.
    bots: HashMap<String, String>,
    channels: HashMap<String, Channel>,
    /// The rooms that a folder may belong to, by its path in lower case.
    folders: HashMap<String, HashSet<Id>>,
    /// The same for paths in the code pages of Windows, in which case matters.
    windows_folders: HashMap<String, HashSet<Id>>,
    /// The paths of the files that the archive contains, by their ids. A file that was shared in several rooms may have a copy in each.
    uploads: HashMap<String, Vec<String>>,
    pins: HashMap<Id, HashSet<String>>,
}

impl Slack {
    /// `paths` are those of all files in the archive.
    pub(crate) fn new<'a>(paths: impl Iterator<Item = &'a str>) -> Self {
        let mut slack = Self::default();
        for (id, path) in paths.filter_map(|path| Some((upload_id(path)?, path))) {
            slack.uploads.entry(id.to_owned()).or_default().push(path.to_owned());
        }
        slack
    }

    pub(crate) fn user(&mut self, user: &Value) -> Result<(), Skipped> {
        let (id, profile) = (user.first_text(&["id"]).ok_or("a user without an id")?, &user["profile"]);
        let is = |flags: &[&str]| flags.iter().any(|flag| user[flag] == true);
        let kind = if is(&["is_bot"]) || id == SLACKBOT {
            UserKind::Bot
        } else if is(&["is_restricted", "is_ultra_restricted", "is_stranger"]) {
            UserKind::Guest
        } else {
            UserKind::Member
        };
        self.bots.extend(profile.first_text(&["bot_id"]).map(|bot| (bot.to_owned(), id.to_owned())));
        self.users.entry(id.to_owned()).or_insert(User {
            id: Id::new(id),
            name: user.text("name").to_owned(),
            display_name: profile.text("display_name").to_owned(),
            full_name: profile.first_text(&["real_name"]).unwrap_or(user.text("real_name")).to_owned(),
            email: profile.text("email").to_owned(),
            kind,
            disabled: is(&["deleted"]),
            administrator: is(&["is_admin", "is_owner"]),
            ..User::default()
        });
        Ok(())
    }

    /// `folder` has the room's list: it is empty, or names one workspace of an organisation.
    pub(crate) fn room(&mut self, room: &Value, kind: RoomKind, folder: &str) -> Result<Room, Skipped> {
        let (id, name) =
            (Id::new(room.first_text(&["id"]).ok_or("a room without an id")?), room.text("name"));
        let is_named = matches!(kind, RoomKind::Public | RoomKind::Private);
        let description =
            |key: &str| if is_named { room[key].text("value").to_owned() } else { String::new() };
        self.channels.entry(id.0.clone()).or_insert_with(|| Channel {
            name: name.to_owned(),
            is_public: kind == RoomKind::Public && room["is_private"] != true,
            workspace: folder.to_owned(),
            members: room.texts("members").map(str::to_owned).collect(),
            descriptions: ["topic", "purpose"].map(description),
        });
        for name in garbled(name).into_iter().chain(normalise(name)).chain([id.0.clone()]) {
            self.folders.entry(format!("{folder}{name}").to_lowercase()).or_default().insert(id.clone());
        }
        for name in packed_by_windows(name) {
            self.windows_folders.entry(format!("{folder}{name}")).or_default().insert(id.clone());
        }
        self.pins.insert(id.clone(), room.list("pins").iter().map(|pin| pin.text("id").to_owned()).collect());
        let member = |user| Member {
            role: if user == room.text("creator") { MemberRole::Owner } else { MemberRole::Member },
            ..Member::new(user)
        };
        // The public channels of one workspace are hidden from the others.
        let is_hidden = kind == RoomKind::Public && (room["is_private"] == true || !folder.is_empty());
        Ok(Room {
            id,
            kind: if is_hidden { RoomKind::Private } else { kind },
            is_public_in_source: is_hidden && room["is_private"] != true,
            name: if is_named { name.to_owned() } else { String::new() },
            created_at: time(&room["created"]),
            archived: is_named && room["is_archived"] == true,
            members: room.texts("members").map(member).collect(),
            ..Room::default()
        })
    }

    /// A topic may name any other room, so it is known only after all rooms are read.
    pub(crate) fn topic(&self, room: &Id) -> String {
        let plain = |text: &String| exported::plain(&self.texts(room).resolved(text));
        let Some(channel) = self.channels.get(&room.0) else { return String::new() };
        let [topic, purpose] = channel.descriptions.each_ref().map(plain);
        with_purpose(&topic, &purpose)
    }

    pub(crate) fn room_of_folder(&self, folder: &str) -> Result<Id, Skipped> {
        let rooms = self.folders.get(&folder.to_lowercase()).or(self.windows_folders.get(folder));
        match Vec::from_iter(rooms.into_iter().flatten())[..] {
            [room] => Ok(room.clone()),
            [] => {
                Err("a file of messages whose folder belongs to no room: name it as its channel's id, or pack the zip with names in UTF-8".into())
            }
            _ => Err("a file of messages whose folder may belong to several rooms".into()),
        }
    }

    /// `folder` has the message's file, and ends with a slash.
    pub(crate) fn message(&mut self, room: &Id, folder: &str, record: &Value) -> Result<Message, Skipped> {
        let subtype = record.text("subtype");
        if matches!(subtype, "message_changed" | "message_deleted") {
            return Err(Skipped::Expected("earlier versions of edited and deleted messages"));
        }
        let notices =
            ["channel_", "group_", "pinned_", "unpinned_", "bot_add", "bot_remove", "message_replied"];
        if notices.iter().any(|start| subtype.starts_with(start)) {
            return Err(NOTICES);
        }
        let (id, at) =
            stamp(&record["ts"]).zip(time(&record["ts"])).ok_or("a message without a valid `ts`")?;
        let reply_to = stamp(&record["thread_ts"]).filter(|parent| *parent != id).map(Id);
        let reaction = |one: &Value| Reaction {
            emoji: exported::reaction(one.text("name")),
            users: one.texts("users").map(Id::new).collect(),
        };
        let old_file = Some(&record["file"])
            .filter(|file| file.is_object() && subtype == "file_share" && record.list("files").is_empty());
        let mut message = Message {
            pinned: self.pins.get(room).is_some_and(|pins| pins.contains(&id))
                || record.texts("pinned_to").any(|to| to == &**room),
            id: Id(id),
            room: room.clone(),
            from: self.author(record)?,
            at,
            thread: reply_to.is_some(),
            also_in_room: reply_to.is_some() && matches!(subtype, "thread_broadcast" | "reply_broadcast"),
            reply_to,
            edited_at: time(&record["edited"]["ts"]),
            deleted: subtype == "tombstone",
            reactions: record.list("reactions").iter().map(reaction).collect(),
            ..Message::default()
        };
        self.add_content(record, &mut message);
        record
            .list("files")
            .iter()
            .chain(old_file)
            .for_each(|file| self.add_file(file, folder, &mut message));
        // Without content it would be left out, and its replies would lose their thread.
        if message.text.trim().is_empty() && message.files.is_empty() && !message.deleted {
            if subtype == "huddle_thread" {
                message.text = "_Huddle_".to_owned();
            } else if stamp(&record["thread_ts"]).as_ref() == Some(&message.id.0) {
                message.text = "_No text_".to_owned();
            }
        }
        Ok(message)
    }

    pub(crate) fn into_users(self) -> impl Iterator<Item = User> {
        self.users.into_values()
    }

    /// Bots, and people of other organisations, are known only from their messages.
    fn author(&mut self, record: &Value) -> Result<Id, Skipped> {
        let bot = record.first_text(&["bot_id"]).map(|bot| self.bots.get(bot).map_or(bot, String::as_str));
        let nameless = matches!(record.text("subtype"), "bot_message" | "tombstone" | "huddle_thread")
            .then_some(SLACKBOT);
        let user = record.first_text(&["user"]).or(record["comment"].first_text(&["user"]));
        let id = user.or(bot).or(nameless).ok_or("a message without an author")?;
        if !self.users.contains_key(id) {
            let (kind, name) = match bot {
                _ if id == SLACKBOT => (UserKind::Bot, Some("Slackbot")),
                Some(_) => (
                    UserKind::Bot,
                    record["bot_profile"].first_text(&["name"]).or(record.first_text(&["username"])).or(bot),
                ),
                None => (UserKind::Placeholder, record["user_profile"].first_text(&["real_name", "name"])),
            };
            let user =
                |name: &str| User { id: Id::new(id), kind, display_name: name.to_owned(), ..User::default() };
            self.users.extend(name.map(|name| (id.to_owned(), user(name))));
        }
        Ok(Id::new(id))
    }

    fn add_content(&self, record: &Value, message: &mut Message) {
        let texts = self.texts(&message.room);
        let written = record["comment"].first_text(&["comment"]).unwrap_or(record.text("text"));
        let mut text = texts.resolved(written);
        message.text = if record.text("subtype") == "me_message" && !text.trim().is_empty() {
            text = format!("_{}_", text.trim());
            exported::from_mrkdwn(&text)
        } else {
            texts.markdown(written, record.list("blocks"))
        };
        // Rich text repeats `text`, and this server makes its own previews of links.
        let has_blocks =
            text.is_empty() || record.list("blocks").iter().any(|block| block["type"] != "rich_text");
        let blocks = if has_blocks { record.list("blocks") } else { &[] };
        // Without a link in the text, as in the post of a feed, no preview would replace the attachment.
        let is_preview = |one: &Value| {
            !one["from_url"].is_null() && (text.contains("://") || one["is_msg_unfurl"] == true)
        };
        let is_content = |one: &&Value| !is_preview(one) || one["is_share"] == true;
        let attachments: Vec<_> = record.list("attachments").iter().filter(is_content).collect();
        if !blocks.is_empty() || !attachments.is_empty() {
            let mut payload = json!({ "blocks": blocks, "attachments": attachments });
            texts.resolve_all(&mut payload);
            if !blocks.is_empty() {
                // It is shown unless the blocks repeat it.
                (payload["text"], message.text) = (text.into(), String::new());
            }
            add_cards(&payload, message);
        }
        if let Some(name) = record
            .first_text(&["username"])
            .filter(|_| record["user"].is_null() || !record["bot_id"].is_null())
        {
            message.fields.insert("sender".to_owned(), json!({ "name": name }));
        }
    }

    fn add_file(&self, file: &Value, folder: &str, message: &mut Message) {
        let (name, url) = (
            file.first_text(&["name", "title"]).unwrap_or_default(),
            file.first_text(&["url_private_download", "url_private"]),
        );
        match url.filter(|_| file["is_external"] == true) {
            Some(url) => {
                let link = exported::from_mrkdwn(
                    &self.texts(&message.room).resolved(&format!("<{url}|{}>", cards::slack::escape(name))),
                );
                message.text = format!("{}\n{link}", message.text).trim_start().to_owned();
            }
            None => message.files.push(Attachment {
                name: name.to_owned(),
                path: self
                    .uploads
                    .get(file.text("id"))
                    .and_then(|copies| copies.iter().find(|path| path.starts_with(folder)).or(copies.last()))
                    .cloned(),
                url: url.map(str::to_owned),
            }),
        }
    }

    fn texts<'a>(&'a self, room: &'a str) -> Texts<'a> {
        Texts { users: &self.users, channels: &self.channels, room }
    }
}

/// A room has one description, where a channel has two.
pub(crate) fn with_purpose(topic: &str, purpose: &str) -> String {
    match (topic.trim(), purpose.trim()) {
        ("", only) | (only, "") => only.to_owned(),
        (topic, purpose) if topic == purpose => topic.to_owned(),
        (topic, purpose) => format!("{topic} · {purpose}"),
    }
}

/// The id of the uploaded file at `__uploads/ID/NAME`, `attachments/ID-NAME` or `CHANNEL/attachments/ID-NAME`.
fn upload_id(path: &str) -> Option<&str> {
    let (folder, name) = path.rsplit_once('/').filter(|_| !is_of_system(path))?;
    match folder.strip_prefix(UPLOADS_FOLDER) {
        Some(inside) => inside.split('/').next(),
        None if folder.rsplit('/').next() == Some("attachments") => Some(name.split_once('-')?.0),
        None => None,
    }
}

/// Adds the content of a payload in the format of Slack's webhooks below the message's text.
pub(crate) fn add_cards(payload: &Value, message: &mut Message) {
    let parsed =
        cards::slack::parse(Some("application/json"), payload.to_string().as_bytes(), &People::default());
    let Ok(cards::Post { message: shown, .. }) = parsed else { return };
    if !shown.cards.is_empty() {
        let lead = Some(message.text.clone()).filter(|text| !text.is_empty()).or(shown.lead);
        message.fields.extend(lead.map(|lead| ("lead".to_owned(), lead.into())));
        message.fields.insert("cards".to_owned(), json!(shown.cards));
    }
    message.text = format!("{}\n\n{}", message.text, shown.text).trim_start_matches('\n').to_owned();
}

/// A message's `ts`, which is also its id. Some tools turn it into a number.
fn stamp(value: &Value) -> Option<String> {
    value
        .as_f64()
        .map(|seconds| format!("{seconds:.6}"))
        .or_else(|| Some(value.as_str().filter(|text| !text.is_empty())?.to_owned()))
}

fn time(value: &Value) -> Option<Time> {
    let stamp = stamp(value)?;
    let (seconds, fraction) = stamp.split_once('.').unwrap_or((&stamp, ""));
    Time::new(format!("{seconds}{fraction:0<3.3}").parse().ok()?)
}
