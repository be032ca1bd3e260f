# Replaces an etcd StatefulSet with the operator's pods, one member at a time and without downtime.
#
# See docs/guides/adoption-on-kubernetes.md for creating the Secrets. Each needs an annotation that lets this cluster use it:
#   kubectl -n shop annotate secret etcd-client etcd-ca etcd-root quorate.dev/adopted-by=carts
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: carts                        # must differ from the names of the StatefulSet and its Services
  namespace: shop                    # the StatefulSet's namespace
spec:
  replicas: 3                        # its number of voting members
  engine: {type: Etcd, version: "3.5"}                         # it keeps running etcd; name its minor version
  tls: {}
  auth:
    rootPasswordSecret: {name: etcd-root}
  backup:
    store:
      s3: {bucket: etcd-backups, endpoint: "https://s3.example.com"}
    encryption:
      # Replace this placeholder with your public key (age-keygen -y FILE). No backup is taken with it.
      recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]
  bootstrap:
    adopt:
      endpoints: ["https://etcd-0.etcd.shop.svc:2379"]         # one is enough to find the others
      clusterID: "cdf818194e3a8c32"                            # approves the adoption; without it, nothing changes
      keepLastMember: true                                     # set it to false once clients have moved
      clientSecret: {name: etcd-client}                        # tls.crt, tls.key and ca.crt of a client
      authoritySecret: {name: etcd-ca}                         # tls.crt and tls.key of the CA, to sign for new members
      passwordSecret: {name: etcd-root, key: password}         # the root password
  runtime:
    kubernetes:
      image: registry.example.com/etcd:v3.5.21                 # the StatefulSet's image
