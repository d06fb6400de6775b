# Logs all spans and metrics that it receives.
receivers:
  otlp:
    protocols:
      grpc: {endpoint: "${env:ADDRESS}:4317"}
exporters:
  debug: {verbosity: normal, use_internal_logger: false}
service:
  telemetry:
    metrics: {level: none}
  pipelines:
    traces: {receivers: [otlp], exporters: [debug]}
    metrics: {receivers: [otlp], exporters: [debug]}
