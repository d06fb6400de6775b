# What servers of version 0.1.0 need in place of today's manifests, so that `make deploy-test` can update them.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  # Its admin port refuses requests that name the pod's address.
  - target: {kind: StatefulSet, name: rookery}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/startupProbe/httpGet/port, value: http}
      - {op: replace, path: /spec/template/spec/containers/0/readinessProbe/httpGet/port, value: http}
      - {op: replace, path: /spec/template/spec/containers/0/livenessProbe/httpGet/port, value: http}
  # It does not know --accept-risks.
  - target: {kind: Job, name: rookery}
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/args, value: [migrate, --config, /etc/rookery/rookery.toml]}
