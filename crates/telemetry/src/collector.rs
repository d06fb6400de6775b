//! The connection to an OpenTelemetry collector.

use std::{fmt, sync::Arc, time::Duration};

use async_trait::async_trait;
use http::{
    HeaderMap, HeaderName, HeaderValue, Request, Response,
    header::{CONTENT_TYPE, USER_AGENT},
};
use hyper_rustls::HttpsConnectorBuilder;
use hyper_util::client::legacy;
use opentelemetry::KeyValue;
use opentelemetry_http::{Bytes, HttpClient, HttpError, hyper::HyperClient};
use opentelemetry_otlp::{
    ExporterBuildError, SpanExporter, WithExportConfig as _, WithHttpConfig as _, WithTonicConfig as _,
    tonic_types::{metadata::MetadataMap, transport::ClientTlsConfig},
};
use opentelemetry_sdk::{
    Resource,
    trace::{
        BatchConfigBuilder, BatchSpanProcessor, Sampler, SdkTracerProvider, SpanLimits, SpanProcessor as _,
    },
};
use tokio::runtime::Handle;

use crate::span_export::{BoundedProcessor, CountingExporter, ExportState};

/// Most spans in one export request.
const BATCH: usize = 512;
/// How long spans wait to be exported together.
const DELAY: Duration = Duration::from_secs(1);

/// The transport.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    /// OTLP/gRPC.
    Grpc,
    /// OTLP/HTTP with protobuf.
    Http,
}

/// A collector, and how this process identifies itself to it.
#[derive(Clone)]
pub struct Collector {
    /// Scheme, host and port. For HTTP it is the whole URL for one signal, such as `http://127.0.0.1:4318/v1/traces`.
    pub endpoint: String,
    /// The transport.
    pub protocol: Protocol,
    /// Headers for all requests, such as credentials. Never logged.
    pub headers: Vec<(String, String)>,
    /// Time limit of an export request.
    pub timeout: Duration,
    /// Resource attributes of this process, named by the semantic conventions.
    pub resource: Vec<(String, String)>,
    /// Most spans that wait for export; further ones are dropped and counted.
    pub queue: usize,
}

