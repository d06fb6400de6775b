//! A user downloads their own data. That takes a link, because a browser saves a large response only if it has navigated to it.

use std::{net::IpAddr, sync::Arc};

use actors::session::Refusal;
use bytes::Bytes;
use futures_util::{Stream, StreamExt, stream};
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedSemaphorePermit, mpsc};

use super::{
    Archives,
    export::{EXPORT_QUEUE, ExportScope},
    reachable,
};
use crate::{
    audit::Action,
    error::Error,
    file_service::FileAccess,
    principal::{Principal, SignedIn},
    sessions::pending::Step,
};

#[derive(Clone, Serialize, Deserialize)]
struct Download {
    user: UserId,
    /// The link ends with this login session.
    device: DeviceId,
}

impl Step for Download {
    const NAME: &'static str = "download link";
    const LIFETIME: Millis = 5 * 60_000;
}

/// Users who download their data from one server at the same time. Each download reads all their rooms. Further ones are refused.
pub(crate) const DOWNLOADS: usize = 4;

impl Archives {
    /// Returns the secret of a link that works once.
    ///
    /// # Errors
    /// `rate_limited`; `overloaded` while this server runs as many downloads as it may.
    pub async fn create_download(&self, SignedIn { user, device, .. }: SignedIn) -> Result<String, Error> {
        drop(self.download_permit()?);
        self.downloads_by_user.take(&user)?;
        Ok(self.sessions.begin_step(Download { user, device }).await?.text())
    }

    /// Uses such a link up, and returns the zip archive. The stream ends with an error if the archive is incomplete.
    pub async fn download(
        self: &Arc<Self>,
        address: IpAddr,
        secret: &str,
        files: &FileAccess,
    ) -> Result<impl Stream<Item = Result<Bytes, Error>> + use<>, Error> {
        let pending = self.sessions.pending::<Download>(secret).await?;
        let (permit, files) = (self.download_permit()?, reachable(files)?);
        let Download { user, device } = self.sessions.finish_step(pending).await?;
        let is_signed_in =
            self.store.sign_in(device).await?.is_some_and(|session| session.expires_at > self.clock.now());
        if !is_signed_in || !self.directory.own_record(user).await?.may_act() {
            return Err(Download::unknown());
        }
        self.audit.try_record(Principal::User(user, address).action(Action::AccountExported, user)).await?;
        let ((sender, mut chunks), operations) = (mpsc::channel(EXPORT_QUEUE), Arc::clone(self));
        // In a task, so that a reader who takes nothing does not keep the permit.
        let written = self.tasks.spawn(async move {
            let _permit = permit;
            tokio::select! {
                written = operations.write_archive(ExportScope::User(user), files, sender.clone()) => written.map(drop),
                () = sender.closed() => Ok(()),
            }
        });
        let failure = stream::once(written).filter_map(async |written| {
            let error = written.unwrap_or_else(|panic| Err(panic.into())).err()?;
            tracing::warn!(%error, "the download of a user's data has failed");
            Some(Err(error))
        });
        Ok(stream::poll_fn(move |context| chunks.poll_recv(context)).map(Ok).chain(failure))
    }

    fn download_permit(&self) -> Result<OwnedSemaphorePermit, Refusal> {
        let busy = |_| {
            Refusal::new(ErrorCode::Overloaded, "too many users are downloading their data")
                .retry_after(60_000)
        };
        Arc::clone(&self.downloads).try_acquire_owned().map_err(busy)
    }
}
