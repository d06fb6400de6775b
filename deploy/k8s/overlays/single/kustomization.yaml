# One server with its data on a volume.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: rookery
resources:
  - ../../base
components:
  # What brings clients in: ingress, or gateway for the Gateway API. Change the host name there and in rookery.toml.
  - ../../components/ingress
  - ../../components/push
  - ../../components/services
  # - ../../components/identity-provider
  # - ../../components/prometheus-operator
configMapGenerator:
  - name: rookery
    files: [rookery.toml]
images:
  - name: rookery
    newName: rookery
    newTag: 0.5.0
patches:
  - path: volume.yaml
