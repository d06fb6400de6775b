//! An OpenTelemetry collector for tests: takes traces and metrics over OTLP, gRPC and HTTP, and shows them.
//!
//! It runs on a thread of its own, so that it serves tests with any runtime, and other processes.

mod serve;
mod spans;

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use tokio::sync::{oneshot, watch};

pub use opentelemetry_proto::tonic::metrics::v1::{Metric, metric::Data, number_data_point::Value};
pub use spans::{Kind, Span, paths};

/// Longest wait for spans: for failures only.
const PATIENCE: Duration = Duration::from_secs(60);

/// A collector that runs until it is dropped.
pub struct Collector {
    grpc: SocketAddr,
    http: SocketAddr,
    spans: watch::Receiver<Vec<Span>>,
    headers: watch::Receiver<Vec<(String, String)>>,
    metrics: watch::Receiver<Vec<Metric>>,
    #[expect(dead_code, reason = "its end ends the thread")]
    running: oneshot::Sender<()>,
}

impl Collector {
    /// Listens on two free ports.
    ///
    /// # Panics
    /// When it can't: then there is nothing to test.
    pub fn start() -> Self {
        let listen = || {
            let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
            listener.set_nonblocking(true).unwrap();
            (listener.local_addr().unwrap(), listener)
        };
        let ((grpc, grpc_listener), (http, http_listener)) = (listen(), listen());
        let (taken, spans) = watch::channel(Vec::new());
        let (heard, headers) = watch::channel(Vec::new());
        let (told, metrics) = watch::channel(Vec::new());
        let (running, ended) = oneshot::channel();
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            let inbox = Arc::new(serve::Inbox { spans: taken, headers: heard, metrics: told });
            runtime.block_on(async move {
                tokio::select! {
                    () = serve::grpc(grpc_listener, Arc::clone(&inbox)) => {}
                    () = serve::http(http_listener, inbox) => {}
                    _ = ended => {}
                }
            });
        });
        Self { grpc, http, spans, headers, metrics, running }
    }

    /// For OTLP/gRPC.
    pub fn grpc(&self) -> String {
        format!("http://{}", self.grpc)
    }

    /// For OTLP/HTTP.
    pub fn http(&self) -> String {
        format!("http://{}", self.http)
    }

    /// All that has come.
    pub fn spans(&self) -> Vec<Span> {
        self.spans.borrow().clone()
    }

    /// The headers of the latest request.
    pub fn headers(&self) -> Vec<(String, String)> {
        self.headers.borrow().clone()
    }

    /// The metrics of the latest export, once there was one.
    ///
    /// # Panics
    /// When there is none after a minute.
    pub async fn metrics(&self) -> Vec<Metric> {
        let mut metrics = self.metrics.clone();
        let waiting =
            async { metrics.wait_for(|metrics| !metrics.is_empty()).await.map(|told| told.clone()) };
        match tokio::time::timeout(PATIENCE, waiting).await {
            Ok(Ok(metrics)) => metrics,
            Ok(Err(_)) | Err(_) => panic!("no metrics came"),
        }
    }

    /// Waits until what has come is enough.
    ///
    /// # Panics
    /// When it is not after a minute; shows what there is.
    pub async fn until(&self, what: &str, is_enough: impl Fn(&[Span]) -> bool) -> Vec<Span> {
        let mut spans = self.spans.clone();
        let waiting = async { spans.wait_for(|spans| is_enough(spans)).await.map(|spans| spans.clone()) };
        match tokio::time::timeout(PATIENCE, waiting).await {
            Ok(Ok(spans)) => spans,
            Ok(Err(_)) | Err(_) => panic!("{what} did not come, but:\n{:#?}", self.spans()),
        }
    }
}
