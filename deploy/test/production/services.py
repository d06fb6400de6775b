"""What the servers depend on, as processes of this machine: a database, an object store, an identity provider and a collector."""

import re
import secrets
import ssl

from harness import HERE, ROOT, request, run


class Services:
    """Except for the database, they listen on the ports that the network policies open by default."""

    def __init__(self, scope, addresses):
        self.scope, self.addresses, self.address = scope, addresses, addresses[0]
        self.ca, self.pem = scope.folder / "ca.crt", scope.folder / "server.pem"
        self.create_certificates()
        self.tls = ssl.create_default_context(cafile=self.ca)
        self.secrets = {"ca.crt": self.ca.read_text(), "s3.secret": secrets.token_hex(), "sso.secret": "test-secret"}

        scope.start("collector", run(ROOT / "scripts/otelcol"), "--config", HERE / "collector.yaml", ADDRESS=self.address)

        objects = scope.folder / "objects"
        (objects / "files").mkdir(parents=True)
        options = ["--port", f"{self.address}:9000", "--cert", self.pem, "--key", self.pem, "--access", "rookery", "--quiet"]
        scope.start("s3", run(ROOT / "scripts/s3"), *options, "posix", objects, ROOT_SECRET_KEY=self.secrets["s3.secret"])

        command = ["node", ROOT / "client-web/test/provider.mjs", self.address, "8443", self.pem]
        self.issuer = scope.start("provider", *command, is_interactive=True, NODE_EXTRA_CA_CERTS=str(self.ca)).stdout.readline().strip()
        assert self.issuer, scope.log("provider")

        self.database = scope.start("database", "rookery-test-cassandra-nodes", *addresses, is_interactive=True)
        self.contact_points = self.database.stdout.readline().split()
        assert self.contact_points, scope.log("database")

    def create_certificates(self):
        """One certificate serves the Ingress, the object store and the provider."""
        create = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "2"]
        key = self.scope.folder / "ca.key"
        run(*create, "-subj", "/CN=Test CA", "-addext", "keyUsage=critical,keyCertSign", "-keyout", key, "-out", self.ca)
        extensions = ["-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName=DNS:localhost,IP:{self.address}"]
        self.pem.write_text(run(*create, "-subj", "/CN=localhost", "-CA", self.ca, "-CAkey", key, "-keyout", "-", *extensions))

    def config(self):
        """The servers' configuration for these services, except for the database."""
        return {
            "files": {"store": "s3"},
            "s3": {
                "endpoint": f"https://{self.address}:9000",
                "bucket": "files",
                "access_key": "rookery",
                "secret_key_file": "/secrets/s3.secret",
                "ca_file": "/secrets/ca.crt",
            },
            "sso": {"staff": {"issuer": self.issuer, "client_id": "rookery", "client_secret_file": "/secrets/sso.secret"}},
            "outbound": {"ca_file": "/secrets/ca.crt"},
            "telemetry": {"endpoint": f"http://{self.address}:4317", "ratio": 0.1, "metrics_s": 20},
        }

    def control_database(self, command):
        print(command, file=self.database.stdin, flush=True)
        assert self.database.stdout.readline() == "done\n", self.scope.log("database")

    def control_provider(self, command, **arguments):
        return request(self.tls, "POST", f"{self.issuer}/control/{command}", arguments)[1]

    def exports(self):
        """For each export that the collector has received, the signal and the server's name."""
        return re.findall(r"Resource(Traces|Metrics) .*service\.instance\.id=(rookery-\d+)", self.scope.log("collector"))
