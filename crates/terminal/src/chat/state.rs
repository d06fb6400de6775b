//! What the client knows, and what it does next: inputs go in, [`Output`]s come out.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    time::Duration,
};

use client::{
    Event,
    files::FileInfo,
    messages::{self, ShownMessage},
    pending::PendingMessage,
    streamed::UnfinishedMessages,
    timeline::Timeline,
};
use crossterm::event::Event as TerminalEvent;
use protocol::{
    Body, ClientFrame, ErrorCode, Kind, Millis, RoomId, Seq, StreamedId, UserId,
    client::{PresenceStatus, Read, RequestId, Status, Watch},
    timeline::{TimelinePage, TimelineQuery},
    view::View,
};
use serde::Deserialize;

use super::{
    Next,
    composer::Composer,
    dialog_box::DialogBox,
    encrypted::{KeyStatus, is_hidden},
    layout::{Layout, MessageKey},
    names::Lookups,
    roomlist::Switcher,
    transfers::{Transfer, TransferNews},
};
use crate::{dialog::Prompt, encryption::Task, rooms::Room, session::Profile};

/// Requests of the application begin here; the client uses lower numbers.
const FIRST_REQUEST: RequestId = 1 << 40;
/// Loaded entries of a room at which the oldest are forgotten, and those that stay.
const ENTRIES: (usize, usize) = (2_000, 500);
/// Shortest time between two read marks: a busy room needs no more.
const READ_EVERY: Millis = 1_000;
/// A notice is shown for so long.
const NOTICE: Millis = 6_000;
/// Without a key for so long, the user is away, and their other devices get notifications.
const AWAY_AFTER: Millis = 5 * 60 * 1_000;

/// Something that has happened.
pub(crate) enum Input {
    Terminal(TerminalEvent),
    Client(Event),
    Answer(Answer),
    /// `None`: the dialog has ended.
    Prompt(Option<Prompt>),
    Tick,
}

/// The answer to a [`Request`].
#[derive(Debug)]
pub(crate) enum Answer {
    /// Also those that the view lacks.
    AllRooms(Vec<Room>),
    /// The rooms that this device knows to be encrypted, whatever the server says.
    Encrypted(Vec<RoomId>),
    /// The page is `None` if the server has not sent it.
    Messages {
        id: RequestId,
        query: TimelineQuery,
        page: Option<Box<MessagePage>>,
    },
    /// The rooms of the last time: people can write in them before there is a connection.
    KnownRooms(Vec<Room>),
    /// A room to open.
    Room(Box<Room>),
    Left(RoomId),
    People(Vec<Profile>),
    /// The members whom a message names; `None` if the lookup has failed.
    Named(Option<Vec<Profile>>),
    /// A line for the user, such as why a request has failed.
    Told(String),
    Transfer(TransferNews),
    /// The completed path for what was written, and the names that fit.
    Path {
        before: String,
        path: String,
        names: Vec<String>,
    },
}

#[derive(Debug, Deserialize)]
pub(crate) struct MessagePage {
    #[serde(flatten)]
    pub(crate) messages: TimelinePage,
    pub(crate) users: Vec<Profile>,
}

/// Something to do.
#[derive(Debug)]
pub(crate) enum Output {
    Open(RoomId),
    Close(RoomId),
    Frame(ClientFrame),
    Send { room: RoomId, kind: Kind, target: Option<Seq>, body: Body },
    Retry(usize),
    Discard(usize),
    Request(Request),
    Upload(Transfer),
    CancelUploads,
    Save { room: RoomId, seq: Seq, files: Vec<FileInfo> },
    CompletePath(String),
    BeginDialog(Task),
    EndDialog,
    Notify(String),
    Copy(String),
    End(Next),
}

/// A request that is answered by [`Answer`].
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Request {
    /// Stores the rooms for a start without a connection.
    KeepRooms(Vec<Room>),
    AllRooms,
    Messages {
        id: RequestId,
        room: RoomId,
        query: TimelineQuery,
    },
    Profiles(Vec<UserId>),
    Members(RoomId),
    /// By the beginning of a name.
    FindMembers(RoomId, String),
    /// By the names in a message. Without names, the first page.
    Named(RoomId, Vec<String>),
    Join(String),
    Create(String),
    Direct(String),
    Leave(RoomId),
    /// Blocks the user with this name, or ends that.
    Block(String, bool),
    Stop(RoomId, StreamedId),
}

/// What is being written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Action {
    #[default]
    Message,
    Reply(Seq),
    Edit(Seq),
    React(Seq),
}

