//! Holds frames back so that the client keeps to the rates that `welcome` names.

use std::time::Duration;

use protocol::{
    ClientFrame,
    limits::{Rate, Rates},
};

/// Which rate a frame counts against. Each also counts against [`Self::Frames`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RateKind {
    Frames,
    Sends,
    Opens,
    History,
    Pings,
}

impl RateKind {
    const ALL: [Self; 5] = [Self::Frames, Self::Sends, Self::Opens, Self::History, Self::Pings];

    pub(crate) fn of(frame: &ClientFrame) -> Self {
        match frame {
            ClientFrame::Send(_) => Self::Sends,
            ClientFrame::Open(_) => Self::Opens,
            ClientFrame::History(_) => Self::History,
            ClientFrame::Ping(_) => Self::Pings,
            _ => Self::Frames,
        }
    }

    fn rate(self, rates: &Rates) -> Rate {
        match self {
            Self::Frames => rates.frames,
            Self::Sends => rates.sends,
            Self::Opens => rates.opens,
            Self::History => rates.history,
            Self::Pings => rates.pings,
        }
    }
}

/// A token bucket for each rate. They outlast a connection, as the server's bucket of sends does.
#[derive(Debug, Default)]
pub(crate) struct Pacer {
    rates: Option<Rates>,
    /// When each bucket is full again, in the order of [`RateKind::ALL`].
    full_at: [Duration; 5],
}

impl Pacer {
    /// Sets the rates of a new connection. Without rates, no frame is held back.
    pub(crate) fn set_rates(&mut self, rates: Option<Rates>) {
        self.rates = rates;
    }

    /// Whether a frame of this kind may be sent now.
    pub(crate) fn allows(&self, kind: RateKind, now: Duration) -> bool {
        self.ready_at(kind).max(self.ready_at(RateKind::Frames)) <= now
    }

    /// Counts a frame that is sent.
    pub(crate) fn take(&mut self, kind: RateKind, now: Duration) {
        for bucket in RateKind::ALL.into_iter().filter(|bucket| [kind, RateKind::Frames].contains(bucket)) {
            let Some((interval, _)) = self.pace(bucket) else { return };
            let full_at = &mut self.full_at[bucket as usize];
            *full_at = now.max(*full_at) + interval;
        }
    }

    /// The server has refused a frame as too early, for example because the user also sends on other devices. No burst follows.
    pub(crate) fn slow_down(&mut self, kind: RateKind, now: Duration) {
        if let Some((_, ahead)) = self.pace(kind) {
            let full_at = &mut self.full_at[kind as usize];
            *full_at = (now + ahead).max(*full_at);
        }
    }

    /// The times from which the buckets have a token.
    pub(crate) fn ready_times(&self) -> [Duration; 5] {
        RateKind::ALL.map(|kind| self.ready_at(kind))
    }

    fn ready_at(&self, kind: RateKind) -> Duration {
        self.pace(kind).map_or(Duration::ZERO, |(_, ahead)| self.full_at[kind as usize].saturating_sub(ahead))
    }

    /// The time between two frames, and how far a burst may run ahead of that. Both leave a margin: networks deliver frames closer
    /// together than they were sent, and the server's clock may be slower.
    fn pace(&self, kind: RateKind) -> Option<(Duration, Duration)> {
        let Rate { per_second, burst } = kind.rate(self.rates.as_ref()?);
        let interval = Duration::from_millis(1_010) / per_second.max(1);
        Some((interval, interval * (burst - burst / 4).saturating_sub(1)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATES: Rates = Rates {
        frames: Rate { per_second: 50, burst: 100 },
        sends: Rate { per_second: 30, burst: 60 },
        opens: Rate { per_second: 10, burst: 60 },
        history: Rate { per_second: 10, burst: 30 },
        pings: Rate { per_second: 10, burst: 20 },
    };

    /// Sends frames as early as it may; returns when.
    fn send(pacer: &mut Pacer, kind: RateKind, count: usize) -> Vec<Duration> {
        let mut now = Duration::ZERO;
        let next = |_| {
            while !pacer.allows(kind, now) {
                now = pacer.ready_times().into_iter().filter(|at| *at > now).min().unwrap();
            }
            pacer.take(kind, now);
            now
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn each_kind_keeps_to_its_rate_also_if_the_first_frames_arrive_late() {
        for kind in RateKind::ALL {
            let mut pacer = Pacer::default();
            pacer.set_rates(Some(RATES));
            let sent = send(&mut pacer, kind, 1_000);
            let Rate { per_second, burst } = kind.rate(&RATES);
            let late = Duration::from_millis(400);
            for (before, at) in sent.iter().enumerate() {
                let allowed =
                    f64::from(burst) + at.saturating_sub(late).as_secs_f64() * f64::from(per_second);
                assert!(before as f64 + 1.0 <= allowed, "{kind:?}: frame {before} at {at:?}");
            }
            assert!(sent[999].as_secs_f64() < 1_000.0 / f64::from(per_second), "{kind:?} is too slow");
        }
    }

    #[test]
    fn every_frame_counts_against_the_rate_of_all_frames() {
        let mut pacer = Pacer::default();
        pacer.set_rates(Some(Rates { frames: Rate { per_second: 1, burst: 1 }, ..RATES }));
        pacer.take(RateKind::Opens, Duration::ZERO);
        assert!(RateKind::ALL.iter().all(|kind| !pacer.allows(*kind, Duration::from_millis(999))));
    }

    #[test]
    fn no_burst_follows_a_refusal() {
        let mut pacer = Pacer::default();
        pacer.set_rates(Some(RATES));
        pacer.slow_down(RateKind::Sends, Duration::ZERO);
        assert!(send(&mut pacer, RateKind::Sends, 31)[30] >= Duration::from_secs(1));
    }
}
