//! `rookery admin copy-store`: copies one database to another while no server uses either.

use std::path::Path;

use actors::Clock;
use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use protocol::RoomId;
use serde_json::json;
use store::rules::recovery::copy::{CopyReport, Progress, copy};

use super::files;
use crate::{
    config::Config,
    console::print,
    environment::SteadyClock,
    file_storage,
    stores::{self, OpenStore, describe},
};

/// Prints each room when it is copied, and at last the totals.
pub(super) async fn run(from: &Config, to_file: &Path) -> Result<()> {
    stores::ensure_database(from)?;
    let target = Config::load(Some(to_file)).with_context(|| format!("{}", to_file.display()))?;
    let storages = (file_storage::open(from).await?, file_storage::open(&target).await?);
    let mut printer = RoomPrinter(Ok(()));
    let copied = copy_database(from, &target, &mut printer)
        .await
        .map_err(|error| target.redaction.error(error))
        .with_context(|| {
            format!(
                "can't copy {} to {} (variables that begin with ROOKERY__ override both configuration files)",
                describe(from),
                describe(&target)
            )
        })?;
    printer.0?;
    let contents = match &storages {
        (Some(from), Some(to)) => files::copy_contents(from, to).await?,
        (Some(_), None) if copied.files > 0 => {
            bail!("everything but people's files was copied: set files.store in {}", to_file.display())
        }
        (Some(_) | None, _) => 0,
    };
    let CopyReport { accounts, sign_ins, rooms, entries, members, files, acts, checksum } = copied;
    print(&json!({
        "accounts": accounts,
        "sign_ins": sign_ins,
        "rooms": rooms,
        "entries": entries,
        "members": members,
        "files": files,
        "contents": contents,
        "acts": acts,
        "checksum": format!("{checksum:08x}"),
        "same": true,
    }))
}

async fn copy_database(source: &Config, target: &Config, printer: &mut RoomPrinter) -> Result<CopyReport> {
    let from = OpenStore::open(source).await.context("can't open the source database")?;
    let to = OpenStore::open(target).await.context("can't open the target database")?;
    from.ensure_unused(source).await?;
    to.ensure_unused(target).await?;
    Ok(copy(&*from.store(), &*to.store(), SteadyClock::start().now(), printer).await?)
}

/// Prints finished rooms. Copying continues when printing fails; the error is reported at the end.
struct RoomPrinter(Result<()>);

#[async_trait]
impl Progress for RoomPrinter {
    async fn room(&mut self, room: RoomId, entries: u64) {
        if self.0.is_ok() {
            self.0 = print(&json!({ "room": room, "entries": entries }));
        }
    }
}
