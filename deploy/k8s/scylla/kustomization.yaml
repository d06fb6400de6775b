# A ScyllaDB cluster by ScyllaDB Operator, which must be installed. It has a namespace of its own, because its pods need more
# permissions than Rookery's namespace gives.
#
# It has one rack, and stays so for the clusters that were created from it. Create new ones from ../scylla-racks.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: scylla
resources:
  - namespace.yaml
  - cluster.yaml
