//! Cuts the power of a server with SQLite, thousands of times in a few minutes, and looks for what was acknowledged.
//!
//! A real server is recorded once under load. Each cut replays the recording up to a random moment, and leaves what a disk may have
//! then: all that was synced, and any part of the rest. The server has to open these files, and to have every entry that clients were
//! told of before that moment.
//!
//! * [`recording`]: runs the server under `strace`;
//! * [`trace`]: reads what was recorded;
//! * [`disk`]: what survives a power loss;
//! * [`promises`]: what clients were told, read from the bytes that the server has sent;
//! * [`survivors`]: checks what is left.

pub mod disk;
pub mod promises;
pub mod recording;
pub mod survivors;
pub mod trace;

use std::{
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
    sync::{
        Mutex,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
};

use anyhow::{Context, Result, ensure};
use protocol::RoomId;
use rookery_test_support::Random;
use rusqlite::{Connection, OpenFlags};

use self::{
    disk::Disk,
    promises::Promises,
    recording::{Recording, RecordingOptions, record},
    survivors::{Scratch, Survivors},
    trace::{Event, Step},
};
use crate::{history::RoomInfo, progress::say, stored};

/// Where an operator's backup is, in the folder of a recording.
const BACKUP: &str = "backup.db";
/// Between two lines about the progress.
const TOLD_EVERY: u64 = 100;
/// Threads that check what is left, most of which wait for the server's program. As many cuts wait for them.
const CHECKERS: usize = 4;
/// A disk that ignores syncs does so with one in this many.
const IGNORED: u64 = 4;

/// What to do.
#[derive(Debug, Clone, clap::Args)]
pub struct PowerLossPlan {
    /// The program `rookery`.
    #[arg(long)]
    pub program: PathBuf,
    /// How often the power is cut.
    #[arg(long, default_value_t = 1000)]
    pub cuts: u64,
    /// Seed of the first cut; the next one has the next number. Default: a random one.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Messages in each part of the recording.
    #[arg(long, default_value_t = 2000)]
    pub messages: usize,
    /// Folder of the recordings. If it has some already, they are used again. Default: a folder in the temporary folder, which is
    /// removed after a sound run.
    #[arg(long)]
    pub recordings: Option<PathBuf>,
    /// Use this value of `store.synchronous`. With "normal", the check has to find lost messages.
    #[arg(long, default_value = "full")]
    pub synchronous: String,
    /// Ignore one in four syncs, as a faulty disk does: the check has to find lost messages.
    #[arg(long)]
    pub faulty_disk: bool,
}

/// What is recorded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scenario {
    /// A server with an older database: migration, load, pauses, a backup, a crash, an orderly stop.
    Upgrade,
    /// A server without a folder, and so much load that the write-ahead log is merged meanwhile.
    New,
}

/// A part of a recording.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// The first start, with a migration if the database is old.
    Start,
    /// Messages without a pause.
    Load,
    /// Pauses, in which the write-ahead log is merged into the database.
    Merge,
    /// A backup during load.
    Backup,
    /// A killed server and its successor.
    Crash,
    /// An orderly stop, and the next start.
    Stop,
}

impl Phase {
    const ALL: [Self; 6] = [Self::Start, Self::Load, Self::Merge, Self::Backup, Self::Crash, Self::Stop];

    /// Its name in recordings and reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Load => "load",
            Self::Merge => "merge",
            Self::Backup => "backup",
            Self::Crash => "crash",
            Self::Stop => "stop",
        }
    }
}

impl Scenario {
    const ALL: [Self; 2] = [Self::Upgrade, Self::New];

    fn name(self) -> &'static str {
        match self {
            Self::Upgrade => "upgrade",
            Self::New => "new",
        }
    }
}

