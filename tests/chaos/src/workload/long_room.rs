//! A room with enough entries for retention, which removes only whole buckets and never the newest one.

use anyhow::{Context, Result, ensure};
use client::{Client, Rest, Settings, rest::HttpMethod};
use protocol::{Body, Kind, RoomId, server::Page};
use rookery_test_support::Random;
use tokio::time::{Instant, timeout};

use super::{
    Access, PREPARATION,
    account::{Account, entrance, sign_in},
};

/// More than a bucket of 4,096 and the 1,024 entries by which derived tables may lag. Until they have a bucket, it is kept.
const MESSAGES: usize = 5_200;
/// Messages that wait in the client at a time.
const AT_ONCE: usize = 1_300;

/// A room that nobody uses during the run.
pub(crate) struct LongRoom {
    owner: Account,
    room: RoomId,
}

impl LongRoom {
    pub(crate) async fn create(access: &Access, random: &mut Random) -> Result<Self> {
        let owner = Account::register(access, "chaos-archivist").await?;
        let room = owner.create_room("long room").await?;
        let (server, _relay) = entrance(access)?;
        let rest = sign_in(&Rest::new(server), owner.name()).await?;
        let client = Client::start(Settings::new(rest, random.writer()), Instant::now());
        for _ in 0..MESSAGES / AT_ONCE {
            for _ in 0..AT_ONCE {
                client.try_send(room, Kind::Message, None, Body::text("old")?)?;
            }
            timeout(PREPARATION, client.wait_settled()).await.context("the long room can't be filled")??;
        }
        let long = Self { owner, room };
        long.check().await?;
        Ok(long)
    }

    /// Fails unless the room has all its messages.
    pub(crate) async fn check(&self) -> Result<()> {
        let path = format!("/v1/rooms/{}/entries?limit=1", self.room);
        let Page { first, head, .. } = self.owner.call(HttpMethod::GET, &path, None).await?.parse()?;
        ensure!(first == 1 && head > MESSAGES as u64, "the long room has only the entries {first} to {head}");
        Ok(())
    }
}
