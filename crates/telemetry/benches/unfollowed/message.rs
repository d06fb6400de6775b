//! The calls that tracing adds to every message.

use std::{
    hint::black_box,
    time::{Duration, Instant},
};

use rookery_telemetry::{Collector, Protocol, SamplingConfig, SpanKind, Tracer};

/// A tracer that samples next to nothing, for an unreachable collector.
#[expect(clippy::unwrap_used, reason = "a measurement that can't begin fails")]
pub(crate) fn tracer() -> Tracer {
    let collector = Collector {
        endpoint: "http://127.0.0.1:1".to_owned(),
        protocol: Protocol::Grpc,
        headers: Vec::new(),
        timeout: Duration::from_millis(100),
        resource: Vec::new(),
        queue: 1,
    };
    let following = SamplingConfig {
        ratio: 0.0,
        extra_per_second: 10,
        slow: Duration::from_secs(1),
        parent_based: false,
    };
    Tracer::start(&collector, SamplingConfig { ratio: f64::MIN_POSITIVE, ..following }).unwrap()
}

/// Everything that the path of one message asks of the tracer if the message is not sampled: in the socket, the room,
/// the append, the audience and the response.
pub(crate) fn message(tracer: &Tracer, received: Instant) -> bool {
    let head = tracer.sample(black_box(None));
    let send = tracer.start_span("send", SpanKind::Server, head);
    let order = tracer.start_span("order", SpanKind::Consumer, head);
    let deliver = tracer.start_span("deliver", SpanKind::Producer, head);
    let is_followed = send.is_some() || order.is_some() || deliver.is_some();
    is_followed || tracer.is_slow(received.elapsed())
}
