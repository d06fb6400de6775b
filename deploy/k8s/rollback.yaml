# Replaces the SQLite database of `single` by the copy from before an update. Everything since the update is lost: read docs/operate/updating.md.
apiVersion: batch/v1
kind: Job
metadata:
  name: rookery-rollback
  namespace: rookery
spec:
  backoffLimit: 0
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      restartPolicy: Never
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      # Rookery's image has no shell.
      initContainers:
        - name: move
          image: docker.io/library/busybox:1.37
          command: [sh, -exc, "cd /data; test -f $(COPY); mkdir newer; mv *.db* newer/"]
          env: &copy
            # Set this to the copy that the update has made.
            - name: COPY
              value: rookery.schema-10.db
          securityContext: &rights
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: &data
            - name: data
              mountPath: /data
      containers:
        - name: restore
          # Set this to the new version.
          image: rookery:0.5.0
          args: [admin, restore, /data/newer/$(COPY), --compare-with, /data/newer, --allow-missing]
          env: *copy
          securityContext: *rights
          volumeMounts: *data
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-rookery-0
