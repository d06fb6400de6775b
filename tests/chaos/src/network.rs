//! The network of a run: each server in a namespace of its own, connected by a bridge that exists only for this run. Packets are
//! dropped in the namespace of the server that a fault is about.
//!
//! ```text
//! 10.77.0.1 ── the harness: clients, relays, database
//!     ├── 10.77.0.11 ── node-1
//!     ├── 10.77.0.12 ── node-2
//!     └── …
//! ```
//!
//! Where namespaces are not allowed, all servers share 127.0.0.1, and faults of the network are left out.

use std::{
    net::{IpAddr, Ipv4Addr},
    path::Path,
    process::{Command, ExitStatus, Output, Stdio},
};

use anyhow::{Context, Result, bail};

/// The address of the harness.
const HARNESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);

/// How servers are connected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Network {
    /// A namespace for each server.
    Namespaces,
    /// All on the loopback interface.
    Loopback,
}

/// A server's place in the network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plug {
    /// The server's address.
    pub address: Ipv4Addr,
    /// Its namespace.
    namespace: Option<String>,
}

/// Which packets a server loses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// All that come from or go to this address.
    Both(Ipv4Addr),
    /// All that go to this address.
    Outgoing(Ipv4Addr),
    /// All that come from this address.
    Incoming(Ipv4Addr),
    /// So many of a hundred, in both directions.
    Some(Ipv4Addr, u8),
    /// Everything.
    Everything,
}

