# ../scylla with three racks, one for each replica: for new clusters. docs/operate/kubernetes.md says how an existing one moves.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../scylla
patches:
  - path: racks.yaml
