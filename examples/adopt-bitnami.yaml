# Adopts the release `etcd` of Bitnami's etcd chart, with its default root password and JWTs.
# See docs/guides/migrating-from-bitnami.md for the steps.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: routes
  namespace: shop
spec:
  replicas: 3                                                                  # the chart's replicaCount
  engine: {type: Etcd, version: "3.5"}                                         # it keeps running etcd; name its minor version
  auth:
    rootPasswordSecret: {name: etcd, key: etcd-root-password}
    jwt: {secretName: etcd-jwt-token, secretKey: jwt-token.pem, signMethod: RS256, ttl: 10m}   # tokens stay valid
  bootstrap:
    adopt:
      endpoints: ["http://etcd-0.etcd-headless.shop.svc.cluster.local:2379"]   # a pod, not the Service
      passwordSecret: {name: etcd, key: etcd-root-password}
      keepLastMember: true
  runtime:
    kubernetes:
      image: registry.example.com/bitnami/etcd:3.5.21                          # the old pods' image
      securityContext: {runAsUser: 1001, runAsGroup: 1001, fsGroup: 1001}      # and their user
