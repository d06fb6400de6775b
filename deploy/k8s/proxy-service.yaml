# Resolves to the pods of the ingress controller or Gateway, which the servers trust to name a client's IP address. It carries no traffic.
# Set the namespace and the labels of those pods, and put the same namespace into listen.trusted_proxies in the overlay's rookery.toml.
# It is not part of an overlay, which would move it into the namespace rookery.
apiVersion: v1
kind: Service
metadata:
  name: rookery-proxy
  namespace: traefik
  labels:
    app.kubernetes.io/name: rookery
    app.kubernetes.io/component: proxy
spec:
  clusterIP: None
  ipFamilyPolicy: PreferDualStack
  # A pod is trusted before it is ready, and while it stops.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: traefik
