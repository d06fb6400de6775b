"""Checks the Helm chart without a cluster, and that it renders the same resources as the Kustomize overlays."""

import json
import os
import re
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
K8S = ROOT / "deploy/k8s"
CHART = K8S / "chart"
INSTANCE = "app.kubernetes.io/instance"


def namespaces(*names):
    return [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": name}}} for name in names]


# The values that correspond to the overlays.
SINGLE = {
    "host": "chat.example",
    "image": {"repository": "rookery"},
    "secrets": {"existing": "rookery", "existingLink": "rookery-link"},
    "networkPolicy": {"clients": namespaces("ingress-nginx", "traefik"), "database": namespaces("scylla")},
}
PRODUCTION = SINGLE | {"database": {"contactPoints": ["scylla-client.scylla:9042"], "replication": "dc1:3"}}
AUTOSCALE = PRODUCTION | {"cluster": {"autoscaling": {"enabled": True}}}
OPERATORS = PRODUCTION | {
    "serviceMonitor": {"enabled": True},
    "httpRoute": {"parentRefs": [{"name": "public", "namespace": "gateways"}]},
    "networkPolicy": {"clients": namespaces("gateways", "envoy-gateway-system"), "identityProvider": {"to": namespaces("keycloak")}},
}


class CommandError(Exception):
    pass


def run(*command, stdin=""):
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, env=os.environ | {"KUBECONFIG": os.devnull})
    if done.returncode != 0:
        raise CommandError(done.stdout + done.stderr)
    return done.stdout


def parse(text):
    return [resource for resource in yaml.safe_load_all(text) if resource]


def render(values, *options, release="rookery", namespace="rookery", chart=CHART):
    return parse(run("helm", "template", release, chart, "--namespace", namespace, "--values", "-", *options, stdin=json.dumps(values)))


def one(resources, kind):
    [found] = [resource for resource in resources if resource["kind"] == kind]
    return found


def pod(resources, kind):
    return one(resources, kind)["spec"]["template"]["spec"]


def normalise(value):
    """Removes the release's label, the suffixes of names, and the order of named items."""
    if isinstance(value, dict):
        return {key: normalise(item) for key, item in value.items() if key != INSTANCE}
    if isinstance(value, list):
        return sorted(map(normalise, value), key=lambda item: item.get("name", "") if isinstance(item, dict) else "")
    if isinstance(value, str):
        return re.sub(r"^rookery-([a-z0-9]{10}|migration)$", "rookery", value)
    return value


def comparable(resources):
    """The resources by kind and name, without the intended differences between the chart and the overlays."""
    found = {}
    for resource in normalise(resources):
        kind, metadata, spec = resource["kind"], resource["metadata"], resource.get("spec")
        name = metadata.pop("name").removeprefix("rookery-")
        metadata.pop("namespace", None)
        metadata.setdefault("labels", {"app.kubernetes.io/name": "rookery"})
        is_hook = "helm.sh/hook" in metadata.get("annotations", {})
        if kind == "Namespace" or name.startswith("test") or (is_hook and kind != "Job"):
            continue
        if kind == "ConfigMap":
            resource["data"] = tomllib.loads(resource["data"]["rookery.toml"])
        elif kind == "StatefulSet":
            spec["template"]["metadata"].setdefault("annotations", {}).pop("checksum/config", None)
        elif kind == "Job":
            metadata.pop("annotations", None)
        elif kind == "NetworkPolicy" and not spec["podSelector"]:
            # An overlay owns its namespace, but a release may share it.
            spec["podSelector"] = {"matchLabels": {"app.kubernetes.io/name": "rookery"}}
        found[f"{kind}/{name}"] = resource
    return found


class Drift(unittest.TestCase):
    maxDiff = None

    def test_the_chart_renders_the_same_resources_as_each_overlay(self):
        for overlay, values in {"single": SINGLE, "production": PRODUCTION, "autoscale": AUTOSCALE}.items():
            with self.subTest(overlay):
                expected = comparable(parse(run("kubectl", "kustomize", K8S / "overlays" / overlay)))
                found = comparable(render(values))
                self.assertCountEqual(found, expected)
                for name, resource in expected.items():
                    self.assertEqual(found[name], resource, name)

    def test_options_render_the_same_resources_as_components(self):
        found = comparable(render(OPERATORS))
        self.assertNotIn("Ingress/rookery", found)
        for component in ["gateway", "identity-provider", "prometheus-operator"]:
            for name, resource in comparable(parse(run("kubectl", "kustomize", K8S / "components" / component))).items():
                self.assertEqual(found[name], resource, name)

    def test_the_package_has_the_version_of_the_program_and_the_given_image(self):
        version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
        with tempfile.TemporaryDirectory() as folder:
            run(ROOT / "scripts/chart", folder, "registry.example/chat")
            resources = render(SINGLE | {"image": {}}, chart=Path(folder, f"rookery-{version}.tgz"))
        self.assertEqual(pod(resources, "StatefulSet")["containers"][0]["image"], f"registry.example/chat:{version}")


