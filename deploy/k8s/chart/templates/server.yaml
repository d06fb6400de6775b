{{- /* deploy/k8s/base/server.yaml and deploy/k8s/cluster/server.yaml give the reasons for these settings. */}}
{{- $isCluster := .Values.database.contactPoints -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "rookery.metadata" (list . "") }}
    app.kubernetes.io/component: server
spec:
  {{- if $isCluster }}
  {{- if not .Values.cluster.autoscaling.enabled }}
  replicas: {{ .Values.cluster.replicas }}
  {{- else }}
  {{- /* Keeps the current number. Without the field, the upgrade that enables autoscaling would scale down to one server. */}}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "rookery.name" .) }}
  replicas: {{ .spec.replicas }}
  {{- end }}
  {{- end }}
  podManagementPolicy: Parallel
  minReadySeconds: 10
  {{- else }}
  replicas: 1
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
  {{- end }}
  serviceName: {{ include "rookery.name" . }}-nodes
  selector:
    matchLabels:
      {{- include "rookery.serverLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "rookery.serverLabels" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "rookery.config" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "rookery.name" . }}
      {{- include "rookery.pod" . | nindent 6 }}
        fsGroupChangePolicy: OnRootMismatch
      terminationGracePeriodSeconds: {{ dig "listen" "stop_delay_s" 5 .Values.config | add 25 }}
      containers:
        - name: rookery
          image: {{ include "rookery.image" . | quote }}
          args: [serve, --config, /etc/rookery/rookery.toml]
          {{- if $isCluster }}
          env:
            - name: ROOKERY__CLUSTER__NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ROOKERY__CLUSTER__ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: ROOKERY__CLUSTER__ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: admin, containerPort: 9090}
            {{- if $isCluster }}
            - {name: gossip, containerPort: 7100, protocol: UDP}
            - {name: link, containerPort: 7101}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz/started, port: admin}
            periodSeconds: 1
            failureThreshold: 600
          readinessProbe:
            httpGet: {path: /healthz/ready, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: {path: /healthz/live, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{ toJson .Values.resources }}
          {{- include "rookery.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/rookery, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- if $isCluster }}
            - {name: link, mountPath: /link, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ include "rookery.name" . }}
        {{- include "rookery.secretsVolume" . | nindent 8 }}
      {{- if $isCluster }}
        - name: data
          emptyDir: {sizeLimit: 64Mi}
        - name: link
          secret:
            secretName: {{ include "rookery.linkSecret" . | quote }}
            defaultMode: 0440
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "rookery.serverLabels" . | nindent 14 }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "rookery.serverLabels" . | nindent 20 }}
      {{- end }}
