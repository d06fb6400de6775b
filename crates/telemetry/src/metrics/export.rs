//! Exports the metrics that Prometheus reads to an OpenTelemetry collector. They are cumulative, so the next export
//! makes up for a failed one.

use std::time::Duration;

use http::Request;
use opentelemetry_http::HttpClient as _;
use opentelemetry_proto::tonic::{
    collector::metrics::v1::{ExportMetricsServiceRequest, metrics_service_client::MetricsServiceClient},
    common::v1::{AnyValue, InstrumentationScope, KeyValue, any_value},
    metrics::v1::{
        AggregationTemporality, Gauge, Histogram, HistogramDataPoint, Metric, NumberDataPoint,
        ResourceMetrics, ScopeMetrics, Sum, metric::Data, number_data_point,
    },
    resource::v1::Resource,
};
use prost::Message as _;
use tonic::{
    Extensions,
    metadata::MetadataMap,
    transport::{Channel, ClientTlsConfig, Endpoint},
};

use super::{Distribution, Family, Labels, Number, Values};
use crate::{Collector, CollectorError, Protocol, collector::OwnHeaders};

/// The time that cumulative metrics cover, in milliseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub struct Period {
    /// Start of the process.
    pub since: u64,
    /// When the metrics were read.
    pub until: u64,
}

/// Sends metrics. Connects at the first export, and again after a failure.
pub struct Exporter {
    collector: Collector,
    transport: Transport,
}

enum Transport {
    Grpc(MetricsServiceClient<Channel>),
    Http(OwnHeaders),
}

/// Why an export failed. The next export includes the same values.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// No response within the time limit.
    #[error("no response in time")]
    Timeout,
    /// The collector refused the request or is unreachable.
    #[error("{0}")]
    Refused(String),
}

impl Exporter {
    /// Needs a tokio runtime.
    ///
    /// # Errors
    /// When the collector's configuration is invalid.
    pub fn new(collector: Collector) -> Result<Self, CollectorError> {
        collector.headers()?;
        let transport = match collector.protocol {
            Protocol::Http => Transport::Http(collector.http_client()?),
            Protocol::Grpc => {
                let mut endpoint = Endpoint::from_shared(collector.endpoint.clone())?;
                if collector.endpoint.starts_with("https:") {
                    endpoint = endpoint.tls_config(ClientTlsConfig::new().with_native_roots())?;
                }
                Transport::Grpc(MetricsServiceClient::new(endpoint.connect_lazy()))
            }
        };
        Ok(Self { collector, transport })
    }

    /// Sends these metrics.
    ///
    /// # Errors
    /// When the collector does not accept them within [`Collector::timeout`].
    pub async fn export(&mut self, families: Vec<Family>, period: Period) -> Result<(), ExportError> {
        let request = request(&self.collector, families, period);
        let timeout: Duration = self.collector.timeout;
        let sent = tokio::time::timeout(timeout, self.send(request)).await;
        sent.map_err(|_| ExportError::Timeout)?.map_err(ExportError::Refused)
    }

    async fn send(&mut self, message: ExportMetricsServiceRequest) -> Result<(), String> {
        match &mut self.transport {
            Transport::Grpc(client) => {
                let headers = self.collector.headers().map_err(|error| error.to_string())?;
                let metadata = MetadataMap::from_headers(headers);
                let request = tonic::Request::from_parts(metadata, Extensions::default(), message);
                client.export(request).await.map(|_| ()).map_err(|status| status.to_string())
            }
            Transport::Http(client) => {
                let request = Request::post(&self.collector.endpoint).body(message.encode_to_vec().into());
                let request = request.map_err(|error| error.to_string())?;
                let answer = client.send_bytes(request).await.map_err(|error| error.to_string())?;
                if answer.status().is_success() { Ok(()) } else { Err(answer.status().to_string()) }
            }
        }
    }
}

fn request(collector: &Collector, families: Vec<Family>, period: Period) -> ExportMetricsServiceRequest {
    let attributes = collector.resource.iter().map(|(name, value)| attribute(name, value)).collect();
    let scope = InstrumentationScope { name: "rookery".to_owned(), ..InstrumentationScope::default() };
    let metrics = families.into_iter().map(|family| metric(family, period)).collect();
    let of_scope = ScopeMetrics { scope: Some(scope), metrics, ..ScopeMetrics::default() };
    let of_process = ResourceMetrics {
        resource: Some(Resource { attributes, ..Resource::default() }),
        scope_metrics: vec![of_scope],
        ..ResourceMetrics::default()
    };
    ExportMetricsServiceRequest { resource_metrics: vec![of_process] }
}

fn metric(family: Family, period: Period) -> Metric {
    let cumulative = AggregationTemporality::Cumulative.into();
    let numbers = |values: Vec<(Labels, Number)>| values.iter().map(|value| number(value, period)).collect();
    let data = match family.values {
        Values::Gauge(values) => Data::Gauge(Gauge { data_points: numbers(values) }),
        Values::Total(values) => Data::Sum(Sum {
            data_points: numbers(values),
            aggregation_temporality: cumulative,
            is_monotonic: true,
        }),
        Values::Histogram(values) => Data::Histogram(Histogram {
            data_points: values.iter().map(|value| distribution(value, period)).collect(),
            aggregation_temporality: cumulative,
        }),
    };
    let unit = match family.name {
        name if name.ends_with("_seconds") => "s",
        name if name.ends_with("_bytes") => "By",
        _ => "",
    };
    Metric {
        name: family.name.to_owned(),
        description: family.help.to_owned(),
        unit: unit.to_owned(),
        data: Some(data),
        ..Metric::default()
    }
}

fn number((labels, number): &(Labels, Number), period: Period) -> NumberDataPoint {
    let value = match *number {
        Number::Whole(whole) => number_data_point::Value::AsInt(i64::try_from(whole).unwrap_or(i64::MAX)),
        Number::Real(real) => number_data_point::Value::AsDouble(real),
    };
    NumberDataPoint {
        attributes: attributes(labels),
        start_time_unix_nano: nanoseconds(period.since),
        time_unix_nano: nanoseconds(period.until),
        value: Some(value),
        ..NumberDataPoint::default()
    }
}

fn distribution((labels, spread): &(Labels, Distribution), period: Period) -> HistogramDataPoint {
    HistogramDataPoint {
        attributes: attributes(labels),
        start_time_unix_nano: nanoseconds(period.since),
        time_unix_nano: nanoseconds(period.until),
        count: spread.count(),
        sum: Some(spread.sum),
        bucket_counts: spread.buckets.iter().map(|(_, count)| *count).collect(),
        // The last bound is infinite, which OTLP leaves out.
        explicit_bounds: spread
            .buckets
            .iter()
            .map(|(bound, _)| *bound)
            .filter(|bound| bound.is_finite())
            .collect(),
        ..HistogramDataPoint::default()
    }
}

fn attributes(labels: &Labels) -> Vec<KeyValue> {
    labels.iter().map(|(name, value)| attribute(name, value)).collect()
}

fn attribute(name: &str, value: &str) -> KeyValue {
    let value = AnyValue { value: Some(any_value::Value::StringValue(value.to_owned())) };
    KeyValue { key: name.to_owned(), value: Some(value), ..KeyValue::default() }
}

fn nanoseconds(milliseconds: u64) -> u64 {
    milliseconds.saturating_mul(1_000_000)
}
