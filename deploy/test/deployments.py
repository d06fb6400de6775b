"""Checks that the manifests are valid, and that they agree with the program in ROOKERY_PROGRAM."""

import contextlib
import http.client
import ipaddress
import json
import os
import re
import socket
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

import kubernetes_validate
import yaml

DEPLOY = Path(__file__).resolve().parent.parent
ROOT = DEPLOY.parent
PROGRAM = os.environ["ROOKERY_PROGRAM"]
OVERLAYS = ["single", "dev", "production", "autoscale"]
# The versions that get fixes, and the one before them.
KUBERNETES = ["1.34", "1.35", "1.36", "1.37"]
# Kinds of operators that may be installed. Their schemas are not Kubernetes' own.
FOREIGN = {"Certificate", "HTTPRoute", "Issuer", "ScyllaCluster", "ServiceMonitor"}
# Seconds that a stop takes besides [listen] stop_delay_s, and the least that it takes.
STOP_BESIDES_DELAY, STOP_LEAST = 11, 16


def render(folder):
    """The resources of a kustomization."""
    text = subprocess.run(["kubectl", "kustomize", folder], check=True, capture_output=True, text=True).stdout
    return [resource for resource in yaml.safe_load_all(text) if resource]


def render_with(base, *components, **fields):
    """The same with components that no overlay uses by default, and more fields of a kustomization."""
    with tempfile.TemporaryDirectory(dir=DEPLOY / "k8s") as folder:
        parts = [f"../components/{component}" for component in components]
        Path(folder, "kustomization.yaml").write_text(json.dumps({"resources": [f"../{base}"], "components": parts, **fields}))
        return render(folder)


RENDERED = {name: render(DEPLOY / "k8s/overlays" / name) for name in OVERLAYS}
RENDERED_OPTIONS = {
    "operators": render_with("overlays/production", "cert-manager", "prometheus-operator"),
    "gateway": render_with("base", "gateway"),
    "identity-provider": render_with("base", "identity-provider"),
    "proxy": [yaml.safe_load((DEPLOY / "k8s/proxy-service.yaml").read_text())],
    "rollback": [yaml.safe_load((DEPLOY / "k8s/rollback.yaml").read_text())],
    "scylla": render(DEPLOY / "k8s/scylla"),
    "scylla-racks": render(DEPLOY / "k8s/scylla-racks"),
}
OPTIONS = [resource for resources in RENDERED_OPTIONS.values() for resource in resources]


def of_kind(overlay, kind, name=None):
    found = [one for one in (RENDERED | RENDERED_OPTIONS)[overlay] if one["kind"] == kind and name in (None, one["metadata"]["name"])]
    assert found, f"{overlay} has no {kind} {name or ''}"
    return found


def one(overlay, kind, name="rookery"):
    return of_kind(overlay, kind, name)[0]


def pod_templates(resources):
    return [resource["spec"]["template"]["spec"] for resource in resources if resource["kind"] in ("StatefulSet", "Job")]


def configuration(overlay):
    """The text of rookery.toml."""
    maps = [one for one in RENDERED[overlay] if one["kind"] == "ConfigMap"]
    return next(map_["data"]["rookery.toml"] for map_ in maps if "rookery.toml" in map_["data"])


def server(overlay):
    """The container that serves."""
    return one(overlay, "StatefulSet")["spec"]["template"]["spec"]["containers"][0]


def pod_environment(container):
    """The variables of a container, with an address where Kubernetes would put the pod's."""
    told = {"metadata.name": "rookery-0", "status.podIP": "10.0.0.1"}
    return {
        variable["name"]: variable.get("value") or told.get(variable["valueFrom"]["fieldRef"]["fieldPath"], "")
        for variable in container.get("env", [])
    }


def check_configuration(text, environment):
    """What `rookery check-config` says against it."""
    with tempfile.NamedTemporaryFile("w", suffix=".toml") as file:
        file.write(text)
        file.flush()
        done = subprocess.run([PROGRAM, "check-config", file.name], env=environment, capture_output=True, text=True)
        return "" if done.returncode == 0 else done.stderr


