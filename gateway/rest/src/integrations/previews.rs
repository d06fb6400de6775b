//! Previews of the links in messages, and copies of the pictures in cards. Only what a message names is fetched.

use std::collections::BTreeMap;

use axum::{
    Json as Answer,
    extract::State,
    response::{IntoResponse, Response},
};
use futures_util::future::try_join_all;
use http::header;
use integrations::previews::PreviewRequest;
use operations::{SignedIn, room_access::RoomAccess};
use protocol::{ErrorCode, Millis, RoomId, Seq, UserId, cards::CardMessage, current::CurrentMessage, markup};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::rules::programs::{
    bots::is_bot,
    integrations::{PagePreview, RecordId},
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::All,
};

/// Most messages of a request; most links, and most pictures, of each.
const MAX_MESSAGES: usize = 20;
const MAX_LINKS: usize = 3;
const MAX_PICTURES: usize = 5;
/// Characters of a message that its preview has.
const TEXT_CHARS: usize = 400;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Read))
        .add(route!(settings), Access::of(Permission::Read))
        .add(route!(set_settings), Access::of(Permission::Admin).for_restricted())
        .add(route!(picture), Access::of(Permission::Proof))
}

/// The messages whose previews are wanted.
#[derive(Deserialize, ToSchema)]
struct PreviewsRequest {
    /// At most 20 sequence numbers.
    #[schema(value_type = Vec<u64>)]
    seqs: Vec<Seq>,
}

/// The previews of a message.
#[derive(Serialize, ToSchema)]
struct MessagePreviews {
    /// The message's sequence number.
    seq: Seq,
    /// Those of its first three links that have one.
    previews: Vec<Preview>,
    /// For the addresses of pictures in a bot's message: the paths of copies on this server.
    pictures: BTreeMap<String, String>,
}

/// The preview of a link.
#[derive(Default, Serialize, ToSchema)]
struct Preview {
    /// `page`, or `message` for a message of this server. Ignore other types.
    #[serde(rename = "type")]
    kind: &'static str,
    /// The link.
    url: String,
    /// The title of a page.
    #[serde(skip_serializing_if = "Option::is_none")]
    title: Option<String>,
    /// What the page or message says, as plain text.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// What a page calls its site. It may lie: show the host of `url`, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    site: Option<String>,
    /// The picture of a page.
    #[serde(skip_serializing_if = "Option::is_none")]
    picture: Option<PreviewPicture>,
    /// The id of a message's room.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    room: Option<RoomId>,
    /// The name of that room; empty for a direct room.
    #[serde(skip_serializing_if = "Option::is_none")]
    room_name: Option<String>,
    /// The message's sequence number.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<Seq>,
    /// The id of its author.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    from: Option<UserId>,
    /// When it was sent, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    at: Option<Millis>,
}

/// A copy of a picture on this server.
#[derive(Serialize, ToSchema)]
struct PreviewPicture {
    /// Its path, which needs no token.
    url: String,
    /// In pixels.
    width: u32,
    /// In pixels.
    height: u32,
}

/// Whether links in a room get previews.
#[derive(Serialize, Deserialize, ToSchema)]
struct PreviewSettings {
    /// Whether they do.
    enabled: bool,
    /// Whether this server fetches pages at all. Ignored in requests.
    #[serde(skip_deserializing)]
    #[schema(required = false)]
    on_server: bool,
}