/// The configuration of a collector is invalid.
#[derive(Debug, thiserror::Error)]
pub enum CollectorError {
    /// A header contains characters that are not allowed. The error does not show its value.
    #[error("the header {0:?} can't be sent")]
    Header(String),
    /// The system's root certificates can't be loaded.
    #[error("the system's certificates can't be read: {0}")]
    Certificates(#[from] std::io::Error),
    /// The address is invalid.
    #[error(transparent)]
    Transport(#[from] tonic::transport::Error),
    /// Anything else.
    #[error(transparent)]
    Exporter(#[from] ExporterBuildError),
}

impl Collector {
    pub(crate) fn provider(&self) -> Result<(SdkTracerProvider, Arc<ExportState>), CollectorError> {
        let exporter = match self.protocol {
            Protocol::Grpc => self.grpc()?,
            Protocol::Http => self.http()?,
        };
        let resource = self.resource();
        let state = Arc::new(ExportState::new(self.queue));
        let exporter = CountingExporter::new(exporter, self.timeout, Handle::current(), Arc::clone(&state));
        let batches = BatchConfigBuilder::default()
            .with_max_queue_size(self.queue)
            .with_max_export_batch_size(BATCH.min(self.queue))
            .with_scheduled_delay(DELAY)
            .build();
        let mut processor = BatchSpanProcessor::builder(exporter).with_batch_config(batches).build();
        processor.set_resource(&resource);
        // Only sampled messages get here. The SDK's defaults would read the environment.
        let provider = SdkTracerProvider::builder()
            .with_sampler(Sampler::AlwaysOn)
            .with_span_limits(SpanLimits::default())
            .with_resource(resource)
            .with_span_processor(BoundedProcessor::new(processor, Arc::clone(&state)))
            .build();
        Ok((provider, state))
    }

    /// Only the configured attributes. The SDK's default would read the environment.
    fn resource(&self) -> Resource {
        let attributes = self.resource.iter().map(|(name, value)| KeyValue::new(name.clone(), value.clone()));
        Resource::builder_empty().with_attributes(attributes).build()
    }

    pub(crate) fn headers(&self) -> Result<HeaderMap, CollectorError> {
        let header = |(name, value): &(String, String)| {
            let header = (name.parse::<HeaderName>().ok(), value.parse::<HeaderValue>().ok());
            let (Some(key), Some(mut value)) = header else {
                return Err(CollectorError::Header(name.clone()));
            };
            value.set_sensitive(true);
            Ok((key, value))
        };
        self.headers.iter().map(header).collect()
    }

    fn grpc(&self) -> Result<SpanExporter, CollectorError> {
        let metadata = MetadataMap::from_headers(self.headers()?);
        // See `OwnHeaders`.
        let own_headers = move |mut request: tonic::Request<()>| {
            *request.metadata_mut() = metadata.clone();
            Ok::<_, tonic::Status>(request)
        };
        let mut exporter = SpanExporter::builder()
            .with_tonic()
            .with_endpoint(&self.endpoint)
            .with_timeout(self.timeout)
            .with_interceptor(own_headers);
        if self.endpoint.starts_with("https:") {
            exporter = exporter.with_tls_config(ClientTlsConfig::new().with_native_roots());
        }
        Ok(exporter.build()?)
    }

    fn http(&self) -> Result<SpanExporter, CollectorError> {
        let exporter = SpanExporter::builder()
            .with_http()
            .with_protocol(opentelemetry_otlp::Protocol::HttpBinary)
            .with_http_client(self.http_client()?)
            .with_endpoint(&self.endpoint)
            .with_timeout(self.timeout);
        Ok(exporter.build()?)
    }

    /// Uses TLS if the URL begins with `https`.
    pub(crate) fn http_client(&self) -> Result<OwnHeaders, CollectorError> {
        #[expect(
            deprecated,
            reason = "ring lacks post-quantum key exchange, but the alternative needs a large C library"
        )]
        let connector = HttpsConnectorBuilder::new()
            .with_provider_and_native_roots(rustls::crypto::ring::default_provider())?
            .https_or_http()
            .enable_http1()
            .build();
        let mut headers = self.headers()?;
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-protobuf"));
        let agent = concat!("rookery/", env!("CARGO_PKG_VERSION"));
        headers.entry(USER_AGENT).or_insert(HeaderValue::from_static(agent));
        Ok(OwnHeaders { client: Box::new(HyperClient::new(connector, self.timeout, None)), headers })
    }

    /// Checks what can be checked without a connection.
    ///
    /// # Errors
    /// When a header can't be sent.
    pub fn check(&self) -> Result<(), CollectorError> {
        self.headers().map(drop)
    }
}

/// An HTTP client that sends only the configured headers. The SDK adds those of the environment, which may be the credentials of
/// another collector.
#[derive(Debug)]
pub(crate) struct OwnHeaders {
    client: Box<dyn HttpClient>,
    headers: HeaderMap,
}

#[async_trait]
impl HttpClient for OwnHeaders {
    async fn send_bytes(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        request.headers_mut().clone_from(&self.headers);
        match self.client.send_bytes(request.clone()).await {
            // The collector may have closed an idle connection. A batch that arrives twice is better than a lost one.
            Err(error) if error.downcast_ref().is_some_and(|error: &legacy::Error| !error.is_connect()) => {
                self.client.send_bytes(request).await
            }
            result => result,
        }
    }
}

impl fmt::Debug for Collector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.headers.iter().map(|(name, _)| name.as_str()).collect();
        f.debug_struct("Collector")
            .field("endpoint", &self.endpoint)
            .field("protocol", &self.protocol)
            .field("headers", &names)
            .field("resource", &self.resource)
            .finish_non_exhaustive()
    }
}
