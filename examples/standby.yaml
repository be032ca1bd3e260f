# A standby of the cluster "invoices" at another site. See docs/guides/standby.md.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: invoices
spec:
  standby:
    store:                           # the other site's store, or a copy of it; only read
      s3:
        bucket: backups-east
        credentialsSecret: {name: backups-east}   # without Kubernetes: credentialsFile, or the AWS_ variables
    maxLag: 5m
  backup:
    store:                           # written after the promotion
      s3: {bucket: backups-west}
    replica: {}
