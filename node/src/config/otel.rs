//! OpenTelemetry's environment variables. They replace defaults of `[telemetry]`, never a key that the operator has set.
//!
//! Platforms set them for every service, so none is an error: a value that can't be used counts as not set.

use std::collections::{BTreeMap, BTreeSet};

use hyper::{
    Uri,
    header::{HeaderName, HeaderValue},
};
use percent_encoding::percent_decode_str;

use super::{
    Destination, HiddenText, OtlpProtocol, TelemetryConfig,
    checks::collector,
    variables::{STANDARD, Variables},
};

/// The specification's time between two exports of metrics, in milliseconds.
const METRICS_INTERVAL_MS: u32 = 60_000;
/// The usual port of OTLP over HTTP.
const HTTP_PORT: u16 = 4318;
/// Exporters that the specification knows besides `otlp`. Who chooses one of them does not want OTLP.
const OTHER_EXPORTERS: [&str; 6] = ["none", "console", "logging", "otlp/stdout", "prometheus", "zipkin"];

/// Decides where traces and metrics go. `chosen`: the keys that the operator has set. Gives the variables that have no effect.
pub(super) fn apply(
    config: &mut TelemetryConfig,
    chosen: &BTreeMap<String, String>,
    variables: &Variables,
) -> Vec<String> {
    let mut reader = Reader { variables, chosen, used: BTreeSet::new() };
    reader.destinations(config);
    if config.traces.is_some() {
        reader.sampler(config);
    }
    if config.traces.is_some() || config.metrics.is_some() {
        reader.resource(config);
    }
    let set = variables.keys().filter(|name| name.starts_with(STANDARD) && reader.peek(name).is_some());
    set.filter(|name| !reader.used.contains(*name)).cloned().collect()
}

/// Reads variables, and notes which have an effect.
struct Reader<'a> {
    variables: &'a Variables,
    chosen: &'a BTreeMap<String, String>,
    used: BTreeSet<String>,
}

impl<'a> Reader<'a> {
    fn is_chosen(&self, key: &str) -> bool {
        self.chosen.contains_key(&format!("telemetry.{key}"))
    }

