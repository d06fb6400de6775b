//! Posts what webhooks and the programs of commands have sent, in the name of their bots.

use actors::{rooms::NewEntry, session::Refusal};
use cards::{People, Person};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Body, ErrorCode, Kind, RoomId, Seq, UserId};
use serde_json::Value;
use store::{StoreError, records::request_writers::request_writer};
use telemetry::TraceContext;

use crate::bots::Bots;

/// Mentioned users who are looked up at the same time.
const CONCURRENT: usize = 8;

impl Bots {
    /// The users whom a payload mentions, and whether they are members.
    pub async fn mentioned_people(&self, room: RoomId, wanted: Vec<Person>) -> Result<People, StoreError> {
        let find = |person| async move {
            let account = match person {
                Person::Id(user) => self.store.user(user).await?,
                Person::Name(name) => self.store.user_by_name(&name).await?,
            };
            let Some(account) = account.filter(|account| !account.is_erased()) else {
                return Ok::<_, StoreError>(None);
            };
            let is_member =
                self.store.member(room, account.user).await?.is_some_and(|member| member.is_joined());
            Ok(Some((account, is_member)))
        };
        let found: Vec<_> = stream::iter(wanted).map(find).buffered(CONCURRENT).try_collect().await?;
        let mut people = People::default();
        for (account, is_member) in found.into_iter().flatten() {
            people.insert(account.user, &account.name, is_member);
        }
        Ok(people)
    }

    /// Adds an entry of a bot. If the bot may not mention everybody, the entry is sent without that mention.
    pub async fn post_as_bot(
        &self,
        room: RoomId,
        bot: UserId,
        kind: Kind,
        target: Option<Seq>,
        body: Body,
    ) -> Result<Seq, Refusal> {
        let writer = request_writer(self.random.bits());
        let post = |body| {
            let (kind, trace) = (kind.clone(), TraceContext::current());
            self.rooms.post(
                room,
                NewEntry { user: bot, writer, n: 1, kind, target, body, trace, seen: Default::default() },
            )
        };
        let posted = match post(body.clone()).await {
            Err(refusal) if refusal.code == ErrorCode::Forbidden => {
                post(without_room_mention(&body).ok_or(refusal)?).await
            }
            posted => posted,
        };
        posted.map(|(seq, _)| seq)
    }
}

fn without_room_mention(body: &Body) -> Option<Body> {
    let mut fields: Value = body.parse().ok()?;
    let mentions = fields.get_mut("mentions")?.as_object_mut()?;
    mentions.remove("room")?;
    if mentions.is_empty() {
        fields.as_object_mut()?.remove("mentions");
    }
    Body::new(&fields).ok()
}
