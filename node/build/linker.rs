//! Lets the linker merge identical functions in release builds, where each crate has its own copies of the generic code that it uses.

use std::{fs, io, path::Path, process::Command};

use crate::from_cargo;

/// LLD, mold and gold have this option. GNU ld does not.
const FOLD_IDENTICAL_CODE: &str = "-Wl,--icf=all";

pub(crate) fn choose_options() -> io::Result<()> {
    if from_cargo("PROFILE") == "release" && linker_accepts(FOLD_IDENTICAL_CODE)? {
        println!("cargo:rustc-link-arg-bins={FOLD_IDENTICAL_CODE}");
    }
    Ok(())
}

/// Links an empty program with the settings of this build.
fn linker_accepts(option: &str) -> io::Result<bool> {
    let (folder, linker) = (from_cargo("OUT_DIR"), from_cargo("RUSTC_LINKER"));
    let source = Path::new(&folder).join("empty.rs");
    fs::write(&source, "fn main() {}")?;
    let output = Command::new(from_cargo("RUSTC"))
        .arg(source)
        .args(["--out-dir", &folder, "--target", &from_cargo("TARGET")])
        .args(from_cargo("CARGO_ENCODED_RUSTFLAGS").split_terminator('\x1f'))
        .args((!linker.is_empty()).then(|| format!("-Clinker={linker}")))
        .arg(format!("-Clink-arg={option}"))
        .output()?;
    Ok(output.status.success())
}
