# Required: the host name under which users reach Rookery over HTTPS, such as chat.example.
host: ""

image:
  # Required: the image's name without a tag, such as registry.example/rookery.
  repository: ""
  # Empty: the chart's appVersion. To pin a digest, write TAG@sha256:DIGEST.
  tag: ""
  # Names of Secrets with the registry's credentials.
  pullSecrets: []

# Required, unless config.listen.trusted_proxies is set: the pods of your ingress controller or Gateway. Only they may name a client's IP
# address. The chart creates a headless Service in their namespace, through which the servers follow their addresses.
proxy:
  namespace: ""
  # Such as {app.kubernetes.io/name: traefik}.
  podLabels: {}

# Prefix of all resource names. Empty: the release's name, followed by "-rookery" unless it contains "rookery".
fullnameOverride: ""

database:
  # Nodes of ScyllaDB or Cassandra, as host:port. With any, the chart installs a cluster; with none, a single server with SQLite.
  contactPoints: []
  # Replication factor of a new keyspace: a number, or one for each data centre, such as "dc1:3".
  replication: 3
  # For trials: create the keyspace although the database's settings can lose acknowledged messages.
  acceptRisks: false

# Ignored for a single server.
cluster:
  replicas: 3
  # Before the first start, copies the data of the uninstalled single server with this release's name from its volume.
  fromSingleServer: false
  # The limit of each server's temporary files on its node's disk. An archive that you import or export has to fit.
  scratchSize: 10Gi
  # Adds servers by CPU load, with `replicas` as the minimum. Needs a metrics server.
  autoscaling:
    enabled: false
    maxReplicas: 10
    cpuPercent: 70

# The volume of a single server.
persistence:
  # To raise it, first enlarge the PersistentVolumeClaim. A backup needs free space of the database's size.
  size: 10Gi
  # Empty: the default class. It can't change after the installation.
  storageClass: ""

# For a single server. A location is s3://BUCKET/PREFIX, with the endpoint and keys of config.s3, or a folder in extraVolumeMounts.
backup:
  # Where the server writes its backups. Empty: it makes none.
  to: ""
  intervalSeconds: 86400
  keep: 7
  # A server without a database first restores the newest backup from this location. It never overwrites a database.
  restoreFrom: ""

# Stops the chat, and runs one idle pod in place of the servers, for the commands that need a stopped server.
maintenance: false

# A Job that checks the image, the configuration and the Secrets before each installation and upgrade.
check:
  # null: it is skipped without access to Kubernetes (helm template, Argo CD), and while a Secret that it needs may still be created: at an
  # installation, or by a parent chart. Under Argo CD, set it to true if the Secrets exist before the synchronisation.
  enabled: null
  # The check fails if its pod has not finished by then.
  timeoutSeconds: 240

# The chart creates a Secret that you don't name here once, and never changes or deletes it.
secrets:
  # A Secret with seal.secret, admin.token and, for a cluster, cluster.secret. Mounted at /secrets.
  existing: ""
  # For a cluster: a Secret with tls.crt, tls.key and ca.crt for the links between servers.
  existingLink: ""
  # Names of more Secrets whose keys become files in /secrets, such as the database's password.
  extra: []

# Sections and keys of rookery.toml: `rookery config` prints all. They go into a ConfigMap, so pass passwords as files.
config:
  listen:
    # Addresses, networks or host names of proxies besides the pods in `proxy`, such as a load balancer that sets X-Forwarded-For.
    trusted_proxies: []

service:
  type: ClusterIP
  port: 80
  # Some Gateways pass WebSockets only with kubernetes.io/ws.
  appProtocol: http
  labels: {}
  annotations: {}
  # Also accepted: nodePort, externalTrafficPolicy, loadBalancerClass, loadBalancerSourceRanges, ipFamilyPolicy and ipFamilies.

ingress:
  enabled: true
  # Empty: the default class.
  className: ""
  # false: the Ingress has no TLS section, because a load balancer has the certificate.
  tls: true
  # The Secret with the certificate for `host`. Empty: NAME-tls.
  tlsSecret: ""
  # Added to the annotations that lift the timeouts and size limits of common controllers.
  annotations: {}

