{{/* `helm upgrade --reuse-values` omits the defaults of values that are newer than the release, so templates must not rely on them. */}}

{{- define "rookery.name" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (print .Release.Name "-rookery") (contains "rookery" .Release.Name)) }}
{{- end }}

{{- define "rookery.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{- define "rookery.secret" -}}
{{ .Values.secrets.existing | default (include "rookery.name" .) }}
{{- end }}

{{- define "rookery.linkSecret" -}}
{{ .Values.secrets.existingLink | default (print (include "rookery.name" .) "-link") }}
{{- end }}

{{/* Selectors use these labels, so they must never change. */}}
{{- define "rookery.labels" -}}
app.kubernetes.io/name: rookery
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "rookery.serverLabels" -}}
{{ include "rookery.labels" . }}
app.kubernetes.io/component: server
{{- end }}

{{/* Takes `root`, and optionally `component`, `labels` and `annotations`. No value can replace a label that selectors use. */}}
{{- define "rookery.labelsAndAnnotations" -}}
{{- $own := include "rookery.labels" .root | fromYaml }}
{{- with .component }}{{ $_ := set $own "app.kubernetes.io/component" . }}{{ end -}}
labels: {{ mergeOverwrite (dict) (.root.Values.commonLabels | default dict) (.labels | default dict) $own | toJson }}
{{- with mergeOverwrite (dict) (.root.Values.commonAnnotations | default dict) (.annotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes the same, and optionally a `suffix` for the name or a whole `name`, and another `namespace`. */}}
{{- define "rookery.metadata" -}}
metadata:
  name: {{ .name | default (print (include "rookery.name" .root) (.suffix | default "")) | quote }}
  namespace: {{ .namespace | default .root.Release.Namespace | quote }}
  {{- include "rookery.labelsAndAnnotations" . | nindent 2 }}
{{- end }}

{{/* Releases of the same name in several namespaces can share an ingress controller. */}}
{{- define "rookery.proxyService" -}}
{{ include "rookery.name" . }}-proxy-{{ sha256sum .Release.Namespace | trunc 8 }}
{{- end }}

{{- define "rookery.port" -}}
{{ (.Values.service).port | default 80 }}
{{- end }}

{{- define "rookery.claim" -}}
data-{{ include "rookery.name" . }}-0
{{- end }}

{{/*
The resources that the values name, that the check's pod needs, and that don't exist, such as "Secret database, ConfigMap ca". Needs
access to Kubernetes.
*/}}
{{- define "rookery.missingResources" }}
  {{- $values := .Values }}
  {{- $needed := list (list "Secret" $values.secrets.existing) }}
  {{- if $values.database.contactPoints }}{{ $needed = list "Secret" $values.secrets.existingLink | append $needed }}{{ end }}
  {{- range $values.secrets.extra }}{{ $needed = list "Secret" . | append $needed }}{{ end }}
  {{- if not (include "rookery.createsServiceAccount" .) }}
    {{- $needed = list "ServiceAccount" $values.serviceAccount.name | append $needed }}
  {{- end }}
  {{- /* A pod may start without these, so they are no reason to refuse an upgrade. */}}
  {{- if include "rookery.mayGetResourcesLater" . }}
    {{- range $values.image.pullSecrets }}{{ $needed = list "Secret" . | append $needed }}{{ end }}
  {{- end }}
  {{- range concat ($values.extraEnv | default list) ($values.extraEnvFrom | default list) ($values.extraVolumes | default list) }}
    {{- with (.valueFrom).secretKeyRef | default .secretRef | default .secret }}
      {{- if not .optional }}{{ $needed = .name | default .secretName | list "Secret" | append $needed }}{{ end }}
    {{- end }}
    {{- with (.valueFrom).configMapKeyRef | default .configMapRef | default .configMap }}
      {{- if not .optional }}{{ $needed = list "ConfigMap" .name | append $needed }}{{ end }}
    {{- end }}
    {{- $needed = list "PersistentVolumeClaim" (.persistentVolumeClaim).claimName | append $needed }}
  {{- end }}
  {{- $missing := list }}
  {{- range $needed }}
    {{- if and (last .) (not (lookup "v1" (first .) $.Release.Namespace (last . | default ""))) }}
      {{- $missing = join " " . | append $missing }}
    {{- end }}
  {{- end }}
  {{- uniq $missing | join ", " }}
{{- end }}

{{/* The following are "true" or empty. */}}

{{- define "rookery.hasParent" }}
  {{- if contains "/charts/" .Template.BasePath }}true{{ end }}
{{- end }}

{{/* Hooks run before a parent chart's resources exist, and at an installation, no running server is harmed by waiting for a resource. */}}
{{- define "rookery.mayGetResourcesLater" }}
  {{- if or .Release.IsInstall (include "rookery.hasParent" .) }}true{{ end }}
{{- end }}

{{- define "rookery.createsServiceAccount" }}
  {{- if dig "create" true (.Values.serviceAccount | default dict) }}true{{ end }}
{{- end }}

{{/* Unless check.enabled decides, the check runs only where it can't wait in vain for a resource that is created after the hooks. */}}
{{- define "rookery.hasCheck" }}
  {{- if kindIs "bool" (.Values.check).enabled }}
    {{- if .Values.check.enabled }}true{{ end }}
  {{- else if include "rookery.seesKubernetes" . }}
    {{- if not (and (include "rookery.mayGetResourcesLater" .) (include "rookery.missingResources" .)) }}true{{ end }}
  {{- end }}
{{- end }}

{{/* Whether `lookup` works. An API server returns a list object even if it has no items. */}}
{{- define "rookery.seesKubernetes" }}
  {{- if lookup "v1" "ServiceAccount" .Release.Namespace "" }}true{{ end }}
{{- end }}

{{/* Whether a single server's data is still to be copied. An upgrade also copies, if it follows a failed installation. */}}
{{- define "rookery.copies" }}
  {{- if and .Values.database.contactPoints .Values.cluster.fromSingleServer }}
    {{- if not (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rookery.name" .)) }}true{{ end }}
  {{- end }}
{{- end }}