/// Everything that one account's screen shows.
#[derive(Default)]
pub(crate) struct ChatState {
    pub(crate) me: UserId,
    pub(crate) label: String,
    pub(crate) accounts: Vec<String>,
    pub(crate) rooms: BTreeMap<RoomId, Room>,
    pub(crate) has_rooms: bool,
    /// The user has rooms that are not loaded, or not up to date.
    pub(crate) has_more_rooms: bool,
    pub(crate) view: View,
    /// The view is incomplete until the rest of its snapshot has come.
    pub(crate) awaits_snapshot: bool,
    pub(crate) blocked: Vec<UserId>,
    /// The next connection sends these read marks again.
    pub(crate) unconfirmed_marks: BTreeMap<RoomId, Seq>,
    pub(crate) current: Option<RoomId>,
    /// The first message of the open thread.
    pub(crate) thread: Option<Seq>,
    pub(crate) timelines: HashMap<RoomId, Timeline>,
    pub(crate) unfinished: UnfinishedMessages,
    pub(crate) people: HashMap<UserId, Profile>,
    asked_people: HashSet<UserId>,
    pub(crate) lookups: Lookups,
    pub(crate) presence: HashMap<UserId, PresenceStatus>,
    /// Who is typing where, and until when to show it.
    pub(crate) typing: Vec<(RoomId, UserId, Millis)>,
    pending: Vec<PendingMessage>,
    pub(crate) drafts: HashMap<(RoomId, Option<Seq>), Composer>,
    /// The room that the last screen has shown.
    pub(crate) last_room: Option<RoomId>,
    pub(crate) transfers: Vec<Transfer>,
    pub(crate) last_transfer: u64,
    /// The user knows that quitting interrupts an upload.
    pub(crate) is_warned: bool,
    pub(crate) composer: Composer,
    pub(crate) action: Action,
    /// The draft that an edit or reaction has interrupted.
    pub(crate) interrupted: Option<Composer>,
    pub(crate) suggestion: usize,
    pub(crate) typed_at: Millis,
    pub(crate) selected: Option<MessageKey>,
    pub(crate) is_deleting: bool,
    pub(crate) switcher: Option<Switcher>,
    pub(crate) dialog: Option<DialogBox>,
    pub(crate) keys: KeyStatus,
    pub(crate) shows_help: bool,
    pub(crate) layout: Layout,
    /// Entries behind this one were unread when the room was opened.
    pub(crate) unread_after: Option<Seq>,
    pub(crate) is_online: bool,
    /// The client will not connect again, and takes no messages.
    pub(crate) has_ended: bool,
    /// Added to `now` for the time by the server's clock.
    pub(crate) server_offset: Millis,
    pub(crate) status: PresenceStatus,
    is_away: bool,
    used_at: Millis,
    pub(crate) has_focus: bool,
    notice: Option<(String, Millis)>,
    pub(crate) page: Option<RequestId>,
    /// A page of messages has failed on this connection, so older messages are read from the log instead.
    pub(crate) pages_log: bool,
    pub(crate) last_request: RequestId,
    read_at: Millis,
    is_changed: bool,
    outputs: Vec<Output>,
}

impl ChatState {
    pub(crate) fn new(me: UserId, label: String, accounts: Vec<String>) -> Self {
        Self {
            me,
            label,
            accounts,
            status: PresenceStatus::Online,
            has_focus: true,
            last_request: FIRST_REQUEST,
            is_changed: true,
            ..Self::default()
        }
    }

    /// Handles an input at this time of a monotonic clock; returns what to do, in order.
    pub(crate) fn handle(&mut self, input: Input, now: Millis) -> Vec<Output> {
        if let Input::Client(event) = &input {
            self.unfinished.apply(event, Duration::from_millis(now));
        }
        match input {
            Input::Terminal(event) => {
                self.is_changed = true;
                self.used(now);
                self.terminal(event, now);
            }
            Input::Client(Event::Received(frame)) => self.received(&frame, now),
            Input::Client(Event::Disconnected) => {
                (self.is_online, self.page, self.is_changed) = (false, None, true);
            }
            Input::Client(Event::Ended(ending)) => self.ended(ending, now),
            Input::Client(Event::Missed(_)) => self.missed(),
            Input::Client(event) => self.encryption_event(event),
            Input::Prompt(prompt) => self.prompted(prompt),
            Input::Answer(answer) => self.answered(answer, now),
            Input::Tick => self.tick(now),
        }
        self.mark_read(now);
        std::mem::take(&mut self.outputs)
    }

    /// Whether the screen has to be drawn again.
    pub(crate) fn take_changed(&mut self) -> bool {
        std::mem::take(&mut self.is_changed)
    }

    pub(crate) fn out(&mut self, output: Output) {
        self.outputs.push(output);
    }

    /// Shows a line to the user for some seconds.
    pub(crate) fn notice(&mut self, text: impl Into<String>, now: Millis) {
        self.notice = Some((text.into(), now + NOTICE));
        self.is_changed = true;
    }

    pub(crate) fn end_notice(&mut self) {
        self.notice = None;
    }

