//! Limits whose typing a room announces. Otherwise its cost would grow with readers times writers.

use std::time::Duration;

use protocol::UserId;
use tokio::time::Instant;

use crate::audience::MAX_TYPISTS;

/// Clients repeat `typing` every three seconds, so a user who keeps typing keeps their place.
const PLACE_KEPT: Duration = Duration::from_millis(3_500);
/// The least time between two announcements of a user, unless they have sent something in between.
const MIN_INTERVAL: Duration = Duration::from_secs(2);

/// The users who were announced lately.
#[derive(Default)]
pub(super) struct Typists(Vec<Typist>);

struct Typist {
    user: UserId,
    announced_at: Instant,
    has_sent: bool,
}

impl Typists {
    /// Whether to announce that this user is typing.
    pub(super) fn admit(&mut self, user: UserId, now: Instant) -> bool {
        self.0.retain(|typist| match now - typist.announced_at {
            age if typist.user == user => age < MIN_INTERVAL && !typist.has_sent,
            age => age < PLACE_KEPT,
        });
        let is_admitted = self.0.len() < MAX_TYPISTS && self.0.iter().all(|typist| typist.user != user);
        if is_admitted {
            self.0.push(Typist { user, announced_at: now, has_sent: false });
        }
        is_admitted
    }

    /// This user has sent an entry, at which clients stop showing them.
    pub(super) fn sent(&mut self, user: UserId) {
        self.0.iter_mut().for_each(|typist| typist.has_sent |= typist.user == user);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::{ANN, BOB};

    #[test]
    fn of_a_hundred_who_keep_typing_the_same_three_are_announced() {
        let (mut typists, start) = (Typists::default(), Instant::now());
        let mut admit = |step: &u32| {
            typists.admit(UserId::from_u128((step % 100).into()), start + Duration::from_millis(30) * *step)
        };
        assert_eq!(Vec::from_iter((0..300).filter(&mut admit)), [0, 1, 2, 100, 101, 102, 200, 201, 202]);
        assert!(admit(&350), "the three have stopped");
    }

    #[test]
    fn a_user_who_repeats_too_often_keeps_nobody_out_and_is_announced_again_after_a_message() {
        let (mut typists, now) = (Typists::default(), Instant::now());
        assert_eq!([ANN, ANN, ANN, BOB].map(|user| typists.admit(user, now)), [true, false, false, true]);
        typists.sent(ANN);
        assert_eq!([ANN, ANN, BOB].map(|user| typists.admit(user, now)), [true, false, false]);
    }
}
