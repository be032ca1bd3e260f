# Three members on this host, with snapshots, point-in-time recovery, compaction and defragmentation.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
spec:
  replicas: 3                        # edit and save; the controller applies the change
  engine:
    type: Native                     # Quorate's own members; Etcd runs real etcd. A change causes a rolling restart
    version: "3.5"                   # the etcd version
  runtime:
    process:
      host: 127.0.0.1
      dataDirectory: ./data/orders
  storage:
    quota: 2Gi
  bootstrap: {mode: Auto}            # retained data, else the latest backup, else empty
  backup:
    store:
      directory: {path: ./backups/orders}
    schedule: "*/30 * * * *"         # cron: minute, hour, day of month, month, day of week
    retention: {keepLast: 10, hourly: 24, daily: 7}
    archive: {}                      # the WAL archive: restore to any point in time
    replica: {}                      # a warm replica, for faster restores
  maintenance:
    compaction: {mode: Periodic, retention: 1h}
    defragmentation: {schedule: "0 4 * * *", minFragmentation: 45%, minReclaim: 100Mi}
  recovery:
    quorumLoss: {mode: Approve, waitFor: 1m}     # wait for approval: quorate restore orders
    memberLoss: {replaceAfter: 5m}
