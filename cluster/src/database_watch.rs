//! Decides whether this node alone has lost the database. Pure: time is an argument.
//!
//! Silence proves nothing by itself: the database may be down or slow for everybody, or this node may have been paused.
//! Moving rooms would help nobody then. So a node that gets no responses asks the others over its links whether they get
//! any. It is *cut off* once one of them has confirmed that again and again for 2 s, in answers to questions that were
//! all asked during the silence. Those answers also show that this node itself runs.
//!
//! A node that was cut off has *recovered* when the database has responded for 2 s without a gap. That time doubles with
//! each further cut, so that a connection that comes and goes doesn't move rooms back and forth.

use std::{collections::HashMap, time::Duration};

use actors::PeerId;

/// Without a response for so long, the database is silent. Nodes without other requests get one twice a second.
const SILENT_AFTER: Duration = Duration::from_secs(1);
/// For how long another node has to confirm that it reaches the database.
const CONFIRMED_FOR: Duration = Duration::from_secs(2);
/// The same if the silence is older than [`CONFIRMED_FOR`] at the first confirmation. Then the database was away for the
/// other node too, or this one was paused, and connections need some time to be made again.
const CONFIRMED_FOR_AFTER_OUTAGE: Duration = Duration::from_secs(4);
/// For how long the database has to respond after the first cut, and at most.
const RECOVERY: std::ops::RangeInclusive<Duration> = Duration::from_secs(2)..=Duration::from_secs(32);
/// A cut counts as the first one if the one before is so old.
const CUT_MEMORY: Duration = Duration::from_mins(2);

/// A time in which something happened again and again, never more than [`SILENT_AFTER`] apart.
#[derive(Debug, Clone, Copy)]
struct Streak {
    first: Duration,
    last: Duration,
}

impl Streak {
    fn at(time: Duration) -> Self {
        Self { first: time, last: time }
    }

    fn extend(&mut self, time: Duration) {
        *self = Self { first: if self.lasts(time) { self.first } else { time }, last: self.last.max(time) };
    }

    fn lasts(self, now: Duration) -> bool {
        now.saturating_sub(self.last) < SILENT_AFTER
    }

    fn length(self) -> Duration {
        self.last - self.first
    }
}

/// How this node stands with the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DatabaseAccess {
    /// It responds, or nobody reports on it.
    Working,
    /// It is silent, perhaps for everybody; or it has not responded for long enough since a cut.
    Doubtful,
    /// It is silent here, and responds to a node that can take the rooms over.
    CutOff,
}

/// What is known about the responses of the database. Times count from any fixed moment.
#[derive(Debug, Default)]
pub(crate) struct DatabaseWatch {
    /// `None` before the first one.
    responses: Option<Streak>,
    /// For each node, when the questions were asked that it has confirmed since the last response.
    confirmations: HashMap<PeerId, Streak>,
    /// When this node was last cut off, and how long it needs to recover from that.
    last_cut: Option<(Duration, Duration)>,
    is_recovering: bool,
}

impl DatabaseWatch {
    /// The database has responded to this node.
    pub(crate) fn responded(&mut self, now: Duration) {
        let responses = self.responses.get_or_insert(Streak::at(now));
        responses.extend(now);
        self.confirmations.clear();
        self.is_recovering &= self.last_cut.is_some_and(|(_, recovery)| responses.length() < recovery);
    }

    /// Whether this node may confirm to others that it reaches the database.
    pub(crate) fn is_responding(&self, now: Duration) -> bool {
        self.responses.is_some_and(|responses| responses.lasts(now))
    }

    /// Whether this node has to ask the others.
    pub(crate) fn is_silent(&self, now: Duration) -> bool {
        self.responses.is_some_and(|responses| !responses.lasts(now))
    }

    /// A peer reaches the database: its answer to the question that was asked at `asked_at`.
    pub(crate) fn confirmed(&mut self, peer: PeerId, asked_at: Duration) {
        if self.is_silent(asked_at) {
            self.confirmations.entry(peer).or_insert(Streak::at(asked_at)).extend(asked_at);
        }
    }

    /// `can_take_over` says whether rooms may be placed on a peer.
    pub(crate) fn access(&self, now: Duration, can_take_over: impl Fn(PeerId) -> bool) -> DatabaseAccess {
        let Some(responses) = self.responses else { return DatabaseAccess::Working };
        let is_proof = |streak: &Streak| {
            let is_prompt = streak.first.saturating_sub(responses.last) <= CONFIRMED_FOR;
            let needed = if is_prompt { CONFIRMED_FOR } else { CONFIRMED_FOR_AFTER_OUTAGE };
            streak.lasts(now) && streak.length() >= needed
        };
        if self.confirmations.iter().any(|(peer, streak)| is_proof(streak) && can_take_over(*peer)) {
            DatabaseAccess::CutOff
        } else if self.is_recovering || self.is_silent(now) {
            DatabaseAccess::Doubtful
        } else {
            DatabaseAccess::Working
        }
    }

