//! Breadth-first search of the model up to a bound, and seeded random walks beyond it.

use std::collections::{HashMap, VecDeque};

use rookery_test_support::Random;

use super::protocol::{Invariant, Seen, State, Step, Variant};

/// How often each message may be submitted.
const SUBMITS: u8 = 2;
const SUBMITS_WALKING: u8 = 12;
/// Steps per walk.
const WALK: usize = 240;

/// A violated invariant, and the steps that led to it.
#[derive(Debug)]
#[expect(dead_code, reason = "the steps are what a failing test prints")]
pub(crate) struct Violation {
    pub(crate) invariant: Invariant,
    steps: Vec<Step>,
}

/// The extent of a search.
#[derive(Debug)]
pub(crate) struct Searched {
    pub(crate) states: usize,
    #[expect(dead_code, reason = "printed")]
    pub(crate) depth: usize,
}

/// Visits all states in the order of their distance, until there are `bound` of them.
pub(crate) fn breadth_first(variant: Variant, bound: usize) -> Result<Searched, Violation> {
    let start = State::start(SUBMITS);
    let mut places = HashMap::from([(start.clone(), 0)]);
    // The step that led here, the state before, and the distance.
    let mut from: Vec<(Option<Step>, usize, usize)> = vec![(None, 0, 0)];
    let mut open = VecDeque::from([(start, 0)]);
    let mut seen = Seen::default();
    while let Some((state, place)) = open.pop_front() {
        // A lost request is the same as one that never runs. Since this search tries all orders, it leads to no new
        // states.
        for step in state.steps().into_iter().filter(|step| !matches!(step, Step::Lose { .. })) {
            let next = match state.after(step, variant, &mut seen) {
                Ok(next) => next,
                Err(invariant) => return Err(Violation { invariant, steps: way_to(&from, place, step) }),
            };
            if !places.contains_key(&next) {
                let new = from.len();
                places.insert(next.clone(), new);
                from.push((Some(step), place, from[place].2 + 1));
                open.push_back((next, new));
            }
        }
        if from.len() >= bound {
            break;
        }
    }
    Ok(Searched { states: from.len(), depth: from.last().map_or(0, |last| last.2) })
}

fn way_to(from: &[(Option<Step>, usize, usize)], mut place: usize, last: Step) -> Vec<Step> {
    let mut steps = vec![last];
    while let (Some(step), before, _) = from[place] {
        steps.push(step);
        place = before;
    }
    steps.reverse();
    steps
}

/// The extent of the random walks.
#[derive(Debug, Default)]
pub(crate) struct Walked {
    pub(crate) walks: u64,
    /// Walks that ended with all messages acknowledged.
    pub(crate) all_acknowledged: u64,
    pub(crate) seen: Seen,
}

/// Walks with random steps, which depend on the seed.
pub(crate) fn walks(variant: Variant, seed: u64, count: u64) -> Result<Walked, Violation> {
    let mut walked = Walked::default();
    let mut random = Random(seed);
    for _ in 0..count {
        let mut state = State::start(SUBMITS_WALKING);
        let mut steps = Vec::new();
        for _ in 0..WALK {
            let choices = state.steps();
            if choices.is_empty() || state.all_told() {
                break;
            }
            let step = choose(&choices, &mut random);
            steps.push(step);
            state = match state.after(step, variant, &mut walked.seen) {
                Ok(next) => next,
                Err(invariant) => return Err(Violation { invariant, steps }),
            };
        }
        walked.walks += 1;
        walked.all_acknowledged += u64::from(state.all_told());
    }
    Ok(walked)
}

/// Faults are less likely than progress, or no walk would get far.
fn choose(choices: &[Step], random: &mut Random) -> Step {
    loop {
        let step = *random.pick(choices);
        let weight = match step {
            Step::Crash { .. } => 2,
            Step::Lose { .. } | Step::Refuse { .. } | Step::Timeout { .. } => 12,
            Step::Look { .. } | Step::Submit { .. } | Step::Run { answered: false, .. } => 25,
            Step::Begin { .. } | Step::Recover { .. } | Step::Run { .. } => 100,
        };
        if random.percent(weight) {
            return step;
        }
    }
}