def defaults():
    """The program's default configuration."""
    return tomllib.loads(subprocess.run([PROGRAM, "config"], check=True, capture_output=True, text=True).stdout)


def selects(selector, labels):
    assert selector.keys() <= {"matchLabels"}, selector
    return selector.get("matchLabels", {}).items() <= labels.items()


def is_peer(peer, other):
    """Whether a peer in a network policy includes an address outside of the cluster, or any pod of a namespace."""
    try:
        address = ipaddress.ip_address(other)
    except ValueError:
        namespace = {"kubernetes.io/metadata.name": other}
        return peer.keys() == {"namespaceSelector"} and selects(peer["namespaceSelector"], namespace)
    if "ipBlock" not in peer:
        return False
    network, *exceptions = map(ipaddress.ip_network, [peer["ipBlock"]["cidr"], *peer["ipBlock"].get("except", [])])
    return address in network and not any(address in exception for exception in exceptions)


def allows(overlay, direction, other, port):
    """Whether the network policies allow TCP between a server and another party. Decided as Kubernetes does, without connecting."""
    labels = one(overlay, "StatefulSet")["spec"]["template"]["metadata"]["labels"]
    policies = [policy["spec"] for policy in of_kind(overlay, "NetworkPolicy")]
    policies = [spec for spec in policies if direction.title() in spec["policyTypes"] and selects(spec["podSelector"], labels)]
    side = {"egress": "to", "ingress": "from"}[direction]
    return not policies or any(
        ("ports" not in rule or {"protocol": "TCP", "port": port} in rule["ports"])
        and (side not in rule or any(is_peer(peer, other) for peer in rule[side]))
        for spec in policies
        for rule in spec.get(direction, [])
    )


