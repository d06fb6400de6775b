//! What a trace shows of a room: how long a send waited there, and the append that it shared with others.

use store::rules::owner::AppendResult;
use telemetry::{Span, SpanKind, TraceContext, names};

use super::RoomActor;
use crate::messages::{Delivery, SendRequest};

impl RoomActor {
    /// Begins the span of a send, from its arrival in the room until it is durable or refused.
    pub(super) fn begin_order_span(&self, send: &mut SendRequest) {
        let tracer = &self.context.environment.tracer;
        send.span = tracer.start_span("order", SpanKind::Consumer, send.entry.trace).with_attributes(|| {
            [
                (names::MESSAGING_SYSTEM, "rookery".into()),
                (names::MESSAGING_OPERATION_NAME, "order".into()),
                (names::MESSAGING_OPERATION_TYPE, "process".into()),
                (names::MESSAGING_DESTINATION_NAME, self.id.to_string().into()),
            ]
        });
        if send.span.is_some() {
            send.entry.trace = send.span.context();
        }
    }

    /// Begins the span of an append. It belongs to the first traced send of the group, and is linked to the others.
    pub(super) fn begin_append_span(&self, traces: &[TraceContext], rows: usize) -> Span {
        let Some((first, others)) = traces.split_first() else { return Span::NONE };
        let environment = &self.context.environment;
        let mut span =
            environment.tracer.start_span("append", SpanKind::Client, *first).with_attributes(|| {
                [
                    (names::DB_SYSTEM_NAME, environment.store.db_system().into()),
                    (names::DB_OPERATION_NAME, "append".into()),
                    (names::DB_OPERATION_BATCH_SIZE, i64::try_from(rows).unwrap_or(i64::MAX).into()),
                ]
            });
        others.iter().for_each(|other| span.add_link(*other));
        span
    }
}

/// Ends it with the result.
pub(super) fn end_append_span(mut span: Span, end: &AppendResult) {
    match end {
        AppendResult::Committed(_) | AppendResult::Fenced { committed: true } => {}
        AppendResult::Refused(..) => span.set_error("refused"),
        AppendResult::Fenced { committed: false } => span.set_error("fenced"),
        AppendResult::Broken(_) => span.set_error("broken"),
    }
}

/// Links the traced sends of a durable group to the first of them, whose trace shows what follows.
pub(super) fn link_order_spans(delivery: &mut Delivery) {
    for mut span in delivery.spans.drain(..).skip(1) {
        span.add_link(delivery.trace);
    }
}
