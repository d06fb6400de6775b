//! Posts what webhooks and the programs of commands have sent, in the name of their bots.

use actors::{rooms::NewEntry, session::Refusal};
use axum::body::Bytes;
use cards::{PayloadError, People, Person};
use futures_util::{StreamExt, TryStreamExt, stream};
use operations::credentials::refusals::store_failed;
use protocol::{Body, ErrorCode, Kind, RoomId, Seq, UserId};
use serde_json::Value;
use store::{StoreError, records::request_writers::request_writer};
use telemetry::TraceContext;

use crate::context::RestContext;

/// Mentioned users who are looked up at the same time.
const CONCURRENT: usize = 8;

impl RestContext {
    /// Converts a payload for a room. `convert` also returns whom the payload mentions: if anybody, it runs again with these users.
    pub(super) async fn convert_with_people<T: Send + 'static>(
        &self,
        room: RoomId,
        payload: Bytes,
        convert: impl FnOnce(&[u8], &People) -> Result<(T, Vec<Person>), PayloadError> + Clone + Send + 'static,
    ) -> Result<Result<T, PayloadError>, Refusal> {
        let first = convert.clone();
        let mut converted =
            self.convert(payload.clone(), move |payload| first(payload, &People::default())).await?;
        if let Ok((_, wanted)) = &mut converted
            && !wanted.is_empty()
        {
            let people = self.people(room, std::mem::take(wanted)).await.map_err(store_failed)?;
            converted = self.convert(payload, move |payload| convert(payload, &people)).await?;
        }
        Ok(converted.map(|(result, _)| result))
    }

    async fn people(&self, room: RoomId, wanted: Vec<Person>) -> Result<People, StoreError> {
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
    pub(super) async fn post_as_bot(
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
            self.rooms.post(room, NewEntry { user: bot, writer, n: 1, kind, target, body, trace })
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
