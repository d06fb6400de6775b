//! A run from its first process to its report.

use std::{
    path::PathBuf,
    process::Command,
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result};
use rookery_test_support::Random;
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep},
};

use crate::{
    check::invariant::Invariant,
    check::{History, check},
    cluster::{Cluster, Options},
    faults::{Fault, Planned},
    history::{Folder, Operation, Recorder, Run},
    network::Network,
    progress::{Progress, say},
    report::Report,
    schedule::{Schedule, ScheduleOptions, Step},
    servers::watch_health,
    usage,
    workload::{Access, LongRoom, Shop, Size, Workload, assistant, crowd::Crowd},
};

/// Load without faults at the end, in which everything has to work again.
const CALM: Duration = Duration::from_secs(12);
/// Most memory that a server may use. Test builds take more than releases.
const MEMORY_LIMIT_KIB: u64 = 1024 * 1024;

/// What to do.
#[derive(Debug, Clone)]
pub struct Plan {
    /// Repeats the schedule and the workload.
    pub seed: u64,
    /// When faults happen.
    pub schedule: ScheduleOptions,
    /// Which may happen.
    pub faults: Vec<Fault>,
    /// How much users do.
    pub size: Size,
    /// Whether a backend makes calls, too.
    pub has_backend: bool,
    /// Gets the history and the report.
    pub folder: PathBuf,
    /// The servers.
    pub cluster: Options,
    /// What can't be done here, and why.
    pub left_out: Vec<String>,
}

/// The history of a run that goes on.
pub(crate) struct Recording {
    pub(crate) run: Run,
    pub(crate) folder: Folder,
    pub(crate) operations: Recorder,
    began: Instant,
}

impl Recording {
    pub(crate) fn start(seed: u64, version: String, folder: PathBuf) -> Result<Self> {
        std::fs::create_dir_all(&folder)?;
        let folder = Folder(folder);
        #[expect(clippy::disallowed_methods, reason = "the report says when it was")]
        let (began, began_at) = (Instant::now(), SystemTime::now().duration_since(UNIX_EPOCH)?);
        let operations = Recorder::create(&folder.operations(), began.into_std())?;
        let began_at = began_at.as_millis() as u64;
        let run = Run { seed, version, began_at, memory_limit_kib: MEMORY_LIMIT_KIB, ..Run::default() };
        Ok(Self { run, folder, operations, began })
    }

    /// Starts the users.
    pub(crate) async fn workload(
        &mut self,
        size: &Size,
        access: &Access,
        random: &mut Random,
    ) -> Result<Workload> {
        let workload = Workload::prepare(size, access, random, &self.folder, self.began).await?;
        (self.run.rooms, self.run.clients) = (workload.rooms(), workload.clients());
        Ok(workload)
    }

    /// Everything has arrived, and the stored logs were written: checks the history.
    pub(crate) fn finish(self, workload: Workload) -> Result<Report> {
        let quiet_from = workload.quiet_from;
        workload.finish()?;
        self.operations.flush()?;
        self.folder.write_run(&Run { quiet_from, ended_at: self.operations.now(), ..self.run })?;
        say("checking the history");
        report(&self.folder)
    }
}

/// Waits for as long as everything has to work again.
pub(crate) async fn calm() {
    sleep(CALM).await;
    say("waiting until everything has arrived");
}

/// Runs the servers, the users and the faults, and checks what happened.
///
/// # Errors
/// When the run could not be carried out. Broken promises are no error, but part of the report.
pub async fn run(plan: Plan) -> Result<Report> {
    let Plan { seed, schedule, faults, size, has_backend, folder, cluster: options, left_out } = plan;
    let mut random = Random(seed);
    let mut schedule = Schedule::draw(&faults, usize::from(options.servers), schedule, &mut random);
    // The last release runs only before the update is finalised.
    let finalise_after = has_backend.then(|| schedule.begin_with(Fault::Versions));
    say(&format!("seed {seed}\n{schedule}"));
    left_out.iter().for_each(|missing| say(&format!("left out: {missing}")));
    let mut recording = Recording::start(seed, version_of(&options.program)?, folder)?;
    recording.run.left_out = left_out;
    // In the rooms that a server of the last release owns, every message moves its author's read mark.
    recording
        .run
        .unchecked
        .extend(options.released.as_ref().map(|_| Invariant::ReadsOnlyShown.name().to_owned()));
    let operations = recording.operations.clone();

    say("starting the database and the servers");
    let cluster = Arc::new(Cluster::start(options, operations.clone()).await?);
    let mut helpers = JoinSet::new();
    helpers.spawn(watch_health(cluster.health.clone()));
    helpers.spawn(usage::sample(Arc::clone(&cluster)));
    say("preparing the users");
    let access = Access::Relayed(cluster.balancer());
    let is_planned = |fault| schedule.faults().any(|planned| planned.fault == fault);
    let crowd = match is_planned(Fault::CrowdRestart) {
        true => Some(Arc::new(Crowd::create(&access, Random(seed).fork()).await?)),
        false => None,
    };
    let long_room = match is_planned(Fault::ClockAhead) {
        true => Some(LongRoom::create(&access, &mut Random(seed)).await?),
        false => None,
    };
    let (is_over, mut backend) = (watch::Sender::new(false), JoinSet::new());
    let mut eraser = None;
    if has_backend {
        backend.spawn(Shop::new(&access, &cluster.create_key("shop").await?)?.run(is_over.subscribe()));
        eraser = Some(Shop::new(&access, &cluster.create_key("eraser").await?)?);
        let key = cluster.create_key(assistant::BACKEND).await?;
        backend.spawn(assistant::run(access.clone(), key, Random(seed).fork(), is_over.subscribe()));
    }
    if finalise_after == Some(0) {
        cluster.finalise_update().await?;
    }
    let mut workload = recording.workload(&size, &access, &mut random).await?;
    let early = cluster.common.rooms.lock().expect("no holder panics").set(&recording.run.rooms);
    early.into_iter().for_each(|claim| operations.record(claim));

    let mut progress = Progress::new(recording.began);
    let mut number = 0;
    for (index, step) in schedule.0.iter().enumerate() {
        sleep(step.quiet).await;
        let injection = inject(&cluster, crowd.as_ref(), step, &mut number, &operations);
        match eraser.as_mut().filter(|_| step.faults.iter().any(|planned| planned.fault.is_crash())) {
            Some(eraser) => Box::pin(eraser.erase_during(injection)).await?,
            None => injection.await?,
        }
        progress.tell(&format!("step {} of {}", index + 1, schedule.0.len()), &workload, &step.faults);
        if finalise_after == Some(index + 1) {
            cluster.finalise_update().await?;
        }
    }
    recording.run.calm_from = operations.now();
    workload.calm();
    calm().await;
    is_over.send_replace(true);
    workload.settle().await?;
    while let Some(checked) = backend.join_next().await {
        say(&checked??);
    }
    if let Some(eraser) = eraser {
        say(&format!("just before crashes, {}", eraser.check().await?));
    }
    if let Some(long_room) = long_room {
        long_room.check().await?;
    }
    let source = cluster.source().await;
    source
        .write(&recording.run.rooms, &recording.folder.stored())
        .await
        .context("the stored logs can't be read")?;
    helpers.shutdown().await;
    recording.finish(workload)
}

