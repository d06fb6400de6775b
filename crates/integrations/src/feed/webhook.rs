//! Delivers a backend's feed to its webhook, in batches, from the node that is the home of its system user. Unlike the webhook of a room
//! it never gives up, because the backend relies on hearing everything.

use std::{collections::HashMap, time::Duration};

use outbound::{RequestError, retry_after};
use store::{
    StoreError,
    rules::programs::{
        backends::{Backend, BackendId, KeyScope},
        feed::FeedWebhook,
    },
    traits::documents::Records,
};
use telemetry::TraceContext;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::{FeedBatch, FeedWatch, OWN_PAUSE, events::read_events};
use crate::{
    outgoing::OutgoingParts,
    receivers::{SignedRequest, reason},
};

/// After this time the journal is read without a signal, which is lost while a link between two nodes is down.
const IDLE_INTERVAL: Duration = Duration::from_secs(60);

/// Keeps one task for each backend whose feed has ever changed.
pub(super) async fn run(parts: &OutgoingParts) {
    let (mut versions, mut workers) = (parts.rooms.servers().feed_versions(), HashMap::new());
    loop {
        let backends = Vec::from_iter(versions.borrow_and_update().keys().copied());
        for backend in backends {
            let start =
                || AbortOnDropHandle::new(tokio::spawn(FeedWorker { parts: parts.clone(), backend }.run()));
            workers.entry(backend).or_insert_with(start);
        }
        if versions.changed().await.is_err() {
            return;
        }
    }
}

/// What to do after a batch.
enum Next {
    ReadAgain,
    WaitForEvents,
    WaitForWebhook,
    /// The receiver has failed. The pause ends early if the backend changes the webhook.
    Pause(Duration, FeedWebhook),
}

/// Why the receiver has not taken a batch, and the pause that it asks for.
type Failure = (String, Duration);

struct FeedWorker {
    parts: OutgoingParts,
    backend: BackendId,
}

impl FeedWorker {
    async fn run(self) {
        let mut watch = FeedWatch::new(self.backend, self.parts.rooms.servers().feed_versions());
        loop {
            match self.deliver().await {
                Ok(Next::ReadAgain) => {}
                Ok(Next::WaitForEvents) => _ = timeout(IDLE_INTERVAL, watch.changed()).await,
                Ok(Next::WaitForWebhook) => watch.changed().await,
                Ok(Next::Pause(pause, hook)) => _ = timeout(pause, self.replaced(&mut watch, hook)).await,
                Err(error) => {
                    tracing::warn!(%error, "the webhook of a backend waits for the database");
                    sleep(OWN_PAUSE).await;
                }
            }
        }
    }

    async fn deliver(&self) -> Result<Next, StoreError> {
        let OutgoingParts { store, rooms, clock, retries, .. } = &self.parts;
        if !rooms.is_home(self.backend.system_user().as_u128()) {
            return Ok(Next::WaitForEvents);
        }
        let Some(hook) = self.hooks().get(self.key()).await?.filter(|hook| !hook.receiver.is_paused()) else {
            return Ok(Next::WaitForWebhook);
        };
        let may_read = |backend: &Backend| {
            backend.valid_keys(clock.now()).any(|key| key.scopes.contains(&KeyScope::Read))
        };
        let Some(backend) = Records::new(&**store).get(self.key()).await?.filter(may_read) else {
            return Ok(Next::WaitForWebhook);
        };
        let batch = read_events(&**store, &backend, Some(hook.cursor)).await?;
        if batch.is_at_end && !batch.gap {
            return Ok(Next::WaitForEvents);
        }
        let (changed, asked) = match self.send(&hook, &batch).await {
            Some(Ok(())) => {
                (FeedWebhook { cursor: batch.cursor, failures: 0, last_error: None, ..hook.clone() }, None)
            }
            Some(Err((error, asked))) => (
                FeedWebhook { failures: hook.failures + 1, last_error: Some(error), ..hook.clone() },
                Some(asked),
            ),
            None => return Ok(Next::Pause(OWN_PAUSE, hook)),
        };
        let saved = self
            .hooks()
            .change(self.key(), |now| (now.as_ref() == Some(&hook)).then(|| changed.clone()))
            .await?;
        Ok(saved
            .zip(asked)
            .map_or(Next::ReadAgain, |(hook, asked)| Next::Pause(retries.pause(hook.failures, asked), hook)))
    }

    /// `None` if the batch was not sent because of this server's limits.
    async fn send(&self, hook: &FeedWebhook, batch: &FeedBatch) -> Option<Result<(), Failure>> {
        let OutgoingParts { receivers, clock, counters, .. } = &self.parts;
        if batch.events.is_empty() && !batch.gap {
            return Some(Ok(()));
        }
        // A batch that is sent again may have grown, and is then another one for a receiver that remembers ids.
        let id = format!("feed_{}_{}_{}", self.backend.0, hook.cursor, batch.cursor);
        let body = serde_json::to_string(batch).expect("a batch has only texts, numbers and JSON");
        let request = SignedRequest {
            id: &id,
            content_type: "application/json",
            body,
            trace: TraceContext::NONE,
            is_repeatable: true,
        };
        let result = match receivers.post(self.backend.system_user(), &hook.receiver, request).await {
            Ok(response) if response.status().is_success() => Ok(()),
            Ok(response) => {
                let asked = retry_after(response.headers(), clock.now()).unwrap_or_default();
                Err((format!("the receiver has answered {}", response.status()), asked))
            }
            Err(RequestError::Busy) => return None,
            Err(error) => Err((reason(&error), Duration::ZERO)),
        };
        if result.is_ok() { &counters.delivered } else { &counters.failed }.add(1);
        Some(result)
    }

    /// Returns when the stored webhook is no longer this one.
    async fn replaced(&self, watch: &mut FeedWatch, hook: FeedWebhook) {
        loop {
            watch.changed().await;
            if self.hooks().get(self.key()).await.is_ok_and(|now| now.as_ref() != Some(&hook)) {
                return;
            }
        }
    }

    fn hooks(&self) -> Records<'_, FeedWebhook> {
        Records::new(&*self.parts.store)
    }

    const fn key(&self) -> (u128, u128) {
        Backend::key_of(self.backend)
    }
}
