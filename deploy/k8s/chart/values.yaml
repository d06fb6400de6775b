# Required: the host name under which users reach Rookery over HTTPS, such as chat.example.
host: ""

image:
  # Required: the image's name without a tag, such as registry.example/rookery.
  repository: ""
  # Empty: the chart's appVersion. To pin a digest, write TAG@sha256:DIGEST.
  tag: ""
  # Names of Secrets with the registry's credentials.
  pullSecrets: []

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
  # Adds servers by CPU load, with `replicas` as the minimum. Needs a metrics server.
  autoscaling:
    enabled: false
    maxReplicas: 10
    cpuPercent: 70

# The volume of a single server. Kubernetes does not allow changing these values after the installation.
persistence:
  size: 10Gi
  # Empty: the default class.
  storageClass: ""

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
    # Narrow this to the network of your ingress controller: clients within these networks share the limits of one IP address.
    trusted_proxies: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, 100.64.0.0/10, "fc00::/7"]

ingress:
  enabled: true
  # Empty: the default class.
  className: ""
  # The Secret with the certificate for `host`. Empty: NAME-tls.
  tlsSecret: ""
  # Added to the annotations that lift the timeouts and size limits of common controllers.
  annotations: {}

httpRoute:
  # Gateways of the Gateway API, such as {name: public, namespace: gateways}. With any, an HTTPRoute replaces the Ingress.
  parentRefs: []

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  labels: {}

# The policies apply only to this release's pods. Each list has NetworkPolicy peers, and an empty list allows every peer.
networkPolicy:
  enabled: true
  # Who may connect to the HTTP port. Narrow this to your ingress controller.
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

# Of each server. Without a CPU limit, peaks are not throttled.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 1Gi}
podAnnotations: {}

# Of all pods.
nodeSelector: {}
tolerations: []

test:
  # For `helm test`: any image with sh, cat, grep, sed and curl 7.76 or later.
  image: docker.io/curlimages/curl:8.11.1