/// Checks a history and writes its report.
///
/// # Errors
/// When the history is incomplete, or the report can't be written.
pub fn report(folder: &Folder) -> Result<Report> {
    let outcome = check(History::open(folder)?)?;
    let report = Report::new(folder, outcome)?;
    report.write(folder)?;
    Ok(report)
}

async fn inject(
    cluster: &Arc<Cluster>,
    crowd: Option<&Arc<Crowd>>,
    step: &Step,
    number: &mut usize,
    operations: &Recorder,
) -> Result<()> {
    let mut running = JoinSet::new();
    for planned in step.faults.iter().copied() {
        let (cluster, operations, number) = (Arc::clone(cluster), operations.clone(), {
            *number += 1;
            *number
        });
        let crowd = crowd.cloned();
        running.spawn(async move {
            let Planned { fault, victim, .. } = planned;
            let (on, address) = match fault.is_global() {
                true => ("all".to_owned(), None),
                false => (format!("node-{}", victim + 1), Some(cluster.health[victim].0.to_string())),
            };
            operations.record(Operation::FaultBegan { number, kind: fault.name(), on, address });
            let proof = planned.run(&cluster, crowd.as_deref()).await;
            let proof = proof.with_context(|| format!("{} failed", fault.name()))?;
            operations.record(Operation::FaultEnded { number, proof });
            anyhow::Ok(())
        });
    }
    while let Some(ended) = running.join_next().await {
        ended??;
    }
    Ok(())
}

/// What a program says of its version.
pub(crate) fn version_of(program: &std::path::Path) -> Result<String> {
    let output = Command::new(program)
        .arg("--version")
        .output()
        .with_context(|| format!("can't run {}", program.display()))?;
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// The faults that can happen in this environment, and why the others can't.
pub fn possible(wanted: &[Fault], options: &Options) -> (Vec<Fault>, Vec<String>) {
    let reason = |fault: Fault| {
        if fault.needs_namespaces() && options.network == Network::Loopback {
            Some("network namespaces are not allowed here")
        } else if fault.needs_database() && options.servers == 1 {
            Some("one server has no shared database")
        } else if matches!(fault, Fault::OneWay | Fault::Isolate | Fault::Deaf) && options.servers == 1 {
            Some("there is one server")
        } else if fault == Fault::DiskFull && options.servers > 1 {
            Some("only a single server has a disk of its own")
        } else if fault == Fault::Versions && options.released.is_none() {
            Some("--released names no program")
        } else if fault == Fault::DatabaseJoin && options.database_nodes == 1 {
            Some("--database-nodes is 1")
        } else if fault == Fault::DatabasePower && options.database_nodes > 1 {
            Some("only a single database node has a disk of its own")
        } else if fault == Fault::DatabasePower && options.network == Network::Loopback {
            Some("file systems can't be mounted here")
        } else if fault == Fault::DatabasePower && !options.power {
            Some("xfs_io, mkfs.ext4 or loop devices are missing")
        } else if matches!(fault, Fault::Clock | Fault::ClockAhead) && !options.clocks {
            Some("libfaketime is not installed")
        } else {
            None
        }
    };
    let (possible, missing): (Vec<_>, Vec<_>) =
        wanted.iter().copied().partition(|fault| reason(*fault).is_none());
    let missing =
        missing.into_iter().filter_map(|fault| Some(format!("{}: {}", fault.name(), reason(fault)?)));
    (possible, missing.collect())
}
