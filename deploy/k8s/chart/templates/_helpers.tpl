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

{{/* Takes the context and a suffix for the name. Ends with the labels, so that the caller can add more. */}}
{{- define "rookery.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ print (include "rookery.name" $root) (last .) | quote }}
  namespace: {{ quote $root.Release.Namespace }}
  labels:
    {{- include "rookery.labels" $root | nindent 4 }}
{{- end }}

{{/* What the specifications of all pods share. Ends with the security context, so that the caller can add to it. */}}
{{- define "rookery.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "rookery.containerSecurity" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "rookery.secretsVolume" -}}
- name: secrets
  {{- if .Values.secrets.extra }}
  projected:
    sources:
      {{- range prepend .Values.secrets.extra (include "rookery.secret" .) }}
      - secret:
          name: {{ quote . }}
      {{- end }}
  {{- else }}
  secret:
    secretName: {{ include "rookery.secret" . | quote }}
  {{- end }}
    defaultMode: 0440
{{- end }}

{{- define "rookery.dnsRule" -}}
- ports: [{protocol: UDP, port: 53}, {protocol: TCP, port: 53}]
  {{- with .Values.networkPolicy.dns }}
  to: {{ toJson . }}
  {{- end }}
{{- end }}

{{- define "rookery.databaseRule" -}}
{{- $ports := list }}
{{- range .Values.database.contactPoints }}
  {{- $ports = splitList ":" . | last | append $ports }}
{{- end -}}
- ports:
    {{- range uniq $ports }}
    - {protocol: TCP, port: {{ . }}}
    {{- end }}
    # ScyllaDB's port for connections to a certain shard, with or without TLS.
    - {protocol: TCP, port: {{ has "9142" $ports | ternary 19142 19042 }}}
  {{- with .Values.networkPolicy.database }}
  to: {{ toJson . }}
  {{- end }}
{{- end }}
