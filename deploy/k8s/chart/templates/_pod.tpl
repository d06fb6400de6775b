{{/*
The parts that pods share. Unless noted, each takes `root` and a `component`: server, test, or one of the hooks check, migration and copy.
*/}}

{{/* Takes two maps, and writes the first with the fields of the second. Unlike with mergeOverwrite, null removes a field. */}}
{{- define "rookery.override" }}
  {{- $result := first . }}
  {{- range $key, $value := last . }}
    {{- $_ := set $result $key $value }}
    {{- if kindIs "invalid" $value }}{{ $_ := unset $result $key }}{{ end }}
  {{- end }}
  {{- toJson $result }}
{{- end }}

{{/* Takes the context. */}}
{{- define "rookery.serviceAccount" -}}
{{ (.Values.serviceAccount).name | default (include "rookery.createsServiceAccount" . | empty | ternary "default" (include "rookery.name" .)) }}
{{- end }}

{{/* Takes the context. */}}
{{- define "rookery.defaultAffinity" -}}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "rookery.serverLabels" . | nindent 12 }}
{{- end }}

{{/* Identity, placement and security. */}}
{{- define "rookery.pod" -}}
{{- $values := .root.Values }}
{{- $isServer := eq .component "server" }}
{{- if and (has .component (list "check" "migration" "copy")) (include "rookery.createsServiceAccount" .root) -}}
serviceAccountName: {{ include "rookery.name" .root }}-hooks
{{- else -}}
serviceAccountName: {{ include "rookery.serviceAccount" .root | quote }}
{{- end }}
automountServiceAccountToken: {{ ($values.serviceAccount).automountToken | default false }}
enableServiceLinks: false
{{- with $values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with $values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with $values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with $values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}

{{- /* A rule that keeps servers apart could leave no node for a Job. */}}
{{- $affinity := $values.affinity | default dict }}
{{- if not $isServer }}
  {{- $affinity = pick $affinity "nodeAffinity" }}
{{- else if $values.database.contactPoints }}
  {{- $affinity = include "rookery.override" (list (include "rookery.defaultAffinity" .root | fromYaml) $affinity) | fromJson }}
{{- end }}
{{- with $affinity }}
affinity: {{ toJson . }}
{{- end }}

{{- $security := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not $values.openshift }}
  {{- $security = merge $security (dict "runAsUser" 10001 "runAsGroup" 10001 "fsGroup" 10001) }}
{{- end }}
{{- if has .component (list "server" "copy") }}
  {{- $_ := set $security "fsGroupChangePolicy" "OnRootMismatch" }}
{{- end }}
securityContext: {{ include "rookery.override" (list $security $values.podSecurityContext) }}
{{- end }}

{{/* Takes the context. */}}
{{- define "rookery.containerSecurity" -}}
{{- $security := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
securityContext: {{ include "rookery.override" (list $security .Values.containerSecurityContext) }}
{{- end }}

{{/* Whether the pod has the configuration of a cluster's member: "true" or empty. */}}
{{- define "rookery.isMember" }}
  {{- if and .root.Values.database.contactPoints (has .component (list "server" "check")) }}true{{ end }}
{{- end }}

{{- define "rookery.env" -}}
{{- if include "rookery.isMember" . }}
- name: ROOKERY__CLUSTER__NODE
  {{- /* The name of a Job's pod may be too long for a server. */}}
  {{- if eq .component "check" }}
  value: check
  {{- else }}
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
  {{- end }}
- name: ROOKERY__CLUSTER__ADVERTISE
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
- name: ROOKERY__CLUSTER__ZONE
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
{{- else if .root.Values.database.contactPoints }}
- {name: ROOKERY__CLUSTER__ENABLED, value: "false"}
{{- end }}
{{- range .root.Values.extraEnv }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{/* The fields of a container that runs Rookery, except for its name, arguments and resources. */}}
{{- define "rookery.container" -}}
image: {{ include "rookery.image" .root | quote }}
{{- with include "rookery.env" . | trim }}
env:
  {{- nindent 2 . }}
{{- end }}
{{- $sources := .root.Values.extraEnvFrom | default list }}
{{- /* First, so that other variables override them like the rest of `config`. The Jobs have them in their configuration file. */}}
{{- if and (eq .component "server") (include "rookery.credentials" .root) }}
  {{- $sources = prepend $sources (dict "secretRef" (dict "name" (print (include "rookery.name" .root) "-url-credentials"))) }}
{{- end }}
{{- with $sources }}
envFrom: {{ toJson . }}
{{- end }}
{{ include "rookery.containerSecurity" .root }}
volumeMounts:
  - {name: data, mountPath: /data}
  - {name: config, mountPath: /etc/rookery, readOnly: true}
  - {name: secrets, mountPath: /secrets, readOnly: true}
  {{- if include "rookery.isMember" . }}
  - {name: link, mountPath: /link, readOnly: true}
  {{- end }}
  {{- range .root.Values.extraVolumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}

{{/* The volumes and the additional containers of a pod that runs Rookery. */}}
{{- define "rookery.volumesAndSidecars" -}}
{{- $values := .root.Values }}
{{- $name := include "rookery.name" .root -}}
volumes:
  - name: config
    {{- if eq .component "server" }}
    configMap: {name: {{ $name }}}
    {{- else }}
    secret: {secretName: {{ $name }}-hooks}
    {{- end }}
  - name: secrets
    {{- if $values.secrets.extra }}
    projected:
      sources:
        {{- range prepend $values.secrets.extra (include "rookery.secret" .root) }}
        - secret: {name: {{ quote . }}}
        {{- end }}
    {{- else }}
    secret:
      secretName: {{ include "rookery.secret" .root | quote }}
    {{- end }}
      defaultMode: 0440
  {{- if eq .component "copy" }}
  - name: data
    persistentVolumeClaim: {claimName: {{ include "rookery.claim" .root }}}
  {{- else if ne .component "server" }}
  - {name: data, emptyDir: {}}
  {{- else if $values.database.contactPoints }}
  - name: data
    emptyDir: {sizeLimit: {{ $values.cluster.scratchSize | default "10Gi" }}}
  {{- end }}
  {{- if include "rookery.isMember" . }}
  - name: link
    secret:
      secretName: {{ include "rookery.linkSecret" .root | quote }}
      defaultMode: 0440
  {{- end }}
  {{- range $values.extraVolumes }}
  {{- if and .persistentVolumeClaim (has $.component (list "check" "migration")) }}
  - {name: {{ quote .name }}, emptyDir: {}}
  {{- else }}
  - {{ toJson . }}
  {{- end }}
  {{- end }}
{{- if or $values.sidecars $values.initContainers }}
initContainers:
  {{- range $values.sidecars }}
  - {{ set (deepCopy .) "restartPolicy" "Always" | toJson }}
  {{- end }}
  {{- range $values.initContainers }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}
