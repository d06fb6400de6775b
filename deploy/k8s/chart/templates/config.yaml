apiVersion: v1
kind: ConfigMap
{{ include "rookery.metadata" (list . "") }}
data:
  rookery.toml: |
    {{- include "rookery.config" . | nindent 4 }}
