//! The commands that move history in and out.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use archive::{ArchiveInput, notes::Note, plan};
use bytes::Bytes;
use data_encoding::BASE64;
use operations::{
    Principal::Operator,
    accounts::claim_mails::ClaimMailOutcome,
    archives::{
        export::{EXPORT_QUEUE, ExportScope},
        import::{FileFetcher, ImportOptions, ImportProgress, ImportReport},
    },
};
use serde_json::{Value, json};
use tokio::{
    fs::{self, File},
    io::AsyncWriteExt,
    sync::{mpsc, watch},
    time::sleep,
};

use super::{
    fetcher::Fetcher,
    request::{ExportArguments, ImportArguments, OutputLine},
    service::{AdminService, OutputSender, send_item},
    spool,
};
use crate::console::is_pipe;

/// The time between two lines about the progress.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// Bytes of a plan in one line of the output.
const PLAN_CHUNK_BYTES: usize = 48 * 1024;

impl AdminService {
    pub(super) async fn import_archive(
        &self,
        arguments: ImportArguments,
        output: &OutputSender,
    ) -> Result<()> {
        let ImportArguments { path, input, dry_run, fetch_files, map, private, source, undo, yes, .. } =
            arguments;
        let scratch = spool::scratch_folder(&self.node.config);
        let input = match input {
            Some(file) => ArchiveInput::Unnamed(file.try_clone()?),
            None => {
                fs::metadata(&path).await.with_context(|| {
                    format!(
                        "the server can't find {}. To pass the archive through standard input, name it `-`",
                        path.display()
                    )
                })?;
                ArchiveInput::Path(path)
            }
        };
        let fetcher = fetch_files.then(|| Fetcher::new(&self.node.config)).transpose()?;
        let options = ImportOptions {
            input,
            scratch,
            is_dry_run: dry_run || undo && !yes,
            source,
            mapping: map,
            is_private: private,
            fetcher: fetcher.map(|fetcher| Box::new(fetcher) as Box<dyn FileFetcher>),
            plan: arguments.plan.map(|_| plan::read(&arguments.plan_content)).transpose()?,
            allows_more_readers: arguments.allow_more_readers,
            writes_plan: arguments.write_plan.is_some(),
            opened: arguments.open,
            included: arguments.include,
        };
        let (sender, progress) = watch::channel(ImportProgress::default());
        let describe = || match *progress.borrow() {
            ImportProgress { read, total: None, .. } => format!("checking the archive: {read} records"),
            ImportProgress { accounts_left: left @ 1.., .. } => format!("adding accounts: {left} are left"),
            ImportProgress { done, total: Some(total), .. } => format!("{done} of {total} messages"),
        };
        if undo {
            let (notes, totals) = self
                .watched(self.operations.archives.undo_import(options, sender), describe, output)
                .await??;
            send_report(notes, json!(totals), output).await?;
            ensure!(yes || dry_run, "nothing was changed: to do this permanently, confirm with --yes");
            return Ok(());
        }
        let ImportReport { notes, totals, plan } = self
            .watched(self.operations.archives.import(options, &self.files, sender), describe, output)
            .await??;
        for chunk in plan.iter().flat_map(|plan| plan.chunks(PLAN_CHUNK_BYTES)) {
            output.send(OutputLine::Bytes(BASE64.encode(chunk))).await?;
        }
        send_report(notes, json!(totals), output).await
    }

    pub(super) async fn mail_links(&self, names: &[String], output: &OutputSender) -> Result<()> {
        let mut users = Vec::new();
        for name in names {
            users.push(self.find(name).await?.user);
        }
        let mails = self
            .accounts
            .mail_claim_links(Operator, Some(&users[..]).filter(|users| !users.is_empty()))
            .await?;
        if mails.is_empty() {
            let text = "everybody has a link from a mail, or has claimed their account: name a user to send them a new one";
            output.send(OutputLine::Progress(text.to_owned())).await?;
        }
        let failed = mails.iter().filter(|(_, outcome)| *outcome != ClaimMailOutcome::Mailed).count();
        for (account, outcome) in mails {
            send_item(output, json!({ "user": account.user, "name": account.name, "email": account.email, "outcome": outcome })).await?;
        }
        ensure!(failed == 0, "not every user has got a mail: `outcome` says why");
        Ok(())
    }

