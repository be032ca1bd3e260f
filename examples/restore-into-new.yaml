# A new cluster that starts from another cluster's snapshot. The other cluster is not touched.
#
# `from` is an EtcdSnapshot's name, a snapshot's path or URI, or a whole backup store. It is verified first, and is read only
# when the cluster is created.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders-copy
spec:
  replicas: 3
  bootstrap:
    restore:
      from: ./backups/orders/orders-20261122t230000z.snapshot
      # For point-in-time recovery from the WAL archive, add one of:
      # target: {revision: 41}
      # target: {time: 2026-11-22T23:04:05Z}
      # target: {beforeDelete: /orders/2}
