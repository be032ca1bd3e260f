image:
  repository: quorate
  # The chart's appVersion when empty. Members run this image too, unless their spec names another.
  tag: ""
  pullPolicy: ""
# Copied to the namespace of every cluster whose spec names none or an etcd image, where its users can read them.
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

serviceAccount:
  # Such as eks.amazonaws.com/role-arn, for IAM roles for service accounts (IRSA).
  annotations: {}
# These apply to the operator's pod. Members' pods are configured in each cluster's spec.
podAnnotations: {}
podLabels: {}
# Flags of quorate run.
extraArgs: []
# As env, envFrom, volumes and volumeMounts of a pod.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# The namespaces to manage; all when empty. The operator gets a RoleBinding in each, so create them first. With only the
# release's own, it gets no cluster-wide rights.
watchNamespaces: []
# Grants access to all namespaces despite watchNamespaces, for namespaces that are created and deleted between upgrades.
clusterWideRBAC: false
# How many clusters are reconciled at once, and the limit of requests per second to the API server. When null, the defaults of
# quorate run --workers and --kube-api-qps apply.
workers: null
kubeAPIQPS: null
# Backup stores and paths that a namespace may use besides its own, such as staging=s3://backups/production.
allowedLocations: []
# Where clusters may send backup heartbeats, such as https://ping.example.com.
allowedHeartbeats: []

# For backup stores that are directories, and for the replicas of standby clusters. The operator runs only where this volume can
# be mounted: disable it if all clusters use buckets and none is a standby. helm uninstall, Argo CD and Flux keep it.
backupVolume:
  enabled: true
  size: 10Gi
  storageClass: ""
  accessMode: ReadWriteOnce

# Limits for warm replicas and WAL spools, so that no namespace fills the operator's disk or has its pod evicted.
diskQuota:
  # How much ephemeral storage they may use together. When null, 20Gi. It is at most half of the pod's ephemeral-storage limit.
  size: null
  # The percentage of that, and of backupVolume, that one namespace may use. When null, 50, or 100 with one watched namespace.
  namespacePercent: null

# The CRDs, and the roles that let view, edit and admin use them. helm uninstall, Argo CD and Flux keep both, and with them all
# clusters. They are skipped if another release owns them.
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
  # helm uninstall, Argo CD and Flux keep their policies, also when you remove a namespace or disable networkPolicy.
  memberNamespaces: []
  # Who may reach the client port (2379) in those namespaces, besides members and the operator: items of a NetworkPolicy's
  # `from`. When empty, the pods of a new cluster's own namespace may; adopted and older clusters admit every source.
  clients: []
  # Who may reach the metrics port (7303) of members and the operator, in the same form. When empty, every source may.
  metricsClients: []
