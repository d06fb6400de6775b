//! The two protocols of OTLP.

use std::{convert::Infallible, net::TcpListener, sync::Arc};

use http_body_util::{BodyExt as _, Full};
use hyper::{
    Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{CONTENT_TYPE, HeaderMap, HeaderValue},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use opentelemetry_proto::tonic::{
    collector::{
        metrics::v1::{
            ExportMetricsServiceRequest, ExportMetricsServiceResponse,
            metrics_service_server::{MetricsService, MetricsServiceServer},
        },
        trace::v1::{
            ExportTraceServiceRequest, ExportTraceServiceResponse,
            trace_service_server::{TraceService, TraceServiceServer},
        },
    },
    metrics::v1::Metric,
};
use prost::Message as _;
use tokio::sync::watch;
use tonic::transport::{Server, server::TcpIncoming};

use crate::{Span, spans::read};

/// What has come.
pub(crate) struct Inbox {
    pub(crate) spans: watch::Sender<Vec<Span>>,
    pub(crate) headers: watch::Sender<Vec<(String, String)>>,
    /// The latest ones only: each export tells all.
    pub(crate) metrics: watch::Sender<Vec<Metric>>,
}

impl Inbox {
    fn take(&self, headers: &HeaderMap, request: ExportTraceServiceRequest) {
        let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
        self.headers
            .send_replace(headers.iter().map(|(name, value)| (name.to_string(), text(value))).collect());
        self.spans.send_modify(|spans| spans.extend(read(request)));
    }

    fn take_metrics(&self, request: ExportMetricsServiceRequest) {
        let scopes = request.resource_metrics.into_iter().flat_map(|process| process.scope_metrics);
        self.metrics.send_replace(scopes.flat_map(|scope| scope.metrics).collect());
    }
}

/// OTLP/gRPC.
pub(crate) async fn grpc(listener: TcpListener, inbox: Arc<Inbox>) {
    let incoming = TcpIncoming::from(tokio::net::TcpListener::from_std(listener).unwrap());
    let traces = TraceServiceServer::new(Service(Arc::clone(&inbox)));
    let metrics = MetricsServiceServer::new(Service(inbox));
    Server::builder().add_service(traces).add_service(metrics).serve_with_incoming(incoming).await.unwrap();
}

struct Service(Arc<Inbox>);

#[tonic::async_trait]
impl TraceService for Service {
    async fn export(
        &self,
        request: tonic::Request<ExportTraceServiceRequest>,
    ) -> Result<tonic::Response<ExportTraceServiceResponse>, tonic::Status> {
        let (metadata, _, request) = request.into_parts();
        self.0.take(&metadata.into_headers(), request);
        Ok(tonic::Response::new(ExportTraceServiceResponse::default()))
    }
}

#[tonic::async_trait]
impl MetricsService for Service {
    async fn export(
        &self,
        request: tonic::Request<ExportMetricsServiceRequest>,
    ) -> Result<tonic::Response<ExportMetricsServiceResponse>, tonic::Status> {
        self.0.take_metrics(request.into_inner());
        Ok(tonic::Response::new(ExportMetricsServiceResponse::default()))
    }
}

/// OTLP/HTTP with protobuf.
pub(crate) async fn http(listener: TcpListener, inbox: Arc<Inbox>) {
    let listener = tokio::net::TcpListener::from_std(listener).unwrap();
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        let inbox = Arc::clone(&inbox);
        let service = service_fn(move |request| answer(request, Arc::clone(&inbox)));
        // Whoever hangs up has what it wanted.
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

async fn answer(request: Request<Incoming>, inbox: Arc<Inbox>) -> Result<Response<Full<Bytes>>, Infallible> {
    let (parts, body) = request.into_parts();
    let is_protobuf = parts.headers.get(CONTENT_TYPE).is_some_and(|kind| kind == "application/x-protobuf");
    let body = body.collect().await.map(|body| body.to_bytes()).unwrap_or_default();
    let mut response = Response::new(Full::default());
    let taken = match parts.uri.path() {
        "/v1/traces" if is_protobuf => {
            ExportTraceServiceRequest::decode(body).map(|request| inbox.take(&parts.headers, request)).is_ok()
        }
        "/v1/metrics" if is_protobuf => {
            ExportMetricsServiceRequest::decode(body).map(|request| inbox.take_metrics(request)).is_ok()
        }
        _ => false,
    };
    if !taken {
        *response.status_mut() = StatusCode::BAD_REQUEST;
    }
    Ok(response)
}
