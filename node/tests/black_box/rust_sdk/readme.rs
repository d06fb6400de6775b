//! Every Rust example in a README is a program that a reader can paste and run. Only the server's address is replaced.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::Duration,
};

use crate::support::{Server, until};

/// The address in the examples: that of `make run`.
const ADDRESS: &str = "http://127.0.0.1:8080";
/// Marks a comment with a line that the program prints.
const PRINTS: &str = "// prints: ";

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

fn readmes(folder: &Path) -> Vec<PathBuf> {
    let found = fs::read_dir(folder).unwrap().map(Result::unwrap).flat_map(|entry| {
        match entry.file_name().to_string_lossy().as_ref() {
            "README.md" => vec![entry.path()],
            "target" | "node_modules" => Vec::new(),
            name if entry.file_type().unwrap().is_dir() && !name.starts_with('.') => readmes(&entry.path()),
            _ => Vec::new(),
        }
    });
    found.collect()
}

fn code_blocks(readme: &Path, language: &str) -> Vec<String> {
    let text = fs::read_to_string(readme).unwrap();
    let blocks = text.split("\n```").skip(1).step_by(2).filter(|block| block.starts_with(language));
    blocks.map(|block| block.split_once('\n').unwrap().1.to_owned()).collect()
}

/// Builds each example, and runs it twice in a folder of its own: readers do that, too.
async fn run_examples(build: impl Fn(&str, &Path)) {
    let examples: Vec<String> = readmes(root()).iter().flat_map(|path| code_blocks(path, "rust")).collect();
    assert!(examples.len() >= 2, "the examples were not found");
    for example in examples {
        let (server, folder) = (Server::start(&[]), tempfile::tempdir().unwrap());
        let program = folder.path().join("example");
        build(&example.replace(ADDRESS, server.url()), &program);
        let expected: Vec<&str> =
            example.lines().filter_map(|line| Some(line.split_once(PRINTS)?.1)).collect();
        assert!(!expected.is_empty(), "it does not say what it prints:\n{example}");
        for _ in 0..2 {
            let mut command = Command::new(&program);
            let mut child = command.current_dir(&folder).stdout(Stdio::piped()).spawn().unwrap();
            let ended = until("the end", || child.try_wait().unwrap().is_some());
            if tokio::time::timeout(Duration::from_secs(30), ended).await.is_err() {
                child.kill().unwrap();
            }
            let output = child.wait_with_output().unwrap();
            assert!(output.status.success(), "{}:\n{example}", output.status);
            assert_eq!(String::from_utf8(output.stdout).unwrap().lines().collect::<Vec<_>>(), expected);
        }
    }
}

fn succeed(command: &mut Command) {
    let output = command.current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

fn entries(folder: impl AsRef<Path>) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path())
}

/// Cargo puts each build of a package into `build/PACKAGE/HASH/out`.
fn output_folders(package: PathBuf) -> impl Iterator<Item = PathBuf> {
    entries(package).map(|build| build.join("out"))
}

/// The builds of a package's library, newest first.
fn builds(package: PathBuf) -> Vec<PathBuf> {
    let files = output_folders(package).flat_map(entries);
    let mut builds: Vec<PathBuf> =
        files.filter(|file| file.extension().is_some_and(|it| it == "rlib")).collect();
    builds.sort_by_key(|path| std::cmp::Reverse(fs::metadata(path).unwrap().modified().unwrap()));
    builds
}

#[tokio::test]
async fn the_examples_run_with_only_the_two_dependencies_that_the_readme_names() {
    let packages = env::current_exe().unwrap().ancestors().nth(4).unwrap().to_owned();
    let client = builds(packages.join("rookery-client")).remove(0);
    // A library names the builds that it depends on by the hash in their file names.
    let metadata = fs::read(client.with_extension("rmeta")).unwrap();
    let metadata = String::from_utf8_lossy(&metadata);
    let is_used =
        |path: &PathBuf| metadata.contains(&path.file_stem().unwrap().to_str().unwrap()["libtokio".len()..]);
    let tokio = builds(packages.join("tokio")).into_iter().find(is_used).unwrap();
    run_examples(|source, program| {
        fs::write(program.with_extension("rs"), source).unwrap();
        let mut rustc = Command::new("rustc");
        rustc.args(["--edition=2024", "-Dwarnings", "-Cstrip=debuginfo"]);
        rustc.args(
            entries(&packages).flat_map(output_folders).map(|out| format!("-Ldependency={}", out.display())),
        );
        rustc.arg(format!("--extern=rookery_client={}", client.display()));
        rustc.arg(format!("--extern=tokio={}", tokio.display()));
        succeed(rustc.arg(program.with_extension("rs")).arg("-o").arg(program));
    })
    .await;
}

#[tokio::test]
#[ignore = "compiles all dependencies of the SDK: make test-integrations"]
async fn the_examples_run_in_a_new_project_with_the_manifest_of_the_readme() {
    let folder = tempfile::tempdir().unwrap();
    let project = folder.path().join("hello");
    std::os::unix::fs::symlink(root(), folder.path().join("rookery")).unwrap();
    succeed(Command::new("cargo").args(["new", "--vcs=none"]).arg(&project));
    let manifest = project.join("Cargo.toml");
    let dependencies = code_blocks(&root().join("client/README.md"), "toml").remove(0);
    fs::write(&manifest, fs::read_to_string(&manifest).unwrap().replace("[dependencies]", &dependencies))
        .unwrap();
    // The versions that are on this computer already.
    fs::copy(root().join("Cargo.lock"), project.join("Cargo.lock")).unwrap();
    run_examples(|source, program| {
        fs::write(project.join("src/main.rs"), source).unwrap();
        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--offline", "--manifest-path"]).arg(&manifest);
        succeed(cargo.arg("--target-dir").arg(project.join("target")));
        fs::copy(project.join("target/debug/hello"), program).unwrap();
    })
    .await;
}
