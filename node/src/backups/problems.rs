//! What an operator has to look at after a server has started with an earlier state of its database. It is stored, so that a restart
//! does not hide it.

use std::collections::BTreeSet;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use store::{
    Store, StoreError,
    rules::recovery::notes::{self, Note},
};

/// The names are stored, and are the codes of the corresponding [`Problem`](operations::administration::problems::Problem)s in Health.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub(crate) enum RecoveryProblem {
    LaterBackup,
    RestoredAtStart,
    FilesNotRestored,
}

pub(crate) type RecoveryProblems = BTreeSet<RecoveryProblem>;

#[derive(Debug, Serialize, Deserialize)]
struct StoredProblems {
    problems: RecoveryProblems,
    /// `expire-sessions` and every restore change it, and both resolve [`RecoveryProblem::LaterBackup`].
    incarnation_offset: u64,
}

impl Note for StoredProblems {
    const NAME: &'static str = "recovery_problems";
}

pub(crate) async fn read(store: &dyn Store) -> Result<RecoveryProblems, StoreError> {
    let Some(StoredProblems { mut problems, incarnation_offset }) = notes::read(store).await? else {
        return Ok(RecoveryProblems::new());
    };
    if incarnation_offset != store.incarnation_offset() {
        problems.remove(&RecoveryProblem::LaterBackup);
    }
    Ok(problems)
}

pub(crate) async fn write(store: &dyn Store, problems: RecoveryProblems) -> Result<(), StoreError> {
    let incarnation_offset = store.incarnation_offset();
    notes::write(store, Some(&StoredProblems { problems, incarnation_offset })).await
}
