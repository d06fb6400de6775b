//! After a restore, a move or an import, nobody can do or read what they could not before, and nobody has lost a right or a protection,
//! unless the command's report names it.
//!
//! The test runs operations that are drawn at random, and tries every right of everybody before and after each such command.
//!
//! * [`operations`]: all that change rights. **A new route or admin command** needs a line in `rights/operations.txt`;
//! * [`world`]: what they have created; [`observations`]: tries the rights; [`reports`]: looks for the changes in a report;
//! * [`imports`]: the same for an export and its import.

mod imports;
mod observations;
mod operations;
mod reports;
mod world;

use std::{collections::BTreeMap, ops::Range, time::Instant};

use serde_json::{Value, json};

use self::{
    observations::Observation,
    operations::Table,
    world::{ADMINISTRATOR, Item, World},
};
use crate::{
    accounts::{Login, SHOP},
    installation::Installation,
    storage::{Engine, Storage},
    support::{PASSWORD, Server, programs::create_key, sign_in::add_totp},
};

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Runs this share of the operations, in percent.
    Draw(usize),
    BackUp,
    /// With the replaced database. Once accounts have been excepted, the test no longer knows their passwords and names.
    Restore {
        has_exceptions: bool,
    },
    /// Copies the database, runs this share of the operations, and moves.
    RehearseAndMove(usize, Engine),
    ExportAndImport,
}

