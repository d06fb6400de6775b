"""What runs on Kubernetes: Traefik, and the servers from the chart or from the overlay `production`."""

import json
import os
import re
import string
from contextlib import suppress

import yaml
from harness import HERE, ROOT, run, wait_for

K8S = ROOT / "deploy/k8s"
SERVERS = "app.kubernetes.io/component=server"


def kubectl(*arguments, namespace="rookery"):
    return run("kubectl", "--namespace", namespace, *arguments)


def get(*arguments, **options):
    return json.loads(kubectl("get", *arguments, "--output=json", **options))


def helm(*arguments, stdin=""):
    return run("helm", "--namespace=rookery", "--timeout=10m", *arguments, stdin=stdin)


def admin(command, pod="rookery-0"):
    return kubectl("exec", pod, "--", "rookery", "admin", command)


def members(pod="rookery-0"):
    """The servers of the cluster, as this one sees them."""
    return [json.loads(line) for line in admin("nodes", pod).splitlines()]


def nodes_by_zone():
    label, zones = "topology.kubernetes.io/zone", {}
    for node in get("nodes", "--selector", label)["items"]:
        zones.setdefault(node["metadata"]["labels"][label], []).append(node["metadata"]["name"])
    assert len(zones) == 3, f"the cluster needs three values of the label {label}, but has {list(zones)}"
    return [nodes for _, nodes in sorted(zones.items())]


def servers_on(nodes):
    return [pod["metadata"]["name"] for pod in get("pods", "--selector", SERVERS)["items"] if pod["spec"].get("nodeName") in nodes]


def await_servers(count, image):
    """Waits until so many servers run this image and form one cluster."""
    kubectl("rollout", "status", "statefulset/rookery", "--timeout=300s")
    for field in ["availableReplicas", "replicas"]:
        kubectl("wait", "statefulset/rookery", f"--for=jsonpath={{.status.{field}}}={count}", "--timeout=300s")
    images = [pod["spec"]["containers"][0]["image"] for pod in get("pods", "--selector", SERVERS)["items"]]
    assert images == [image] * count, images
    wait_for(f"{count} ready members", lambda: [member["state"] for member in members()].count("ready") == count)


def peers(*addresses):
    return [{"ipBlock": {"cidr": f"{address}/32"}} for address in addresses]


def ipv4_egress(component):
    """A component's rules without their IPv6 networks: the test uses only IPv4, and the cluster need not support more."""
    rules = yaml.safe_load((K8S / "components" / component / "network-policy.yaml").read_text())["spec"]["egress"]
    for rule in rules:
        if "to" in rule:
            rule["to"] = [peer for peer in rule["to"] if ":" not in peer.get("ipBlock", {}).get("cidr", "")]
    return rules


def variables(table, prefix="ROOKERY"):
    """A configuration as environment variables."""
    for key, value in table.items():
        name = f"{prefix}__{key.upper()}"
        yield from variables(value, name) if isinstance(value, dict) else [{"name": name, "value": str(value)}]


