use super::*;

const START: Millis = 1_800_000_000_000;
const HOUR: Millis = 60 * MINUTE;
const YEAR: Millis = 365 * DAY;

fn start(server: Option<&str>, after: Millis) -> Reading<'_> {
    Reading { server, now: START + after, previous: None }
}

/// A note with a confirmed time.
fn confirmed(server: Option<&str>, after: Millis) -> Note {
    let mut note = Note::default();
    note.confirm(start(server, after));
    note
}

impl Note {
    /// Whether a single server that starts now is trusted.
    fn trusts(&mut self, after: Millis) -> bool {
        self.record(start(None, after)) == Verdict::Trusted
    }

    /// The same for a server of a cluster that was running a moment ago.
    fn trusts_running(&mut self, server: &str, after: Millis) -> bool {
        let previous = Some(START + after - MINUTE);
        self.record(Reading { previous, ..start(Some(server), after) }) == Verdict::Trusted
    }

    /// Lets a single server run; gives the time at which it is first trusted.
    fn run(&mut self, from: Millis, length: Millis) -> Option<Millis> {
        (0..=length / HOUR).map(|hour| from + hour * HOUR).find(|after| self.trusts(*after))
    }
}

#[test]
fn a_first_start_waits_for_a_week() {
    let mut note = Note::default();
    assert_eq!(note.record(start(None, 0)), Verdict::Waiting { until: START + WEEK, ahead: None });
    assert_eq!(note.run(0, 2 * WEEK), Some(WEEK));
}

#[test]
fn a_clock_may_be_ahead_by_a_day_and_behind_by_anything() {
    assert!(confirmed(None, 0).trusts(DAY));
    assert!(confirmed(None, YEAR).trusts(0));
    let waiting = Verdict::Waiting { until: START + DAY + 1 + WEEK, ahead: Some(DAY + 1) };
    assert_eq!(confirmed(None, 0).record(start(None, DAY + 1)), waiting);
}

#[test]
fn a_clock_far_ahead_waits_for_a_week_whatever_it_notes_meanwhile() {
    let mut note = confirmed(None, 0);
    assert_eq!(note.run(YEAR, 2 * WEEK), Some(YEAR + WEEK));
    assert_eq!(note.clocks.len(), 1);
}

#[test]
fn only_a_stop_of_a_week_restarts_the_wait() {
    let mut note = confirmed(None, 0);
    assert!(!note.trusts(YEAR) && !note.trusts(YEAR + WEEK - 1));
    assert!(note.trusts(YEAR + WEEK));

    let mut note = confirmed(None, 0);
    assert!(!note.trusts(YEAR));
    assert_eq!(note.run(YEAR + WEEK, 2 * WEEK), Some(YEAR + 2 * WEEK));
}

#[test]
fn a_confirmation_ends_the_wait_and_covers_no_later_jump() {
    let mut note = confirmed(None, 0);
    assert!(!note.trusts(YEAR));
    note.confirm(start(None, YEAR));
    assert!(note.trusts(YEAR + HOUR) && !note.trusts(YEAR + 2 * DAY));
}

#[test]
fn a_corrected_clock_is_trusted_at_once_also_after_days() {
    for days in [0, 3] {
        let mut note = confirmed(None, 0);
        assert_eq!(note.run(YEAR, days * DAY), None);
        assert!(note.trusts(days * DAY + HOUR), "{days}");
    }
}

#[test]
fn a_clock_that_is_less_far_ahead_is_not_taken_for_a_corrected_one() {
    let mut note = confirmed(None, 0);
    assert!(!note.trusts(2 * YEAR) && !note.trusts(YEAR));
    assert!(note.trusts(HOUR));
}

#[test]
fn a_note_from_the_future_neither_stops_deletions_nor_allows_the_same_jump_again() {
    let mut note = confirmed(None, YEAR);
    assert!(note.trusts(0));
    assert!(!note.trusts(YEAR));
}

#[test]
fn wrong_starts_with_corrections_between_them_never_add_up_to_a_week() {
    let mut note = confirmed(None, 0);
    for day in 0..30 {
        assert!(!note.trusts(YEAR + day * DAY) && note.trusts(day * DAY), "{day}");
    }
}

#[test]
fn a_server_ahead_of_the_others_waits_for_a_week_and_they_do_not() {
    let mut note = confirmed(Some("right"), 0);
    for after in (0..2 * WEEK).step_by(HOUR as usize) {
        assert!(note.trusts_running("right", after));
        assert_eq!(note.trusts_running("ahead", after + 2 * DAY), after >= WEEK, "{after}");
    }
}

#[test]
fn the_others_are_ahead_of_a_server_that_is_behind_until_they_are_confirmed() {
    let mut note = confirmed(Some("right"), YEAR);
    assert!(note.trusts_running("behind", HOUR) && !note.trusts_running("right", YEAR));
    note.confirm(start(Some("right"), YEAR));
    assert!(note.trusts_running("behind", 2 * HOUR) && note.trusts_running("other", YEAR + HOUR));
}

#[test]
fn one_server_s_jump_does_not_end_the_wait_of_a_cluster() {
    let mut note = Note::default();
    for day in 0..=3 {
        assert!(!note.trusts_running("right", day * DAY));
    }
    assert_ne!(note.record(start(Some("ahead"), 8 * DAY)), Verdict::Trusted);
    assert!(!note.trusts_running("right", 3 * DAY + MINUTE));
    assert!(!note.trusts_running("ahead", 8 * DAY + HOUR));
}

#[test]
fn a_stopped_cluster_goes_on_waiting_whichever_server_starts_first() {
    let mut note = Note::default();
    assert!(!note.trusts_running("one", 0) && !note.trusts_running("one", DAY));
    assert_ne!(note.record(start(Some("other"), WEEK)), Verdict::Trusted);
    assert!(note.trusts_running("other", WEEK + AFTER_STOP));
}

#[test]
fn the_note_is_bounded_and_seldom_written() {
    let mut note = confirmed(Some("one"), 0);
    let before = note.encode();
    assert!(note.trusts_running("other", PRECISION - 1));
    assert_eq!(note.encode(), before);
    for year in 1..100 {
        note.record(start(Some(&year.to_string()), year * YEAR));
    }
    assert_eq!(note.clocks.len(), MAX_CLOCKS);
}

#[test]
fn the_stored_form_stays_and_a_damaged_one_counts_as_none() {
    let stored = br#"{"clocks":[{"at":1800000000000,"by":"one","wait":null},{"at":1831536000000,"by":"two","wait":{"until":1832140800000,"ahead":31536000000}}]}"#;
    let mut note = confirmed(Some("one"), 0);
    note.record(start(Some("two"), YEAR));
    assert_eq!(note.encode(), stored);
    assert!(Note::decode(Some(stored)).trusts(0));
    assert!(!Note::decode(Some(&stored[1..])).trusts(0));
}
