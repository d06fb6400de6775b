apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rookery
  labels:
    app.kubernetes.io/name: rookery
    app.kubernetes.io/component: server
spec:
  replicas: 1
  serviceName: rookery-nodes
  selector:
    matchLabels:
      app.kubernetes.io/name: rookery
      app.kubernetes.io/component: server
  template:
    metadata:
      labels:
        app.kubernetes.io/name: rookery
        app.kubernetes.io/component: server
    spec:
      serviceAccountName: rookery
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A stop takes up to 16 s, or 11 s more than listen.stop_delay_s if that is longer. There is no preStop hook: the server
      # itself goes on for stop_delay_s while the Service forgets it.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: rookery
          image: rookery
          args: [serve, --config, /etc/rookery/rookery.toml]
          ports:
            - name: http
              containerPort: 8080
            - name: admin
              containerPort: 9090
          # Started: the database is open, and the configuration is valid. Ten minutes are enough to copy a large SQLite file
          # before an update changes its tables.
          startupProbe:
            httpGet:
              path: /healthz/started
              port: admin
            periodSeconds: 1
            failureThreshold: 600
          # Ready: this server can take clients. It is not while it joins, drains or is cut off from the others.
          readinessProbe:
            httpGet:
              path: /healthz/ready
              port: admin
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # Live: the process answers at all. A failing database or network is no reason to restart it.
          livenessProbe:
            httpGet:
              path: /healthz/live
              port: admin
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # docs/operate/kubernetes.md says how to size this. Without a CPU limit, peaks are not throttled.
          resources:
            requests:
              cpu: 500m
              memory: 512Mi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: config
              mountPath: /etc/rookery
              readOnly: true
            - name: secrets
              mountPath: /secrets
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: rookery
        - name: secrets
          secret:
            secretName: rookery
            defaultMode: 0440