/// What a run has found.
#[derive(Debug, Clone, Default)]
pub struct Outcome {
    /// Cuts by scenario and phase.
    pub cuts: BTreeMap<(&'static str, Phase), u64>,
    /// Cuts in which something was not synced yet.
    pub unsynced: u64,
    /// Acknowledgements in the recordings.
    pub acks: usize,
    /// Entries that had to be there, over all cuts.
    pub checked: u64,
    /// What was wrong, with the seed of the cut.
    pub problems: Vec<(u64, String)>,
    /// Where the recordings are.
    pub recordings: PathBuf,
}

impl Outcome {
    /// Whether everything that had to be there was there.
    pub fn is_sound(&self) -> bool {
        self.problems.is_empty() && self.checked > 0 && self.unsynced > 0
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total: u64 = self.cuts.values().sum();
        writeln!(
            f,
            "{total} power losses, {} of them with unsynced data; {} acknowledgements; {} entries had to be there",
            self.unsynced, self.acks, self.checked
        )?;
        for ((scenario, phase), count) in &self.cuts {
            writeln!(f, "  {scenario}, {}: {count}", phase.name())?;
        }
        for (seed, problem) in self.problems.iter().take(20) {
            writeln!(f, "seed {seed}: {problem}")?;
        }
        if let Some((seed, _)) = self.problems.first() {
            let folder = self.recordings.display();
            writeln!(
                f,
                "{} problems. Repeat the first: --recordings {folder} --cuts 1 --seed {seed}",
                self.problems.len()
            )?;
        }
        write!(f, "{}", if self.is_sound() { "nothing acknowledged was lost" } else { "FAILED" })
    }
}

/// Records the server unless that was done before, and cuts its power.
///
/// # Errors
/// When the run could not be carried out. Lost messages are no error, but part of the outcome.
pub async fn run(plan: PowerLossPlan, seed: u64) -> Result<Outcome> {
    let program =
        plan.program.canonicalize().with_context(|| format!("{} does not exist", plan.program.display()))?;
    let folder = plan
        .recordings
        .clone()
        .unwrap_or_else(|| std::env::temp_dir().join(format!("rookery-power-loss-{seed}")));
    let outcome = Mutex::new(Outcome { recordings: folder.clone(), ..Outcome::default() });
    let mut random = Random(seed);
    let options =
        RecordingOptions { program: program.clone(), synchronous: plan.synchronous, messages: plan.messages };
    for scenario in Scenario::ALL {
        let seeds: Vec<u64> = (seed..seed + plan.cuts).filter(|seed| seed % 2 == scenario as u64).collect();
        if seeds.is_empty() {
            continue;
        }
        let folder = folder.join(scenario.name());
        let recording = if folder.exists() {
            Recording(folder.canonicalize()?)
        } else {
            say(&format!("recording the scenario {:?}", scenario.name()));
            record(&options, scenario, &folder, &mut random).await?
        };
        let replay = Replay::load(scenario, recording)?;
        say(&format!(
            "{} steps, {} acknowledgements; cutting the power",
            replay.steps.len(),
            replay.promises.acks
        ));
        replay.cut_all(&seeds, &program, plan.faulty_disk, &outcome)?;
    }
    let outcome = outcome.into_inner().expect("no holder panics");
    if plan.recordings.is_none() && outcome.is_sound() {
        std::fs::remove_dir_all(&folder)?;
    }
    Ok(outcome)
}

/// A recording, ready to be replayed.
struct Replay {
    scenario: Scenario,
    recording: Recording,
    steps: Vec<Step>,
    promises: Promises,
    /// The first step of each phase.
    phases: Vec<(Phase, usize)>,
    /// Steps with acknowledgements.
    acks: Vec<usize>,
    /// The steps in which the backup began, and in which it was complete.
    backup: Option<(usize, usize)>,
}

impl Replay {
    fn load(scenario: Scenario, recording: Recording) -> Result<Self> {
        let mut steps = trace::read(&recording.trace(), &recording.root())?;
        let mut promises = stored_before(&recording.before().join(Recording::data(scenario)))?;
        let (mut phases, mut acks, mut backup) = (Vec::new(), Vec::new(), None);
        for (number, step) in steps.iter_mut().enumerate() {
            match &mut step.event {
                Event::Send { socket, data } => {
                    let is_ack = promises.read(socket, &std::mem::take(data), number)?;
                    acks.extend(is_ack.then_some(number));
                }
                Event::Print(line) if line == "backup complete" => {
                    let began = phases.iter().find(|(phase, _)| *phase == Phase::Backup);
                    backup = began.map(|(_, began)| (*began, number));
                }
                Event::Print(line) => {
                    let phase = Phase::ALL
                        .into_iter()
                        .find(|phase| line.strip_prefix("phase ") == Some(phase.name()));
                    phases.extend(phase.map(|phase| (phase, number)));
                }
                _ => {}
            }
        }
        ensure!(!phases.is_empty() && !acks.is_empty(), "the recording has no acknowledgements");
        Ok(Self { scenario, recording, steps, promises, phases, acks, backup })
    }

    /// The phase and the step before which the power is cut; every other time this is just after an acknowledgement.
    fn draw_moment(&self, random: &mut Random) -> (Phase, usize) {
        let index = random.below(self.phases.len() as u64) as usize;
        let (phase, first) = self.phases[index];
        let end = self.phases.get(index + 1).map_or(self.steps.len(), |(_, next)| *next);
        let moment = random.between(first as u64, end as u64) as usize + 1;
        let next_ack = self.acks.get(self.acks.partition_point(|ack| *ack < moment));
        match next_ack {
            Some(ack) if *ack < end && random.once_in(2) => (phase, ack + 1),
            _ => (phase, moment),
        }
    }