class Installation:
    def __init__(self, scope, services, ingress_node):
        self.scope, self.services = scope, services
        for namespace in ["rookery", "traefik"]:
            # This fails if the namespace exists, so the test deletes only what it has created.
            kubectl("create", "namespace", namespace)
            scope.callback(kubectl, "delete", "namespace", namespace, "--wait=false")
            scope.callback(self.save_logs, namespace)
        kubectl("apply", "--filename", K8S / "base/namespace.yaml")
        kubectl("create", "secret", "tls", "rookery-tls", "--cert", services.pem, "--key", services.pem)
        kubectl("create", "secret", "generic", "services", *[f"--from-literal={key}={value}" for key, value in services.secrets.items()])
        self.url = self.start_ingress(ingress_node)
        # Uploaders don't refresh their tokens, and the checker's users register themselves.
        auth = {"access_token_minutes": 60, "provider_check_s": 30, "registration": "open"}
        self.config = services.config() | {"listen": {"public_url": self.url}, "auth": auth}

    def start_ingress(self, node):
        """Returns its URL. A TCP relay on loopback takes the place of a load balancer and a DNS record."""
        image = os.environ.get("TRAEFIK", "docker.io/library/traefik:v3.7.1")
        run(
            "kubectl",
            "apply",
            "--filename=-",
            stdin=string.Template((HERE / "traefik.yaml").read_text()).substitute(image=image, node=node),
        )
        kubectl("rollout", "status", "deployment/traefik", "--timeout=300s", namespace="traefik")
        port = get("service/traefik", namespace="traefik")["spec"]["ports"][0]["nodePort"]
        address = next(one["address"] for one in get("node", node)["status"]["addresses"] if one["type"] == "InternalIP")
        self.scope.start(
            "relay", "socat", "-d", "-d", "TCP4-LISTEN:0,bind=127.0.0.1,fork,backlog=128,nodelay", f"TCP:{address}:{port},nodelay"
        )
        listening = wait_for("the relay", lambda: re.search(r"listening on .*:(\d+)\n", self.scope.log("relay")))
        return f"https://localhost:{listening[1]}"

    def apply_chart(self, image, replicas=3, allows_provider=True, resolves_proxy=True):
        repository, tag = image.rsplit(":", 1)
        values = {
            "host": "localhost",
            "image": {"repository": repository, "tag": tag},
            "database": {"contactPoints": self.services.contact_points, "replication": "dc1:3"},
            "cluster": {"replicas": replicas},
            "secrets": {"extra": ["services"]},
            "config": self.config,
            "networkPolicy": {
                "clients": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "traefik"}}}],
                "database": peers(*self.services.addresses),
                "identityProvider": {"to": peers(self.services.address) if allows_provider else []},
                "push": False,
                "services": False,
                "extraEgress": ipv4_egress("push") + ipv4_egress("services"),
            },
        }
        if resolves_proxy:
            values["proxy"] = {"namespace": "traefik", "podLabels": {"app.kubernetes.io/name": "traefik"}}
        else:
            networks = [f"{pod['status']['podIP']}/32" for pod in get("pods", namespace="traefik")["items"]]
            values["config"] = self.config | {"listen": self.config["listen"] | {"trusted_proxies": networks}}
        helm("upgrade", "--install", "rookery", K8S / "chart", "--values=-", stdin=json.dumps(values))
        await_servers(replicas, image)

    def apply_overlay(self, image):
        """Uses the Secrets that the chart has left."""
        services, folder = self.services, self.scope.folder
        kubectl("patch", "secret/rookery", "--patch", json.dumps({"stringData": services.secrets}))
        environment = list(variables(self.config | {"scylla": {"contact_points": ",".join(services.contact_points)}}))
        database = {"to": peers(*services.addresses), "ports": [{"port": int(services.contact_points[0].split(":")[1])}]}
        changes = [
            ({"kind": "Ingress"}, "replace", "/spec/rules/0/host", "localhost"),
            ({"kind": "Ingress"}, "replace", "/spec/tls/0/hosts/0", "localhost"),
            ({"name": "database"}, "replace", "/spec/egress/0", database),
            ({"name": "identity-provider"}, "replace", "/spec/egress/0/to", peers(services.address)),
            *[({"name": name}, "replace", "/spec/egress", ipv4_egress(name)) for name in ["push", "services"]],
            *[({"kind": "StatefulSet|Job"}, "add", "/spec/template/spec/containers/0/env/-", variable) for variable in environment],
        ]
        repository, tag = image.rsplit(":", 1)
        kustomization = {
            "namespace": "rookery",
            "resources": [os.path.relpath(K8S / "overlays/production", folder)],
            "components": [os.path.relpath(K8S / "components/identity-provider", folder)],
            "images": [{"name": "rookery", "newName": repository, "newTag": tag}],
            "patches": [{"target": on, "patch": json.dumps([{"op": op, "path": path, "value": value}])} for on, op, path, value in changes],
        }
        (folder / "kustomization.yaml").write_text(json.dumps(kustomization))
        kubectl("apply", "--filename", K8S / "proxy-service.yaml", namespace="traefik")
        applied = kubectl("apply", "--kustomize", folder, "--output=name").split()
        [job] = [name for name in applied if name.startswith("job")]
        kubectl("wait", job, "--for=condition=Complete", "--timeout=300s")
        await_servers(3, image)

    def save_logs(self, namespace):
        for pod in kubectl("get", "pods", "--output=name", namespace=namespace).split():
            # A pod that has not started, or whose node is off, has no log.
            with suppress(AssertionError):
                (self.scope.folder / f"{pod.removeprefix('pod/')}.log").write_text(kubectl("logs", pod, namespace=namespace))
