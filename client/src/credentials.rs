//! The tokens of one sign-in, which all copies of a [`Rest`] and its clients share. Each refresh token is valid once, so only one
//! of them refreshes at a time, and the others take what it got.

use std::{
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

use anyhow::{Context, Error, Result, ensure};
use data_encoding::BASE64URL_NOPAD;
use protocol::DeviceId;
use tokio::time::{Instant, sleep};

use crate::{
    encryption::KeyFolder,
    error::WaitError,
    events::Ending,
    net::Server,
    rest::{HttpMethod, Refusal, Rest, SignedIn},
    session_file::SessionFile,
};

/// A refresh without an answer is repeated once after the first time, unless it has taken longer than the second.
const REPEAT: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(5));

pub(crate) struct Credentials {
    state: Mutex<CredentialsState>,
    /// Held during a refresh.
    refreshing: tokio::sync::Mutex<()>,
}

struct CredentialsState {
    session: SignedIn,
    /// Shares the sign-in with other processes.
    file: Option<SessionFile>,
    /// The tokens that the last refresh has replaced. A file that could not be written still has them.
    replaced: Option<SignedIn>,
    key_folder: Option<KeyFolder>,
}

impl Rest {
    /// Uses the token of a bot instead of a sign-in, also for a [`Client`](crate::Client). It is never refreshed: when it is withdrawn
    /// or expires, requests fail with the status 401, and clients end with [`SignedOut`](crate::events::Ending::SignedOut).
    ///
    /// # Errors
    /// When the server refuses the token or is unreachable.
    pub async fn sign_in_with_token(&self, token: &str) -> Result<Self> {
        let rest = Self::new(self.server().clone());
        let user = rest.clone().with_token(token).fetch(HttpMethod::GET, "/v1/me", None).await;
        Ok(rest.signed_in(SignedIn {
            user: user.map_err(explain_refused_token)?,
            device: DeviceId::from_u128(0),
            access_token: token.to_owned(),
            refresh_token: None,
        }))
    }
}

/// Says what an error means for a bot, if the server refuses its token.
pub(crate) fn explain_refused_token(error: Error) -> Error {
    let is_refused = error.downcast_ref::<Refusal>().is_some_and(Refusal::ends_sign_in)
        || error.downcast_ref() == Some(&WaitError::Ended(Ending::SignedOut));
    if is_refused { error.context("the token is wrong, was withdrawn or has expired") } else { error }
}

impl Credentials {
    pub(crate) fn new(session: SignedIn) -> Self {
        let state = Mutex::new(CredentialsState { session, file: None, replaced: None, key_folder: None });
        Self { state, refreshing: tokio::sync::Mutex::new(()) }
    }

    /// The sign-in with its newest tokens.
    pub(crate) fn session(&self) -> SignedIn {
        self.state().session.clone()
    }

    /// Refreshes together with the other users of this file from now on.
    pub(crate) fn keep_in(&self, file: SessionFile) {
        self.state().file = Some(file);
    }

    /// The id of the sign-in; for a bot that of its token, which consists of the bot's id, its own, and a secret.
    pub(crate) fn device(&self) -> Result<DeviceId> {
        let SignedIn { device, access_token, .. } = self.session();
        let of_token = || {
            let bytes = BASE64URL_NOPAD.decode(access_token.strip_prefix("rkb_")?.as_bytes()).ok()?;
            Some(DeviceId::from_u128(u128::from_be_bytes(*bytes.as_chunks().0.get(1)?)))
        };
        let known = Some(device).filter(|device| device.as_u128() != 0);
        known.or_else(of_token).context("keys need a sign-in, or the token of a bot")
    }

    /// Deletes this folder when the session is revoked.
    pub(crate) fn set_key_folder(&self, folder: KeyFolder) {
        self.state().key_folder = Some(folder);
    }

    /// Deletes the keys if the server has refused the refresh token because the session was revoked.
    async fn refresh_failed(&self, anonymous: &Rest, error: &Error) {
        let has_ended = error.downcast_ref::<Refusal>().is_some_and(Refusal::ends_sign_in);
        let folder = self.state().key_folder.clone();
        if let Some(folder) = folder.filter(|_| has_ended)
            && is_revoked(anonymous, self.session().device).await
            && let Err(error) = folder.remove()
        {
            tracing::warn!(%error, "the keys of a revoked session can't be deleted");
        }
    }

    /// Whether there is a way to a newer access token.
    pub(crate) fn can_refresh(&self) -> bool {
        let state = self.state();
        state.session.refresh_token.is_some() || state.file.is_some()
    }

