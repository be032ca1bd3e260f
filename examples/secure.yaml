# Three members with mutual TLS for clients and peers. The controller creates the CA, and issues and renews the
# certificates. `quorate certificates client secure` writes a client's files.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: secure
spec:
  replicas: 3
  tls: {}
