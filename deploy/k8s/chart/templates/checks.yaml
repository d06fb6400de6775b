{{- /* Refuses what the schema can't express, before Helm changes anything. */}}
{{- $name := include "rookery.name" . }}
{{- /* Leaves room for the suffixes that the chart and Kubernetes add: a label's value has at most 63 characters. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,44}$" $name) }}
  {{- fail (printf "%s must begin with a letter, and have no dots and at most 45 characters: set fullnameOverride" $name) }}
{{- end }}

{{- with .Values.cluster }}
  {{- if and .autoscaling.enabled (or (not .replicas) (gt (int .replicas) (int .autoscaling.maxReplicas))) }}
    {{- fail "cluster.replicas must be between 1 and cluster.autoscaling.maxReplicas" }}
  {{- end }}
{{- end }}

{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if eq (empty .spec.volumeClaimTemplates) (empty $.Values.database.contactPoints) }}
    {{- fail "an upgrade can't switch between a single server and a cluster, because the data would stay behind: check database.contactPoints" }}
  {{- end }}
{{- end }}
