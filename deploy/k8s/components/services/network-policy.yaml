# Lets servers reach the services that rookery.toml can name, on their usual ports. Remove those that you don't use. For a
# service in the cluster, the port is that of its pods, not of its Service.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: services
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rookery
  policyTypes: [Egress]
  egress:
    # At any address.
    - ports:
        - {protocol: TCP, port: 465} # mail with TLS
        - {protocol: TCP, port: 587} # mail with STARTTLS
        - {protocol: TCP, port: 9200} # OpenSearch
        - {protocol: TCP, port: 4317} # OTLP over gRPC
        - {protocol: TCP, port: 4318} # OTLP over HTTP
    # In the cluster and in private networks. Some network plug-ins match pods only by selectors, not by their addresses.
    - to:
        - namespaceSelector: {}
        - ipBlock: {cidr: 10.0.0.0/8}
        - ipBlock: {cidr: 100.64.0.0/10}
        - ipBlock: {cidr: 172.16.0.0/12}
        - ipBlock: {cidr: 192.168.0.0/16}
        - ipBlock: {cidr: "fc00::/7"}
      ports:
        - {protocol: TCP, port: 25} # a mail relay
        - {protocol: TCP, port: 3310} # clamd
        - {protocol: TCP, port: 9000} # an object store
