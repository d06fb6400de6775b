# Servers find it as scylla-client.scylla:9042. Size it with docs/operate/databases.md.
apiVersion: scylla.scylladb.com/v1
kind: ScyllaCluster
metadata:
  name: scylla
spec:
  # Earlier versions can lose acknowledged conditional writes, and return stale rows. Needs ScyllaDB Operator 1.21.
  version: 2026.1.18
  agentVersion: 3.10.1
  # Without this, a power failure can lose changes of members, deletions, and the counters that detect repeated messages.
  scyllaArgs: --commitlog-sync=batch
  # Deleted and expired rows leave the disks only after a repair. Needs ScyllaDB Manager: without it, this is ignored.
  # Twice a week, so that one failed run leaves less than 10 days between two.
  repairs:
    - name: twice-weekly
      cron: "0 3 * * 0,3"
  datacenter:
    name: dc1
    racks:
      - name: rack1
        members: 3
        storage:
          capacity: 100Gi
          # storageClassName: scylladb-local-xfs
        resources:
          requests:
            cpu: "2"
            memory: 8Gi
          limits:
            cpu: "2"
            memory: 8Gi
