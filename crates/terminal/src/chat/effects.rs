//! Carries out what the state decides: messages through the client, requests in tasks of their own.

use std::{ops::ControlFlow, path::PathBuf, sync::Arc, time::Duration};

use anyhow::{Context, Result, bail};
use client::{Client, Events, files::FileInfo, rest::HttpMethod};
use protocol::{RoomId, Seq};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{sync::mpsc, task::JoinSet};

use super::{
    Next,
    drafts::Drafts,
    listed,
    screen::Screen,
    state::{Answer, Output, Request},
    transfers::{Transfer, TransferNews},
};
use crate::{
    accounts::replace_file,
    dialog::{Dialog, Prompt},
    encryption::Task,
    files,
    rooms::{self, Found, Room},
    session::{Items, Profile, Session, encoded},
};

/// Answers that wait for the screen. Further requests wait until there is room.
const ANSWERS: usize = 64;

/// Texts of a dialog that wait for the screen. The dialog waits with the next one.
const PROMPTS: usize = 1;

/// The longest wait for the names in a message. The keyboard waits, too.
const NAMES_DEADLINE: Duration = Duration::from_secs(3);

/// The connection of one account.
pub(crate) struct Effects {
    client: Client,
    session: Arc<Session>,
    answers: mpsc::Sender<Answer>,
    /// Requests under way; they end with this value.
    requests: JoinSet<()>,
    uploads: JoinSet<()>,
    /// The running dialog, which ends with this value.
    dialog: Option<(JoinSet<()>, mpsc::Receiver<Prompt>)>,
    drafts_file: PathBuf,
    /// What is in that file.
    drafts: Drafts,
}

#[derive(Deserialize)]
struct Member {
    user: Profile,
}

impl Effects {
    /// Connects; also returns what happens, and the answers to requests.
    pub(crate) fn start(session: Session) -> Result<(Self, Events, mpsc::Receiver<Answer>)> {
        let (client, drafts_file) = start_client(&session)?;
        let events = client.events();
        let (answers, received) = mpsc::channel(ANSWERS);
        let drafts = std::fs::read(&drafts_file).ok().and_then(|text| serde_json::from_slice(&text).ok());
        let known = std::fs::read(session.account().rooms_file()).ok();
        if let Some(rooms) = known.and_then(|text| serde_json::from_slice::<Vec<Room>>(&text).ok()) {
            let rooms = rooms.into_iter().map(|room| room.noted(&session)).collect();
            // The queue is empty.
            let _ = answers.try_send(Answer::KnownRooms(rooms));
        }
        let (requests, uploads) = (JoinSet::new(), JoinSet::new());
        let (session, drafts) = (Arc::new(session), drafts.unwrap_or_default());
        Ok((
            Self { client, session, answers, requests, uploads, dialog: None, drafts_file, drafts },
            events,
            received,
        ))
    }

    /// The drafts of the last time.
    pub(crate) fn drafts(&self) -> Drafts {
        self.drafts.clone()
    }

    /// Stores drafts, if they have changed.
    pub(crate) fn keep(&mut self, drafts: Drafts) {
        if drafts != self.drafts {
            // On a full disk, people can still write.
            let _ = replace_file(&self.drafts_file, &drafts);
            self.drafts = drafts;
        }
    }

    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// Does everything in order, until something ends the screen.
    pub(crate) fn perform(&mut self, outputs: Vec<Output>, screen: &mut Screen) -> ControlFlow<Next> {
        for output in outputs {
            match output {
                Output::Open(room) => self.client.open(room),
                Output::Close(room) => self.client.close(room),
                // Without a connection, read marks and typing mean nothing.
                Output::Frame(frame) => _ = self.client.request(frame),
                Output::Send { room, kind, target, body } => {
                    if let Err(error) = self.client.try_send(room, kind, target, body) {
                        self.tell(error.to_string());
                    }
                }
                Output::Retry(message) => {
                    if let Err(error) = self.client.retry(message) {
                        self.tell(error.to_string());
                    }
                }
                Output::Discard(message) => _ = self.client.discard(message),
                Output::Request(request) => self.ask(request),
                Output::Upload(transfer) => self.upload(transfer),
                Output::CancelUploads => self.uploads.abort_all(),
                Output::Save { room, seq, files } => self.save((room, seq), files),
                Output::CompletePath(before) => {
                    let (path, names) = files::complete(&before);
                    let _ = self.answers.try_send(Answer::Path { before, path, names });
                }
                Output::BeginDialog(task) => self.begin_dialog(task),
                Output::EndDialog => self.dialog = None,
                Output::Notify(text) => screen.notify(&text),
                Output::Copy(text) => screen.copy(&text),
                Output::End(next) => return ControlFlow::Break(next),
            }
        }
        ControlFlow::Continue(())
    }

