"""The steps of scripts/chart-recovery-test. Each runs the manual's commands, and then checks that all messages and files are there.

user ─▶ port-forward ─▶ server ─▶ relay ─▶ object store
                          └─────▶ Cassandra, after the growth
"""

import ipaddress
import json
import os
import re
import secrets
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import zipfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from pathlib import Path

import yaml
from harness import ROOT, Scope, run, say, wait_for
from installation import await_servers, get, ipv4_egress, kubectl
from users import FileSender

MANUAL = "".join((ROOT / "docs/operate" / page).read_text() for page in ["kubernetes.md", "kubernetes-data.md"])
ARCHIVE_FILES, ARCHIVE_FILE_BYTES, ARCHIVE_MESSAGES = 100, 2_000_000, 2_000


def examples(heading, language):
    """The manual's code blocks between this heading and the next."""
    section = re.search(rf"^#+ {heading}\n(.*?)(?=^##+ |\Z)", MANUAL, re.S | re.M)[1]
    return re.findall(rf"^```{language}\n(.*?)^```", section, re.S | re.M)


def printed(command):
    """A command from the manual's prose."""
    assert f"`{command}`" in MANUAL, f"the manual does not say: {command}"
    return command


def merge(table, changes):
    for key, value in changes.items():
        table[key] = merge(table.get(key, {}), value) if isinstance(value, dict) else value
    return table


def write_archive(path, source):
    """An archive of 200 MB with one public room that is named after the source."""
    records = [
        {"type": "archive", "version": 1, "source": source},
        {"type": "user", "id": 1, "name": source},
        {"type": "room", "id": 1, "kind": "public", "name": source, "members": [{"user": 1, "role": "owner"}]},
    ]
    with zipfile.ZipFile(path, "w") as archive:
        for number in range(ARCHIVE_MESSAGES):
            records.append({"type": "message", "id": number, "room": 1, "from": 1, "at": 1743148860000 + number, "text": f"No. {number}"})
            if number < ARCHIVE_FILES:
                archive.writestr(f"files/{number}.bin", os.urandom(ARCHIVE_FILE_BYTES))
                records[-1]["files"] = [{"path": f"files/{number}.bin"}]
        archive.writestr("rookery.jsonl", "\n".join(map(json.dumps, records)))


def large_files(path):
    """The checksums of the imported files in an archive."""
    with zipfile.ZipFile(path) as archive:
        assert archive.testzip() is None
        return {file.CRC for file in archive.infolist() if file.file_size == ARCHIVE_FILE_BYTES}


class Relay:
    """Forwards TCP, and can stall in the middle of a transfer, so that a server is killed at a known point."""

    def __init__(self, scope, address, target):
        self.listener, self.target = scope.enter_context(socket.create_server(address)), target
        self.budget, self.is_stalled, self.is_open = float("inf"), threading.Event(), threading.Event()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with suppress(OSError):
            while client := self.listener.accept()[0]:
                server = socket.create_connection(self.target)
                for ends in [(client, server), (server, client)]:
                    threading.Thread(target=self.forward, args=ends, daemon=True).start()

    def forward(self, source, destination):
        with suppress(OSError):
            while data := source.recv(1 << 16):
                self.budget -= len(data)
                if self.budget < 0:
                    self.is_stalled.set()
                    self.is_open.wait()
                destination.sendall(data)
        with suppress(OSError):
            destination.shutdown(socket.SHUT_RDWR)

    @contextmanager
    def stalling_after(self, size):
        self.is_open.clear()
        self.is_stalled.clear()
        self.budget = size
        try:
            yield
        finally:
            self.budget = float("inf")
            self.is_open.set()


