apiVersion: v1
kind: ConfigMap
{{ include "rookery.metadata" (dict "root" .) }}
data:
  rookery.toml: |
    {{- include "rookery.config" . | nindent 4 }}
{{- with include "rookery.credentials" . }}
---
apiVersion: v1
kind: Secret
{{ include "rookery.metadata" (dict "root" $ "suffix" "-url-credentials") }}
data:
  {{- range $variable, $value := fromYaml . }}
  {{ $variable }}: {{ b64enc $value }}
  {{- end }}
{{- end }}
