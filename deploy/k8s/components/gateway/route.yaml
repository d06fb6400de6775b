# A route for a Gateway that exists already. Set its name and namespace.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: rookery
spec:
  parentRefs:
    - name: public
      namespace: gateways
  hostnames: [chat.example]
  rules:
    - matches:
        - path:
            type: PathPrefix
            value: /
      # A WebSocket is one request that lasts for days, and a file takes as long as the client's network needs. Without this,
      # Envoy ends each response after 15 s. Remove it for GKE's Gateways, which reject a route with timeouts.
      timeouts:
        request: 0s
        backendRequest: 0s
      backendRefs:
        - name: rookery
          port: 80