    pub(super) async fn claim_links(&self, users: &[String], output: &OutputSender) -> Result<()> {
        let waiting =
            if users.is_empty() { self.accounts.waiting_accounts(Operator).await? } else { Vec::new() };
        let mut accounts = Vec::from_iter(
            waiting.into_iter().filter(|one| one.link_expires_at.is_none()).map(|one| one.account),
        );
        for user in users {
            accounts.push(self.find(user).await?);
        }
        if accounts.is_empty() {
            output
                .send(OutputLine::Progress(
                    "no unclaimed account lacks a link: name a user to replace theirs".to_owned(),
                ))
                .await?;
        }
        for account in accounts {
            let (url, expires_at) = self.accounts.create_claim_link(&account).await?;
            let line = json!({
                "user": account.user, "name": account.name, "display_name": account.display_name, "email": account.email,
                "url": url, "expires_at": expires_at,
            });
            send_item(output, line).await?;
        }
        Ok(())
    }

    pub(super) async fn export_archive(
        &self,
        arguments: ExportArguments,
        output: &OutputSender,
    ) -> Result<()> {
        let scope = match &arguments {
            ExportArguments { room: Some(room), .. } => ExportScope::Room(*room),
            ExportArguments { backend: Some(name), .. } => self.archives.backend_scope(name).await?,
            ExportArguments { user: Some(user), .. } => ExportScope::User(self.find(user).await?.user),
            ExportArguments { .. } => ExportScope::Server,
        };
        let (path, (sender, chunks), (counter, bytes)) =
            (arguments.file, mpsc::channel(EXPORT_QUEUE), watch::channel(0));
        let file = if is_pipe(&path) {
            None
        } else {
            let file = File::options().write(true).create_new(true).mode(0o600).open(&path).await;
            Some(file.with_context(|| format!("the server can't create {}", path.display()))?)
        };
        let work = async {
            let (report, saved) = tokio::join!(
                self.operations.archives.export(scope, &self.files, sender),
                save(chunks, file, output, counter)
            );
            saved.with_context(|| format!("can't write {}", path.display()))?;
            anyhow::Ok(report?)
        };
        match self.watched(work, || format!("{} MiB written", *bytes.borrow() >> 20), output).await.flatten()
        {
            Ok((notes, totals)) => send_report(notes, json!(totals), output).await,
            Err(error) if is_pipe(&path) => Err(error),
            Err(error) => {
                let _ = fs::remove_file(&path).await; // an incomplete archive can't be imported
                Err(error)
            }
        }
    }

    /// Reports the progress of `work`, and interrupts it if the client or the server stops.
    pub(super) async fn watched<T>(
        &self,
        work: impl Future<Output = T>,
        describe: impl Fn() -> String,
        output: &OutputSender,
    ) -> Result<T> {
        let mut work = Box::pin(work);
        loop {
            tokio::select! {
                result = &mut work => return Ok(result),
                () = sleep(PROGRESS_INTERVAL) => drop(output.try_send(OutputLine::Progress(describe()))),
                () = output.closed() => bail!("the client has disconnected"),
                () = self.node.leaving.cancelled() => bail!("the server is stopping: run the command again"),
            }
        }
    }
}

/// Without a file, the bytes go to the client.
async fn save(
    mut chunks: mpsc::Receiver<Bytes>,
    mut file: Option<File>,
    output: &OutputSender,
    counter: watch::Sender<usize>,
) -> Result<()> {
    while let Some(chunk) = chunks.recv().await {
        match &mut file {
            Some(file) => file.write_all(&chunk).await?,
            None => output.send(OutputLine::Bytes(BASE64.encode(&chunk))).await?,
        }
        counter.send_modify(|bytes| *bytes += chunk.len());
    }
    if let Some(file) = &mut file {
        file.flush().await?;
        file.sync_all().await?;
    }
    Ok(())
}

async fn send_report(notes: Vec<Note>, totals: Value, output: &OutputSender) -> Result<()> {
    for note in notes {
        send_item(output, json!(note)).await?;
    }
    send_item(output, totals).await
}