class User(FileSender):
    def __init__(self, scope):
        super().__init__(None, None)
        self.scope, self.texts, self.account = scope, [], {"name": "ada", "password": secrets.token_hex()}

    def call(self, method, path, *arguments, **options):
        # The server's URLs begin with its public URL.
        return super().call(method, path.removeprefix("https://chat.example"), *arguments, **options)

    def connect(self):
        self.scope.start("forward", "kubectl", "port-forward", "--namespace=rookery", "service/rookery", ":80")
        self.url = "http://" + wait_for("port-forward", lambda: re.search(r"127\.0\.0\.1:\d+", self.scope.log("forward")))[0]

    def sign_in(self, path="/v1/sessions", **fields):
        self.headers = {}
        self.connect()
        self.headers = {"Authorization": "Bearer " + self.call("POST", path, self.account | fields)[1]["access_token"]}

    def chat(self):
        self.room = self.room or "/v1/rooms/" + self.call("POST", "/v1/rooms", {"name": "Kept", "visibility": "private"})[1]["id"]
        self.texts.append(secrets.token_hex())
        self.call("POST", f"{self.room}/entries", {"kind": "message", "body": {"text": self.texts[-1]}})
        self.send_file()

    def entries(self):
        return json.dumps(self.call("GET", f"{self.room}/entries?limit=100")[1])

    def expect_everything(self):
        entries = self.entries()
        assert all(text in entries for text in self.texts), entries
        for file in self.sent:
            self.check_file(*file)


