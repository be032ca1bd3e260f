# Three members with snapshots and a WAL archive in AWS S3 or an S3-compatible store.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: payments
spec:
  replicas: 3
  bootstrap: {mode: Auto}            # retained data, else the latest backup, else empty
  backup:
    store:
      # Only bucket is required.
      s3:
        endpoint: https://s3.example.com:9000    # host and port; default: AWS
        bucket: etcd-backups                     # it must exist
        prefix: default/payments                 # default: NAMESPACE/NAME
        region: eu-central-1                     # default: detected
        credentialsFile: ./s3-credentials        # in the format of ~/.aws/credentials; default: the AWS_ variables
        addressing: Path                         # https://host/bucket; Host is https://bucket.host
        caFile: ./certs/s3-ca.crt                # default: the system's CAs
        # caSecret: {name: s3-ca}                # on Kubernetes, instead of caFile: a Secret with ca.crt
        serverSideEncryption: aws:kms            # or AES256; default: the bucket's setting
        kmsKeyId: alias/etcd-backups             # default: the account's key for S3
    encryption:
      # Replace this placeholder with your public key (age-keygen -y FILE). No backup is taken with it.
      recipients: [age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z]
      identityFile: ./backup-identity.txt        # for restores, verification and the replica
    # Fast restores and continuous verification, from a plaintext database on the controller's disk.
    replica: {}