    /// This node has given up its rooms because it is cut off.
    pub(crate) fn stepped_down(&mut self, now: Duration) {
        let recent = self.last_cut.filter(|(at, _)| now.saturating_sub(*at) < CUT_MEMORY);
        let recovery = recent.map_or(*RECOVERY.start(), |(_, last)| (last * 2).min(*RECOVERY.end()));
        self.last_cut = Some((now, recovery));
        self.is_recovering = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node that has just had a response, and one peer. Times are in milliseconds.
    struct Pair {
        watch: DatabaseWatch,
        now: u64,
    }

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn peer() -> PeerId {
        PeerId::of("peer", 1)
    }

    impl Pair {
        fn new() -> Self {
            let mut watch = DatabaseWatch::default();
            watch.responded(ms(0));
            Self { watch, now: 0 }
        }

        /// How long it takes until the access is `wanted`, within a minute. The functions say whether this node has a
        /// response after some time, and whether the peer confirms.
        fn until(
            &mut self,
            wanted: DatabaseAccess,
            responds: impl Fn(u64) -> bool,
            confirms: impl Fn(u64) -> bool,
        ) -> Option<u64> {
            (100..60_000).step_by(100).find(|passed| {
                self.now += 100;
                let now = ms(self.now);
                if responds(*passed) {
                    self.watch.responded(now);
                }
                if confirms(*passed) {
                    self.watch.confirmed(peer(), now);
                }
                self.watch.access(now, |_| true) == wanted
            })
        }

        fn until_cut_off(&mut self, confirms: impl Fn(u64) -> bool) -> Option<u64> {
            self.until(DatabaseAccess::CutOff, |_| false, confirms)
        }
    }

    #[test]
    fn a_node_is_cut_off_after_three_seconds_if_a_peer_that_can_take_over_reaches_the_database() {
        let mut pair = Pair::new();
        assert_eq!(pair.until_cut_off(|_| true), Some(3_000));
        assert_eq!(pair.watch.access(ms(3_000), |_| false), DatabaseAccess::Doubtful);
        assert_eq!(pair.watch.access(ms(4_000), |_| true), DatabaseAccess::Doubtful, "the peer has stopped");
    }

    #[test]
    fn nobody_is_cut_off_from_a_database_that_is_away_for_all() {
        assert_eq!(Pair::new().until_cut_off(|_| false), None);
        assert_eq!(Pair::new().until_cut_off(|passed| passed < 2_900), None, "the peer notices it later");
    }

    #[test]
    fn a_slow_database_cuts_nobody_off() {
        let cut_off = DatabaseAccess::CutOff;
        assert_eq!(Pair::new().until(cut_off, |passed| passed % 2_900 == 0, |_| true), None);
        assert_eq!(
            Pair::new().until_cut_off(|passed| passed % 2_500 < 1_000),
            None,
            "slow for the peer, too"
        );
    }

    #[test]
    fn after_an_outage_or_a_pause_a_node_has_four_seconds_to_connect_again() {
        assert_eq!(Pair::new().until_cut_off(|passed| passed >= 20_000), Some(24_000));
    }

    #[test]
    fn answers_that_were_delayed_on_a_link_prove_nothing() {
        let mut watch = Pair::new().watch;
        watch.responded(ms(5_000));
        (1_000..5_000).step_by(100).for_each(|asked_at| watch.confirmed(peer(), ms(asked_at)));
        assert_eq!(watch.access(ms(5_100), |_| true), DatabaseAccess::Working);
    }

    #[test]
    fn each_further_cut_takes_longer_to_recover_from() {
        let mut pair = Pair::new();
        let cut = |pair: &mut Pair| {
            pair.until_cut_off(|_| true).unwrap();
            pair.watch.stepped_down(ms(pair.now));
            pair.until(DatabaseAccess::Working, |_| true, |_| true).unwrap() / 1_000
        };
        assert_eq!([(); 6].map(|()| cut(&mut pair)), [2, 4, 8, 16, 32, 32]);
        pair.now += CUT_MEMORY.as_millis() as u64;
        assert_eq!(cut(&mut pair), 2);
    }

    #[test]
    fn a_database_that_responds_now_and_then_is_no_recovery() {
        let mut pair = Pair::new();
        pair.until_cut_off(|_| true).unwrap();
        pair.watch.stepped_down(ms(pair.now));
        assert_eq!(pair.until(DatabaseAccess::Working, |passed| passed % 3_000 < 1_500, |_| true), None);
    }
}
