//! The W3C trace context in 25 bytes. Each message carries it from the sender's frame to the flush to its receivers.

use std::{fmt, slice};

use data_encoding::HEXLOWER;
use opentelemetry::{
    Context, ContextGuard,
    trace::{SpanContext, SpanId, TraceContextExt as _, TraceFlags, TraceId, TraceState},
};

/// Trace id, parent span id and flags, as in the W3C `traceparent` header. [`TraceContext::NONE`] belongs to an
/// unsampled message. A context that is sampled but has no ids starts a new trace; it never leaves the process.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct TraceContext {
    trace: [u8; 16],
    span: [u8; 8],
    flags: u8,
}

impl TraceContext {
    /// Length of [`Self::to_bytes`].
    pub const LENGTH: usize = 25;

    /// Not sampled, and without ids.
    pub const NONE: Self = Self { trace: [0; 16], span: [0; 8], flags: 0 };

    /// Parses a `traceparent` header (version 00: `00-<32 hex>-<16 hex>-<2 hex>`, lowercase). Later versions may add
    /// fields. Returns `None` for anything else: an invalid header never fails a message.
    pub fn parse(header: &str) -> Option<Self> {
        let (bytes, added) = header.as_bytes().split_at_checked(55)?;
        let mut version = [0];
        HEXLOWER.decode_mut(&bytes[..2], &mut version).ok()?;
        let may_follow = match version {
            [0] => added.is_empty(),
            [0xff] => false,
            _ => added.is_empty() || added[0] == b'-',
        };
        if !may_follow || [2, 35, 52].iter().any(|place| bytes[*place] != b'-') {
            return None;
        }
        let mut context = Self::NONE;
        HEXLOWER.decode_mut(&bytes[3..35], &mut context.trace).ok()?;
        HEXLOWER.decode_mut(&bytes[36..52], &mut context.span).ok()?;
        HEXLOWER.decode_mut(&bytes[53..], slice::from_mut(&mut context.flags)).ok()?;
        (context.trace != [0; 16] && context.span != [0; 8]).then_some(context)
    }

    /// Trace id, span id and flags, as sent to other nodes.
    pub fn to_bytes(&self) -> [u8; Self::LENGTH] {
        let mut bytes = [0; Self::LENGTH];
        bytes[..16].copy_from_slice(&self.trace);
        bytes[16..24].copy_from_slice(&self.span);
        bytes[24] = self.flags;
        bytes
    }

    /// Parses the output of [`Self::to_bytes`]. An id of zeros is invalid, as in a header, and gives [`Self::NONE`].
    pub fn from_bytes(bytes: &[u8; Self::LENGTH]) -> Self {
        let mut context = Self { flags: bytes[24], ..Self::NONE };
        context.trace.copy_from_slice(&bytes[..16]);
        context.span.copy_from_slice(&bytes[16..24]);
        if context.trace == [0; 16] || context.span == [0; 8] { Self::NONE } else { context }
    }

    /// Whether it has a trace id.
    pub fn is_some(&self) -> bool {
        self.trace != [0; 16]
    }

    /// Whether its spans are recorded.
    pub fn is_sampled(&self) -> bool {
        self.flags & 1 == 1
    }

    pub(crate) fn with_sampled(self, is_sampled: bool) -> Self {
        Self { flags: self.flags & !1 | u8::from(is_sampled), ..self }
    }

    /// The context of the HTTP request that this task serves, if the request is sampled.
    pub fn current() -> Self {
        Self::from(Context::current().span().span_context())
    }

    /// Adds the trace id to log lines of this thread until the returned value is dropped. Must not be held across an
    /// `await`.
    pub fn enter(&self) -> TraceScope {
        TraceScope(self.is_some().then(|| self.to_opentelemetry().attach()))
    }

    /// Trace and span in hexadecimal digits, as logs and collectors show them.
    pub(crate) fn ids(self) -> (TraceId, SpanId) {
        (TraceId::from_bytes(self.trace), SpanId::from_bytes(self.span))
    }

    pub(crate) fn to_span_context(self) -> SpanContext {
        let (trace, span) = self.ids();
        SpanContext::new(trace, span, TraceFlags::new(self.flags), true, TraceState::default())
    }

    /// As the parent of a span. Without ids, the span becomes the root of a new trace.
    pub(crate) fn to_opentelemetry(self) -> Context {
        let root = Context::new();
        if self.is_some() { root.with_remote_span_context(self.to_span_context()) } else { root }
    }
}

/// Adds a trace id to log lines while it exists; see [`TraceContext::enter`].
#[must_use = "it ends when it is dropped"]
pub struct TraceScope(#[expect(dead_code, reason = "it is held, not read")] Option<ContextGuard>);

impl From<&SpanContext> for TraceContext {
    fn from(context: &SpanContext) -> Self {
        if !context.is_valid() {
            return Self::NONE;
        }
        Self {
            trace: context.trace_id().to_bytes(),
            span: context.span_id().to_bytes(),
            flags: context.trace_flags().to_u8(),
        }
    }
}

/// The `traceparent` header.
impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let trace = u128::from_be_bytes(self.trace);
        let span = u64::from_be_bytes(self.span);
        write!(f, "00-{trace:032x}-{span:016x}-{:02x}", self.flags)
    }
}

impl fmt::Debug for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "TraceContext({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_survives_the_way_through() {
        let header = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        let context = TraceContext::parse(header).unwrap();
        assert!(context.is_some() && context.is_sampled());
        assert_eq!(context.to_string(), header);
        assert_eq!(size_of::<TraceContext>(), 25);
    }

    #[test]
    fn bytes_are_read_back_and_a_missing_id_is_no_context() {
        let context = TraceContext::parse("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01").unwrap();
        assert_eq!(TraceContext::from_bytes(&context.to_bytes()), context);
        assert_eq!(TraceContext::from_bytes(&TraceContext::NONE.to_bytes()), TraceContext::NONE);
        let mut spanless = context.to_bytes();
        spanless[16..24].fill(0);
        assert_eq!(TraceContext::from_bytes(&spanless), TraceContext::NONE);
    }

    #[test]
    fn headers_of_later_versions_are_read_as_far_as_they_are_known() {
        for end in ["", "-more"] {
            let header = format!("01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01{end}");
            assert_eq!(
                TraceContext::parse(&header).unwrap().to_string(),
                "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
            );
        }
    }

    #[test]
    fn broken_headers_are_no_context() {
        for header in [
            "",
            "00-zz",
            "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-more",
            "01-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01more",
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            "00-4bf92f3577b34da6a3ce929d0e0e473é-0f067aa0ba902b7-01",
        ] {
            assert_eq!(TraceContext::parse(header), None, "{header}");
        }
    }
}
