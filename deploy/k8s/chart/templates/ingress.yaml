{{- define "rookery.ingressAnnotations" -}}
# Servers send a ping every 25 s ([limits] heartbeat_s), so WebSockets are never idle for longer. These keep controllers
# from closing them earlier, or after a fixed time.
nginx.ingress.kubernetes.io/proxy-read-timeout: "3600"
nginx.ingress.kubernetes.io/proxy-send-timeout: "3600"
nginx.org/websocket-services: {{ include "rookery.name" . }}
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
{{- end }}

{{- /* "true" or empty. GKE's Gateways reject a route with timeouts. Only on GKE does the chart need the right to read the Gateway. */}}
{{- define "rookery.hasRouteTimeouts" }}
  {{- $hasTimeouts := true }}
  {{- if kindIs "bool" .Values.httpRoute.timeouts }}
    {{- $hasTimeouts = .Values.httpRoute.timeouts }}
  {{- else if .Capabilities.APIVersions.Has "networking.gke.io/v1" }}
    {{- range .Values.httpRoute.parentRefs }}
      {{- $gateway := lookup "gateway.networking.k8s.io/v1" "Gateway" (.namespace | default $.Release.Namespace) .name }}
      {{- if hasPrefix "gke-" (($gateway.spec).gatewayClassName | default "") }}{{ $hasTimeouts = false }}{{ end }}
    {{- end }}
  {{- end }}
  {{- if $hasTimeouts }}true{{ end }}
{{- end }}

{{- $name := include "rookery.name" . }}
{{- if .Values.httpRoute.parentRefs }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
{{ include "rookery.metadata" (dict "root" .) }}
spec:
  parentRefs: {{ toJson .Values.httpRoute.parentRefs }}
  hostnames: [{{ quote .Values.host }}]
  rules:
    - matches:
        - path: {type: PathPrefix, value: /}
      {{- if include "rookery.hasRouteTimeouts" . }}
      # Envoy would end each WebSocket and download after 15 s.
      timeouts: {request: 0s, backendRequest: 0s}
      {{- end }}
      backendRefs:
        - {name: {{ $name }}, port: {{ include "rookery.port" . }}}
{{- else if .Values.ingress.enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
{{- $annotations := mergeOverwrite (include "rookery.ingressAnnotations" . | fromYaml) .Values.ingress.annotations }}
{{ include "rookery.metadata" (dict "root" . "annotations" $annotations) }}
spec:
  {{- with .Values.ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if dig "tls" true .Values.ingress }}
  tls:
    - hosts: [{{ quote .Values.host }}]
      secretName: {{ .Values.ingress.tlsSecret | default (print $name "-tls") | quote }}
  {{- end }}
  rules:
    - host: {{ quote .Values.host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ $name }}
                port: {name: http}
{{- end }}
