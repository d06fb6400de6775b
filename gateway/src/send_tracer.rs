//! Traces sends from the client's frame to the answer. Most are not sampled. One that was refused or slow gets its span
//! afterwards, from the times that the window of unanswered sends keeps anyway.

use std::{sync::Arc, time::Duration};

use actors::{rooms::NewEntry, session::Refusal};
use protocol::RoomId;
use telemetry::{Span, SpanKind, Tracer, names};

use crate::{Counters, send_window::UnansweredSend};

/// Shared by all sockets.
pub(crate) struct SendTracer {
    tracer: Tracer,
    /// Count how long acknowledgements take.
    counters: Arc<Counters>,
}

impl SendTracer {
    pub(crate) fn new(tracer: Tracer, counters: Arc<Counters>) -> Self {
        Self { tracer, counters }
    }

    /// Decides whether a send is sampled, and puts its trace context into the entry. `traceparent` is the client's. The
    /// caller keeps the span until the send is answered.
    pub(crate) fn sends(&self, room: RoomId, entry: &mut NewEntry, traceparent: Option<&str>) -> Span {
        entry.trace = self.tracer.sample(traceparent);
        let span = self.tracer.start_span("send", SpanKind::Server, entry.trace);
        if span.is_some() {
            entry.trace = span.context();
        }
        describe(span, room, entry)
    }

    /// A room has acknowledged it. If it was slow and not sampled, it gets its span now.
    pub(crate) fn answered(&self, sent: &UnansweredSend) {
        let took = self.counters.uptime.now().saturating_sub(sent.received_at);
        self.counters.ack_times.record_time(took);
        if !sent.span.is_some() && self.tracer.is_slow(took) {
            drop(self.late(sent.room, &sent.entry, took));
        }
    }

    /// It was refused, by the room or before it reached it.
    pub(crate) fn refused(&self, sent: UnansweredSend, refusal: &Refusal) {
        let mut span = sent.span;
        if !span.is_some() {
            span = self.late(
                sent.room,
                &sent.entry,
                self.counters.uptime.now().saturating_sub(sent.received_at),
            );
        }
        span.set_error(refusal.code);
    }

    fn late(&self, room: RoomId, entry: &NewEntry, took: Duration) -> Span {
        describe(self.tracer.record_span("send", SpanKind::Server, entry.trace, took), room, entry)
    }
}

/// Attributes of a send: its room and size, never its content or user.
fn describe(span: Span, room: RoomId, entry: &NewEntry) -> Span {
    span.with_attributes(|| {
        let size = i64::try_from(entry.body.as_json().len()).unwrap_or(i64::MAX);
        [
            (names::MESSAGING_SYSTEM, "rookery".into()),
            (names::MESSAGING_OPERATION_NAME, "send".into()),
            (names::MESSAGING_OPERATION_TYPE, "send".into()),
            (names::MESSAGING_DESTINATION_NAME, room.to_string().into()),
            (names::MESSAGING_MESSAGE_ID, format!("{}/{}", entry.writer, entry.n).into()),
            (names::MESSAGING_MESSAGE_BODY_SIZE, size.into()),
        ]
    })
}

#[cfg(test)]
mod tests {
    use std::io;

    use actors::{FlushScheduler, Outbox, session::FrameClass};
    use bytes::Bytes;
    use protocol::Encoding;
    use telemetry::{Collector, Protocol, SamplingConfig};

    use super::*;
    use crate::outbox::SocketOutbox;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_flush_ends_when_its_bytes_are_on_the_socket_and_fails_with_the_connection() {
        let test = rookery_test_collector::Collector::start();
        let collector = Collector {
            endpoint: test.grpc(),
            protocol: Protocol::Grpc,
            headers: Vec::new(),
            timeout: Duration::from_secs(10),
            resource: Vec::new(),
            queue: 64,
        };
        let following =
            SamplingConfig { ratio: 1.0, extra_per_second: 0, slow: Duration::MAX, parent_based: false };
        let tracer = Tracer::start(&collector, following).unwrap();
        let span = |name| tracer.start_span(name, SpanKind::Producer, tracer.sample(None));
        let send_tracer = Arc::new(SendTracer::new(tracer.clone(), Arc::default()));
        let outbox =
            SocketOutbox::new(None, Encoding::Json, 1024, send_tracer, Arc::new(FlushScheduler::new(0)));
        outbox.release(None);
        let take = |bytes| {
            let mut takes = [Ok(bytes), Err(io::ErrorKind::WouldBlock.into())].into_iter();
            outbox.flush_through(|_| takes.next().unwrap());
        };
        outbox.add_span(span("nothing waits"));
        for name in ["written", "cut off"] {
            outbox.push(&[Bytes::from_static(b"bytes")], FrameClass::Stream);
            outbox.add_span(span(name));
        }
        take(3);
        drop(span("half is written"));
        take(2);
        drop(span("all is written"));
        outbox.kill();
        let spans = test.until("all spans", |spans| spans.len() == 5).await;
        let ended: Vec<_> = spans.iter().map(|span| (span.name.as_str(), span.has_failed)).collect();
        let expected = ["nothing waits", "half is written", "written", "all is written"];
        assert_eq!(ended[..4], expected.map(|name| (name, false)));
        assert_eq!(ended[4], ("cut off", true));
    }
}
