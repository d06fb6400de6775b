apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: rookery
  annotations:
    # Servers send a ping every 25 s ([limits] heartbeat_s), so WebSockets are never idle for longer. These keep controllers
    # from closing them earlier, or after a fixed time.
    nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
    nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
    nginx.org/websocket-services: rookery
    nginx.org/proxy-read-timeout: 1h
    nginx.org/proxy-send-timeout: 1h
    haproxy.org/timeout-tunnel: 1h
    haproxy-ingress.github.io/timeout-tunnel: 1h
    projectcontour.io/websocket-routes: /
    # Contour's Envoy would end each download after 15 s.
    projectcontour.io/response-timeout: infinity
    # Rookery limits the size of files itself, and keeps what has arrived when a connection breaks.
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
    nginx.org/client-max-body-size: "0"
spec:
  # ingressClassName: traefik
  tls:
    - hosts: [chat.example]
      secretName: rookery-tls
  rules:
    - host: chat.example
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: rookery
                port:
                  name: http
