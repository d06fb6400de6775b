# For trials: three servers with a small Cassandra of their own, reached by `kubectl port-forward`. The database keeps nothing
# when its pod ends.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rookery
resources:
  - ../../base
  - cassandra.yaml
  - network-policies.yaml
components:
  - ../../cluster
  - ../../components/services
configMapGenerator:
  - name: rookery
    files: [rookery.toml]
images:
  - name: rookery
    newName: rookery
    newTag: 0.5.0
patches:
  # Cassandra's own settings lose the last messages when its machine fails. Here that does not matter.
  - target:
      kind: Job
      name: rookery
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --accept-risks
  - target:
      kind: StatefulSet
      name: rookery
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/resources/requests
        value: {cpu: 50m, memory: 64Mi}