    fn begin_dialog(&mut self, task: Task) {
        let (session, answers) = (Arc::clone(&self.session), self.answers.clone());
        let (screen, prompts) = mpsc::channel(PROMPTS);
        let mut running = JoinSet::new();
        running.spawn(async move {
            let dialog = Dialog::Screen(screen);
            let done = async {
                if let Some(created) = task.run(&session, &dialog).await? {
                    answers.send(room(&session, created).await?).await?;
                }
                anyhow::Ok(())
            };
            if let Err(error) = done.await {
                // Without a receiver, the user has closed the dialog.
                let _ = dialog.tell(&format!("Not finished: {error:#}")).await;
            }
        });
        self.dialog = Some((running, prompts));
    }

    /// The next text of the running dialog, or once `None` at its end. Cancel-safe.
    pub(crate) async fn next_prompt(&mut self) -> Option<Prompt> {
        let Some((_, prompts)) = &mut self.dialog else { return std::future::pending().await };
        let prompt = prompts.recv().await;
        self.dialog.take_if(|_| prompt.is_none());
        prompt
    }

    fn tell(&self, text: String) {
        // With so many answers waiting, the user has other things to read.
        let _ = self.answers.try_send(Answer::Told(text));
    }

    fn upload(&mut self, Transfer { id, room, path, .. }: Transfer) {
        while self.uploads.try_join_next().is_some() {}
        let (session, answers, told) =
            (Arc::clone(&self.session), self.answers.clone(), self.answers.clone());
        let tell = move |sent, size| {
            // The next one says more.
            let _ = told.try_send(Answer::Transfer(TransferNews::Progress { id, sent, size }));
        };
        self.uploads.spawn(async move {
            let uploaded = files::upload(&session, room, &files::path_of(&path), tell).await;
            let news = match uploaded {
                Ok((file, warning)) => TransferNews::Uploaded { id, file, warning },
                Err(error) => TransferNews::NotUploaded { id, reason: format!("{error:#}") },
            };
            let _ = answers.send(Answer::Transfer(news)).await;
        });
    }

    fn save(&mut self, place: (RoomId, Seq), wanted: Vec<FileInfo>) {
        let (session, answers) = (Arc::clone(&self.session), self.answers.clone());
        self.requests.spawn(async move {
            for file in wanted {
                let saved = files::save(&session, place, &file, &files::downloads()).await;
                let answer = match saved {
                    Ok(path) => Answer::Told(format!("Saved as {}", path.display())),
                    Err(error) => Answer::Told(format!("{} was not saved: {error:#}", file.name)),
                };
                let _ = answers.send(answer).await;
            }
        });
    }

    fn ask(&mut self, request: Request) {
        while self.requests.try_join_next().is_some() {}
        let (session, answers) = (Arc::clone(&self.session), self.answers.clone());
        self.requests.spawn(async move {
            // Names are loaded again at the next connection.
            let is_quiet =
                matches!(request, Request::Members(_) | Request::FindMembers(..) | Request::Profiles(_));
            let answer = match answer(&session, request).await {
                Ok(answer) => answer,
                Err(_) if is_quiet => return,
                Err(error) => Answer::Told(format!("{error:#}")),
            };
            // Without a receiver, the screen has ended.
            let _ = answers.send(answer).await;
        });
    }
}

/// Each running client of an account has files of its own; those with messages come first. Also returns the file for drafts.
fn start_client(session: &Session) -> Result<(Client, PathBuf)> {
    let mut files: Vec<_> = session.account().client_files().collect();
    files.sort_by_key(|(queue, _)| !queue.exists());
    let mut refused = None;
    for (queue, drafts) in files {
        match session.client().view(listed::request()).streamed().queue_file(queue).start() {
            Ok(client) => return Ok((client, drafts)),
            Err(error) => refused = Some(error),
        }
    }
    Err(refused.context("there is no queue file")?)
}