class RecoveryTest:
    def __init__(self, scope, address, image):
        self.scope, self.address, self.image, self.user = scope, address, image, User(scope)
        self.values, self.imported = {}, set()
        (scope.folder / "deploy").symlink_to(ROOT / "deploy")
        self.relay = Relay(scope, (address, 9000), self.start_object_store())
        # This fails if the namespace exists, so the test deletes only what it has created.
        kubectl("create", "namespace", "rookery")
        scope.callback(self.clean_up)

    def clean_up(self):
        with suppress(AssertionError):
            (self.scope.folder / "rookery-0.log").write_text(kubectl("logs", "rookery-0"))
        if os.environ.get("KEEP") != "1":
            kubectl("delete", "namespace", "rookery", "--wait=false", "--ignore-not-found")

    def start_object_store(self):
        objects, key = Path(self.scope.enter_context(tempfile.TemporaryDirectory())), secrets.token_hex()
        for bucket in ["chat-backups", "chat-files"]:
            (objects / bucket).mkdir()
        (self.scope.folder / "s3.secret").write_text(key)
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = free.getsockname()
        options = ["--port", "{}:{}".format(*address), "--access", "AKIAEXAMPLE", "--region", "eu-central-1", "--quiet"]
        self.scope.start("s3", run(ROOT / "scripts/s3"), *options, "posix", objects, ROOT_SECRET_KEY=key)
        return address

    def configure(self, *changes):
        for change in changes:
            merge(self.values, yaml.safe_load(change) if isinstance(change, str) else change)
        (self.scope.folder / "values.yaml").write_text(yaml.safe_dump(self.values))

    def shell(self, script, succeeds=True):
        definition = examples("Admin commands", "sh")[0].splitlines()[0]
        command = ["bash", "-euc", f"{definition}\n{script}"]
        done = subprocess.run(command, cwd=self.scope.folder, input="", capture_output=True, text=True, timeout=1800)
        with open(self.scope.folder / "commands.log", "a") as log:
            log.write(f"$ {script}\n{done.stdout}{done.stderr}\n")
        assert (done.returncode == 0) == succeeds, f"{script}\n{done.stdout}{done.stderr}"
        return done.stdout if succeeds else done.stdout + done.stderr

    def follow(self, heading, block=0, **options):
        return self.shell(examples(heading, "sh")[block], **options)

    def backups(self):
        return self.shell("admin list-backups").splitlines()

    def expect_everything(self, is_signed_out=False):
        self.user.connect()
        if is_signed_out:
            try:
                self.user.entries()
            except AssertionError as error:
                assert " 401 " in str(error), error
            else:
                raise AssertionError("the earlier access token still works")
            self.user.sign_in()
        self.user.expect_everything()

    def expect_imported(self):
        self.shell(examples("Import and export", "sh")[0].splitlines()[1])
        assert large_files(self.scope.folder / "export.zip") == self.imported
        with zipfile.ZipFile(self.scope.folder / "export.zip") as export:
            records = b"".join(export.read(name) for name in export.namelist() if name.endswith(".jsonl"))
        assert records.count(b'"No. ') == ARCHIVE_MESSAGES * len(self.imported) // ARCHIVE_FILES

    def lose_everything(self):
        volume = get("pvc/data-rookery-0")["spec"]["volumeName"]
        kubectl("delete", "namespace", "rookery")
        kubectl("delete", "persistentvolume", volume, "--ignore-not-found")

    def kill_during(self, action, exit_code):
        """Deletes the server's pod when 50 MB have passed to or from the bucket. Returns the action's result."""
        with ThreadPoolExecutor() as pool, self.relay.stalling_after(50_000_000):
            running = pool.submit(action)
            wait_for("the transfer", lambda: self.relay.is_stalled.is_set() or running.done())
            assert not running.done(), running.result()
            # The finalizer keeps the pod until its exit code is known.
            kubectl("patch", "pod/rookery-0", "--patch", json.dumps({"metadata": {"finalizers": ["rookery.test/exit-code"]}}))
            try:
                kubectl("delete", "pod/rookery-0", "--grace-period=1", "--wait=false")
                ended = wait_for("the exit", lambda: get("pod/rookery-0")["status"]["containerStatuses"][0]["state"].get("terminated"))
            finally:
                kubectl("patch", "pod/rookery-0", "--patch", json.dumps({"metadata": {"finalizers": None}}))
            assert ended["exitCode"] == exit_code, ended
        return running.result()

    def install(self):
        repository, tag = self.image.rsplit(":", 1)
        trial = {
            "image": {"repository": repository, "tag": tag},
            "resources": {"requests": {"cpu": "50m"}},
            # The test has no ingress controller.
            "proxy": None,
            "config": {"auth": {"access_token_minutes": 60}, "listen": {"trusted_proxies": ["127.0.0.1"]}},
            "networkPolicy": {"push": False, "services": False, "extraEgress": ipv4_egress("services")},
        }
        self.configure(examples("Install with Helm", "yaml")[0], trial)
        self.follow("Install with Helm")
        link = json.loads(self.follow("Install with Helm", 1))["url"]
        self.user.sign_in("/v1/accounts", setup_token=link.rsplit("/", 1)[1])
        self.user.chat()
        self.follow("Admin commands")

    def scheduled_backup(self):
        bucket = {"config": {"s3": {"endpoint": f"http://{self.address}:9000", "allow_http": True}}}
        self.configure(examples("Scheduled backups", "yaml")[0], bucket)
        self.follow("Scheduled backups")
        wait_for("a backup that nobody has asked for", self.backups)

    def lost_namespace(self):
        self.lose_everything()
        without_secret = examples("Install from a backup", "sh")[0].split("\n", 2)[2].rstrip() + " --create-namespace"
        assert "is missing" in self.shell(without_secret, succeeds=False)
        self.follow("Install from a backup")
        self.expect_everything(is_signed_out=True)
        # The value is still set.
        self.user.chat()
        kubectl("delete", "pod", "rookery-0")
        await_servers(1, self.image)
        self.expect_everything()

    def misspelt_upgrade(self):
        before = get("pod/rookery-0")["metadata"]["uid"], get("configmap/rookery")["data"]
        self.configure({"config": {"auth": {"registation": "closed"}}})
        assert "unknown key auth.registation" in self.follow("Upgrade and uninstall", succeeds=False)
        assert (get("pod/rookery-0")["metadata"]["uid"], get("configmap/rookery")["data"]) == before
        self.user.chat()
        self.configure({"config": {"auth": {"registration": self.values["config"]["auth"].pop("registation")}}})
        self.follow("Upgrade and uninstall")
        self.expect_everything()

    def large_import(self):
        source = f"forum{len(self.imported)}"
        write_archive(self.scope.folder / "archive.zip", source)
        self.imported |= large_files(self.scope.folder / "archive.zip")
        self.shell(examples("Import and export", "sh")[0].splitlines()[0])

    def killed_backup(self):
        self.kill_during(lambda: self.shell("admin back-up-now", succeeds=False), 128 + signal.SIGKILL)
        await_servers(1, self.image)
        self.user.connect()
        self.user.chat()
        self.follow("Scheduled backups", 1)

    def killed_restore(self):
        self.lose_everything()
        # A server that has not started yet exits at once, so SIGKILL does not follow.
        self.kill_during(lambda: self.follow("Install from a backup"), 0)
        self.expect_everything(is_signed_out=True)
        self.expect_imported()

    def restore_in_place(self):
        def restore(action):
            self.user.call("POST", f"{self.user.room}/entries", {"kind": "message", "body": {"text": "After the backup"}})
            action()
            self.expect_everything(is_signed_out=True)
            assert "After the backup" not in self.user.entries()

        self.shell("admin back-up-now")
        restore(lambda: self.follow("Restore in place"))
        self.shell(printed("admin backup - >rookery.tar"))
        stop, *_, start = examples("Maintenance", "sh")[0].splitlines()
        restore(lambda: self.shell("\n".join([stop, printed("admin restore - --in-place <rookery.tar"), start])))

    def snapshot(self):
        """The volume stands in for a snapshot of itself."""
        self.shell("helm uninstall rookery -n rookery --wait --cascade foreground")
        self.follow("Volume snapshots")
        self.expect_everything(is_signed_out=True)

    def larger_volume(self):
        self.configure({"persistence": {"size": "20Gi"}})
        assert "kubectl patch pvc" in self.follow("Upgrade and uninstall", succeeds=False)
        if get("storageclass", get("pvc/data-rookery-0")["spec"]["storageClassName"]).get("allowVolumeExpansion"):
            self.follow("Enlarge the volume")
            self.follow("Upgrade and uninstall")
        else:
            say("the storage class can't enlarge volumes")
            del self.values["persistence"]
            self.configure()

    def lost_secret(self):
        kubectl("delete", "secret", "rookery")
        self.follow("Give up a lost secret")
        self.user.sign_in()
        self.expect_everything()

    def growth(self):
        database = self.scope.start("database", "rookery-test-cassandra-nodes", self.address, is_interactive=True)
        contact_points = database.stdout.readline().split()
        assert contact_points, self.scope.log("database")
        del self.values["backup"]
        trial = {"database": {"contactPoints": contact_points, "replication": "dc1:1", "acceptRisks": True}}
        self.configure(examples("Grow into a cluster", "yaml")[0], trial)
        assert "can't switch" in self.follow("Upgrade and uninstall", succeeds=False)
        assert json.loads(self.follow("Grow into a cluster").splitlines()[-1])["same"]
        await_servers(3, self.image)
        self.expect_everything()
        self.user.chat()
        # A second installation must not copy the outdated volume again.
        self.follow("Grow into a cluster")
        self.expect_everything()
        self.follow("Grow into a cluster", 1)
        self.follow("Upgrade and uninstall")

    def cluster_maintenance(self):
        stop, command, start = examples("Maintenance", "sh")[0].splitlines()
        self.shell("\n".join([stop, command, printed("admin --offline expire-sessions"), start]))
        await_servers(3, self.image)
        self.expect_everything(is_signed_out=True)

    def steps(self):
        return [
            *[self.install, self.scheduled_backup, self.lost_namespace, self.misspelt_upgrade, self.large_import],
            *[self.killed_backup, self.killed_restore, self.restore_in_place, self.snapshot, self.larger_volume, self.lost_secret],
            *[self.growth, self.large_import, self.expect_imported, self.cluster_maintenance],
        ]


def main():
    if len(sys.argv) != 2 or ":" not in sys.argv[1]:
        sys.exit("usage: chart-recovery-test NAME:TAG")
    address = os.environ.get("ADDRESS")
    if not address or not ipaddress.IPv4Address(address).is_private:
        sys.exit("set ADDRESS to a private IPv4 address of this machine: see scripts/chart-recovery-test")
    # Without a context, kubectl and Helm would try whatever listens on localhost:8080.
    run("kubectl", "config", "current-context")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="rookery-recovery-")).resolve()
    say(f"logs are in {folder}")
    with Scope(folder) as scope:
        for name in ["archive.zip", "export.zip", "rookery.tar"]:
            scope.callback((folder / name).unlink, missing_ok=True)
        for step in RecoveryTest(scope, address, sys.argv[1]).steps():
            step()
            say(step.__name__.replace("_", " "))
    say("passed")


if __name__ == "__main__":
    main()
