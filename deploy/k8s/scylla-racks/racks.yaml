# No rack has the name of the one in ../scylla. So the operator refuses this manifest for such a cluster, and does not
# decommission its nodes.
apiVersion: scylla.scylladb.com/v1
kind: ScyllaCluster
metadata:
  name: scylla
spec:
  datacenter:
    racks:
      - name: a
        members: 1
        storage: &storage
          capacity: 100Gi
          # storageClassName: scylladb-local-xfs
        resources: &resources
          requests:
            cpu: "2"
            memory: 8Gi
          limits:
            cpu: "2"
            memory: 8Gi
        # Racks never share a machine, and no zone if there are enough.
        placement:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              - topologyKey: kubernetes.io/hostname
                labelSelector: &not-a {matchExpressions: [{key: scylla/rack, operator: In, values: [b, c]}]}
            preferredDuringSchedulingIgnoredDuringExecution:
              - weight: 100
                podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: *not-a}
      - name: b
        members: 1
        storage: *storage
        resources: *resources
        placement:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              - topologyKey: kubernetes.io/hostname
                labelSelector: &not-b {matchExpressions: [{key: scylla/rack, operator: In, values: [a, c]}]}
            preferredDuringSchedulingIgnoredDuringExecution:
              - weight: 100
                podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: *not-b}
      - name: c
        members: 1
        storage: *storage
        resources: *resources
        placement:
          podAntiAffinity:
            requiredDuringSchedulingIgnoredDuringExecution:
              - topologyKey: kubernetes.io/hostname
                labelSelector: &not-c {matchExpressions: [{key: scylla/rack, operator: In, values: [a, b]}]}
            preferredDuringSchedulingIgnoredDuringExecution:
              - weight: 100
                podAffinityTerm: {topologyKey: topology.kubernetes.io/zone, labelSelector: *not-c}
