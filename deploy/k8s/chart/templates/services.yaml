apiVersion: v1
kind: Service
{{ include "rookery.metadata" (list . "") }}
spec:
  selector:
    {{- include "rookery.serverLabels" . | nindent 4 }}
  ports:
    - {name: http, port: 80, targetPort: http, appProtocol: http}
---
# Servers find each other through this Service, also before they are ready.
apiVersion: v1
kind: Service
{{ include "rookery.metadata" (list . "-nodes") }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "rookery.serverLabels" . | nindent 4 }}
  ports:
    - {name: admin, port: 9090, targetPort: admin}
