# Backs up the etcd of a kubeadm cluster, from one of its control-plane hosts. See docs/guides/external-clusters.md.
# `quorate protect` writes such a spec, and starts the service.
#
#   sudo quorate run external.yaml
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: control-plane
spec:
  external:
    endpoints: ["https://127.0.0.1:2379"]      # one is enough to find the others
    caFile: /etc/kubernetes/pki/etcd/ca.crt
    certFile: /etc/kubernetes/pki/etcd/healthcheck-client.crt
    keyFile: /etc/kubernetes/pki/etcd/healthcheck-client.key
    # clusterID: "cdf818194e3a8c32"            # otherwise pinned at first contact
    # user: backup                             # only if etcd's authentication is enabled
    # passwordFile: /etc/quorate/password
    # metricsURLs: ["http://127.0.0.1:2381"]   # only if the client URLs do not serve /metrics
    # quota: 2Gi                               # only for members whose metrics cannot be read
    # clearNoSpace: true
    # hostFiles: [/etc/kubernetes/pki]         # the CAs and keys for new hosts; needs encryption
  backup:
    store:
      s3: {bucket: etcd-backups, endpoint: "https://s3.example.com"}
    # Fast restores and continuous verification, from a plaintext database on the controller's disk.
    replica: {}
    encryption:
      # Replace this placeholder with your public key (age-keygen -y FILE). No backup is taken with it.
      recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]
  # maintenance:
  #   defragmentation: {schedule: "0 4 * * 0"}
