{{- $name := include "rookery.name" . -}}
apiVersion: v1
kind: Pod
{{ include "rookery.metadata" (list . "-test") }}
    app.kubernetes.io/component: test
  annotations:
    # The pod stays until the next test, so that `helm test --logs` can read its log.
    helm.sh/hook: test
spec:
  serviceAccountName: {{ $name }}
  {{- include "rookery.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: test
      image: {{ quote .Values.test.image }}
      command:
        - sh
        - -c
        - |
          {{- .Files.Get "files/test.sh" | trim | nindent 10 }}
      env:
        - {name: SERVER, value: "http://{{ $name }}"}
        - {name: ADMIN, value: "http://{{ $name }}-nodes:9090"}
        - name: RUN
          valueFrom: {fieldRef: {fieldPath: metadata.uid}}
      resources:
        requests: {cpu: 10m, memory: 16Mi}
        limits: {memory: 64Mi}
      {{- include "rookery.containerSecurity" . | nindent 6 }}
      volumeMounts:
        - {name: token, mountPath: /secrets, readOnly: true}
  volumes:
    - name: token
      secret:
        secretName: {{ include "rookery.secret" . | quote }}
        items: [{key: admin.token, path: admin.token}]
        defaultMode: 0440
