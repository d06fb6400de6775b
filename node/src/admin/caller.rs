//! `rookery admin`: sends a command to the running server, or carries it out on the database of a stopped one.

use std::{
    fs::File,
    io::{IsTerminal, Write, stdin},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, anyhow, bail};
use bytes::Bytes;
use data_encoding::BASE64;
use futures_util::{
    StreamExt, TryStreamExt,
    stream::{self, BoxStream},
};
use http_body_util::{BodyExt, Full, StreamBody, combinators::UnsyncBoxBody};
use hyper::{Request as HttpRequest, body::Frame, client::conn::http1};
use hyper_util::rt::TokioIo;
use tokio::sync::mpsc;

use super::{
    backup, copying, discard_keys, flame_graph,
    offline::{self, Access},
    request::{AdminRequest, Drawing, ImportArguments, NewPassword, OutputLine},
    restore, restoring,
    server::ARGUMENTS_HEADER,
    service::{AdminService, OUTPUT_QUEUE},
    spool,
};
use crate::{
    config::Config,
    console::{self, is_pipe, print},
    stores,
};

/// What a command passes on from standard input.
type Input = BoxStream<'static, std::io::Result<Bytes>>;

/// Runs one command and prints its output as JSON lines.
pub(crate) async fn run(config: &Config, mut request: AdminRequest, offline: bool) -> Result<()> {
    if let Some(password) = request.password() {
        *password = NewPassword(ask_password()?);
    }
    if let Some(path) = request.path() {
        // The server has another working directory.
        *path = std::path::absolute(&*path)?;
    }
    if request.takes_output() {
        console::take_output()?;
    }
    match &request {
        AdminRequest::CopyStore { to, once } => return copying::run(config, to, *once).await,
        AdminRequest::Backup(arguments) => return backup::back_up(config, arguments).await,
        AdminRequest::ListBackups { from } => return backup::list(config, from.as_deref()).await,
        AdminRequest::Restore(arguments) => return restore::run(config, arguments).await,
        AdminRequest::DiscardKeys { keys, yes } if offline => {
            return discard_keys::run(config, keys, *yes).await;
        }
        AdminRequest::Import(ImportArguments { write_plan: Some(file), .. })
            if !is_pipe(file) && file.exists() =>
        {
            bail!("{} exists already, and may be a plan that you have edited", file.display());
        }
        AdminRequest::ExpireSessions { replaced } if offline => {
            return restoring::expire_sessions(config, replaced).await;
        }
        AdminRequest::Profile { drawing: Drawing { from: Some(file), .. }, .. } => {
            let file = if is_pipe(file) { Path::new("/dev/stdin") } else { file };
            let bytes = std::fs::read(file).with_context(|| format!("can't read {}", file.display()))?;
            let text =
                operator_files::decode(&bytes).map_err(|error| anyhow!("{} {error}", file.display()))?;
            let item =
                serde_json::from_str(&text).with_context(|| format!("{} has no samples", file.display()))?;
            return Printer::new(&request).line(OutputLine::Item(item));
        }
        _ => {}
    }
    let input = match &mut request {
        AdminRequest::Import(arguments) => spool::read_input(arguments).await?,
        _ => stream::empty().boxed(),
    };
    if offline {
        return run_offline(config, request, input).await;
    }
    let socket =
        config.admin_socket().context("admin.socket is \"off\": stop the server and use --offline")?;
    let advice = match stores::ensure_database(config) {
        Ok(()) => ": start it, or use --offline".to_owned(),
        Err(missing) => format!(", and {missing}"),
    };
    ask(&socket, &advice, &request, input).await
}

async fn run_offline(config: &Config, mut request: AdminRequest, piped: Input) -> Result<()> {
    if !request.may_create_database() {
        stores::ensure_database(config)?;
    }
    let access = if request.only_reads() {
        Access::Read
    } else {
        Access::Change { needs_index: request.changes_index() }
    };
    offline::run(config, access, async |service| {
        if let AdminRequest::Import(ImportArguments { path, input, .. }) = &mut request
            && is_pipe(path)
        {
            *input = Some(spool::keep(&spool::scratch_folder(config), piped).await?);
        }
        service.print(request).await
    })
    .await
}

/// Far more than a password may have.
const LINE_BYTES: u64 = 64 * 1024;

/// Reads a password from the terminal without echo, or the first line of standard input.
fn ask_password() -> Result<String> {
    if stdin().is_terminal() {
        let password = rpassword::prompt_password("Password: ")?;
        let again = rpassword::prompt_password("Repeat password: ")?;
        if password != again {
            bail!("the passwords differ");
        }
        return Ok(password);
    }
    Ok(operator_files::read_line(LINE_BYTES)?.trim_end_matches(['\n', '\r']).to_owned())
}

