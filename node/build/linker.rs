//! Chooses the linker's options for the program.

use std::{fs, io, path::Path, process::Command};

use crate::from_cargo;

/// Profiles and debuggers find the symbols of a build by its id. Only some builds of GCC ask the linker for one.
const BUILD_ID: &str = "-Wl,--build-id";
/// Merges the copies of generic code that each crate of a release build has. LLD, mold and gold have this option. GNU ld does not.
const FOLD_IDENTICAL_CODE: &str = "-Wl,--icf=all";

pub(crate) fn choose_options() -> io::Result<()> {
    if from_cargo("CARGO_CFG_TARGET_OS") == "linux" {
        println!("cargo:rustc-link-arg-bins={BUILD_ID}");
    }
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
