{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "rookery.metadata" (list . "") }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # Rules and dashboards select the job `rookery`.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "rookery.labels" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: admin
      path: /metrics
      interval: 15s
      authorization:
        credentials: {name: {{ include "rookery.secret" . | quote }}, key: admin.token}
{{- end }}
