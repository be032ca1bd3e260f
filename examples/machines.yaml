# Three members, each on its own host. See docs/guides/hosts.md for joining hosts.
apiVersion: quorate.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: spread
spec:
  replicas: 3
  runtime:
    hosts: {}                        # any joined host; names: [a, b, c] selects some
    ports: {client: 2379, peer: 2380}
  tls:                               # always on with hosts; the controller issues the certificates
    dnsNames: [etcd.example.com]     # optional: further addresses that clients dial, such as a load balancer's
    ipAddresses: [10.0.0.100]
  bootstrap: {mode: Auto}            # retained data, else the latest backup, else empty
  backup:
    store:
      directory: {path: ./backups/spread}