class Rendering(unittest.TestCase):
    def test_the_chart_passes_lint(self):
        for values in [SINGLE, AUTOSCALE, OPERATORS]:
            run("helm", "lint", "--strict", CHART, "--values", "-", stdin=json.dumps(values))

    def test_two_releases_can_share_any_namespace(self):
        for release in ["a", "b" * 37]:
            for resource in render(AUTOSCALE | OPERATORS, release=release, namespace="123"):
                self.assertEqual(resource["metadata"]["namespace"], "123")
                self.assertRegex(resource["metadata"]["name"], f"^{release}-rookery")
                self.assertLessEqual(len(resource["metadata"]["name"]), 63)
                spec = resource.get("spec", {})
                if (selector := spec.get("selector", spec.get("podSelector"))) is not None:
                    self.assertEqual(selector.get("matchLabels", selector)[INSTANCE], release)

    def test_rendering_is_repeatable(self):
        self.assertEqual(render(PRODUCTION), render(PRODUCTION))

    def test_the_configuration_keeps_types_and_nested_sections(self):
        config = {
            "files": {"user_mib": 20_000_000, "room_mib": 0, "in_encrypted_rooms": False, "types": ["image/*"]},
            "sso": {"work": {"issuer": 'https://id.example/?a=<"é">&b=\\'}},
            "telemetry": {"ratio": 0.5},
        }
        found = tomllib.loads(one(render(SINGLE | {"config": config}), "ConfigMap")["data"]["rookery.toml"])
        self.assertEqual({section: found[section] for section in config}, config)
        self.assertIs(type(found["files"]["user_mib"]), int)

    def test_options_reach_their_resources(self):
        resources = render(
            SINGLE,
            "--set=image.pullSecrets={pull},nodeSelector.disk=ssd,tolerations[0].key=chat,config.listen.stop_delay_s=60",
            "--set=ingress.className=traefik,ingress.tlsSecret=tls,ingress.annotations.a=b,podAnnotations.c=d",
            "--set=persistence.storageClass=fast,networkPolicy.extraEgress[0].ports[0].port=8443",
        )
        server, ingress, spec = one(resources, "StatefulSet")["spec"], one(resources, "Ingress"), pod(resources, "StatefulSet")
        self.assertEqual(spec["imagePullSecrets"], [{"name": "pull"}])
        self.assertEqual((spec["nodeSelector"], spec["tolerations"]), ({"disk": "ssd"}, [{"key": "chat"}]))
        self.assertGreaterEqual(spec["terminationGracePeriodSeconds"], 60 + 11)
        self.assertEqual(server["template"]["metadata"]["annotations"]["c"], "d")
        self.assertEqual(server["volumeClaimTemplates"][0]["spec"]["storageClassName"], "fast")
        self.assertEqual((ingress["spec"]["ingressClassName"], ingress["spec"]["tls"][0]["secretName"]), ("traefik", "tls"))
        self.assertEqual(ingress["metadata"]["annotations"]["a"], "b")
        self.assertEqual(comparable(resources)["NetworkPolicy/extra"]["spec"]["egress"], [{"ports": [{"port": 8443}]}])

    def test_the_ingress_and_the_policies_can_be_switched_off(self):
        kinds = {resource["kind"] for resource in render(PRODUCTION, "--set=ingress.enabled=false,networkPolicy.enabled=false")}
        self.assertFalse(kinds & {"Ingress", "NetworkPolicy"})

    def test_wrong_values_are_refused_with_their_name(self):
        for setting, reason in {
            "host=": "/host",
            "host=https://chat.example": "/host",
            "image.repository=": "/image/repository",
            "image.repository=rookery:1": "/image/repository",
            "replicaCount=3": "replicaCount",
            "ingress.class=nginx": "'class'",
            "cluster.replicas=-1": "/cluster/replicas",
            "cluster.replicas=11": "maxReplicas",
            "database.contactPoints={database}": "/database/contactPoints",
            "database.replication=0": "/database/replication",
            "persistence.size=10": "/persistence/size",
            "networkPolicy.identityProvider.ports={0}": "/networkPolicy/identityProvider/ports",
            "fullnameOverride=1st": "fullnameOverride",
            "config.listen.address=0.0.0.0:80": "config.listen.address",
            "config.sso.work.client_secret=x": "config.sso.work.client_secret_file",
            "secrets.existing=": "Argo CD",
            "secrets.existingLink=": "Argo CD",
        }.items():
            with self.subTest(setting), self.assertRaisesRegex(CommandError, reason):
                render(AUTOSCALE, "--set", setting)


if __name__ == "__main__":
    unittest.main()
