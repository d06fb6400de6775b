//! `rookery admin`: sends a command to the running server, or carries it out on the database of a stopped one.

use std::{
    io::{BufRead, IsTerminal, stdin},
    path::Path,
};

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::{Method, Request as HttpRequest, client::conn::http1};
use hyper_util::rt::TokioIo;
use tokio::sync::mpsc;

use super::{
    backup, copying, flame_graph, offline,
    request::{AdminRequest, Drawing, NewPassword, OutputLine},
    restoring,
    service::{AdminService, OUTPUT_QUEUE},
};
use crate::{config::Config, console::print, stores};

/// Runs one command and prints its output as JSON lines.
pub(crate) async fn run(config: &Config, mut request: AdminRequest, offline: bool) -> Result<()> {
    if let Some(password) = request.password() {
        *password = NewPassword(ask_password()?);
    }
    if let Some(path) = request.path() {
        // The server has another working directory.
        *path = std::path::absolute(&*path)?;
    }
    match &request {
        AdminRequest::CopyStore { to } => return copying::run(config, to).await,
        AdminRequest::Backup { file, files } => return backup::back_up(config, file, files.as_deref()).await,
        AdminRequest::Restore { file, files, replaced } => {
            return backup::restore(config, file, files.as_deref(), replaced).await;
        }
        AdminRequest::ExpireSessions { replaced } if offline => {
            return restoring::expire_sessions(config, replaced).await;
        }
        AdminRequest::Profile { drawing: Drawing { from: Some(file), .. }, .. } => {
            let text = std::fs::read(file).with_context(|| format!("can't read {}", file.display()))?;
            let item = serde_json::from_slice(&text)
                .with_context(|| format!("{} has no samples", file.display()))?;
            return Printer::new(&request).line(OutputLine::Item(item));
        }
        _ => {}
    }
    if offline {
        if !request.may_create_database() {
            stores::ensure_database(config)?;
        }
        return offline::run(config, request.changes_index(), async |service| service.print(request).await)
            .await;
    }
    let socket =
        config.admin_socket().context("admin.socket is \"off\": stop the server and use --offline")?;
    let advice = match stores::ensure_database(config) {
        Ok(()) => ": start it, or use --offline".to_owned(),
        Err(missing) => format!(", and {missing}"),
    };
    ask(&socket, &advice, &request).await
}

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
    let mut line = String::new();
    stdin().lock().read_line(&mut line)?;
    Ok(line.trim_start_matches('\u{feff}').trim_end_matches(['\n', '\r']).to_owned())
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
async fn ask(socket: &Path, advice: &str, request: &AdminRequest) -> Result<()> {
    let stream = super::socket::connect(socket, advice).await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    let body: Bytes = serde_json::to_vec(request)?.into();
    let mut printer = Printer::new(request);
    let lost = if matches!(request, AdminRequest::Import { .. }) {
        "the connection to the server was lost: run the same command again to continue the import"
    } else {
        "the connection to the server was lost: the output is incomplete"
    };
    let request = HttpRequest::builder()
        .method(Method::POST)
        .uri("/admin")
        .header("host", "rookery")
        .body(Full::new(body))?;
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

/// Prints output lines, and detects incomplete output.
struct Printer {
    done: bool,
    drawing: Option<Drawing>,
}

impl Printer {
    fn new(request: &AdminRequest) -> Self {
        Self { done: false, drawing: request.drawing().cloned() }
    }

    fn line(&mut self, line: OutputLine) -> Result<()> {
        match line {
            OutputLine::Item(mut item) => {
                if let Some(drawing) = &self.drawing {
                    flame_graph::save(&mut item, drawing)?;
                }
                print(&item)
            }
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
        Ok(())
    }
}
