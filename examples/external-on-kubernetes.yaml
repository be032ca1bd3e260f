# Backs up a control plane's etcd with the operator that the chart installs. docs/guides/external-clusters.md creates the Secret.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: control-plane
  namespace: etcd-backup
spec:
  external:
    endpoints: ["https://10.0.0.5:2379"]       # a control-plane node's address
    clientSecret: {name: etcd-client}          # tls.crt, tls.key and ca.crt
    # passwordSecret: {name: etcd-root, key: password}
  backup:
    store:
      s3:
        bucket: etcd-backups
        endpoint: "https://s3.example.com"
        credentialsSecret: {name: s3}          # keep a copy outside Kubernetes: a restore needs it
    encryption:
      # Replace this placeholder with your public key (age-keygen -y FILE). No backup is taken with it.
      recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]
      identitySecret: {name: backup-identity}  # keep a copy outside Kubernetes too
    # Fast restores and continuous verification, from a plaintext database on the controller's disk.
    replica: {}
