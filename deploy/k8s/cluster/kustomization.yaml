# What several servers need besides: links between them, a shared database, and its tables.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - migration.yaml
  - disruption-budget.yaml
  - network-policies.yaml
configMapGenerator:
  - name: rookery
    behavior: merge
    literals: [image=rookery]
configurations:
  - job-name.yaml
patches:
  - path: server.yaml