impl AdminService {
    async fn print(&self, request: AdminRequest) -> Result<()> {
        let (sender, mut receiver) = mpsc::channel(OUTPUT_QUEUE);
        let mut printer = Printer::new(&request);
        // The receiver is dropped at the end: otherwise `serve` would wait for room in the queue forever.
        let print = async move {
            while let Some(line) = receiver.recv().await {
                printer.line(line)?;
            }
            printer.end()
        };
        let ((), printed) = tokio::join!(self.serve(request, sender), print);
        printed
    }
}

/// Fails unless the running server is ready.
pub(crate) async fn check_health(config: &Config) -> Result<()> {
    let socket = config.admin_socket().context("admin.socket is \"off\"")?;
    let stream = super::socket::connect(&socket, "").await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let request =
        HttpRequest::get("/healthz/ready").header("host", "rookery").body(Full::<Bytes>::default())?;
    let (response, _) = tokio::join!(sender.send_request(request), connection);
    if !response?.status().is_success() {
        bail!("the server is not ready");
    }
    Ok(())
}

/// `advice` is added to the error if no server is running.
async fn ask(socket: &Path, advice: &str, request: &AdminRequest, input: Input) -> Result<()> {
    let stream = super::socket::connect(socket, advice).await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let mut printer = Printer::new(request);
    let lost = if matches!(request, AdminRequest::Import { .. }) {
        "the connection to the server was lost: run the same command again to continue"
    } else {
        "the connection to the server was lost: the output is incomplete"
    };
    let request = http_request(request, input)?;
    let exchange = async move {
        let mut response = sender.send_request(request).await.context(lost)?;
        let accepted = response.status().is_success();
        let mut text = Vec::new();
        while let Some(frame) = response.frame().await {
            let Ok(data) = frame.context(lost)?.into_data() else { continue };
            text.extend_from_slice(&data);
            while let Some(end) = text.iter().position(|byte| accepted && *byte == b'\n') {
                let line: Vec<u8> = text.drain(..=end).collect();
                printer.line(serde_json::from_slice(&line)?)?;
            }
        }
        if !accepted {
            bail!("{}", String::from_utf8_lossy(&text).trim_end());
        }
        printer.end()
    };
    let (exchanged, _) = tokio::join!(exchange, connection);
    exchanged
}

fn http_request(
    request: &AdminRequest,
    input: Input,
) -> Result<HttpRequest<UnsyncBoxBody<Bytes, std::io::Error>>> {
    let post = |path| HttpRequest::post(path).header("host", "rookery");
    Ok(match request {
        AdminRequest::Import(arguments) if is_pipe(&arguments.path) || arguments.plan.is_some() => {
            let body = stream::iter([Ok(arguments.plan_content.clone())]).chain(input);
            post("/admin/import")
                .header(ARGUMENTS_HEADER, BASE64.encode(&serde_json::to_vec(arguments)?))
                .body(StreamBody::new(body.map_ok(Frame::data)).boxed_unsync())?
        }
        _ => post("/admin")
            .body(Full::from(serde_json::to_vec(request)?).map_err(|never| match never {}).boxed_unsync())?,
    })
}

/// Prints output lines, and detects incomplete output.
struct Printer {
    done: bool,
    drawing: Option<Drawing>,
    /// The file that gets the bytes of the output when that is complete, and those bytes.
    file: Option<(PathBuf, Vec<u8>)>,
}

impl Printer {
    fn new(request: &AdminRequest) -> Self {
        let file = match request {
            AdminRequest::Import(arguments) => arguments.write_plan.clone().filter(|file| !is_pipe(file)),
            _ => None,
        };
        Self { done: false, drawing: request.drawing().cloned(), file: file.map(|file| (file, Vec::new())) }
    }

    fn line(&mut self, line: OutputLine) -> Result<()> {
        match line {
            OutputLine::Item(mut item) => {
                if let Some(drawing) = &self.drawing {
                    flame_graph::save(&mut item, drawing)?;
                }
                print(&item)
            }
            OutputLine::Bytes(text) if let Some((_, bytes)) = &mut self.file => {
                bytes.extend(BASE64.decode(text.as_bytes())?);
                Ok(())
            }
            OutputLine::Bytes(text) => console::write_bytes(&BASE64.decode(text.as_bytes())?),
            OutputLine::Progress(text) => {
                telemetry::output::stderr().print(&text);
                Ok(())
            }
            OutputLine::Done(done) => {
                self.done = done;
                Ok(())
            }
            OutputLine::Error(error) => bail!("{error}"),
        }
    }

    fn end(self) -> Result<()> {
        if !self.done {
            bail!("the connection closed early: the output is incomplete");
        }
        let Some((path, bytes)) = self.file else { return Ok(()) };
        let file = File::options().write(true).create_new(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(&bytes))
            .with_context(|| format!("can't write {}", path.display()))
    }
}
