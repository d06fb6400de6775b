//! The messages between nodes, byte for byte: nodes of two versions run side by side.
//!
//! `fixtures/` holds every message as the previous release writes it. Names in the code may change, these bytes may not:
//! a line is never changed, and goes only when no supported release sends it. The values are listed here by field. So fields of the same type that
//! trade places are found, too.

mod summaries;

use std::{collections::BTreeMap, sync::LazyLock};

use postcard::{DecodeError, DeserializerError};
use protocol::{
    Body, DeviceId, Entry, ErrorCode, FileId, Incarnation, InviteId, Kind, LeaseId, RoomId, SessionId,
    StreamedId, UserId, WriterId,
    client::{HistoryFrom, PresenceStatus},
    encryption::CommitEntry,
    entry::{Durability, HistoryAccess, Mask, Role, Visibility},
    moderation::Permitted,
    server::{Ack, Page},
    streamed::EndReason,
};
use serde::{Serialize, de::DeserializeOwned};
use store::{
    rules::removal::erasure::Erased,
    traits::members::{InviteRecord, MemberState, RoomRecord},
};
use telemetry::TraceContext;

use crate::{
    imported::{ImportBatch, ImportTarget, ImportedContent, ImportedEntry},
    messages::{AdminCommand, NewEntry, NewRoom, PermissionChange, RetentionOutcome, RoomCommand, Seen},
    peers::PeerId,
    remote::{
        rpc::{CallOutcome, RoomRequest, RoomResponse},
        wire::{
            Announcements, PeerMessage, RawId, WireAck, WireAdmission, WireEntry, WireGroup, WireHandOver,
            WireOpen, WireRegistration, WireSend, WireSendRefusal, WireSnapshot,
        },
    },
    session::OwnChange,
    session::Refusal,
    streamed::{Addition, StreamedReply, StreamedRequest, WriteAccess},
};

const ROOM: RoomId = RoomId::from_u128(0x0101_0000_0000_0000_0000_0000_0000_0002);
const ANN: UserId = UserId::from_u128(0x0202_0000_0000_0000_0000_0000_0000_0003);
const BOB: UserId = UserId::from_u128(0x0303_0000_0000_0000_0000_0000_0000_0004);
const DEVICE: DeviceId = DeviceId::from_u128(0x0404_0000_0000_0000_0000_0000_0000_0005);
const SESSION: SessionId = SessionId::from_u128(0x0505_0000_0000_0000_0000_0000_0000_0006);
const WRITER: WriterId = WriterId::from_u128(0x0606_0000_0000_0000_0000_0000_0000_0007);
const INVITE: InviteId = InviteId::from_u128(0x0707_0000_0000_0000_0000_0000_0000_0008);

/// Name and content of each line that is neither empty nor a comment.
fn fixtures(file: &'static str) -> BTreeMap<&'static str, &'static str> {
    let lines = file.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| line.split_once(": ").expect("a line is `name: bytes`")).collect()
}

fn messages() -> BTreeMap<&'static str, &'static str> {
    fixtures(include_str!("../../../fixtures/peer-messages.txt"))
}

fn calls() -> BTreeMap<&'static str, &'static str> {
    fixtures(include_str!("../../../fixtures/calls.txt"))
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn unhex(text: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&text[at..at + 2], 16).expect("two hexadecimal digits");
    (0..text.len()).step_by(2).map(byte).collect()
}

/// An entry with everything, and one for each reason to withhold the body.
static ENTRIES: LazyLock<[Entry; 3]> = LazyLock::new(|| {
    let whole = Entry {
        seq: 300,
        at: 1_700_000_000_001,
        from: ANN,
        kind: Kind::Reply,
        target: Some(299),
        body: Some(Body::text("hé \"quoted\"").unwrap()),
        masked: None,
        writer: None,
        n: None,
    };
    let masked = |seq, masked| Entry { seq, target: None, body: None, masked, ..whole.clone() };
    [whole.clone(), masked(301, Some(Mask::Deleted)), masked(302, Some(Mask::Erased))]
});

fn entries() -> Vec<WireEntry<'static>> {
    ENTRIES.iter().map(WireEntry::new).collect()
}

fn refusal() -> Refusal {
    Refusal {
        code: ErrorCode::OutOfOrder,
        message: "counters come in order".into(),
        retry_after_ms: Some(1_001),
        definite: false,
        expected: Some(1_002),
        seq: Some(1_003),
    }
}

fn listener(number: u64) -> PeerId {
    PeerId::of("node", number)
}