    pub(crate) fn notice_text(&self) -> Option<&str> {
        self.notice.as_ref().map(|(text, _)| text.as_str())
    }

    /// Messages have changed.
    pub(crate) fn refresh(&mut self) {
        self.layout.is_stale = true;
        self.is_changed = true;
    }

    pub(crate) fn set_pending(&mut self, pending: Vec<PendingMessage>) {
        if self.pending != pending {
            self.pending = pending;
            self.layout.is_stale = true;
        }
    }

    /// Whether the client takes no further message.
    pub(crate) fn is_full(&self) -> bool {
        self.pending.len() >= client::client::WAITING
    }

    pub(crate) fn timeline(&mut self, room: RoomId) -> &mut Timeline {
        self.timelines.entry(room).or_insert_with(|| Timeline::new(room))
    }

    /// All loaded messages of the current room, also those that are only quoted.
    pub(crate) fn loaded(&self) -> Vec<ShownMessage> {
        let Some(room) = self.current else { return Vec::new() };
        let empty = Timeline::new(room);
        let pending: Vec<PendingMessage> =
            self.pending.iter().filter(|one| one.room == room).cloned().collect();
        let mut all = messages::messages(self.timelines.get(&room).unwrap_or(&empty), &pending, self.me);
        all.retain(|one| !is_hidden(self.state_of(one)) && !self.blocked.contains(&one.from));
        all
    }

    /// Whether a loaded message belongs on the screen of the room, or of the open thread.
    pub(crate) fn is_shown(&self, one: &ShownMessage) -> bool {
        let first = self.current_timeline().map_or(0, |timeline| timeline.complete_from(self.thread));
        let is_in_range = one.seq.is_none_or(|seq| seq >= first);
        match self.thread {
            Some(root) => {
                one.seq == Some(root) || is_in_range && one.thread.is_some_and(|thread| thread.root == root)
            }
            None => is_in_range && one.thread.is_none_or(|thread| thread.also_in_room),
        }
    }

    pub(crate) fn shown(&self) -> Vec<ShownMessage> {
        self.loaded().into_iter().filter(|one| self.is_shown(one)).collect()
    }

    pub(crate) fn current_timeline(&self) -> Option<&Timeline> {
        self.timelines.get(&self.current?)
    }

    /// The message with this key, as it is shown.
    pub(crate) fn message(&self, key: MessageKey) -> Option<ShownMessage> {
        self.shown().into_iter().find(|message| MessageKey::of(message) == key)
    }

    /// What people call somebody; empty until it is loaded.
    pub(crate) fn name_of(&self, user: UserId) -> &str {
        self.people.get(&user).map_or("", |person| person.display_name.as_str())
    }

    /// Everybody whose name is loaded, by name.
    pub(crate) fn known_people(&self) -> Vec<&Profile> {
        let mut people: Vec<&Profile> = self.people.values().filter(|person| person.id != self.me).collect();
        people.sort_by(|a, b| a.name.cmp(&b.name));
        people
    }

    pub(crate) fn room(&self) -> Option<&Room> {
        self.rooms.get(&self.current?)
    }

    /// Shows a room, and receives what happens in it.
    pub(crate) fn open(&mut self, room: RoomId) {
        if self.current == Some(room) && self.thread.is_none() {
            return;
        }
        self.change_place(Some(room), None);
    }

    /// Shows a thread of the current room, or the room itself.
    pub(crate) fn show_thread(&mut self, root: Option<Seq>) {
        self.change_place(self.current, root);
    }

    pub(crate) fn change_place(&mut self, room: Option<RoomId>, thread: Option<Seq>) {
        self.cancel_action();
        if let Some(before) = self.current {
            let draft = std::mem::take(&mut self.composer);
            self.drafts.insert((before, self.thread), draft);
        }
        if self.current != room {
            if let Some(before) = self.current {
                self.out(Output::Close(before));
                self.timeline(before).trim(ENTRIES.1);
            }
            self.page = None;
            self.unread_after = None;
            if let Some(room) = room {
                self.unread_after =
                    self.rooms.get(&room).filter(|room| room.unread > 0).map(|room| room.read_seq);
                if self.rooms.get(&room).is_some_and(|room| room.role.is_some()) {
                    self.out(Output::Open(room));
                    self.out(Output::Request(Request::Members(room)));
                }
            }
        }
        (self.current, self.thread) = (room, thread);
        self.composer = room.and_then(|room| self.drafts.remove(&(room, thread))).unwrap_or_default();
        (self.selected, self.layout.scroll) = (None, 0);
        self.refresh();
    }

    /// Begins a reply, edit or reaction.
    pub(crate) fn begin(&mut self, action: Action, text: &str) {
        self.cancel_action();
        if !matches!(action, Action::Reply(_)) {
            self.interrupted = Some(std::mem::replace(&mut self.composer, Composer::of(text)));
        }
        (self.action, self.selected) = (action, None);
    }

