//! Runs two test programs at a time: one that waits for real processes or timers, beside one that only computes.
//!
//! The first has the higher priority, so that it keeps its deadlines. The compiler has the lowest, and uses the time that both leave.

use std::{
    ffi::OsStr,
    io::{self, BufRead, BufReader},
    process::Command,
    sync::{PoisonError, RwLock, mpsc},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};

use crate::summary::Outcome;

/// Jobs that wait in each lane: more than there are test programs. The compiler's output would wait for a full lane.
const WAITING_JOBS: usize = 1_000;

/// Each running job has a read lock. A test that is repeated takes the write lock, and so runs alone.
static MACHINE: RwLock<()> = RwLock::new(());

/// A sequence of jobs that run one after the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lane {
    /// For tests that wait for real processes or timers. Their output is shown at once.
    RealTime,
    /// For the others. The output of each program is shown when it has ended.
    Computing,
}

impl Lane {
    /// A command with the priority of this lane.
    pub(crate) fn command(self, program: impl AsRef<OsStr>) -> Command {
        with_niceness(if self == Self::RealTime { 0 } else { 5 }, program)
    }

    /// Runs a command beside that of the other lane. Returns whether it has succeeded, and both of its streams in their order.
    pub(crate) fn run(self, title: &str, command: Command) -> Result<(bool, String)> {
        let _shared = MACHINE.read().unwrap_or_else(PoisonError::into_inner);
        self.show_and_keep(title, command)
    }

    /// The same, while the other lane waits.
    pub(crate) fn run_alone(self, title: &str, command: Command) -> Result<(bool, String)> {
        let _alone = MACHINE.write().unwrap_or_else(PoisonError::into_inner);
        self.show_and_keep(title, command)
    }

    fn show_and_keep(self, title: &str, mut command: Command) -> Result<(bool, String)> {
        let (reader, writer) = io::pipe()?;
        let started = command.stdout(writer.try_clone()?).stderr(writer).spawn();
        let mut child = started.with_context(|| format!("can't start {title}"))?;
        // It has the other ends of the pipe.
        drop(command);
        let (heading, mut output) = (format!("--- {title}\n"), String::new());
        if self == Self::RealTime {
            print!("{heading}");
        }
        for line in BufReader::new(reader).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned() + "\n";
            if self == Self::RealTime {
                print!("{line}");
            }
            output += &line;
        }
        if self == Self::Computing {
            print!("{heading}{output}");
        }
        Ok((child.wait()?.success(), output))
    }
}

/// A command whose priority is lower by this value of `nice`.
pub(crate) fn with_niceness(niceness: u8, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("nice");
    command.args(["-n", &niceness.to_string()]).arg(program);
    command
}

type Job<'a> = (&'static str, Box<dyn FnOnce() -> Result<Outcome> + Send + 'a>);

/// The result of a job: its suite, its outcome and its duration.
pub(crate) type Finished = (&'static str, Outcome, Duration);

/// Accepts jobs for both lanes.
pub(crate) struct Lanes<'a>([mpsc::SyncSender<Job<'a>>; 2]);

impl<'a> Lanes<'a> {
    /// Runs all jobs that `plan` adds, each as soon as its lane is free. A job that can't be carried out counts as a failed test.
    pub(crate) fn run(plan: impl FnOnce(&Self) -> Result<()>) -> Result<Vec<Finished>> {
        let work = |jobs: mpsc::Receiver<Job<'a>>| {
            let finish = |(suite, job): Job<'a>| {
                let begun = Instant::now();
                let outcome = job().unwrap_or_else(|error| Outcome::failure(format!("{error:#}")));
                (suite, outcome, begun.elapsed())
            };
            jobs.into_iter().map(finish).collect::<Vec<Finished>>()
        };
        thread::scope(|scope| {
            let [(first, first_jobs), (second, second_jobs)] =
                [(); 2].map(|()| mpsc::sync_channel(WAITING_JOBS));
            let workers = [first_jobs, second_jobs].map(|jobs| scope.spawn(move || work(jobs)));
            plan(&Self([first, second]))?;
            Ok(workers.into_iter().flat_map(|worker| worker.join().expect("no job panics")).collect())
        })
    }

    pub(crate) fn add(
        &self,
        lane: Lane,
        suite: &'static str,
        job: impl FnOnce() -> Result<Outcome> + Send + 'a,
    ) {
        self.0[lane as usize].send((suite, Box::new(job))).expect("the lanes run until the plan has ended");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lanes_run_side_by_side_and_an_error_is_a_failure() {
        let (wake, woken) = mpsc::sync_channel(1);
        let finished = Lanes::run(|lanes| {
            lanes.add(Lane::RealTime, "waiting", move || {
                woken.recv_timeout(Duration::from_secs(60))?;
                Ok(Outcome { passed: 1, ..Outcome::default() })
            });
            lanes.add(Lane::Computing, "broken", move || {
                wake.send(())?;
                anyhow::bail!("no program")
            });
            Ok(())
        });
        let outcomes: Vec<_> =
            finished.unwrap().into_iter().map(|(suite, outcome, _)| (suite, outcome)).collect();
        let passed = Outcome { passed: 1, ..Outcome::default() };
        assert_eq!(outcomes, [("waiting", passed), ("broken", Outcome::failure("no program".to_owned()))]);
    }
}
