//! Reads the configuration file, which may be a pipe.

use std::path::Path;

use anyhow::{Result, anyhow};
use config::{ConfigError, FileFormat, Format, Map, Source, Value};

use crate::console::is_pipe;

/// The values of a file.
#[derive(Debug, Clone)]
pub(super) struct ConfigFile(Map<String, Value>);

impl ConfigFile {
    pub(super) fn read(file: &Path) -> Result<Self> {
        let file = if is_pipe(file) { Path::new("/dev/stdin") } else { file };
        let name = file.display().to_string();
        let bytes = operator_files::read(file).map_err(|error| anyhow!("can't read {error}"))?;
        let text = operator_files::decode(&bytes).map_err(|error| anyhow!("{name} {error}"))?;
        let values = Format::parse(&FileFormat::Toml, Some(&name), &text);
        values.map(Self).map_err(|error| anyhow!("{name}: {}", without_excerpt(&error.to_string())))
    }
}

impl Source for ConfigFile {
    fn clone_into_box(&self) -> Box<dyn Source + Send + Sync> {
        Box::new(self.clone())
    }

    fn collect(&self) -> Result<Map<String, Value>, ConfigError> {
        Ok(self.0.clone())
    }
}

/// The position and the reason in an error of the parser. Its excerpt, such as `4 | password = …`, may hold a secret.
fn without_excerpt(error: &str) -> String {
    let is_excerpt = |line: &str| {
        line.trim_start_matches(|char: char| char.is_ascii_digit() || char == ' ').starts_with('|')
    };
    error.lines().filter(|line| !is_excerpt(line)).collect::<Vec<_>>().join(": ")
}
