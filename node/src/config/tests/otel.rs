use super::*;

const ALL: &str = "EXPORTER_OTLP_ENDPOINT=http://all:4317";

/// `[telemetry]` with these keys and these variables without `OTEL_`, and the variables that have no effect.
fn telemetry(keys: &str, variables: &[&str]) -> (TelemetryConfig, String) {
    let variables: Vec<String> = variables.iter().map(|variable| format!("OTEL_{variable}")).collect();
    let variables: Vec<_> = variables.iter().map(|variable| variable.split_once('=').unwrap()).collect();
    let config = load(&format!("[telemetry]\n{keys}"), &variables).unwrap();
    let unused = config.warnings.concat().replace("these environment variables have no effect: ", "");
    (config.telemetry, unused.replace("OTEL_", ""))
}

#[test]
fn each_signal_goes_where_the_variables_say_unless_a_key_does() {
    let mine = "endpoint = \"http://mine\"";
    let http = "EXPORTER_OTLP_PROTOCOL=http/protobuf";
    let cases: &[(&str, &[&str], [&str; 3])] = &[
        ("", &[ALL, "TRACES_SAMPLER="], ["Grpc http://all:4317", "", ""]),
        ("", &[ALL, "SDK_DISABLED=TRUE"], ["", "", "EXPORTER_OTLP_ENDPOINT"]),
        ("metrics_s = 5", &[ALL, "SDK_DISABLED=true"], ["", "", "EXPORTER_OTLP_ENDPOINT"]),
        ("", &[ALL, "SDK_DISABLED=1"], ["Grpc http://all:4317", "", "SDK_DISABLED"]),
        (
            "",
            &[ALL, "TRACES_EXPORTER=none", "METRICS_EXPORTER=console,otlp"],
            ["", "Grpc http://all:4317", ""],
        ),
        (
            "",
            &[ALL, http, "METRIC_EXPORT_INTERVAL=1"],
            ["Http http://all:4317/v1/traces", "Http http://all:4317/v1/metrics", ""],
        ),
        (
            "",
            &[ALL, http, "EXPORTER_OTLP_TRACES_PROTOCOL=grpc"],
            ["Grpc http://all:4317", "", "EXPORTER_OTLP_PROTOCOL"],
        ),
        ("", &["EXPORTER_OTLP_ENDPOINT=http://all:4318/"], ["Http http://all:4318/v1/traces", "", ""]),
        ("", &["EXPORTER_OTLP_ENDPOINT=https://all/otlp"], ["Http https://all/otlp/v1/traces", "", ""]),
        ("", &["EXPORTER_OTLP_TRACES_ENDPOINT=http://one/spans"], ["Http http://one/spans", "", ""]),
        ("", &["EXPORTER_OTLP_METRICS_ENDPOINT=http://one:4317"], ["", "Grpc http://one:4317", ""]),
        (
            "",
            &["EXPORTER_OTLP_METRICS_ENDPOINT=http://one", "METRICS_EXPORTER=prometheus"],
            ["", "", "EXPORTER_OTLP_METRICS_ENDPOINT"],
        ),
        (
            "",
            &["EXPORTER_OTLP_ENDPOINT=all:4317", "TRACES_EXPORTER=otlp"],
            ["", "", "EXPORTER_OTLP_ENDPOINT, TRACES_EXPORTER"],
        ),
        (
            "",
            &[ALL, "PROPAGATORS=b3", "TRACES_EXPORTER=pigeon"],
            ["Grpc http://all:4317", "", "PROPAGATORS, TRACES_EXPORTER"],
        ),
        (
            mine,
            &[ALL, http, "SDK_DISABLED=true"],
            ["Grpc http://mine", "", "EXPORTER_OTLP_ENDPOINT, EXPORTER_OTLP_PROTOCOL, SDK_DISABLED"],
        ),
        ("endpoint = \"\"", &[ALL], ["", "", "EXPORTER_OTLP_ENDPOINT"]),
        ("metrics_s = 0", &[ALL, "METRICS_EXPORTER=otlp"], ["Grpc http://all:4317", "", "METRICS_EXPORTER"]),
        ("protocol = \"grpc\"", &[ALL, http], ["Grpc http://all:4317", "", "EXPORTER_OTLP_PROTOCOL"]),
    ];
    let shown = |to: Option<Destination>| {
        to.map(|to| format!("{:?} {}", to.protocol, to.endpoint)).unwrap_or_default()
    };
    for (keys, variables, expected) in cases {
        let (config, unused) = telemetry(keys, variables);
        assert_eq!([shown(config.traces), shown(config.metrics), unused], *expected, "{keys} {variables:?}");
    }
}