    /// Gets an access token that is newer than `used`, unless there is one already.
    pub(crate) async fn refresh(self: &Arc<Self>, server: &Server, used: &str) -> Result<()> {
        ensure!(self.can_refresh(), "no refresh token");
        let (credentials, server, used) = (Arc::clone(self), server.clone(), used.to_owned());
        // It goes on if the caller gives up: otherwise the server's answer would be lost, and the sign-in with it. All its waits
        // have a deadline.
        tokio::spawn(async move { credentials.refresh_in_turn(server, &used).await }).await?
    }

    async fn refresh_in_turn(&self, server: Server, used: &str) -> Result<()> {
        let _turn = self.refreshing.lock().await;
        let (session, file) = {
            let state = self.state();
            (state.session.clone(), state.file.clone())
        };
        if session.access_token != used {
            return Ok(());
        }
        let _lock = match &file {
            Some(file) => Some(file.lock().await?),
            None => None,
        };
        let stored = file.as_ref().map(SessionFile::read).transpose()?.flatten().map(|(_, stored)| stored);
        if let Some(stored) = stored.as_ref().filter(|stored| self.is_newer(stored)) {
            self.state().session = stored.clone();
            return Ok(());
        }
        let token = session.refresh_token.context("no refresh token")?;
        let anonymous = Rest::new(server.clone());
        let next = exchange(&anonymous, &token).await;
        if let Err(error) = &next {
            self.refresh_failed(&anonymous, error).await;
        }
        let next = next?;
        {
            let mut state = self.state();
            (state.session, state.replaced) = (next.clone(), stored);
        }
        file.map_or(Ok(()), |file| file.write(&server, next))
    }

    /// Whether another process has refreshed this sign-in.
    fn is_newer(&self, stored: &SignedIn) -> bool {
        let state = self.state();
        let is_same = |known: &SignedIn| {
            known.access_token == stored.access_token && known.refresh_token == stored.refresh_token
        };
        stored.device == state.session.device
            && !is_same(&state.session)
            && !state.replaced.as_ref().is_some_and(is_same)
    }

    fn state(&self) -> MutexGuard<'_, CredentialsState> {
        self.state.lock().expect("no holder panics")
    }
}

/// Whether the server says that a session can't be resumed. Without a response, the next failed refresh asks again.
async fn is_revoked(anonymous: &Rest, device: DeviceId) -> bool {
    anonymous.session_state(device).await.is_ok_and(|response| response["state"] == "revoked")
}

/// Gets the next tokens. The server repeats a lost response, so a request without a response is sent once more.
async fn exchange(rest: &Rest, token: &str) -> Result<SignedIn> {
    let begun = Instant::now();
    match rest.exchange_refresh_token(token).await {
        Err(error) if !error.is::<Refusal>() && begun.elapsed() < REPEAT.1 => {
            sleep(REPEAT.0).await;
            rest.exchange_refresh_token(token).await
        }
        answer => answer,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use protocol::UserId;
    use serde_json::{Value, json};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;
    use crate::net::Stream;

    fn tokens(token: &str) -> Value {
        let user = json!({ "id": UserId::from_u128(1), "name": "ada" });
        json!({ "user": user, "device": DeviceId::from_u128(2), "access_token": token, "refresh_token": token })
    }

    /// A sign-in on a server that loses its first answer; and the number of requests.
    fn signed_in() -> (Rest, Arc<AtomicUsize>) {
        let requests = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&requests);
        let server = Server::through(move || {
            let is_first = counted.fetch_add(1, Ordering::Relaxed) == 0;
            let (client, mut server) = tokio::io::duplex(4_096);
            tokio::spawn(async move {
                server.read_u8().await.unwrap();
                if !is_first {
                    let answer = format!("HTTP/1.1 200 OK\r\n\r\n{}", tokens("new"));
                    server.write_all(answer.as_bytes()).await.unwrap();
                }
            });
            Box::pin(async { Ok(Box::new(client) as Box<dyn Stream>) })
        });
        (Rest::new(server).signed_in(serde_json::from_value(tokens("old")).unwrap()), requests)
    }

    #[tokio::test]
    async fn one_refresh_serves_all_copies_also_if_its_caller_gives_up_and_its_answer_is_lost() {
        let (rest, requests) = signed_in();
        let copy = rest.clone();
        assert!(tokio::time::timeout(REPEAT.0 / 4, rest.refreshed("old")).await.is_err());
        assert_eq!(copy.refreshed("old").await.unwrap().session().access_token, "new");
        assert_eq!(
            (rest.current_session().access_token.as_str(), requests.load(Ordering::Relaxed)),
            ("new", 2)
        );
    }
}
