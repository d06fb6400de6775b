//! Positions in rooms, and answers that a room stores once.
//!
//! The answer to an entry is the first send of a writer that is derived from that entry. So the room recognises every later one as
//! a repeat, whatever its content, and the position only saves work.

use actors::rooms::{CheckedPosition, NewEntry};
use protocol::{
    Body, ErrorCode, Kind, Millis, RoomId, Seq, UserId, WriterId, entry::Durability, limits::MAX_COUNTER,
    threads::ThreadReply,
};
use store::{
    rules::{programs::bots::Position, recovery::restores::dated_keys_from},
    traits::members::{MemberRecord, RoomRecord},
};
use telemetry::TraceContext;

use crate::{bots::Bots, error::Error, room_access::RoomAccess};

impl Bots {
    /// The last entry that a member has handled, its check value, and the time from which idempotency keys are dated.
    pub async fn position(
        &self,
        room: RoomId,
        member: &MemberRecord,
    ) -> Result<(Seq, Option<Millis>, Option<Millis>), Error> {
        require_durable(self.store.room(room).await?.as_ref())?;
        let stored = self.store.records::<Position>().get((member.user.as_u128(), room.as_u128())).await?;
        let after = stored.map_or(0, |stored| stored.after).max(member.joined_seq);
        let check = self.store.rows_at(room, &[after].into()).await?.first().map(|row| row.at);
        Ok((after, check, dated_keys_from(&*self.store).await?))
    }

    /// Moves that position forward, unless `check` shows that a restore has lost the entry. Returns the position.
    pub async fn advance(
        &self,
        room: RoomId,
        member: &MemberRecord,
        after: Seq,
        check: Option<Millis>,
    ) -> Result<Seq, Error> {
        require_durable(self.store.room(room).await?.as_ref())?;
        let checked = check.map(|check| CheckedPosition { after: after.min(MAX_COUNTER), check });
        let page = self.rooms.page(member.user, room, checked.map(CheckedPosition::page), 1).await?;
        let is_lost = checked.is_some_and(|checked| checked.is_lost_in(&page) == Some(true));
        let stored = self.at_least(room, member.user, if is_lost { 0 } else { after.min(page.head) }).await?;
        Ok(stored.after.max(member.joined_seq))
    }

    /// Stores a member's answer to an entry, unless it has one or is imported. Returns the answer's sequence number, if that is known.
    pub async fn answer(
        &self,
        access: RoomAccess,
        seq: Seq,
        check: Option<Millis>,
        kind: Kind,
        body: Body,
    ) -> Result<Option<Seq>, Error> {
        let (room, user) = (access.id(), access.member.user);
        require_durable(Some(&access.room))?;
        // A bot may mistake an imported message for a new one.
        let question = self.store.rows_at(room, &[seq.clamp(1, MAX_COUNTER)].into()).await?;
        if question.iter().any(store::traits::log::Row::is_imported) {
            return Ok(None);
        }
        if check.zip(question.first()).is_some_and(|(check, row)| row.at != check) {
            return Err(Error::new(ErrorCode::NotFound, "that entry was lost when a backup was restored"));
        }
        let writer = self.at_least(room, user, 0).await?.writer_of_answer(seq);
        let target = match ThreadReply::of(&kind, Some(seq), &body) {
            Some(_) => Some(self.messages.thread_root(user, room, seq).await?),
            None => kind.needs_target().then_some(seq),
        };
        let entry = NewEntry {
            user,
            writer,
            n: 1,
            kind,
            target,
            body,
            trace: TraceContext::current(),
            seen: Default::default(),
        };
        match self.rooms.post(room, entry).await {
            Ok((seq, _)) => Ok(Some(seq)),
            // A room says either only when the earlier send is durable.
            Err(earlier) if matches!(earlier.code, ErrorCode::Conflict | ErrorCode::Stored) => {
                Ok(earlier.seq)
            }
            Err(refusal) => Err(refusal.into()),
        }
    }

    /// The user's position, which is created or moved to `after` if it is not there yet.
    pub async fn at_least(&self, room: RoomId, user: UserId, after: Seq) -> Result<Position, Error> {
        let mut position = Position { user, room, after, seed: WriterId::from_u128(self.random.bits()) };
        let advance = |stored: Option<Position>| {
            let Some(stored) = stored else { return Some(position.clone()) };
            position = Position { after: stored.after.max(after), ..stored };
            (stored.after < after).then(|| position.clone())
        };
        self.store.records().change((user.as_u128(), room.as_u128()), advance).await?;
        Ok(position)
    }
}

fn require_durable(room: Option<&RoomRecord>) -> Result<(), Error> {
    match room.filter(|room| !room.deleted).map(|room| room.durability) {
        Some(Durability::Durable) => Ok(()),
        Some(Durability::Ephemeral) => {
            Err(Error::new(ErrorCode::Invalid, "an ephemeral room remembers neither positions nor answers"))
        }
        None => Err(Error::new(ErrorCode::NotFound, "no such room")),
    }
}