/// Runs this program again inside namespaces of its own, whose processes all end with it. `None` where that is not allowed.
///
/// # Errors
/// When the program can't be started.
pub fn isolate(arguments: impl Iterator<Item = String>) -> Result<Option<ExitStatus>> {
    let is_root = rustix::process::geteuid().is_root();
    let mut flags = vec!["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
    if !is_root {
        flags.extend(["--user", "--map-root-user"]);
    }
    // Tries all of it first, so that a failure later is none of these.
    let trial = "mount -t tmpfs none /run && ip link add trial type bridge && ip netns add trial \
                 && ip netns exec trial nft add table inet trial";
    let tried = Command::new("unshare").args(&flags).args(["sh", "-c", trial]).stderr(Stdio::null()).status();
    if !tried.is_ok_and(|status| status.success()) {
        return Ok(None);
    }
    let program = std::env::current_exe()?;
    let mut command = Command::new("unshare");
    command.args(&flags).arg(program).args(arguments).arg("--isolated");
    Ok(Some(command.status().context("can't run unshare")?))
}

impl Network {
    /// Creates the bridge. With namespaces, the process must have been started by [`isolate`].
    ///
    /// # Errors
    /// When a command fails.
    pub fn prepare(self) -> Result<()> {
        if self == Self::Loopback {
            return Ok(());
        }
        // Each server's namespace gets copies of all mounts; these have to end with the original.
        run("mount --make-rshared /")?;
        run("mount -t tmpfs none /run")?;
        run("ip link set lo up")?;
        run("ip link add chaos type bridge")?;
        run(&format!("ip address add {HARNESS}/24 dev chaos"))?;
        run("ip link set chaos up")
    }

    /// Gives a folder a small disk of its own, in memory. Nothing happens without namespaces.
    ///
    /// # Errors
    /// When the command fails.
    pub fn small_disk(self, folder: &Path) -> Result<()> {
        std::fs::create_dir_all(folder)?;
        match self {
            Self::Namespaces => run(&format!("mount -t tmpfs -o size=256m none '{}'", folder.display())),
            Self::Loopback => Ok(()),
        }
    }

    /// The address of the harness, as servers see it.
    pub fn harness(self) -> IpAddr {
        match self {
            Self::Namespaces => HARNESS.into(),
            Self::Loopback => Ipv4Addr::LOCALHOST.into(),
        }
    }

    /// Gives the harness the IP address at which servers reach a database node, counted from 0. The first is that of the harness.
    pub(crate) fn add_database_address(self, node: u8) -> Result<Ipv4Addr> {
        if self == Self::Loopback {
            return Ok(Ipv4Addr::new(127, 0, 0, 1 + node));
        }
        let address = Ipv4Addr::from_bits(HARNESS.to_bits() + u32::from(node));
        run(&format!("ip address replace {address}/24 dev chaos"))?;
        Ok(address)
    }

    /// Connects a server; `number` is from 1 to 200.
    ///
    /// # Errors
    /// When a command fails.
    pub fn plug(self, number: u8) -> Result<Plug> {
        if self == Self::Loopback {
            return Ok(Plug { address: Ipv4Addr::LOCALHOST, namespace: None });
        }
        let (name, address) = (format!("node{number}"), Ipv4Addr::new(10, 77, 0, 10 + number));
        run(&format!("ip netns add {name}"))?;
        run(&format!("ip link add to-{name} type veth peer name eth0 netns {name}"))?;
        run(&format!("ip link set to-{name} master chaos up"))?;
        run(&format!("ip -n {name} address add {address}/24 dev eth0"))?;
        run(&format!("ip -n {name} link set eth0 up"))?;
        run(&format!("ip -n {name} link set lo up"))?;
        let plug = Plug { address, namespace: Some(name) };
        // Small buffers, so that servers notice soon when a client reads nothing.
        plug.run("echo 4096 16384 65536 > /proc/sys/net/ipv4/tcp_wmem")?;
        plug.run("nft add table inet chaos")?;
        for (chain, hook) in [("in", "input"), ("out", "output")] {
            plug.run(&format!(
                "nft 'add chain inet chaos {chain} {{ type filter hook {hook} priority 0 ; }}'"
            ))?;
        }
        Ok(plug)
    }
}

impl Plug {
    /// A command that runs in the server's namespace.
    pub fn command(&self, program: &Path) -> Command {
        match &self.namespace {
            Some(name) => {
                let mut command = Command::new("ip");
                command.args(["netns", "exec", name]).arg(program);
                command
            }
            None => Command::new(program),
        }
    }

    /// Drops packets from now on.
    ///
    /// # Errors
    /// When a command fails, or the server has no namespace.
    pub fn lose(&self, losses: &[Loss]) -> Result<()> {
        for loss in losses {
            let rules = match loss {
                Loss::Both(other) => vec![format!("in ip saddr {other}"), format!("out ip daddr {other}")],
                Loss::Outgoing(other) => vec![format!("out ip daddr {other}")],
                Loss::Incoming(other) => vec![format!("in ip saddr {other}")],
                Loss::Some(other, percent) => {
                    let random = format!("numgen random mod 100 < {percent}");
                    vec![format!("in ip saddr {other} {random}"), format!("out ip daddr {other} {random}")]
                }
                Loss::Everything => vec!["in iifname eth0".to_owned(), "out oifname eth0".to_owned()],
            };
            for rule in rules {
                self.run(&format!("nft 'add rule inet chaos {rule} counter drop'"))?;
            }
        }
        Ok(())
    }

    /// Drops no more packets, and says how many were dropped.
    ///
    /// # Errors
    /// When a command fails.
    pub fn heal(&self) -> Result<u64> {
        let listed = self.output("nft list table inet chaos")?;
        let dropped = packets(&String::from_utf8_lossy(&listed.stdout));
        self.run("nft flush table inet chaos")?;
        Ok(dropped)
    }

    /// Limits the bandwidth to the others, so that packets wait up to this many milliseconds, or with `None` no more. Gives how
    /// often packets had to wait.
    ///
    /// # Errors
    /// When a command fails.
    pub fn slow_down(&self, delay_ms: Option<u32>) -> Result<u64> {
        match delay_ms {
            Some(delay) => {
                let shape = format!("tc qdisc add dev eth0 root tbf rate 2mbit burst 16kb latency {delay}ms");
                self.run(&shape)?;
                Ok(0)
            }
            None => {
                let shown = self.output("tc -s qdisc show dev eth0")?;
                self.run("tc qdisc del dev eth0 root")?;
                Ok(number_after(&String::from_utf8_lossy(&shown.stdout), "overlimits ").sum())
            }
        }
    }

    fn run(&self, line: &str) -> Result<()> {
        succeeded(line, &self.output(line)?)
    }

    fn output(&self, line: &str) -> Result<Output> {
        let name = self.namespace.as_deref().context("the server has no network of its own")?;
        let output = Command::new("ip").args(["netns", "exec", name, "sh", "-c", line]).output();
        output.with_context(|| format!("can't run {line}"))
    }
}

/// Runs a command line of the shell.
pub(crate) fn run(line: &str) -> Result<()> {
    let output = Command::new("sh").args(["-c", line]).output();
    succeeded(line, &output.with_context(|| format!("can't run {line}"))?)
}

fn succeeded(line: &str, output: &Output) -> Result<()> {
    if !output.status.success() {
        bail!("{line}: {}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

/// The sum of all counters in a listing of nftables.
fn packets(listing: &str) -> u64 {
    number_after(listing, "counter packets ").sum()
}

fn number_after<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = u64> + 'a {
    text.split(word).skip(1).filter_map(|rest| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dropped_packets_are_added_up() {
        let listing = "chain in {\n ip saddr 10.77.0.12 counter packets 12 bytes 720 drop\n}\n\
                       chain out {\n ip daddr 10.77.0.12 counter packets 30 bytes 1 drop\n}";
        assert_eq!(packets(listing), 42);
        assert_eq!(packets("chain in {\n}"), 0);
    }
}
