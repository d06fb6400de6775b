{{- if (.Values.proxy).namespace }}
# Resolves to the pods of the ingress controller, which the servers trust to name a client's IP address. It carries no traffic.
apiVersion: v1
kind: Service
{{ include "rookery.metadata" (dict "root" . "name" (include "rookery.proxyService" .) "namespace" .Values.proxy.namespace "component" "proxy") }}
spec:
  clusterIP: None
  ipFamilyPolicy: PreferDualStack
  # A pod is trusted before it is ready, and while it stops.
  publishNotReadyAddresses: true
  selector: {{ toJson .Values.proxy.podLabels }}
{{- end }}
