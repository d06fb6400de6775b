"""The steps of scripts/production-test.

users ─▶ relay ─▶ Traefik ─▶ three servers ─▶ Cassandra, object store, identity provider, collector
(users.py)        (installation.py)           (services.py)
"""

import ipaddress
import os
import shlex
import shutil
import signal
import sys
import tempfile
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from harness import Scope, TransientError, run, say, wait_for
from installation import Installation, admin, await_servers, helm, kubectl, members, nodes_by_zone, servers_on
from services import Services
from users import Uploader, active_users

STEPS = ["update", "scale", "zone", "overlay"]


def update_state():
    return next(member["update"]["state"] for member in members() if member["this"])


def power(state, node):
    run(*shlex.split(os.environ["POWER"]), state, node)


class ProductionTest:
    def __init__(self, scope, addresses, image, last_image):
        self.image, self.last_image, self.zones = image, last_image, nodes_by_zone()
        self.services = Services(scope, addresses)
        self.installation = Installation(scope, self.services, ingress_node=self.zones[0][0])
        self.uploader = Uploader(self.services, self.installation.url)
        self.users = partial(active_users, scope, self.uploader)
        say("the services and Traefik are running")

    def install(self, image):
        # The previous release accepts no host name as a trusted proxy.
        apply_chart = partial(self.installation.apply_chart, image, resolves_proxy=image == self.image)
        apply_chart(allows_provider=False)
        say(f"installed {image}")
        wait_for("the Ingress", lambda: self.uploader.call("GET", "/healthz/ready"))
        try:
            self.uploader.sign_in()
        except TransientError as error:
            say(f"without a network policy for the provider: {error}")
        else:
            raise AssertionError("the cluster does not enforce network policies")
        apply_chart()
        wait_for("single sign-on", self.uploader.sign_in)
        say("with that policy, single sign-on works")

    def update(self):
        with self.users("update"):
            self.installation.apply_chart(self.image)
            say(f"updated to {self.image}")
            admin("hold-update")
            helm("rollback", "rookery")
            await_servers(3, self.last_image)
            say(f"rolled back to {self.last_image}")
            self.installation.apply_chart(self.image)
            assert update_state() == "held"
            admin("finalise-update")
            assert update_state() == "finalised"
            say("updated again, and finalised")

    def scale(self):
        with self.users("scale"):
            for replicas in [5, 3]:
                self.installation.apply_chart(self.image, replicas)
                say(f"scaled to {replicas} servers")

    def zone(self):
        [survivor], _, [lost] = self.servers_by_zone()
        with ExitStack() as outage:
            # These users finish during the outage, so the remaining zones have to serve all that was acknowledged.
            with self.users("zone-loss", may_see_errors=True):
                wait_for(f"clients on {lost}", lambda: any(member["this"] and member["sessions"] for member in members(lost)))
                # Like a machine without power, a paused node closes no connection. It is killed before it restarts.
                self.services.control_database("pause 2")
                outage.callback(self.services.control_database, "restart 2")
                for node in self.zones[2]:
                    power("off", node)
                    outage.callback(power, "on", node)
                say(f"lost the zone of {lost}, and a database node")
                wait_for("two ready members", lambda: [member["state"] for member in members(survivor)].count("ready") == 2, seconds=20)
                say("the other servers have noticed")
                files = len(self.uploader.sent)
                kubectl("wait", f"pod/{lost}", "--for=condition=Ready=false", "--timeout=300s")
                assert len(self.uploader.sent) > files, "no upload succeeded while the Service still listed the lost server"
                say(f"Kubernetes has noticed; {len(self.uploader.sent) - files} files were sent meanwhile")
            self.check_files()
            with self.users("zone-return", may_see_errors=True):
                outage.close()
                await_servers(3, self.image)
                say("the zone is back")

    def overlay(self):
        helm("uninstall", "rookery", "--wait", "--cascade=foreground")
        self.installation.apply_overlay(self.image)
        say("replaced the chart by the overlay")
        with self.users("overlay"):
            kubectl("rollout", "restart", "statefulset/rookery")
            await_servers(3, self.image)
            say("restarted all servers")

    def servers_by_zone(self):
        servers = [servers_on(nodes) for nodes in self.zones]
        assert all(len(names) == 1 for names in servers), f"each zone should have one server: {servers}"
        return servers

    def check_files(self):
        for file in self.uploader.sent:
            self.uploader.check_file(*file)
            # Stays within limits.requests_per_user_per_second.
            time.sleep(0.1)
        say(f"all {len(self.uploader.sent)} files are intact")

    def step(self, name):
        earlier = len(self.services.exports())
        getattr(self, name)()
        expected = {(kind, f"rookery-{number}") for kind in ["Traces", "Metrics"] for number in range(3)}
        wait_for("traces and metrics of all servers", lambda: expected <= set(self.services.exports()[earlier:]), seconds=60)


def main():
    images, steps, addresses = sys.argv[1:3], sys.argv[3:] or STEPS, os.environ.get("ADDRESSES", "").split()
    if len(images) != 2 or not all(":" in image for image in images) or not set(steps) <= set(STEPS):
        sys.exit(f"usage: production-test NAME:TAG NAME:LAST-TAG [{'|'.join(STEPS)}]...")
    if len(addresses) != 3 or not all(ipaddress.IPv4Address(address).is_private for address in addresses):
        sys.exit("set ADDRESSES to three private IPv4 addresses of this machine: see scripts/production-test")
    if "zone" in steps and not os.environ.get("POWER"):
        sys.exit("the step `zone` needs POWER: see scripts/production-test")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="rookery-production-")).resolve()
    say(f"logs and histories are in {folder}")
    with Scope(folder) as scope:
        test = ProductionTest(scope, addresses, *images)
        test.install(test.last_image if "update" in steps else test.image)
        for name in sorted(set(steps), key=STEPS.index):
            test.step(name)
        test.check_files()
    shutil.rmtree(folder / "objects")
    say(f"passed: {', '.join(steps)}")


if __name__ == "__main__":
    main()
