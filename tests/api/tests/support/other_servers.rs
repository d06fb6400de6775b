//! Receivers and pages on loopback, and the clients that may reach them.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::{Arc, LazyLock, Mutex},
    time::Duration,
};

use actors::Rooms;
use axum::{Router, body::Bytes, response::Response};
use http::{HeaderMap, Uri};
use integrations::{
    Feeds, Integrations, MessageHooks, OutgoingHooks, OutgoingParts, PreviewParts, Previews, Receivers,
    RetryPolicy, previews::BlockedDomains,
};
use outbound::{GuardedClient, OutboundSettings};
use rookery_test_fakes::{FakeClock, FakeRandom};
use store::Store;
use tokio::net::TcpListener;

use super::{PATIENCE, eventually};

/// Failures after which an outgoing webhook stops.
pub const MOST_FAILURES: u32 = 6;
/// Previews may not fetch this name.
pub const BLOCKED_DOMAIN: &str = "localhost";

/// Reads the system's certificates once for all tests.
static CLIENT: LazyLock<GuardedClient> =
    LazyLock::new(|| GuardedClient::new(&OutboundSettings::default()).unwrap());

/// Integrations that reach 127.0.0.1, but not the rest of loopback.
pub fn integrations(
    store: &Arc<dyn Store>,
    rooms: &Rooms,
    clock: &Arc<FakeClock>,
    random: &Arc<FakeRandom>,
    fetches_previews: bool,
) -> Integrations {
    let allowed = Arc::new(|address: IpAddr| address == Ipv4Addr::LOCALHOST);
    let client =
        CLIENT.with_settings(&Receivers::client_settings(allowed.clone(), OutboundSettings::default()));
    let (receivers, counters) = (Receivers::new(client, clock.clone()), Arc::default());
    let pause = Duration::from_millis(5);
    rooms.set_hook_caller(MessageHooks::new(store.clone(), receivers.clone(), clock.clone()));
    let parts = OutgoingParts {
        store: store.clone(),
        rooms: rooms.clone(),
        receivers: receivers.clone(),
        clock: clock.clone(),
        counters: Arc::clone(&counters),
        retries: RetryPolicy { first_pause: pause, longest_pause: pause, most_failures: MOST_FAILURES },
    };
    let (outgoing, feeds) = (OutgoingHooks::new(parts.clone()), Feeds::new(parts));
    let previews = fetches_previews.then(|| {
        let settings = OutboundSettings {
            allowed,
            timeout: PATIENCE,
            ..Previews::client_settings(OutboundSettings::default())
        };
        let (client, blocked) =
            (CLIENT.with_settings(&settings), BlockedDomains::parse(&[BLOCKED_DOMAIN.into()]).unwrap());
        Previews::new(PreviewParts {
            store: store.clone(),
            client,
            blocked,
            clock: clock.clone(),
            random: random.clone(),
        })
    });
    Integrations { receivers, outgoing, feeds, previews, counters }
}

/// A request that another server has got.
#[derive(Clone, Debug)]
pub struct Received {
    pub path: String,
    pub headers: HeaderMap,
    pub body: String,
}

/// An HTTP server that records its requests. It ends with the test's runtime.
pub struct OtherServer {
    /// Without a slash at the end.
    pub url: String,
    received: Arc<Mutex<Vec<Received>>>,
}

impl OtherServer {
    pub async fn start(answer: impl Fn(&Received) -> Response + Send + Sync + 'static) -> Self {
        Self::start_at("127.0.0.1", move |request| std::future::ready(answer(&request))).await
    }

    pub async fn start_at<A: Future<Output = Response> + Send>(
        host: &str,
        answer: impl Fn(Received) -> A + Send + Sync + 'static,
    ) -> Self {
        let listener = TcpListener::bind((host, 0)).await.unwrap();
        let (url, received) =
            (format!("http://{}", listener.local_addr().unwrap()), Arc::<Mutex<Vec<_>>>::default());
        let (record, answer) = (Arc::clone(&received), Arc::new(answer));
        let handle = move |uri: Uri, headers: HeaderMap, body: Bytes| async move {
            let request = Received {
                path: uri.to_string(),
                headers,
                body: String::from_utf8_lossy(&body).into_owned(),
            };
            record.lock().unwrap().push(request.clone());
            answer(request).await
        };
        tokio::spawn(axum::serve(listener, Router::new().fallback(handle)).into_future());
        Self { url, received }
    }

    pub fn received(&self) -> Vec<Received> {
        self.received.lock().unwrap().clone()
    }

    /// All requests, once there are so many.
    pub async fn wait_for(&self, requests: usize) -> Vec<Received> {
        eventually(&format!("{requests} requests arrive"), || self.received().len() >= requests).await;
        self.received()
    }
}
