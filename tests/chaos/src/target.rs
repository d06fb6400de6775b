//! A run against servers that somebody else started, such as a staging cluster. It needs no privileges: clients only use the public
//! protocol, and the only fault is the deletion of pods, if Kubernetes runs the servers.

use std::{io, path::PathBuf, process::Command, time::Duration};

use anyhow::{Context, Result, ensure};
use client::{Rest, net::Server, rest::HttpMethod};
use rookery_test_support::Random;
use serde_json::Value;
use tokio::time::{sleep, timeout};

use crate::{
    check::invariant::Invariant,
    history::Operation,
    progress::say,
    report::Report,
    run::{Recording, calm},
    workload::{Access, Size},
};

/// Time without faults before each deletion, in milliseconds.
const QUIET_MS: (u64, u64) = (10_000, 30_000);
/// Longest time that a pod may take to end.
const DELETION: Duration = Duration::from_secs(120);

/// What to do.
#[derive(Debug, Clone)]
pub struct TargetPlan {
    /// Repeats the workload.
    pub seed: u64,
    /// How long users are active.
    pub time: Duration,
    /// How much they do.
    pub size: Size,
    /// Gets the history and the report.
    pub folder: PathBuf,
    /// The common address of the servers.
    pub server: Server,
    /// Where to delete pods.
    pub pods: Option<Pods>,
}

/// Pods that run the servers.
#[derive(Debug, Clone)]
pub struct Pods {
    /// The program `kubectl`.
    pub kubectl: PathBuf,
    /// Their namespace.
    pub namespace: String,
    /// The label selector that finds them, such as `app.kubernetes.io/name=rookery`.
    pub selector: String,
}

/// Promises that can't be checked without access to the servers' processes and database.
const UNCHECKED: [Invariant; 3] = [Invariant::OneWriter, Invariant::Bounded, Invariant::SameLog];

/// Runs users against the servers, and checks what they saw.
///
/// # Errors
/// When the run could not be carried out. Broken promises are no error, but part of the report.
pub async fn run_target(plan: TargetPlan) -> Result<Report> {
    let TargetPlan { seed, time, size, folder, server, pods } = plan;
    let mut random = Random(seed);
    say(&format!("seed {seed}, against {}", server.url()));
    let api = Rest::new(server.clone()).call(HttpMethod::GET, "/v1/openapi.json", None).await?;
    ensure!(api.status == 200, "{} is no Rookery server", server.url());
    let version = format!("rookery {}", api.body["info"]["version"].as_str().unwrap_or("of unknown version"));
    let mut recording = Recording::start(seed, version, folder)?;
    recording.run.unchecked = UNCHECKED.iter().map(|promise| promise.name().to_owned()).collect();
    recording
        .run
        .left_out
        .push("epochs, memory and the database: they need access to the servers".to_owned());
    say("preparing the users");
    let mut workload = recording.workload(&size, &Access::Direct(server), &mut random).await?;
    say("everybody is there; SIGINT ends the run");
    let over = async {
        tokio::select! {
            () = sleep(time) => Ok(()),
            told = tokio::signal::ctrl_c() => told,
        }
    };
    match &pods {
        Some(pods) => delete_pods(pods, over, &recording, &mut random).await?,
        None => {
            recording.run.left_out.push("faults: --kubernetes names no pods".to_owned());
            over.await?;
        }
    }
    recording.run.calm_from = recording.operations.now();
    workload.calm();
    calm().await;
    workload.settle().await?;
    workload.write_logs(&recording.folder.stored()).await?;
    recording.finish(workload)
}

async fn delete_pods(
    pods: &Pods,
    over: impl Future<Output = io::Result<()>>,
    recording: &Recording,
    random: &mut Random,
) -> Result<()> {
    tokio::pin!(over);
    let mut number = 0;
    loop {
        tokio::select! {
            told = &mut over => return Ok(told?),
            () = sleep(Duration::from_millis(random.between(QUIET_MS.0, QUIET_MS.1))) => {}
        }
        let names = pods.names()?;
        ensure!(!names.is_empty(), "no pod in {} has the labels {}", pods.namespace, pods.selector);
        let pod = random.pick(&names).clone();
        number += 1;
        say(&format!("deleting {pod}"));
        recording.operations.record(Operation::FaultBegan {
            number,
            kind: "delete-pod".into(),
            on: pod.clone(),
            address: None,
        });
        let proof = pods.delete(&pod).await?;
        recording.operations.record(Operation::FaultEnded { number, proof });
    }
}

impl Pods {
    /// The running pods.
    fn names(&self) -> Result<Vec<String>> {
        let listed = self.kubectl(&["get", "pods", "--selector", &self.selector, "--output", "json"])?;
        let list: Value = serde_json::from_str(&listed).context("kubectl printed no JSON")?;
        let pods = list["items"].as_array().map(Vec::as_slice).unwrap_or_default().iter();
        let running = pods.filter(|pod| {
            pod["status"]["phase"] == "Running" && pod["metadata"]["deletionTimestamp"].is_null()
        });
        Ok(running.filter_map(|pod| Some(pod["metadata"]["name"].as_str()?.to_owned())).collect())
    }

    /// Deletes a pod, and waits until it is gone.
    async fn delete(&self, pod: &str) -> Result<Option<String>> {
        let (pods, name) = (self.clone(), pod.to_owned());
        let deleting =
            tokio::task::spawn_blocking(move || pods.kubectl(&["delete", "pod", &name, "--wait=true"]));
        let said = timeout(DELETION, deleting).await.context("the pod does not end")???;
        Ok(said.contains("deleted").then(|| said.trim().to_owned()))
    }

    fn kubectl(&self, arguments: &[&str]) -> Result<String> {
        let output =
            Command::new(&self.kubectl).args(["--namespace", &self.namespace]).args(arguments).output();
        let output = output.with_context(|| format!("can't run {}", self.kubectl.display()))?;
        ensure!(output.status.success(), "kubectl: {}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(String::from_utf8(output.stdout)?)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    /// A program that answers as `kubectl` does, and writes down what it was asked.
    fn mock(folder: &std::path::Path) -> Pods {
        let kubectl = folder.join("kubectl");
        let list = r#"{"items":[{"metadata":{"name":"chat-0"},"status":{"phase":"Running"}},
            {"metadata":{"name":"chat-1","deletionTimestamp":"now"},"status":{"phase":"Running"}},
            {"metadata":{"name":"chat-2"},"status":{"phase":"Pending"}}]}"#;
        let script = format!(
            "#!/bin/sh\necho \"$@\" >>{}/asked\ncase $3 in get) echo '{list}';; *) echo \"pod \\\"$5\\\" deleted\";; esac\n",
            folder.display()
        );
        std::fs::write(&kubectl, script).unwrap();
        std::fs::set_permissions(&kubectl, std::fs::Permissions::from_mode(0o755)).unwrap();
        Pods { kubectl, namespace: "staging".into(), selector: "app=chat".into() }
    }

    #[tokio::test]
    async fn only_running_pods_with_the_labels_are_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let pods = mock(folder.path());
        assert_eq!(pods.names().unwrap(), ["chat-0"]);
        assert_eq!(pods.delete("chat-0").await.unwrap().unwrap(), "pod \"chat-0\" deleted");
        let asked = std::fs::read_to_string(folder.path().join("asked")).unwrap();
        let asked: Vec<_> = asked.lines().collect();
        let deletion = "--namespace staging delete pod chat-0 --wait=true";
        assert_eq!(asked, ["--namespace staging get pods --selector app=chat --output json", deletion]);
    }
}
