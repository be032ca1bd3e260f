# One member with the defaults: data in ./data/scratch, no backups.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: scratch
spec:
  replicas: 1
