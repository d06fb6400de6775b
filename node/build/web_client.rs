//! Lists the files of the built web client for `src/web_client.rs`, or one page in their place.
//!
//! `make web` builds it before. `cargo install --git` can't do that, so there it is built here, with its encryption library.
//! Whatever the server will lack is named in a warning.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

use crate::from_cargo;

const PLACEHOLDER: &str = "build/placeholder.html";
/// The folder in which Cargo keeps the repositories that it installs from.
const CHECKOUTS: &str = "checkouts";
/// The last lines of a failed command that a warning shows.
const SHOWN_LINES: usize = 8;

pub(crate) fn list_files() -> io::Result<()> {
    let [here, out] = ["CARGO_MANIFEST_DIR", "OUT_DIR"].map(|name| PathBuf::from(from_cargo(name)));
    let mut dist = here.join("../client-web/dist");
    // Cargo runs this again at each build while the folder is missing; an empty one is harmless.
    if here.join("../client-web").is_dir() {
        let _ = fs::create_dir_all(&dist);
    }
    println!("cargo:rerun-if-changed={}", dist.display());
    println!("cargo:rerun-if-changed={PLACEHOLDER}");

    let is_installed = here.components().any(|part| part.as_os_str() == CHECKOUTS);
    if is_installed {
        match build_web_client(&here.join(".."), &out) {
            Ok(built) => dist = built,
            Err(error) => println!("cargo:warning={error}"),
        }
    }
    let mut files = Vec::new();
    if dist.join("index.html").is_file() {
        walk(&dist, &dist, &mut files);
        if !files.iter().any(|(path, _)| path.ends_with(".wasm")) {
            let remedy =
                if is_installed { "Run `rustup target add wasm32-wasip1`" } else { "Run `make web`" };
            println!("cargo:warning=the web client will have no encrypted rooms. {remedy}, and build again");
        }
    } else {
        let remedy = if is_installed { "Install Node.js and npm" } else { "Run `make web`" };
        println!("cargo:warning=the server will have no web client. {remedy}, and build again");
        files.push(("/index.html".to_owned(), here.join(PLACEHOLDER)));
    }
    files.sort();
    let list: String = files.iter().map(|(path, file)| line(path, file)).collect();
    fs::write(out.join("web_assets.rs"), format!("&[\n{list}]\n"))
}

/// Builds it in another folder, because Cargo's checkout must not change. Gives the folder with the result.
fn build_web_client(repository: &Path, out: &Path) -> io::Result<PathBuf> {
    let folder = out.join("client-web");
    copy(&repository.join("client-web"), &folder)?;
    run(Command::new("npm").args(["ci", "--no-audit", "--no-fund"]).current_dir(&folder))?;
    let mut wasm = Command::new(repository.join("scripts/wasm"));
    // The outer build has locked its own target folder, and its flags are meant for another processor.
    wasm.env("CARGO_TARGET_DIR", out.join("wasm")).env("CARGO_ENCODED_RUSTFLAGS", "");
    if let Err(error) = run(wasm.arg(folder.join("sdk/encryption.wasm"))) {
        println!("cargo:warning={error}");
    }
    run(Command::new("npm").args(["run", "build"]).current_dir(&folder))?;
    Ok(folder.join("dist"))
}

/// The error has a single line, as Cargo's warnings do.
fn run(command: &mut Command) -> io::Result<()> {
    let name = command.get_program().display().to_string();
    let done =
        command.output().map_err(|error| io::Error::other(format!("{name} can't be started: {error}")))?;
    if done.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&done.stderr);
    let lines: Vec<&str> = said.lines().collect();
    Err(io::Error::other(format!(
        "{name} failed: {}",
        lines[lines.len().saturating_sub(SHOWN_LINES)..].join(" ")
    )))
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

fn walk(root: &Path, folder: &Path, files: &mut Vec<(String, PathBuf)>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let file = entry.path();
        if file.is_dir() {
            walk(root, &file, files);
        } else if let Ok(relative) = file.strip_prefix(root) {
            let parts: Vec<_> = relative.iter().map(|part| part.to_string_lossy()).collect();
            files.push((format!("/{}", parts.join("/")), file));
        }
    }
}

fn line(path: &str, file: &Path) -> String {
    let file = file.canonicalize().unwrap_or_else(|_| file.to_owned());
    format!("    Asset {{ path: {path:?}, kind: {:?}, bytes: include_bytes!({file:?}) }},\n", kind(&file))
}

fn kind(file: &Path) -> &'static str {
    match file.extension().and_then(|extension| extension.to_str()).unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" | "map" => "application/json",
        "webmanifest" => "application/manifest+json",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "ico" => "image/x-icon",
        "webp" => "image/webp",
        "woff2" => "font/woff2",
        "txt" => "text/plain; charset=utf-8",
        "wasm" => "application/wasm",
        _ => "application/octet-stream",
    }
}
