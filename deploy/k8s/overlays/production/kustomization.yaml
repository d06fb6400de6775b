# Three servers that share a ScyllaDB or Cassandra cluster.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rookery
resources:
  - ../../base
  - database-policy.yaml
components:
  - ../../cluster
  # What brings clients in: ingress, or gateway for the Gateway API. Change the host name there and in rookery.toml.
  - ../../components/ingress
  - ../../components/push
  - ../../components/services
  # - ../../components/cert-manager
  # - ../../components/identity-provider
  # - ../../components/prometheus-operator
configMapGenerator:
  - name: rookery
    files: [rookery.toml]
images:
  - name: rookery
    newName: rookery
    newTag: 0.5.0
