# Two clusters in one file. If one document is invalid, `quorate run` still applies the other; `quorate apply` applies neither.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: sessions
  labels: {team: web}
spec:
  replicas: 3
  options:                           # for a slower network
    heartbeatInterval: 500ms
    electionTimeout: 5s
  maintenance:
    compaction: {mode: Revision, retention: 10000}
---
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: inventory
  labels: {team: warehouse}
spec:
  replicas: 5
  engine: {type: Etcd, version: "3.4"}
  backup:
    schedule: "@hourly"
    retention: {keepLast: 3, daily: 30}
  deletionPolicy: SnapshotThenDelete