    /// An empty variable counts as not set.
    fn peek(&self, name: &str) -> Option<&'a str> {
        self.variables.get(name).map(|text| text.trim()).filter(|text| !text.is_empty())
    }

    fn take<T>(&mut self, name: &str, parse: impl Fn(&'a str) -> Option<T>) -> Option<T> {
        let value = parse(self.peek(name)?)?;
        self.used.insert(name.to_owned());
        Some(value)
    }

    /// An option of the exporter: that for the signal, or else that for all. `None` if the operator has set one of `keys`.
    fn option<T>(
        &mut self,
        signal: &str,
        name: &str,
        keys: &[&str],
        parse: impl Fn(&'a str) -> Option<T>,
    ) -> Option<T> {
        if keys.iter().any(|key| self.is_chosen(key)) {
            return None;
        }
        self.take(&format!("OTEL_EXPORTER_OTLP_{signal}_{name}"), &parse)
            .or_else(|| self.take(&format!("OTEL_EXPORTER_OTLP_{name}"), &parse))
    }

    fn destinations(&mut self, config: &mut TelemetryConfig) {
        // The variables of the exporter are about another collector then.
        if self.is_chosen("endpoint") {
            config.has_metrics_endpoint = !config.endpoint.is_empty();
            if !config.endpoint.is_empty() {
                let own = |signal| config.destination(&config.endpoint, config.protocol, Some(signal));
                let (traces, metrics) = (own("traces"), own("metrics"));
                (config.traces, config.metrics) = (Some(traces), (config.metrics_s > 0).then_some(metrics));
            }
            return;
        }
        let is_url = |name| self.peek(name).and_then(url).is_some();
        let has_own_url = is_url("OTEL_EXPORTER_OTLP_METRICS_ENDPOINT");
        config.has_metrics_endpoint = has_own_url || is_url("OTEL_EXPORTER_OTLP_ENDPOINT");
        if self.take("OTEL_SDK_DISABLED", boolean) == Some(true) {
            return;
        }
        if self.take("OTEL_TRACES_EXPORTER", is_otlp) != Some(false) {
            config.traces = self.destination(config, "TRACES");
        }
        if config.has_metrics_endpoint && !self.is_chosen("metrics_s") {
            let is_asked =
                has_own_url || self.peek("OTEL_METRIC_EXPORT_INTERVAL").and_then(positive).is_some();
            if self.take("OTEL_METRICS_EXPORTER", is_otlp).unwrap_or(is_asked) {
                let interval = self.take("OTEL_METRIC_EXPORT_INTERVAL", positive);
                config.metrics_s = interval.unwrap_or(METRICS_INTERVAL_MS).div_ceil(1000);
            }
        }
        if config.metrics_s > 0 {
            config.metrics = self.destination(config, "METRICS");
        }
        if config.traces.is_none() && self.peek("OTEL_TRACES_EXPORTER").and_then(is_otlp) == Some(true) {
            self.used.remove("OTEL_TRACES_EXPORTER");
        }
    }

    fn destination(&mut self, config: &TelemetryConfig, signal: &str) -> Option<Destination> {
        // The URL for one signal is used as it is.
        let (endpoint, path) = match self.take(&format!("OTEL_EXPORTER_OTLP_{signal}_ENDPOINT"), url) {
            Some(endpoint) => (endpoint, None),
            None => (self.take("OTEL_EXPORTER_OTLP_ENDPOINT", url)?, Some(signal.to_ascii_lowercase())),
        };
        let uri: Uri = endpoint.parse().ok()?;
        // gRPC has no use for a path.
        let is_http = uri.port_u16() == Some(HTTP_PORT) || uri.path() != "/";
        let usual = if is_http && !self.is_chosen("protocol") { OtlpProtocol::Http } else { config.protocol };
        let protocol = self.option(signal, "PROTOCOL", &["protocol"], protocol).unwrap_or(usual);
        Some(Destination {
            headers: self.option(signal, "HEADERS", &["headers", "headers_file"], headers),
            timeout_ms: self
                .option(signal, "TIMEOUT", &["timeout_ms"], positive)
                .unwrap_or(config.timeout_ms),
            ..config.destination(endpoint, protocol, path.as_deref())
        })
    }

    fn sampler(&mut self, config: &mut TelemetryConfig) {
        if self.is_chosen("ratio") {
            return;
        }
        let parse = |text: &str| {
            let text = text.to_ascii_lowercase();
            let root = text.strip_prefix("parentbased_");
            let ratio = match root.unwrap_or(&text) {
                "always_on" => Some(1.0),
                "always_off" => Some(0.0),
                "traceidratio" => None,
                _ => return None,
            };
            Some((root.is_some(), ratio))
        };
        let Some((parent_based, ratio)) = self.take("OTEL_TRACES_SAMPLER", parse) else { return };
        let share = |text: &str| text.parse::<f64>().ok().filter(|share| (0.0..=1.0).contains(share));
        config.ratio = ratio.or_else(|| self.take("OTEL_TRACES_SAMPLER_ARG", share)).unwrap_or(1.0);
        config.parent_based = parent_based;
        if !parent_based && !self.is_chosen("extra_per_second") {
            config.extra_per_second = 0;
        }
    }

    fn resource(&mut self, config: &mut TelemetryConfig) {
        let all = self.peek("OTEL_RESOURCE_ATTRIBUTES").map(pairs).unwrap_or_default();
        let (names, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|(name, _)| name == "service.name");
        if !self.is_chosen("service_name") {
            let name = self.take("OTEL_SERVICE_NAME", |name| Some(name.to_owned()));
            let attribute = |_| names.first().map(|(_, value)| value.clone());
            if let Some(name) = name.or_else(|| self.take("OTEL_RESOURCE_ATTRIBUTES", attribute)) {
                config.service_name = name;
            }
        }
        if !self.is_chosen("attributes") && !others.is_empty() {
            self.used.insert("OTEL_RESOURCE_ATTRIBUTES".to_owned());
            config.attributes = others.iter().map(|(name, value)| format!("{name}={value}")).collect();
        }
    }
}

fn boolean(text: &str) -> Option<bool> {
    text.to_ascii_lowercase().parse().ok()
}

fn positive(text: &str) -> Option<u32> {
    text.parse().ok().filter(|number| *number > 0)
}

fn url(text: &str) -> Option<&str> {
    collector("", text).is_ok().then_some(text)
}

/// Whether a list of exporters has OTLP; `None` if it has none that is known.
fn is_otlp(text: &str) -> Option<bool> {
    let text = text.to_ascii_lowercase();
    let names: Vec<&str> = text.split(',').map(str::trim).collect();
    let is_otlp = names.contains(&"otlp");
    (is_otlp || names.iter().any(|name| OTHER_EXPORTERS.contains(name))).then_some(is_otlp)
}

/// Collectors take protobuf where they take JSON.
fn protocol(text: &str) -> Option<OtlpProtocol> {
    match text.to_ascii_lowercase().as_str() {
        "grpc" => Some(OtlpProtocol::Grpc),
        "http" | "http/protobuf" | "http/json" => Some(OtlpProtocol::Http),
        _ => None,
    }
}

fn headers(text: &str) -> Option<Vec<(String, HiddenText)>> {
    let pairs = pairs(text);
    let is_header = |(name, value): &(String, String)| {
        name.parse::<HeaderName>().is_ok() && value.parse::<HeaderValue>().is_ok()
    };
    let is_usable = !pairs.is_empty() && pairs.iter().all(is_header);
    is_usable.then(|| pairs.into_iter().map(|(name, value)| (name, HiddenText(value))).collect())
}

/// The `name=value` pairs of a list whose values are percent-encoded.
fn pairs(text: &str) -> Vec<(String, String)> {
    let decoded = |value: &str| percent_decode_str(value.trim()).decode_utf8_lossy().into_owned();
    let pairs = text.split(',').filter_map(|pair| pair.split_once('='));
    let pairs = pairs.filter(|(name, _)| !name.trim().is_empty());
    pairs.map(|(name, value)| (name.trim().to_owned(), decoded(value))).collect()
}
