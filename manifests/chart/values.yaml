image:
  repository: quorate
  # The chart's appVersion when empty. Members run this image too, unless their spec names another.
  tag: ""
  pullPolicy: ""
# Copied to the namespace of every cluster whose spec names none, where its users can read them.
imagePullSecrets: []

# One leads and the others stand by. They share backupVolume, so it must be ReadWriteMany or disabled to spread them over nodes.
replicas: 1
resources:
  requests:
    cpu: 50m
    memory: 256Mi
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}

# The namespaces to manage; all when empty. With only the release's own, the operator gets no cluster-wide rights.
watchNamespaces: []
# Backup stores and paths that a namespace may use besides its own, such as staging=s3://backups/production.
allowedLocations: []

# For backup stores that are directories. The operator runs only where this volume can be mounted: disable it if all clusters
# use buckets. helm uninstall keeps it.
backupVolume:
  enabled: true
  size: 10Gi
  storageClass: ""
  accessMode: ReadWriteOnce

# The CRDs, and the roles that let view and edit use them. helm uninstall keeps the CRDs, and with them all clusters.
crds:
  install: true

monitoring:
  # These two need the Prometheus operator.
  podMonitor: false
  prometheusRule: false
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard: false
  # Labels by which your Prometheus selects the objects.
  labels: {}

networkPolicy:
  enabled: false
  # Where the API server's requests come from; kubectl quorate needs them.
  apiServerCIDRs: []
  # Namespaces in which the peer port is open only to members, and the agent's port only to the operator.
  memberNamespaces: []