/// Get the previews of messages as they are now. The first request for a link may take some seconds. Messages without any are left
/// out, and so are those with `"previews": false` in their body.
#[utoipa::path(post, path = "/v1/rooms/{room}/previews", tag = "previews", operation_id = "get_previews",
    params(("room" = String, Path)), request_body = PreviewsRequest, responses((status = 200, body = All<MessagePreviews>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Json(PreviewsRequest { seqs }): Json<PreviewsRequest>,
) -> Result<Answer<All<MessagePreviews>>, Problem> {
    let room = access.id();
    if seqs.len() > MAX_MESSAGES {
        return Err(Problem::field("seqs", format!("at most {MAX_MESSAGES} numbers")));
    }
    access.not_encrypted("previews of links")?;
    if !rest.link_previews.are_enabled(room).await? {
        return Ok(Answer(All { items: Vec::new() }));
    }
    let (reader, messages) = (
        PreviewReader { rest: &rest, user: caller.user, room },
        rest.messages.current(caller.user, room, &seqs).await?,
    );
    let mut items = try_join_all(messages.iter().map(|message| Box::pin(reader.of_message(message)))).await?;
    items.retain(|item| !item.previews.is_empty() || !item.pictures.is_empty());
    Ok(Answer(All { items }))
}

/// Get whether links in a room get previews.
#[utoipa::path(get, path = "/v1/rooms/{room}/previews/settings", tag = "previews", operation_id = "get_preview_settings",
    params(("room" = String, Path)), responses((status = 200, body = PreviewSettings)))]
async fn settings(
    State(rest): State<Rest>,
    Checked(access): Checked<RoomAccess>,
) -> Result<Answer<PreviewSettings>, Problem> {
    let room = access.id();
    let is_encrypted = access.room.encryption.is_some();
    Ok(Answer(PreviewSettings {
        enabled: !is_encrypted && rest.link_previews.are_enabled(room).await?,
        on_server: rest.integrations.previews.is_some(),
    }))
}

/// Switch previews on or off in a room. That includes the pictures in cards.
#[utoipa::path(put, path = "/v1/rooms/{room}/previews/settings", tag = "previews", operation_id = "set_preview_settings",
    params(("room" = String, Path)), request_body = PreviewSettings, responses((status = 200, body = PreviewSettings)))]
async fn set_settings(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Json(PreviewSettings { enabled, .. }): Json<PreviewSettings>,
) -> Result<Answer<PreviewSettings>, Problem> {
    rest.link_previews.set_enabled(caller, access, enabled).await?;
    Ok(Answer(PreviewSettings { enabled, on_server: rest.integrations.previews.is_some() }))
}

/// Get the picture of a preview.
#[utoipa::path(get, path = "/v1/preview-pictures/{picture}", tag = "previews", operation_id = "get_preview_picture",
    params(("picture" = String, Path)), security(()),
    responses((status = 200, description = "The picture, as WebP", body = inline(schema::Binary), content_type = "application/octet-stream")))]
async fn picture(State(rest): State<Rest>, Path(picture): Path<RecordId>) -> Result<Response, Problem> {
    let not_found = || Problem::new(ErrorCode::NotFound, "no such picture");
    let webp = rest
        .integrations
        .previews
        .as_ref()
        .ok_or_else(not_found)?
        .picture(picture)
        .await?
        .ok_or_else(not_found)?;
    Ok(([(header::CONTENT_TYPE, "image/webp"), (header::CACHE_CONTROL, "private, max-age=3600")], webp)
        .into_response())
}

/// Finds previews for somebody who reads a room.
struct PreviewReader<'a> {
    rest: &'a Rest,
    user: UserId,
    room: RoomId,
}

