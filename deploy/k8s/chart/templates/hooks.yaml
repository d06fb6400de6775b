{{- /*
The Jobs that run before Helm changes anything, in this order. If one fails, the servers stay as they are.

  check      the new image accepts the new configuration and Secrets
  migration  creates or updates a cluster's tables: a server exits without them, which fails `helm --wait`
  copy       moves a single server's data into the cluster's database

At that time, the release's resources are missing or outdated, so the Jobs have their own account, configuration and network policy.
*/}}

{{- /* Takes `root`, `component`, `weight`, `args`, and optionally `container` and `restartPolicy`. Ends within the Job's specification. */}}
{{- define "rookery.job" -}}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-weight" .weight "helm.sh/hook-output-log-policy" "hook-failed" }}
{{- /* Not ttlSecondsAfterFinished: Argo CD can wait forever for a hook that Kubernetes has deleted. */}}
{{- $_ := set $hook "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- $labels := (.root.Values.jobs).podLabels | default dict }}
{{- $annotations := (.root.Values.jobs).podAnnotations | default dict }}
{{- if eq .component "check" }}
  {{- $_ := set $hook "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- /* The check needs no network, and a mesh's proxy could keep its pod from finishing. */}}
  {{- $labels = mergeOverwrite (dict "sidecar.istio.io/inject" "false") $labels }}
  {{- $annotations = mergeOverwrite (dict "linkerd.io/inject" "disabled") $annotations }}
{{- end -}}
---
apiVersion: batch/v1
kind: Job
{{ include "rookery.metadata" (dict "root" .root "suffix" (print "-" .component) "component" .component "annotations" $hook) }}
spec:
  template:
    metadata:
      {{- include "rookery.labelsAndAnnotations" (dict "root" .root "component" .component "labels" $labels "annotations" $annotations) | nindent 6 }}
    spec:
      {{- include "rookery.pod" . | nindent 6 }}
      {{- include "rookery.volumesAndSidecars" . | nindent 6 }}
      restartPolicy: {{ .restartPolicy | default "Never" }}
      containers:
        - name: {{ .container | default .component }}
          args: {{ toJson .args }}
          {{- include "rookery.container" . | nindent 10 }}
          {{- if eq .component "copy" }}
          resources: {{ toJson .root.Values.resources }}
          {{- else }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          {{- end }}
{{- end }}

{{- $name := include "rookery.name" . }}
{{- $config := "/etc/rookery/rookery.toml" }}
{{- $checks := include "rookery.hasCheck" . }}
{{- $copies := include "rookery.copies" . }}
{{- /* A migration would fail for the problems that maintenance solves, such as a lost Secret. */}}
{{- $migrates := and .Values.database.contactPoints (or $copies (not .Values.maintenance)) }}
{{- $temporary := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $prerequisite := dict "root" . "suffix" "-hooks" "annotations" $temporary }}

{{- if or $checks $migrates }}
{{- if include "rookery.createsServiceAccount" . }}
---
apiVersion: v1
kind: ServiceAccount
{{- $annotations := merge (dict) $temporary ((.Values.serviceAccount).annotations | default dict) }}
{{ include "rookery.metadata" (dict "root" . "suffix" "-hooks" "annotations" $annotations) }}
automountServiceAccountToken: false
{{- end }}
---
# Not a ConfigMap: it includes URLs with credentials, and until the check has passed, a password may hide under a misspelt key.
apiVersion: v1
kind: Secret
{{ include "rookery.metadata" $prerequisite }}
data:
  rookery.toml: {{ include "rookery.configWith" (list . .Values.config) | b64enc }}
  {{- if $copies }}
  volume.toml: {{ include "rookery.volumeConfig" . | b64enc }}
  {{- end }}
{{- end }}

{{- if and $migrates .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "rookery.metadata" $prerequisite }}
spec:
  podSelector:
    matchLabels:
      {{- include "rookery.labels" . | nindent 6 }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [migration, copy]}
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "rookery.dnsRule" . | nindent 4 }}
    {{- include "rookery.databaseRule" . | nindent 4 }}
    {{- /* The copy also writes to the bucket. */}}
    {{- if and $copies .Values.networkPolicy.push }}
    {{- include "rookery.pushRule" . | nindent 4 }}
    {{- end }}
    {{- if and $copies .Values.networkPolicy.services }}
    {{- include "rookery.servicesRules" . | nindent 4 }}
    {{- end }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{- if $checks }}
{{ include "rookery.job" (dict "root" . "component" "check" "weight" "1" "args" (list "check-config" $config)) }}
  backoffLimit: 0
  activeDeadlineSeconds: {{ (.Values.check).timeoutSeconds | default 240 | int }}
{{- end }}

{{- if $migrates }}
{{- $args := list "migrate" "--config" $config (.Values.database.acceptRisks | ternary "--accept-risks" "") | compact }}
{{ include "rookery.job" (dict "root" . "component" "migration" "weight" "2" "container" "migrate" "args" $args "restartPolicy" "OnFailure") }}
  backoffLimit: 20
{{- end }}

{{- if $copies }}
{{- $args := list "admin" "--config" "/etc/rookery/volume.toml" "copy-store" $config "--once" }}
{{ include "rookery.job" (dict "root" . "component" "copy" "weight" "3" "args" $args) }}
  # Each attempt continues the previous one. The Job stays, because its log is the copy's report.
  backoffLimit: 2
{{- end }}

{{- /*
With OrderedReady, Kubernetes never replaces a pod that is not ready, so corrected values would have no effect. Helm deletes the
StatefulSet to make room for this hook, deletes the hook, and then creates the StatefulSet again. The volume stays.
*/}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $.Release.IsUpgrade (eq .spec.podManagementPolicy "OrderedReady") .status.replicas (not .status.readyReplicas) }}
{{- $labels := merge (dict "app.kubernetes.io/component" "placeholder") (include "rookery.labels" $ | fromYaml) }}
---
apiVersion: apps/v1
kind: StatefulSet
{{ include "rookery.metadata" (dict "root" $ "annotations" (merge (dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-weight" "4") $temporary)) }}
spec:
  replicas: 0
  serviceName: {{ $name }}-nodes
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ toJson $labels }}
    spec:
      {{- include "rookery.pod" (dict "root" $ "component" "placeholder") | nindent 6 }}
      containers:
        - name: placeholder
          image: {{ include "rookery.image" $ | quote }}
          resources: {{ toJson $.Values.resources }}
          {{- include "rookery.containerSecurity" $ | nindent 10 }}
{{- end }}
{{- end }}