#[test]
fn headers_and_timeouts_belong_to_their_collector() {
    let variables = [
        ALL,
        "EXPORTER_OTLP_HEADERS=authorization=Bearer%20a%2Cb, x-key = 1%2",
        "EXPORTER_OTLP_METRICS_HEADERS=x-key=canary",
        "EXPORTER_OTLP_TRACES_TIMEOUT=700",
        "METRIC_EXPORT_INTERVAL=15000",
    ];
    let shown = |to: Option<Destination>| {
        let to = to.unwrap();
        let headers = to.headers.into_iter().flatten().map(|(name, value)| format!("{name}: {}", value.0));
        (headers.collect::<Vec<_>>().join("; "), to.timeout_ms)
    };
    let (config, unused) = telemetry("", &variables);
    assert!(!format!("{config:?}").contains("canary"));
    assert_eq!((config.metrics_s, unused.as_str()), (15, ""));
    assert_eq!(shown(config.traces), ("authorization: Bearer a,b; x-key: 1%2".to_owned(), 700));
    assert_eq!(shown(config.metrics), ("x-key: canary".to_owned(), 10_000));
    for keys in ["endpoint = \"http://mine\"", "headers_file = \"f\"\ntimeout_ms = 10000"] {
        assert_eq!(shown(telemetry(keys, &variables).0.traces), (String::new(), 10_000), "{keys}");
    }
}

#[test]
fn the_sampler_replaces_the_default_ratio() {
    for (keys, sampler, argument, expected) in [
        ("", "always_off", "", (0.0, 0, false, "")),
        ("", "ALWAYS_ON", "0.5", (1.0, 0, false, "TRACES_SAMPLER_ARG")),
        ("", "traceidratio", "0.25", (0.25, 0, false, "")),
        ("", "traceidratio", "7", (1.0, 0, false, "TRACES_SAMPLER_ARG")),
        ("", "parentbased_traceidratio", "0.25", (0.25, 10, true, "")),
        ("", "parentbased_always_off", "", (0.0, 10, true, "")),
        ("", "xray", "", (0.01, 10, false, "TRACES_SAMPLER")),
        ("ratio = 0.5", "always_off", "", (0.5, 10, false, "TRACES_SAMPLER")),
        ("extra_per_second = 3", "always_off", "", (0.0, 3, false, "")),
    ] {
        let (sampler, argument) =
            (format!("TRACES_SAMPLER={sampler}"), format!("TRACES_SAMPLER_ARG={argument}"));
        let (config, unused) = telemetry(keys, &[ALL, &sampler, &argument]);
        assert_eq!(
            (config.ratio, config.extra_per_second, config.parent_based, unused.as_str()),
            expected,
            "{sampler}"
        );
    }
}

#[test]
fn the_resource_is_named_by_a_key_or_else_by_the_variables() {
    let variables = [
        ALL,
        "RESOURCE_ATTRIBUTES=service.name=other,deployment.environment.name=a%2Cb",
        "SERVICE_NAME=chat",
    ];
    let (config, unused) = telemetry("", &variables);
    assert_eq!((config.service_name.as_str(), unused.as_str()), ("chat", ""));
    assert_eq!(config.attributes, ["deployment.environment.name=a,b"]);
    assert_eq!(telemetry("", &variables[..2]).0.service_name, "other");
    let (config, unused) = telemetry("service_name = \"mine\"\nattributes = []", &variables);
    assert_eq!(
        (config.service_name.as_str(), unused.as_str()),
        ("mine", "RESOURCE_ATTRIBUTES, SERVICE_NAME")
    );
}
