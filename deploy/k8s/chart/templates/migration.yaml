{{- /*
Creates or updates the tables before any server starts or is replaced: a server exits without its tables, which fails `helm --wait`.
At that time, the release's resources are missing or outdated, so the Job has its own configuration and network policy.
*/}}
{{- define "rookery.migrationPrerequisite" -}}
{{ include "rookery.metadata" (list . "-migration") }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{- if .Values.database.contactPoints }}
apiVersion: v1
kind: ServiceAccount
{{ include "rookery.migrationPrerequisite" . }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: ConfigMap
{{ include "rookery.migrationPrerequisite" . }}
data:
  rookery.toml: |
    {{- include "rookery.config" . | nindent 4 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "rookery.migrationPrerequisite" . }}
spec:
  podSelector:
    matchLabels:
      {{- include "rookery.labels" . | nindent 6 }}
      app.kubernetes.io/component: migration
  policyTypes: [Ingress, Egress]
  egress:
    {{- include "rookery.dnsRule" . | nindent 4 }}
    {{- include "rookery.databaseRule" . | nindent 4 }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
{{ include "rookery.metadata" (list . "-migration") }}
    app.kubernetes.io/component: migration
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    # After the resources above and the Secrets.
    helm.sh/hook-weight: "1"
spec:
  ttlSecondsAfterFinished: 300
  backoffLimit: 20
  template:
    metadata:
      labels:
        {{- include "rookery.labels" . | nindent 8 }}
        app.kubernetes.io/component: migration
    spec:
      serviceAccountName: {{ include "rookery.name" . }}-migration
      {{- include "rookery.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      containers:
        - name: migrate
          image: {{ include "rookery.image" . | quote }}
          args: [migrate, --config, /etc/rookery/rookery.toml{{ if .Values.database.acceptRisks }}, --accept-risks{{ end }}]
          env:
            - {name: ROOKERY__CLUSTER__ENABLED, value: "false"}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          {{- include "rookery.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /etc/rookery, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
      volumes:
        - name: config
          configMap:
            name: {{ include "rookery.name" . }}-migration
        {{- include "rookery.secretsVolume" . | nindent 8 }}
{{- end }}