impl PreviewReader<'_> {
    async fn of_message(&self, message: &CurrentMessage) -> Result<MessagePreviews, Problem> {
        let (links, pictures) = addresses(message);
        let written_at = message.edited_at.unwrap_or(message.entry.at);
        let previews = try_join_all(links.into_iter().map(|url| self.of_link(url, written_at)));
        let copies = try_join_all(pictures.iter().map(|url| self.fetch(url, written_at)));
        let (previews, copies) = tokio::try_join!(previews, copies)?;
        let copied =
            |(url, copy): (&String, Option<PagePreview>)| Some((url.clone(), self.copy(copy?.picture?).url));
        let pictures = pictures.iter().zip(copies).filter_map(copied).collect();
        Ok(MessagePreviews {
            seq: message.entry.seq,
            previews: previews.into_iter().flatten().collect(),
            pictures,
        })
    }

    async fn of_link(&self, url: String, written_at: Millis) -> Result<Option<Preview>, Problem> {
        let own = url
            .strip_prefix(&self.rest.settings.public_url)
            .filter(|rest| rest.is_empty() || rest.starts_with(['/', '#']));
        if let Some(own) = own {
            let Some((room, seq)) = message_in(own) else { return Ok(None) };
            return self.of_own_message(url, room, seq).await;
        }
        Ok(self.fetch(&url, written_at).await?.map(|PagePreview { title, text, site, picture }| {
            let picture = picture.map(|picture| self.copy(picture));
            Preview { kind: "page", url, title: Some(title), text, site, picture, ..Preview::default() }
        }))
    }

    async fn of_own_message(&self, url: String, room: RoomId, seq: Seq) -> Result<Option<Preview>, Problem> {
        let read = async {
            let room_name = self.rest.room_access.of(room, self.user).await?.may_read()?.room.name;
            Ok::<_, Problem>((room_name, self.rest.messages.undeleted_message(self.user, room, seq).await?))
        };
        let (room_name, message) = match read.await {
            Err(hidden)
                if matches!(
                    hidden.code(),
                    ErrorCode::NotFound | ErrorCode::NotAMember | ErrorCode::Banned
                ) =>
            {
                return Ok(None);
            }
            read => read?,
        };
        Ok(Some(Preview {
            kind: "message",
            url,
            text: Some(message.plain_text().unwrap_or_default().chars().take(TEXT_CHARS).collect()),
            room: Some(room),
            room_name: Some(room_name),
            seq: Some(seq),
            from: Some(message.entry.from),
            at: Some(message.entry.at),
            ..Preview::default()
        }))
    }

    async fn fetch(&self, url: &str, written_at: Millis) -> Result<Option<PagePreview>, Problem> {
        let Self { rest, user, room } = *self;
        let Some(previews) = &rest.integrations.previews else { return Ok(None) };
        let request = PreviewRequest {
            user,
            room,
            url,
            written_at,
            pictures: rest.files.get().map(|files| &files.storage),
        };
        Ok(previews.get(request, || rest.rates.previews.take(&user).is_ok()).await?)
    }

    fn copy(&self, (id, width, height): (RecordId, u32, u32)) -> PreviewPicture {
        PreviewPicture {
            url: format!("{}/v1/preview-pictures/{id}", self.rest.settings.path_prefix()),
            width,
            height,
        }
    }
}

/// The links of a message that get previews, and the addresses of its pictures.
fn addresses(message: &CurrentMessage) -> (Vec<String>, Vec<String>) {
    let body: Value = message.entry.body.as_ref().and_then(|body| body.parse().ok()).unwrap_or_default();
    let of_bot = is_bot(message.entry.from)
        .then(|| CardMessage::deserialize(&body).ok())
        .flatten()
        .unwrap_or_default();
    let is_shown = body["previews"] != false && of_bot.cards.is_empty();
    let links = markup::links(body["text"].as_str().filter(|_| is_shown).unwrap_or_default());
    let in_cards = of_bot.cards.into_iter().filter_map(|card| card.picture?.url);
    let pictures = of_bot.sender.and_then(|sender| sender.picture).into_iter().chain(in_cards);
    (first_pages(links, MAX_LINKS), first_pages(pictures, MAX_PICTURES))
}

/// The first web addresses, each once.
fn first_pages(urls: impl IntoIterator<Item = String>, most: usize) -> Vec<String> {
    let mut first = Vec::new();
    for url in urls {
        if first.len() < most && url.starts_with(['h', 'H']) && !first.contains(&url) {
            first.push(url);
        }
    }
    first
}

/// The message that the web client shows at this path and fragment.
fn message_in(address: &str) -> Option<(RoomId, Seq)> {
    let (room, seq) = address.split_once("#/room/")?.1.split_once('/')?;
    room.parse().ok().zip(seq.parse().ok())
}
