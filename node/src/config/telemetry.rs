//! `[telemetry]`: what is exported to a collector.

use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use super::{
    HiddenText, OtlpProtocol,
    checks::{at_least, collector, secret},
};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TelemetryConfig {
    pub(super) endpoint: String,
    pub(super) protocol: OtlpProtocol,
    headers: HiddenText,
    pub(crate) headers_file: PathBuf,
    pub(super) timeout_ms: u32,
    pub(crate) service_name: String,
    pub(super) attributes: Vec<String>,
    pub(crate) metrics_s: u32,
    pub(crate) ratio: f64,
    pub(crate) extra_per_second: u32,
    pub(crate) slow_ms: u32,
    pub(crate) queue: usize,
    /// Where traces go, by the keys above and OpenTelemetry's variables; `None` if they are not exported.
    #[serde(skip)]
    pub(crate) traces: Option<Destination>,
    /// The same for metrics.
    #[serde(skip)]
    pub(crate) metrics: Option<Destination>,
    /// Whether a collector for metrics is named, even if exports are switched off.
    #[serde(skip)]
    pub(super) has_metrics_endpoint: bool,
    /// Whether `OTEL_TRACES_SAMPLER` lets the traces of clients decide.
    #[serde(skip)]
    pub(crate) parent_based: bool,
}

/// Where one signal is exported to.
#[derive(Debug, Clone)]
pub(crate) struct Destination {
    /// For HTTP with the signal's path.
    pub(crate) endpoint: String,
    pub(crate) protocol: OtlpProtocol,
    /// `None`: those of [`TelemetryConfig::headers`].
    pub(crate) headers: Option<Vec<(String, HiddenText)>>,
    pub(crate) timeout_ms: u32,
}

impl TelemetryConfig {
    /// `signal`: the one whose usual path HTTP adds to the endpoint.
    pub(super) fn destination(
        &self,
        endpoint: &str,
        protocol: OtlpProtocol,
        signal: Option<&str>,
    ) -> Destination {
        let endpoint = match signal.filter(|_| protocol == OtlpProtocol::Http) {
            Some(signal) => format!("{}/v1/{signal}", endpoint.trim_end_matches('/')),
            None => endpoint.to_owned(),
        };
        Destination { endpoint, protocol, headers: None, timeout_ms: self.timeout_ms }
    }

    /// Names and values of the HTTP headers, from the file if there is one.
    pub(crate) fn headers(&self) -> Result<Vec<(String, String)>> {
        let text = secret("telemetry.headers_file", &self.headers.0, &self.headers_file)?;
        let parts = text.split(',').filter(|part| !part.trim().is_empty());
        let headers: Option<Vec<_>> = parts.map(pair).collect();
        headers.context(
            "telemetry.headers: expected names and values, such as \"x-key=abc\", separated by commas",
        )
    }

    /// Resource attributes besides the service name.
    pub(crate) fn attributes(&self) -> Result<Vec<(String, String)>> {
        let attribute = |text: &String| {
            pair(text).with_context(|| {
                format!(
                    "telemetry.attributes contains {text:?}: expected a name and a value, such as \"a.b=c\""
                )
            })
        };
        self.attributes.iter().filter(|text| !text.is_empty()).map(attribute).collect()
    }

    pub(super) fn check(&self) -> Result<()> {
        if !self.endpoint.is_empty() {
            collector("telemetry.endpoint", &self.endpoint)?;
        } else if self.metrics_s > 0 && !self.has_metrics_endpoint {
            bail!("telemetry.metrics_s is {}, but telemetry.endpoint is empty: set it, too", self.metrics_s);
        }
        if !self.headers.0.is_empty() && !self.headers_file.as_os_str().is_empty() {
            bail!("set telemetry.headers or telemetry.headers_file, not both");
        }
        if !(0.0..=1.0).contains(&self.ratio) {
            bail!("telemetry.ratio is {}: expected 0 to 1", self.ratio);
        }
        if self.headers_file.as_os_str().is_empty() {
            self.headers()?;
        }
        self.attributes()?;
        at_least("telemetry.timeout_ms", self.timeout_ms, 1)?;
        at_least("telemetry.queue", self.queue, 1)
    }
}

fn pair(text: &str) -> Option<(String, String)> {
    let (name, value) = text.split_once('=')?;
    let (name, value) = (name.trim(), value.trim());
    (!name.is_empty()).then(|| (name.to_owned(), value.to_owned()))
}
