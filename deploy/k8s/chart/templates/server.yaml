{{- /* deploy/k8s/base/server.yaml and deploy/k8s/cluster/server.yaml give the reasons for these settings. */}}
{{- define "rookery.probes" -}}
startup:
  httpGet: {path: /healthz/started, port: admin}
  periodSeconds: 1
  # A server answers no probe while it restores a backup.
  failureThreshold: {{ (.Values.backup).restoreFrom | empty | ternary 600 86400 }}
readiness:
  httpGet: {path: /healthz/ready, port: admin}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 2
liveness:
  httpGet: {path: /healthz/live, port: admin}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
{{- end }}

{{- $isCluster := .Values.database.contactPoints }}
{{- $pod := dict "root" . "component" "server" }}
{{- $installed := (lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rookery.name" .)).spec -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "rookery.metadata" $pod }}
spec:
  {{- if or .Values.maintenance (not $isCluster) }}
  replicas: 1
  {{- else if not .Values.cluster.autoscaling.enabled }}
  replicas: {{ .Values.cluster.replicas }}
  {{- else if $installed }}
  {{- /* Keeps the current number. Without the field, the upgrade that enables autoscaling would scale down to one server. */}}
  replicas: {{ max $installed.replicas .Values.cluster.replicas }}
  {{- end }}
  {{- if $isCluster }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  {{- else }}
  {{- /* Only Parallel replaces a pod that is not ready. The field can't change, and the chart of 0.3.0 has left it out. */}}
  {{- $default := include "rookery.seesKubernetes" . | empty | ternary "OrderedReady" "Parallel" }}
  {{- if eq "Parallel" (($installed).podManagementPolicy | default .Values.podManagementPolicy | default $default) }}
  podManagementPolicy: Parallel
  {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            {{- /* The template can't change either, even after its claim was enlarged. */}}
            {{- with ($installed).volumeClaimTemplates }}
            storage: {{ (first .).spec.resources.requests.storage | quote }}
            {{- else }}
            storage: {{ .Values.persistence.size }}
            {{- end }}
  {{- end }}
  serviceName: {{ include "rookery.name" . }}-nodes
  selector:
    matchLabels:
      {{- include "rookery.serverLabels" . | nindent 6 }}
  template:
    metadata:
      {{- $checksum := print (include "rookery.config" .) (include "rookery.credentials" .) | sha256sum }}
      {{- $annotations := merge (dict "checksum/config" $checksum) (.Values.podAnnotations | default dict) }}
      {{- include "rookery.labelsAndAnnotations" (dict "root" . "component" "server" "labels" .Values.podLabels "annotations" $annotations) | nindent 6 }}
    spec:
      {{- include "rookery.pod" $pod | nindent 6 }}
      terminationGracePeriodSeconds: {{ dig "listen" "stop_delay_s" 5 .Values.config | add 25 }}
      containers:
        - name: rookery
          {{- include "rookery.container" $pod | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 9090}
            {{- if $isCluster }}
            - {name: gossip, containerPort: 7100, protocol: UDP}
            - {name: link, containerPort: 7101}
            {{- end }}
          {{- if .Values.maintenance }}
          args: [wait]
          {{- else }}
          args: [serve, --config, /etc/rookery/rookery.toml]
          {{- range $kind, $probe := include "rookery.probes" . | fromYaml }}
          {{ $kind }}Probe: {{ include "rookery.override" (list $probe (get ($.Values.probes | default dict) $kind | default dict)) }}
          {{- end }}
          {{- end }}
      {{- include "rookery.volumesAndSidecars" $pod | nindent 6 }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson .Values.topologySpreadConstraints }}
      {{- else if $isCluster }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "rookery.serverLabels" . | nindent 14 }}
      {{- end }}
