# An ingress controller that serves only the namespace rookery. The test fills in its image and its node.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: traefik, namespace: rookery}
rules:
  - {apiGroups: [""], resources: [services, secrets], verbs: [get, list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [get, list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: traefik, namespace: rookery}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: traefik}
subjects: [{kind: ServiceAccount, name: default, namespace: traefik}]
---
apiVersion: v1
kind: Service
metadata: {name: traefik, namespace: traefik}
spec:
  type: NodePort
  selector: {app.kubernetes.io/name: traefik}
  ports: [{port: 8443}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: traefik, namespace: traefik}
data:
  retry.yaml: |
    http:
      middlewares:
        retry:
          retry: {attempts: 4}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: traefik, namespace: traefik}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: traefik}
  template:
    metadata:
      labels: {app.kubernetes.io/name: traefik}
    spec:
      nodeName: $node
      volumes: [{name: config, configMap: {name: traefik}}]
      containers:
        - name: traefik
          image: $image
          args:
            - --global.checkNewVersion=false
            - --entryPoints.websecure.address=:8443
            - --entryPoints.websecure.http.tls=true
            - --providers.kubernetesIngress.namespaces=rookery
            - --providers.kubernetesIngress.disableClusterScopeResources=true
            - --accessLog.filters.statusCodes=499-599
            # Kubernetes lists the pods of a lost node as ready for about 50 s. These options send their requests to other servers.
            - --serversTransport.forwardingTimeouts.dialTimeout=1s
            - --providers.file.filename=/config/retry.yaml
            - --entryPoints.websecure.http.middlewares=retry@file
          volumeMounts: [{name: config, mountPath: /config}]
          readinessProbe:
            tcpSocket: {port: 8443}
            periodSeconds: 2