    /// Replays the recording once, and hands over what is left at each moment to threads that check it.
    fn cut_all(
        &self,
        seeds: &[u64],
        program: &Path,
        is_faulty: bool,
        outcome: &Mutex<Outcome>,
    ) -> Result<()> {
        outcome.lock().expect("no holder panics").acks += self.promises.acks;
        let (cuts, waiting) = sync_channel(CHECKERS);
        let waiting = Mutex::new(waiting);
        std::thread::scope(|scope| {
            for _ in 0..CHECKERS {
                scope.spawn(|| self.check_cuts(&waiting, program, outcome));
            }
            let replayed = self.replay(seeds, is_faulty, &cuts);
            // Ends the threads once they have checked everything.
            drop(cuts);
            replayed
        })
    }

    fn replay(&self, seeds: &[u64], is_faulty: bool, checkers: &SyncSender<Cut>) -> Result<()> {
        let mut moments: Vec<_> = seeds
            .iter()
            .map(|seed| {
                let mut random = Random(*seed);
                let (phase, moment) = self.draw_moment(&mut random);
                (moment, phase, *seed, random)
            })
            .collect();
        moments.sort_by_key(|(moment, _, seed, _)| (*moment, *seed));
        let mut moments = moments.into_iter().peekable();
        let root = self.recording.root();
        let mut disk = Disk::with_files(&self.recording.before(), &root)?;
        let mut was_interrupted = false;
        for number in 0..=self.steps.len() {
            while let Some((moment, phase, seed, mut random)) =
                moments.next_if(|(moment, ..)| *moment == number)
            {
                let folder = Scratch::create(seed)?;
                disk.cut(&root, folder.path(), &mut random)?;
                checkers.send(Cut {
                    seed,
                    phase,
                    moment,
                    random,
                    folder,
                    has_unsynced: disk.has_unsynced(),
                })?;
            }
            let Some(step) = self.steps.get(number) else { break };
            let is_ignored = is_faulty
                && matches!(step.event, Event::Sync { .. })
                && Random(number as u64).once_in(IGNORED);
            if !is_ignored {
                disk.apply(&step.event, step.ended)?;
            }
            match &step.event {
                Event::Interrupted => was_interrupted = true,
                Event::Print(line) if line.starts_with("seen ") => {
                    let number = line["seen ".len()..].parse()?;
                    disk.compare(&self.recording.seen(number), &root, was_interrupted, step.ended)?;
                    was_interrupted = false;
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn check_cuts(&self, waiting: &Mutex<Receiver<Cut>>, program: &Path, outcome: &Mutex<Outcome>) {
        let next = || waiting.lock().expect("no holder panics").recv();
        while let Ok(Cut { seed, phase, moment, mut random, folder, has_unsynced }) = next() {
            let survivors = Survivors {
                scenario: self.scenario,
                promises: &self.promises,
                moment,
                backup: self.backup,
                program,
                folder: folder.path(),
            };
            let (checked, problems) = survivors
                .check(&mut random)
                .unwrap_or_else(|error| (0, vec![format!("the files can't be checked: {error:#}")]));
            let at = format!("{}, {}, step {moment}", self.scenario.name(), phase.name());
            let mut outcome = outcome.lock().expect("no holder panics");
            *outcome.cuts.entry((self.scenario.name(), phase)).or_default() += 1;
            outcome.unsynced += u64::from(has_unsynced);
            outcome.checked += checked;
            outcome.problems.extend(problems.into_iter().map(|problem| (seed, format!("{at}: {problem}"))));
            let total: u64 = outcome.cuts.values().sum();
            if total.is_multiple_of(TOLD_EVERY) {
                say(&format!("{total} power losses, {} problems", outcome.problems.len()));
            }
        }
    }
}

/// What a power loss has left.
struct Cut {
    seed: u64,
    phase: Phase,
    moment: usize,
    random: Random,
    folder: Scratch,
    has_unsynced: bool,
}

/// The entries of a database that existed before the recording.
fn stored_before(data: &Path) -> Result<Promises> {
    let (mut promises, file) = (Promises::default(), data.join("rookery.db"));
    if !file.exists() {
        return Ok(promises);
    }
    // Otherwise SQLite would create further files.
    let name = format!("file:{}?immutable=1", file.display());
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let database = Connection::open_with_flags(name, flags)?;
    let rooms = rooms(&database)?;
    for stored in stored::read_entries(&database, &rooms)? {
        promises.add(rooms[stored.room].id, &stored);
    }
    Ok(promises)
}

fn rooms(database: &Connection) -> Result<Vec<RoomInfo>> {
    let mut query = database.prepare("SELECT DISTINCT room FROM room_log")?;
    let rooms = query.query_map([], |row| row.get::<_, [u8; 16]>(0))?;
    rooms
        .map(|id| Ok(RoomInfo { id: RoomId::from_u128(u128::from_be_bytes(id?)), name: String::new() }))
        .collect()
}
