# Three members on this host, whose last seven days can be restored to any point. fullest.yaml has every field.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: orders
spec:
  replicas: 3                        # edit and save; the controller applies the change
  bootstrap: {mode: Auto}            # retained data, else the latest backup, else empty
  backup:
    store:
      directory: {path: ./backups/orders}
