//! Runs each simulation in a process of its own. Hash maps have another order in each process and thread, and the runtime chooses between
//! tasks at random. Only a new process with a seed for both does exactly the same again.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    path::Path,
    process::{Command, Stdio},
};

use rookery_test_support::Random;
use serde::{Deserialize, Serialize};

use super::{event::Step, world::World};

/// The folder with the files of a run, in the environment of its process.
const FOLDER: &str = "ROOKERY_SIMULATION";
const INPUT: &str = "input.json";
const OUTCOME: &str = "outcome.json";

#[derive(Serialize, Deserialize)]
struct Input {
    seed: u64,
    steps: Vec<Step>,
}

/// What a run has shown.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Outcome {
    /// Promises that were broken.
    pub(super) wrong: Vec<String>,
    pub(super) happened: BTreeMap<String, usize>,
}

/// Runs these steps on a server with a deliberate bug, or without one.
pub(super) fn run(seed: u64, steps: &[Step], bug: Option<&str>) -> Outcome {
    let folder = tempfile::tempdir().unwrap();
    let input = Input { seed, steps: steps.to_vec() };
    fs::write(folder.path().join(INPUT), serde_json::to_vec(&input).unwrap()).unwrap();
    let mut process = Command::new(std::env::current_exe().unwrap());
    process.args(["--exact", "--ignored", "simulation::run::a_run"]);
    process.env(FOLDER, folder.path()).envs(bug.map(|bug| ("ROOKERY_BUG", bug)));
    let output = process.stdin(Stdio::null()).output().unwrap();
    match fs::read(folder.path().join(OUTCOME)) {
        Ok(outcome) => serde_json::from_slice(&outcome).unwrap(),
        Err(_) => panic!("seed {seed}: {}", String::from_utf8_lossy(&output.stdout)),
    }
}

#[test]
#[ignore = "other tests start it in a process of its own"]
#[expect(clippy::disallowed_methods, reason = "from the test that has started this one")]
fn a_run() {
    let folder = std::env::var(FOLDER).expect("only other tests start this one");
    let folder = Path::new(&folder);
    let Input { seed, steps } = serde_json::from_slice(&fs::read(folder.join(INPUT)).unwrap()).unwrap();
    let run = || {
        rookery_test_randomness::repeat(seed);
        simulate(seed, &steps)
    };
    let outcome = std::thread::scope(|scope| scope.spawn(run).join()).unwrap();
    fs::write(folder.join(OUTCOME), serde_json::to_vec(&outcome).unwrap()).unwrap();
}

thread_local! {
    /// Panics of the simulation, also those that a supervisor has caught.
    static PANICS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

fn simulate(seed: u64, steps: &[Step]) -> Outcome {
    std::panic::set_hook(Box::new(|panic| {
        PANICS.with_borrow_mut(|panics| panics.push(format!("panic: {panic}")));
    }));
    let result = catch_unwind(AssertUnwindSafe(|| {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let mut world = World::new(&mut Random(seed)).await;
            for step in steps {
                world.step(step).await;
            }
            world.finish().await
        })
    }));
    let _ = std::panic::take_hook();
    let (mut wrong, happened) = result.unwrap_or_default();
    wrong.extend(PANICS.take());
    Outcome { wrong, happened: happened.into_iter().map(|(what, count)| (what.to_owned(), count)).collect() }
}
