//! Runs the commands of the manual in a shell.

use std::{fs, path::Path, process::Command};

/// The shell code of the manual's page, below this heading.
pub(crate) fn code_blocks(page: &str, heading: &str) -> Vec<String> {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(page)).unwrap();
    let section = text.split_once(&format!("# {heading}\n")).unwrap().1.split("\n#").next().unwrap();
    let code = |block: &str| block.split_once("```").expect("no line of code begins with #").0.to_owned();
    section.split("```sh\n").skip(1).map(code).collect()
}

/// Runs a script in a folder, with `rookery` on the path and no other variables. Returns its standard output and error.
pub(crate) fn shell(mut shell: Command, folder: &Path, script: &str) -> (String, String) {
    let programs = Path::new(env!("CARGO_BIN_EXE_rookery")).parent().unwrap();
    shell.env_clear().env("PATH", format!("{}:/usr/bin:/bin", programs.display()));
    let output = shell.args(["-ec", script]).current_dir(folder).output().unwrap();
    let [printed, warnings] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{script}\n{printed}\n{warnings}");
    (printed, warnings)
}

/// Runs a command of the manual, which has to succeed without a warning.
pub(crate) fn paste(folder: &Path, script: &str) -> String {
    let (printed, warnings) = shell(Command::new("sh"), folder, script);
    assert_eq!(warnings, "", "{script}");
    printed
}