#[expect(clippy::too_many_lines, reason = "a table")]
fn messages_today() -> Vec<(String, PeerMessage<'static>)> {
    let (room, user, device) = (RawId(ROOM), RawId(ANN), RawId(DEVICE));
    let (session, writer) = (RawId(SESSION), RawId(WRITER));
    let acks = || {
        let ack = Ack { room: ROOM, writer: WRITER, n: 401, seq: 402, at: 403 };
        vec![WireAck::new(SESSION, 2, &ack), WireAck::new(SESSION, 3, &Ack { n: 404, ..ack })]
    };
    let admission = |durability, role, is_full: bool| WireAdmission {
        room,
        epoch: 501,
        session,
        id: is_full.then_some(502),
        incarnation: 503,
        durability,
        head: 504,
        after: 505,
        role,
        reset: is_full.then_some(506),
        gap: is_full.then_some((507, 508)),
        start: 509,
    };
    let admitted = |durability, role, is_full| PeerMessage::AdmitFrom {
        admission: admission(durability, role, is_full),
        first: 510,
    };
    let refused = |refusal: Refusal| WireSendRefusal {
        room,
        session,
        writer,
        n: 601,
        attempt: 602,
        refusal: refusal.into(),
    };
    let registration = |status| WireRegistration { user, session, device, status };
    let member = |state: MemberState| PeerMessage::Member { room, user, state: state.into(), head: 901 };
    let mut all = vec![
        (
            "open",
            PeerMessage::Open(WireOpen {
                room,
                session,
                user,
                device,
                id: Some(101),
                after: Some(102),
                incarnation: Some(103),
                listening: Some(104),
            }),
        ),
        (
            "open, bare",
            PeerMessage::Open(WireOpen {
                room,
                session,
                user,
                device,
                id: None,
                after: None,
                incarnation: None,
                listening: None,
            }),
        ),
        (
            "send",
            PeerMessage::Send(WireSend {
                room,
                session,
                user,
                device,
                attempt: 201,
                writer,
                n: 202,
                kind: "reply",
                target: Some(203),
                body: r#"{"text":"hé"}"#,
            }),
        ),
        (
            "send, bare",
            PeerMessage::Send(WireSend {
                room,
                session,
                user,
                device,
                attempt: 1,
                writer,
                n: 1,
                kind: "message",
                target: None,
                body: "{}",
            }),
        ),
        ("typing", PeerMessage::Typing { room, user }),
        ("call", PeerMessage::Call { call: 301, room, request: br#""Retain""# }),
        (
            "listen",
            PeerMessage::Subscribe { rooms: vec![(room, 302, 303), (RawId(RoomId::from_u128(1)), 0, 0)] },
        ),
        ("unlisten", PeerMessage::Unsubscribe { room }),
        ("moved", PeerMessage::Moved { room, next: Some(listener(1)) }),
        ("moved, bare", PeerMessage::Moved { room, next: None }),
        ("reply", PeerMessage::Reply { call: 304, answer: br#""Moved""# }),
        (
            "hello",
            PeerMessage::Snapshot(WireSnapshot {
                room,
                epoch: 305,
                incarnation: 306,
                head: 307,
                recent: entries(),
            }),
        ),
        ("heard", PeerMessage::Head { room, epoch: 308, head: 309 }),
        ("admit", admitted(Durability::Durable, Role::Member, true)),
        ("admit an owner", admitted(Durability::Durable, Role::Owner, false)),
        ("shut, bare", PeerMessage::RoomClosed { room, session, id: None, code: ErrorCode::Banned }),
        (
            "batch",
            PeerMessage::Group(WireGroup {
                room,
                epoch: 310,
                entries: entries(),
                removed: Some((RawId(BOB), ErrorCode::Banned)),
                room_deleted: true,
                acks: acks(),
            }),
        ),
        (
            "batch, bare",
            PeerMessage::Group(WireGroup {
                room,
                epoch: 310,
                entries: Vec::new(),
                removed: None,
                room_deleted: false,
                acks: Vec::new(),
            }),
        ),
        ("acks", PeerMessage::Acks { room, acks: acks() }),
        ("refused", PeerMessage::Refused(refused(refusal()))),
        ("refused, bare", PeerMessage::Refused(refused(Refusal::new(ErrorCode::Muted, "muted")))),
        ("ended", PeerMessage::OwnerEnded { room, next: Some(listener(1)) }),
        ("ended, bare", PeerMessage::OwnerEnded { room, next: None }),
        ("types", PeerMessage::OthersTyping { room, user }),
        ("forget", PeerMessage::DropBelow { room, below: 311 }),
        ("forget words", PeerMessage::EraseUser { room, user }),
        (
            "hand over",
            PeerMessage::HandOver(WireHandOver {
                room,
                bucket: 701,
                epoch: 702,
                last_seq: 703,
                marks_upto: 704,
                member_seq: 705,
                listeners: vec![listener(1), listener(2)],
            }),
        ),
        ("register", PeerMessage::Register(registration(Some(PresenceStatus::Online)))),
        ("register, bare", PeerMessage::Register(registration(None))),
        ("unregister", PeerMessage::Unregister { user, session }),
        (
            "still here, with every status",
            PeerMessage::RenewRegistrations {
                sockets: [
                    PresenceStatus::Online,
                    PresenceStatus::Away,
                    PresenceStatus::Dnd,
                    PresenceStatus::Invisible,
                    PresenceStatus::Offline,
                ]
                .map(|status| registration(Some(status)))
                .into(),
            },
        ),
        ("set status", PeerMessage::SetStatus { user, session, status: PresenceStatus::Dnd }),
        ("read", PeerMessage::Read { user, room, seq: 801, from_home: true }),
        ("registered", PeerMessage::Registered { user, session, refusal: Some(refusal().into()) }),
        ("registered, bare", PeerMessage::Registered { user, session, refusal: None }),
        ("home", PeerMessage::UserUpdate { user, nodes: 802, status: Some(PresenceStatus::Away) }),
        ("home, bare", PeerMessage::UserUpdate { user, nodes: 1, status: None }),
        ("member joined", member(MemberState::Joined)),
        ("member invited", member(MemberState::Invited)),
        ("member left", member(MemberState::Left)),
        ("member kicked", member(MemberState::Kicked)),
        ("member banned", member(MemberState::Banned)),
        ("sign out", PeerMessage::SignOut { user, device: Some(device), all_but: true, code: 4_001 }),
        ("sign out, bare", PeerMessage::SignOut { user, device: None, all_but: false, code: 4_001 }),
        ("thread", PeerMessage::Thread { room, root: 1, head: Some(804), read: None, users: vec![user] }),
        (
            "thread, read",
            PeerMessage::Thread { room, root: 1, head: None, read: Some(807), users: vec![user] },
        ),
        ("request hand over", PeerMessage::RequestHandOver { room }),
        ("request receipt", PeerMessage::RequestReceipt { room, seq: 1_101 }),
        ("receipt", PeerMessage::Receipt { room, seq: 1_102 }),
        ("profile changed", PeerMessage::ProfileChanged { user }),
        ("preferences changed", PeerMessage::PreferencesChanged { user }),
        ("request socket report", PeerMessage::RequestSocketReport { call: 1_201, user }),
        ("socket report", PeerMessage::SocketReport { call: 1_201, report: b"{}" }),
        ("admit from", admitted(Durability::Ephemeral, Role::Admin, false)),
        ("announcements, incomplete", PeerMessage::Announcements(Announcements::Incomplete)),
        ("announcements, substitute failed", PeerMessage::Announcements(Announcements::SubstituteFailed)),
        (
            "request latest",
            PeerMessage::RequestLatest { call: 1_501, room, after: 1_502, upto: 1_503, users: vec![user] },
        ),
        ("settings changed", PeerMessage::SettingsChanged),
        ("request server report", PeerMessage::RequestServerReport { call: 1_601 }),
        ("server report", PeerMessage::ServerReport { call: 1_601, report: b"{}" }),
        ("feed changed", PeerMessage::FeedChanged { backend: 7 }),
        ("key revoked", PeerMessage::KeyRevoked { backend: 7 }),
        (
            "full latest",
            PeerMessage::FullLatest { call: 7, entries: vec![], firsts: vec![Some(8)], has_previews: true },
        ),
        ("for user", PeerMessage::ForUser { user: RawId(ANN), message: &[7] }),
        ("reads", PeerMessage::Reads { marks: vec![(RawId(ANN), room, 7)] }),
        ("feed room changed", PeerMessage::FeedRoomChanged { room }),
        ("watch feed", PeerMessage::WatchFeed { backend: 7 }),
        ("streamed", PeerMessage::Streamed { room, epoch: 3, head: 4, update: b"{}" }),
        ("receipt consent", PeerMessage::ReceiptConsent { user: RawId(ANN) }),
        ("read receipt", PeerMessage::ReadReceipt { to: RawId(ANN), room, user: RawId(BOB), seq: 4 }),
        (
            "draft changed",
            PeerMessage::DraftChanged { user: RawId(ANN), room, thread: Some(4), version: Some("v") },
        ),
    ]
    .into_iter()
    .chain(summaries::messages())
    .map(|(name, message)| (name.to_owned(), message))
    .collect::<Vec<_>>();
    for seen in [Seen::UpTo(4), Seen::Marked, Seen::AllButMentions] {
        let (kind, target, body) = ("message", None, "{}");
        let send = WireSend { room, session, user, device, attempt: 1, writer, n: 1, kind, target, body };
        all.push((format!("send, seen {seen:?}"), PeerMessage::SendUnseen(send, seen)));
    }
    let changes = [
        ("any", OwnChange::Any),
        ("settings", OwnChange::Settings),
        ("blocks", OwnChange::Blocks),
        ("inbox", OwnChange::Inbox(ROOM)),
        ("later", OwnChange::Later),
    ];
    for (name, change) in changes {
        all.push((format!("own change, {name}"), PeerMessage::OwnChanged { user, change }));
    }
    // An error code is encoded as its position in the enum.
    for code in ErrorCode::ALL.iter().copied().chain([ErrorCode::Other]) {
        let name = format!("shut, {}", serde_json::to_string(&code).unwrap().trim_matches('"'));
        all.push((name, PeerMessage::RoomClosed { room, session, id: Some(901), code }));
    }
    all
}

#[test]
fn messages_between_nodes_have_the_bytes_of_the_release() {
    let (mut released, mut differing) = (messages(), Vec::new());
    for (name, message) in messages_today() {
        let bytes = hex(&message.encode());
        if released.remove(&*name) != Some(&*bytes) {
            differing.push(format!("{name}: {bytes}"));
        }
        assert_eq!(PeerMessage::decode(&unhex(&bytes)), Ok(message), "{name}");
    }
    assert!(differing.is_empty(), "today, or to be added if they are new:\n{}", differing.join("\n"));
    assert!(released.is_empty(), "nothing stands for these any more: {:?}", released.keys());
}

/// The positions of the variants that no supported release sends.
const RETIRED: [u8; 10] = [10, 27, 30, 35, 41, 42, 44, 45, 47, 54];

#[test]
fn every_message_between_nodes_has_a_fixture() {
    // The first byte selects the variant. A known one is complete or lacks the rest; an unknown one is another error.
    let is_known = |which: &u8| match PeerMessage::decode(&[*which]) {
        Ok(_) => true,
        Err(DeserializerError::Decode(DecodeError::Pop(_))) => !RETIRED.contains(which),
        Err(_) => false,
    };
    let known: Vec<u8> = (0..128).filter(is_known).collect();
    let mut shown: Vec<u8> = messages().values().map(|bytes| unhex(bytes)[0]).collect();
    shown.sort_unstable();
    shown.dedup();
    assert!(known.len() >= 30, "{known:?}");
    assert_eq!(shown, known);
}

fn room_record() -> RoomRecord {
    RoomRecord {
        room: ROOM,
        visibility: Visibility::Direct,
        durability: Durability::Durable,
        history: HistoryAccess::SinceJoined,
        name: "nest".into(),
        topic: "twigs".into(),
        slow_mode_s: 11,
        archived: false,
        permissions: Default::default(),
        created_at: 12,
        created_by: ANN,
        joined: 13,
        deleted: true,
        applied_seq: 14,
        avatar: None,
        encryption: None,
    }
}

fn invite(max_uses: Option<u32>) -> InviteRecord {
    InviteRecord {
        invite: INVITE,
        room: ROOM,
        secret_hash: [7; 32],
        created_by: ANN,
        created_at: 21,
        expires_at: 22,
        max_uses,
        uses: 23,
        revoked: false,
    }
}

fn end_with_data() -> StreamedRequest {
    let access = WriteAccess { writer: WRITER, account: ANN, lease: LeaseId::from_u128(10) };
    let addition = Addition {
        offset: 11,
        text: "hé".into(),
        status: Some("done".into()),
        end: Some(EndReason::Finished),
    };
    StreamedRequest::End(access, addition, serde_json::from_str(r#"{"data":{"order":12}}"#).unwrap())
}

fn import_of(content: ImportedContent) -> RoomRequest {
    let entry = ImportedEntry { key: WriterId::from_u128(6), from: BOB, at: 7, content };
    RoomRequest::Import(ImportBatch { known_upto: 5, entries: vec![entry] })
}

fn requests_today() -> Vec<(&'static str, RoomRequest)> {
    let draft = |target| NewEntry {
        user: ANN,
        writer: WRITER,
        n: 31,
        kind: Kind::Reply,
        target,
        body: Body::text("hé \"quoted\"").unwrap(),
        trace: TraceContext::NONE,
        seen: Default::default(),
    };
    let new = |peer, visibility, durability, history| NewRoom {
        room: ROOM,
        by: ANN,
        peer,
        name: "nest".into(),
        topic: "twigs".into(),
        visibility,
        durability,
        history,
    };
    let command = |command| RoomRequest::Command { by: ANN, command };
    let administer = |what| command(RoomCommand::Administer(what));
    let (added, removed) = (vec![ANN], vec![BOB]);
    let commit = CommitEntry {
        number: 81,
        key: "a2V5".into(),
        id: 82,
        started: true,
        needs_commit: true,
        added,
        removed,
    };
    let recent = |from| RoomRequest::Recent { user: ANN, from, limit: 41 };
    vec![
        ("post", RoomRequest::Post(draft(Some(32)))),
        ("post, bare", RoomRequest::Post(draft(None))),
        (
            "create a direct room",
            RoomRequest::Create(new(Some(BOB), Visibility::Direct, Durability::Durable, HistoryAccess::All)),
        ),
        (
            "create a private room",
            RoomRequest::Create(new(
                None,
                Visibility::Private,
                Durability::Durable,
                HistoryAccess::SinceJoined,
            )),
        ),
        (
            "create a public room",
            RoomRequest::Create(new(None, Visibility::Public, Durability::Ephemeral, HistoryAccess::All)),
        ),
        ("join", command(RoomCommand::Join { invite: None })),
        ("join by invitation", command(RoomCommand::Join { invite: Some(invite(Some(24))) })),
        ("join by open invitation", command(RoomCommand::Join { invite: Some(invite(None)) })),
        ("leave", command(RoomCommand::Leave)),
        ("invite", command(RoomCommand::Invite(BOB))),
        ("kick", command(RoomCommand::Kick(BOB))),
        ("ban", command(RoomCommand::Ban(BOB))),
        ("unban", command(RoomCommand::Unban(BOB))),
        ("mute", command(RoomCommand::Mute { user: BOB, until: Some(51) })),
        ("mute for good", command(RoomCommand::Mute { user: BOB, until: None })),
        ("unmute", command(RoomCommand::Unmute(BOB))),
        ("set role", command(RoomCommand::SetRole { user: BOB, role: Role::Admin })),
        (
            "update",
            command(RoomCommand::Update {
                name: Some("nest".into()),
                topic: Some("twigs".into()),
                visibility: Some(Visibility::Private),
                history: Some(HistoryAccess::All),
                slow_mode_s: Some(52),
            }),
        ),
        (
            "update nothing",
            command(RoomCommand::Update {
                name: None,
                topic: None,
                visibility: None,
                history: None,
                slow_mode_s: None,
            }),
        ),
        ("announce", administer(AdminCommand::Announce)),
        ("assign", administer(AdminCommand::Assign(BOB))),
        (
            "set permissions",
            command(RoomCommand::SetPermissions(PermissionChange {
                post: Some(Permitted::Admins),
                pin: Some(Permitted::Members),
                invite: Some(Permitted::Default),
                mention_all: None,
            })),
        ),
        ("admit", administer(AdminCommand::Admit)),
        ("add", administer(AdminCommand::Add(BOB))),
        ("remove", administer(AdminCommand::Remove(BOB))),
        ("administer a role", administer(AdminCommand::SetRole { user: BOB, role: Role::Owner })),
        ("archive", administer(AdminCommand::SetArchived(true))),
        ("administer a deletion", administer(AdminCommand::Delete)),
        ("delete reported", RoomRequest::DeleteReported { deletion: draft(Some(32)), reported_at: 33 }),
        ("post for a backend", RoomRequest::PostForBackend(draft(Some(32)))),
        ("block", command(RoomCommand::Block)),
        ("unblock", command(RoomCommand::Unblock)),
        ("delete", command(RoomCommand::Delete)),
        ("set a picture", command(RoomCommand::SetAvatar(Some(FileId::from_u128(8))))),
        ("remove a picture", command(RoomCommand::SetAvatar(None))),
        ("commit", command(RoomCommand::Commit { entry: commit, checked_upto: 83 })),
        ("keys changed", command(RoomCommand::KeysChanged)),
        ("recent, before", recent(Some(HistoryFrom::Before(42)))),
        ("recent, after", recent(Some(HistoryFrom::After(42)))),
        ("recent, around", recent(Some(HistoryFrom::Around(42)))),
        ("recent", recent(None)),
        ("streamed", RoomRequest::Streamed(StreamedRequest::Expire(StreamedId::from_u128(9)))),
        (
            "import",
            RoomRequest::Import(ImportBatch {
                known_upto: 5,
                entries: vec![ImportedEntry {
                    key: WriterId::from_u128(6),
                    from: BOB,
                    at: 7,
                    content: ImportedContent::Post {
                        kind: Kind::Reply,
                        target: Some(ImportTarget::Stored(4)),
                        body: Body::empty(),
                    },
                }],
            }),
        ),
        ("streamed, end with data", RoomRequest::Streamed(end_with_data())),
        ("import an opening", import_of(ImportedContent::Opening)),
        ("import a removal", import_of(ImportedContent::Removal)),
        ("retain", RoomRequest::Retain),
        ("erase", RoomRequest::Erase { user: BOB }),
    ]
}

fn answers_today() -> Vec<(&'static str, CallOutcome)> {
    let answer = |answer| CallOutcome::Answered(Ok(answer));
    let mut entries = ENTRIES.to_vec();
    (entries[0].writer, entries[0].n) = (Some(WRITER), Some(61));
    let page = |id| Page {
        id,
        room: ROOM,
        incarnation: Incarnation(62),
        head: 63,
        first: 64,
        entries: entries.clone(),
    };
    vec![
        ("answer, posted", answer(RoomResponse::Posted(71, 72))),
        ("answer, a room", answer(RoomResponse::Room(Box::new(room_record())))),
        ("answer, a page", answer(RoomResponse::Page(page(Some(65))))),
        ("answer, a page without id", answer(RoomResponse::Page(page(None)))),
        ("answer, retained", answer(RoomResponse::Retained(RetentionOutcome { first: 73, removed: 74 }))),
        ("answer, erased", answer(RoomResponse::Erased(Erased { erased: 75, already: 76 }))),
        ("answer, streamed", answer(RoomResponse::Streamed(StreamedReply::Ended(Some(77))))),
        ("answer, refused", CallOutcome::Answered(Err(refusal()))),
        (
            "answer, refused, bare",
            CallOutcome::Answered(Err(Refusal::new(ErrorCode::NotFound, "no such room"))),
        ),
        ("answer, moved", CallOutcome::Moved),
    ]
}

/// Compares today's JSON with that of the release, and reads it back.
fn compare<T: Serialize + DeserializeOwned>(
    released: &mut BTreeMap<&str, &str>,
    today: &[(&'static str, T)],
) {
    for (name, value) in today {
        let text = serde_json::to_string(value).unwrap();
        let line = format!("{name}: {text}");
        assert_eq!(released.remove(name), Some(&*text), "today, or to be added if it is new:\n{line}");
        let read: T = serde_json::from_str(&text).unwrap();
        assert_eq!(serde_json::to_string(&read).unwrap(), text, "{name}");
    }
}

#[test]
fn requests_between_nodes_have_the_json_of_the_release() {
    let mut released = calls();
    compare(&mut released, &requests_today());
    compare(&mut released, &answers_today());
    assert!(released.is_empty(), "nothing stands for these any more: {:?}", released.keys());
}

/// The variants of an enum as JSON names them: an error message lists them.
fn names_of<T: DeserializeOwned>() -> Vec<String> {
    let error = serde_json::from_str::<T>(r#""?""#).err().expect("nothing has this name").to_string();
    error.split('`').skip(3).step_by(2).map(str::to_owned).collect()
}

#[test]
fn every_request_and_answer_between_nodes_has_a_fixture() {
    let all = calls().into_values().collect::<String>();
    let names = [
        names_of::<RoomRequest>(),
        names_of::<RoomCommand>(),
        names_of::<AdminCommand>(),
        names_of::<CallOutcome>(),
        names_of::<RoomResponse>(),
    ];
    assert_eq!(names.each_ref().map(|names| names.len() >= 2), [true; 5], "{names:?}");
    for name in names.into_iter().flatten() {
        assert!(all.contains(&format!("\"{name}\"")), "{name}");
    }
}
