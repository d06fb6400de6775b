# Lets servers reach an identity provider in the cluster or in a private network. Set the namespace of the pods that its URL leads to,
# which may be those of an ingress controller. For a provider outside of Kubernetes, put `ipBlock` in place of the namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: identity-provider
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rookery
      app.kubernetes.io/component: server
  policyTypes: [Egress]
  egress:
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: keycloak
      # For a provider in the cluster, the port is that of its pods, not of its Service.
      ports:
        - {protocol: TCP, port: 443}
        - {protocol: TCP, port: 8443}