    /// Goes back to what was written before.
    pub(crate) fn cancel_action(&mut self) {
        self.action = Action::Message;
        if let Some(interrupted) = self.interrupted.take() {
            self.composer = interrupted;
        }
    }

    /// Loads the names of those who are not known yet.
    pub(crate) fn meet(&mut self, users: impl IntoIterator<Item = UserId>) {
        let people = &self.people;
        let asked = &mut self.asked_people;
        let new: Vec<UserId> =
            users.into_iter().filter(|user| !people.contains_key(user) && asked.insert(*user)).collect();
        if !new.is_empty() {
            self.out(Output::Request(Request::Profiles(new)));
        }
    }

    /// Loads the names that could not be loaded without a connection.
    pub(crate) fn meet_again(&mut self) {
        self.asked_people.clear();
        let Some(room) = self.current else { return };
        self.out(Output::Request(Request::Members(room)));
        let authors: Vec<UserId> = self.timeline(room).entries().map(|entry| entry.from).collect();
        self.meet(authors);
    }

    /// Asks for the presence of those with whom the user has a direct room.
    pub(crate) fn watch_people(&mut self) {
        let newest_first = self.sections().into_iter().flat_map(|(_, rooms)| rooms);
        let mut users: Vec<UserId> = newest_first.filter_map(|room| Some(room.peer.as_ref()?.id)).collect();
        users.truncate(protocol::limits::WATCHED_USERS);
        if !users.is_empty() && self.is_online {
            self.out(Output::Frame(ClientFrame::Watch(Watch { users })));
        }
    }

    /// Sets what others see.
    pub(crate) fn set_status(&mut self, status: PresenceStatus) {
        self.status = status;
        self.out(Output::Frame(ClientFrame::Status(Status { status })));
    }

    fn used(&mut self, now: Millis) {
        self.used_at = now;
        if std::mem::take(&mut self.is_away) {
            self.set_status(PresenceStatus::Online);
        }
    }

    fn tick(&mut self, now: Millis) {
        self.suggest_members();
        let before = (self.typing.len(), self.notice.is_some());
        self.typing.retain(|(_, _, until)| *until > now);
        self.notice = self.notice.take().filter(|(_, until)| *until > now);
        self.is_changed |= before != (self.typing.len(), self.notice.is_some());
        if self.unfinished.expire(Duration::from_millis(now)) {
            self.refresh();
        }
        if self.used_at == 0 {
            self.used_at = now;
        }
        let is_idle = now.saturating_sub(self.used_at) >= AWAY_AFTER;
        if is_idle && !self.is_away && self.status == PresenceStatus::Online && self.is_online {
            self.is_away = true;
            self.set_status(PresenceStatus::Away);
        }
    }

    /// Moves the read mark to the newest message, if the user sees it.
    fn mark_read(&mut self, now: Millis) {
        let sees = self.has_focus && self.is_online && self.thread.is_none() && self.layout.scroll == 0;
        let Some(id) = self.current.filter(|_| sees && now.saturating_sub(self.read_at) >= READ_EVERY) else {
            return;
        };
        if self.ends_unopened(id) {
            return;
        }
        let last = self.timelines.get(&id).map_or(0, Timeline::last);
        // Until the newest message is loaded, the user has not seen it.
        let is_unread = |room: &&mut Room| room.read_seq < last && room.head <= last && room.role.is_some();
        let Some(room) = self.rooms.get_mut(&id).filter(is_unread) else {
            return;
        };
        (room.read_seq, room.unread, room.mentions) = (last, 0, 0);
        // By the next connection, an ephemeral room may have other messages at the same positions.
        self.unconfirmed_marks.extend((!room.is_ephemeral()).then_some((id, last)));
        (self.read_at, self.is_changed) = (now, true);
        self.out(Output::Frame(ClientFrame::Read(Read { room: id, seq: last, thread: None })));
        if let Some(timeline) = self.timelines.get_mut(&id).filter(|all| all.entries().count() > ENTRIES.0) {
            timeline.trim(ENTRIES.1);
        }
    }
}

/// What the user is told of a refused message.
pub(crate) fn reason(code: ErrorCode) -> String {
    match code {
        ErrorCode::Muted => "you are muted in this room".to_owned(),
        ErrorCode::Banned => "you are banned from this room".to_owned(),
        ErrorCode::NotAMember => "you are not a member of this room".to_owned(),
        ErrorCode::Blocked => "this person has blocked you".to_owned(),
        ErrorCode::TooLarge => "the message is too long".to_owned(),
        ErrorCode::Forbidden => "you may not do this here".to_owned(),
        other => format!("refused: {other}"),
    }
}
