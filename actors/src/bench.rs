//! What the benchmark of a room's state calls.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use protocol::{
    Body, DeviceId, Encoding, Kind, RoomId, SessionId, UserId, WriterId,
    entry::{Durability, HistoryAccess, Role, Visibility},
};
use store::{
    rules::reading::reader::RoomMembers,
    traits::{
        log::MessageCounts,
        members::{MemberRecord, MemberState, RoomRecord},
    },
};
use telemetry::TraceContext;

use crate::{
    environment::Now,
    messages::{NewEntry, ReplyTo, SendRequest},
    room::state::{
        Recovery, RoomState,
        io::{RoomInput, RoomOutput},
    },
    session::{FrameClass, Notice, Outbox, PushOutcome, Session},
};

const NOW: Now = Now { wall: 1_700_000_000_000, uptime: Duration::ZERO };
/// Users who send in turn, each with a writer.
const SPEAKERS: usize = 16;
const ROOM: RoomId = RoomId::from_u128(1);

/// The load of a room.
#[derive(Debug, Clone, Copy)]
pub struct RoomLoad {
    /// Messages that are sent while the previous ones are being stored.
    pub group: usize,
    /// Members, of whom 16 write.
    pub members: usize,
    /// Whether each message mentions another member.
    pub mentions: bool,
}

/// A durable room under load. Each call sends a group of messages while the previous group is being stored, then reports that
/// one as stored, and returns how many entries became visible.
///
/// # Panics
/// When the room refuses a send, which it has no reason to.
pub fn room_steps(load: RoomLoad) -> impl FnMut() -> usize {
    let RoomLoad { group, members, mentions } = load;
    let mut room = room(members);
    let mut said = 0;
    let sessions: Vec<Session> = (0..SPEAKERS).map(session).collect();
    let text = "x".repeat(120);
    let body = if mentions {
        let mentioned = UserId::from_u128(members as u128);
        Body::new(&serde_json::json!({ "text": text, "mentions": { "users": [mentioned] } }))
    } else {
        Body::text(&text)
    };
    let body = body.expect("a short text");
    let mut say = move |room: &mut RoomState, out: &mut Vec<RoomOutput>| {
        let (speaker, n) = (said % SPEAKERS, (said / SPEAKERS + 1) as u64);
        said += 1;
        let session = &sessions[speaker];
        let writer = WriterId::from_u128(speaker as u128 + 1);
        let (kind, trace) = (Kind::Message, TraceContext::NONE);
        let draft = NewEntry {
            user: session.user,
            writer,
            n,
            kind,
            target: None,
            body: body.clone(),
            trace,
            seen: Default::default(),
        };
        let reply = ReplyTo::Session { session: session.clone(), attempt: 1 };
        room.handle(RoomInput::Send(SendRequest::new(draft, reply, None)), NOW, out);
    };
    let mut out = Vec::new();
    (0..SPEAKERS).for_each(|_| say(&mut room, &mut out));
    for speaker in 0..SPEAKERS {
        // The store knows none of these writers.
        let writer = WriterId::from_u128(speaker as u128 + 1);
        room.handle(RoomInput::WriterLoaded { writer, mark: Ok(None) }, NOW, &mut out);
    }
    let mut being_stored = stored(&mut room, &mut out);
    let mut waiting = SPEAKERS - being_stored;
    move || {
        (0..group).for_each(|_| say(&mut room, &mut out));
        waiting += group;
        let mut shown = 0;
        // At the end of a bucket, a group is cut in two.
        while shown == 0 || waiting > 0 {
            shown += being_stored;
            room.handle(RoomInput::Appended { marked_upto: 0 }, NOW, &mut out);
            being_stored = stored(&mut room, &mut out);
            waiting -= being_stored;
        }
        shown
    }
}

/// How many rows are to be stored now.
fn stored(room: &mut RoomState, out: &mut Vec<RoomOutput>) -> usize {
    if out.iter().any(|output| matches!(output, RoomOutput::RequestAppendPermit)) {
        room.handle(RoomInput::AppendPermitted, NOW, out);
    }
    let rows = out.drain(..).map(|output| match output {
        RoomOutput::Append { rows, .. } => rows.len(),
        RoomOutput::Refuse { refusal, .. } => panic!("{refusal}"),
        _ => 0,
    });
    rows.sum()
}

fn room(members: usize) -> RoomState {
    let user = |speaker: usize| UserId::from_u128(speaker as u128 + 1);
    let member = |speaker| MemberRecord {
        state: MemberState::Joined,
        role: Role::Member,
        joined_seq: 1,
        changed_seq: 1,
        ..MemberRecord::non_member(user(speaker))
    };
    let room = RoomRecord {
        room: ROOM,
        visibility: Visibility::Public,
        durability: Durability::Durable,
        history: HistoryAccess::All,
        name: "bench".to_owned(),
        topic: String::new(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: NOW.wall,
        created_by: user(0),
        joined: members as u64,
        deleted: false,
        applied_seq: 1,
        avatar: None,
        encryption: None,
    };
    let members = (0..members).map(member).collect();
    let roster = RoomMembers { room, members, openings: Vec::new() };
    let recovery = Recovery {
        originals: None,
        bot_owners: Default::default(),
        incarnation_offset: 0,
        epoch: 1,
        log_head: 1,
        counts: MessageCounts::default(),
        rows: Vec::new(),
        marks: Vec::new(),
        roster: Some(roster),
        deleted: std::collections::HashSet::new(),
        first_kept: 1,
    };
    RoomState::new(ROOM, recovery)
}

fn session(speaker: usize) -> Session {
    Session {
        id: SessionId::from_u128(speaker as u128 + 1),
        user: UserId::from_u128(speaker as u128 + 1),
        device: DeviceId::from_u128(speaker as u128 + 1),
        outbox: Arc::new(Nowhere),
    }
}

/// An outbox that takes everything.
struct Nowhere;

impl Outbox for Nowhere {
    fn encoding(&self) -> Encoding {
        Encoding::Json
    }

    fn push(&self, _: &[Bytes], _: FrameClass) -> PushOutcome {
        PushOutcome::Taken
    }

    fn settle(&self, _: RoomId, _: WriterId, _: u64) -> bool {
        true
    }

    fn notify(&self, _: Notice) {}
}
