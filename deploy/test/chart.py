"""Checks the Helm chart without a cluster, and that it renders the same resources as the Kustomize overlays."""

import base64
import contextlib
import http.server
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading
import tomllib
import unittest
from collections.abc import Iterator
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
K8S = ROOT / "deploy/k8s"
CHART = K8S / "chart"
INSTANCE = "app.kubernetes.io/instance"
COMPONENT = "app.kubernetes.io/component"
NODE = "ROOKERY__CLUSTER__NODE"
POD_KINDS = {"StatefulSet", "Job", "Pod"}
# The commit of 0.3.0, whose chart was the first.
FIRST_CHART = "bf25a94f"


def namespaces(*names):
    return [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": name}}} for name in names]


# The values that correspond to the overlays.
SINGLE = {
    "host": "chat.example",
    "image": {"repository": "rookery"},
    "proxy": {"namespace": "traefik", "podLabels": {"app.kubernetes.io/name": "traefik"}},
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
CHECKED = {"check": {"enabled": True}}
# For the API server of these tests, which knows neither kind.
PLAIN = SINGLE | {"ingress": {"enabled": False}, "networkPolicy": {"enabled": False}}
PROXY_POD = {"metadata": {"labels": SINGLE["proxy"]["podLabels"] | {"pod-template-hash": "1"}}, "spec": {}}
# Has every kind of pod.
GROWING = PRODUCTION | CHECKED | {"cluster": {"fromSingleServer": True}, "config": {"files": {"store": "s3"}}}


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


@contextlib.contextmanager
def kubernetes(*paths: str, proxy_pod: dict = PROXY_POD, gateway_class: str = "") -> Iterator[list[str]]:
    """Runs an API server with only the objects at these paths, such as secrets/rookery, and a proxy. Yields Helm's options for it."""
    kinds = {"v1": ["Secret", "ConfigMap", "Pod", "Service", "ServiceAccount", "PersistentVolumeClaim"], "apps/v1": ["StatefulSet"]}
    responses = {"/api/v1/namespaces/rookery/serviceaccounts": {"apiVersion": "v1", "kind": "ServiceAccountList", "items": []}}
    responses |= {f"/api/v1/namespaces/rookery/{path}": {"apiVersion": "v1", "kind": "Secret"} for path in paths}
    responses["/api/v1/namespaces/traefik/pods"] = {"apiVersion": "v1", "kind": "PodList", "items": [proxy_pod]}
    if gateway_class:
        kinds |= {"gateway.networking.k8s.io/v1": ["Gateway", "HTTPRoute"], "networking.gke.io/v1": ["HealthCheck"]}
        gateway = {"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "spec": {"gatewayClassName": gateway_class}}
        responses["/apis/gateway.networking.k8s.io/v1/namespaces/gateways/gateways/public"] = gateway
    groups = {version.removesuffix("/v1"): {"groupVersion": version, "version": "v1"} for version in kinds if version != "v1"}
    responses |= {
        "/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"},
        "/api": {"versions": ["v1"]},
        "/apis": {"groups": [{"name": name, "versions": [version], "preferredVersion": version} for name, version in groups.items()]},
    }
    for version, names in kinds.items():
        resources = [{"name": f"{kind.lower()}s", "kind": kind, "namespaced": True} for kind in names]
        responses[f"/api{'s' * ('/' in version)}/{version}"] = {"groupVersion": version, "resources": resources}

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            found = responses.get(self.path.partition("?")[0])
            self.send_response(200 if found else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(found or {}).encode())

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield ["--dry-run=server", f"--kube-apiserver=http://127.0.0.1:{server.server_port}", "--disable-openapi-validation"]
        finally:
            server.shutdown()


def one(resources, kind):
    [found] = [resource for resource in resources if resource["kind"] == kind]
    return found


def pod(resources, kind):
    return one(resources, kind)["spec"]["template"]["spec"]


def pods(resources):
    """The metadata and specification of each pod, by component."""
    templates = [resource.get("spec", {}).get("template", resource) for resource in resources if resource["kind"] in POD_KINDS]
    return {template["metadata"]["labels"][COMPONENT]: template for template in templates}


def configuration(resources):
    return tomllib.loads(one(resources, "ConfigMap")["data"]["rookery.toml"])


def secret(resources, name, key):
    [found] = [resource for resource in resources if (resource["kind"], resource["metadata"]["name"]) == ("Secret", name)]
    return base64.b64decode(found["data"][key]).decode()


def normalise(value):
    """Removes the release's label, the suffixes of names, and the order of named items."""
    if isinstance(value, dict):
        return {key: normalise(item) for key, item in value.items() if key != INSTANCE}
    if isinstance(value, list):
        return sorted(map(normalise, value), key=lambda item: item.get("name", "") if isinstance(item, dict) else "")
    if isinstance(value, str):
        value = re.sub(r"rookery-proxy-[0-9a-f]{8}", "rookery-proxy", value)
        return re.sub(r"^rookery-([a-z0-9]{10}|migration|hooks)$", "rookery", value)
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
        if kind == "Namespace" or name.startswith(("test", "check")) or (is_hook and kind != "Job"):
            continue
        if kind == "ConfigMap":
            resource["data"] = tomllib.loads(resource["data"]["rookery.toml"])
        elif kind == "StatefulSet":
            spec["template"]["metadata"].setdefault("annotations", {}).pop("checksum/config", None)
        elif kind == "Job":
            metadata.pop("annotations", None)
            # A hook has a deletion policy instead.
            spec.pop("ttlSecondsAfterFinished", None)
            # A hook has its configuration in a Secret.
            spec["template"]["spec"]["volumes"] = [one for one in spec["template"]["spec"]["volumes"] if one["name"] != "config"]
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
                proxy = parse((K8S / "proxy-service.yaml").read_text())
                expected = comparable(parse(run("kubectl", "kustomize", K8S / "overlays" / overlay)) + proxy)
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

    def test_maintenance_runs_the_same_pod_as_its_component(self):
        for overlay, values in {"single": SINGLE, "production": PRODUCTION}.items():
            with self.subTest(overlay), tempfile.TemporaryDirectory(dir=K8S) as folder:
                kustomization = {"resources": [f"../overlays/{overlay}"], "components": ["../components/maintenance"]}
                Path(folder, "kustomization.yaml").write_text(json.dumps(kustomization))
                expected = comparable(parse(run("kubectl", "kustomize", folder)))["StatefulSet/rookery"]
                self.assertEqual(comparable(render(values | {"maintenance": True}))["StatefulSet/rookery"], expected)

    def test_the_chart_has_the_current_alerts_and_dashboards(self):
        resources = render(SINGLE, "--set=prometheusRule.enabled=true,dashboards.enabled=true", "--show-only=templates/monitoring.yaml")
        remedy = "run: cp -R deploy/prometheus/rules.yml deploy/dashboards deploy/k8s/chart/files"
        rules = yaml.safe_load((ROOT / "deploy/prometheus/rules.yml").read_text())
        self.assertTrue(one(resources, "PrometheusRule")["spec"] == rules, remedy)
        dashboards = {f"rookery-{file.name}": file.read_text() for file in (ROOT / "deploy/dashboards").iterdir()}
        self.assertTrue(one(resources, "ConfigMap")["data"] == dashboards, remedy)

    def test_the_package_has_the_version_of_the_program_and_the_given_image(self):
        version = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
        with tempfile.TemporaryDirectory() as folder:
            run(ROOT / "scripts/chart", folder, "registry.example/chat")
            resources = render(SINGLE | {"image": {}}, chart=Path(folder, f"rookery-{version}.tgz"))
        self.assertEqual(pod(resources, "StatefulSet")["containers"][0]["image"], f"registry.example/chat:{version}")


class Rendering(unittest.TestCase):
    def test_the_chart_passes_lint(self):
        for values in [SINGLE, AUTOSCALE, OPERATORS, GROWING]:
            run("helm", "lint", "--strict", CHART, "--values", "-", stdin=json.dumps(values))

    def test_two_releases_can_share_any_namespace(self):
        for release in ["a", "b" * 37]:
            for resource in render(AUTOSCALE | OPERATORS, release=release, namespace="123"):
                is_for_proxy = resource["metadata"]["labels"].get(COMPONENT) == "proxy"
                self.assertEqual(resource["metadata"]["namespace"], "traefik" if is_for_proxy else "123")
                self.assertRegex(resource["metadata"]["name"], f"^{release}-rookery")
                self.assertLessEqual(len(resource["metadata"]["name"]), 63)
                spec = resource.get("spec", {})
                if (selector := spec.get("selector", spec.get("podSelector"))) is not None and not is_for_proxy:
                    self.assertEqual(selector.get("matchLabels", selector)[INSTANCE], release)

    def test_rendering_is_repeatable(self):
        self.assertEqual(render(PRODUCTION), render(PRODUCTION))

    def test_the_configuration_keeps_types_and_nested_sections(self):
        config = {
            "files": {"user_mib": 20_000_000, "room_mib": 0, "in_encrypted_rooms": False, "types": ["image/*"]},
            "sso": {"work": {"issuer": 'https://id.example/?a=<"é">&b=\\'}},
            "telemetry": {"ratio": 0.5},
        }
        found = configuration(render(SINGLE | {"config": config}))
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

    def test_the_route_has_timeouts_unless_its_gateway_rejects_them(self) -> None:
        for gateway_class, timeouts, expected in [("envoy", None, True), ("gke-l7-rilb", None, False), ("envoy", False, False)]:
            with self.subTest(gateway_class, timeouts=timeouts), kubernetes("secrets/rookery", gateway_class=gateway_class) as options:
                resources = render(PLAIN | {"httpRoute": OPERATORS["httpRoute"] | {"timeouts": timeouts}}, *options)
                self.assertEqual("timeouts" in one(resources, "HTTPRoute")["spec"]["rules"][0], expected)

    def test_wrong_values_are_refused_with_their_name(self):
        for setting, reason in {
            "host=": "/host",
            "host=https://chat.example": "/host",
            "image.repository=": "/image/repository",
            "image.repository=rookery:1": "/image/repository",
            "proxy.namespace=": "both proxy.namespace and proxy.podLabels",
            "extraEnv[0].name=ROOKERY_AUTH__REGISTRATION": "ROOKERY_AUTH__REGISTRATION in extraEnv",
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
            "config.backup.to=/data": "config.backup.to",
            "backup.to=bucket/prefix": "/backup/to",
            "backup.to=s3://bucket": "backup.to is for a single server",
            "backup.restoreFrom=s3://bucket": "backup.restoreFrom is for a single server",
            "cluster.fromSingleServer=true": "config.files.store",
            "secrets.existing=": "Argo CD",
            "secrets.existingLink=": "Argo CD",
        }.items():
            with self.subTest(setting), self.assertRaisesRegex(CommandError, reason):
                render(AUTOSCALE, "--set", setting)

    def test_backup_values_reach_the_configuration_only_if_they_are_used(self):
        self.assertNotIn("backup", configuration(render(SINGLE)))
        resources = render(SINGLE | {"backup": {"to": "s3://a/b", "intervalSeconds": 2_592_000, "restoreFrom": "s3://c"}})
        self.assertEqual(
            configuration(resources)["backup"], {"to": "s3://a/b", "interval_s": 2_592_000, "keep": 7, "restore_from": "s3://c"}
        )
        self.assertGreater(pod(resources, "StatefulSet")["containers"][0]["startupProbe"]["failureThreshold"], 3600)

    def test_backups_in_a_folder_need_a_volume_of_their_own(self):
        mounted = SINGLE | {"extraVolumeMounts": [{"name": "backups", "mountPath": "/backups"}]}
        render(mounted | {"backup": {"to": "/backups"}})
        for folder in ["/data/backups", "/backups2", "/backups/../data"]:
            with self.subTest(folder), self.assertRaisesRegex(CommandError, "volume of its own"):
                render(mounted | {"backup": {"to": folder}})

    def test_urls_with_credentials_are_only_in_secrets(self):
        url, override = "http://ada:hidden@service.example:3128", {"secretRef": {"name": "mine"}}
        config = {"outbound": {"proxy": url}, "telemetry": {"endpoint": url, "ratio": 0.5}, "sso": {"my_work": {"issuer": url}}}
        values = GROWING | {"config": GROWING["config"] | config, "extraEnvFrom": [override]}
        resources = render(values)
        self.assertNotIn("hidden", json.dumps(resources))
        self.assertEqual(configuration(resources)["telemetry"], {"ratio": 0.5})
        source, later = pods(resources)["server"]["spec"]["containers"][0]["envFrom"]
        self.assertEqual(later, override)
        for key in ["OUTBOUND__PROXY", "TELEMETRY__ENDPOINT", "SSO__MY_WORK__ISSUER"]:
            self.assertEqual(secret(resources, source["secretRef"]["name"], f"ROOKERY__{key}"), url)
        of_jobs = tomllib.loads(secret(resources, "rookery-hooks", "rookery.toml"))
        self.assertEqual({section: of_jobs[section] for section in config}, config)
        changed = render(values, f"--set=config.outbound.proxy={url}0")
        self.assertNotEqual(pods(changed)["server"]["metadata"], pods(resources)["server"]["metadata"])

    def test_registration_is_left_to_the_server_and_the_notes_say_how_users_get_in(self) -> None:
        output = run("helm", "install", "rookery", CHART, "--dry-run=client", "--values", "-", stdin=json.dumps(PRODUCTION))
        manifests, notes = output.split("NOTES:")
        self.assertNotRegex(manifests, r"(?i)auth(\.|__)registration")
        self.assertRegex(notes, "(?s)admin setup-link.*admin create-invite")

    def test_values_reach_the_pods_that_the_manual_names(self):
        of_rookery = {"server", "check", "migration", "copy"}
        everywhere = of_rookery | {"test"}
        lists = ["extraEnv", "extraEnvFrom", "extraVolumes", "extraVolumeMounts", "initContainers", "sidecars"]
        maps = ["commonLabels", "commonAnnotations", "nodeSelector", "podSecurityContext", "containerSecurityContext"]
        expected = {
            **{f"{key}.a": everywhere for key in [*maps, "affinity.nodeAffinity"]},
            **{f"{key}[0].name": of_rookery for key in lists},
            **{f"{key}.b": {"server"} for key in ["podLabels", "podAnnotations", "affinity.podAntiAffinity", "probes.liveness"]},
            **{f"jobs.{key}.b": everywhere - {"server"} for key in ["podLabels", "podAnnotations"]},
            "priorityClassName": everywhere,
            "serviceAccount.name": everywhere,
            "topologySpreadConstraints[0].a": {"server"},
            "extraVolumes[1].persistentVolumeClaim.claimName": {"server", "copy"},
        }
        marks = {path: f"mark-{number}" for number, path in enumerate(expected)}
        options = [f"--set={path}={mark}" for path, mark in marks.items()]
        found = pods(render(GROWING, "--set=serviceAccount.create=false", *options))
        for path, mark in marks.items():
            self.assertEqual({name for name, template in found.items() if f'"{mark}"' in json.dumps(template)}, expected[path], path)

    def test_no_value_replaces_a_label_of_selectors(self):
        labels = {INSTANCE: "other", COMPONENT: "other"}
        found = pods(render(SINGLE | {"podLabels": labels, "commonLabels": labels}))["server"]
        self.assertEqual(found["metadata"]["labels"][INSTANCE], "rookery")

    def test_the_examples_for_platforms_have_their_effect(self):
        for example in re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/operate/kubernetes-platforms.md").read_text(), re.S):
            render(GROWING | yaml.safe_load(example), "--set=config.files.store=s3")
        resources = render(GROWING, "--set=openshift=true,ipv6=true,ingress.tls=false,service.type=LoadBalancer,service.port=443")
        self.assertNotRegex(json.dumps(resources), 'runAsUser|runAsGroup|fsGroup"')
        self.assertNotIn("0.0.0.0:", json.dumps(configuration(resources)))
        self.assertNotIn("tls", one(resources, "Ingress")["spec"])
        service = comparable(resources)["Service/rookery"]["spec"]
        self.assertEqual((service["type"], service["ports"][0]["port"]), ("LoadBalancer", 443))
        self.assertIn("http://rookery:443", json.dumps(pods(resources)["test"]))


class Proxies(unittest.TestCase):
    def test_only_the_named_pods_are_trusted_and_every_pod_may_connect(self) -> None:
        names = set()
        for namespace in ["one", "other"]:
            resources = render(SINGLE | {"networkPolicy": {}}, namespace=namespace)
            [service] = [resource for resource in resources if resource["metadata"]["namespace"] == "traefik"]
            names.add(name := service["metadata"]["name"])
            self.assertEqual((service["spec"]["clusterIP"], service["spec"]["selector"]), ("None", SINGLE["proxy"]["podLabels"]))
            self.assertEqual(configuration(resources)["listen"]["trusted_proxies"], [f"{name}.traefik.svc"])
            self.assertNotIn("from", comparable(resources)["NetworkPolicy/clients"]["spec"]["ingress"][0])
        self.assertEqual(len(names), 2)

    def test_a_load_balancer_is_trusted_alone_or_beside_the_pods(self) -> None:
        values = SINGLE | {"config": {"listen": {"trusted_proxies": ["10.0.200.0/24"]}}}
        for proxy, expected in [({}, []), (SINGLE["proxy"], ["rookery-proxy.traefik.svc"])]:
            found = comparable(render(values | {"proxy": proxy}))
            self.assertEqual(found["ConfigMap/rookery"]["data"]["listen"]["trusted_proxies"], [*expected, "10.0.200.0/24"])
            self.assertEqual("Service/proxy" in found, bool(proxy))

    def test_values_without_a_proxy_are_refused(self) -> None:
        with self.assertRaisesRegex(CommandError, "name the pods of your ingress controller"):
            render(SINGLE | {"proxy": {}})

    def test_labels_that_match_no_pod_are_refused(self) -> None:
        with kubernetes("secrets/rookery") as options, self.assertRaisesRegex(CommandError, "no pod in the namespace traefik"):
            render(PLAIN, *options, "--set=proxy.podLabels.role=edge")

    def test_a_controller_in_the_network_of_its_node_needs_addresses(self) -> None:
        with kubernetes("secrets/rookery", proxy_pod=PROXY_POD | {"spec": {"hostNetwork": True}}) as options:
            render(PLAIN, *options, "--set=config.listen.trusted_proxies={10.0.0.0/24}")
            with self.assertRaisesRegex(CommandError, "their node's network"):
                render(PLAIN, *options)


class Hooks(unittest.TestCase):
    def test_the_check_sees_what_a_server_will_see(self):
        for values in [SINGLE, PRODUCTION]:
            variables = [{"name": "ROOKERY__LOG__LEVEL", "value": "debug"}, {"name": "ROOKERY_PORT", "value": "tcp://10.0.0.1:80"}]
            environment = {"extraEnv": variables, "extraEnvFrom": [{"configMapRef": {"name": "more"}}]}
            resources = render(values | CHECKED | environment, "--set=secrets.extra={more}")
            self.assertEqual(tomllib.loads(secret(resources, "rookery-hooks", "rookery.toml")), configuration(resources))
            check, server = (pods(resources)[component]["spec"] for component in ["check", "server"])
            for field in ["image", "envFrom", "volumeMounts", "securityContext"]:
                self.assertEqual(check["containers"][0][field], server["containers"][0][field])
            of_check, of_server = ([one for one in spec["containers"][0]["env"] if one["name"] != NODE] for spec in [check, server])
            self.assertEqual(of_check, of_server)
            self.assertEqual((check["enableServiceLinks"], server["enableServiceLinks"]), (False, False))
            for volume in server["volumes"]:
                self.assertTrue(volume["name"] in ["config", "data"] or volume in check["volumes"], volume)

    def test_by_default_the_check_never_waits_for_a_resource_that_may_come_later(self):
        self.assertNotIn("check", pods(render(SINGLE)))
        parent = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (parent / "Chart.yaml").write_text("{apiVersion: v2, name: parent, version: 1.0.0}")
        shutil.copytree(CHART, parent / "charts/rookery")
        options = self.enterContext(kubernetes("secrets/rookery"))
        self.assertIn("check", pods(render(PLAIN, *options)))
        self.assertIn("check", pods(render({"rookery": PLAIN}, *options, "--is-upgrade", chart=parent)))
        for name, more in {
            "Secret later": {"secrets": {"existing": "later"}},
            "ConfigMap later": {"extraEnvFrom": [{"configMapRef": {"name": "later"}}]},
        }.items():
            with self.subTest(name):
                values = PLAIN | more
                self.assertNotIn("check", pods(render(values, *options)))
                self.assertNotIn("check", pods(render({"rookery": values}, *options, "--is-upgrade", chart=parent)))
                for refused in [(values, "--is-upgrade"), (values | CHECKED,)]:
                    with self.assertRaisesRegex(CommandError, f"{name} is missing"):
                        render(*refused, *options)

    def test_the_copy_follows_the_check_and_the_migration_and_reaches_the_bucket(self):
        resources = render(GROWING)
        jobs = [resource["metadata"] for resource in resources if resource["kind"] == "Job"]
        jobs.sort(key=lambda job: int(job["annotations"]["helm.sh/hook-weight"]))
        self.assertEqual([job["labels"][COMPONENT] for job in jobs], ["check", "migration", "copy"])
        policies = {resource["metadata"]["name"]: resource["spec"] for resource in resources if resource["kind"] == "NetworkPolicy"}
        for name in ["dns", "database", "push", "services"]:
            for rule in policies[f"rookery-{name}"]["egress"]:
                self.assertIn(rule, policies["rookery-hooks"]["egress"])

    def test_only_deletion_policies_remove_the_jobs(self) -> None:
        jobs = [resource for resource in render(GROWING) if resource["kind"] == "Job"]
        self.assertEqual(len(jobs), 3)
        for job in jobs:
            self.assertNotIn("ttlSecondsAfterFinished", job["spec"])
            self.assertIn("before-hook-creation", job["metadata"]["annotations"]["helm.sh/hook-delete-policy"])

    def test_maintenance_neither_migrates_nor_scales(self):
        resources = render(AUTOSCALE | {"maintenance": True})
        self.assertNotIn("migration", pods(resources))
        self.assertNotIn("HorizontalPodAutoscaler/rookery", comparable(resources))


class Upgrade(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.old, cls.reusing = folder / "old", folder / "reusing"
        cls.old.mkdir()
        run("git", "-C", ROOT, "archive", "--output", folder / "old.tar", f"{FIRST_CHART}:deploy/k8s/chart")
        run("tar", "--extract", "--file", folder / "old.tar", "--directory", cls.old)
        # What `helm upgrade --reuse-values` renders.
        shutil.copytree(CHART, cls.reusing)
        shutil.copy(cls.old / "values.yaml", cls.reusing)

    def test_no_immutable_field_has_changed_since_the_first_chart(self):
        for values in [SINGLE, PRODUCTION]:
            known = {key: value for key, value in values.items() if key != "proxy"}
            old, new = (one(resources, "StatefulSet")["spec"] for resources in [render(known, chart=self.old), render(values)])
            self.assertEqual(old | {"template": None}, new | {"template": None})

    def test_the_defaults_of_the_first_chart_suffice_without_its_trusted_proxies(self):
        for values in [SINGLE, OPERATORS]:
            self.assertEqual(render(values, "--set-json=config.listen.trusted_proxies=[]", chart=self.reusing), render(values))
        with self.assertRaisesRegex(CommandError, "has all private networks"):
            render(SINGLE, chart=self.reusing)


if __name__ == "__main__":
    unittest.main()