class Manifests(unittest.TestCase):
    def test_every_kubernetes_version_knows_every_field(self):
        seen = {}
        for resource in sum(RENDERED.values(), OPTIONS):
            if resource["kind"] not in FOREIGN:
                seen[json.dumps(resource, sort_keys=True)] = resource
        for version in KUBERNETES:
            for resource in seen.values():
                with self.subTest(version=version, kind=resource["kind"], name=resource["metadata"]["name"]):
                    kubernetes_validate.validate(resource, version, strict=True)

    def test_no_overlay_has_two_resources_of_one_name(self):
        for name, resources in RENDERED.items():
            names = [(resource["kind"], resource["metadata"]["name"]) for resource in resources]
            self.assertEqual(len(names), len(set(names)), name)

    def test_pods_have_no_rights_that_they_don_t_need(self):
        for overlay, resources in RENDERED.items():
            for pod in pod_templates(resources):
                self.assertIs(pod["automountServiceAccountToken"], False, overlay)
                self.assertIs(pod["enableServiceLinks"], False, overlay)
                self.assertIs(pod["securityContext"]["runAsNonRoot"], True)
                self.assertEqual(pod["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"})
                for container in pod["containers"]:
                    rights = container["securityContext"]
                    self.assertIs(rights["allowPrivilegeEscalation"], False)
                    self.assertEqual(rights["capabilities"], {"drop": ["ALL"]})
                    self.assertIn("memory", container["resources"]["limits"])
                    self.assertIn("cpu", container["resources"]["requests"])
                    if container["image"].startswith("rookery"):
                        self.assertIs(rights["readOnlyRootFilesystem"], True)

    def test_selectors_find_the_pods(self):
        for overlay, resources in RENDERED.items():
            labels = [
                resource["spec"]["template"]["metadata"]["labels"] for resource in resources if resource["kind"] in ("StatefulSet", "Job")
            ]
            for resource in resources:
                selector = {
                    "Service": lambda spec: spec["selector"],
                    "PodDisruptionBudget": lambda spec: spec["selector"]["matchLabels"],
                    "NetworkPolicy": lambda spec: spec["podSelector"].get("matchLabels", {}),
                }.get(resource["kind"])
                if selector:
                    wanted = selector(resource["spec"]).items()
                    found = any(wanted <= pod.items() for pod in labels)
                    self.assertTrue(found, f"{overlay}: {resource['kind']} {resource['metadata']['name']}")

    def test_servers_avoid_each_other_on_nodes_without_a_zone(self):
        template = one("production", "StatefulSet")["spec"]["template"]
        (preference,) = template["spec"]["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
        term = preference["podAffinityTerm"]
        self.assertEqual(term["topologyKey"], "kubernetes.io/hostname")
        self.assertTrue(selects(term["labelSelector"], template["metadata"]["labels"]))

    def test_no_secret_is_in_a_config_map_or_in_the_environment(self):
        secret = re.compile(r"-----BEGIN|^\s*(password|headers)\s*=\s*\"[^\"]|[0-9a-f]{32}|[A-Za-z0-9+/]{40}", re.M)
        for text in ['password = "x"', "-----BEGIN EC PRIVATE KEY-----", os.urandom(32).hex()]:
            self.assertRegex(text, secret)
        for overlay, resources in RENDERED.items():
            maps = [text for one in resources if one["kind"] == "ConfigMap" for text in one["data"].values()]
            variables = [
                f"{variable['name']} {variable.get('value', '')}"
                for pod in pod_templates(resources)
                for container in pod["containers"]
                for variable in container.get("env", [])
            ]
            for text in maps + variables:
                self.assertNotRegex(text, secret, overlay)

    def test_no_manifest_chooses_who_may_register(self) -> None:
        files = [*(DEPLOY / "compose").glob("*.yml"), *(DEPLOY / "systemd").iterdir()]
        for text in [json.dumps([RENDERED, OPTIONS]), *(file.read_text() for file in files)]:
            self.assertNotRegex(text, r"registration *=|AUTH__REGISTRATION")

    def test_a_changed_configuration_or_image_gets_a_new_job(self):
        # Kubernetes refuses to change the pods of an existing Job.
        config = {"name": "rookery", "namespace": "rookery", "behavior": "merge", "literals": ["rookery.toml=# changed"]}
        changes = [{}, {"configMapGenerator": [config]}, {"images": [{"name": "rookery", "newTag": "next"}]}]
        for overlay in ("dev", "production", "autoscale"):
            rendered = [resource for change in changes for resource in render_with(f"overlays/{overlay}", **change)]
            jobs = {resource["metadata"]["name"] for resource in rendered if resource["kind"] == "Job"}
            self.assertEqual(len(jobs), len(changes), overlay)

    def test_the_rollback_finds_the_volume_of_the_single_server(self):
        [claim] = one("single", "StatefulSet")["spec"]["volumeClaimTemplates"]
        [volume] = one("rollback", "Job", "rookery-rollback")["spec"]["template"]["spec"]["volumes"]
        self.assertEqual(volume["persistentVolumeClaim"]["claimName"], claim["metadata"]["name"] + "-rookery-0")

    def test_the_autoscaler_alone_decides_how_many_servers_run(self):
        self.assertNotIn("replicas", one("autoscale", "StatefulSet")["spec"])
        target = one("autoscale", "HorizontalPodAutoscaler")["spec"]["scaleTargetRef"]
        self.assertEqual((target["kind"], target["name"]), ("StatefulSet", "rookery"))

    def test_images_have_the_version_of_the_program(self):
        version = subprocess.run([PROGRAM, "version"], check=True, capture_output=True, text=True).stdout.split()[1]
        images = {container["image"] for all_ in RENDERED.values() for pod in pod_templates(all_) for container in pod["containers"]}
        for file in (DEPLOY / "compose").glob("*.yml"):
            images |= {service["image"] for service in yaml.safe_load(file.read_text())["services"].values()}
        self.assertEqual({image for image in images if image.startswith("rookery")}, {f"rookery:{version}"})

    def test_one_compose_service_builds_the_image_and_no_other_pulls_it(self):
        services = yaml.safe_load((DEPLOY / "compose/cluster.yml").read_text())["services"]
        [builder] = [service for service in services.values() if "build" in service]
        others = [service for service in services.values() if service["image"] == builder["image"] and service is not builder]
        self.assertEqual({service.get("pull_policy") for service in others}, {"never"})


class Network(unittest.TestCase):
    PRIVATE, PUBLIC = "10.1.2.3", "203.0.113.7"

    def test_servers_reach_the_services_that_they_can_be_configured_for(self):
        anywhere = {"mail": defaults()["mail"]["port"], "mail with TLS": 465, "OpenSearch": 9200, "OTLP": 4317, "OTLP/HTTP": 4318}
        nearby = {"mail relay": 25, "clamd": 3310, "object store": 9000}
        for overlay in OVERLAYS:
            for service, port in (anywhere | nearby).items():
                with self.subTest(overlay=overlay, service=service):
                    self.assertTrue(allows(overlay, "egress", "another-namespace", port))
                    self.assertTrue(allows(overlay, "egress", self.PRIVATE, port))
                    self.assertEqual(allows(overlay, "egress", self.PUBLIC, port), service in anywhere)

    def test_the_rest_of_the_private_network_stays_closed(self):
        for overlay in OVERLAYS:
            for other in ("another-namespace", self.PRIVATE):
                for port in (22, 80, 443, 6443):
                    self.assertFalse(allows(overlay, "egress", other, port), (overlay, other, port))

    def test_the_component_for_an_identity_provider_opens_only_its_namespace(self):
        for other, is_open in [("keycloak", True), ("another-namespace", False), (self.PRIVATE, False)]:
            self.assertEqual(allows("identity-provider", "egress", other, 8443), is_open, other)

    def test_ingress_controllers_reach_the_servers(self):
        for namespace, is_open in [("traefik", True), ("ingress-nginx", True), ("another-namespace", False)]:
            self.assertEqual(allows("production", "ingress", namespace, "http"), is_open, namespace)

    def test_the_proxies_of_a_gateway_reach_the_servers(self):
        [gateway] = one("gateway", "HTTPRoute")["spec"]["parentRefs"]
        for namespace, is_open in [(gateway["namespace"], True), ("envoy-gateway-system", True), ("another-namespace", False)]:
            self.assertEqual(allows("gateway", "ingress", namespace, "http"), is_open, namespace)

    def test_overlays_trust_only_the_service_of_the_proxy(self) -> None:
        name = "{name}.{namespace}.svc".format(**one("proxy", "Service", "rookery-proxy")["metadata"])
        for overlay in ("single", "production", "autoscale"):
            self.assertEqual(tomllib.loads(configuration(overlay))["listen"]["trusted_proxies"], [name], overlay)

    def test_compose_trusts_only_its_proxy(self) -> None:
        for file in (DEPLOY / "compose").glob("*.yml"):
            services = yaml.safe_load(file.read_text())["services"]
            trusted = {service.get("environment", {}).get("ROOKERY__LISTEN__TRUSTED_PROXIES") for service in services.values()}
            self.assertEqual(trusted - {None}, {services["proxy"]["networks"]["default"]["ipv4_address"]}, file.name)

    def test_envoy_ends_no_response_for_its_length(self):
        for rule in one("gateway", "HTTPRoute")["spec"]["rules"]:
            self.assertEqual(rule.get("timeouts"), {"request": "0s", "backendRequest": "0s"}, rule["matches"])
        ingress = one("production", "Ingress")
        [path] = ingress["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual(ingress["metadata"]["annotations"]["projectcontour.io/response-timeout"], "infinity")
        self.assertEqual(ingress["metadata"]["annotations"]["projectcontour.io/websocket-routes"], path["path"])


class Scylla(unittest.TestCase):
    OLD, NEW = (one(folder, "ScyllaCluster", "scylla") for folder in ("scylla", "scylla-racks"))

    def test_both_manifests_are_the_database_that_production_expects(self):
        config = tomllib.loads(configuration("production"))["scylla"]
        for cluster in (self.OLD, self.NEW):
            centre = cluster["spec"]["datacenter"]
            self.assertEqual(config["contact_points"], ["{name}-client.{namespace}:9042".format(**cluster["metadata"])])
            self.assertEqual(config["replication"], f"{centre['name']}:{sum(rack['members'] for rack in centre['racks'])}")
            self.assertIn("--commitlog-sync=batch", cluster["spec"]["scyllaArgs"].split())

    def test_repairs_are_less_than_ten_days_apart_even_if_one_fails(self):
        for cluster in (self.OLD, self.NEW):
            [repair] = cluster["spec"]["repairs"]
            self.assertNotIn("keyspace", repair)
            weekdays = re.fullmatch(r"\d+ \d+ \* \* ([0-6,]+)", repair["cron"])[1].split(",")
            days = sorted(7 * week + int(day) for week in range(3) for day in weekdays)
            self.assertLess(max(later - day for day, later in zip(days, days[2:], strict=False)), 10)

    def test_a_new_cluster_has_each_replica_in_a_rack_on_machines_of_its_own(self):
        racks = self.NEW["spec"]["datacenter"]["racks"]
        names = {rack["name"] for rack in racks}
        self.assertEqual(len(names), 3)
        for rack in racks:
            [term] = rack["placement"]["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]
            others = {"key": "scylla/rack", "operator": "In", "values": sorted(names - {rack["name"]})}
            self.assertEqual(term, {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchExpressions": [others]}})

    def test_neither_manifest_takes_nodes_from_an_existing_cluster(self):
        # The operator refuses to change a rack's storage, and to remove a rack that has members.
        [rack] = self.OLD["spec"]["datacenter"]["racks"]
        self.assertEqual((rack["name"], rack["members"], rack["storage"]), ("rack1", 3, {"capacity": "100Gi"}))
        self.assertNotIn("rack1", [rack["name"] for rack in self.NEW["spec"]["datacenter"]["racks"]])


class Program(unittest.TestCase):
    """What the manifests say about the program is so."""

    def test_it_accepts_the_configuration_of_every_overlay(self):
        for overlay in OVERLAYS:
            with self.subTest(overlay):
                text = configuration(overlay)
                self.assertEqual(check_configuration(text, pod_environment(server(overlay))), "")
                self.assertIn("unknown key", check_configuration(text + "\n[log]\nlvl = 1\n", pod_environment(server(overlay))))

    def test_it_accepts_the_environment_of_every_compose_service(self):
        for file in sorted((DEPLOY / "compose").glob("*.yml")):
            text = re.sub(r"\$\{HOST:-(\w+)\}", r"\1", file.read_text())
            services = yaml.safe_load(text)["services"]
            ours = {name: service for name, service in services.items() if service["image"].startswith("rookery:")}
            self.assertTrue(ours, file)
            for name, service in ours.items():
                with self.subTest(file=file.name, service=name):
                    text = "# check-config: skip-missing-files"
                    self.assertEqual(check_configuration(text, service["environment"]), "")

    def test_it_listens_on_the_ports_that_pods_announce(self):
        for overlay in OVERLAYS:
            config = tomllib.loads(configuration(overlay))
            ports = {port["name"]: port["containerPort"] for port in server(overlay)["ports"]}
            listens = {"http": config["listen"]["address"], "admin": config["admin"]["listen"]}
            if "cluster" in config:
                listens |= {"gossip": config["cluster"]["gossip"], "link": config["cluster"]["link"]}
            self.assertEqual(ports, {name: int(address.rsplit(":", 1)[1]) for name, address in listens.items()}, overlay)

    def test_it_answers_the_probes(self):
        container = server("single")
        probes = {kind: container[kind]["httpGet"] for kind in ("startupProbe", "readinessProbe", "livenessProbe")}
        self.assertEqual({probe["port"] for probe in probes.values()}, {"admin"})
        with running_server(configuration("single")) as port:
            for kind, probe in probes.items():
                # Probes name the pod's address, which the server does not know.
                self.assertEqual(status(port, probe["path"], {"Host": "10.0.0.1:9090"}), 200, kind)
            self.assertEqual(status(port, "/healthz/other", {}), 404)

    def test_it_finds_every_file_that_the_configuration_names(self):
        with tempfile.TemporaryDirectory() as secrets:
            subprocess.run([DEPLOY / "make-secrets", secrets], check=True, capture_output=True)
            kept = {"/secrets": Path(secrets, "rookery"), "/link": Path(secrets, "link")}
            for overlay in OVERLAYS:
                mounts = {mount["mountPath"] for mount in server(overlay)["volumeMounts"]}
                for path in re.findall(r'^\w+ = "(/(?:secrets|link)/[^"]*)"', configuration(overlay), re.M):
                    folder, name = os.path.split(path)
                    self.assertIn(folder, mounts, overlay)
                    self.assertTrue((kept[folder] / name).is_file(), f"{overlay}: {path}")

    def test_kubernetes_waits_until_it_has_stopped(self):
        serve = (ROOT / "node/src/serve.rs").read_text()
        seconds = {name: int(value) for name, value in re.findall(r"const (\w+): Duration = Duration::from_secs\((\d+)\)", serve)}
        # Traces have another second.
        self.assertEqual(seconds["STOP_TIMEOUT"] + 1, STOP_BESIDES_DELAY)
        self.assertEqual(seconds["ROOMS_STOP_TIMEOUT"] + seconds["STOP_TIMEOUT"] + 1, STOP_LEAST)
        for overlay in OVERLAYS:
            delay = {**defaults()["listen"], **tomllib.loads(configuration(overlay))["listen"]}["stop_delay_s"]
            pod = one(overlay, "StatefulSet")["spec"]["template"]["spec"]
            hook = pod["containers"][0].get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)
            needed = hook + max(STOP_LEAST, delay + STOP_BESIDES_DELAY)
            self.assertGreaterEqual(pod["terminationGracePeriodSeconds"], needed, overlay)

    def test_clients_use_the_host_of_the_public_url(self):
        for overlay in ("single", "production", "autoscale"):
            rules = one(overlay, "Ingress")["spec"]["rules"]
            url = tomllib.loads(configuration(overlay))["listen"]["public_url"]
            self.assertEqual([f"https://{rule['host']}" for rule in rules], [url])


@contextlib.contextmanager
def running_server(text):
    """A server with this configuration but free ports and a folder of its own. Gives the port for probes."""
    with tempfile.TemporaryDirectory() as folder:
        token = Path(folder, "token")
        token.write_text("t" * 32)
        config = Path(folder, "rookery.toml")
        config.write_text(text)
        with socket.socket() as free:
            free.bind(("127.0.0.1", 0))
            port = free.getsockname()[1]
        environment = {
            "ROOKERY__LISTEN__ADDRESS": "127.0.0.1:0",
            # The name of the proxy resolves only in Kubernetes.
            "ROOKERY__LISTEN__TRUSTED_PROXIES": "127.0.0.1",
            "ROOKERY__ADMIN__LISTEN": f"127.0.0.1:{port}",
            "ROOKERY__ADMIN__TOKEN_FILE": str(token),
            "ROOKERY__AUTH__SEAL_SECRET_FILE": str(token),
            "ROOKERY__STORE__FOLDER": folder,
        }
        with subprocess.Popen(
            [PROGRAM, "serve", "--config", config], env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
        ) as process:
            try:
                assert "Rookery is at" in process.stdout.readline(), "the server did not start"
                yield port
            finally:
                process.send_signal(2)
                process.wait(20)


def status(port, path, headers):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    connection.request("GET", path, headers=headers)
    return connection.getresponse().status


if __name__ == "__main__":
    unittest.main()
