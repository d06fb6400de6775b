# Lets the ingress controller in. For another controller than Traefik, set the name of its namespace.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: clients
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: rookery
      app.kubernetes.io/component: server
  policyTypes: [Ingress]
  ingress:
    - from:
        # Only for existing installations: ingress-nginx has had no security fixes since March 2026.
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: ingress-nginx
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: traefik
      ports:
        - protocol: TCP
          port: http