httpRoute:
  # Gateways of the Gateway API, such as {name: public, namespace: gateways}. With any, an HTTPRoute replaces the Ingress.
  parentRefs: []
  # Whether the route lifts the Gateway's timeouts, which not every Gateway supports. null: it does, unless the chart finds a Gateway of GKE.
  timeouts: null

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}
# Rookery's alerts. They cover all releases that a Prometheus scrapes, so enable them in one.
prometheusRule:
  enabled: false
  labels: {}

# A ConfigMap with Rookery's dashboards, for Grafana's sidecar.
dashboards:
  enabled: false
  labels: {grafana_dashboard: "1"}
  annotations: {}

# The policies apply only to this release's pods. Each list has NetworkPolicy peers, and an empty list allows every peer.
networkPolicy:
  enabled: true
  # Who may connect to the HTTP port: your ingress controller, and your backends in the cluster.
  clients: []
  # Where the database is. Only the ports of its contact points and ScyllaDB's shard-aware ports are open.
  database: []
  # With serviceMonitor.enabled: who may connect to the admin port.
  metrics:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: monitoring}
  dns:
    - namespaceSelector:
        matchLabels: {kubernetes.io/metadata.name: kube-system}
      podSelector:
        matchLabels: {k8s-app: kube-dns}
    # The usual address of NodeLocal DNSCache.
    - ipBlock: {cidr: 169.254.20.10/32}
  # Allows HTTPS to public IP addresses, for push services, buckets, identity providers, webhooks, commands and previews.
  push: true
  # Allows the usual ports of mail servers, OpenSearch, an OTLP collector, clamd and a private object store.
  services: true
  # For an identity provider in the cluster or in a private network. Unlike the lists above, an empty `to` allows nothing.
  identityProvider:
    to: []
    # For a provider in the cluster, the port is that of its pods, not of its Service.
    ports: [443, 8443]
  # More egress rules, for example for an outbound proxy.
  extraEgress: []
  # More ingress rules for the servers, for example for a service mesh.
  extraIngress: []

# Listens on IPv6 as well as IPv4. Needed if pods have IPv6 addresses.
ipv6: false
# Leaves the ids of user and groups to OpenShift, and allows its DNS.
openshift: false

serviceAccount:
  create: true
  # Empty: the prefix of all resource names, or with `create: false` the namespace's default.
  name: ""
  annotations: {}
  # Rookery needs no access to Kubernetes, but a sidecar may.
  automountToken: false

# Of each server. Without a CPU limit, peaks are not throttled.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}
podLabels: {}
podAnnotations: {}
# Fields that replace those of the chart's probes, such as `startup: {failureThreshold: 3600}`.
probes: {startup: {}, readiness: {}, liveness: {}}
# Empty: a cluster's servers prefer different zones.
topologySpreadConstraints: []
# For a new single server under Argo CD, set Parallel. Empty: as installed; Parallel for a new release of `helm install`.
podManagementPolicy: ""

# Of the Jobs and the pod of `helm test`.
jobs:
  podLabels: {}
  podAnnotations: {}

# Of servers and Jobs, in the syntax of Kubernetes. A variable ROOKERY__SECTION__KEY overrides `config`.
extraEnv: []
extraEnvFrom: []
# The check gets an empty folder in place of a PersistentVolumeClaim, which a server may be using.
extraVolumes: []
extraVolumeMounts: []
initContainers: []
# Containers that start before Rookery and stop after it. Needs Kubernetes 1.29.
sidecars: []

# Of all pods.
nodeSelector: {}
tolerations: []
# Only servers get podAffinity and podAntiAffinity. Without the latter, a cluster's servers prefer different nodes.
affinity: {}
priorityClassName: ""
# Fields that replace those of the chart, which meet the Pod Security Standard `restricted` with the user 10001. null removes a field.
podSecurityContext: {}
containerSecurityContext: {}

# Of all resources and pods.
commonLabels: {}
commonAnnotations: {}

test:
  # For `helm test`: any image with sh, cat, grep, sed and curl 7.76 or later.
  image: docker.io/curlimages/curl:8.11.1
