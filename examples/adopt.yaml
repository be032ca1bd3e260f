# Takes over a running etcd cluster, one member at a time and without downtime.
#
# `quorate adopt NAME --endpoints URL…` inspects the running cluster, and prints a matching spec.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: adopted
spec:
  replicas: 3                          # its number of voting members
  engine: {type: Etcd, version: "3.5"} # it keeps running etcd; name its minor version
  runtime:
    hosts: {}                          # one member on each joined host; as many must have joined as it has now
  paused: false                        # true pauses the adoption between two steps
  tls: {}
  auth:
    rootPasswordFile: ./etcd-root      # the root password after the adoption
  bootstrap:
    adopt:
      endpoints: [https://10.0.0.5:2379, https://10.0.0.6:2379, https://10.0.0.7:2379]
      clusterID: "cdf818194e3a8c32"    # approves the adoption of this cluster only; without it, nothing changes
      client:                          # as etcdctl's --cert, --key and --cacert
        certFile: /etc/etcd/pki/client.crt
        keyFile: /etc/etcd/pki/client.key
        caFile: /etc/etcd/pki/ca.crt
      authority:                       # the existing CA, which signs the new members' certificates
        certFile: /etc/etcd/pki/ca.crt
        keyFile: /etc/etcd/pki/ca.key
      passwordFile: ./etcd-root        # the current root password
      keepLastMember: true             # keeps the member at the first endpoint; set it to false once clients have moved
      inPlace: false                   # true keeps the existing processes and data directories