async fn members(session: &Session, room: RoomId, query: &str) -> Result<Vec<Profile>> {
    let path = format!("/v1/rooms/{room}/members?{query}");
    let members: Items<Member> = session.call(HttpMethod::GET, &path, None).await?;
    Ok(members.items.into_iter().map(|member| member.user).collect())
}

async fn answer(session: &Session, request: Request) -> Result<Answer> {
    Ok(match request {
        Request::KeepRooms(rooms) => {
            let rooms = Vec::from_iter(rooms.into_iter().map(|room| room.noted(session)));
            // Only a start without a connection needs it.
            let _ = replace_file(&session.account().rooms_file(), &rooms);
            Answer::Encrypted(rooms.iter().filter(|room| room.encrypted).map(|room| room.id).collect())
        }
        Request::AllRooms => Answer::AllRooms(rooms::joined(session).await?),
        Request::Messages { id, room, query } => Answer::Messages {
            id,
            query,
            page: session.call(HttpMethod::GET, &query.path(room), None).await.ok(),
        },
        Request::Profiles(users) => Answer::People(session.profiles(&users).await?.into_values().collect()),
        Request::Members(room) => Answer::People(members(session, room, "limit=100").await?),
        Request::FindMembers(room, prefix) => {
            Answer::People(members(session, room, &format!("limit=20&q={}", encoded(&prefix))).await?)
        }
        Request::Named(room, names) => {
            let query = format!("limit=100&names={}", encoded(&names.join(",")));
            let found = tokio::time::timeout(NAMES_DEADLINE, members(session, room, &query)).await;
            Answer::Named(found.ok().and_then(Result::ok))
        }
        Request::Join(name) => {
            let id = public_room(session, &name).await?;
            let path = format!("/v1/rooms/{id}/join");
            session.call::<Value>(HttpMethod::POST, &path, Some(json!({}))).await?;
            room(session, id).await?
        }
        Request::Create(name) => {
            let body = json!({ "name": name, "visibility": "public" });
            let created: Found = session.call(HttpMethod::POST, "/v1/rooms", Some(body)).await?;
            room(session, created.id).await?
        }
        Request::Direct(name) => {
            let id = rooms::find(session, &format!("@{name}")).await?;
            room(session, id).await?
        }
        Request::Stop(room, id) => {
            session.rest().stop_stream(room, id).await.context("The answer was not stopped")?;
            Answer::Told("The answer has ended.".to_owned())
        }
        Request::Block(name, is_blocked) => {
            let path = format!("/v1/me/blocks/{}", rooms::person(session, &name).await?);
            session
                .call::<Value>(if is_blocked { HttpMethod::PUT } else { HttpMethod::DELETE }, &path, None)
                .await?;
            Answer::Told(format!("{name} is {}.", if is_blocked { "blocked" } else { "no longer blocked" }))
        }
        Request::Leave(room) => {
            let path = format!("/v1/rooms/{room}/leave");
            session.call::<Value>(HttpMethod::POST, &path, Some(json!({}))).await?;
            Answer::Left(room)
        }
    })
}

async fn room(session: &Session, id: RoomId) -> Result<Answer> {
    let room: Room = session.call(HttpMethod::GET, &format!("/v1/rooms/{id}"), None).await?;
    Ok(Answer::Room(Box::new(room.noted(session))))
}

/// The public room with this name, or the one with this id.
async fn public_room(session: &Session, name: &str) -> Result<RoomId> {
    if let Ok(id) = name.parse() {
        return Ok(id);
    }
    let name = name.trim_start_matches('#').to_lowercase();
    let path = format!("/v1/rooms/public?limit=100&q={}", encoded(&name));
    let found: Items<Found> = session.call(HttpMethod::GET, &path, None).await?;
    let rooms: Vec<_> = found.items.iter().filter(|room| room.name.to_lowercase() == name).collect();
    match *rooms {
        [room] => Ok(room.id),
        [] => {
            bail!("there is no public room {name:?}; to accept an invitation, open its room and enter /join")
        }
        _ => bail!("{name:?} is the name of several rooms: use the id"),
    }
}
