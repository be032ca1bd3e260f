# Adopts the release `etcd` of Bitnami's etcd chart, with its default root password and JWTs.
# See docs/guides/migrating-from-bitnami.md for the steps.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: routes
  namespace: shop
spec:
  replicas: 3
  auth:
    rootPasswordSecret: {name: etcd, key: etcd-root-password}
    jwt: {secretName: etcd-jwt-token, secretKey: jwt-token.pem, signMethod: RS256, ttl: 10m}   # tokens stay valid
  bootstrap:
    adopt:
      endpoints: ["http://etcd-0.etcd-headless.shop.svc.cluster.local:2379"]   # a pod, not the Service
      passwordSecret: {name: etcd, key: etcd-root-password}
      keepLastMember: true
  runtime:
    kubernetes: {}
