//! Draws a flame graph of the samples of a profile, with the names of functions from the program's symbols.

use std::{
    collections::HashMap,
    path::{Path, PathBuf},
};

use addr2line::gimli::{self, Dwarf, EndianSlice, RunTimeEndian, SectionId};
use anyhow::{Context, Result, bail};
use inferno::flamegraph;
use object::{Object as _, ObjectSection as _, SymbolMap, SymbolMapName};
use serde_json::Value;

use super::{
    request::Drawing,
    samples::{Call, SAMPLES, Samples, Stack, build_id},
};
use crate::console::{is_pipe, write_bytes};

/// Draws the samples in the output of a profile, and puts the name of the picture's file in their place.
pub(super) fn save(item: &mut Value, drawing: &Drawing) -> Result<()> {
    let Some(fields) = item.as_object_mut().filter(|_| !drawing.raw) else { return Ok(()) };
    let samples = fields.remove(SAMPLES).context("there are no samples")?;
    let picture = draw(&serde_json::from_value(samples)?, drawing.symbols.as_deref())?;
    let file = &drawing.output;
    if is_pipe(file) {
        write_bytes(picture.as_bytes())?;
    } else {
        std::fs::write(file, picture).with_context(|| format!("can't write {}", file.display()))?;
    }
    fields.insert("flame_graph".to_owned(), file.display().to_string().into());
    Ok(())
}

/// An SVG image. The symbols are in this file, or else in the program or beside it.
fn draw(samples: &Samples, symbols: Option<&Path>) -> Result<String> {
    let file = find_symbols(samples, symbols)?;
    let bytes = std::fs::read(&file)?;
    let mut names = Names::read(&bytes).with_context(|| format!("can't read {}", file.display()))?;
    let lines: Vec<String> = samples.stacks.iter().map(|stack| names.line(stack)).collect();
    if names.known.values().all(Vec::is_empty) {
        bail!("{} has no symbols: name their file with --symbols", file.display());
    }
    let mut picture = Vec::new();
    let mut options = flamegraph::Options::default();
    flamegraph::from_lines(&mut options, lines.iter().map(String::as_str), &mut picture)
        .context("can't draw the flame graph")?;
    Ok(String::from_utf8(picture)?)
}

/// The file with the symbols of exactly this build.
fn find_symbols(samples: &Samples, chosen: Option<&Path>) -> Result<PathBuf> {
    let belongs = |file: &Path| {
        let found = build_id(file).with_context(|| format!("can't read {}", file.display()))?;
        if found != samples.build_id {
            bail!(
                "{} belongs to another build than the server: {found}, not {}",
                file.display(),
                samples.build_id
            );
        }
        Ok(file.to_owned())
    };
    if let Some(chosen) = chosen {
        return belongs(chosen);
    }
    let beside = samples.program.with_added_extension("debug");
    belongs(&beside)
        .or_else(|_| belongs(&samples.program))
        .context("name the file with the symbols with --symbols")
}

type Bytes<'a> = EndianSlice<'a, RunTimeEndian>;

/// The functions of a program.
struct Names<'a> {
    /// What the compiler says, which includes inlined functions.
    debug: addr2line::Context<Bytes<'a>>,
    /// What the linker says, for code without debug information.
    symbols: SymbolMap<SymbolMapName<'a>>,
    /// Functions at an address, from the innermost on: several if the compiler has inlined some.
    known: HashMap<u64, Vec<String>>,
}

impl<'a> Names<'a> {
    fn read(file: &'a [u8]) -> Result<Self> {
        let object = object::File::parse(file)?;
        let section = |id: SectionId| {
            let data = object.section_by_name(id.name()).and_then(|section| section.data().ok());
            Ok::<_, gimli::Error>(Bytes::new(data.unwrap_or_default(), RunTimeEndian::default()))
        };
        let debug = addr2line::Context::from_dwarf(Dwarf::load(section)?)?;
        Ok(Self { debug, symbols: object.symbol_map(), known: HashMap::new() })
    }

    /// A stack as flame graphs are drawn from: the thread and its calls from the outermost on, then how often it was seen.
    fn line(&mut self, stack: &Stack) -> String {
        let mut functions: Vec<String> = Vec::new();
        for call in &stack.calls {
            functions.extend(self.of(call).into_iter().filter(|name| !name.is_empty()));
        }
        functions.push(stack.thread.clone());
        functions.reverse();
        format!("{} {}", functions.join(";"), stack.count)
    }

    fn of(&mut self, call: &Call) -> Vec<String> {
        let address = match call {
            Call::Name(name) => return vec![name.clone()],
            Call::Address(address) => *address,
        };
        if !self.known.contains_key(&address) {
            self.known.insert(address, self.find(address));
        }
        let names = &self.known[&address];
        if names.is_empty() { vec![format!("{address:#x}")] } else { names.clone() }
    }

    fn find(&self, address: u64) -> Vec<String> {
        let mut names = Vec::new();
        if let Ok(mut frames) = self.debug.find_frames(address).skip_all_loads() {
            while let Ok(Some(frame)) = frames.next() {
                names.extend(frame.function.and_then(|function| Some(readable(&function.raw_name().ok()?))));
            }
        }
        if names.is_empty() {
            names.extend(self.symbols.containing(address).map(|symbol| readable(symbol.name())));
        }
        names
    }
}

/// The name as it is in the source, without the hash at its end.
fn readable(name: &str) -> String {
    format!("{:#}", rustc_demangle::demangle(name))
}
