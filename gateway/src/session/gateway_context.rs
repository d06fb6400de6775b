//! What all sessions of a gateway share.

use std::sync::Arc;

use actors::{Clock, FlushScheduler, Rooms, SecureRandom, Users};
use operations::{Operations, credentials::Identifier};

use super::{messages::Now, registry::SessionRegistry};
use crate::{
    Counters, RestViews, SocketSettings, admission::AdmissionQueue, heartbeat::TimerWheel,
    send_tracer::SendTracer, uptime::Uptime, view::ViewSources,
};

pub(crate) struct GatewayContext {
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) identifier: Arc<dyn Identifier>,
    pub(crate) views: RestViews,
    pub(crate) operations: Option<Arc<Operations>>,
    pub(crate) view_sources: Option<Arc<ViewSources>>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) settings: Arc<SocketSettings>,
    pub(crate) counters: Arc<Counters>,
    pub(crate) send_tracer: Arc<SendTracer>,
    pub(crate) scheduler: Arc<FlushScheduler>,
    pub(crate) uptime: Uptime,
    pub(crate) timers: Arc<TimerWheel>,
    pub(crate) registry: Arc<SessionRegistry>,
    pub(crate) start_queue: Arc<AdmissionQueue>,
}

impl GatewayContext {
    pub(super) fn now(&self) -> Now {
        Now { uptime: self.uptime.now(), wall: self.clock.now() }
    }
}