const RESTORE: Step = Step::Restore { has_exceptions: false };
const RESTORE_WITH_EXCEPTIONS: Step = Step::Restore { has_exceptions: true };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reports_name_every_change_on_sqlite() {
    use Step::{BackUp, Draw, ExportAndImport};
    let plan =
        [Draw(50), BackUp, Draw(100), RESTORE, ExportAndImport, BackUp, Draw(50), RESTORE_WITH_EXCEPTIONS];
    Box::pin(run(1, Engine::Sqlite, &plan)).await.0.site.violations.assert_none();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reports_name_every_change_on_cql() {
    use Step::{BackUp, Draw, RehearseAndMove};
    let plan = [BackUp, Draw(40), RESTORE, RehearseAndMove(10, Engine::Sqlite)];
    Box::pin(run(2, Engine::Cql, &plan)).await.0.site.violations.assert_none();
}

/// For the long test, which also shows that the server accepts each operation of the table.
pub(crate) async fn run_all_steps(seeds: Range<u64>) {
    use Step::{BackUp, Draw, ExportAndImport, RehearseAndMove};
    let mut never_accepted = None::<Vec<String>>;
    for seed in seeds.clone() {
        let [first, second] =
            [seed, seed + 1].map(|n| if n.is_multiple_of(2) { Engine::Sqlite } else { Engine::Cql });
        let plan = [
            [Draw(100), BackUp, Draw(100), RESTORE, ExportAndImport],
            [RehearseAndMove(30, second), Draw(50), BackUp, Draw(100), RESTORE_WITH_EXCEPTIONS],
        ];
        let (world, table) = Box::pin(run(seed, first, plan.as_flattened())).await;
        world.site.violations.assert_none();
        let refused = table.never_accepted();
        refused.iter().for_each(|line| world.site.violations.log(line));
        never_accepted.get_or_insert_with(|| refused.clone()).retain(|line| refused.contains(line));
    }
    // With one seed, some operations may find no item that they fit.
    assert!(seeds.count() == 1 || never_accepted.as_ref().is_none_or(Vec::is_empty), "{never_accepted:#?}");
}

async fn run(seed: u64, engine: Engine, plan: &[Step]) -> (World, Table) {
    let (began, mut table) = (Instant::now(), Table::read());
    let mut world = Box::pin(World::start(seed, engine, keyspaces_needed(engine, plan))).await;
    world.site.violations.begin_step(format!("rights with seed {seed}, setup on {engine:?}"));
    world.site.violations.extend(table.unclassified(&world).await);
    table.set_up(&mut world).await;
    let (mut lost_from, mut last_observation) = (usize::MAX, None);
    for &step in plan {
        world.site.violations.begin_step(format!("seed {seed} at {} s: {step:?}", began.elapsed().as_secs()));
        match (step, last_observation.take()) {
            (Step::Draw(percent), _) => table.draw(&mut world, percent).await,
            (Step::BackUp, _) => {
                world.site.back_up().await;
                lost_from = world.items.len();
            }
            (Step::Restore { has_exceptions }, _) => {
                last_observation = Some(Box::pin(world.restore(lost_from, has_exceptions)).await)
            }
            (Step::RehearseAndMove(percent, engine), _) => {
                let rehearsed = world.rehearse_move(engine).await;
                table.draw(&mut world, percent).await;
                Box::pin(world.move_store(rehearsed, engine)).await;
            }
            (Step::ExportAndImport, before) => {
                Box::pin(world.export_and_import(&before.expect("a restore comes first"))).await
            }
        }
    }
    world.site.stop().await;
    world.site.storage.discard().await;
    (world, table)
}

fn keyspaces_needed(mut engine: Engine, plan: &[Step]) -> usize {
    let mut count = usize::from(engine == Engine::Cql);
    for step in plan {
        let storages = match *step {
            Step::Restore { .. } => 1,
            Step::RehearseAndMove(_, to) => {
                engine = to;
                2
            }
            Step::Draw(_) | Step::BackUp | Step::ExportAndImport => 0,
        };
        count += if engine == Engine::Cql { storages } else { 0 };
    }
    count
}

impl World {
    async fn start(seed: u64, engine: Engine, keyspaces: usize) -> Self {
        let mut site = Installation::start(seed, engine, keyspaces, &[]).await;
        site.register(ADMINISTRATOR, json!({})).await;
        // So that the settings can require one.
        add_totp(&site.sessions[ADMINISTRATOR]).await;
        site.admin(&format!("appoint {ADMINISTRATOR}"));
        site.api_key = create_key(&site.server);
        site.sessions.insert(SHOP.to_owned(), site.server.rest().with_token(&site.api_key));
        site.admit("sue", Login::Provider).await;
        let (id, kinds) = (site.id("sue"), ["linked_user", "user", "other"].map(str::to_owned).into());
        let (name, secrets) = ("sue".to_owned(), vec![String::new()]);
        let linked = Item { kinds, user: id.clone(), id, name, secrets, ..Item::default() };
        let mut world = Self { site, items: vec![linked], sessions: BTreeMap::new() };
        world.sign_in_administrator().await;
        world
    }

    /// Returns the rights afterwards.
    async fn restore(&mut self, lost_from: usize, has_exceptions: bool) -> Observation {
        let (before, mut except) = (self.observe(lost_from).await, Vec::new());
        for kind in ["user", "room"].into_iter().filter(|_| has_exceptions) {
            let old = Vec::from_iter(self.of_kind(kind).into_iter().filter(|index| *index < lost_from));
            except.push(self.items[*self.site.random.pick(&old)].id.clone());
        }
        self.site.stop().await;
        let report = self.run_restore(&except).await;
        self.site.run();
        self.sign_in_administrator().await;
        let after = self.observe(lost_from).await;
        report.iter().for_each(|line| self.site.violations.log(&line.to_string()));
        self.site.violations.extend(self.unreported(&before, &after, &report));
        self.site.violations.extend(self.not_repeated(&report, lost_from, &except));
        self.items.truncate(lost_from);
        self.sessions.retain(|person, _| *person < lost_from);
        after
    }

    /// Returns the differences that the command reports. SQLite is restored in place if there are exceptions.
    async fn run_restore(&mut self, except: &[String]) -> Vec<Value> {
        let (backup, is_sqlite) =
            (self.site.backup.take().unwrap(), self.site.storage.engine() == Engine::Sqlite);
        let (mut command, replaced) = if is_sqlite && !except.is_empty() {
            (format!("restore {} --in-place", backup.name), None)
        } else {
            let (command, source, replaced) = self.site.begin_restore(&backup).await;
            (format!("{command} --replaced {source}"), Some(replaced))
        };
        command.extend(except.iter().map(|id| format!(" --except {id}")));
        let forecast = is_sqlite.then(|| self.differences(&format!("{command} --dry-run")));
        let report = self.differences(&command);
        if forecast.is_some_and(|forecast| forecast != report) {
            self.site.violations.add("a dry run reports other differences than the restore".to_owned());
        }
        if let Some(replaced) = replaced {
            replaced.discard().await;
        }
        report
    }

    fn differences(&self, command: &str) -> Vec<Value> {
        let output = self.site.admin_command(command).envs(self.site.storage.variables()).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        // The room's last owner can't be removed if only guests remain.
        let is_expected = |line: &str| line.contains("the last owner has to make another member owner");
        let refusals = errors.split_once("repeat these changes yourself:").map(|(_, list)| list.trim());
        let has_failed =
            !output.status.success() && refusals.is_none_or(|list| !list.lines().all(is_expected));
        assert!(refusals.is_some() || !has_failed, "{command}: {errors}");
        self.site
            .violations
            .extend(Vec::from_iter(has_failed.then(|| format!("`{command}` fails: {errors}"))));
        let lines = String::from_utf8(output.stdout).unwrap();
        let lines = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        lines.filter(|line| line["difference"].is_string()).collect()
    }

    async fn rehearse_move(&mut self, engine: Engine) -> Storage {
        self.site.stop().await;
        let target = Storage::create(&self.site.server, &self.site.keyspaces, engine).await;
        self.site.copy_store(&target.config(), Vec::new()).unwrap();
        self.site.run();
        target
    }

    /// `copy-store` may refuse a target that is not empty. It reports no differences, so there must be none.
    async fn move_store(&mut self, rehearsed: Storage, engine: Engine) {
        let before = self.observe(usize::MAX).await;
        self.site.stop().await;
        self.check_move_into_another_installation().await;
        let target = if self.site.copy_store(&rehearsed.config(), Vec::new()).is_ok() {
            rehearsed
        } else {
            rehearsed.discard().await;
            let empty = Storage::create(&self.site.server, &self.site.keyspaces, engine).await;
            self.site.copy_store(&empty.config(), Vec::new()).unwrap();
            empty
        };
        std::mem::replace(&mut self.site.storage, target).discard().await;
        self.site.run();
        let after = self.observe(usize::MAX).await;
        self.site.violations.extend(self.unreported(&before, &after, &[]));
    }

    async fn check_move_into_another_installation(&self) {
        let mut other = Server::start(&[]);
        other.user("stranger").await;
        other.kill();
        self.site.server.write_file("other.toml", &format!("store.folder = {}", json!(other.data())));
        let has_copied = self.site.copy_store("other.toml", Vec::new()).is_ok();
        other.run();
        let has_merged = other.admin(&["list-users"], "").len() > 1;
        if has_copied || has_merged || other.rest().sign_in("stranger", PASSWORD).await.is_err() {
            self.site
                .violations
                .add("copy-store has changed the database of another installation".to_owned());
        }
    }
}
